package plan

import (
	"math"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition/assignor"
)

// One sum of n exponential times in a billion exceeds so many times the mean of one: 20.7 for n = 1, 23.9 for 2, 31.5 for
// 5, 41.7 for 10, 59.3 for 20, 105 for 50, 172 for 100, 297 for 200 and 646 for 500. Java allows 300 s.
func TestLargestSafePoll(t *testing.T) {
	for seconds, want := range map[float64]int64{0.46: 500, 0.47: 200, 1.1: 100, 2: 50, 3: 20, 6: 10, 8: 5, 10: 2, 14: 1} {
		p := withRates(t, Demand{ConsumerRate: 1 / seconds}, 1)
		k := polls{p.model}.kafka(keyHash(1))
		assert.DeepEqual(t, []int64{k.MaxPollRecords, k.MaxPollInterval}, []int64{want, 300e9})
		assert.Check(t, polls{p.model}.safePoll(setup(1, 1, 2)) == nil)
	}
	p := withRates(t, Demand{ConsumerRate: 1.0 / 30, Assignor: assignor.Uniform}, 1)
	assert.Check(t, scalar.EqualWithinRel(polls{p.model}.longestPoll(1), 30*math.Log(1e9), 1e-6))
	k := polls{p.model}.kafka(keyHash(1))
	assert.Check(t, k.MaxPollInterval == 900e9 && k.Protocol == sim.ServerSide)
	want := finding.Finding{Code: finding.PollTooSlow, Subject: "java", Value: 500 * 30, Limit: 300, Count: 1, Duration: 900 * time.Second}
	assert.DeepEqual(t, polls{p.model}.pollFinding(keyHash(1), polls{p.model}.safePoll(keyHash(1))), want, rounding)

	p = withRates(t, Demand{ConsumerRate: 1}, 1)
	want = finding.Finding{Code: finding.PollTooSlow, Subject: "java", Variant: finding.ShareConsumer, Count: 2}
	assert.DeepEqual(t, polls{p.model}.pollFinding(shareGroup(1, 2), polls{p.model}.safePoll(shareGroup(1, 2))), want, rounding)
	assert.Equal(t, polls{withRates(t, Demand{ConsumerClient: "librdkafka"}, 1).model}.kafka(keyHash(1)).MaxPollRecords, int64(500))
}

// One exponential time in a billion exceeds its mean by a factor of ln 10⁹, which is 20.7.
func TestLocksOutlastSlowRecords(t *testing.T) {
	for seconds, want := range map[float64]int64{1: 0, 2: 60_000, 10: 210_000, 600: 3_600_000} {
		p := withRates(t, Demand{ConsumerRate: 1 / seconds}, 1)
		assert.Equal(t, polls{p.model}.safePoll(shareGroup(1, 2)).LockMS, want)
		assert.Equal(t, polls{p.model}.kafka(shareGroup(1, 2)).LockDuration, max(want, 30_000)*1e6)
		assert.Equal(t, polls{p.model}.safePoll(keyHash(1)).LockMS, int64(0))
	}
}

func TestPollOfLargeRecords(t *testing.T) {
	p := plannerOf(t, Demand{By: placement.Bytes, PeakRate: 1000, ConsumerRate: 1000}, withLargeRecords(t))
	for limit, want := range map[int64]float64{500: 500, 10_000: 7490} { // 50 MiB / 7,000 bytes
		records, seconds := polls{p.model}.fullPoll(limit)
		assert.DeepEqual(t, []float64{records, seconds}, []float64{want, 7}, rounding)
	}
}
