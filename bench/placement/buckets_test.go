package placement_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// One site sends everything, so each bucket is on one partition. Bucket 70 has twice the records of the others.
func TestTimeBucketIsJudgedInItsWorstPeriod(t *testing.T) {
	spread := func(bucket time.Duration, traced bool) *placement.Balance {
		var records []traffic.Record
		for i := range 600 {
			records = append(records, traffic.Record{Key: fmt.Append(nil, "site-", i), Time: time.Unix(0, int64(i)*int64(bucket))})
		}
		sites, err := traffic.FromRecords(slices.Values(append(records, records[70])))
		assert.NilError(t, err)
		sites.KeyBucket = bucket
		if !traced {
			sites.Trace = nil
		}
		b, err := placement.Spread(t.Context(), sites, partition.Topic{Partitions: 4}, placement.Options{})
		assert.NilError(t, err)
		return b
	}
	hours := spread(time.Hour, true)
	assert.Equal(t, *hours.Imbalance, 4.0)
	assert.DeepEqual(t, hours.WorstBucket, &placement.Period{Start: time.Unix(70*3600, 0), Seconds: 3600})
	assert.Check(t, finding.Has(hours.Findings, finding.TimeBucket) && !finding.Blocked(hours.Findings))

	seconds := spread(time.Second, true)
	assert.Equal(t, seconds.Keys, 60)
	assert.Check(t, !finding.Has(seconds.Findings, finding.TimeBucket))

	assert.Check(t, spread(time.Hour, false).Verdict == nil)
}
