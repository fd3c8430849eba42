package reports

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/metrics"
)

// SavedOutcome is what a scenario gave.
type SavedOutcome struct{ *bench.Outcome }

// Write renders the outcome, see [Outcomes].
func (s SavedOutcome) Write(w io.Writer, f Format) error {
	if f == JSON {
		return errOriginal
	}
	return Outcomes(w, f, s.Outcome)
}

// loadOutcome reads an outcome and holds it to what [Outcomes] takes for granted.
func loadOutcome(text []byte) (Result, error) {
	var o bench.Outcome
	if err := json.Unmarshal(text, &o); err != nil {
		return nil, err
	}
	if len(o.Results) == 0 {
		return nil, errors.New("results is empty")
	}
	for i, r := range o.Results {
		if r == nil {
			return nil, fmt.Errorf("results[%d] is null", i)
		}
		if err := checkResult(r); err != nil {
			return nil, prefix(fmt.Sprintf("results[%d].", i), err)
		}
	}
	return SavedOutcome{&o}, nil
}

// checkResult returns what is wrong with a result, beginning with the field.
func checkResult(r *bench.Result) error {
	if err := checkCount(r.Partitions); err != nil {
		return err
	}
	if r.Basis != "modelled" {
		return unknown("basis", r.Basis)
	}
	for _, name := range metrics.Names() {
		if err := figures(figure{name, r.Value(name)}); err != nil {
			return err
		}
	}
	if err := first(checkRanges(r), checkSlots(r)); err != nil {
		return err
	}
	for i, k := range r.HeavyKeys {
		if err := first(checkKeyText(k.KeyText), shares(figure{"peakShare", &k.PeakShare})); err != nil {
			return prefix(fmt.Sprintf("heavyKeys[%d].", i), err)
		}
	}
	if h := r.Heaviest; h != nil {
		if h.Slot < 0 || h.Slot >= len(r.Load) {
			return fmt.Errorf("heaviest.slot is %d of %d loads", h.Slot, len(r.Load))
		}
		if k := h.TopKey; k != nil {
			if err := errors.Join(checkKeyText(k.KeyText), notNegative(amount{"records", k.Records})); err != nil {
				return prefix("heaviest.topKey.", err)
			}
			if k.Records > r.Load[h.Slot].Records {
				return fmt.Errorf("heaviest.topKey.records is %d of %d of its partition", k.Records, r.Load[h.Slot].Records)
			}
		}
	}
	for i, k := range r.WorstKeys {
		if err := errors.Join(checkKeyText(k.KeyText), notNegative(amount{"records", k.Records}, amount{"reordered", k.Reordered},
			amount{"extentMax", k.ExtentMax}, amount{"resequencerMax", k.ResequencerMax})); err != nil {
			return prefix(fmt.Sprintf("worstKeys[%d].", i), err)
		}
		if k.Reordered > k.Records {
			return fmt.Errorf("worstKeys[%d].reordered is %d of %d records", i, k.Reordered, k.Records)
		}
	}
	for i, t := range r.TenantDelays {
		if err := first(notNegative(amount{"delayed", t.Delayed}, amount{"rejected", t.Rejected}, amount{"held", t.Held}),
			figures(figure{"delayMeanSeconds", t.DelayMeanSeconds}, figure{"delayMaxSeconds", t.DelayMaxSeconds})); err != nil {
			return prefix(fmt.Sprintf("tenantDelays[%d].", i), err)
		}
	}
	for i, c := range r.Changes {
		if err := errors.Join(notNegative(amount{"backlog", c.Backlog}, amount{"reordered", int64(c.Reordered)}, amount{"held", int64(c.Held)}),
			figures(figure{"atSeconds", &c.AtSeconds}, figure{"backlogSeconds", &c.BacklogSeconds}, figure{"pauseSeconds", &c.PauseSeconds})); err != nil {
			return prefix(fmt.Sprintf("changes[%d].", i), err)
		}
	}
	for i, t := range r.TenantLoads {
		if err := checkTenant(t, r); err != nil {
			return prefix(fmt.Sprintf("tenantLoads[%d].", i), err)
		}
	}
	before := -1.0
	for i, p := range r.Series {
		if err := errors.Join(notNegative(amount{"lagMax", p.LagMax}, amount{"lagTotal", p.LagTotal}),
			figures(figure{"seconds", &p.Seconds}, figure{"ageSeconds", &p.AgeSeconds})); err != nil {
			return prefix(fmt.Sprintf("series[%d].", i), err)
		}
		if p.Seconds <= before {
			return fmt.Errorf("series[%d].seconds is %g, not after the one before", i, p.Seconds)
		}
		before = p.Seconds
	}
	return nil
}

