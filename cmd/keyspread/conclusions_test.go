package main

import (
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/benchfile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/comparecmd"
)

// The results page words its conclusions from the figures, so -update would quietly let a conclusion turn into its
// opposite. These tests state what we claim. If one fails, the code has become worse, or the claim must change.

func TestConclusionsOfTheResultsPage(t *testing.T) {
	t.Parallel()
	recorded := readText(t, resultsDirectory+"bench.txt")
	checkStrategyConclusions(t, recorded) // TestResultsPage checks a fresh simulation too.
	checkDedupConclusions(t, recorded)
}

// mediansIn returns a function that gives the median of a benchmark's metric.
func mediansIn(t *testing.T, output string) func(name, unit string) float64 {
	runs := map[[2]string][]float64{}
	for _, r := range readResults(t, output) {
		for _, v := range r.Values {
			key := [2]string{nameOf(r), v.Unit}
			runs[key] = append(runs[key], v.Value)
		}
	}
	return func(name, unit string) float64 {
		t.Helper()
		assert.Assert(t, runs[[2]string{name, unit}] != nil, "%s reports no %s", name, unit)
		return benchfile.Median(runs[[2]string{name, unit}])
	}
}

// checkStated requires that the conclusions are so many, and that each contains its phrase.
func checkStated(t *testing.T, conclusions []string, phrases ...string) {
	t.Helper()
	assert.Assert(t, is.Len(conclusions, len(phrases)))
	for i, phrase := range phrases {
		assert.Check(t, is.Contains(conclusions[i], phrase))
	}
}

func checkStrategyConclusions(t *testing.T, output string) {
	d, err := comparecmd.Page(strings.NewReader(output), "the output")
	assert.NilError(t, err)
	section := sectionOf(t, d, "Strategy")
	checkStated(t, append([]string{d.Summary[0], section.Charts[0].Title}, section.Notes...),
		"exceeds the 80% target on 8 of 10 workloads",
		"On 5 of 10 workloads, the target cannot be met without ordering loss. On 2 more, even that is not enough",
		"On zipf, zipf-96, hot-user and tenants, the same keys are hot all the time. These strategies always meet the target there: salted-chosen (",
		"On moving and wikipedia, the hot keys change. These strategies always meet the target there: overflow (",
		"On wikipedia, some strategies were given the hot keys in advance",
		"the whole group delays no other key with isolated or isolated-topic, ",
		"from 12 to 18 partitions, jump moves 33% of the keys, and key hashing moves 67%",
		"no other tenant with quota, dedicated or per-tenant",
	)
	assert.Check(t, strings.Contains(strings.Join(section.Notes, " "), "With quota, the excess is held back at the producers."))

	median := mediansIn(t, output)
	figure := func(workload, strategy, unit string) float64 {
		return median("Strategy/workload="+workload+"/strategy="+strategy, unit)
	}
	within := func(workload, strategy string) bool {
		return figure(workload, strategy, "utilisation") <= metrics.UtilisationLimit
	}
	for _, w := range []string{"zipf", "zipf-96", "hot-user", "moving", "tenants", "wikipedia"} {
		assert.Check(t, !within(w, "key-hash"), w)
		assert.Check(t, within(w, "bound") == (w == "zipf"), w)
		assert.Check(t, within(w, "overflow") && figure(w, "overflow", "split-share") < 0.5, w)
		assert.Check(t, within(w, "w-choices") && figure(w, "w-choices", "split-share") > 0.99, w)
	}
	for _, w := range []string{"zipf", "zipf-96", "hot-user", "tenants", "wikipedia"} {
		assert.Check(t, within(w, "salted-chosen") && figure(w, "salted-chosen", "split-share") < 0.5, w)
	}
	// By an independent calculation, the morning's list gives about 123% in the afternoon.
	assert.Check(t, scalar.EqualWithinAbs(figure("wikipedia", "salted-chosen", "backtest-utilisation"), 1.23, 0.05))
	// Two choices halve the largest key at best, which is not enough among many partitions.
	assert.Check(t, figure("zipf-96", "two-choices", "utilisation") >= figure("zipf-96", "bound", "utilisation")/2)
	for _, w := range []string{"zipf", "zipf-96", "hot-user", "tenants", "flood"} {
		for _, isolation := range []string{"isolated", "isolated-topic"} {
			assert.Check(t, figure(w, isolation, "delayed-key-share") == 0, "%s on %s", isolation, w)
			assert.Check(t, figure(w, isolation, "other-utilisation") <= metrics.UtilisationLimit, "%s on %s", isolation, w)
		}
	}
	// Under key hashing, the bot shares one of 12 partitions. The strategies that balance best take it to all of them.
	assert.Check(t, scalar.EqualWithinAbs(figure("flood", "key-hash", "delayed-key-share"), 1.0/12, 0.01))
	for _, spreading := range []string{"salted-chosen", "overflow"} {
		assert.Check(t, figure("flood", spreading, "delayed-key-share") == 1, spreading)
	}
	// From 12 to 18 partitions, a third of the keys must move, and a remainder keeps only a third in place.
	assert.Check(t, figure("growth", "jump", "keys-moved-share") < 0.34)
	assert.Check(t, figure("growth", "key-hash", "keys-moved-share") > 0.66)
	assert.Check(t, figure("noisy", "key-hash", "delayed-tenants") == 99)
	assert.Check(t, figure("noisy", "fair-queue", "delayed-tenants") == 99, "a lasting overload fills the buffer")
	assert.Check(t, within("noisy", "quota"), "the quota brings the overloaded consumers to the limit")
	for _, protection := range []string{"quota", "dedicated", "per-tenant"} {
		assert.Check(t, figure("noisy", protection, "delayed-tenants") == 0, protection)
	}
}

