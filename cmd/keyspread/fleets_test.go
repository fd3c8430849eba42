package main_test

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// TestOverflowInAnyFleet sends the worst four minutes of each trace of [TestBacktest] through the real router, at 3,000
// records per second. The topic has 36 consumers, of which even load would need 24 at 80%. With -v it prints the scores.
func TestOverflowInAnyFleet(t *testing.T) {
	testmode.SkipUnlessNightly(t)
	const rate, partitions = 3000.0, 36
	const consumerRate = rate / 0.8 / 24
	java, err := partition.Lookup("java")
	assert.NilError(t, err)
	hash := routers.NewMapping(java, routers.DefaultUnkeyed(java))
	random := rand.New(rand.NewPCG(1, 2))
	fleets := []struct {
		name     string
		senderOf func(r record) int
	}{
		{"1", func(record) int { return 0 }},
		{"20", func(record) int { return random.IntN(20) }},
		{"200", func(record) int { return random.IntN(200) }},
		{"20, then 40", func(r record) int { return random.IntN(20 + 20*min(1, int(r.time/2/windowSeconds))) }},
		{"20, one per key", func(r record) int { return int(murmur2([]byte(r.key))>>16) % 20 }},
	}
	traces := allTraces(t)
	var table strings.Builder
	for _, name := range slices.Sorted(maps.Keys(traces)) {
		records := scaled(worstMinutes(traces[name], partitions), rate)
		keys, b := batchOf(t, records)
		hashedPeak := peakRate(records, func(i int) int { return hashed(records[i].key, partitions) })
		fmt.Fprintf(&table, "\n| %s | %.0f%% |", name, 100*hashedPeak/consumerRate)
		for _, fleet := range fleets {
			for i, r := range records {
				b.Source[i] = int32(fleet.senderOf(r))
			}
			router, err := strategy.DefaultOverflow(consumerRate, 0).Builder(hash)(keys, partitions)
			assert.NilError(t, err)
			slots := make([]int32, len(records))
			router.Route(b, slots)
			diverted := 0.0
			for i, r := range records {
				if int(slots[i]) != hashed(r.key, partitions) {
					diverted += 1 / float64(len(records))
				}
			}
			utilisation := peakRate(records, func(i int) int { return int(slots[i]) }) / consumerRate
			assert.Check(t, utilisation <= 1, "%s with the producers %s: %.2f", name, fleet.name, utilisation)
			fmt.Fprintf(&table, " %.0f%%, %.0f%% |", 100*utilisation, 100*diverted)
		}
	}
	t.Log("Utilisation with hashing, then utilisation and diverted share for each fleet:", &table)
}

// worstMinutes returns the four minutes around the one in which hashing loads a partition most, with times from 0.
func worstMinutes(records []record, partitions int) (part []record) {
	counts := map[[2]int]int{}
	var worst [2]int
	for _, r := range records {
		cell := [2]int{int(r.time / windowSeconds), hashed(r.key, partitions)}
		counts[cell]++
		if counts[cell] > counts[worst] {
			worst = cell
		}
	}
	start := float64(max(0, worst[0]-2)) * windowSeconds
	for _, r := range records {
		if r.time >= start && r.time < start+4*windowSeconds {
			part = append(part, record{time: r.time - start, key: r.key})
		}
	}
	slices.SortStableFunc(part, func(a, b record) int { return cmp.Compare(a.time, b.time) })
	return part
}

// scaled repeats records until their busiest minute has the given rate. Each copy is up to 5 s late, so that the copies
// of a record are not one burst.
func scaled(records []record, rate float64) (copies []record) {
	random := rand.New(rand.NewPCG(3, 4))
	factor := rate / peakRate(records, func(int) int { return 0 })
	for _, r := range records {
		for range int(factor + random.Float64()) {
			copies = append(copies, record{time: r.time + 5*random.Float64(), key: r.key})
		}
	}
	slices.SortFunc(copies, func(a, b record) int { return cmp.Compare(a.time, b.time) })
	return copies
}

func batchOf(t *testing.T, records []record) (*keytable.Table, *routers.Batch) {
	keys := new(keytable.Table)
	b := &routers.Batch{Source: make([]int32, len(records))}
	for _, r := range records {
		key, err := keys.Add([]byte(r.key), 1, 0, 0)
		if err != nil {
			t.Fatal(err)
		}
		b.Key = append(b.Key, int32(key))
		b.Time = append(b.Time, int64(r.time*float64(time.Second)))
	}
	return keys, b
}
