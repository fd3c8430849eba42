package engine

import (
	"cmp"
	"math"
	"math/bits"
	"slices"

	"github.com/kamstrup/intmap"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition/routers"
)

// Utilisation is the work that arrives for a server, divided by the work that the server can do. Unlike busy time, it
// can exceed 1, and so says how much capacity is missing.
//
// A mean over the run hides bursts: a consumer with a mean of 19% can be at 215% for a minute. There are therefore
// three measures. [ServerLoad.Load] is the mean. ServerLoad.Utilisation is the worst window of a fixed length, which
// can be compared with a limit. [Peak] is the worst window of any length, which finds shorter overloads.

// A ServerLoad describes the utilisation of one consumer thread.
type ServerLoad struct {
	Member   int   // member that runs the thread at the end of the run
	Slot     int   // partition that the thread reads; -1 without ParallelPartitions
	Work     int64 // total service time at normal speed, in ns
	Capacity int64 // work possible during the run, in ns, allowing for speed changes, stops and late creation
	Peak     Peak  // busiest time window; zero unless significantly busier than the whole run
	// Utilisation is the work that arrives in the busiest [Config.Window], divided by the work that the server can do.
	Utilisation float64

	// BufferFullAt is when the server first held [FairQueue.Buffer] records, in ns and at least 1. It is 0 if the server
	// never did, or has no fair queue.
	BufferFullAt int64
}

// Load returns Work divided by Capacity; above 1, the server cannot keep up. To keep the result
// finite, the capacity is at least a millionth of run, the duration in ns.
func (l ServerLoad) Load(run int64) float64 {
	// The floor is the capacity of a member that runs at the lowest valid speed, so it affects only stopped members.
	return float64(l.Work) / max(float64(l.Capacity), float64(run)/speedUnit, 1)
}

// Servers returns the load of every server, once the run is finished.
func (s *Sim) Servers() []ServerLoad {
	var loads []ServerLoad
	for i := range s.servers {
		if s.servers[i].member != noMember {
			loads = append(loads, s.loadOf(i))
		}
	}
	return loads
}

func (s *Sim) loadOf(i int) ServerLoad {
	v := &s.servers[i]
	l := ServerLoad{Member: int(v.member), Slot: -1, Work: v.work, Utilisation: s.meters[i].window.highest}
	if s.config.ParallelPartitions {
		l.Slot = i
	}
	l.Capacity = int64(min(maxTime, s.threads()*float64(s.sumOverOwners(i, 0, s.config.Duration, capacity))))
	// Steady traffic has a busiest window too. It is news only if chance cannot explain its distance from the mean.
	if peak := s.meters[i].peak; peak.LowerBound > l.Load(s.config.Duration) {
		l.Peak = peak
	}
	if s.config.Fair != nil {
		l.BufferFullAt = s.bufferFullAt(i)
	}
	return l
}

// A Meter finds the utilisation that a [Sim] would report for a group that never changes, and processes no record.
type Meter struct{ sim *Sim }

// NewMeter returns a meter for the service and the times of c, with another group. The errors are those of [New].
func NewMeter(c Config, g keyload.Group) (Meter, error) {
	k := sim.DefaultKafka(sim.Eager)
	k.Concurrency, k.Buffer, k.NullKeys = g.Threads, g.Threads, g.Unordered
	s, err := New(Config{
		Layout: routers.Layout{{Partitions: len(g.Owners)}}, Members: slices.Max(g.Owners) + 1, Kafka: k,
		Service: c.Service, Window: c.Window, Warmup: c.Warmup, Duration: c.Duration,
	})
	if err != nil {
		return Meter{}, err
	}
	for slot, owner := range g.Owners {
		s.server[slot] = int32(owner)
	}
	return Meter{s}, nil
}

// Add counts records, which it takes as [Sim.Push] does.
func (m Meter) Add(b *routers.Batch, slots []int32) { m.sim.meter(b, slots) }

