package controller

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"troupe/partition"
	"troupe/partition/config"
	"troupe/partition/kafka"
	"troupe/partition/metadata"
)

// alterConfigs serves AlterConfigs: the settings given replace all that a resource had. A resource that comes twice is
// refused at both places.
func (c *Controller) alterConfigs(out *partition.Outcome, r *kmsg.AlterConfigsRequest) *kmsg.AlterConfigsResponse {
	response := kmsg.NewPtrAlterConfigsResponse()
	resourceOf := func(q *kmsg.AlterConfigsRequestResource) metadata.Resource {
		return metadata.Resource{Kind: metadata.ResourceKind(q.ResourceType), Name: q.ResourceName}
	}
	count := counts(r.Resources, resourceOf)
	for i := range r.Resources {
		q := &r.Resources[i]
		resource := resourceOf(q)
		err := c.setConfig(out, resource, count[resource], r.ValidateOnly,
			func() (map[string]string, error) { return replaced(q) })
		response.Resources = append(response.Resources, kmsg.AlterConfigsResponseResource{
			ResourceType: q.ResourceType, ResourceName: q.ResourceName,
			ErrorCode: kafka.Code(err), ErrorMessage: kafka.Message(err),
		})
	}
	return response
}

// incrementalAlterConfigs serves IncrementalAlterConfigs: each resource's operations are done together or not at all
// (KIP-339).
func (c *Controller) incrementalAlterConfigs(
	out *partition.Outcome, r *kmsg.IncrementalAlterConfigsRequest,
) *kmsg.IncrementalAlterConfigsResponse {
	response := kmsg.NewPtrIncrementalAlterConfigsResponse()
	resourceOf := func(q *kmsg.IncrementalAlterConfigsRequestResource) metadata.Resource {
		return metadata.Resource{Kind: metadata.ResourceKind(q.ResourceType), Name: q.ResourceName}
	}
	count := counts(r.Resources, resourceOf)
	for i := range r.Resources {
		q := &r.Resources[i]
		resource := resourceOf(q)
		err := c.setConfig(out, resource, count[resource], r.ValidateOnly,
			func() (map[string]string, error) { return c.altered(resource, q) })
		response.Resources = append(response.Resources, kmsg.IncrementalAlterConfigsResponseResource{
			ResourceType: q.ResourceType, ResourceName: q.ResourceName,
			ErrorCode: kafka.Code(err), ErrorMessage: kafka.Message(err),
		})
	}
	return response
}

// The refusals that Kafka's ConfigAdminManager has for what a request says twice.
var (
	errDuplicateResource = kafka.Errorf(kerr.InvalidRequest, "Each resource must appear at most once.")
	errDuplicateKeys     = kafka.Errorf(kerr.InvalidRequest, "Error due to duplicate config keys")
)

func errNullValue(name string) error {
	return kafka.Errorf(kerr.InvalidRequest, "Null value not supported for : %s", name)
}

// replaced returns the settings that are to replace a resource's.
func replaced(q *kmsg.AlterConfigsRequestResource) (map[string]string, error) {
	values := map[string]string{}
	for _, kv := range q.Configs {
		if _, ok := values[kv.Name]; ok {
			return nil, errDuplicateKeys
		}
		if kv.Value == nil {
			return nil, errNullValue(kv.Name)
		}
		values[kv.Name] = strings.TrimSpace(*kv.Value)
	}
	return values, nil
}

// altered returns a resource's settings with the request's operations done.
func (c *Controller) altered(
	r metadata.Resource, q *kmsg.IncrementalAlterConfigsRequestResource,
) (map[string]string, error) {
	values, seen := map[string]string{}, map[string]bool{}
	maps.Copy(values, c.image.Config(r))
	for _, kv := range q.Configs {
		if seen[kv.Name] {
			return nil, errDuplicateKeys
		}
		seen[kv.Name] = true
		property := config.TopicProperty(kv.Name)
		if r.Kind == metadata.BrokerResource {
			property = config.BrokerProperty(kv.Name)
		}
		value := ""
		switch {
		case kv.Value != nil:
			value = strings.TrimSpace(*kv.Value)
		case kv.Op != config.Delete:
			return nil, errNullValue(kv.Name)
		}
		if err := config.Alter(values, property, kv.Name, kv.Op, value); err != nil {
			return nil, kafka.Errorf(kerr.InvalidConfig, "%v", err)
		}
	}
	return values, nil
}

// setConfig makes the settings of a resource that stands in the request so many times. It works them out only where
// that is once: they may be large, however little the request says.
func (c *Controller) setConfig(
	out *partition.Outcome, r metadata.Resource, times int, validateOnly bool,
	settings func() (map[string]string, error),
) error {
	if times > 1 {
		return errDuplicateResource
	}
	values, err := settings()
	if err != nil {
		return err
	}
	if err := c.checkResource(r, values); err != nil || validateOnly {
		return err
	}
	c.write(out, metadata.ConfigRow(r, values))
	return nil
}

// checkResource tells whether settings can be made for a resource. What is wrong with a topic's is INVALID_CONFIG, with
// a broker's INVALID_REQUEST.
func (c *Controller) checkResource(r metadata.Resource, values map[string]string) error {
	switch r.Kind {
	case metadata.TopicResource:
		if r.Name == "" {
			return kafka.Errorf(kerr.InvalidRequest, "Default topic resources are not allowed.")
		}
		if err := metadata.CheckTopicName(r.Name); err != nil {
			return err
		}
		t := c.image.Topic(r.Name)
		if t == nil {
			return kafka.Errorf(kerr.UnknownTopicOrPartition, "The topic '%s' does not exist.", r.Name)
		}
		return asError(kerr.InvalidConfig, config.CheckTopic(values, t.Internal))
	case metadata.BrokerResource:
		if _, err := strconv.ParseInt(r.Name, 10, 32); err != nil && r.Name != "" {
			return kafka.Errorf(kerr.InvalidRequest, "Node id must be an integer, but it is: %s", r.Name)
		}
		if r.Name == "0" { // the one broker of advertise.single
			return kafka.Errorf(kerr.InvalidRequest,
				"There is no broker 0: it stands for all nodes where clients are told one address. Alter what is "+
					"for all brokers (an empty name, --entity-default), or name a node to one that was started "+
					"without advertise.single.")
		}
		if r.Name != "" &&
			!slices.ContainsFunc(c.image.Brokers(),
				func(b *metadata.Broker) bool { return fmt.Sprint(b.ID) == r.Name }) {
			return kafka.Errorf(kerr.InvalidRequest, "There is no broker %s.", r.Name)
		}
		if _, ok := values[metadata.DrainingConfig]; ok && r.Name == "" {
			return kafka.Errorf(kerr.InvalidRequest, "%s is set for one broker, not for all of them.",
				metadata.DrainingConfig)
		}
		return asError(kerr.InvalidRequest, config.CheckBroker(values))
	default:
		return kafka.Errorf(kerr.InvalidRequest, "Resources of type %d have no settings here.", r.Kind)
	}
}

func asError(kind *kerr.Error, err error) error {
	if err == nil {
		return nil
	}
	return kafka.Errorf(kind, "%v", err)
}
