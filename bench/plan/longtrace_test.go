package plan

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// The router can move a large key, but not many small ones that meet on a partition. An excerpt has only the former bursts.
func TestOverflowGrowthHoldsForTheWholeTrace(t *testing.T) {
	testmode.SkipUnlessLong(t)
	const partitions, rate, minutes = 12, 20, 200
	topic := partition.Topic{Partitions: partitions}.WithDefaults()
	var neighbours []string
	for i := 0; len(neighbours) < 400; i++ {
		if key := fmt.Sprint("small-", i); topic.Client.Place([]byte(key), partitions) == 0 {
			neighbours = append(neighbours, key)
		}
	}
	random := rand.New(rand.NewPCG(1, 1))
	trace, err := traffic.FromRecords(func(yield func(traffic.Record) bool) {
		for i := range rate * 60 * minutes {
			key := fmt.Sprint("user-", random.IntN(5000))
			if minute := i / rate / 60; minute == 55 && i%4 == 0 {
				key = neighbours[random.IntN(len(neighbours))]
			} else if minute%20 == 5 && i%2 == 0 {
				key = fmt.Sprint("import-", minute)
			}
			yield(traffic.Record{Key: []byte(key), Time: time.UnixMilli(int64(1000 * i / rate))})
		}
	})
	assert.NilError(t, err)
	m, err := newModel(keyload.AsStated, trace, topic, Demand{Partitions: partitions, ConsumerRate: 30, AllowReorder: true})
	assert.NilError(t, err)
	assert.Assert(t, m.excerpt() != nil)
	a := m.withOverflow(keyHash(partitions))
	searchIn := func(m model) float64 {
		return highestWith(1, 14, func(growth float64) bool { return m.overflowFullness(a, growth) <= 1 })
	}
	want := searchIn(m)
	assert.Assert(t, searchIn(m.withEstimate(m.excerpt(), *m.demand)) > 1.5*want, "the excerpt must be misleading")
	got := m.overflowGrowth(a, 1, 14)
	assert.Assert(t, scalar.EqualWithinRel(got, want, 1e-9), "got %g, want %g", got, want)
}