// Finish returns the highest utilisation of any consumer, or of the thread of any key.
func (m Meter) Finish() (highest float64) {
	for i := range m.sim.meters {
		m.sim.closeMeter(i)
		highest = max(highest, m.sim.meters[i].window.highest)
	}
	return max(highest, m.sim.kafka.stats.KeyUtilisation)
}

// threads returns the number of records that a server can process at a time. It multiplies the server's capacity. Only
// the Kafka model has worker threads.
func (s *Sim) threads() float64 {
	if s.kafka == nil {
		return 1
	}
	return float64(max(1, s.kafka.Concurrency))
}

// uptime returns the time in [from, to) during which a member is not stopped.
//
// Unlike capacity, it ignores the speed, so that utilisation can tell a stopped member from a slow one.
func uptime(intervals []speedInterval, from, to int64) int64 {
	var sum int64
	for i, s := range intervals[:len(intervals)-1] {
		low, high := max(from, s.from), min(to, intervals[i+1].from)
		if s.speed > 0 && low < high {
			sum += high - low
		}
	}
	return sum
}

// sumOverOwners calls f for each member that runs a server during [from, to), and sums the results.
//
// A server is normally one member. With ParallelPartitions it is a partition's thread, which runs at the speed of
// whichever member owns the partition, and has no capacity before the partition exists.
func (s *Sim) sumOverOwners(server int, from, to int64, f func(speeds []speedInterval, from, to int64) int64) int64 {
	if !s.config.ParallelPartitions {
		return f(s.speeds[server], from, to)
	}
	var sum int64
	for i, p := range s.phases {
		until := to
		if i+1 < len(s.phases) {
			until = min(to, s.phases[i+1].from)
		}
		if owner := p.owner[server]; owner != noMember {
			sum += f(s.speeds[owner], max(from, p.from), until)
		}
	}
	return sum
}

// capacity returns the work that a member can do during [from, to), in ns at normal speed.
func capacity(intervals []speedInterval, from, to int64) int64 {
	// A time multiplied by a speed can overflow an int64. This sum feeds only ratios, so rounding does no harm.
	var sum float64
	for i, s := range intervals[:len(intervals)-1] {
		if low, high := max(from, s.from), min(to, intervals[i+1].from); low < high {
			sum += float64(high-low) * float64(s.speed) / speedUnit
		}
	}
	return int64(sum)
}

// A Peak is the time window in which a server has its highest utilisation: the work that arrives,
// at the mean service time, divided by the work that the server can do.
//
// Windows last 1, 2, 4, … seconds. In a long run, some short window is overloaded purely by
// chance, so windows are ranked by LowerBound, which discounts random variation.
type Peak struct {
	From, To    int64   // ns since the start of the run
	Utilisation float64 // 1 is full utilisation
	LowerBound  float64 // Utilisation less six standard deviations of Poisson arrivals
}

// noiseMargin is six standard deviations. The square root of a Poisson count has a deviation of about 0.5, whatever its
// mean, so one margin serves windows of all lengths.
//
// A run tests every server in every second, which can be millions of windows. Three deviations would be exceeded by
// chance in one window of 740, and six in about one of a billion. The price is that a real overload of few records goes
// unreported: 100 records count as only (10 - 3)² = 49.
const noiseMargin = 3

// A tally sums the sizes of records and their squares. A size is 1, or bytes if the
// service rate is in bytes.
//
// The squares tell how much of the sum could be chance. One record of 1 MB says less about the rate than a thousand of
// 1 kB.
type tally struct{ sum, squares float64 }

func (t tally) plus(u tally) tally { return tally{t.sum + u.sum, t.squares + u.squares} }

// exceedsNoise reports whether there are enough records for a peak. Nine or fewer prove nothing; see [Sim.considerPeak].
func (t tally) exceedsNoise() bool { return t.sum*t.sum > noiseMargin*noiseMargin*t.squares }

