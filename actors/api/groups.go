package api

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// askGroup asks the machine of a group.
func (r *Request) askGroup(group string, body any, done func(value any, err error)) {
	r.askMachine(metadata.OffsetsTopic, group, body, done)
}

// relay answers a request as the machine of its group does. Where there is no answer in time, the response goes as it
// is given, with the code of an error.
func relay[R any, P interface {
	*R
	kmsg.Response
}](r *Request, group string, response P, code *int16) {
	r.askGroup(group, r.Body, func(value any, err error) {
		if answer, ok := value.(P); ok {
			*response = *answer
		} else {
			*code = kafka.Code(err)
		}
		r.noteCode(*code)
		r.respond(response)
	})
}

// JoinGroup, versions 0-9. v1 rebalance time-out (KIP-62). v2 throttle time. v4 a member comes again with its id
// (KIP-394). v5 static members (KIP-345). v6 flexible. v7 protocol type (KIP-559). v8 reason (KIP-800). v9 skip
// assignment (KIP-814).
func joinGroup(r *Request) {
	q := r.Body.(*kmsg.JoinGroupRequest)
	response := kmsg.NewPtrJoinGroupResponse()
	response.MemberID = q.MemberID
	if r.Version < 7 { // not nullable before
		response.Protocol = new(string)
	}
	r.waitForMembers()
	relay(r, q.Group, response, &response.ErrorCode)
}

// waitForMembers keeps a request that waits for other members from having an end of its own: its group waits for the
// slowest of them, for as long as that one has asked for, and then answers. The coordinator answers for a group that is
// no more.
func (r *Request) waitForMembers() {
	r.setDeadline(r.env.System.Now().Add(patience), r.waitForMembers)
}

// SyncGroup, versions 0-5. v1 throttle time. v3 static members. v4 flexible. v5 protocol (KIP-559).
func syncGroup(r *Request) {
	response := kmsg.NewPtrSyncGroupResponse()
	r.waitForMembers()
	relay(r, r.Body.(*kmsg.SyncGroupRequest).Group, response, &response.ErrorCode)
}

// Heartbeat, versions 0-4. v1 throttle time. v3 static members. v4 flexible. While the group is being loaded every
// member is told to go on (GroupCoordinatorService.heartbeat): Java's client takes the error for one that it does not
// expect.
func heartbeat(r *Request) {
	q := r.Body.(*kmsg.HeartbeatRequest)
	r.askGroup(q.Group, q, func(value any, err error) {
		response, ok := value.(*kmsg.HeartbeatResponse)
		if !ok {
			response = kmsg.NewPtrHeartbeatResponse()
			if !errors.Is(err, kerr.CoordinatorLoadInProgress) {
				response.ErrorCode = kafka.Code(err)
			}
		}
		r.noteCode(response.ErrorCode)
		r.respond(response)
	})
}

// LeaveGroup, versions 0-5. v1 throttle time. v3 many members (KIP-345). v4 flexible. v5 reason (KIP-800).
func leaveGroup(r *Request) {
	q := r.Body.(*kmsg.LeaveGroupRequest)
	r.askGroup(q.Group, q, func(value any, err error) {
		response, ok := value.(*kmsg.LeaveGroupResponse)
		if !ok {
			response = kmsg.NewPtrLeaveGroupResponse()
			response.ErrorCode = kafka.Code(err)
		}
		r.noteCode(response.ErrorCode)
		for _, m := range response.Members {
			r.noteCode(m.ErrorCode)
		}
		r.respond(response)
	})
}
