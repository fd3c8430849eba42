package placement

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// observe replaces the simulated loads of r with those observed in the input.
func (s *Spreader) observe(r *Spread) {
	observed := s.Topic.Observed
	explained := s.Topic.Explains(s.client)
	r.Basis, r.Undecided, r.Warnings, r.HotKey = "measured", []Undecided{}, []string{}, nil
	for p := range r.Load {
		r.Load[p] = Load{Partition: p}
	}
	for _, t := range observed.Totals {
		r.Load[t.Partition].Records, r.Load[t.Partition].Bytes = t.Records, t.Bytes
	}
	load, _ := r.loads()
	busiest := heaviest(load)

	var parts []profile.PartitionTotal
	var hot profile.PartitionTotal // the largest key's load on the busiest partition
	hotIndex := -1
	for i := range s.keys.Len() {
		parts = observed.AppendKey(parts[:0], i)
		if p, ok := s.placements[i].Partition(); ok && explained && !observed.HasKeys() {
			parts = append(parts, profile.PartitionTotal{Partition: p, Records: s.keys.Records(i), Bytes: s.keys.Bytes(i)})
		}
		for _, part := range parts {
			r.Load[part.Partition].Keys++
			if part.Partition == busiest && s.keys.Key(i) != nil && r.Of(part.Records, part.Bytes) > r.Of(hot.Records, hot.Bytes) {
				hot, hotIndex = part, i
			}
		}
		if s.keys.Key(i) == nil && s.keys.Records(i) > 0 {
			r.Warnings = append(r.Warnings, "the loads include "+units.Plural(s.keys.Records(i), "record")+" without a key")
		}
		if len(parts) > 0 {
			s.placements[i] = partition.Placement(parts[0].Partition)
		}
		if rank := slices.Index(s.top, i); rank >= 0 {
			r.TopKeys[rank].Partition = nil
			if len(parts) == 1 {
				r.TopKeys[rank].Partition = new(parts[0].Partition)
			}
		}
	}

	_, keys := r.loads()
	r.measure(&s.meter, load, keys, r.bytes())
	r.TenantCount, r.Tenants = s.tenants.count, s.tenants.spread(s.placements, r.Partitions)
	if !explained {
		r.Client = "observed"
	}
	if !explained || len(s.undecided) > 0 { // These metrics assume that every record is placed by a hash of its key.
		r.Floor, r.CVExpected, r.Occupancy = nil, nil, nil
	}
	if hotIndex >= 0 {
		weight, total := r.Of(hot.Records, hot.Bytes), float64(sum(load))
		r.HotKey = &HotKey{
			TopKey: TopKey{
				KeyText: s.keys.Text(hotIndex, s.encoding), Records: hot.Records, Bytes: hot.Bytes,
				Share: float64(weight) / total, Partition: &busiest,
			},
			ExcessShare: finite(metrics.ExcessShare(weight, load[busiest], total/float64(r.Partitions), r.Partitions)),
		}
	}
}

// ObservedSpreads returns one Spread per topic in the output of a Kafka tool, or one per consumer
// group for lag. If wanted is empty, it uses the first available of records, bytes and lag.
func ObservedSpreads(loads []ingest.PartitionLoads, wanted Weight) ([]*Spread, error) {
	var results []*Spread
	if !slices.ContainsFunc(loads, func(l ingest.PartitionLoads) bool { return l.HasRecords || l.HasBytes || l.HasLag }) {
		topic := loads[0]
		return nil, fmt.Errorf("the input says which partitions topic %q has, and not what is in them: give what kafka-get-offsets or kafka-log-dirs --describe prints; "+
			"how keys would spread over them tells keyspread spread KEYS -p %d", topic.Topic, topic.Partitions[len(topic.Partitions)-1].Partition+1)
	}
	// Exporters report offsets, sizes and lag together. Keep the series that --by selects.
	loads = slices.Clone(loads)
	if wanted != "" {
		first := loads[0].Topic
		loads = slices.DeleteFunc(loads, func(l ingest.PartitionLoads) bool {
			return !map[Weight]bool{Records: l.HasRecords, Bytes: l.HasBytes, Lag: l.HasLag}[wanted]
		})
		if len(loads) == 0 {
			return nil, fmt.Errorf("--by %s: the input does not count %[1]s of topic %q", wanted, first)
		}
	}
	if wanted == Lag {
		for i := range loads {
			loads[i].HasRecords = false // Groups share a topic's records, but each has its own lag.
		}
	}
	topics := perTopic(loads)
	names := observedNames(topics)
	for i, topic := range topics {
		by := Records
		switch {
		case wanted != "":
			by = wanted
		case !topic.HasRecords && topic.HasBytes:
			by = Bytes
		case !topic.HasRecords && topic.HasLag:
			by = Lag
		}
		last := topic.Partitions[len(topic.Partitions)-1].Partition
		if last >= MaxPartitions {
			return nil, fmt.Errorf("topic %q has partition %d: at most %d partitions are read", topic.Topic, last, MaxPartitions)
		}
		loads := make([]Load, last+1)
		var records, bytes int64
		for _, l := range topic.Partitions {
			if by == Lag {
				l.Records = l.Lag
			}
			for what, left := range map[string]int64{"records": math.MaxInt64 - records - l.Records, "bytes": math.MaxInt64 - bytes - l.Bytes} {
				if left < 0 { // without overflow, since neither is negative
					return nil, fmt.Errorf("topic %q: the total number of %s exceeds %d", topic.Topic, what, int64(math.MaxInt64))
				}
			}
			records, bytes = records+l.Records, bytes+l.Bytes
			loads[l.Partition] = Load{Records: l.Records, Bytes: l.Bytes}
		}
		r := ObservedSpread(loads, by)
		r.Client, r.Input = names[i], topic.input()
		if by == Lag {
			r.Consumers = consumerLags(topic.Partitions)
		} else {
			r.Warnings = append(r.Warnings, topic.lags...)
		}
		results = append(results, r)
	}
	return results, nil
}

// unusedLag says what lag there is of loads that were judged by something else.
func unusedLag(partitions []ingest.PartitionLoad) string {
	var total float64 // of many partitions it may exceed an int64
	worst := partitions[0]
	for _, l := range partitions {
		total += float64(l.Lag)
		if l.Lag > worst.Lag {
			worst = l
		}
	}
	if worst.Lag == 0 {
		return "not used: lag, of which there is none"
	}
	return fmt.Sprintf("not used: lag, %.0f records in all, %d of them on partition %d; --by lag shows it", total, worst.Lag, worst.Partition)
}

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

// consumerLags sums the lag of each consumer, largest first. It returns nil if no
// partition has a consumer.
func consumerLags(loads []ingest.PartitionLoad) []ConsumerLag {
	var lags []ConsumerLag
	index := map[string]int{}
	for _, l := range loads {
		i, ok := index[l.Consumer]
		if !ok {
			i, index[l.Consumer] = len(lags), len(lags)
			lags = append(lags, ConsumerLag{Consumer: l.Consumer})
		}
		lags[i].Partitions = append(lags[i].Partitions, l.Partition)
		lags[i].Lag += l.Lag
	}
	if len(lags) == 1 && lags[0].Consumer == "" {
		return nil
	}
	slices.SortStableFunc(lags, func(a, b ConsumerLag) int { return cmp.Compare(b.Lag, a.Lag) })
	return lags
}
