package keysets

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// zipf returns the key sets of so many keys, of which the given number are large. Key 1 is real.
func zipf(t *testing.T, keys, large int, exponent float64, encoding partition.KeyEncoding) *Sets {
	t.Helper()
	table := new(keytable.Table)
	var largest []int
	for key := range keys {
		name, err := encoding.AppendKey(nil, fmt.Sprint("user-", key))
		assert.NilError(t, err)
		_, err = table.Add(name, int64(1e12*math.Pow(float64(1+key), -exponent)), 0, 0)
		assert.NilError(t, err)
		if key < large {
			largest = append(largest, key)
		}
	}
	records, _ := table.Total()
	load := keyload.OfCounts(table, keytable.NewDigests(table, partition.Topic{}.WithDefaults().Client), false, float64(records)/1e12)
	load.Top = nil
	return New(load.WithLarge(largest), table, encoding, func(key int) bool { return key != 1 })
}

func TestNamesKeepTheirFormAndDiffer(t *testing.T) {
	json, err := partition.ParseKeyEncoding("json")
	assert.NilError(t, err)
	n := zipf(t, 50_000, 3, 1, json)
	all, seen := n.Renamed(n.table, Set{Index: 7}, 12, nil), map[string]bool{}
	for key := range all.Len() {
		name := string(all.Key(key))
		var number int32 // A partitioner may parse the number as a Java int.
		_, err := fmt.Sscanf(name, `"user-%d"`, &number)
		assert.Assert(t, err == nil && !seen[name], name)
		seen[name] = true
	}
	assert.Equal(t, string(all.Key(1)), `"user-1"`)
	assert.Equal(t, string(all.Key(2)), string(n.Table(7).Key(2)))
	assert.Check(t, string(all.Key(2)) != string(n.Table(8).Key(2)))
	assert.Equal(t, string(n.Renamed(n.table, Set{Index: 7, AsGenerated: true}, 12, nil).Key(3)), `"user-3"`)
}

// The small keys are drawn instead of hashed. With only two large keys, they decide the result.
func TestDrawnSmallKeysLandAsHashedOnesDo(t *testing.T) {
	client := partition.Topic{}.WithDefaults().Client
	for _, c := range []struct {
		keys, partitions int
		exponent         float64
	}{{1000, 6, 0}, {300, 24, 0.2}, {1500, 12, 0.6}} {
		n := zipf(t, c.keys, 2, c.exponent, partition.Raw)
		setup := n.Hashed(n.Digests, c.partitions)
		var drawn, hashed []float64
		for keySet := range Most {
			r, err := setup.Route(Set{Index: keySet})
			assert.NilError(t, err)
			drawn = append(drawn, floats.Max(r.In(n.Mean).Slots))
			keys, loads := n.Renamed(n.table, Set{Index: keySet}, c.partitions, nil), make([]float64, c.partitions)
			for key := range keys.Len() {
				loads[client.Place(keys.Key(key), c.partitions)] += n.Rate(key)
			}
			hashed = append(hashed, slices.Max(loads))
		}
		got, want := RangeOf(drawn), RangeOf(hashed)
		assert.Check(t, floats.EqualApprox([]float64{got.Median / want.Median, got.Low / want.Low, got.High / want.High},
			[]float64{1, 1, 1}, 0.015), "%+v: got %+v, want %+v", c, got, want)
	}
}

func TestBiasedFunctionKeepsItsBias(t *testing.T) {
	n := zipf(t, 5000, 2, 0, partition.Raw)
	lastDigit := partition.FromFunc("last digit", func(key []byte, n int) int { return int(key[len(key)-1]-'0') % n })
	small := n.Small(Set{Index: 3}, keytable.NewDigests(n.table, lastDigit), 12, keyload.EachAlone(12).Owners)
	assert.Check(t, floats.EqualApprox(small, append(slices.Repeat([]float64{0.1}, 10), 0, 0), 1e-3))
}

// From 12 to 24 partitions, each key moves in half of the key sets. So does half of the traffic, although the largest key
// alone has most of it.
func TestCostIsAMeanOverNames(t *testing.T) {
	n := zipf(t, 500, 1, 2, partition.Raw)
	today := n.StudyHashed(n.Digests, 12, Most).Today(keyload.EachAlone(12), keyload.Change{})
	later, err := n.Study(n.Hashed(n.Digests, 24), Most)
	assert.NilError(t, err)
	c := today.Switch(later, keyload.EachAlone(24))
	assert.Check(t, scalar.EqualWithinAbs(c.RecordsMoved, 0.5, 0.03), c.RecordsMoved)
	assert.Check(t, scalar.EqualWithinAbs(c.KeysMoved, 0.5, 0.01), c.KeysMoved)
}

func TestSummary(t *testing.T) {
	var balances []keyload.Balance
	for _, u := range []float64{9, 1, 5, 4, 7, 3, 2, 8, 6, 11, 10} {
		balances = append(balances, keyload.Balance{Utilisation: u})
	}
	s := Summarise(balances)
	assert.Equal(t, s.Utilisation, Range{Median: 6, Low: 2, High: 10})
	assert.Equal(t, s.Nearest[0], 8)
}

// The largest key takes one of 12 partitions, whose other keys leave. Each key set closes another partition.
func TestProbesFollowAnIsolatedKey(t *testing.T) {
	n, g := zipf(t, 5000, 1, 0, partition.Raw), keyload.EachAlone(12)
	n.Limit = 101
	slotOf := func(keys *keytable.Table, i int) int {
		own, home := int(n.Digests.Client().Place(keys.Key(0), 12)), int(n.Digests.Client().Place(keys.Key(i), 12))
		if i > 0 && home == own {
			return (own + 1 + int(n.Digests.Client().Place(keys.Key(i), 11))) % 12
		}
		return home
	}
	setup, err := n.Probed(Setup{Partitions: 12, Generated: func(key int) int { return slotOf(n.table, key) }}, 12,
		func(_ Set, keys *keytable.Table, _ func(int) int) (Placer, error) {
			return Placer{Slots: func(i int) []int { return []int{slotOf(keys, i)} }, Unkeyed: make([]float64, 12)}, nil
		})
	assert.NilError(t, err)
	later, err := n.Study(setup, Most)
	assert.NilError(t, err)
	for _, r := range later.routings {
		assert.Equal(t, slices.Index(r.Small, 0), r.Parts[0].Slot)
	}
	today := n.StudyHashed(n.Digests, 12, Most).Today(g, keyload.Change{})
	cost := today.Switch(later, g)
	assert.Check(t, scalar.EqualWithinAbs(cost.RecordsMoved, 1.0/12, 0.008), cost.RecordsMoved) // three standard errors
}

// With 30,000 equal keys, the load of a partition has a deviation of 0.8% among 2 partitions, and of 2% among 12.
func TestOnlyNamesThatMatterChange(t *testing.T) {
	n := zipf(t, 30_000, 3, 0, partition.Raw)
	for partitions, changes := range map[int]bool{2: false, 12: true} {
		study, err := n.Study(n.Hashed(n.Digests, partitions), 1)
		assert.NilError(t, err)
		m := study.Sample(keyload.EachAlone(partitions), 1)[0]
		assert.Equal(t, n.Renamed(n.table, m, partitions, nil) != n.table, changes)
	}
}
