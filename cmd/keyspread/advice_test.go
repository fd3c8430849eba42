package main

import (
	"fmt"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
)

// This file writes the advice of bench/results/README.md. Each piece of advice stands beside the assertions that make it
// true, so -update can change its figures, but fails if the advice itself has become wrong.

// A simulatedRun has the figures of one strategy on one workload. Loads are against capacity, and shares are from 0 to 1.
type simulatedRun struct {
	load, orderingLoss, churn, delayedKeys float64
	figure                                 func(unit string) float64 // for the units that only some results have
}

func (r simulatedRun) meetsTarget() bool { return r.load <= metrics.UtilisationLimit }

func loadText(load float64) string { return units.FormatUtilisation(load, metrics.UtilisationLimit) }

// An adviser writes the table of strategies from the output of BenchmarkStrategy.
type adviser struct {
	t      *testing.T
	median func(name, unit string) float64
}

func (a adviser) run(workload, strategy string) simulatedRun {
	figure := func(unit string) float64 { return a.median("Strategy/workload="+workload+"/strategy="+strategy, unit) }
	return simulatedRun{figure("utilisation"), figure("split-share"), figure("records-moved-share"), figure("delayed-key-share"), figure}
}

// change gives the load of the busiest consumer with key hashing, which must need help, and with a strategy that helps.
func (a adviser) change(workload string, load float64) string {
	hashing := a.run(workload, "key-hash")
	assert.Check(a.t, !hashing.meetsTarget(), "key hashing is enough on %s", workload)
	assert.Check(a.t, load <= metrics.UtilisationLimit, "the advice for %s leaves a consumer at %s", workload, loadText(load))
	return loadText(hashing.load) + " → " + loadText(load)
}

func tableRow(cells ...string) string { return "| " + strings.Join(cells, " | ") + " |\n" }

func strategyAdvice(t *testing.T, output string) string {
	a := adviser{t, mediansIn(t, output)}
	return tableRow("Your situation", "What to do", "Busiest consumer (simulated)", "What it costs", "What you must deploy") +
		"|---|---|---|---|---|\n" +
		a.hashing() + a.threads() + a.salting() + a.isolation() + a.overflow() + a.quota() + "\n" + a.whatDoesNotHelp()
}

func (a adviser) hashing() string {
	r := a.run("even", "key-hash")
	assert.Check(a.t, r.meetsTarget() && r.orderingLoss == 0, "key hashing: %+v", r)
	return tableRow("No key is hot.", "**Keep key hashing**, which is Kafka's default.", loadText(r.load), "Nothing.", "Nothing.")
}

func (a adviser) threads() string {
	r := a.run("zipf", "threads")
	assert.Check(a.t, r.orderingLoss == 0 && r.churn == 0, "threads: %+v", r)
	return tableRow("Some keys are busy, but one thread can keep up with each.", "**Add threads to the consumers.**",
		a.change("zipf", r.load)+" for the thread with the largest key",
		fmt.Sprintf("Each consumer needs the cores and connections for %g threads. Every key stays in order.", r.figure("threads")),
		"A consumer that processes different keys in parallel.")
}

func (a adviser) salting() string {
	r := a.run("hot-user", "salted-chosen")
	hotShare := a.median("Strategy/workload=hot-user/strategy=bound", "split-share")
	assert.Check(a.t, scalar.EqualWithinRel(r.orderingLoss, hotShare, 0.01), "salting splits further keys: %+v", r)
	return tableRow("One key is too much for one thread, and its order does not matter.",
		"**Salt the hot key:** add suffixes that spread it over lightly loaded partitions.", a.change("hot-user", r.load),
		fmt.Sprintf("That key loses its order. In this example, it sends %s of the records.", units.FormatPercent(r.orderingLoss)),
		"Producers that know the hot keys, and add the suffixes.")
}

func (a adviser) isolation() string {
	r, hashing := a.run("hot-user", "isolated-topic"), a.run("hot-user", "key-hash")
	assert.Check(a.t, r.orderingLoss == 0 && r.delayedKeys == 0 && r.load > 1, "isolation: %+v", r)
	added := int(r.figure("consumers") - hashing.figure("consumers"))
	return tableRow("One key is too much for one thread, and it must stay in order.", "**Isolate the hot key** in a new topic.",
		fmt.Sprintf("%s in the old topic, but %s in the new one", a.change("hot-user", r.figure("other-utilisation")), loadText(r.load)),
		"No other key waits, but the hot key still falls behind. Only faster processing or a finer key cures that.",
		fmt.Sprintf("A new topic, %s, and producers that know the hot keys.", units.Plural(added, "more consumer")))
}

