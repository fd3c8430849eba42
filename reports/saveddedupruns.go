package reports

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/study/dedupsim"
)

// checkDedupRace returns what is wrong with races, beginning with the field.
func checkDedupRace(r *dedupsim.RaceResult) error {
	n := r.Parameters.Consumers
	if err := checkModelled(r.Basis); err != nil {
		return err
	}
	if n < 2 || n > dedupsim.MaxRaceConsumers {
		return fmt.Errorf("parameters.consumers is %d: want 2 to %d", n, dedupsim.MaxRaceConsumers)
	}
	if want := orders(n); r.Interleavings != want {
		return fmt.Errorf("interleavings is %d, but %d consumers have %d", r.Interleavings, n, want)
	}
	if len(r.Protocols) == 0 {
		return errors.New("protocols is empty")
	}
	played, err := dedupsim.Race(context.Background(), r.Parameters) // at most 113,400 orders
	if err != nil {
		return err
	}
	for i, p := range r.Protocols {
		err := checkRaceProtocol(r, p)
		for _, want := range played.Protocols {
			if err == nil && want.Name == p.Name {
				err = samePlayed(p, want)
			}
		}
		if err != nil {
			return prefix(fmt.Sprintf("protocols[%d].", i), err)
		}
	}
	return nil
}

// samePlayed holds a protocol to the same one played again: how many orders there are
// is a matter of counting.
func samePlayed(p, want dedupsim.RaceProtocol) error {
	for k, count := range p.AppliedTimes {
		if count != want.AppliedTimes[k] {
			return fmt.Errorf("appliedTimes[%d] is %d, but %s has %d", k, count, p.Name, want.AppliedTimes[k])
		}
	}
	switch {
	case p.SequentialFailing != want.SequentialFailing:
		return fmt.Errorf("sequentialFailing is %d, but %s has %d", p.SequentialFailing, p.Name, want.SequentialFailing)
	case p.Example != nil && slices.Equal(p.Example.Consumers, want.Example.Consumers) && p.Example.Applied != want.Example.Applied:
		return fmt.Errorf("example.applied is %d, but this order applies the effect %d times", p.Example.Applied, want.Example.Applied)
	}
	return nil
}

// orders returns (2n)! / 2ⁿ: the orders of two steps of each of n consumers.
func orders(n int) int64 {
	product := int64(1)
	for i := int64(1); i <= int64(n); i++ {
		product *= i * (2*i - 1)
	}
	return product
}

func checkRaceProtocol(r *dedupsim.RaceResult, p dedupsim.RaceProtocol) error {
	n := r.Parameters.Consumers
	if p.Interleavings != r.Interleavings {
		return fmt.Errorf("interleavings is %d of %d", p.Interleavings, r.Interleavings)
	}
	if len(p.AppliedTimes) != n {
		return fmt.Errorf("appliedTimes has %d entries for %d consumers", len(p.AppliedTimes), n)
	}
	var applied sum
	for k, count := range p.AppliedTimes {
		if err := upTo(p.Interleavings, amount{fmt.Sprintf("appliedTimes[%d]", k), count}); err != nil {
			return err
		}
		applied.add(count)
	}
	switch {
	case applied.value > p.Interleavings:
		return fmt.Errorf("appliedTimes adds up to %d of %d interleavings", applied.value, p.Interleavings)
	case p.Failing != p.Interleavings-p.AppliedTimes[0]:
		return fmt.Errorf("failing is %d, but %d of %d interleavings apply the effect once", p.Failing, p.AppliedTimes[0], p.Interleavings)
	case (p.Example != nil) != (p.Failing > 0):
		return errors.New("example does not match failing: it is null if and only if none fails")
	}
	if e := p.Example; e != nil {
		if len(e.Consumers) != len(e.Steps) {
			return fmt.Errorf("example.consumers has %d entries for %d steps", len(e.Consumers), len(e.Steps))
		}
		steps := make([]int, n)
		for _, consumer := range e.Consumers {
			if consumer < 1 || consumer > n {
				return fmt.Errorf("example.consumers has %d: want 1 to %d", consumer, n)
			}
			steps[consumer-1]++
		}
		for i, count := range steps {
			if count != 2 {
				return fmt.Errorf("example.consumers has %d steps of consumer %d: want 2", count, i+1)
			}
		}
		never := p.Interleavings - applied.value
		if e.Applied < 0 || e.Applied > n || e.Applied == 1 || e.Applied == 0 && never == 0 || e.Applied > 1 && p.AppliedTimes[e.Applied-1] == 0 {
			return fmt.Errorf("example.applied is %d, which is no failure that appliedTimes has", e.Applied)
		}
	}
	oneAfterTheOther := int64(1)
	for i := int64(2); i <= int64(n); i++ {
		oneAfterTheOther *= i
	}
	if p.Sequential != oneAfterTheOther {
		return fmt.Errorf("sequential is %d, but %d consumers have %d orders of one after the other", p.Sequential, n, oneAfterTheOther)
	}
	return first(
		shareOf(figure{"failingShare", &p.FailingShare}, p.Failing, p.Interleavings, "failing and interleavings"),
		upTo(min(p.Sequential, p.Failing), amount{"sequentialFailing", p.SequentialFailing}),
	)
}