// checkTenant returns what is wrong with a tenant of a result.
func checkTenant(t bench.TenantLoad, r *bench.Result) error {
	if len(t.Load) > 0 && len(t.Load) != len(r.Load) {
		return fmt.Errorf("load has %d partitions, the result %d", len(t.Load), len(r.Load))
	}
	for _, n := range t.Load {
		if err := upTo(t.Records, amount{"load", n}); err != nil {
			return err
		}
	}
	return first(
		notNegative(amount{"records", t.Records}, amount{"bytes", t.Bytes}), upTo(t.Records, amount{"lagEnd", t.LagEnd}),
		upTo(int64(len(r.Load)), amount{"partitions", int64(t.Partitions)}), shares(figure{"workShare", &t.WorkShare}),
		figures(figure{"doneRate", &t.DoneRate}, figure{"entitledRate", &t.EntitledRate}, figure{"lagMean", &t.LagMean}, figure{"latencyP50Seconds", t.LatencyP50Seconds},
			figure{"latencyP99Seconds", t.LatencyP99Seconds}, figure{"latencyMaxSeconds", t.LatencyMaxSeconds}, figure{"calmP99Seconds", t.BaselineP99Seconds}),
	)
}

// checkRanges checks the figures of a result by what their names say, and what
// several runs range over.
func checkRanges(r *bench.Result) error {
	most := func(name string) float64 {
		switch lower := strings.ToLower(name); {
		case strings.HasSuffix(lower, "share"), strings.HasSuffix(lower, "fairness"):
			return 1
		case strings.Contains(lower, "imbalance"):
			return float64(max(len(r.Load), 1))
		}
		return math.Inf(1)
	}
	least := func(name string) float64 {
		if strings.Contains(strings.ToLower(name), "imbalance") {
			return 1
		}
		return 0
	}
	known := metrics.Names()
	for _, name := range known {
		if err := within(least(name), most(name), figure{name, r.Value(name)}); err != nil {
			return err
		}
	}
	for name, i := range r.Intervals {
		if !slices.Contains(known, name) {
			continue // of a later version
		}
		at := "intervals." + name
		if err := within(least(name), most(name), figure{at, &i[0]}, figure{at, &i[1]}); err != nil {
			return err
		}
		if i[0] > i[1] {
			return fmt.Errorf("%s is from %g to %g", at, i[0], i[1])
		}
	}
	return first(
		upTo(r.Records, amount{"reorderedRecords", r.ReorderedRecords}), upTo(int64(r.Keys), amount{"keysReordered", int64(r.KeysReordered)}),
		together(r.Imbalance != nil, "imbalance", figure{"windowImbalanceP50", r.WindowImbalanceP50}, figure{"windowImbalanceP99", r.WindowImbalanceP99}),
	)
}

// checkSlots checks the loads, and of a single run what follows from them.
func checkSlots(r *bench.Result) error {
	var records, size sum
	worst := math.NaN()
	for i, l := range r.Load {
		if err := first(notNegative(amount{"records", l.Records}, amount{"bytes", l.Bytes}, amount{"partition", int64(l.Partition)}), figures(figure{"even", &l.Even})); err != nil {
			return prefix(fmt.Sprintf("load[%d].", i), err)
		}
		records.add(l.Records)
		size.add(l.Bytes)
		if l.Even > 0 && !(float64(l.Records)/l.Even <= worst) {
			worst = float64(l.Records) / l.Even
		}
	}
	for i, w := range r.Windows {
		if err := first(
			notNegative(amount{"records", w.Records}), figures(figure{"startSeconds", &w.StartSeconds}),
			within(1, float64(max(len(r.Load), 1)), figure{"imbalance", &w.Imbalance}), upTo(int64(len(r.Load))-1, amount{"slot", int64(w.Slot)}),
		); err != nil {
			return prefix(fmt.Sprintf("windows[%d].", i), err)
		}
	}
	if r.Runs > 1 { // the loads are those of one, the figures medians
		return nil
	}
	switch {
	case records.overflow || records.value != r.Records:
		return fmt.Errorf("records is %d, which is not what load adds up to", r.Records)
	case size.overflow || size.value != r.Bytes:
		return fmt.Errorf("bytes is %d, which is not what load adds up to", r.Bytes)
	case r.Records == 0:
		worst = math.NaN()
	}
	return follows(figure{"imbalance", r.Imbalance}, worst, "load")
}

func (s SavedOutcome) heading() string { return "Simulation: " + outcomeTitle(s.Outcome) }

func (s SavedOutcome) facts() []string {
	h := s.Info()
	facts := []string{fmt.Sprintf("random seed %d", s.RandomSeed)}
	if runs := runsOf(s.Outcome); runs > 1 {
		facts[0] = fmt.Sprintf("medians of %d runs, the first with random seed %d", runs, s.RandomSeed)
	}
	if h.Workload.Rate != "" {
		facts = append(facts, "rate "+h.Workload.Rate)
	}
	if h.Workload.Duration != "" {
		facts = append(facts, "duration "+h.Workload.Duration)
	}
	if h.Workload.Key != "" {
		facts = append(facts, "key "+h.Workload.Key)
	}
	return facts
}

func (s SavedOutcome) summary() []string {
	var list []string
	for _, b := range s.Violations {
		list = append(list, "broken: "+b.String())
	}
	for _, r := range s.Results {
		list = append(list, CostInWords(s.Outcome, r))
	}
	return list
}

func (s SavedOutcome) bench(b *benchFile) { b.outcome(s.Outcome) }
