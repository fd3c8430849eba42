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

// setBalance fills in loads.
func (c *trial) setBalance(r *Result) {
	records, bytes := c.loads.Records(), c.loads.Bytes()
	layout := c.sim.Layout()
	worst, worstBytes, heaviest := 0.0, 0.0, 0
	existing := c.slotsPerPhase()
	for slot, n := range records {
		topic, number := layout.At(slot)
		even, evenBytes := c.evenLoad(slot, existing)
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
	r.HeavyKeys = c.heavyKeys()
	if r.Bytes > 0 {
		r.BytesImbalance = &worstBytes
	}
	if r.Records > 0 {
		r.Imbalance, r.Heaviest = &worst, c.heaviest(heaviest)
		r.WindowImbalanceP50, r.WindowImbalanceP99 = finite(c.loads.WindowImbalance(0.5)), finite(c.loads.WindowImbalance(0.99))
	}
	r.ImbalanceFloor = c.imbalanceLowerBound(r)
	for _, w := range c.loads.Windows() {
		r.Windows = append(r.Windows, WindowLoad{seconds(w.Start), w.Records, w.Imbalance, w.Slot})
	}
	for _, server := range c.sim.Servers() {
		r.UtilisationMax = max(r.UtilisationMax, server.Load(c.stream.Duration()), server.Peak.Utilisation)
	}
	r.LoadMax, _ = c.busiest()
}

// imbalanceLowerBound returns the imbalance that the heaviest key makes alone, however evenly its
// records lie on the partitions that it reaches: max(1, N·p/d) with its share p on d of N
// partitions. It is nil where even shares differ.
func (c *trial) imbalanceLowerBound(r *Result) *float64 {
	records, slots := c.keyLoads.Heaviest()
	if slots == 0 || len(c.phases) > 1 {
		return nil
	}
	return finite(max(1, float64(records)/float64(slots)*float64(len(r.Load))/float64(r.Records)))
}

// busiest returns the largest load of a server and what share of a whole run at
// normal speed that server can do.
func (c *trial) busiest() (load, capacity float64) {
	duration := c.stream.Duration()
	for _, server := range c.sim.Servers() {
		if l := server.Load(duration); l > load {
			load, capacity = l, float64(server.Capacity)/float64(duration)
		}
	}
	return load, capacity
}

// evenLoad returns the records and bytes that a slot would have if, in each phase, all
// slots that exist had the same.
func (c *trial) evenLoad(slot int, existing []int) (records, bytes float64) {
	for i, p := range c.phases {
		if c.createdAt[slot] > p.from {
			continue
		}
		records += float64(p.records) / float64(existing[i])
		bytes += float64(p.bytes) / float64(existing[i])
	}
	return records, bytes
}

// slotsPerPhase returns how many slots there are in each phase.
func (c *trial) slotsPerPhase() []int {
	counts := make([]int, len(c.phases))
	for i, p := range c.phases {
		for _, since := range c.createdAt {
			if since <= p.from {
				counts[i]++
			}
		}
	}
	return counts
}

func seconds[T int64 | float64](ns T) float64 { return float64(ns) / 1e9 }

// pointer returns nil for a figure that does not exist or is unbounded.
func finite(x float64) *float64 {
	if math.IsNaN(x) || math.IsInf(x, 0) {
		return nil
	}
	return &x
}

// seriesPoints is how many points a series has at most, and how many of them it has
// after the end of the traffic if it needs as many for both.
const (
	seriesPoints = 600
	drainPoints  = 200
)

// setLatency fills in lag and latency.
func (c *trial) setLatency(r *Result) {
	r.LagMax, r.AgeMaxSeconds = c.lag.Max().Value, seconds(c.lag.AgeMax().Value)
	r.DrainSeconds = seconds(max(0, c.lag.Drained()-c.stream.Duration()))
	if h := &c.latency.Total; h.Count() > 0 {
		r.LatencyMeanSeconds, r.LatencyMaxSeconds = finite(seconds(h.Mean())), maxLatency(h)
		r.LatencyP50Seconds, r.LatencyP99Seconds = finite(seconds(h.Quantile(0.5))), finite(seconds(h.Quantile(0.99)))
	}
	c.setLagEpisodes(r)
	samples := c.lag.Samples()
	within := sort.Search(len(samples), func(i int) bool { return samples[i].Time > c.stream.Duration() })
	after := min(len(samples)-within, max(drainPoints, seriesPoints-within))
	r.Series = append(downsample(samples[:within], seriesPoints-after), downsample(samples[within:], after)...)
}

// minLagThreshold is the length of a queue that is no lag however slow consumers are.
const minLagThreshold = 100

// setLagEpisodes fills in when the worst partition lags.
func (c *trial) setLagEpisodes(r *Result) {
	second := 1e9 / c.service.Mean() // records
	if c.service.PerByte {
		second *= float64(r.Records) / max(float64(r.Bytes), 1)
	}
	r.LagAbove = max(minLagThreshold, int64(second+0.5))
	spells := c.lag.Spells(r.LagAbove)
	r.LagEpisodes, r.LagTotalSeconds, r.LagLongestSeconds = spells.Count, seconds(spells.Total), seconds(spells.Longest)
	if spells.Count > 0 {
		r.LagFromSeconds, r.LagUntilSeconds = finite(seconds(spells.From)), finite(seconds(spells.Until))
	}
}

// downsample makes up to so many points of samples, each the worst of several, and one
// of the last sample alone: in the end everything is done.
func downsample(samples []metrics.LagSample, highest int) (list []SeriesPoint) {
	if n := len(samples); n > highest && highest > 1 {
		return append(mergeSamples(samples[:n-1], highest-1), mergeSamples(samples[n-1:], 1)...)
	}
	return mergeSamples(samples, highest)
}

func mergeSamples(samples []metrics.LagSample, highest int) (list []SeriesPoint) {
	each := max(1, (len(samples)+highest-1)/max(highest, 1))
	for from := 0; from < len(samples); from += each {
		var p SeriesPoint
		for _, s := range samples[from:min(from+each, len(samples))] {
			p.Seconds = seconds(s.Time)
			p.LagMax, p.LagTotal = max(p.LagMax, s.Worst), max(p.LagTotal, s.Total)
			p.AgeSeconds = max(p.AgeSeconds, seconds(s.Age))
		}
		list = append(list, p)
	}
	return list
}

// maxWorstKeys is how many keys a result lists whose order suffers.
const maxWorstKeys = 5

// setOrdering fills in what becomes of the order.
func (c *trial) setOrdering(r *Result) {
	o := c.order
	r.ReorderedShare, r.ReorderedRecords, r.KeysReordered = o.ReorderedShare(), o.Reordered(), o.EntitiesReordered()
	r.ExtentMax, r.LateMaxSeconds, r.FreeRunMax = o.ExtentMax(), seconds(o.LateTimeMax()), o.FreeRunMax()
	r.ResequencerMax, r.HeldShare = o.ResequencerMax(), o.HeldShare()
	r.ResequencerMeanSeconds, r.ResequencerMaxSeconds = seconds(o.DelayMean()), seconds(o.DelayMax())
	if c.resequencing != nil {
		setResequencer(r, c.resequencing)
	}
	f := o.Fanout()
	r.Keys, r.FanOutMax, r.FanOutMean, r.OrderedKeyShare, r.OrderedRecordShare = f.Entities, f.Max, f.MeanOfAll(), f.OrderedShare(), f.OrderedRecordShare()
	r.WorstKeys = []ReorderedKey{}
	for _, w := range o.Worst(maxWorstKeys) {
		r.WorstKeys = append(r.WorstKeys, ReorderedKey{
			KeyText: c.entityName(w.Entity), Records: w.Records, Reordered: w.Reordered,
			ExtentMax: w.ExtentMax, ResequencerMax: w.ResequencerMax, FanOut: o.FanoutOf(w.Entity),
		})
	}
}

// setWarnings adds doubts that travel with the figures.
func (c *trial) setWarnings(r *Result) {
	r.Warnings = []string{}
	add := func(format string, values ...any) { r.Warnings = append(r.Warnings, fmt.Sprintf(format, values...)) }
	selected := "member"
	if c.scenario.Consumers.Threads == "per-partition" {
		selected = "partition"
	}
	peak := slices.MaxFunc(c.sim.Servers(), func(a, b sim.ServerLoad) int {
		return cmp.Compare(a.Peak.LowerBound, b.Peak.LowerBound)
	}).Peak
	if r.LoadMax > 1 {
		slow := ""
		if _, capacity := c.busiest(); capacity < 1 {
			slow = fmt.Sprintf(", in which it does %s of what one at normal speed does that is there all along", units.FormatPercent(capacity))
		}
		add("the busiest %s is given more work than it can do in the run%s: the longer the traffic lasts, the larger are lag and latencies", selected, slow)
	} else if peak.LowerBound > 1 {
		add("a %s is overloaded for part of the run: its utilisation is %s from %v to %v",
			selected, units.FormatPercent(peak.Utilisation), units.Duration(peak.From), units.Duration(peak.To))
	}
	r.Warnings = append(r.Warnings, c.noEffectWarnings(r)...)
	if _, is := c.spec.Value.(strategy.LoadCounting); is && len(c.phases) > 1 {
		add("Producers reset their load counters when partitions are added.")
	}
	if c.scenario.Consumers.Threads == "per-partition" && slices.ContainsFunc(c.scenario.Changes, func(c scenario.TopicChange) bool { return c.Members > 0 }) {
		add("each partition has a thread of its own, so that the number of members changes nothing")
	}
	if r.Records == 0 {
		add("no records came")
	}
}

// setChangeCosts fills in what the changes of the scenario cost.
func (c *trial) setChangeCosts(r *Result) {
	for i, m := range c.migrations {
		change := c.scenario.Changes[i]
		cost := ChangeCost{
			AtSeconds: seconds(m.At()), Partitions: change.Partitions, Members: change.Members, Assignor: change.Assignor,
			Backlog: m.Backlog(), BacklogSeconds: seconds(m.Gone() - m.At()), Reordered: int(m.Overtaken()),
		}
		switch migration := c.spec.Migration.Mode(); {
		case change.Partitions == 0: // nobody waits
		case migration == sim.DrainFirst:
			cost.Held, cost.PauseSeconds = int(m.During()), cost.BacklogSeconds
		case migration == sim.NewTopic:
			held, longest := m.Behind()
			cost.Held, cost.PauseSeconds = int(held), seconds(longest)
		}
		r.Changes = append(r.Changes, cost)
		r.ChangeBacklogSeconds, r.ChangeReordered = maxOptional(r.ChangeBacklogSeconds, cost.BacklogSeconds), maxOptional(r.ChangeReordered, cost.Reordered)
		r.ChangeHeld, r.ChangePauseSeconds = maxOptional(r.ChangeHeld, cost.Held), maxOptional(r.ChangePauseSeconds, cost.PauseSeconds)
	}
}

// maxOptional returns the larger figure; nil is none.
func maxOptional[T int | float64](a *T, b T) *T {
	if a != nil {
		b = max(*a, b)
	}
	return &b
}

// setResequencer fills in what a limited re-sequencer does.
func setResequencer(r *Result, m *metrics.Resequencing) {
	counts := m.Counts()
	givenUp := int(counts.GivenUp)
	r.LimitedLateShare, r.LimitedGivenUp, r.LimitedHeldMax = finite(m.LateShare()), &givenUp, &counts.HeldMax
	r.LimitedMeanSeconds, r.LimitedMaxSeconds = finite(seconds(m.DelayMean())), finite(seconds(counts.WaitMax))
}

// noEffectWarnings returns warnings about a strategy, or parts of it, that change nothing.
func (c *trial) noEffectWarnings(r *Result) (warnings []string) {
	if c.isKeyHash() || r.Records == 0 {
		return nil
	}
	warn := func(applies bool, text string) {
		if applies {
			warnings = append(warnings, text)
		}
	}
	throttled := c.quotaStats != nil && slices.ContainsFunc(c.quotaStats.tenants, func(h metrics.HeldUp) bool { return h.All() > 0 })
	noHotKey := r.HotKeys != nil && *r.HotKeys == 0
	if !c.rerouted && !throttled && !c.sim.Reordered() {
		text := "the strategy has no effect: every record is placed and processed as with key-hash"
		if noHotKey {
			text = "no key is hot, so " + text
		}
		return []string{text}
	}
	warn(noHotKey, "no key is hot, so the handling of hot keys has no effect")
	warn(c.quotaStats != nil && !throttled, "the quota has no effect: no tenant exceeds it")
	warn(c.fair && !c.sim.Reordered(), "fair queuing has no effect: every consumer processes its records in arrival order")
	warn(c.rerouted && len(c.sim.Servers()) == 1, "placement has no effect on latency: one consumer reads all partitions")
	shard, is := c.spec.Value.(*strategy.ShuffleShard)
	warn(is && shard.Partitions >= len(r.Load), "shuffle sharding has no effect: every tenant uses all partitions")
	return warnings
}
