package main

import (
	"encoding/csv"
	"encoding/json"
	"fmt"
	"math"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"gonum.org/v1/gonum/floats"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition/deploy"
)

// planSalts copies a file of counts to a new working directory, writes a salted plan.json for it, and returns the salts by key.
func planSalts(t *testing.T, counts, flags string) map[string][]int {
	text := readText(t, "testdata/faults/"+counts)
	t.Chdir(t.TempDir())
	writeFile(t, counts, text)
	runHere(t, 0, "plan "+counts+" --choice salted -o plan.json "+flags)
	var file struct {
		ChosenSalts struct {
			Keys []struct {
				Key   string
				Salts []int
			}
		}
	}
	assert.NilError(t, json.Unmarshal([]byte(readText(t, "plan.json")), &file))
	salts := map[string][]int{}
	for _, k := range file.ChosenSalts.Keys {
		salts[k.Key] = k.Salts
	}
	return salts
}

// saltedRecords returns about so many keys in the proportions of a file of counts, each evenly spread over the list. A
// key that has salts takes those in turn.
func saltedRecords(t *testing.T, counts string, records int, salts map[string][]int) (keys []string) {
	rows, err := csv.NewReader(strings.NewReader(readText(t, counts))).ReadAll()
	assert.NilError(t, err)
	weights := make([]float64, len(rows)) // The header has none.
	for i, row := range rows[1:] {
		weights[i+1], err = strconv.ParseFloat(row[1], 64)
		assert.NilError(t, err)
	}
	floats.Scale(float64(records)/floats.Sum(weights), weights)
	var times []float64
	for row, weight := range weights {
		for i := range int(math.Round(weight)) {
			key := rows[row][0]
			if own := salts[key]; own != nil {
				key = fmt.Sprint(key, "#", own[i%len(own)])
			}
			keys = append(keys, key)
			times = append(times, (float64(i)+float64(row)/float64(len(rows)))/weight)
		}
	}
	order := make([]int, len(keys))
	floats.ArgsortStable(times, order)
	unsorted := slices.Clone(keys)
	for i, from := range order {
		keys[i] = unsorted[from]
	}
	return keys
}

// saltedOrders returns 18,000 keys in the proportions of orders.csv, in which user-8831 has the salts in turn.
func saltedOrders(t *testing.T, salts []int) []string {
	return saltedRecords(t, "orders.csv", 18_000, map[string][]int{"user-8831": salts})
}

// checkedUtilisation returns the utilisation that check finds for plan.json. No other rule may fail.
func checkedUtilisation(t *testing.T, code int, input string) (utilisation float64) {
	runHere(t, code, "check plan.json -o check.json "+input)
	var got struct {
		Verdicts []struct {
			Rules []struct {
				Rule     string
				Passed   bool
				Observed float64
			}
		}
	}
	assert.NilError(t, json.Unmarshal([]byte(readText(t, "check.json")), &got))
	assert.Equal(t, got.Verdicts[0].Rules[0].Rule, "placement")
	for _, r := range got.Verdicts[0].Rules {
		if r.Rule == "utilisation" {
			utilisation = r.Observed
		} else {
			assert.Check(t, r.Passed, r.Rule)
		}
	}
	return utilisation
}

// The salts and the utilisations come from an independent murmur2.
func TestSaltedTopicHasItsRealLoad(t *testing.T) {
	testmode.SkipUnlessLong(t)
	chosen := planSalts(t, "orders.csv", "-p 12 --rate 6k/s --consumer-rate 1k/s")["user-8831"]
	assert.DeepEqual(t, chosen, []int{0, 1, 2, 3, 6, 7, 16, 20, 24, 28})
	file, err := os.Open("plan.json")
	assert.NilError(t, err)
	defer file.Close()
	_, err = deploy.Load(file)
	assert.NilError(t, err)

	stock := kgo.StickyKeyPartitioner(nil).ForTopic("orders")
	export := func(keys []string) {
		text := []byte("time,key,partition\n")
		for i, key := range keys {
			text = fmt.Appendf(text, "%d,%s,%d\n", int64(1.7e12)+int64(i), key, stock.Partition(&kgo.Record{Key: []byte(key)}, 12))
		}
		writeFile(t, "topic.csv", string(text))
	}
	for _, c := range []struct {
		salts       []int
		code        int
		utilisation float64
	}{
		{[]int{0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11}, 3, 0.987},
		{[]int{0, 1}, 3, 1.35}, // Both are among the chosen salts.
		{chosen, 0, 0.56},
	} {
		export(saltedOrders(t, c.salts))
		got := checkedUtilisation(t, c.code, "topic.csv")
		assert.Check(t, scalar.EqualWithinAbs(got, c.utilisation, 0.005), "%v: %v", c.salts, got)
	}

	// The topic still has records from before the salts.
	export(slices.Concat(slices.Repeat([]string{"user-8831"}, 60), saltedOrders(t, chosen)))
	checkedUtilisation(t, 0, "topic.csv")
	runHere(t, 0, "plan topic.csv --base plan.json -o next.json")
	var next struct {
		LargestKey struct{ Key string }
		Today      struct{ Utilisation float64 }
	}
	assert.NilError(t, json.Unmarshal([]byte(readText(t, "next.json")), &next))
	assert.Check(t, next.LargestKey.Key == "user-8831" &&
		scalar.EqualWithinAbs(next.Today.Utilisation, 0.56, 0.005), "%+v", next)
	assert.Check(t, !strings.Contains(readText(t, "next.json"), "not-deployed"))
}