func checkDedupConclusions(t *testing.T, output string) {
	d, err := comparecmd.Page(strings.NewReader(output), "the output")
	assert.NilError(t, err)
	section := sectionOf(t, d, "Dedup")
	checkStated(t, append(section.Summary, section.Notes...),
		"With up to 16 consumer threads, deduplication reaches", "They bring no clear gain in bbolt or memory",
		"With memory in front, bbolt", "With memory in front, postgres", "With redis in front, postgres handles 0.",
		"Without the sync to disk, redis", "as fast in bbolt, postgres, redis",
	)

	median := mediansIn(t, output)
	rate := func(store, callers string) float64 {
		return median("Dedup/store="+store+"/callers="+callers, "records/s")
	}
	seconds := func(store, claims string) float64 { return median("Dedup/store="+store+"/claims="+claims, "sec/op") }
	for _, store := range []string{"bbolt", "redis", "postgres"} {
		assert.Check(t, rate("memory", "1") > 100*rate(store, "1"), store)
		assert.Check(t, rate(store, "1") < 0.8/seconds(store, "new"), "%s: a record is a claim and a second write", store)
		assert.Check(t, (rate(store, "16") > 2*rate(store, "1")) == (store != "bbolt"), store)
		assert.Check(t, seconds(store, "new") > 2*seconds(store, "batch"), store)
	}
	for tiers, store := range map[string]string{"memory-bbolt": "bbolt", "memory-postgres": "postgres", "redis-postgres": "postgres"} {
		assert.Check(t, seconds(store, "redelivered") > 2*seconds("two-tier-"+tiers, "redelivered"), tiers)
		assert.Check(t, rate("two-tier-"+tiers, "1") < 1.5*rate(store, "1"), tiers)
	}
	// The guide "consume" says that Redis costs the mailer about a quarter of its rate.
	for _, callers := range []string{"1", "16"} {
		assert.Check(t, scalar.EqualWithinAbs(rate("two-tier-redis-postgres", callers)/rate("postgres", callers), 0.75, 0.1))
	}
	assert.Check(t, rate("redis-no-fsync", "1") > 2*rate("redis", "1"))
}
