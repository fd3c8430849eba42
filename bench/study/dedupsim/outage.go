package dedupsim

import (
	"fmt"
	"math"
)

// An OutageForecast is what a store that everything depends on costs while it is down,
// by arithmetic for a steady rate, long after the first redeliveries came. Rates are deliveries per second, of which RepeatShare repeat something that
// was applied.
//
//	fail open     duplicates = rate · repeats · down        (more come later: what
//	              was first applied meanwhile is not remembered)
//	fail closed   backlog = rate · down      drain = backlog / (capacity − rate)
type OutageForecast struct {
	Rate        float64  `json:"rate"`
	RepeatShare float64  `json:"repeatShare"` // 0…1
	Down        Duration `json:"downSeconds"`
	Capacity    float64  `json:"capacity"` // deliveries per second; 0 is unknown

	OpenDuplicates float64   `json:"openDuplicates"`     // while it is down
	ClosedBacklog  float64   `json:"closedBacklog"`      // deliveries
	ClosedDrain    *Duration `json:"closedDrainSeconds"` // null if unknown, or if it never drains
}

// ForecastOutage computes the forecast from the first four fields.
func ForecastOutage(rate, repeatShare float64, down Duration, capacity float64) (OutageForecast, error) {
	f := OutageForecast{Rate: rate, RepeatShare: repeatShare, Down: down, Capacity: capacity}
	switch {
	case !(rate > 0) || math.IsInf(rate, 0):
		return f, fmt.Errorf("outage: rate %g: give the deliveries per second, above 0", rate)
	case !(repeatShare >= 0 && repeatShare <= 1):
		return f, fmt.Errorf("outage: repeat share %g: give the share of deliveries that repeat, 0 to 1", repeatShare)
	case down <= 0:
		return f, fmt.Errorf("outage: %s: give how long the store is down, above 0", down)
	case !(capacity >= 0) || math.IsInf(capacity, 0):
		return f, fmt.Errorf("outage: capacity %g: give the deliveries per second that consumers can handle, or 0", capacity)
	}
	f.OpenDuplicates = rate * repeatShare * down.Seconds()
	f.ClosedBacklog = rate * down.Seconds()
	if capacity > rate {
		if nanoseconds := f.ClosedBacklog / (capacity - rate) * 1e9; nanoseconds < math.MaxInt64 {
			drain := Duration(math.Round(nanoseconds))
			f.ClosedDrain = &drain
		}
	}
	return f, nil
}
