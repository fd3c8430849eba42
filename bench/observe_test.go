package bench_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp/cmpopts"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/strategy/strategytest"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// wikipediaForms returns experiments for a real trace with bursts: replayed, scaled with its bursts, and as counts alone.
// A quick run has only the second form.
func wikipediaForms(t *testing.T) map[string]*bench.Experiment {
	workloads := strategytest.Workloads()
	i := slices.IndexFunc(workloads, func(w strategytest.Workload) bool { return w.Name == "wikipedia" })
	assert.Assert(t, i >= 0)
	keys, trace := workloads[i].Traffic.Keys, workloads[i].Traffic.Trace
	experiment := func(t *traffic.Traffic, consumerRate float64) *bench.Experiment {
		group := bench.Group{Service: sim.Service{Rate: consumerRate}}
		return &bench.Experiment{Traffic: t, Topic: partition.Topic{Partitions: 12}, Group: group}
	}
	forms := map[string]*bench.Experiment{
		"replayed": experiment(&traffic.Traffic{Keys: keys, Trace: trace}, 0.5),
		"scaled":   experiment(&traffic.Traffic{Keys: keys, Trace: trace, PeakRate: 6000, Duration: 10 * time.Second}, 1000),
		"counted":  experiment(&traffic.Traffic{Keys: keys, Rate: 6000, Duration: 10 * time.Second}, 1000),
	}
	if testmode.Quick() {
		return map[string]*bench.Experiment{"scaled": forms["scaled"]}
	}
	return forms
}

// figures are the balance, the ordering loss and the churn of a result.
type figures struct{ Utilisation, Imbalance, OrderingLoss, Churn, KeysMoved float64 }

func figuresOf(r *bench.Result) figures {
	return figures{r.Utilisation, *r.Imbalance, r.SplitShare, *r.RecordsMovedShare, *r.KeysMovedShare}
}

func compare(t *testing.T, e *bench.Experiment, ours, theirs strategy.Strategy) (_, _ *bench.Result) {
	t.Helper()
	e.Strategies = []strategy.Strategy{ours, theirs}
	results, err := quickly.Run(t.Context(), e)
	assert.NilError(t, err)
	return results[0], results[1]
}

var sameFigures = cmpopts.EquateApprox(1e-9, 0)

func TestObservedRouterGetsTheFiguresOfOurs(t *testing.T) {
	testmode.RaceNightly(t)
	online := strategy.HotSelection{Detect: "online"}
	for form, e := range wikipediaForms(t) {
		for _, s := range []strategy.Strategy{
			&strategy.KeyHash{}, &strategy.Salted{Choose: "round-robin"}, &strategy.Salted{Chosen: true},
			&strategy.Salted{HotSelection: online}, &strategy.Isolated{}, &strategy.Pinned{},
		} {
			t.Run(form+"/"+strategy.Label(s), func(t *testing.T) {
				ours, observed := compare(t, e, s, onlyRoute(s, opaque))
				assert.DeepEqual(t, figuresOf(observed), figuresOf(ours), sameFigures)
				assert.Check(t, observed.SplitObserved && !ours.SplitObserved)
			})
		}
	}
}

// Random salts have no cycle, so their load is simulated. It must come from their own worst window, and not from that of hashing.
func TestObservedRandomSaltsAreNearOurs(t *testing.T) {
	testmode.RaceNightly(t)
	for form, e := range wikipediaForms(t) {
		t.Run(form, func(t *testing.T) {
			ours, observed := compare(t, e, &strategy.Salted{}, onlyRoute(&strategy.Salted{}, opaque))
			const noise = 0.03
			assert.DeepEqual(t, figuresOf(observed), figuresOf(ours), cmpopts.EquateApprox(noise, 0))
			assert.Equal(t, observed.SplitShare, ours.SplitShare)
		})
	}
}