// A peakMeter finds the [Peak] of one server, or of one of its lanes.
type peakMeter struct {
	server  int
	threads float64     // that can process the records
	levels  []peakLevel // intervals of level i last 2^i seconds
	peak    Peak
	window  slidingWindow
	isLane  bool
	key     int32 // of a lane
}

// A slidingWindow holds the arrivals of the latest [Config.Window], by second.
type slidingWindow struct {
	seconds []arrivals // oldest first; seconds without a record are left out
	first   int        // index of the oldest second that is still in the window
	sum     float64    // of the sizes from there on
	highest float64    // utilisation of the busiest window so far
	initial float64    // sum of the sizes in the run's first window, before that window has ended

	initialMix keyload.Usage // of that window; see Sim.mix

	overloads  []overload
	overloaded bool // in the latest window
}

type arrivals struct {
	end  int64 // of the second, in ns
	size float64
}

// A serverMeter counts the arrivals of each second for the meters of a server and its lanes.
type serverMeter struct {
	peakMeter
	end       int64                         // end of the current second, in ns
	open      tally                         // arrivals in the current second
	openLanes []openLane                    // the same, record by record; empty with one thread
	lanes     *intmap.Map[lane, *laneMeter] // only those that have been busier than the server; nil with one thread
	ofLanes   slidingWindow                 // the highest utilisation and the overloads of all lanes, once they are closed

	hot       hotWindow
	busiest   keyload.Usage   // of the server and all of its lanes
	busiestAt int64           // the end of that window, in ns
	steps     []keyload.Usage // like busiest for each of Config.StepEnds
}

type openLane struct {
	lane lane
	tally
}

// A laneMeter has the seconds of a lane until those are enough for a peak, and from then on a meter.
//
// In slow traffic, every key is busier than its server for a second. Their meters would take most of the memory of a run.
type laneMeter struct {
	sparse []laneSecond
	meter  *peakMeter
}

type laneSecond struct {
	end int64
	tally
}

// addMeters gives each server a meter.
func (s *Sim) addMeters() {
	s.meters = make([]serverMeter, len(s.servers))
	s.hotRanks = newHotRanks(s.config.HotKeys)
	for i := range s.meters {
		m := &s.meters[i]
		m.peakMeter = peakMeter{server: i, threads: s.threads()}
		// Room for two windows means that the used-up front is removed only about once per window.
		m.window.seconds = make([]arrivals, 0, min(2*DefaultWindow, wholeSeconds(s.config.Duration))/second)
		m.steps = make([]keyload.Usage, len(s.config.StepEnds))
		if s.hotRanks != nil {
			m.hot.open = make([]float64, 1+len(s.config.HotKeys))
			m.hot.sums = make([]float64, len(m.hot.open))
		}
		// A key uses only one of several threads, so it can overload that thread while the server has room.
		if m.threads > 1 && !s.kafka.NullKeys {
			m.lanes = intmap.New[lane, *laneMeter](0)
		}
	}
}

// A peakLevel counts arrivals in two consecutive intervals, which together form a sliding window.
//
// Single intervals would cut a burst in two at their boundary. With overlapping pairs, any burst of up to one interval
// lies wholly within some window.
type peakLevel struct {
	index             int64 // index of the current interval
	previous, current tally
}

// meter adds each record to the meter of the server that reads its partition.
//
// It counts records or bytes, not their random processing times, so the only noise is that of the arrivals. For most
// records it only adds to the current second, and the windows are updated once per second.
func (s *Sim) meter(b *routers.Batch, slots []int32) {
	meters, serverOf, perByte := s.meters, s.server, s.config.Service.PerByte
	hotRanks := s.hotRanks
	for i, now := range b.Time {
		m := &meters[serverOf[slots[i]]]
		if now >= m.end {
			s.closeSecond(m)
			m.end = (now/second + 1) * second
		}
		size := 1.0
		if perByte {
			size = float64(b.Bytes[i])
		}
		record := tally{size, size * size}
		m.open = m.open.plus(record)
		if hotRanks != nil {
			m.hot.open[hotRanks.of(b.Key[i])] += size
		}
		if m.lanes != nil && b.Key[i] >= 0 {
			m.openLanes = append(m.openLanes, openLane{laneOf(slots[i], b.Key[i]), record})
		}
	}
}

