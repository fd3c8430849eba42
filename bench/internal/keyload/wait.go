package keyload

import (
	"slices"
	"time"

	"gonum.org/v1/gonum/floats"
)

// This file calculates how long a burst makes records wait. It treats the traffic as a fluid, which is exact enough for a
// burst that overloads a whole window. A simulation takes time for each record, whereas this takes time only for each row.

// Waits describes the queues of a setup over a whole trace, in which each burst lasts as long as it was recorded.
type Waits struct {
	MeanUtilisation float64 // of the busiest consumer, or of the one thread that a key can use
	P99, Longest    float64 // in seconds, without the time of the clients and the network
}

// Waits returns nil unless the trace shows that its bursts end. A burst is the work that arrives above the limit, which is a
// utilisation. Without that condition, a lasting rise to 101% would pass for a burst with a short wait.
func (t *Traffic) Waits(s Setup, limit float64) *Waits {
	// A stray timestamp would add idle time, in which any backlog drains.
	if _, hidden := t.HiddenPeak(); hidden || !t.RecordedInTime() || t.HasStrayTimes() {
		return nil
	}
	f := t.newFluid(s)
	if !f.burstsEnd(limit) {
		return nil
	}
	var longest, total float64
	work := make([]float64, len(f.gauges))
	f.run(1, func(step queueStep) {
		longest = max(longest, step.after)
		work[step.queue] += step.work
		if step.queue < f.consumers { // The other queues are threads, whose records the consumers have too.
			total += step.amount
		}
	})
	return &Waits{
		MeanUtilisation: floats.Max(work) / time.Duration(t.Length()).Seconds(),
		P99:             f.waitOfSlowest(total/100, longest),
		Longest:         longest,
	}
}

// A fluid has a queue for each gauge of a setup.
type fluid struct {
	*Traffic
	gauges    []gauge
	consumers int      // the first gauges
	division  division // among the gauges
	counted   []bool   // by key - OtherKeys; any other key has only its mean share
	step      int64    // in ns
}

func (t *Traffic) newFluid(s Setup) *fluid {
	const stepsPerWindow = 60 // A wait can be one step too short. More steps take more time.
	gauges, partsOf := t.gauges(s)
	f := &fluid{
		Traffic: t, gauges: gauges, consumers: s.consumers(), step: t.WholeSteps(max(1, t.Width/stepsPerWindow)),
		counted: make([]bool, t.Keys-OtherKeys),
	}
	f.division = t.divide(func(key int) (parts []Part) {
		if s.SlotsOf != nil && t.isCounted(key) { // As in ownerPeaks.
			parts = partsOf(key)
		}
		f.counted[key-OtherKeys] = parts != nil
		return parts
	})
	return f
}

// burstsEnd reports whether the work above a limit ever falls by as much as is left of that work at the end. For example, a
// trace may end within a burst if an earlier and larger one has passed, or if half of this one has.
func (f *fluid) burstsEnd(limit float64) bool {
	var fall float64
	highest := make([]float64, len(f.gauges))
	left := f.run(limit, func(step queueStep) {
		highest[step.queue] = max(highest[step.queue], step.after)
		fall = max(fall, highest[step.queue]-min(step.before, step.after))
	})
	return slices.Max(left) <= fall
}

// waitOfSlowest returns the wait that only an amount of the traffic exceeds. No record waits for more than longest.
func (f *fluid) waitOfSlowest(amount, longest float64) float64 {
	const bins = 10_000 // A wait is shown with two digits, which are then right down to a hundredth of the longest.
	binOf := func(wait float64) int { return int(ratio(wait, longest) * bins) }
	// The records of a step wait evenly between its two backlogs. So a step changes the density in only two bins.
	changes := make([]float64, bins+2)
	f.run(1, func(step queueStep) {
		first, last := binOf(min(step.before, step.after)), binOf(max(step.before, step.after))
		density := step.amount / float64(last-first+1)
		changes[first] -= density
		changes[last+1] += density
	})
	var density, slower float64
	for bin := bins; bin > 0; bin-- {
		density += changes[bin+1]
		slower += density
		if slower > amount {
			return longest * float64(bin) / bins
		}
	}
	return 0
}

// A queueStep is what one step of the time does to the queue of a consumer, or of a key's thread.
type queueStep struct {
	queue         int     // index among the gauges
	amount        float64 // that arrives
	work          float64 // that amount in seconds
	before, after float64 // the backlog, in seconds
}

// run sends the rows through queues that work at a share of their speed. It visits a queue in each step in which that gets
// records, and in the last step. It returns the backlogs at the end.
//
// Source: Lindley's recursion, with arrivals that are even within a step.
func (f *fluid) run(speed float64, visit func(queueStep)) (backlogs []float64) {
	served := speed * time.Duration(f.step).Seconds()
	window := time.Duration(f.Width).Seconds()
	amounts := make([]float64, len(f.gauges))
	backlogs = make([]float64, len(f.gauges))
	until := make([]int64, len(f.gauges)) // the number of steps that each queue has taken
	var busy, withSteady []int            // There can be thousands of threads, each of which is busy only during one burst.
	for i, g := range f.gauges {
		if g.steady > 0 {
			withSteady = append(withSteady, i)
		}
	}
	for row := 0; row < len(f.Rows); {
		now, steady := (f.Rows[row].Time-f.Rows[0].Time)/f.step, 0.0
		busy = busy[:0]
		for start := f.Rows[0].Time + now*f.step; row < len(f.Rows) && f.Rows[row].Time-start < f.step; row++ {
			if r := &f.Rows[row]; f.counted[r.Key-OtherKeys] {
				f.division.each(r.Key, func(i int) {
					if amounts[i] == 0 {
						busy = append(busy, i)
					}
				})
				f.division.add(amounts, r.Key, f.amount(r))
			} else {
				steady += f.amount(r)
			}
		}
		if row == len(f.Rows) {
			busy = EachAlone(len(f.gauges)).Owners
		} else if steady > 0 {
			busy = append(busy, withSteady...)
		}
		for _, i := range busy {
			if until[i] > now { // It is listed twice.
				continue
			}
			step := queueStep{queue: i, amount: amounts[i] + f.gauges[i].steady*steady}
			step.work = step.amount / f.gauges[i].capacity * window
			step.before = max(0, backlogs[i]-float64(now-until[i])*served)
			step.after = max(0, step.before+step.work-served)
			backlogs[i], amounts[i], until[i] = step.after, 0, now+1
			visit(step)
		}
	}
	return backlogs
}
