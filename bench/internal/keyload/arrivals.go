package keyload

import (
	"math"
	"math/rand/v2"
	"time"

	"github.com/keyspread/keyspread/bench/traffic"
)

// Arrivals returns a replay in which every burst lasts as long as it did. At twice the recorded rate, a burst of a minute
// has twice the records, whereas [Traffic.Replay] sends it in 30 s, and so halves the wait. Records that share a step of the
// times, as a count for one second does, arrive at random within that step.
//
// The result is nil without a recorded trace, and if the records would be too many to simulate, or too few for a p99.
func (t *Traffic) Arrivals() *traffic.Traffic {
	if !t.hasArrivals() {
		return nil
	}
	if t.Replayable() && t.Replay().Speed == 1 && t.Resolution() < int64(time.Second) {
		return t.Replay()
	}
	return t.arrivalsIn(Span{to: len(t.Rows)})
}

// ArrivalsAround is like [Traffic.Arrivals] for one window of a trace that has too many records as a whole. A burst
// can cross the edge of that window, so the result has half a window more on each side, if those fit.
func (t *Traffic) ArrivalsAround(w Span) *traffic.Traffic {
	if !t.hasArrivals() || w.from == w.to {
		return nil
	}
	wider := Span{from: t.firstFrom(t.Rows[w.from].Time - t.Width/2), to: t.firstFrom(t.Rows[w.to-1].Time + t.Width/2 + 1)}
	if arrivals := t.arrivalsIn(wider); arrivals != nil {
		return arrivals
	}
	return t.arrivalsIn(w)
}

func (t *Traffic) hasArrivals() bool {
	return t.RecordedInTime() && t.others == nil && t.fitsSimulator(1)
}

func (t *Traffic) arrivalsIn(w Span) *traffic.Traffic {
	records := t.Speed() * t.RecordsIn(w)
	if records < WindowRecords || records > MaxReplayedRecords {
		return nil
	}
	trace, counts := t.resample(t.Rows[w.from:w.to], int(records))
	keys, err := Scaled(t.Table, func(key int, _ string) float64 {
		return counts[key] / float64(max(1, t.Table.Records(key))) * (1 + roundingSlack)
	})
	if err != nil { // The sizes are too large to add up.
		return nil
	}
	return &traffic.Traffic{Keys: keys, Trace: trace, KeyBucket: t.Counted.KeyBucket, Speed: 1, Sizes: t.sizes}
}

// resample repeats or omits records to reach the rate of the traffic. It also returns the number of records of each key.
func (t *Traffic) resample(rows traffic.Trace, expected int) (trace traffic.Trace, counts []float64) {
	random := rand.New(rand.NewPCG(1, 1)) // The seed is fixed, so that a saved plan meets the same records again.
	factor, step := t.Speed(), t.Resolution()
	trace = make(traffic.Trace, 0, expected+expected/NegligibleOneIn)
	counts = make([]float64, t.Keys)
	for _, row := range rows {
		copies := math.Floor(factor*float64(row.Records) + random.Float64())
		counts[row.Key] += copies
		for range int(copies) {
			trace = append(trace, traffic.Row{
				Time: row.Time + random.Int64N(step), Key: row.Key, Tenant: row.Tenant, Records: 1, Bytes: row.Bytes / row.Records,
			})
		}
	}
	trace.Sort()
	return trace, counts
}