// closeSecond passes the arrivals of the current second to the windows of a server and its lanes.
func (s *Sim) closeSecond(m *serverMeter) {
	if m.open.sum == 0 {
		return
	}
	s.noteIdleSteps(&m.peakMeter, m.end)
	m.hot.drop(m.end - s.config.WindowLength())
	m.hot.closeSecond(m.end, m.end > s.config.MeteredFrom())
	s.addSecond(&m.peakMeter, m.end, m.open)
	for _, open := range s.byLane(m.openLanes) {
		// A meter for every lane would take too much memory, and only a lane that is busier than its server matters.
		l, watched := m.lanes.Get(open.lane)
		if !watched && open.sum > m.open.sum/m.threads {
			l = new(laneMeter)
			m.lanes.Put(open.lane, l)
		}
		if l != nil {
			s.addToLane(m, l, open)
		}
	}
	m.open, m.openLanes = tally{}, m.openLanes[:0]
}

// byLane adds up the records of each lane, in place. All servers use one table for that, which therefore stays in the cache.
func (s *Sim) byLane(records []openLane) []openLane {
	if len(records) < 2 {
		return records
	}
	const sparse = 16 // Clearing takes time for every place, so a table from a burst must not serve a quiet second.
	if len(records) > s.laneRoom || sparse*len(records) < s.laneRoom {
		s.laneRoom = 2 * len(records)
		s.laneIndex = intmap.New[lane, int32](s.laneRoom)
	}
	s.laneIndex.Clear()
	sums := records[:0]
	for _, r := range records {
		if at, isNew := s.laneIndex.PutIfNotExists(r.lane, int32(len(sums))); isNew {
			sums = append(sums, r)
		} else {
			sums[at].tally = sums[at].plus(r.tally)
		}
	}
	return sums
}

// addToLane adds the current second of a lane, and gives that lane a meter once it has enough records for a peak.
func (s *Sim) addToLane(m *serverMeter, l *laneMeter, open openLane) {
	if l.meter != nil {
		s.addSecond(l.meter, m.end, open.tally)
		return
	}
	l.sparse = append(l.sparse, laneSecond{m.end, open.tally})
	var records float64
	for _, each := range l.sparse { // No window has more effective records than its seconds have together; see considerPeak.
		records += each.sum * each.sum / max(1, each.squares)
	}
	if records <= noiseMargin*noiseMargin {
		return
	}
	l.meter = &peakMeter{server: m.server, threads: 1, isLane: true, key: open.lane.key()}
	for _, each := range l.sparse {
		s.addSecond(l.meter, each.end, each.tally)
	}
	l.sparse = nil
}

// addSecond adds the arrivals of the second before end.
func (s *Sim) addSecond(m *peakMeter, end int64, t tally) {
	if m.levels == nil {
		// Each level doubles the window, and the last one covers the whole run.
		m.levels = make([]peakLevel, bits.Len64(uint64(s.config.Duration/second)))
	}
	// The windows of level 0 last two seconds, so a single second needs a check of its own.
	s.considerPeak(m, end-second, end, t)
	s.addToLevel(m, 0, end/second-1, t)
	s.slide(m, arrivals{end, t.sum})
}

// add appends a second, and drops those that ended at least length ns before it.
func (w *slidingWindow) add(latest arrivals, length int64) {
	if 2*w.first >= cap(w.seconds) { // Reusing the front keeps a long run free of allocations.
		w.seconds = slices.Delete(w.seconds, 0, w.first)
		w.first = 0
	}
	w.seconds = append(w.seconds, latest)
	w.sum += latest.size
	for w.seconds[w.first].end <= latest.end-length {
		w.sum -= w.seconds[w.first].size
		w.first++
	}
}

