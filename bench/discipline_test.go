package bench_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/keyspread/keyspread/bench"
)

// crowded has more records than consumers can do, half of them of one tenant.
const crowded = `
name: crowded
workload: {duration: 10s, rate: 3000/s, users: {count: 500}, tenants: {count: 10, distribution: "hotset:10%,50%"}, sizes: {uniform: {min: 10B, max: 2KiB}}}
topic: {partitions: [4], client: java}
consumers: {members: 2, service: {rate: 1000/s, distribution: exponential}, changes: [{at: 3s, member: 1, speed: 0.5, until: 5s}, {at: 6s, member: 0, stop: true, until: 7s}]}
strategies:
  - shared
  - shared: {fair: true}
  - dedicated: {top: 1, fair: true, weights: [{tenants: [tenant-2], weight: 3}]}
`

// TestFairWithOneTenant: with nobody to take turns with, the result is the same to the
// byte.
func TestFairWithOneTenant(t *testing.T) {
	one := strings.Replace(crowded, `{count: 10, distribution: "hotset:10%,50%"}`, "{count: 1}", 1)
	one = one[:strings.Index(one, "  - dedicated")]
	for _, text := range []string{one, strings.Replace(one, "rate: 1000/s", "rate: 1MB/s", 1)} {
		results := run(t, read(t, text), bench.RunOptions{})
		plain, fair := results[0], results[1]
		fair.Label, fair.Parameters = plain.Label, plain.Parameters
		if asJSON(t, plain) != asJSON(t, fair) {
			t.Error(cmp.Diff(asJSON(t, plain), asJSON(t, fair)))
		}
	}
}

// TestFairness: turns keep the order of keys, need no longer for everything, and help all
// but the tenant who sends most; where the stream is cut into batches changes nothing.
func TestFairness(t *testing.T) {
	want := run(t, read(t, crowded), bench.RunOptions{Workers: 1})
	plain, fair := want[0], want[1]
	if fair.ReorderedRecords != 0 || fair.Records != plain.Records || fair.DrainSeconds != plain.DrainSeconds || *fair.LatencyP50Seconds > 0.5**plain.LatencyP50Seconds {
		t.Errorf("%s\nwithout turns %s", asJSON(t, fair), asJSON(t, plain))
	}
	for _, batch := range []int{1, 20000} {
		s := read(t, crowded)
		if got := run(t, s, bench.RunOptions{}.WithBatchSize(batch)); asJSON(t, got) != asJSON(t, want) {
			t.Errorf("batches of %d: %s", batch, cmp.Diff(asJSON(t, want), asJSON(t, got)))
		}
	}
}

// TestFairOrderOfGroups: a key of several tenants is not kept in order by turns.
func TestFairOrderOfGroups(t *testing.T) {
	groups := strings.Replace(crowded, "workload: {", "workload: {key: group, groups: {count: 30}, ", 1)
	results := run(t, read(t, groups), bench.RunOptions{})
	if results[0].ReorderedRecords != 0 || results[1].ReorderedRecords == 0 {
		t.Errorf("%d records overtaken, with turns %d", results[0].ReorderedRecords, results[1].ReorderedRecords)
	}
}
