package contract

import (
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// AssumedClient is the preset that writes a topic whose file does not say which.
const AssumedClient = "java"

// read returns what a document says of a topic, nil if it is about something else.
func (f *contractFile) read() (*Contract, error) {
	switch {
	case f.StringAt("schema") == deploy.Schema:
		return f.plan()
	case strings.HasPrefix(f.StringAt("schema"), "keyspread/"):
		return nil, f.ErrorAt("schema", fmt.Sprintf("%s is neither a contract nor a plan that this keyspread reads", config.Quote(f.StringAt("schema"))),
			"give a contract, or a plan of "+deploy.Schema+" (keyspread plan --format json)")
	case f.At("apiVersion") != nil && f.At("kind") != nil:
		if f.StringAt("kind") != "KafkaTopic" { // another resource of Kubernetes
			return nil, nil
		}
		return f.manifest("spec.topicName", "metadata.name")
	case f.At("meta.name") != nil && f.At("spec") != nil:
		return f.manifest("meta.name")
	}
	return f.contract()
}

// manifest returns the topic of a file that creates it, whose name is the first
// that is there of some fields:
//
//   - the KafkaTopic of Strimzi, https://strimzi.io/docs/operators/latest/configuring.html#type-KafkaTopicSpec-reference
//   - the topic of topicctl, https://github.com/segmentio/topicctl#topics
func (f *contractFile) manifest(names ...string) (*Contract, error) {
	client, err := partition.Lookup(AssumedClient)
	if err != nil {
		return nil, err
	}
	c := &Contract{Client: client, ClientAssumed: true, manifest: true, Strategy: DefaultStrategy, Name: f.Name, Line: f.Root.Line, lines: map[string]int{}}
	for _, field := range names {
		if v := f.At(field); v != nil && v.Kind != config.Null {
			if c.Topic, err = f.name(field, v, "a topic", "orders"); err != nil {
				return nil, err
			}
			c.lines[topicField] = v.Line
			break
		}
	}
	if c.Topic == "" {
		return nil, f.ErrorAt(names[len(names)-1], "is missing", "write the name of the topic")
	}
	const count = "spec.partitions"
	v := f.At(count)
	if v == nil || v.Kind == config.Null {
		return nil, f.ErrorAt(count, "is missing: the broker's default decides, and nobody sees when it changes", "write the partition count")
	}
	if c.Partitions, err = f.whole(count, v, MaxPartitions); err != nil {
		return nil, err
	}
	c.lines[RulePartitions] = v.Line
	return c, nil
}