// slide moves the window of a meter, so that it ends with the given second.
func (s *Sim) slide(m *peakMeter, latest arrivals) {
	// During the warm-up, a router may still be learning the traffic. The server of unowned partitions has no capacity.
	if latest.end <= s.config.MeteredFrom() || s.servers[m.server].member == noMember {
		return
	}
	w := &m.window
	if m.isLane { // A server has done that before its hot keys entered the window.
		s.noteIdleSteps(m, latest.end)
	}
	s.followOverload(m, latest.end-second)
	w.add(latest, s.config.WindowLength())
	from, to := s.config.windowUntil(latest.end)
	if to > latest.end {
		// The first window reaches into the future, where the Kafka model has yet to decide who owns a partition. The
		// capacity is thus unknown, and closeWindows judges this window at the end of the run.
		w.initial = w.sum
		w.initialMix = s.mix(m)
		return
	}
	s.noteWindow(m, to, s.utilisation(m, from, to, w.sum), func() keyload.Usage { return s.mix(m) })
}

// WindowLength returns the length of a sliding window in ns.
func (c *Config) WindowLength() int64 { return wholeSeconds(cmp.Or(c.Window, DefaultWindow)) }

// windowUntil returns the sliding window [from, to) that ends at a time. At either end of the run, the window moves
// inwards to keep its full length, because a part of a window would exaggerate a few records.
func (c *Config) windowUntil(end int64) (from, to int64) {
	length := c.WindowLength()
	from = max(c.MeteredFrom(), min(end, c.Duration)-length)
	return from, min(from+length, c.Duration)
}

// wholeSeconds rounds a time in ns up to the resolution of the meters.
func wholeSeconds(ns int64) int64 { return (ns + second - 1) / second * second }

// MeteredFrom returns the time in ns from which arrivals count for [ServerLoad.Utilisation]. That is the first whole
// second after the warm-up, or 0 if the run ends within a second of it.
func (c *Config) MeteredFrom() int64 {
	// The meters count whole seconds. With none left after the warm-up, even an overloaded run would report 0.
	if start := wholeSeconds(c.Warmup); start+second <= c.Duration {
		return start
	}
	return 0
}

// utilisation returns the work of records with the given total size, divided by what the threads of a meter can do
// during [from, to).
func (s *Sim) utilisation(m *peakMeter, from, to int64, size float64) float64 {
	available := to - from
	if len(s.config.Stops)+len(s.config.Speeds) > 0 || s.config.ParallelPartitions {
		// A stopped consumer counts as running at normal speed. Otherwise its utilisation would be infinite.
		available += s.sumOverOwners(m.server, from, to, capacity) - s.sumOverOwners(m.server, from, to, uptime)
	}
	return size * s.config.Service.Mean() / float64(max(1, available)) / m.threads
}

// addToLevel adds arrivals to interval number index of a level. When the index changes, it checks
// the finished window for a peak and passes the finished interval to the next level.
//
// The levels work like the digits of a binary counter: each is updated half as often as the one below. All window
// lengths together thus cost about two updates per second, and two tallies of memory per level.
func (s *Sim) addToLevel(m *peakMeter, level int, index int64, t tally) {
	for ; level < len(m.levels); level++ {
		l := &m.levels[level]
		if index == l.index {
			l.current = l.current.plus(t)
			return
		}
		finishedIndex, finished := l.index, l.current
		// In slow traffic, a record passes alone through many levels, so the test spares most of the calls.
		if window := l.previous.plus(finished); window.exceedsNoise() {
			length := int64(second) << level
			s.considerPeak(m, (finishedIndex-1)*length, (finishedIndex+1)*length, window)
		}
		l.index, l.current = index, t
		l.previous = tally{}
		if index == finishedIndex+1 { // After a gap, the interval before the new one had no arrivals.
			l.previous = finished
		}
		index, t = finishedIndex/2, finished
	}
}