// crashVerdicts are what becomes of a message.
var crashVerdicts = []string{"once", "lost", "duplicate", "stuck"}

// checkDedupCrash returns what is wrong with a matrix, beginning with the field.
func checkDedupCrash(r *dedupsim.CrashResult) error {
	if err := first(checkModelled(r.Basis), notNegative(amount{"parameters.ttlTicks", r.Parameters.TTL}, amount{"parameters.leaseTicks", r.Parameters.Lease})); err != nil {
		return err
	}
	if len(r.Policies) == 0 {
		return errors.New("policies is empty")
	}
	if err := r.Parameters.Validate(); err != nil {
		return prefix("parameters: ", err)
	}
	for i, p := range r.Policies {
		if err := checkCrashPolicy(p, r.Parameters); err != nil {
			return prefix(fmt.Sprintf("policies[%d].", i), err)
		}
	}
	return prefix("longLease.", checkCrashPolicy(r.LongLease, r.Parameters))
}

func checkCrashPolicy(p dedupsim.CrashPolicy, parameters dedupsim.CrashParameters) error {
	found := map[string]int{}
	for i, run := range p.Cells {
		if err := checkCrashRun(run, parameters); err != nil {
			return prefix(fmt.Sprintf("cells[%d].", i), err)
		}
		if !slices.Contains(crashVerdicts, run.Verdict) {
			return prefix(fmt.Sprintf("cells[%d].", i), unknown("verdict", run.Verdict))
		}
		found[run.Verdict]++
		wrong := run.Applied != len(run.AppliedAt) ||
			run.Verdict == "once" && run.Applied != 1 || run.Verdict == "duplicate" && run.Applied < 2 ||
			run.Verdict == "lost" && (run.Applied != 0 || run.AckedAt == nil) || run.Verdict == "stuck" && run.AckedAt != nil
		if wrong {
			return fmt.Errorf("cells[%d].verdict is %q, which does not match applied, appliedAtTicks and ackedAtTick", i, run.Verdict)
		}
	}
	for _, row := range []struct {
		name string
		n    int
		of   int
	}{
		{"runs", p.Runs, len(p.Cells)}, {"once", p.Once, found["once"]}, {"lost", p.Lost, found["lost"]},
		{"duplicate", p.Duplicate, found["duplicate"]}, {"stuck", p.Stuck, found["stuck"]},
	} {
		if row.n != row.of {
			return fmt.Errorf("%s is %d, but cells has %d", row.name, row.n, row.of)
		}
	}
	return nil
}

// checkCrashRun holds a run to its deliveries: one at tick 0 and those after it until
// the message is acknowledged, each of which the story tells.
func checkCrashRun(run dedupsim.CrashRun, parameters dedupsim.CrashParameters) error {
	if !slices.ContainsFunc(parameters.Redeliveries, func(schedule []int64) bool { return slices.Equal(schedule, run.Redeliveries) }) {
		return fmt.Errorf("redeliveriesTicks is %v, which is none of parameters.redeliveriesTicks", run.Redeliveries)
	}
	deliveries := append([]int64{0}, run.Redeliveries...)
	if len(run.Log) < 1 || len(run.Log) > len(deliveries) || run.AckedAt == nil && len(run.Log) != len(deliveries) {
		return fmt.Errorf("story tells of %d deliveries, of which there are %d", len(run.Log), len(deliveries))
	}
	deliveries = deliveries[:len(run.Log)]
	if last := deliveries[len(deliveries)-1]; run.AckedAt != nil && (*run.AckedAt != last || last == 0) {
		return fmt.Errorf("ackedAtTick is %d, but the last delivery of the story is at tick %d and the first one is never acknowledged", *run.AckedAt, last)
	}
	for i, at := range run.AppliedAt {
		if !slices.Contains(deliveries, at) || i > 0 && at <= run.AppliedAt[i-1] {
			return fmt.Errorf("appliedAtTicks is %v: want ticks of the deliveries %v, in their order", run.AppliedAt, deliveries)
		}
	}
	return nil
}
