package plan_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

func TestFunctionsThatAreNotUniform(t *testing.T) {
	testmode.SkipUnlessLong(t)
	id := func(key []byte) int {
		number, err := strconv.Atoi(string(key[len("user-"):]))
		if err != nil {
			panic(err)
		}
		return number
	}
	const rate, consumerRate = 1000.0, 160.0
	for _, c := range []struct {
		name     string
		users    int
		renamed  int // in a description; under a biased function, only the largest keys get other names
		feasible bool
		f        func(key []byte, n int) int
	}{
		{"zero", 500, 0, false, func([]byte, int) int { return 0 }},
		{"zero with few keys", 5, 0, false, func([]byte, int) int { return 0 }},
		{"last byte", 2000, 128, true, func(key []byte, n int) int { return int(key[len(key)-1]) % n }},
		{"in turn", 60, 60, true, func(key []byte, n int) int { return id(key) % n }},
		{"hash of the number", 500, 500, true, func(key []byte, n int) int { return int(routers.Draw(1, 1, 1, id(key)) % uint64(n)) }},
	} {
		described := &traffic.Traffic{Users: traffic.Population{Count: c.users}}
		recorded := &traffic.Traffic{Keys: new(keytable.Table)}
		for i := range c.users {
			_, err := recorded.Keys.Add(fmt.Append(nil, "user-", i), 1e5, 0, 0)
			assert.NilError(t, err)
		}
		for _, load := range []*traffic.Traffic{described, recorded} {
			for _, today := range []int{0, 6} {
				t.Run(fmt.Sprintf("%s/described=%t/today=%d", c.name, load == described, today), func(t *testing.T) {
					topic := partition.Topic{Client: partition.FromFunc("java", c.f), Partitions: today}
					a, err := adviseBriefly(t.Context(), load, topic, plan.Demand{PeakRate: rate, ConsumerRate: consumerRate, MaxPartitions: 24})
					assert.NilError(t, err)
					assert.Equal(t, a.Find(plan.Partitions).Feasible, c.feasible)
					for _, p := range a.Plans {
						if p.Choice != plan.Today && p.Choice != plan.Partitions || p.Consumers == 0 {
							continue
						}
						owners := assignor.Rule{Assignor: a.Demand.Assignor}.Owners(p.Partitions, p.Consumers)
						random := rand.New(rand.NewPCG(1, 2))
						utilisation := func(renamed int) float64 {
							loads := make([]float64, p.Consumers)
							for key := range c.users {
								name := recorded.Keys.Key(key)
								if key < renamed {
									name = fmt.Append(nil, "user-", random.IntN(1e9))
								}
								loads[owners[c.f(name, p.Partitions)]] += rate / float64(c.users) / consumerRate
							}
							return slices.Max(loads)
						}
						want, tolerance := utilisation(0), 0.002
						if load == described {
							var keySets []float64
							for range 101 {
								keySets = append(keySets, utilisation(c.renamed))
							}
							want, tolerance = slices.Sorted(slices.Values(keySets))[50], 0.025 // That is about one key.
						}
						assert.Check(t, scalar.EqualWithinRel(p.Utilisation, want, tolerance), "%s: got %v, want %v", p.Choice, p.Utilisation, want)
						if c.name == "hash of the number" && load == recorded {
							continue // This hash is uniform, so the trials hash the small keys anew, as for a preset.
						}
						// The trials must not credit the count with a balance that the function does not give.
						most := rate * a.Demand.Utilisation * consumerRate / p.HottestRate
						assert.Check(t, p.CarriedRate <= 1.001*most, "%s carries %v, want at most %v", p.Choice, p.CarriedRate, most)
					}
				})
			}
		}
	}
}

func TestRoutingKeepsTheFunction(t *testing.T) {
	lastByte := func(key []byte, n int) int { return int(key[len(key)-1]) % n }
	topic := partition.Topic{Client: partition.FromFunc("java", lastByte), Partitions: 12}
	load := &traffic.Traffic{
		Duration: time.Minute, Rate: 500, Users: traffic.Population{Count: 1000}, Hot: []traffic.HotKey{{Key: "bot", Rate: 75}},
	}
	a, err := reviewBriefly(t.Context(), load, topic, plan.Demand{ConsumerRate: 100, Choice: plan.Isolated, MaxPartitions: 48})
	assert.NilError(t, err)
	applied, err := a.Apply(load, topic)
	assert.NilError(t, err)
	assert.Check(t, scalar.EqualWithinAbs(applied.Utilisation, 0.75, 0.001), applied.Utilisation) // The bot is alone.
	again, err := a.Deployed()
	assert.NilError(t, err)
	_, err = plan.New(load, topic, again)
	assert.NilError(t, err)

	_, err = a.Apply(load, partition.Topic{})
	assert.Equal(t, invalidField(err), "Topic.Client")
	_, err = plan.New(load, partition.Topic{}, again)
	assert.Equal(t, invalidField(err), "Topic.Client")
}

func TestStatedKeysKeepTheirNames(t *testing.T) {
	vips := func(key []byte, n int) int {
		if slices.Contains([]string{"gold", "silver"}, string(key)) {
			return n - 1
		}
		return int(partition.Murmur2(key) % uint32(n))
	}
	load := &traffic.Traffic{
		Duration: time.Minute, Rate: 3600, Users: traffic.Population{Count: 20_000},
		Hot: []traffic.HotKey{{Key: "gold", Rate: 600}, {Key: "silver", Rate: 400}},
	}
	topic := partition.Topic{Client: partition.FromFunc("vips", vips), Partitions: 12}
	a, err := adviseBriefly(t.Context(), load, topic, plan.Demand{ConsumerRate: 1000, MaxPartitions: 12})
	assert.NilError(t, err)
	// The two keys share their partition with a twelfth of the others.
	today := a.Find(plan.Today).Utilisation
	assert.Check(t, scalar.EqualWithinAbs(today, 1.3, 0.03), today)
}

// The last digit reaches ten partitions, so no count does better than 12. Each has 70%, and a little luck of the names.
func TestNoPartitionsThatAFunctionCannotReach(t *testing.T) {
	lastDigit := partition.FromFunc("last digit", func(key []byte, n int) int { return int(key[len(key)-1]-'0') % n })
	load := &traffic.Traffic{Rate: 700, Users: traffic.Population{Count: 10_000}}
	for _, today := range testmode.FirstIfQuick([]int{0, 6, 24}) {
		a, err := adviseBriefly(t.Context(), load, partition.Topic{Client: lastDigit, Partitions: today}, plan.Demand{ConsumerRate: 100})
		assert.NilError(t, err)
		got := a.Plans[0]
		assert.Check(t, got.Feasible && got.Partitions == max(12, today) && got.Utilisation >= 0.7 && got.Utilisation < 0.71, summary(a))
		assert.Check(t, today < 24 || finding.Has(a.Findings, finding.WeakHash), a.Findings)
	}
}

// A review that salted a key only to compare the result would fail here, although no producer sends a suffix.
func TestReviewOfAFunctionThatRefusesSuffixes(t *testing.T) {
	byNumber := partition.FromFunc("by number", func(key []byte, n int) int {
		number, err := strconv.Atoi(string(key[len("user-"):]))
		if err != nil {
			panic(err)
		}
		return number % n
	})
	load := &traffic.Traffic{Rate: 500, Users: traffic.Population{Count: 100, Top: 0.1}}
	_, err := reviewBriefly(t.Context(), load, partition.Topic{Client: byNumber, Partitions: 12}, plan.Demand{ConsumerRate: 100, MaxPartitions: 12})
	assert.NilError(t, err)
}
