package sim

// A ServerLoad says how busy a server was.
type ServerLoad struct {
	Member   int   // the last one, if the owner of a partition changes
	Slot     int   // -1 for all slots of the member
	Work     int64 // how long its records take at normal speed, ns
	Busy     int64 // how long it was at work within the run, ns
	Capacity int64 // how much work it could have done within the run: less than the run where it is slow, stopped or not there yet, ns
	Peak     Peak  // zero unless its lower bound exceeds the load over the whole run
}

// Load returns its work in relation to what it could do within the run: above 1 it
// cannot keep up. One that can do less than a millionth of the run is taken to do
// that.
func (l ServerLoad) Load(run int64) float64 {
	return float64(l.Work) / max(float64(l.Capacity), float64(run)/1e6, 1)
}

// Servers returns the load of every server, once the run is finished.
func (s *Sim) Servers() []ServerLoad {
	var loads []ServerLoad
	for i := range s.servers {
		v := &s.servers[i]
		if v.member == nobody {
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

// close fixes how long the server was at work within the run.
func (v *server) close(busy int64) { v.busy, v.closed = busy, true }

// atWork returns for how long a member has any speed from one time to another.
func atWork(stretches []stretch, from, to int64) int64 {
	var sum int64
	for i, s := range stretches[:len(stretches)-1] {
		low, high := max(from, s.from), min(to, stretches[i+1].from)
		if s.speed > 0 && low < high {
			sum += high - low
		}
	}
	return sum
}

// overOwners sums f over the members that run a server from one time to another.
func (s *Sim) overOwners(server int, from, to int64, f func(speeds []stretch, from, to int64) int64) int64 {
	if s.config.Threads == PerMember {
		return f(s.speeds[server], from, to)
	}
	var sum int64
	for i, p := range s.phases {
		until := to
		if i+1 < len(s.phases) {
			until = min(to, s.phases[i+1].from)
		}
		if owner := p.owner[server]; owner != nobody {
			sum += f(s.speeds[owner], max(from, p.from), until)
		}
	}
	return sum
}

// capacity returns how much work, in ns at normal speed, a member can do from one
// time to another.
func capacity(stretches []stretch, from, to int64) int64 {
	var sum float64
	for i, s := range stretches[:len(stretches)-1] {
		if low, high := max(from, s.from), min(to, stretches[i+1].from); low < high {
			sum += float64(high-low) * float64(s.speed) / speedUnit
		}
	}
	return int64(sum)
}
