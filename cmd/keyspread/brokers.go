package main

import (
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/keyspread/keyspread/bench/cluster"
	"github.com/keyspread/keyspread/bench/ingest"
)

// maxBrokers bounds the time to try the failure of every broker.
const maxBrokers = 1000

// readLayout reads the value of --brokers. A number gives a layout without partitions. Anything else
// names the output of kafka-topics --describe. The topic may be empty if that file has only one.
func (r *runner) readLayout(value, topic string, replication int) (*cluster.Layout, error) {
	if n, err := strconv.Atoi(value); err == nil {
		if n < 1 || n > maxBrokers {
			return nil, usagef("--brokers %q: want a file, or a number from 1 to %d", value, maxBrokers)
		}
		layout, err := cluster.New(n, replication)
		if err != nil {
			return nil, usagef("%w; use --replication %d", err, n)
		}
		layout.Topic = topic
		return layout, nil
	}
	layout, err := readFile(r, value, func(file io.Reader, name string) (*cluster.Layout, error) {
		_, topics, _, err := ingest.ReadEither(file, name, ingest.Options{Format: ingest.TopicsDescribe})
		if err != nil {
			return nil, err
		}
		if topics, err = selectTopic(topics, name, topic); err != nil {
			return nil, err
		}
		return topics[0].Layout, nil
	})
	if err != nil {
		return nil, fmt.Errorf("--brokers: %w", err)
	}
	if r.isSet("replication") && replication != layout.Replication() {
		return nil, usagef("topic %q has replication factor %d; remove --replication", layout.Topic, layout.Replication())
	}
	return layout, nil
}

// selectTopic returns the loads of one topic. The topic may be empty if the named input has only one.
func selectTopic(loads []ingest.PartitionLoads, name, topic string) ([]ingest.PartitionLoads, error) {
	last := loads[len(loads)-1].Topic // Internal topics, such as __consumer_offsets, tend to sort first.
	if topic == "" && loads[0].Topic != last {
		return nil, usagef("%s has several topics; select one, such as --topic %q", name, last)
	}
	if topic == "" || last == "" {
		return loads, nil
	}
	loads = slices.DeleteFunc(loads, func(l ingest.PartitionLoads) bool { return l.Topic != topic })
	if len(loads) == 0 {
		return nil, usagef("%s has no topic %q; select one that it has, such as --topic %q", name, topic, last)
	}
	return loads, nil
}
