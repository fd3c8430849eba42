package lag

import (
	"cmp"
	"math"
	"slices"

	"gonum.org/v1/gonum/stat"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition"
)

const (
	// steady is the share by which two rates can differ and still count as equal.
	steady = 0.03
	// distinct is the factor by which a rate or a load must exceed another to count as higher.
	distinct = 1.2
	// maxBacklogs bounds the reading for a large group.
	maxBacklogs = 8
	// minSample is the fewest records that show whether a key is hot.
	minSample = 100
)

// Backlogs returns the offsets that [History.Diagnose] needs a sample of: those of the busiest partition of each of the
// members with the most lag. It sets Partition, Start and End.
func (h *History) Backlogs() (list []*Backlog) {
	first, last := h.Samples[0], h.last()
	tracks := h.tracks()
	slices.SortStableFunc(tracks, func(a, b *track) int {
		return cmp.Compare(h.lag(last, b.working()...), h.lag(last, a.working()...))
	})
	for _, t := range tracks {
		working := t.working()
		if len(working) == 0 || len(list) == maxBacklogs {
			continue
		}
		load := h.loadOf(t)
		p := slices.MaxFunc(working, func(a, b int) int { return cmp.Compare(load(a), load(b)) })
		start := h.position(first, p)
		if h.fallsBehind(t) && last.End[p]-first.End[p] >= minSample { // Older records can have other hot keys.
			start = first.End[p]
		}
		if start < last.End[p] {
			list = append(list, &Backlog{Partition: p, Start: start, End: last.End[p]})
		}
	}
	return list
}

// rate returns the offsets per second that a member can process. Without a backlog, it is a lower bound.
func (h *History) rate(t *track) float64 {
	if t.measured() {
		rate, _ := rateOf(t.busy)
		return rate
	}
	if rate, span := rateOf(t.intervals); span >= minSpan {
		return min(rate, h.arrivalRate(t.working()...))
	}
	var offsets int64 // These have both arrived and been committed in the history.
	for _, p := range t.Partitions {
		offsets += max(0, h.position(h.last(), p)-h.Samples[0].End[p])
	}
	return float64(offsets) / max(h.elapsed().Seconds(), 1e-9)
}

func (h *History) fallsBehind(t *track) bool {
	return t.behind && h.arrivalRate(t.working()...) > (1-steady)*h.rate(t)
}

// loadOf returns the measure that explains a member's lag: what arrives, or else what has arrived in the past.
func (h *History) loadOf(t *track) func(partitions ...int) float64 {
	if h.fallsBehind(t) {
		return h.arrivalRate
	}
	return func(partitions ...int) float64 { return float64(h.lag(h.last(), partitions...)) }
}

// A diagnosis builds a Group.
type diagnosis struct {
	*History
	group    *Group
	all      []*track
	members  map[*track]*Member
	backlogs []*Backlog
	density  float64 // turns offsets into records
}

// Diagnose returns the measurement of the group and the causes of its lag. The backlogs are those of
// [History.Backlogs], with all their fields.
func (h *History) Diagnose(backlogs []*Backlog) *Group {
	d := &diagnosis{History: h, all: h.tracks(), members: map[*track]*Member{}, backlogs: backlogs, density: 1}
	var densities []float64
	for _, b := range backlogs {
		densities = append(densities, b.Density)
	}
	if densities != nil {
		d.density = cmp.Or(median(densities), 1)
	}
	d.describe()
	var healthy []*track
	for _, t := range d.all {
		if slow := d.explain(t); !slow && t.measured() {
			healthy = append(healthy, t)
		}
	}
	d.rankCauses()
	d.setRate(healthy)
	return d.group
}

func median(values []float64) float64 {
	slices.Sort(values)
	n := len(values)
	return stat.Mean(values[(n-1)/2:n/2+1], nil)
}

