package traffic

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/keyspread/keyspread/partition/keytable"
)

func syntheticKeys(t testing.TB, text string, seed uint64) []string {
	t.Helper()
	d, err := ParseKeySpace(text)
	if err != nil {
		t.Fatal(err)
	}
	drawn, err := d.Traffic(seed, EveryKey)
	if err != nil {
		t.Fatal(err)
	}
	table := drawn.Keys
	if records, bytes := table.Total(); records != d.Records || bytes != 0 {
		t.Errorf("%s: %d records and %d bytes", text, records, bytes)
	}
	return content(table)
}

// TestKeysGolden pins the counts for a seed, which must not change between versions.
func TestKeysGolden(t *testing.T) {
	for _, c := range []struct {
		text string
		seed uint64
		want string
	}{
		{"zipf:1,keys=5,records=1000", 1, `"user-0" 446 0, "user-1" 216 0, "user-2" 135 0, "user-3" 110 0, "user-4" 93 0`},
		{"zipf:1,keys=5,records=1000", 2, `"user-0" 437 0, "user-1" 217 0, "user-2" 151 0, "user-3" 110 0, "user-4" 85 0`},
		{"uniform,keys=4,records=1e12", 1, `"user-0" 249999702887 0, "user-1" 250000303994 0, "user-2" 250000012996 0, "user-3" 249999980123 0`},
		{"zipf:3,keys=1e6,records=20", 1, `"user-0" 14 0, "user-1" 4 0, "user-3" 1 0, "user-4" 1 0`},
	} {
		if diff := cmp.Diff(c.want, strings.Join(syntheticKeys(t, c.text, c.seed), ", ")); diff != "" {
			t.Errorf("%s, seed %d (-want +got):\n%s", c.text, c.seed, diff)
		}
	}
}

func TestKeysDeterministic(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(0))
	for _, dist := range []string{"uniform", "zipf:0.99", "lognormal:0,2", "pareto:1.16", "hotset:20,80"} {
		text := dist + ",keys=5000,records=1e7"
		runtime.GOMAXPROCS(1)
		want := syntheticKeys(t, text, 7)
		for _, processors := range []int{2, 8} {
			runtime.GOMAXPROCS(processors)
			if !slices.Equal(want, syntheticKeys(t, text, 7)) {
				t.Errorf("%s on %d processors differs", text, processors)
			}
		}
		if slices.Equal(want, syntheticKeys(t, text, 8)) {
			t.Errorf("%s: a different seed gives the same result", text)
		}
	}
}

// TestKeysOmitsEmpty checks that omitting keys without records does not rename the others.
func TestKeysOmitsEmpty(t *testing.T) {
	d := KeySpace{Distribution: Uniform{}, KeyCount: 1000, Records: 300}
	drawn, err := d.Traffic(1, EveryKey)
	if err != nil {
		t.Fatal(err)
	}
	table := drawn.Keys
	if n := table.Len(); n < 220 || n > 300 { // 1000·(1 − e^−0.3) = 259 on average
		t.Errorf("%d keys", n)
	}
	rank := -1
	for i := range table.Len() {
		var next int
		if _, err := fmt.Sscanf(string(table.Key(i)), "user-%d", &next); err != nil || next <= rank || next >= d.KeyCount || table.Records(i) < 1 {
			t.Errorf("key %d is %q with %d records, after rank %d", i, table.Key(i), table.Records(i), rank)
		}
		rank = next
	}
	if keys := syntheticKeys(t, "zipf:1,records=0", 1); len(keys) > 0 {
		t.Errorf("%d keys without records", len(keys))
	}
}

func content(t *keytable.Table) []string {
	var lines []string
	for i := range t.Len() {
		key := "null"
		if k := t.Key(i); k != nil {
			key = fmt.Sprintf("%q", k)
		}
		lines = append(lines, strings.TrimRight(fmt.Sprintf("%s %d %d %s", key, t.Records(i), t.Bytes(i), t.Tenant(i)), " "))
	}
	return lines
}
