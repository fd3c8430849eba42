package sim

import (
	"math"
	"math/bits"

	"github.com/keyspread/keyspread/partition"
)

// A ServerLoad describes the utilisation of one consumer thread.
type ServerLoad struct {
	Member   int   // member that runs the thread at the end of the run
	Slot     int   // partition that the thread reads; -1 without ParallelPartitions
	Work     int64 // total service time at normal speed, in ns
	Busy     int64 // time spent processing during the run, in ns; for the FIFO model only
	Capacity int64 // work possible during the run, in ns, allowing for speed changes, stops and late creation
	Peak     Peak  // busiest time window; zero unless significantly busier than the whole run
}

// Load returns Work divided by Capacity; above 1, the server cannot keep up. To keep the result
// finite, the capacity is at least a millionth of run, the duration in ns.
func (l ServerLoad) Load(run int64) float64 {
	return float64(l.Work) / max(float64(l.Capacity), float64(run)/1e6, 1)
}

// Servers returns the load of every server, once the run is finished.
func (s *Sim) Servers() []ServerLoad {
	var loads []ServerLoad
	for i := range s.servers {
		v := &s.servers[i]
		if v.member == noMember {
			continue
		}
		l := ServerLoad{Member: int(v.member), Slot: -1, Work: v.work, Busy: v.busy}
		if s.config.ParallelPartitions {
			l.Slot = i
		}
		l.Capacity = int64(min(maxTime, s.threads()*float64(s.sumOverOwners(i, 0, s.config.Duration, capacity))))
		if peak := s.meters[i].peak; peak.LowerBound > l.Load(s.config.Duration) {
			l.Peak = peak
		}
		loads = append(loads, l)
	}
	return loads
}

// threads returns the number of records that a server can process at a time.
func (s *Sim) threads() float64 {
	if s.kafka == nil {
		return 1
	}
	return float64(max(1, s.kafka.Concurrency))
}

func (v *server) close(busy int64) { v.busy, v.closed = busy, true }

// uptime returns the time in [from, to) during which a member is not stopped.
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

// noiseMargin is six standard deviations: the square root of a Poisson count has a deviation of
// 0.5.
const noiseMargin = 3

// A tally sums the sizes of records and their squares. A size is 1, or bytes if the
// service rate is in bytes.
type tally struct{ sum, squares float64 }

func (t tally) plus(u tally) tally { return tally{t.sum + u.sum, t.squares + u.squares} }

// A peakMeter finds the [Peak] of one server.
type peakMeter struct {
	open   tally       // arrivals in the current second
	end    int64       // end of the current second, in ns
	levels []peakLevel // intervals of level i last 2^i seconds
	peak   Peak
}

// A peakLevel counts arrivals in two consecutive intervals, which together form a sliding window.
type peakLevel struct {
	index             int64 // index of the current interval
	previous, current tally
}

// meter adds each record to the peakMeter of the server that reads its partition.
func (s *Sim) meter(b *partition.Batch, slots []int32) {
	meters, serverOf, perByte := s.meters, s.server, s.config.Service.PerByte
	for i, now := range b.Time {
		server := serverOf[slots[i]]
		m := &meters[server]
		if now >= m.end {
			s.closeSecond(int(server))
			m.end = (now/second + 1) * second
		}
		size := 1.0
		if perByte {
			size = float64(b.Bytes[i])
		}
		m.open = m.open.plus(tally{size, size * size})
	}
}

func (s *Sim) closeSecond(server int) {
	m := &s.meters[server]
	if m.open.sum == 0 {
		return
	}
	if m.levels == nil {
		m.levels = make([]peakLevel, bits.Len64(uint64(s.config.Duration/second)))
	}
	s.considerPeak(server, m.end-second, m.end, m.open)
	s.addToLevel(server, 0, m.end/second-1, m.open)
	m.open = tally{}
}

// addToLevel adds arrivals to interval number index of a level. When the index changes, it checks
// the finished window for a peak and passes the finished interval to the next level.
func (s *Sim) addToLevel(server, level int, index int64, t tally) {
	levels := s.meters[server].levels
	if level == len(levels) {
		return
	}
	l := &levels[level]
	if index != l.index {
		length := int64(second) << level
		s.considerPeak(server, (l.index-1)*length, (l.index+1)*length, l.previous.plus(l.current))
		s.addToLevel(server, level+1, l.index/2, l.current)
		if index != l.index+1 {
			l.current = tally{}
		}
		*l = peakLevel{index: index, previous: l.current}
	}
	l.current = l.current.plus(t)
}

// closeMeter closes all open intervals at the end of the run.
func (s *Sim) closeMeter(server int) {
	s.closeSecond(server)
	for level := range s.meters[server].levels {
		s.addToLevel(server, level, -1, tally{})
	}
}

func (s *Sim) considerPeak(server int, from, to int64, t tally) {
	root := t.sum / math.Sqrt(t.squares) // square root of the effective record count
	if !(root > noiseMargin) || s.servers[server].member == noMember {
		return
	}
	to = min(to, s.config.Duration)
	from = max(0, min(from, to-second))
	// Count a stopped consumer as running at normal speed. Otherwise its utilisation would be
	// infinite.
	available := s.sumOverOwners(server, from, to, capacity) + to - from - s.sumOverOwners(server, from, to, uptime)
	utilisation := t.sum * s.config.Service.Mean() / float64(max(1, available)) / s.threads()
	certain := 1 - noiseMargin/root
	if m, bound := &s.meters[server], utilisation*certain*certain; bound > m.peak.LowerBound {
		m.peak = Peak{from, to, utilisation, bound}
	}
}
