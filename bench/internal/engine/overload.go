package engine

import (
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/keyload"
)

// An overload is a series of sliding windows in which a server, or one of its threads, is above 100%.
type overload struct {
	first, last int64 // the ends of those windows, in ns
}

// noteWindow records the utilisation that a meter has in the window that ends at a time.
func (w *slidingWindow) noteWindow(end int64, utilisation float64) {
	w.highest = max(w.highest, utilisation)
	switch {
	case utilisation <= 1:
	case w.overloaded:
		w.overloads[len(w.overloads)-1].last = end
	default:
		w.overloads = append(w.overloads, overload{end, end})
	}
	w.overloaded = utilisation > 1
}

// followOverload slides the window of a meter over the seconds without records up to a time, for as long as it stays overloaded.
func (s *Sim) followOverload(m *peakMeter, until int64) {
	for w := &m.window; w.overloaded; {
		latest := &w.overloads[len(w.overloads)-1]
		end := latest.last + second
		if end > until {
			return
		}
		w.add(arrivals{end: end}, s.config.WindowLength())
		from, to := s.config.windowUntil(end)
		w.overloaded = s.utilisation(m, from, to, w.sum) > 1
		if w.overloaded {
			latest.last = end
		}
	}
}

// Overload returns the servers that are overloaded in the windows that overlap [from, to), once the run is finished. The
// slots are those of the final layout, and have the servers that read them at the end of that period.
func (s *Sim) Overload(from, to int64) keyload.Overload {
	o := keyload.Overload{Owners: s.serversBefore(to), Utilisations: make([]float64, len(s.servers))}
	period := overload{from + 1, to - 1 + s.config.WindowLength()}
	byServer := make([][]overload, len(s.servers))
	var starts []int64
	for i, m := range s.meters {
		if s.servers[i].member == noMember {
			continue
		}
		o.Utilisations[i] = m.window.highest
		byServer[i] = m.window.overloads
		if mean := s.loadOf(i).Load(s.config.Duration); mean > 1 && m.window.highest <= 1 && len(s.config.Stops) > 0 {
			o.Utilisations[i] = mean // A window takes a stopped consumer to be running.
			byServer[i] = []overload{period}
		}
		o.Utilisations[i] = max(o.Utilisations[i], m.ofLanes.highest)
		byServer[i] = slices.Concat(byServer[i], m.ofLanes.overloads)
		for _, each := range byServer[i] {
			if each.first <= period.last && each.last >= period.first {
				starts = append(starts, max(each.first, period.first))
			}
		}
	}
	slices.Sort(starts)
	overloaded := make([]bool, len(s.servers))
	for _, end := range slices.Compact(starts) { // The set of overloaded servers grows only at those windows.
		for i, overloads := range byServer {
			overloaded[i] = slices.ContainsFunc(overloads, func(each overload) bool { return each.first <= end && end <= each.last })
		}
		o.Add(overloaded)
	}
	return o
}

// serversBefore returns the server that has last been given each slot before a time. The members of a share group divide a
// partition evenly, so any one of them stands for the others.
func (s *Sim) serversBefore(time int64) []int {
	servers := make([]int, len(s.server))
	for slot, server := range s.server {
		servers[slot] = int(server)
	}
	if s.config.ParallelPartitions || s.kafka != nil && s.kafka.Share {
		return servers
	}
	for _, p := range s.phases {
		for slot, owner := range p.owner {
			if p.from < time && owner != noMember {
				servers[slot] = int(owner)
			}
		}
	}
	return servers
}

// Absorbs reports whether the fair queue of a server has taken in its whole overload: the buffer was never full, and the
// overload has ended within the run. The mean size of a record is 1 unless the service rate is in bytes.
func (s *Sim) Absorbs(server int, recordSize float64) bool {
	if s.config.Fair == nil || s.servers[server].member == noMember || s.loadOf(server).BufferFullAt > 0 {
		return false
	}
	m, end := &s.meters[server], s.config.Duration
	if !slices.ContainsFunc(m.window.overloads, func(o overload) bool { return o.last >= end }) {
		return true
	}
	// The last window can still hold a burst that has ended seconds ago. Those seconds must be calm beyond chance.
	const deviations = 3 // of a Poisson count; with fewer, a lasting overload of 105% would often seem to have ended
	var size float64
	for _, latest := range slices.Backward(m.window.seconds[m.window.first:]) {
		size += latest.size
		if s.utilisation(&m.peakMeter, latest.end-second, end, size+deviations*math.Sqrt(size*recordSize)) < 1 {
			return true
		}
	}
	return false
}
