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
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// observe replaces the computed partition loads in r with the loads recorded in the input.
func (s *Spreader) observe(r *Spread) {
	observed := s.Traffic.Observed
	explained := s.Traffic.Explains(partition.Topic{Client: s.client, Encoding: s.encoding})
	r.Basis, r.Undecided, r.Warnings, r.HotKey = "measured", []Undecided{}, []string{}, nil
	if r.ImbalanceError != nil { // Sampling does not affect the totals of the partitions.
		r.ImbalanceError = new(0.0)
	}
	for p := range r.Load {
		r.Load[p] = Load{Partition: p}
	}
	for _, t := range observed.Loads {
		r.Load[t.Partition].Records, r.Load[t.Partition].Bytes = t.Records, t.Bytes
	}
	load, _ := r.loads()
	busiest := heaviest(load)

	var parts []traffic.Load
	var hot traffic.Load // the largest key's load on the busiest partition
	hotIndex := -1
	for i := range s.keys.Len() {
		parts = s.Traffic.AppendKeyLoads(parts[:0], i)
		if p, ok := s.placements[i].Partition(); ok && explained && !observed.Keys.Known() {
			records, bytes := s.keys.Counted(i)
			parts = append(parts, traffic.Load{Partition: p, Records: records, Bytes: bytes})
		}
		for _, part := range parts {
			r.Load[part.Partition].Keys += s.keys.Represents(i)
			if part.Partition == busiest && s.keys.Key(i) != nil &&
				r.Of(part.Records, part.Bytes) > r.Of(hot.Records, hot.Bytes) {
				hot, hotIndex = part, i
			}
		}
		if s.keys.Key(i) == nil && s.keys.Records(i) > 0 {
			r.Warnings = append(r.Warnings, "The loads include "+units.Plural(s.keys.Records(i), "record")+" without a key.")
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
	r.measure(load, keys, r.bytes())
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
		return nil, fmt.Errorf(
			"the input has no loads for topic %q; use the output of kafka-get-offsets or kafka-log-dirs, "+
				"or run keyspread spread KEYS -p %d",
			topic.Topic, topic.Partitions[len(topic.Partitions)-1].Partition+1)
	}
	// Exporters report offsets, sizes and lag together. Keep the series that --by selects.
	loads = slices.Clone(loads)
	if wanted != "" {
		first := loads[0].Topic
		loads = slices.DeleteFunc(loads, func(l ingest.PartitionLoads) bool {
			return !map[Weight]bool{Records: l.HasRecords, Bytes: l.HasBytes, Lag: l.HasLag}[wanted]
		})
		if len(loads) == 0 {
			return nil, fmt.Errorf("--by %s: the input has no %[1]s for topic %q", wanted, first)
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
			return nil, fmt.Errorf("topic %q has partition %d; the limit is %d partitions", topic.Topic, last, MaxPartitions)
		}
		loads := make([]Load, last+1)
		var records, bytes int64
		for _, l := range topic.Partitions {
			if by == Lag {
				l.Records = l.Lag
			}
			for what, left := range map[string]int64{"records": math.MaxInt64 - records - l.Records,
				"bytes": math.MaxInt64 - bytes - l.Bytes} {
				if left < 0 { // Computing left cannot overflow, because the loads are non-negative.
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

// lagNote returns a note about consumer lag, for reports that analyse records or bytes instead.
func lagNote(partitions []ingest.PartitionLoad) string {
	var total float64 // The sum can overflow int64.
	worst := partitions[0]
	for _, l := range partitions {
		total += float64(l.Lag)
		if l.Lag > worst.Lag {
			worst = l
		}
	}
	if worst.Lag == 0 {
		return "Consumer lag is zero."
	}
	return fmt.Sprintf("Consumer lag is %.0f records, with %d on partition %d. Use --by lag to analyse it.",
		total, worst.Lag, worst.Partition)
}

// observedLoads is the input for one spread: a topic's load or one group's lag.
type observedLoads struct {
	ingest.PartitionLoads
	groups []string // consumer groups that reported the topic
	lags   []string // one lag summary per group
}

// perTopic merges the end offsets that several consumer groups report for one topic. Lag belongs
// to a single group and is not merged.
func perTopic(loads []ingest.PartitionLoads) []observedLoads {
	var list []observedLoads
	joined := map[string]int{} // index in list of each topic
	for _, l := range loads {
		o := observedLoads{PartitionLoads: l}
		if l.Group != "" {
			o.groups = []string{l.Group}
		}
		if l.HasLag {
			o.lags = []string{lagNote(l.Partitions)}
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
			if len(first.lags) == 1 && first.Group != "" { // With several groups, each lag note must name its group.
				first.lags[0] = "Group " + first.Group + ": " + first.lags[0]
			}
			if len(o.lags) > 0 {
				o.lags[0] = "Group " + o.Group + ": " + o.lags[0]
			}
			first.join(o)
		}
	}
	return list
}

// join merges another group's report on the same topic. For each partition it keeps the higher (newer) value.
func (o *observedLoads) join(other observedLoads) {
	byNumber := map[int]ingest.PartitionLoad{}
	for _, l := range slices.Concat(o.Partitions, other.Partitions) {
		known := byNumber[l.Partition]
		l.Records, l.Bytes = max(l.Records, known.Records), max(l.Bytes, known.Bytes)
		byNumber[l.Partition] = l
	}
	o.Partitions = slices.SortedFunc(maps.Values(byNumber),
		func(a, b ingest.PartitionLoad) int { return cmp.Compare(a.Partition, b.Partition) })
	o.HasBytes, o.Group = o.HasBytes || other.HasBytes, ""
	o.groups, o.lags = append(o.groups, other.groups...), append(o.lags, other.lags...)
}

// input returns the topic name, followed by any consumer groups.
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

// unsafeName matches characters that are invalid in topic names but can occur in metric labels.
var unsafeName = regexp.MustCompile(`[^a-zA-Z0-9._-]`)

// observedNames returns a unique Client value for each entry, because reports use it as a label.
// It is "observed", extended with the topic and group if necessary.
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
