package sim

import (
	"fmt"
	"time"
)

// A Service describes the processing time of a record at normal speed. Rate must be from 0.0001 to
// 1e7 records/s or from 1000 to 1e9 bytes/s.
type Service struct {
	Distribution Distribution // default Exponential
	Rate         float64      // mean throughput of one server; 0 with FromQuantiles
	PerByte      bool         // Rate is in bytes/s; the stream must have record sizes
	Quantiles    []Quantile   // for FromQuantiles only; ascending, ending with share 1
}

// A Distribution is a type of service time distribution.
type Distribution int

// Exponential is the default. People usually know only the mean processing time. Exponential times need no second
// parameter, and err on the safe side of constant times, with which records wait half as long in an M/G/1 queue.
const (
	Exponential   Distribution = iota // exponentially distributed times
	Constant                          // every record, or every byte, takes the same time
	FromQuantiles                     // times interpolated from Service.Quantiles
)

// String returns "exponential", "constant" or "interpolated".
func (d Distribution) String() string {
	switch d {
	case Exponential:
		return "exponential"
	case Constant:
		return "constant"
	case FromQuantiles:
		return "interpolated"
	}
	return fmt.Sprintf("Distribution(%d)", int(d))
}

// A Quantile states that a Share of the records take at most Time. The distribution is
// interpolated linearly between quantiles. If the first share is above 0, it starts at (0, 0).
type Quantile struct {
	Share float64 // 0 to 1
	Time  int64   // ns, 0 to an hour
}

// Mean returns the mean service time in ns per record, or per byte if PerByte is set.
func (s Service) Mean() float64 {
	if s.Distribution != FromQuantiles {
		return float64(time.Second) / s.Rate
	}
	// Times are uniform between two quantiles, so each piece adds its share of the records times its midpoint.
	var mean, share, before float64
	for i, q := range s.Quantiles {
		if i > 0 || q.Share > 0 {
			mean += (q.Share - share) * (before + float64(q.Time)) / 2
		}
		share = q.Share
		before = float64(q.Time)
	}
	return mean
}