// Two choices declare every key with two candidates as split. Observation finds only those that have used both.
func TestObservedTwoChoicesHaveOurBalance(t *testing.T) {
	testmode.RaceNightly(t)
	for form, e := range wikipediaForms(t) {
		t.Run(form, func(t *testing.T) {
			ours, observed := compare(t, e, &strategy.TwoChoices{}, onlyRoute(&strategy.TwoChoices{}, opaque))
			assert.Equal(t, observed.Utilisation, ours.Utilisation)
			assert.Equal(t, *observed.Imbalance, *ours.Imbalance)
			assert.Equal(t, *observed.KeysMovedShare, *ours.KeysMovedShare)
			assert.Check(t, observed.SplitsAnyKey)
			assert.Check(t, 0.85*ours.SplitShare < observed.SplitShare && observed.SplitShare <= ours.SplitShare, observed)
		})
	}
}

// saltLargest does what Salted does for so many keys, with 8 salts in turn.
func saltLargest(keys int) strategy.Strategy {
	return strategy.FromFunc("salts", func(p strategy.Producer) func(strategy.Record) int {
		sent := map[string]int{}
		for _, key := range p.LargestKeys(keys) {
			sent[key.Name] = 0
		}
		return func(r strategy.Record) int {
			n, hot := sent[r.Key]
			if !hot {
				return r.ClientPartition
			}
			sent[r.Key]++
			return p.PartitionFor(fmt.Sprintf("%s#%d", r.Key, n%8))
		}
	})
}

func TestFunctionThatCopiesSaltingGetsItsFigures(t *testing.T) {
	testmode.RaceNightly(t)
	experiments := wikipediaForms(t)
	experiments["generated"] = description{keys: 3000, exponent: 1.2, partitions: 12, consumers: 12, threads: 1}.experiment()
	withTenants := description{keys: 3000, exponent: 1.2, partitions: 12, consumers: 12, threads: 1}.experiment()
	withTenants.Traffic.Tenants.Count = 20
	experiments["generated with tenants"] = withTenants
	for form, e := range experiments {
		t.Run(form, func(t *testing.T) {
			salted := &strategy.Salted{Choose: "round-robin"}
			ours, _ := compare(t, e, salted, &strategy.KeyHash{})
			ours, copied := compare(t, e, salted, saltLargest(*ours.HotKeys))
			assert.Assert(t, ours.SplitShare > 0)
			assert.DeepEqual(t, figuresOf(copied), figuresOf(ours), sameFigures)
			assert.Check(t, copied.KnewHotKeys && ours.KnewHotKeys)
		})
	}
}

// manySmallKeys has 4 partitions, and a run in which most of the small keys have no record at all.
func manySmallKeys(s strategy.Strategy) *bench.Experiment {
	e := contest(s)
	e.Traffic.Users.Count = 5000
	return e
}

