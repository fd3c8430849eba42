package contract

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// Rules about two topics, whose contracts are linked.

func (f *contractFile) coPartitionedWith(c *Contract, field string, v *config.Node) error {
	return f.each(field, v, "[payments]", func(item *config.Node) error {
		topic, err := f.name(field, item, "a topic", "payments")
		if err != nil {
			return err
		}
		if slices.Contains(c.CoPartitionedWith, topic) {
			return f.ErrorAtNode(item, field, item.Shown()+" is listed twice", "leave one out")
		}
		c.CoPartitionedWith = append(c.CoPartitionedWith, topic)
		return nil
	})
}

// coPartitionedWith asks of every topic that is joined with this one whether it has
// the same partition count and the same mapping of the same bytes.
func (k *checker) coPartitionedWith() *RuleResult {
	if len(k.CoPartitionedWith) == 0 {
		return nil
	}
	r := k.result(RuleCoPartitionedWith, Share)
	all := 1.0
	r.Limit, r.Observed, r.Passed = &all, &all, true
	var problems []string
	for _, topic := range k.CoPartitionedWith {
		other := k.other(topic)
		if other == nil {
			problems, r.Observed = append(problems, unknownTopic(topic)), nil
			continue
		}
		from, to := k.proposed(), k.sideOf(other)
		if from.Partitions == to.Partitions && (partition.Change{From: from, To: to}).CleanSplit() {
			continue
		}
		problem := fmt.Sprintf("%s has %s", topic, differences(to, from))
		moved, format := k.movedShare(from, to)
		if moved == nil {
			r.Observed = nil
		} else {
			problem += fmt.Sprintf(" (%s meet)", format(1-*moved))
			if r.Observed != nil {
				r.Observed = new(min(1-*moved, *r.Observed))
			}
		}
		problems = append(problems, problem+": a join needs the same count, client and key encoding")
	}
	if len(problems) > 0 {
		r.Passed, r.Message = false, strings.Join(problems, "; ")
		return r
	}
	r.Message = fmt.Sprintf("keys are on the same partitions as in %s", join(k.CoPartitionedWith, "and"))
	return r
}

// differences says what one side has that another has not: "1 partition instead of 6,
// client sarama instead of java".
func differences(has, instead partition.Side) string {
	var list []string
	if has.Partitions != instead.Partitions {
		list = append(list, fmt.Sprintf("%s instead of %s", units.Plural(has.Partitions, has.Client.Unit), count(instead.Partitions)))
	}
	if has.Client != instead.Client {
		list = append(list, fmt.Sprintf("client %s instead of %s", has.Client.Name, instead.Client.Name))
	}
	if has.Encoding != instead.Encoding {
		list = append(list, fmt.Sprintf("keys written as %s instead of %s", has.Encoding, instead.Encoding))
	}
	if len(list) == 0 { // only that the client ignores keys
		return fmt.Sprintf("client %s, which ignores the key, as this topic has", has.Client.Name)
	}
	return strings.Join(list, ", ")
}

// deadLetterOf is broken by fewer partitions than the source has: publishers that
// keep the number of the partition, as Spring Kafka's does unless told otherwise,
// have nowhere to send what failed on the last ones. See
// https://github.com/spring-projects/spring-kafka/issues/1700
func (k *checker) deadLetterOf() *RuleResult {
	if k.DeadLetterOf == "" {
		return nil
	}
	r := k.result(RuleDeadLetterOf, Partitions)
	source := k.other(k.DeadLetterOf)
	if source == nil {
		r.Message = unknownTopic(k.DeadLetterOf)
		return r
	}
	n := k.checked.Partitions
	r.Limit, r.Observed, r.Passed = new(float64(source.Partitions)), new(float64(n)), n >= source.Partitions
	if r.Passed {
		r.Message = fmt.Sprintf("%s ≥ %s of %s: a record that failed can keep its partition number", units.Plural(n, k.client.Unit), count(source.Partitions), source.Topic)
		return r
	}
	lost := fmt.Sprintf("%d to %d", n, source.Partitions-1)
	if n == source.Partitions-1 {
		lost = fmt.Sprint(n)
	}
	r.Message = fmt.Sprintf("%s < %s of %s: publishers that keep the partition number have nowhere to send what fails on %s; have %s or more",
		units.Plural(n, k.client.Unit), count(source.Partitions), source.Topic, lost, count(source.Partitions))
	return r
}

func unknownTopic(topic string) string {
	return fmt.Sprintf("there is no contract of %s to compare with: name its file, too", topic)
}
