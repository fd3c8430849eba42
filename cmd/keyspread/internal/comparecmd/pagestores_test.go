package comparecmd

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"
)

// storeRuns returns the runs of a benchmark of stores, for triples of a store, a case and microseconds. A case is a
// number of callers, or a kind of claim.
func storeRuns(triples string) (output string) {
	for triple := range slices.Chunk(strings.Fields(triples), 3) {
		parameter, unit := "claims", "claims/s"
		if _, err := strconv.Atoi(triple[1]); err == nil {
			parameter, unit = "callers", "records/s"
		}
		micros, _ := strconv.ParseFloat(triple[2], 64)
		output += fmt.Sprintf("BenchmarkDedup/store=%s/%s=%s 99999 %g ns/op %g %s\n",
			triple[0], parameter, triple[1], 1000*micros, 1e6/micros, unit)
	}
	return output
}

func TestAStoreIsFasterOnlyIfEveryRunShowsIt(t *testing.T) {
	const runs = "disk 1 1000  disk 16 250  disk 16 250  disk new 900  disk batch 100  disk batch 100"
	const first = "With up to 16 consumer threads, deduplication reaches 4,000 records/s with disk."
	assert.DeepEqual(t, conclusionsOf(t, storeRuns(runs)), []string{
		first, "16 threads handle more records than one thread in disk (4 times).",
		"Batches make a new claim 9 times as fast in disk. Each record still needs its own completion.",
	})
	assert.DeepEqual(t, conclusionsOf(t, storeRuns(runs+" disk 16 1100  disk batch 950")),
		[]string{first, "16 threads bring no clear gain over one thread in disk."})
}

func TestWhenATierPays(t *testing.T) {
	runs := func(record, redelivery float64) string {
		return storeRuns(fmt.Sprint("sql 1 1000  sql 16 500  sql redelivered 300 ",
			" two-tier-kv-sql 1 ", record, " two-tier-kv-sql 16 ", record/2, " two-tier-kv-sql redelivered ", redelivery))
	}
	const withoutShare = "as fast. That tier pays only where many records are recent redeliveries."
	for _, c := range []struct{ output, ending string }{
		// With 60% of redeliveries, the mean record takes 580 µs either way.
		{runs(1300, 100), "pays once about 60% of the records are redeliveries."},
		// On four cores, the time of a claim is not its latency.
		{strings.ReplaceAll(runs(1300, 100), " 99999 ", "-4 99999 "), withoutShare},
		{runs(1300, 1), withoutShare},
		{runs(950, 100), withoutShare},
		{runs(400, 100), "2.5 times as many records, and answers a redelivery 3 times as fast."},
		{runs(1300, 200), "With kv in front, sql handles 0.77 times as many records."},
	} {
		finding := conclusionsOf(t, c.output)[2]
		assert.Check(t, strings.HasSuffix(finding, c.ending), "%q, want the ending %q", finding, c.ending)
	}
}

func TestOnlyWholeRecordsGiveARate(t *testing.T) {
	own := strings.ReplaceAll(storeRuns("x 1 1000  x 16 2000"), "Dedup/store=x", "Mine")
	assert.Equal(t, conclusionsOf(t, own)[0], "With up to 16 consumer threads, deduplication reaches 1,000 records/s with Mine.")
	for _, output := range []string{
		storeRuns("sql new 900  sql batch 100"), storeRuns("sql 1 900"), strings.ReplaceAll(own, "records/s", "calls/s"),
		strings.ReplaceAll(own, " 99999 ", " 1 "),
	} {
		assert.Check(t, is.Contains(conclusionsOf(t, output)[0], "An operation takes"))
	}
}

// Both stores are faster with 16 threads, so the slowest point is not the best rate of any store.
func TestTheTitleOfTheStoresSpansItsChart(t *testing.T) {
	chart := showBenchmarks(t, storeRuns("disk 1 1000  disk 16 250  kv 1 500  kv 16 50")).AllCharts()[0]
	var rates []float64
	for _, dot := range chart.Dots {
		rates = append(rates, dot.Value)
	}
	assert.DeepEqual(t, rates, []float64{1000, 2000, 4000, 20_000})
	assert.Check(t, is.Contains(chart.Title, "handle 1,000 to 20,000 records/s"))
}
