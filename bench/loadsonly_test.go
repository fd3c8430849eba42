package bench

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition/assignor"
)

func TestLoadsOnlyGivesTheSameLoads(t *testing.T) {
	testmode.RaceNightly(t)
	var records []traffic.Record
	for i := range 3000 {
		key := fmt.Sprint("user-", i*i%97)
		if i/300 == 4 && i%2 == 0 {
			key = "import"
		}
		records = append(records, traffic.Record{Key: []byte(key), Time: time.UnixMilli(int64(5 * i))})
	}
	trace, err := traffic.FromRecords(slices.Values(records))
	assert.NilError(t, err)

	for name, c := range map[string]struct {
		change    func(*Experiment)
		simulated bool // even for key hashing
	}{
		"generated keys": {change: func(*Experiment) {}},
		"a replay":       {change: func(e *Experiment) { e.Traffic, e.Peak = trace, time.Second }},
		"threads":        {change: func(e *Experiment) { e.Kafka, e.Group.Threads = nil, 3 }},
		"sticky":         {change: func(e *Experiment) { e.Kafka, e.Group.Consumers, e.Group.Assignor = nil, 3, assignor.CooperativeSticky }},
		"small fetches":  {func(e *Experiment) { e.Kafka.PartitionFetchBytes, e.Group.Service.Rate, e.Traffic.Rate = 1, 2000, 800 }, true},
		"slow polls":     {func(e *Experiment) { e.Kafka.MaxPollInterval = int64(6 * time.Second) }, true},
		"a slow member": {func(e *Experiment) {
			e.Group.Speeds = []sim.SpeedChange{{Member: 1, At: int64(time.Second), Factor: 0.5}}
		}, true},
	} {
		t.Run(name, func(t *testing.T) {
			e := healthy(&strategy.KeyHash{}, &strategy.Salted{}, &strategy.Isolated{}, &strategy.Overflow{})
			e.Traffic.Users.Top = 0.3
			c.change(e)
			runner := Runner{MaxKeySets: 11, MaxTimings: 5}
			want, err := runner.Run(t.Context(), e)
			assert.NilError(t, err)
			runner.LoadsOnly = true
			got, err := runner.Run(t.Context(), e)
			assert.NilError(t, err)
			loads := func(r *Result) []any {
				ends := cmp.Or(r.Intervals["utilisation"], [2]float64{r.Utilisation, r.Utilisation}) // One timing has no range.
				return []any{r.Utilisation, ends, r.SplitShare, r.Bound, fmt.Sprint(r.ConsumerLoads)}
			}
			for i := range want {
				assert.DeepEqual(t, loads(got[i]), loads(want[i]))
			}
			assert.Equal(t, got[0].Records > 0, c.simulated)
			assert.Equal(t, got[3].Records, want[3].Records, "only records show what overflow does")
		})
	}
}

func TestLargeBacklogsRunInTurn(t *testing.T) {
	for rate, want := range map[float64]int{300: 6, 1000: 3, 9000: 1} { // The group processes 400 records/s.
		e := healthy(slices.Repeat([]strategy.Strategy{&strategy.KeyHash{}}, 6)...)
		e.Traffic.Rate, e.Traffic.Duration = rate, 1000*time.Second
		specs := Runner{MaxTimings: 1}.batches([]*Experiment{e})[0].specs
		stream, err := openStream(specs[0].Experiment, 1, 4)
		assert.NilError(t, err)
		assert.Equal(t, withinBacklog(specs, stream), want, "at %g/s", rate)
	}
}
