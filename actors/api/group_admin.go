package api

import (
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition/group"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// ListGroups, versions 0-5. v1 throttle time. v3 flexible. v4 states (KIP-518). v5 types (KIP-848).
func listGroups(r *Request) {
	q := r.Body.(*kmsg.ListGroupsRequest)
	response := kmsg.NewPtrListGroupsResponse()
	r.askAllMachines(metadata.OffsetsTopic, &group.List{}, func(value any) {
		if listed, ok := value.(*kmsg.ListGroupsResponseGroup); ok && isListed(q, listed) {
			response.Groups = append(response.Groups, *listed)
		}
	}, func(err error) {
		slices.SortFunc(response.Groups,
			func(a, b kmsg.ListGroupsResponseGroup) int { return strings.Compare(a.Group, b.Group) })
		r.refuse(response, &response.ErrorCode, err)
	})
}

func isListed(q *kmsg.ListGroupsRequest, g *kmsg.ListGroupsResponseGroup) bool {
	has := func(filter []string, value string) bool {
		return len(filter) == 0 ||
			slices.ContainsFunc(filter, func(f string) bool { return strings.EqualFold(f, value) })
	}
	return has(q.StatesFilter, g.GroupState) && has(q.TypesFilter, g.GroupType)
}

// DescribeGroups, versions 0-6. v1 throttle time. v3 authorized operations (KIP-430). v4 static members. v5 flexible.
// v6 GROUP_ID_NOT_FOUND (KIP-1043).
func describeGroups(r *Request) {
	q := r.Body.(*kmsg.DescribeGroupsRequest)
	q.Groups = onlyOnce(q.Groups, itself)
	response := kmsg.NewPtrDescribeGroupsResponse()
	response.Groups = make([]kmsg.DescribeGroupsResponseGroup, len(q.Groups))
	same := slices.Repeat([]any{&group.Describe{}}, len(q.Groups))
	r.askMachines(keysAsk{metadata.OffsetsTopic, q.Groups, same, func(i int, value any, err error) {
		if found, ok := value.(*kmsg.DescribeGroupsResponseGroup); ok {
			response.Groups[i] = *found
		} else if err != nil {
			response.Groups[i] = undescribed(q.Groups[i], r.Version, err)
		}
	}}, func() {
		for i, id := range q.Groups { // in their order, which memory likes better than that of the answers
			described := &response.Groups[i]
			if described.State == "" && described.ErrorCode == 0 {
				*described = undescribed(id, r.Version, nil)
			}
			r.noteCode(described.ErrorCode)
			described.AuthorizedOperations = operations(groupOperations,
				q.IncludeAuthorizedOperations && described.ErrorCode == 0)
		}
		r.respond(response)
	})
}

// undescribed is what a client is told of a group that there is not or, with an error, of which nobody says anything.
func undescribed(id string, version int16, err error) (d kmsg.DescribeGroupsResponseGroup) {
	d.Group = id
	if err == nil {
		d.State = group.Dead
		if version >= 6 {
			err = kafka.Errorf(kerr.GroupIDNotFound, "Group %s not found.", id)
		}
	}
	d.ErrorCode, d.ErrorMessage = kafka.Code(err), kafka.Message(err)
	return d
}

// DeleteGroups, versions 0-2 (KIP-229). v1 throttle time. v2 flexible.
func deleteGroups(r *Request) {
	q := r.Body.(*kmsg.DeleteGroupsRequest)
	q.Groups = onlyOnce(q.Groups, itself)
	response := kmsg.NewPtrDeleteGroupsResponse()
	response.Groups = make([]kmsg.DeleteGroupsResponseGroup, len(q.Groups))
	for i, id := range q.Groups {
		response.Groups[i].Group = id
	}
	same := slices.Repeat([]any{&group.Delete{}}, len(q.Groups))
	r.askMachines(keysAsk{metadata.OffsetsTopic, q.Groups, same, func(i int, _ any, err error) {
		response.Groups[i].ErrorCode = r.errCode(err)
	}}, func() { r.respond(response) })
}