// describe fills in all that needs no judgement.
func (d *diagnosis) describe() {
	last := d.last()
	g := &Group{Name: d.Name, WatchedSeconds: d.elapsed().Seconds(), Members: []*Member{}, Causes: []Cause{}}
	g.NoOffsets = !d.HasOffsets()
	g.Commits = !slices.Equal(d.Samples[0].Committed, last.Committed)
	for p := range last.End {
		g.Lag += d.lag(last, p)
		g.LagIsPartial = g.LagIsPartial || last.Committed[p] < 0 && d.Samples[0].End[p] > 0
		g.ArrivalRate += d.density * d.arrivalRate(p)
	}
	for _, t := range d.all {
		m := &Member{
			ID: partition.MemberName(t.ID), Host: partition.MemberName(t.Host), Partitions: t.Partitions,
			Lag: d.lag(last, t.Partitions...), ArrivalRate: d.density * d.arrivalRate(t.Partitions...),
			Rate: d.density * d.rate(t), Busy: t.measured(), Behind: t.behind || t.stuck != nil || t.suspects != nil,
		}
		d.members[t] = m
		g.Members = append(g.Members, m)
		for _, p := range t.waiting {
			if last.Committed[p] == d.Samples[0].Committed[p] {
				g.Waiting = append(g.Waiting, p)
			}
		}
	}
	slices.Sort(g.Waiting)
	d.group = g
}

// explain adds the causes of one member's lag, and reports whether the member is slow.
func (d *diagnosis) explain(t *track) (slow bool) {
	add := func(c Cause) {
		c.Member = d.members[t]
		d.group.Causes = append(d.group.Causes, c)
	}
	if t.stuck != nil {
		p := t.stuck[0]
		start := d.stallStart(p)
		add(Cause{
			Kind: StuckPartition, Partitions: t.stuck, Offset: d.last().Committed[p],
			Seconds: d.last().Time.Sub(start.Time).Seconds(), Handovers: d.handovers(p, start),
		})
	}
	if !t.behind || !t.measured() {
		return false
	}
	rate, demand := d.rate(t), d.demand(t)
	if hot, found := d.hotKey(t); found {
		// A consumer with threads is slow if it has a hot key, so the key explains that too.
		add(hot)
		demand = (1 - hot.KeyShare) * d.arrivalRate(t.working()...)
	} else if peers := d.peerRate(t); peers > 2*rate || peers > distinct*rate && peers > (1-2*steady)*demand {
		add(Cause{Kind: SlowMember, PeerRate: d.density * peers})
		slow = true
		rate = distinct * peers // Peers that keep up may well be faster.
	}
	if demand > (1-steady)*rate {
		add(Cause{Kind: TooFewConsumers})
	}
	return slow
}

// backlogOf returns the sample of a member's busiest partition, or nil.
func (d *diagnosis) backlogOf(t *track) *Backlog {
	for _, b := range d.backlogs {
		if slices.Contains(t.Partitions, b.Partition) {
			return b
		}
	}
	return nil
}

// demand returns the offsets per second that a member receives. If it is catching up, they are those of the period in
// which its backlog was written.
func (d *diagnosis) demand(t *track) float64 {
	b := d.backlogOf(t)
	if d.fallsBehind(t) || b == nil {
		return d.arrivalRate(t.working()...)
	}
	var offsets int64
	for _, p := range t.working() {
		offsets += d.last().End[p] - d.position(d.Samples[0], p)
	}
	return float64(offsets) / max(1, b.Seconds)
}

// hotKey finds a key that nearly fills the member alone, or that is the main reason why it has more load than others.
func (d *diagnosis) hotKey(t *track) (_ Cause, found bool) {
	b := d.backlogOf(t)
	if b == nil || b.KeyShare == 0 {
		return Cause{}, false
	}
	load := d.loadOf(t)
	own := load(t.working()...)
	ofKey := b.KeyShare * load(b.Partition)
	var others []float64
	for _, other := range d.all {
		if other != t && len(other.Partitions) > 0 {
			others = append(others, load(other.working()...))
		}
	}
	usual := 0.0
	if others != nil {
		usual = median(others)
	}
	fills := d.fallsBehind(t) && ofKey > 0.8*d.rate(t) && ofKey > own/2
	standsOut := own > distinct*usual && ofKey > (own-usual)/2 && ofKey > own/5
	return Cause{Kind: HotKey, Partitions: []int{b.Partition}, Key: b.Key, KeyShare: ofKey / own}, fills || standsOut
}