func TestOrderingLossOfAFunction(t *testing.T) {
	const hotShare = 0.6
	type partitioner = func(strategy.Record) int
	for name, c := range map[string]struct {
		newPartitioner func(strategy.Producer) partitioner
		loss           float64
	}{
		"round robin": {loss: 1, newPartitioner: func(p strategy.Producer) partitioner {
			sent := 0
			return func(strategy.Record) int {
				sent++
				return sent % p.Partitions
			}
		}},
		"at random": {loss: 1, newPartitioner: func(p strategy.Producer) partitioner {
			return func(strategy.Record) int { return p.Rand.IntN(p.Partitions) }
		}},
		"each new key to the next partition": {loss: 0, newPartitioner: func(p strategy.Producer) partitioner {
			homes := map[string]int{}
			return func(r strategy.Record) int {
				if _, known := homes[r.Key]; !known {
					homes[r.Key] = len(homes) % p.Partitions
				}
				return homes[r.Key]
			}
		}},
		"a key moves after 100 records": {loss: hotShare, newPartitioner: func(p strategy.Producer) partitioner {
			sent := map[string]int{}
			return func(r strategy.Record) int {
				sent[r.Key]++
				return (r.ClientPartition + min(1, sent[r.Key]/100)) % p.Partitions
			}
		}},
		// The test records of 5,000 keys span over 25 minutes, and come in pairs. Neither may count against the real records.
		"another partition every 10 minutes": {loss: 0, newPartitioner: func(p strategy.Producer) partitioner {
			return func(r strategy.Record) int { return (r.ClientPartition + int(r.Time/(10*time.Minute))) % p.Partitions }
		}},
		"a repeated key to the next partition": {loss: hotShare, newPartitioner: func(p strategy.Producer) partitioner {
			previous := ""
			return func(r strategy.Record) int {
				at := r.ClientPartition
				if r.Key == previous {
					at = (at + 1) % p.Partitions
				}
				previous = r.Key
				return at
			}
		}},
		"the largest key to the quietest partition": {loss: hotShare, newPartitioner: func(p strategy.Producer) partitioner {
			largest, sent := p.LargestKeys(1)[0].Name, make([]int, p.Partitions)
			return func(r strategy.Record) int {
				at := r.ClientPartition
				if r.Key == largest {
					at = slices.Index(sent, slices.Min(sent))
				}
				sent[at]++
				return at
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			results, err := quickly.Run(t.Context(), manySmallKeys(strategy.FromFunc(name, c.newPartitioner)))
			assert.NilError(t, err)
			r := results[0]
			assert.Check(t, scalar.EqualWithinAbs(r.SplitShare, c.loss, 0.001), r)
			assert.Check(t, r.SplitObserved)
			assert.Check(t, c.loss > 0 || !r.SplitsAnyKey && r.ReorderedRecords == 0, r)
			likeHashing := finding.Has(r.Findings, finding.NoEffect)
			assert.Equal(t, *r.RecordsMovedShare == 0, likeHashing, r)
		})
	}
}

// The test records of a survey all come at the start, and show this key on one partition after another. The real records
// overload each partition for a whole window, which no mean over the run would show.
func TestRealRecordsOverruleASurvey(t *testing.T) {
	slowRotation := strategy.FromFunc("slow rotation", func(p strategy.Producer) func(strategy.Record) int {
		sent := 0
		return func(r strategy.Record) int {
			if r.Key != "hot" {
				return r.ClientPartition
			}
			sent++
			if sent < 200 {
				return sent % p.Partitions
			}
			return int(r.Time/(20*time.Second)) % p.Partitions
		}
	})
	e := contest(slowRotation)
	e.Traffic.Duration, e.Peak = 80*time.Second, 10*time.Second
	var steps atomic.Int64
	runner := quickly
	runner.Progress = func() { steps.Add(1) }
	results, err := runner.Run(t.Context(), e)
	assert.NilError(t, err)
	assert.Check(t, results[0].Utilisation > 1.5, results[0]) // The hot key alone needs 150% of a consumer.
	assert.Equal(t, int(steps.Load()), runner.Estimate(e).Steps)
}

func TestKeysAreDelayedWhereAFunctionSendsThem(t *testing.T) {
	firstTwo := strategy.FromFunc("first two", func(p strategy.Producer) func(strategy.Record) int {
		return func(strategy.Record) int { return p.Rand.IntN(2) }
	})
	e := contest(firstTwo)
	e.Traffic = &traffic.Traffic{Duration: 5 * time.Second, Rate: 300, Users: traffic.Population{Count: 1000}}
	results, err := quickly.Run(t.Context(), e)
	assert.NilError(t, err)
	assert.Equal(t, *results[0].DelayedKeyShare, 1.0) // Both partitions get 150% of what a consumer can process.
}

// Test records have the mean size, which no real record need have.
func TestFunctionOfTheSizeKeepsOrder(t *testing.T) {
	var records []traffic.Record
	for i := range 300 {
		r := traffic.Record{Key: fmt.Append(nil, "key-", i%100), Time: time.Unix(1e9+int64(i), 0), Bytes: 100}
		if i%100 < 10 {
			r.Bytes = 5000
		}
		records = append(records, r)
	}
	e := contest(stateless(func(r strategy.Record) int {
		if r.Bytes > 500 {
			return 3
		}
		return r.ClientPartition
	}))
	var err error
	e.Traffic, err = traffic.FromRecords(slices.Values(records))
	assert.NilError(t, err)
	results, err := quickly.Run(t.Context(), e)
	assert.NilError(t, err)
	assert.Equal(t, results[0].SplitShare, 0.0)
	assert.Check(t, *results[0].RecordsMovedShare <= 0.1, results[0])
}
