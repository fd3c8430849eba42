package main

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition/deploy"
)

// planSalts writes a salted plan.json for orders.csv to a new working directory, and returns its salts.
func planSalts(t *testing.T, flags string) []int {
	orders := readText(t, "testdata/faults/orders.csv")
	t.Chdir(t.TempDir())
	writeFile(t, "orders.csv", orders)
	runHere(t, 0, "plan orders.csv -p 12 --choice salted -o plan.json "+flags)
	var file struct {
		ChosenSalts struct{ Keys []struct{ Salts []int } }
	}
	assert.NilError(t, json.Unmarshal([]byte(readText(t, "plan.json")), &file))
	assert.Equal(t, len(file.ChosenSalts.Keys), 1)
	return file.ChosenSalts.Keys[0].Salts
}

// saltedOrders returns 18,000 keys in the proportions of orders.csv, in which user-8831 has the salts in turn.
func saltedOrders(t *testing.T, salts []int) (keys []string) {
	var others []string
	for _, line := range strings.Fields(readText(t, "orders.csv"))[1:] {
		if key, _, _ := strings.Cut(line, ","); key != "user-8831" {
			others = append(others, key)
		}
	}
	for i := range 6000 {
		keys = append(keys, fmt.Sprint("user-8831#", salts[i%len(salts)]), others[2*i%len(others)], others[(2*i+1)%len(others)])
	}
	return keys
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
	chosen := planSalts(t, "--rate 6k/s --consumer-rate 1k/s")
	assert.DeepEqual(t, chosen, []int{0, 1, 2, 3, 5, 6, 7, 12, 16, 20, 24, 28})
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
		{chosen, 0, 0.607},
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
		scalar.EqualWithinAbs(next.Today.Utilisation, 0.607, 0.005), "%+v", next)
	assert.Check(t, !strings.Contains(readText(t, "next.json"), "not-deployed"))
}
