package reports

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/keyspread/keyspread/bench/study/dedupsim"
)

// Saved results of the dedup models.
type (
	// SavedDedupSize is how large a dedup store gets.
	SavedDedupSize struct{ *dedupsim.SizeResult }
	// SavedDedupSimulation is what became of messages that come again.
	SavedDedupSimulation struct{ *dedupsim.SimulateResult }
	// SavedDedupRace is in how many orders consumers of one message fail.
	SavedDedupRace struct{ *dedupsim.RaceResult }
	// SavedDedupCrash is what becomes of a message whose first delivery crashes.
	SavedDedupCrash struct{ *dedupsim.CrashResult }
	// SavedDedupDemo is the example of the e-mail consumer.
	SavedDedupDemo struct{ *dedupsim.DemoResult }
)

// Write renders the sizes, see [DedupSize].
func (s SavedDedupSize) Write(w io.Writer, f Format) error {
	return writeSaved(w, f, s.SizeResult, DedupSize)
}

// Write renders the runs, see [DedupSimulation].
func (s SavedDedupSimulation) Write(w io.Writer, f Format) error {
	return writeSaved(w, f, s.SimulateResult, DedupSimulation)
}

// Write renders the orders, see [DedupRace].
func (s SavedDedupRace) Write(w io.Writer, f Format) error {
	return writeSaved(w, f, s.RaceResult, DedupRace)
}

// Write renders the matrix, see [DedupCrash].
func (s SavedDedupCrash) Write(w io.Writer, f Format) error {
	return writeSaved(w, f, s.CrashResult, DedupCrash)
}

// Write renders the example, see [DedupDemo].
func (s SavedDedupDemo) Write(w io.Writer, f Format) error {
	return writeSaved(w, f, s.DemoResult, DedupDemo)
}

func writeSaved[R any](w io.Writer, f Format, r R, write func(io.Writer, Format, R) error) error {
	if f == JSON {
		return errOriginal
	}
	return write(w, f, r)
}

// loadDedup reads a result of a model and holds it to what its report takes for
// granted.
func loadDedup[R any](check func(*R) error, wrap func(*R) Result) func(text []byte) (Result, error) {
	return func(text []byte) (Result, error) {
		var r R
		if err := json.Unmarshal(text, &r); err != nil {
			return nil, err
		}
		if err := check(&r); err != nil {
			return nil, err
		}
		return wrap(&r), nil
	}
}

var (
	loadDedupSize       = loadDedup(checkDedupSize, func(r *dedupsim.SizeResult) Result { return SavedDedupSize{r} })
	loadDedupSimulation = loadDedup(checkDedupSimulation, func(r *dedupsim.SimulateResult) Result { return SavedDedupSimulation{r} })
	loadDedupRace       = loadDedup(checkDedupRace, func(r *dedupsim.RaceResult) Result { return SavedDedupRace{r} })
	loadDedupCrash      = loadDedup(checkDedupCrash, func(r *dedupsim.CrashResult) Result { return SavedDedupCrash{r} })
	loadDedupDemo       = loadDedup(checkDedupDemo, func(r *dedupsim.DemoResult) Result { return SavedDedupDemo{r} })
)

func checkModelled(basis string) error {
	if basis != "modelled" {
		return unknown("basis", basis)
	}
	return nil
}

// checkDedupDemo returns what is wrong with an example.
func checkDedupDemo(r *dedupsim.DemoResult) error {
	if err := first(checkModelled(r.Basis), notNegative(amount{"parameters.ttlTicks", r.Parameters.TTL})); err != nil {
		return err
	}
	if len(r.Sections) == 0 {
		return errors.New("sections is empty")
	}
	for i, s := range r.Sections {
		if err := notNegative(amount{"tick", s.Tick}); err != nil {
			return prefix(fmt.Sprintf("sections[%d].", i), err)
		}
	}
	return nil
}

func (s SavedDedupSize) heading() string { return "Dedup store: " + dedupSizeTitle(s.SizeResult) }

func (s SavedDedupSize) facts() []string {
	p := s.Parameters
	facts := []string{fmt.Sprintf("%s new keys, ttl %s, %s B an entry", perSecond(p.Rate), p.TTL, Count(p.EntryBytes))}
	if p.LongestRedelivery > 0 && p.Margin != nil {
		facts = append(facts, fmt.Sprintf("redeliveries up to %s late, margin %s", p.LongestRedelivery, *p.Margin))
	}
	return append(facts, s.Basis)
}

func (s SavedDedupSize) summary() []string {
	list := []string{fmt.Sprintf("dedup: %s, %s GB (%s GiB) at %s B an entry, all included; ttl: %s",
		dedupSizeTitle(s.SizeResult), thousandths(s.GB), thousandths(s.GiB), Count(s.Parameters.EntryBytes), s.TTL.Verdict)}
	for _, warning := range withoutTTL(s.Warnings) {
		list = append(list, "dedup: "+warning)
	}
	return list
}