// peerRate returns the offsets per second that the other members have shown to be possible.
func (d *diagnosis) peerRate(t *track) (rate float64) {
	var capacities []float64
	for _, peer := range d.all {
		peerRate := d.rate(peer)
		if n := len(peer.parallel()); n > len(t.Partitions) { // It may have a thread for each partition.
			peerRate *= float64(len(t.Partitions)) / float64(n)
		}
		switch {
		case peer == t:
		case peer.measured() && !peer.reliable():
			rate = max(rate, min(peerRate, d.arrivalRate(peer.working()...)))
		case peer.measured():
			capacities = append(capacities, peerRate)
		default:
			rate = max(rate, peerRate)
		}
	}
	if capacities == nil {
		return rate
	}
	return max(rate, median(capacities))
}

// rankCauses orders the causes by urgency and lag. It keeps TooFewConsumers once.
func (d *diagnosis) rankCauses() {
	order := []Kind{StuckPartition, SlowMember, HotKey, TooFewConsumers}
	g := d.group
	slices.SortStableFunc(g.Causes, func(a, b Cause) int {
		return cmp.Or(slices.Index(order, a.Kind)-slices.Index(order, b.Kind), cmp.Compare(b.Member.Lag, a.Member.Lag))
	})
	g.Causes = slices.CompactFunc(g.Causes, func(a, b Cause) bool {
		return a.Kind == TooFewConsumers && b.Kind == TooFewConsumers
	})
}

// setRate derives the throughput of a consumer from the healthy members that have shown their capacity.
func (d *diagnosis) setRate(healthy []*track) {
	g := d.group
	if healthy == nil {
		for _, m := range g.Members {
			g.ConsumerRateAtLeast = max(g.ConsumerRateAtLeast, m.Rate)
		}
		return
	}
	if slices.ContainsFunc(healthy, (*track).reliable) {
		healthy = slices.DeleteFunc(healthy, func(t *track) bool { return !t.reliable() })
	}
	var rates []float64
	for _, t := range healthy {
		rates = append(rates, d.members[t].Rate)
	}
	g.ConsumerRate = median(rates)
	if slowest := slices.Min(rates); g.ConsumerRate > distinct*slowest { // Any member may get the busiest partition.
		g.ConsumerRate = slowest
	}

	warn := func(f finding.Finding, applies func(*track) bool) {
		f.Subject = g.Name
		if !slices.ContainsFunc(healthy, func(t *track) bool { return !applies(t) }) {
			g.Findings = append(g.Findings, f)
		}
	}
	warn(finding.Finding{Code: RoughRate, Duration: d.Limit()}, func(t *track) bool { return !t.reliable() })
	warn(finding.Finding{Code: OtherTopics}, func(t *track) bool { return t.OtherTopics })
	warn(finding.Finding{Code: SteadyLag}, func(t *track) bool {
		return math.Abs(d.arrivalRate(t.working()...)-d.rate(t)) < steady*d.rate(t)
	})
	if slices.ContainsFunc(healthy, d.hasThreads) {
		for _, t := range healthy {
			g.PartitionRate = max(g.PartitionRate, d.fastestPartition(t))
		}
	}
}

// hasThreads reports whether a member seems to process several partitions at once. With one thread, it would finish a
// whole fetch of a long backlog while the other partitions stand still.
func (d *diagnosis) hasThreads(t *track) bool {
	const fetchBytes = 1 << 20 // the default of max.partition.fetch.bytes
	b := d.backlogOf(t)
	parallel := t.parallel()
	if b == nil || len(parallel) < 2 || !slices.Contains(parallel, b.Partition) {
		return false
	}
	var committed, fetchable float64
	for _, i := range t.busy {
		committed += float64(i.to.Committed[b.Partition] - i.from.Committed[b.Partition])
		fetchable += min(float64(d.lag(i.from, b.Partition)), fetchBytes/max(1, b.Bytes))
	}
	// A client that commits a whole poll late can lag by several polls, but not by this many.
	return fetchable > 5*committed
}

// fastestPartition returns the highest rate in records at which one partition of a member advanced while it was busy.
func (d *diagnosis) fastestPartition(t *track) float64 {
	_, span := rateOf(t.busy)
	var most int64
	for _, p := range t.Partitions {
		var offsets int64
		for _, i := range t.busy {
			offsets += i.to.Committed[p] - i.from.Committed[p]
		}
		most = max(most, offsets)
	}
	return d.density * float64(most) / span.Seconds()
}