func (a adviser) overflow() string {
	r := a.run("moving", "overflow")
	assert.Check(a.t, r.figure(metrics.SplitsAnyKeyUnit) == 1 && r.orderingLoss < 0.5, "overflow: %+v", r)
	return tableRow("The hot keys keep changing, and some reordering is acceptable.",
		"**Divert excess load** from a busy partition to others (overflow).", a.change("moving", r.load),
		fmt.Sprintf("Any key can lose its order. In this example, %s of the records lose their order guarantee.", units.FormatPercent(r.orderingLoss)),
		"The partitioner of keyspread in every producer (Java or franz-go).")
}

func (a adviser) quota() string {
	r := a.run("noisy", "quota")
	assert.Check(a.t, r.orderingLoss == 0 && r.figure("delayed-tenants") == 0 && r.delayedKeys > 0, "quota: %+v", r)
	return tableRow("One tenant overloads all consumers.", "**Limit each tenant with a quota.**", a.change("noisy", r.load),
		"That tenant's excess waits in the producers, and is refused if the surge lasts. No other tenant is delayed.",
		"A rate limiter in every producer, because Kafka's own quotas know only users and client IDs.")
}

// whatDoesNotHelp returns a list of the strategies that a reader might try for one hot key.
func (a adviser) whatDoesNotHelp() string {
	threads, roundRobin := a.run("hot-user", "threads"), a.run("hot-user", "round-robin")
	assert.Check(a.t, threads.load > 1, "threads: %+v", threads)
	assert.Check(a.t, roundRobin.meetsTarget() && roundRobin.orderingLoss == 1, "round-robin: %+v", roundRobin)
	assert.Check(a.t, scalar.EqualWithinAbs(roundRobin.load, a.run("hot-user", "salted-chosen").load, 0.01), "round-robin beats salting")
	return fmt.Sprintf("- **Threads cannot help one key that is too hot,** because its records must be processed one at a time. "+
		"With %g threads in each consumer, the hot key of these examples still needs %s of its thread.\n"+
		"- **Round-robin gives up the order of every key.** With that hot key, it reaches %s, which is no better than salting one key. "+
		"It suits only a topic in which no key needs its order.\n",
		threads.figure("threads"), loadText(threads.load), loadText(roundRobin.load))
}

// storeAdvice writes the table of dedup stores from the output of BenchmarkDedup.
func storeAdvice(t *testing.T, output string) string {
	median := mediansIn(t, output)
	table := tableRow("Suits a peak of", "Store", "Limit with 1 thread (measured)", "Limit with 16 threads on one store (measured)", "What it costs") +
		"|---|---|--:|--:|---|\n"
	const shared, local = "Up to %s records/s for the group", "Up to %s records/s for each consumer"
	slower := map[string]float64{} // the limit of the previous store, by scope
	for _, s := range []struct{ store, scope, name, cost string }{
		{"postgres", shared, "**Postgres**", "It needs a connection for each thread."},
		{"redis", shared, "**Redis**, which syncs each write to disk", "All IDs must fit in its memory."},
		{"redis-no-fsync", shared, "**Redis** without persistence", "Duplicates get through after a crash of Redis, which loses the IDs."},
		{"bbolt", local, "**bbolt**, a file beside the consumer", "Duplicates get through when a rebalance moves a partition, because its IDs stay behind."},
		{"memory", local, "**The consumer's memory**", "Duplicates get through after a restart or a rebalance."},
	} {
		one := median("Dedup/store="+s.store+"/callers=1", "records/s")
		sixteen := median("Dedup/store="+s.store+"/callers=16", "records/s")
		limit := max(one, sixteen)
		assert.Check(t, limit > slower[s.scope], "%s costs more than the store before it, and is not faster", s.store)
		slower[s.scope] = limit
		peak := fmt.Sprintf(s.scope, roughNumber(metrics.UtilisationLimit*limit))
		table += tableRow(peak, s.name, roughNumber(one)+" records/s", roughNumber(sixteen)+" records/s", s.cost)
	}
	return table
}

// roughNumber has two digits, because measured rates are no more exact.
func roughNumber(x float64) string { return units.FormatNumber(units.Round(x, 2)) }

// checkGalleryFindings requires that the charts of the gallery state the findings that the results page draws its lessons
// from. TestGallery keeps those charts current.
func checkGalleryFindings(t *testing.T) {
	for name, finding := range map[string]string{
		"skew":       "With key hashing, overload starts when the largest key sends",
		"partitions": "More partitions alone are not enough",
		"salts":      "of the records lose their order guarantee",
	} {
		assert.Check(t, is.Contains(titleOf(t, "../../reports/gallery/"+name+".svg"), finding))
	}
}