// closeMeter closes all open intervals at the end of the run.
func (s *Sim) closeMeter(server int) {
	m := &s.meters[server]
	s.closeSecond(m)
	s.closeWindows(&m.peakMeter)
	for id, l := range m.lanes.All() {
		meter := cmp.Or(l.meter, &peakMeter{server: server, threads: 1, isLane: true, key: id.key()})
		for _, each := range l.sparse {
			s.slide(meter, arrivals{each.end, each.sum})
		}
		s.closeLane(meter)
	}
}

// closeLane reports the meter of a lane. Only the Kafka model has lanes. Their order is random, so ties between peaks need a
// fixed rule.
func (s *Sim) closeLane(m *peakMeter) {
	s.closeWindows(m)
	all := &s.meters[m.server].ofLanes
	all.highest = max(all.highest, m.window.highest)
	all.overloads = append(all.overloads, m.window.overloads...)
	stats := &s.kafka.stats
	stats.KeyUtilisation = max(stats.KeyUtilisation, m.window.highest)
	if m.peak.above(stats.KeyPeak) {
		stats.KeyPeak = m.peak
	}
}

// above ranks peaks. The earlier of two equal ones wins, so that the order of comparisons does not matter.
func (p Peak) above(q Peak) bool {
	return cmp.Or(cmp.Compare(p.LowerBound, q.LowerBound), cmp.Compare(q.From, p.From)) > 0
}

// closeWindows checks the windows that have had to wait: the first sliding window, and those that are still open, which
// would otherwise hide a burst at the end of the run.
func (s *Sim) closeWindows(m *peakMeter) {
	s.noteIdleSteps(m, s.config.Duration+1)
	s.followOverload(m, s.config.Duration)
	if w := &m.window; w.initial > 0 {
		from, to := s.config.windowUntil(0)
		w.overloaded = false // This window does not follow the latest one.
		s.noteWindow(m, to, s.utilisation(m, from, to, w.initial), func() keyload.Usage { return w.initialMix })
	}
	// No interval has the index -1, so it ends the current one. Lower levels go first, because they feed the higher ones.
	for level := range m.levels {
		s.addToLevel(m, level, -1, tally{})
	}
}

// considerPeak makes the window [from, to) the meter's peak, if its arrivals t give the highest lower bound so far.
//
// With n records in the window, the true mean count is at least (√n - noiseMargin)², so
//
//	LowerBound = Utilisation × (1 - noiseMargin/√n)²
//
// For records of different sizes, n is Kish's effective sample size, (Σ size)² / Σ size².
func (s *Sim) considerPeak(m *peakMeter, from, to int64, t tally) {
	if !t.exceedsNoise() || s.servers[m.server].member == noMember {
		return
	}
	// Time outside the run has no arrivals, and would dilute the window. At least a second remains if the run is that
	// long, because a sliver would exaggerate its few records.
	to = min(to, s.config.Duration)
	from = max(0, min(from, to-second))
	utilisation := s.utilisation(m, from, to, t.sum)
	root := t.sum / math.Sqrt(t.squares) // square root of the effective record count
	certain := 1 - noiseMargin/root
	window := Peak{From: from, To: to, Utilisation: utilisation, LowerBound: utilisation * certain * certain}
	if window.LowerBound > m.peak.LowerBound {
		m.peak = window
	}
	if window.LowerBound > 1 && window.follows(s.lastOverload) {
		s.lastOverload = window
	}
}

// follows reports whether a window starts after another, which may be zero. Of two with the same start, the shorter follows,
// because the longer may owe its overload to the shorter.
func (p Peak) follows(q Peak) bool {
	return q.To == 0 || p.From > q.From || p.From == q.From && p.To < q.To
}

// OverloadedUntil returns the time in ns at which the last overload of any server or lane has ended, once the run is finished.
// As for a [Peak], an overload that chance can explain does not count. The result is 0 without an overload.
func (s *Sim) OverloadedUntil() int64 { return s.lastOverload.To }
