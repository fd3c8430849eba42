package bench

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
)

func (t *trial) setBalance(r *Result) {
	records, bytes := t.loads.Records(), t.loads.Bytes()
	layout := t.sim.Layout()
	worst, worstBytes, heaviest := 0.0, 0.0, 0
	existing := t.slotsPerPhase()
	for slot, n := range records {
		topic, number := layout.At(slot)
		even, evenBytes := t.evenLoad(slot, existing)
		r.Load = append(r.Load, SlotLoad{layout[topic].Name, number, n, bytes[slot], even})
		r.Records += n
		r.Bytes += bytes[slot]
		if even > 0 && float64(n)/even > worst {
			worst, heaviest = float64(n)/even, slot
		}
		if evenBytes > 0 {
			worstBytes = max(worstBytes, float64(bytes[slot])/evenBytes)
		}
	}
	r.HeavyKeys = t.heavyKeys()
	if r.Bytes > 0 {
		r.BytesImbalance = &worstBytes
	}
	if r.Records > 0 {
		r.Imbalance, r.Heaviest = &worst, t.heaviest(heaviest)
	}
	r.ImbalanceFloor = t.imbalanceLowerBound(r)
	for _, server := range t.sim.Servers() {
		r.UtilisationMax = max(r.UtilisationMax, server.Load(t.stream.Duration()), server.Peak.Utilisation)
	}
	r.LoadMax, _ = t.busiest()
}

// imbalanceLowerBound returns max(1, N·p/d), where the largest key has share p and uses d of N
// partitions. It returns nil if the partition count changes.
func (t *trial) imbalanceLowerBound(r *Result) *float64 {
	records, slots := t.keyLoads.Heaviest()
	if slots == 0 || len(t.phases) > 1 {
		return nil
	}
	return finite(max(1, float64(records)/float64(slots)*float64(len(r.Load))/float64(r.Records)))
}

// busiest returns the highest whole-run utilisation of any consumer thread, and that thread's
// capacity relative to one that never slows or stops.
func (t *trial) busiest() (load, capacity float64) {
	duration := t.stream.Duration()
	for _, server := range t.sim.Servers() {
		if l := server.Load(duration); l > load {
			load, capacity = l, float64(server.Capacity)/float64(duration)
		}
	}
	return load, capacity
}

// evenLoad returns the load that a partition would receive if traffic were always spread evenly
// over the partitions that exist at the time. existing holds the partition count of each phase.
func (t *trial) evenLoad(slot int, existing []int) (records, bytes float64) {
	for i, p := range t.phases {
		if t.createdAt[slot] > p.from {
			continue
		}
		records += float64(p.records) / float64(existing[i])
		bytes += float64(p.bytes) / float64(existing[i])
	}
	return records, bytes
}

func (t *trial) slotsPerPhase() []int {
	counts := make([]int, len(t.phases))
	for i, p := range t.phases {
		for _, since := range t.createdAt {
			if since <= p.from {
				counts[i]++
			}
		}
	}
	return counts
}

func seconds[T int64 | float64](ns T) float64 { return float64(ns) / 1e9 }

// finite returns nil for NaN and infinity, which JSON cannot represent.
func finite(x float64) *float64 {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return nil
	}
	return &x
}

// The lag series has at most seriesPoints points. Up to drainPoints of them are reserved for the
// time after the traffic ends.
const (
	seriesPoints = 600
	drainPoints  = 200
)

func (t *trial) setLatency(r *Result) {
	r.LagMax = t.lag.Max().Value
	r.DrainSeconds = seconds(max(0, t.lag.Drained()-t.stream.Duration()))
	if h := &t.latency.Total; h.Count() > 0 {
		r.LatencyMaxSeconds = maxLatency(h)
		r.LatencyP50Seconds, r.LatencyP99Seconds = finite(seconds(h.Quantile(0.5))), finite(seconds(h.Quantile(0.99)))
	}
	t.setLagEpisodes(r)
	if slot := t.lag.Max().Slot; r.LagEpisodes > 0 && r.Heaviest != nil && slot != r.Heaviest.Slot {
		r.MostLagged = t.heaviest(slot)
	}
	grid := t.lag.Grid()
	r.PartitionLag = &PartitionLag{seconds(grid.Interval), grid.Group, grid.Rows}
	samples := t.lag.Samples()
	within := sort.Search(len(samples), func(i int) bool { return samples[i].Time > t.stream.Duration() })
	after := min(len(samples)-within, max(drainPoints, seriesPoints-within))
	r.Series = append(downsample(samples[:within], seriesPoints-after), downsample(samples[within:], after)...)
}

// minLagThreshold prevents short random queues from counting as lag episodes.
const minLagThreshold = 100

func (t *trial) setLagEpisodes(r *Result) {
	second := 1e9 / t.config.Service.Mean() // records processed per second
	if t.config.Service.PerByte {
		second *= float64(r.Records) / max(float64(r.Bytes), 1)
	}
	episodes := t.lag.Episodes(max(minLagThreshold, int64(second+0.5)))
	r.LagEpisodes, r.LagLongestSeconds = episodes.Count, seconds(episodes.Longest)
}

// downsample reduces samples to a maximum number of points and preserves peaks. The last sample
// stays separate, so the series ends at zero lag.
func downsample(samples []metrics.LagSample, maxPoints int) (list []SeriesPoint) {
	if n := len(samples); n > maxPoints && maxPoints > 1 {
		return append(mergeSamples(samples[:n-1], maxPoints-1), mergeSamples(samples[n-1:], 1)...)
	}
	return mergeSamples(samples, maxPoints)
}

