package main

import (
	"cmp"
	"fmt"

	"github.com/keyspread/keyspread/bench/cluster"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/reports"
)

// spreadBrokers holds the broker flags of spread.
type spreadBrokers struct {
	value, topic string
	replication  int
}

func (r *runner) spreadBrokerFlags() *spreadBrokers {
	b := new(spreadBrokers)
	r.group = "Brokers"
	bind(r, &b.value, nonEmpty, "brokers N|FILE", "number of brokers, or the output of kafka-topics --describe")
	replication := bind(r, &b.replication, partitionCount, "replication,replication-factor N", "replication factor for --brokers N")
	replication.def(3)
	replication.requires("brokers")
	bind(r, &b.topic, nonEmpty, "topic NAME", "topic to select from partition loads or kafka-topics --describe")
	return b
}

// leaders reports on an input from kafka-topics --describe. Without --topic, it adds up all topics.
func (b *spreadBrokers) leaders(r *runner, in *input.Input) (_ *reports.Document, err error) {
	for _, flag := range []string{"partitions", "client", "by", "brokers"} {
		if r.isSet(flag) {
			return nil, exit.Usagef("%s has leaders and replicas, but no keys or loads; remove --%s", in.Name, flag)
		}
	}
	if b.topic != "" {
		if in.Loads, err = source.SelectTopic(in.Loads, in.Name, b.topic); err != nil {
			return nil, err
		}
	}
	all := in.Loads[0].Assignment
	for _, l := range in.Loads[1:] {
		all.Topic = ""
		all.Partitions = append(all.Partitions, l.Assignment.Partitions...)
	}
	results := &views.SpreadResults{Results: []*placement.Balance{}, Brokers: all.Load(cluster.Traffic{})}
	return show(r, views.Spread, results), nil
}

// assignment narrows the input to the selected topic and returns its assignment, or nil without --brokers.
func (b *spreadBrokers) assignment(r *runner, in *input.Input) (_ *cluster.Assignment, err error) {
	if in.Loads != nil && r.isSet("brokers", "topic") {
		if in.Loads, err = source.SelectTopic(in.Loads, in.Name, b.topic); err != nil {
			return nil, err
		}
		b.topic = cmp.Or(b.topic, in.Loads[0].Topic)
	}
	switch {
	case b.value != "":
		return r.source.ReadAssignment(r.ctx, b.value, b.topic, b.replication, r.isSet("replication"))
	case b.topic != "" && in.Traffic != nil:
		return nil, exit.Usagef("keys cannot be selected by topic; remove --topic")
	}
	return nil, nil
}

// brokerShares puts the partition loads of one result on the brokers. It returns nil without an assignment.
func brokerShares(
	assignment *cluster.Assignment, in *input.Input, results []*placement.Balance,
) (*cluster.Report, error) {
	if assignment == nil {
		return nil, nil
	}
	s := results[0]
	switch n := len(assignment.Partitions); {
	case s.Imbalance == nil:
		return nil, exit.Usagef("--brokers needs the records or bytes of each partition; remove --brokers")
	case len(results) > 1:
		return nil, exit.Usagef("--brokers needs one client and one partition count; give one of each")
	case in.Traffic == nil && n > 0 && n != s.Partitions:
		return nil, fmt.Errorf("topic %q has %d partitions, but %s has %d; give the load of each partition of this topic",
			assignment.Topic, n, in.Name, s.Partitions)
	case n > s.Partitions:
		return nil, exit.Usagef("topic %q has %d partitions and cannot shrink; use -p %[2]d", assignment.Topic, n)
	}
	var loads []float64
	for _, l := range s.Load {
		loads = append(loads, float64(s.Of(l.Records, l.Bytes)))
	}
	return assignment.Grow(s.Partitions).Load(cluster.Traffic{Mean: loads, Bytes: s.By == placement.Bytes}), nil
}
