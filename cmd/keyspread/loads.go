package main

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/partition"
)

// measureLoads returns one balance per topic in the output of a Kafka tool, or one per consumer group for lag.
// If wanted is empty, it uses the first available of records, bytes and lag.
func measureLoads(loads []input.PartitionLoads, wanted placement.Weight) (*views.SpreadResults, error) {
	first := loads[0]
	if !slices.ContainsFunc(loads, func(l input.PartitionLoads) bool { return weightOf(l, "") != "" }) {
		return nil, fmt.Errorf("the input has no loads for topic %q; use the output of kafka-get-offsets or "+
			"kafka-log-dirs, or run keyspread spread KEYS -p %d",
			first.Topic, first.Partitions[len(first.Partitions)-1].Partition+1)
	}
	if wanted != "" { // Exporters report offsets, sizes and lag together.
		loads = slices.DeleteFunc(slices.Clone(loads), func(l input.PartitionLoads) bool { return weightOf(l, wanted) == "" })
		if len(loads) == 0 {
			return nil, fmt.Errorf("--by %s: the input has no %[1]s for topic %q", wanted, first.Topic)
		}
	}
	topics := perTopic(loads, wanted)
	names := observedNames(topics)
	results := new(views.SpreadResults)
	for i, topic := range topics {
		by := cmp.Or(weightOf(topic.PartitionLoads, wanted), placement.Records)
		indexed, err := topic.indexed(by)
		if err != nil {
			return nil, err
		}
		b := placement.Measure(indexed, by)
		b.Client = names[i]
		b.Input = topic.label()
		if by != placement.Lag {
			b.Findings = append(b.Findings, topic.lags...)
		} else if members := consumerLags(topic.Partitions); members != nil {
			results.Consumers = append(results.Consumers, views.ConsumerLags{Input: b.Input, Members: members})
		}
		results.Results = append(results.Results, b)
	}
	return results, nil
}

// weightOf returns the wanted unit if l has it, or without a wish the first that l has. Otherwise it returns "".
func weightOf(l input.PartitionLoads, wanted placement.Weight) placement.Weight {
	has := []bool{l.HasRecords, l.HasBytes, l.HasLag}
	for i, w := range []placement.Weight{placement.Records, placement.Bytes, placement.Lag} {
		if has[i] && (wanted == "" || wanted == w) {
			return w
		}
	}
	return ""
}

// topicLoads is the input for one balance: a topic's load or one group's lag.
type topicLoads struct {
	input.PartitionLoads
	groups []string          // consumer groups that reported the topic
	lags   []finding.Finding // one for each group with lag
}

// perTopic merges the end offsets that several consumer groups report for one topic. Lag belongs
// to a single group and is not merged.
func perTopic(loads []input.PartitionLoads, wanted placement.Weight) (list []topicLoads) {
	joined := map[string]int{} // index in list of each topic
	for _, l := range loads {
		t := topicLoads{PartitionLoads: l, lags: lagFindings(l)}
		if l.Group != "" {
			t.groups = []string{l.Group}
		}
		at, again := joined[l.Topic]
		switch {
		case !l.HasRecords || wanted == placement.Lag:
			list = append(list, t)
		case again:
			list[at].join(t)
		default:
			joined[l.Topic] = len(list)
			list = append(list, t)
		}
	}
	return list
}

func lagFindings(l input.PartitionLoads) []finding.Finding {
	f := finding.Finding{Code: views.UnusedLag, Subject: l.Group}
	for _, p := range l.Partitions {
		f.Total += min(p.Lag, math.MaxInt64-f.Total)
		if p.Lag > f.Count {
			f.Count = p.Lag
			f.Partition = p.Partition
		}
	}
	if f.Total == 0 {
		return nil
	}
	return []finding.Finding{f}
}

// join merges another group's report on the same topic. For each partition it keeps the higher (newer) value.
func (t *topicLoads) join(other topicLoads) {
	byNumber := map[int]input.PartitionLoad{}
	for _, l := range slices.Concat(t.Partitions, other.Partitions) {
		known := byNumber[l.Partition]
		l.Records = max(l.Records, known.Records)
		l.Bytes = max(l.Bytes, known.Bytes)
		byNumber[l.Partition] = l
	}
	t.Partitions = slices.SortedFunc(maps.Values(byNumber),
		func(a, b input.PartitionLoad) int { return cmp.Compare(a.Partition, b.Partition) })
	t.HasBytes = t.HasBytes || other.HasBytes
	t.Group = ""
	t.groups = append(t.groups, other.groups...)
	t.lags = append(t.lags, other.lags...)
}

// indexed returns the argument for [placement.Measure].
func (t topicLoads) indexed(by placement.Weight) ([]traffic.Load, error) {
	last := t.Partitions[len(t.Partitions)-1].Partition
	if last >= placement.MaxPartitions {
		return nil, fmt.Errorf("topic %q has partition %d; the limit is %d partitions", t.Topic, last, placement.MaxPartitions)
	}
	loads := make([]traffic.Load, last+1)
	var records, bytes int64
	for _, l := range t.Partitions {
		if by == placement.Lag {
			l.Records = l.Lag
		}
		if l.Records > math.MaxInt64-records || l.Bytes > math.MaxInt64-bytes {
			return nil, fmt.Errorf("topic %q: the total load exceeds %d", t.Topic, int64(math.MaxInt64))
		}
		records += l.Records
		bytes += l.Bytes
		loads[l.Partition] = traffic.Load{Records: l.Records, Bytes: l.Bytes}
	}
	return loads, nil
}

// label returns the topic name, followed by any consumer groups.
func (t topicLoads) label() string {
	const shown = 6
	switch n := len(t.groups); {
	case n == 0:
		return t.Topic
	case n > shown+1:
		return fmt.Sprintf("%s (%s and %d more groups)", t.Topic, strings.Join(t.groups[:shown], ", "), n-shown)
	}
	return fmt.Sprintf("%s (%s)", t.Topic, strings.Join(t.groups, ", "))
}

// unsafeName matches characters that are invalid in topic names but can occur in metric labels.
var unsafeName = regexp.MustCompile(`[^a-zA-Z0-9._-]`)

// observedNames returns a unique Client value for each entry, because reports use it as a label.
// It is "observed", extended with the topic and group if necessary.
func observedNames(list []topicLoads) []string {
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

// consumerLags sums the lag of each consumer, largest first. It returns nil if no
// partition has a consumer.
func consumerLags(loads []input.PartitionLoad) []views.ConsumerLag {
	var lags []views.ConsumerLag
	index := map[string]int{}
	for _, l := range loads {
		i, ok := index[l.Consumer]
		if !ok {
			i = len(lags)
			index[l.Consumer] = i
			lags = append(lags, views.ConsumerLag{Consumer: partition.MemberName(l.Consumer)})
		}
		lags[i].Partitions = append(lags[i].Partitions, l.Partition)
		lags[i].Lag += l.Lag
	}
	if len(lags) == 1 && lags[0].Consumer.IsZero() {
		return nil
	}
	slices.SortStableFunc(lags, func(a, b views.ConsumerLag) int { return cmp.Compare(b.Lag, a.Lag) })
	return lags
}