func mergeSamples(samples []metrics.LagSample, maxPoints int) (list []SeriesPoint) {
	each := max(1, (len(samples)+maxPoints-1)/max(maxPoints, 1))
	for from := 0; from < len(samples); from += each {
		var p SeriesPoint
		for _, s := range samples[from:min(from+each, len(samples))] {
			p.Seconds = seconds(s.Time)
			p.LagMax, p.LagTotal = max(p.LagMax, s.Worst), max(p.LagTotal, s.Total)
		}
		list = append(list, p)
	}
	return list
}

const maxWorstKeys = 5

func (t *trial) setOrdering(r *Result) {
	o := t.order
	r.ReorderedShare, r.ReorderedRecords, r.KeysReordered = o.ReorderedShare(), o.Reordered(), o.EntitiesReordered()
	r.ResequencerMax = o.ResequencerMax()
	r.ResequencerMeanSeconds, r.ResequencerMaxSeconds = seconds(o.DelayMean()), seconds(o.DelayMax())
	f := o.Fanout()
	r.Keys, r.FanOutMax, r.FanOutMean = f.Entities, f.Max, f.MeanOfAll()
	r.OrderedKeyShare = f.OrderedShare()
	r.WorstKeys = []ReorderedKey{}
	for _, w := range o.Worst(maxWorstKeys) {
		r.WorstKeys = append(r.WorstKeys, ReorderedKey{
			KeyText: t.entityName(w.Entity), Records: w.Records, Reordered: w.Reordered,
			ResequencerMax: w.ResequencerMax, FanOut: o.FanoutOf(w.Entity),
		})
	}
}

func (t *trial) setWarnings(r *Result) {
	r.Warnings = append([]string{}, t.scenario.InputWarnings()...)
	add := func(format string, values ...any) { r.Warnings = append(r.Warnings, fmt.Sprintf(format, values...)) }
	unit := "consumer"
	if t.scenario.Consumers.ParallelPartitions {
		unit = "partition"
	}
	peak := slices.MaxFunc(t.sim.Servers(), func(a, b sim.ServerLoad) int {
		return cmp.Compare(a.Peak.LowerBound, b.Peak.LowerBound)
	}).Peak
	if r.LoadMax > 1 {
		slow := ""
		if _, capacity := t.busiest(); capacity < 1 {
			slow = fmt.Sprintf(" at %s of its normal capacity", units.FormatPercent(capacity))
		}
		add("The busiest %s cannot keep up%s and ends the run with a backlog.", unit, slow)
	} else if peak.LowerBound > 1 {
		add("A %s is temporarily overloaded, at %s.", unit, units.FormatPercent(peak.Utilisation))
	}
	r.Warnings = append(r.Warnings, t.noEffectWarnings(r)...)
	if _, is := t.spec.Value.(strategy.LoadCounting); is && len(t.phases) > 1 {
		add("Producers reset their load counters when partitions are added.")
	}
	if t.scenario.Consumers.ParallelPartitions &&
		slices.ContainsFunc(t.scenario.Changes, func(c scenario.TopicChange) bool { return c.Consumers > 0 }) {
		add("The number of consumers has no effect because all partitions are processed in parallel.")
	}
	if r.Records == 0 {
		add("The workload produced no records.")
	}
}

func (t *trial) setChangeCosts(r *Result) {
	for i, m := range t.migrations {
		change := t.scenario.Changes[i]
		cost := ChangeCost{
			AtSeconds: seconds(int64(change.At)), EffectiveSeconds: seconds(m.At()),
			Partitions: change.Partitions, Consumers: change.Consumers,
			Backlog: m.Backlog(), BacklogSeconds: seconds(m.Drained() - m.At()), Reordered: int(m.Overtaken()),
		}
		switch migration := t.spec.Migration.Mode(); {
		case change.Partitions == 0: // Only adding partitions holds records back.
		case migration == sim.DrainFirst:
			cost.Held, cost.PauseSeconds = int(m.SentWhileDraining()), cost.BacklogSeconds
		case migration == sim.NewTopic:
			held, longest := m.Blocked()
			cost.Held, cost.PauseSeconds = int(held), seconds(longest)
		}
		r.Changes = append(r.Changes, cost)
	}
}

// noEffectWarnings reports a strategy or option that changed nothing.
func (t *trial) noEffectWarnings(r *Result) (warnings []string) {
	if t.isKeyHash() || r.Records == 0 {
		return nil
	}
	warn := func(applies bool, text string) {
		if applies {
			warnings = append(warnings, text)
		}
	}
	throttled := t.quotaStats != nil &&
		slices.ContainsFunc(t.quotaStats.tenants, func(h metrics.ThrottleStats) bool { return h.Total() > 0 })
	noHotKey := r.HotKeys != nil && *r.HotKeys == 0
	if !t.rerouted && !throttled && !t.sim.Reordered() {
		text := "The strategy has no effect: it behaves exactly like key-hash."
		if noHotKey {
			text = "No key is hot. " + text
		}
		return []string{text}
	}
	warn(noHotKey, "No key is hot, so hot-key handling has no effect.")
	warn(t.quotaStats != nil && !throttled, "The quota has no effect because no tenant exceeds it.")
	warn(t.config.Fair != nil && !t.sim.Reordered(), "Fair queuing has no effect: all records are processed in arrival order.")
	warn(t.rerouted && len(t.sim.Servers()) == 1,
		"Partitioning has no effect on latency because one consumer reads all partitions.")
	shard, is := t.spec.Value.(*strategy.ShuffleShard)
	warn(is && shard.Partitions >= len(r.Load), "Shuffle sharding has no effect because every tenant uses all partitions.")
	return warnings
}
