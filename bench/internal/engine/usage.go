package engine

import (
	"slices"
	"sort"

	"github.com/keyspread/keyspread/bench/internal/keyload"
)

// This file finds the part that [Config.HotKeys] have in the sliding windows of utilisation.go.

// hotRanks holds 1 + the index in Config.HotKeys at the index key + 1, or 0 for another key. Its last entry stands for all
// later keys. The slice is nil without hot keys.
type hotRanks []uint8

func newHotRanks(keys []int) hotRanks {
	if len(keys) == 0 {
		return nil
	}
	ranks := make(hotRanks, slices.Max(keys)+3) // The further entries are for the null key, for key 0, and for all later keys.
	for i, key := range keys {
		ranks[key+1] = uint8(1 + i)
	}
	return ranks
}

func (r hotRanks) of(key int32) uint8 {
	last := int64(len(r) - 1)
	beyond := int64(key) + 1 - last // The compiler would turn min(key+1, last) into an unpredictable branch.
	return r[last+beyond&(beyond>>63)]
}

// A hotWindow holds the arrivals of the hot keys in the sliding window of a server. Its sums are by [hotRanks].
type hotWindow struct {
	open    []float64 // in the current second
	sums    []float64
	seconds []hotArrivals // oldest first
	first   int           // index of the oldest that is still in the window
}

type hotArrivals struct {
	arrivals
	rank int
}

// closeSecond adds the current second to the window, unless it is part of the warm-up.
func (w *hotWindow) closeSecond(end int64, counts bool) {
	for rank, size := range w.open {
		if rank > 0 && size > 0 && counts {
			w.seconds = append(w.seconds, hotArrivals{arrivals{end, size}, rank})
			w.sums[rank] += size
		}
	}
	clear(w.open)
}

// drop removes the seconds that have ended by a time.
func (w *hotWindow) drop(until int64) {
	for ; w.first < len(w.seconds) && w.seconds[w.first].end <= until; w.first++ {
		w.sums[w.seconds[w.first].rank] -= w.seconds[w.first].size
	}
	if 2*w.first >= cap(w.seconds) { // Reusing the front keeps a long run free of allocations.
		w.seconds = slices.Delete(w.seconds, 0, w.first)
		w.first = 0
	}
}

// mix returns the shares that the hot keys have of the present window of a meter, as a usage with a utilisation of 1.
func (s *Sim) mix(m *peakMeter) keyload.Usage {
	if m.isLane {
		return keyload.OfThread(1, int(m.key), s.hotRanks != nil && s.hotRanks.of(m.key) > 0)
	}
	u := keyload.Usage{Utilisation: 1}
	for rank, size := range s.meters[m.server].hot.sums {
		if size > 0 {
			u.AddHot(s.config.HotKeys[rank-1], size/m.window.sum)
		}
	}
	return u
}

// noteWindow records the window of a meter that ends at a time. mix is called only if the window matters.
func (s *Sim) noteWindow(m *peakMeter, end int64, utilisation float64, mix func() keyload.Usage) {
	m.window.noteWindow(end, utilisation)
	if v := &s.meters[m.server]; utilisation >= v.busiest.Utilisation {
		if utilisation > v.busiest.Utilisation || end < v.busiestAt { // The lanes are in random order.
			v.busiestAt = end
		}
		v.busiest.Raise(mix().At(utilisation))
	}
	s.noteStep(m, end, utilisation, mix)
}

// noteStep is like noteWindow for the step in which the window ends.
func (s *Sim) noteStep(m *peakMeter, end int64, utilisation float64, mix func() keyload.Usage) {
	if steps := s.meters[m.server].steps; len(steps) > 0 {
		step, _ := slices.BinarySearch(s.config.StepEnds, end)
		steps[min(step, len(steps)-1)].Raise(mix().At(utilisation))
	}
}

// noteIdleSteps notes the first window of each step that starts between the latest arrivals of a meter and the second before a
// time. Such a window still has earlier records.
func (s *Sim) noteIdleSteps(m *peakMeter, until int64) {
	w := &m.window
	if s.config.StepEnds == nil || len(w.seconds) == 0 {
		return
	}
	step, _ := slices.BinarySearch(s.config.StepEnds, w.seconds[len(w.seconds)-1].end)
	for _, start := range s.config.StepEnds[step:] {
		end := wholeSeconds(start + 1)
		if end >= until || w.sum == 0 {
			return
		}
		s.followOverload(m, end)
		w.add(arrivals{end: end}, s.config.WindowLength())
		if !m.isLane {
			s.meters[m.server].hot.drop(end - s.config.WindowLength())
		}
		if from, to := s.config.windowUntil(end); to == end {
			s.noteStep(m, end, s.utilisation(m, from, to, w.sum), func() keyload.Usage { return s.mix(m) })
		}
	}
}

// A ServerUsage describes the busiest window of a server, or of the thread of one of its keys.
type ServerUsage struct {
	keyload.Usage
	Slots []int           // that the server reads in that window, numbered as in the final layout
	Steps []keyload.Usage // the same for the windows that end in each of [Config.StepEnds]
}

// Usages returns the usage of each of [Sim.Servers], once the run is finished.
func (s *Sim) Usages() (usages []ServerUsage) {
	byPhase := make([][][]int, len(s.phases))
	for i := range s.meters {
		m := &s.meters[i]
		if s.servers[i].member == noMember {
			continue
		}
		phase := len(s.phases) - 1
		if m.busiest.Utilisation > 0 {
			phase = sort.Search(len(s.phases), func(p int) bool { return s.phases[p].from >= m.busiestAt }) - 1
		}
		if byPhase[phase] == nil {
			byPhase[phase] = s.slotsByServer(phase)
		}
		usages = append(usages, ServerUsage{Usage: m.busiest, Slots: byPhase[phase][i], Steps: m.steps})
	}
	return usages
}

// slotsByServer returns the slots that each server reads during a phase.
func (s *Sim) slotsByServer(phase int) [][]int {
	slots := make([][]int, len(s.servers))
	for slot, owner := range s.phases[phase].owner {
		switch {
		case s.config.ParallelPartitions:
			slots[slot] = []int{slot}
		case s.kafka != nil && s.kafka.Share:
			for _, member := range s.kafka.logs[slot].share.members {
				slots[member] = append(slots[member], slot)
			}
		case owner != noMember:
			slots[owner] = append(slots[owner], slot)
		}
	}
	return slots
}
