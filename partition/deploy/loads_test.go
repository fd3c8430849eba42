package deploy_test

import (
	"fmt"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/partition/keytable"
)

// TestLoads compares Loads with hand-computed values.
func TestLoads(t *testing.T) {
	var keys keytable.Table
	add := func(key []byte, records int64) {
		t.Helper()
		if _, err := keys.Add(key, records, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	add([]byte("hot"), 8000)
	add([]byte("bot"), 500)
	for i := range 1000 {
		add(fmt.Appendf(nil, "user-%d", i), 1)
	}
	add(nil, 70) // null keys are not counted
	java := client(t, "java")
	place := func(key string, n int) int {
		p, _ := java.Place([]byte(key), n).Partition()
		return p
	}
	users := func(n int) []float64 {
		loads := make([]float64, n)
		for i := range 1000 {
			loads[place(fmt.Sprintf("user-%d", i), n)]++
		}
		return loads
	}
	const start = `{"schema": "keyspread/plan/v1", "client": "java", "partitions": 8, `

	salted := users(8)
	salted[place("bot", 8)] += 500
	for _, p := range []int{0, 2, 4, 6} {
		salted[p] += 2000
	}
	isolated := []float64{2: 8000, 7: 500}
	for i := range 1000 {
		p := place(fmt.Sprintf("user-%d", i), 8)
		for suffix := 0; p == 2 || p == 7; suffix++ {
			p = place(fmt.Sprintf("user-%d#%d", i, suffix), 8)
		}
		isolated[p]++
	}
	for _, row := range []struct {
		plan string
		want []float64
	}{
		{`"table": [{"key": "hot", "partitions": [0, 2, 4, 6]}]}`, salted},
		{`"isolated":[{"key":"hot","partitions":[2]},{"key":"bot","partitions":[7]}]}`, isolated},
	} {
		p, err := deploy.Load(strings.NewReader(start + row.plan))
		if err != nil {
			t.Fatal(err)
		}
		got, err := routedLoads(p, &keys)
		if err != nil {
			t.Fatal(err)
		}
		for i := range row.want {
			if !scalar.EqualWithinAbs(got[i], row.want[i], 1e-6) {
				t.Errorf("%s: %v, want %v", row.plan, got, row.want)
				break
			}
		}
	}
}

// routedLoads returns the keyed records of each partition, as the producers' own code places them.
func routedLoads(p *deploy.Plan, keys *keytable.Table) ([]float64, error) {
	routes, err := p.PartitionsOf(keys)
	loads := make([]float64, p.Partitions)
	for i, partitions := range routes {
		for _, at := range partitions {
			loads[at] += float64(keys.Records(i)) / float64(len(partitions))
		}
	}
	return loads, err
}
