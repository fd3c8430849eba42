package consumer

import (
	"testing"
	"testing/synctest"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A quiet partition stays in one block for many TTLs, and skips a record now and then.
func TestFlagOutlastsEachKeylessRecord(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		lifetimes := dedup.Lifetimes{Lease: time.Minute, TTL: time.Hour}
		store, err := dedup.NewReference(lifetimes)
		assert.NilError(t, err)
		w := &worker{
			consumer: &consumer{Config: Config{Handler: Handler{store: store, lifetimes: lifetimes}}},
			job:      &job{assignment: &assignment{work: t.Context()}},
		}
		nextOwnerSeesIt := func() bool {
			flagged, err := w.wasFlagged(&task{block: new(block)})
			assert.NilError(t, err)
			return flagged
		}
		assert.Assert(t, !nextOwnerSeesIt())
		skipped := &task{block: new(block)}
		for range 100 {
			assert.NilError(t, w.flag(skipped))
			time.Sleep(lifetimes.TTL/2 - time.Minute)
			assert.Assert(t, nextOwnerSeesIt())
		}
		time.Sleep(lifetimes.TTL)
		assert.Assert(t, !nextOwnerSeesIt())
	})
}
