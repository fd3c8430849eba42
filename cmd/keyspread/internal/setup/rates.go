package setup

import (
	"cmp"
	"context"
	"fmt"
	"math"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

// A Rate is that of the whole topic. After [Setup.Read], it is a peak.
type Rate struct {
	units.Rate
	Text string // as the user wrote it; empty for a saved plan
	Mean Mean   // set while the rate is still a mean
}

// ParseRate parses the value of --rate.
func ParseRate(text string) (Rate, error) {
	parsed, err := units.ParseRate(text)
	if err == nil && parsed.PerSecond <= 0 {
		err = fmt.Errorf("%q must be greater than zero", text)
	}
	rate := Rate{Rate: parsed, Text: text}
	if units.IsMeanRate(text) {
		rate.Mean = Mean(text)
	}
	return rate, err
}

// A Speed is the most that a consumer, or one of its threads, can process.
type Speed struct {
	units.Rate
	OfThread bool   // otherwise a consumer's threads share the rate
	Waits    bool   // it comes from the time of a handler, so the planner may add threads
	Measured bool   // it was observed on a live group
	Text     string // as the user wrote it
}

// GiveRate is the fix for a missing speed.
const GiveRate = "give the throughput of one consumer, such as --consumer-rate 2500/s or --processing-time 20ms"

func (v Speed) flag() string {
	if v.Waits {
		return "processing-time"
	}
	return "consumer-rate"
}

// StateSpeed offers the value of --consumer-rate or of --processing-time. Only one of those can count.
func (s *Setup) StateSpeed(v Speed) error {
	if s.Speed.Stated() && s.Speed.V.flag() != v.flag() {
		return exit.Conflict("processing-time", "consumer-rate")
	}
	s.Speed.Offer(v, FromFlag)
	return nil
}

// threadRate returns what one thread processes.
func (s *Setup) threadRate() units.Rate {
	rate := s.Speed.V.Rate
	if s.sharesSpeed() {
		rate.PerSecond /= float64(s.Threads.V)
	}
	return rate
}

// sharesSpeed reports whether several threads share a speed. An override changes only its own field, and so adds threads of
// the same speed.
func (s *Setup) sharesSpeed() bool {
	return s.Speed.Known() && !s.Speed.V.OfThread && s.Threads.V > 1 && s.Threads.Origin != FromOverride
}

// Unit returns the unit of the question. That is a running plan's, because its quotas and tables are in that unit, or else
// that of the consumers, or else that of the topic's rate.
func (s *Setup) Unit() placement.Weight {
	switch {
	case s.unit != "":
		return s.unit
	case s.runsPlan():
		return cmp.Or(s.Plan.Advice().Demand.By, placement.Records)
	case s.Speed.V.PerSecond > 0:
		return unitOf(s.Speed.V.Rate)
	}
	return unitOf(s.Rate.V.Rate)
}

func unitOf(rate units.Rate) placement.Weight {
	if rate.Bytes {
		return placement.Bytes
	}
	return placement.Records
}

// settleRates applies --peak-factor, and brings the rates to one unit.
func (s *Setup) settleRates(context.Context) error {
	switch {
	case s.PeakFactor.Stated():
		s.Rate.V.PerSecond *= s.PeakFactor.V
		s.Rate.V.Mean = ""
	case s.Rate.Stated() && s.Rate.V.Mean == "": // A stated peak says nothing about the mean.
		s.PeakFactor = Value[float64]{}
	}
	if s.sharesSpeed() {
		s.Notef("the %d threads of a consumer share its %s, so each processes %s; if a thread is faster, give --processing-time",
			s.Threads.V, s.Speed.V.InWords(), s.threadRate().InWords())
	}
	if s.Source.Kind == input.Scenario && s.simulatesFile() { // Its consumers may count bytes, and its workload records.
		return nil
	}
	unit := s.Unit()
	if s.Purpose == Planning && s.Rate.Origin == FromPlan && s.Rate.V.Bytes != (unit == placement.Bytes) {
		s.Rate = Value[Rate]{} // The input, or the user, must give the rate in the new unit.
	}
	return cmp.Or(s.ConvertRate(unit), s.convert(&s.Speed.V.Rate, unit, s.Speed.V.flag(), s.Speed.V.Text))
}

// ConvertRate gives the topic's rate another unit. Without a record size, the result is a usage error.
func (s *Setup) ConvertRate(unit placement.Weight) error {
	return s.convert(&s.Rate.V.Rate, unit, "rate", s.Rate.V.Text)
}

func (s *Setup) convert(rate *units.Rate, unit placement.Weight, flag, text string) error {
	toBytes := unit == placement.Bytes
	switch {
	case rate.Bytes == toBytes || rate.PerSecond == 0:
	case s.RecordSize.V == 0:
		return exit.Usagef("--%s: %q is in %s, but is needed in %s; add the mean size of a record, as in --record-size 1kB",
			flag, text, unitOf(*rate), unit)
	case toBytes:
		rate.PerSecond *= s.RecordSize.V
	default:
		rate.PerSecond /= s.RecordSize.V
	}
	rate.Bytes = toBytes
	return nil
}

// growthFactor returns the multiple of today's rate at the horizon.
func (t Traffic) growthFactor() float64 { return math.Pow(1+t.Growth.V, t.Horizon.V) }
