package bench_test

import (
	"testing"

	"github.com/keyspread/keyspread/bench"
)

func TestNoEffectWarning(t *testing.T) {
	const none = "the strategy has no effect"
	for _, c := range []struct{ strategy, set, want string }{
		{"key-hash", "", ""},
		{"salted: {top: 1}", "", ""},
		{"shared: {fair: true}", "", ""},
		{"shared: {quota: {rate: 10/s}}", "", ""},
		{"salted: {top: 1, salts: 1}", "", none},
		{"salted: {top: 1, salts: 1}", "changes=[{at: 1s, partitions: 8}]", none},
		{"salted: {above: 1000/s}", "workload.nullShare=0.2", "no key is hot, so " + none},
		{"isolated: {above: 1000/s}", "", "the handling of hot keys has no effect"},
		{"two-choices", "topic.partitions=[1]", none},
		{"two-choices", "consumers.members=1", "one consumer reads all partitions"},
		{"shared: {quota: {rate: 1e6/s}}", "", none},
		{"shared: {fair: true}", "workload.tenants.count=1", none},
		{"shared: {fair: true, quota: {rate: 1e6/s}}", "", "the quota has no effect"},
		{"dedicated: {top: 1, fair: true}", "workload.tenants.count=2", "fair queuing has no effect"},
		{"shuffle-shard: {partitions: 4}", "", "has no effect"},
	} {
		set := []string{"workload.duration=2s", "workload.tenants={count: 5}", "strategies=[" + c.strategy + "]"}
		if c.set != "" {
			set = append(set, c.set)
		}
		r := run(t, read(t, steady, set...), bench.RunOptions{SkipVictims: true})[0]
		if warns(r, "no effect") != (c.want != "") || !warns(r, c.want) {
			t.Errorf("%s %s: warnings %q, want %q", c.strategy, c.set, r.Warnings, c.want)
		}
	}
}
