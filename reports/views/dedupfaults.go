package views

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/study/dedupsim"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
)

// DedupCrash shows what happens to a message when its consumer crashes, under each claim policy.
func DedupCrash(r *dedupsim.CrashResult) *reports.Document {
	var csv reports.Table
	d := &reports.Document{
		Title: "Consumer crashes", Result: r, Rows: csv.Each, Details: slices.Concat(r.Warnings, r.Advice),
		Basis: fmt.Sprintf("Simulated: one message, %s, a TTL of %s, a lease of %s.",
			units.Plural(r.Policies[0].Runs, "crash case"),
			units.Plural(r.Parameters.TTL, "tick"), units.Plural(r.Parameters.Lease, "tick")),
	}
	policies, failures := d.Table(""), d.VerboseTable("Cases in which the message is not applied exactly once")
	var safe []string
	for _, p := range append(slices.Clone(r.Policies), r.LongLease) {
		if p.Runs == 0 {
			continue
		}
		if p.Once == p.Runs {
			safe = append(safe, p.Name)
		}
		policies.Add(text("policy", p.Name), count("once", p.Once), count("lost", p.Lost),
			count("duplicated", p.Duplicate), count("stuck", p.Stuck), text("rule", p.Rule))
		for _, c := range p.Cells {
			ticks := list(c.Redeliveries, len(c.Redeliveries))
			csv.Add(text("policy", p.Name), text("crashAt", c.CrashAt), text("redeliveries", ticks),
				boolean("hotLost", c.HotLost),
				text("verdict", c.Verdict), count("applied", c.Applied), count("ackedAt", c.AckedAt))
			if c.Verdict != "once" {
				failures.Add(text("policy", p.Name), text("crash", c.CrashAt), text("redelivered at tick", ticks),
					boolean("hot tier lost", c.HotLost), text("outcome", c.Verdict))
			}
		}
	}
	d.Summarize("Policies that apply the message exactly once after every crash: %s.", cmp.Or(list(safe, 5), "none"))
	d.Note("The columns count the crash cases by how often the message is applied.")
	d.Note("A stuck message is still waiting for the crashed consumer's lease to expire.")
	stores := d.VerboseTable("Failures that each store survives")
	for _, c := range r.Choices {
		for _, s := range c.Survives {
			stores.Add(text("store", c.Store), text("failure", s.Failure), text("survives", s.Answer))
		}
		d.Explain("%s. Use: %s Latency: %s Expiry: %s Best policy: %s.", c.Store, sentence(c.UseWhen), sentence(c.Latency),
			sentence(c.Expiry), c.Policy)
	}
	return d
}

// DedupRace shows how often concurrent consumers of one message apply it more than once.
func DedupRace(r *dedupsim.RaceResult) *reports.Document {
	var csv reports.Table
	d := &reports.Document{
		Title: "Concurrent consumers", Result: r, Rows: csv.Each, Notes: r.Advice, Details: slices.Clone(r.Warnings),
		Basis: fmt.Sprintf("Simulated: all interleavings of %s that received the same message.",
			units.Plural(r.Parameters.Consumers, "consumer")),
	}
	worst := slices.MaxFunc(r.Protocols, func(a, b dedupsim.RaceProtocol) int { return cmp.Compare(a.Failing, b.Failing) })
	d.Summarize("With %s, the message is applied more than once in %s of %s.", worst.Name,
		units.FormatCount(worst.Failing), units.Plural(worst.Interleavings, "interleaving"))
	t := d.Table("")
	for _, p := range r.Protocols {
		t.Add(text("protocol", p.Name), count("interleavings", p.Interleavings), count("failures", p.Failing),
			share("share", p.FailingShare), count("failures in a single-threaded test", p.SequentialFailing))
		row := reports.Row{
			text("protocol", p.Name), count("orders", p.Interleavings), count("fail", p.Failing), share("share", p.FailingShare),
		}
		for i, n := range p.AppliedTimes {
			row = append(row, count(fmt.Sprintf("applied%d", i+1), n))
		}
		csv.Add(append(row, count("sequential", p.Sequential), count("sequentialFailing", p.SequentialFailing))...)
		d.Explain("%s: %s.", p.Name, strings.Join(p.Steps, "; "))
		if p.Example != nil {
			example := d.VerboseTable(p.Name + ": a failing interleaving")
			for i, step := range p.Example.Steps {
				example.Add(count("step", i+1), text("action", step))
			}
		}
	}
	return d
}

// DedupDemo lists the calls of an e-mail consumer to a two-tier store.
func DedupDemo(r *dedupsim.DemoResult) *reports.Document {
	var csv reports.Table
	d := &reports.Document{
		Title: "Two-tier dedup example", Result: r, Rows: csv.Each, Warnings: r.Warnings, Details: slices.Clone(r.Advice),
		Basis: fmt.Sprintf("Simulated: the hot tier has a TTL of %s.", units.Plural(r.Parameters.TTL, "tick")),
	}
	d.Summarize("The consumer sends %s in these %s.",
		units.Plural(len(r.Sections[len(r.Sections)-1].SendLog), "e-mail"), units.Plural(len(r.Sections), "case"))
	t := d.Table("")
	for i, s := range r.Sections {
		for _, line := range s.Lines {
			t.Add(count("case", i+1), text("call", line.Call), text("result", line.Answer))
			csv.Add(count("section", i+1), count("tick", s.Tick), text("call", line.Call), text("answer", line.Answer))
		}
		d.Note("Case %d, at tick %d: %s", i+1, s.Tick, join(" ", sentence(s.Title), sentence(s.Why)))
	}
	return d
}