func (s SavedDedupSimulation) heading() string {
	if len(s.Runs) == 0 {
		return "Dedup: what slips through by ttl"
	}
	return "Dedup: " + dedupTraffic(s.Runs[0].Parameters)
}

func (s SavedDedupSimulation) facts() []string {
	var facts []string
	if len(s.Runs) > 0 {
		p := s.Runs[0].Parameters
		facts = append(facts, fmt.Sprintf("lease %s, ttl %s of the hot tier, key %s, random seed %d", p.Lease, p.TTL, p.Key, p.Seed))
	}
	return append(facts, s.Basis)
}

func (s SavedDedupSimulation) summary() []string {
	var list []string
	for _, run := range s.Runs {
		name := "dedup"
		if len(s.Runs) > 1 || run.Label != "" {
			name += ", " + runLabel(s.SimulateResult, run)
		}
		list = append(list, fmt.Sprintf("%s: of %s, %s once, %s twice or more, %s lost, %s stuck%s",
			name, Plural(run.Effects, "effect"), Count(run.Once), Count(run.Twice), Count(run.Lost), Count(run.Stuck), outageInWords(run)))
	}
	for _, p := range s.ByTTL {
		list = append(list, fmt.Sprintf("dedup: with a ttl of %s alone %s of the redeliveries slip through", p.TTL, Percent(p.Share)))
	}
	return list
}

// outageInWords says what an outage did to a run; empty without one.
func outageInWords(run *dedupsim.Run) string {
	o, p := run.Outage, run.Parameters.Outage
	if o == nil || p == nil {
		return ""
	}
	tier := "the " + p.Tier + " tier"
	if p.Tier == dedupsim.TierAll {
		tier = "all tiers"
	}
	text := fmt.Sprintf("; %s down from %s until %s, %s: ", tier, p.From, p.Until, run.Parameters.FailurePolicy)
	var did []string
	if o.Duplicates+o.LaterDuplicates > 0 {
		did = append(did, fmt.Sprintf("%s applied again in it and %s after it", Count(o.Duplicates), Count(o.LaterDuplicates)))
	}
	if o.Backlog > 0 {
		drained := ""
		if o.Drain != nil {
			drained = " and was gone " + Seconds(o.Drain.Seconds()) + " later"
		}
		did = append(did, fmt.Sprintf("a backlog of %s%s", plural(o.Backlog, "delivery", "deliveries"), drained))
	}
	if o.Delayed > 0 {
		did = append(did, fmt.Sprintf("%s late, by %s on average and %s at most", plural(o.Delayed, "delivery", "deliveries"), Seconds(o.DelayMean.Seconds()), Seconds(o.DelayMax.Seconds())))
	}
	if len(did) == 0 {
		did = []string{"no duplicates, and nothing waited"}
	}
	return text + strings.Join(did, ", ")
}

func (s SavedDedupRace) heading() string {
	return fmt.Sprintf("Dedup: %s race for one message", Plural(int64(s.Parameters.Consumers), "consumer"))
}

func (s SavedDedupRace) facts() []string { return []string{s.Basis} }

func (s SavedDedupRace) summary() []string {
	var list []string
	for _, p := range s.Protocols {
		list = append(list, fmt.Sprintf("dedup, %s: %s of %s fail", p.Name, Count(p.Failing), Plural(p.Interleavings, "order")))
	}
	return list
}

func (s SavedDedupCrash) heading() string { return "Dedup: crashes at every step" }

func (s SavedDedupCrash) facts() []string {
	return []string{fmt.Sprintf("ttl %d ticks, lease %d ticks", s.Parameters.TTL, s.Parameters.Lease), s.Basis}
}

func (s SavedDedupCrash) summary() []string {
	var list []string
	for _, p := range s.Policies {
		list = append(list, fmt.Sprintf("dedup, %s: of %s %d once, %d lost, %d duplicate, %d stuck", p.Name, Plural(int64(p.Runs), "run"), p.Once, p.Lost, p.Duplicate, p.Stuck))
	}
	return list
}

func (s SavedDedupDemo) heading() string { return "Dedup: an e-mail consumer with two tiers" }

func (s SavedDedupDemo) facts() []string {
	return []string{fmt.Sprintf("ttl %d ticks", s.Parameters.TTL), s.Basis}
}

// summary says nothing: an example has no result.
func (s SavedDedupDemo) summary() []string { return []string{} }

// inSummaryNamed are the results whose lines name their file where a document holds
// several of them.
func (s SavedDedupSize) inSummaryNamed()       {}
func (s SavedDedupSimulation) inSummaryNamed() {}
func (s SavedDedupRace) inSummaryNamed()       {}
func (s SavedDedupCrash) inSummaryNamed()      {}
