package main

import (
	"cmp"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/ingest"
)

// Observed loads are what is judged as one: a topic, or the lag of one group.
type observedLoads struct {
	ingest.PartitionLoads
	groups []string // that the input says it of
	lags   []string // what lag there is beside the loads, a sentence for each group
}

// perTopic makes one of what several consumer groups say of a topic's records: the
// end offsets are the topic's own, so that each group shows them again, as they
// were a moment earlier or later, of the partitions that it reads. Of each
// partition the greatest counts. Lag is a group's own and stays apart.
func perTopic(loads []ingest.PartitionLoads) []observedLoads {
	var list []observedLoads
	joined := map[string]int{} // topics with records to their place in the list
	for _, l := range loads {
		o := observedLoads{PartitionLoads: l}
		if l.Group != "" {
			o.groups = []string{l.Group}
		}
		if l.HasLag {
			o.lags = []string{unusedLag(l.Partitions)}
		}
		at, again := joined[l.Topic]
		switch {
		case !l.HasRecords:
			list = append(list, o)
		case !again:
			joined[l.Topic] = len(list)
			list = append(list, o)
		default:
			first := &list[at]
			if len(first.lags) == 1 && first.Group != "" { // of one group there is no need to name it
				first.lags[0] = "group " + first.Group + ": " + first.lags[0]
			}
			if len(o.lags) > 0 {
				o.lags[0] = "group " + o.Group + ": " + o.lags[0]
			}
			first.join(o)
		}
	}
	return list
}

// join adds what another group says of the same topic.
func (o *observedLoads) join(other observedLoads) {
	byNumber := map[int]ingest.PartitionLoad{}
	for _, l := range slices.Concat(o.Partitions, other.Partitions) {
		known := byNumber[l.Partition]
		l.Records, l.Bytes = max(l.Records, known.Records), max(l.Bytes, known.Bytes)
		byNumber[l.Partition] = l
	}
	o.Partitions = slices.SortedFunc(maps.Values(byNumber), func(a, b ingest.PartitionLoad) int { return cmp.Compare(a.Partition, b.Partition) })
	o.HasBytes, o.Group = o.HasBytes || other.HasBytes, ""
	o.groups, o.lags = append(o.groups, other.groups...), append(o.lags, other.lags...)
}

// input names the loads: the topic, and the groups if the input has any.
func (o observedLoads) input() string {
	const shown = 6
	switch n := len(o.groups); {
	case n == 0:
		return o.Topic
	case n == 1:
		return fmt.Sprintf("%s (%s)", o.Topic, o.groups[0])
	case n > shown+1:
		return fmt.Sprintf("%s (%s and %d more groups)", o.Topic, strings.Join(o.groups[:shown], ", "), n-shown)
	}
	return fmt.Sprintf("%s (%s)", o.Topic, strings.Join(o.groups, ", "))
}

// unsafeName is what a topic of Kafka never has in its name; metrics may.
var unsafeName = regexp.MustCompile(`[^a-zA-Z0-9._-]`)

// observedNames returns what stands in the place of a client for each of several
// loads: observed, with the topic if there are several loads, and with the group
// if the topic is there more than once. No two are alike, since rows and figures
// are told apart by them.
func observedNames(list []observedLoads) []string {
	topics, taken := map[string]int{}, map[string]bool{}
	for _, o := range list {
		topics[o.Topic]++
	}
	var names []string
	for _, o := range list {
		name := "observed"
		if len(list) > 1 {
			name += "-" + unsafeName.ReplaceAllString(o.Topic, "_")
		}
		if topics[o.Topic] > 1 && o.Group != "" {
			name += "-" + unsafeName.ReplaceAllString(o.Group, "_")
		}
		free := name
		for n := 2; taken[free]; n++ {
			free = fmt.Sprintf("%s-%d", name, n)
		}
		taken[free] = true
		names = append(names, free)
	}
	return names
}
