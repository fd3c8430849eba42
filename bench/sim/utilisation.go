package sim

// A ServerLoad describes the utilisation of one consumer thread.
type ServerLoad struct {
	Member   int   // the final owner, if the partition was reassigned
	Slot     int   // -1 with PerMember threads
	Work     int64 // total service time at normal speed, in ns
	Busy     int64 // time spent processing during the run, in ns
	Capacity int64 // work possible during the run, in ns, allowing for speed changes, stops and late creation
	Peak     Peak  // zero unless its lower bound exceeds the load over the whole run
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
		if s.config.Threads == PerPartition {
			l.Slot = i
		}
		l.Capacity = s.overOwners(i, 0, s.config.Duration, capacity)
		if peak := s.meters[i].peak; peak.LowerBound > l.Load(s.config.Duration) {
			l.Peak = peak
		}
		loads = append(loads, l)
	}
	return loads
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

// overOwners sums f over the members that own a server during [from, to).
func (s *Sim) overOwners(server int, from, to int64, f func(speeds []speedInterval, from, to int64) int64) int64 {
	if s.config.Threads == PerMember {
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
