package dedupsim

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/consumer/dedup/filter"
)

func TestTTLFollowsFromRedelivery(t *testing.T) {
	p := SizeParameters{Rate: 500, EntryBytes: 150, LongestRedelivery: 10 * hour}
	r, err := Size(p)
	if err != nil {
		t.Fatal(err)
	}
	if r.Parameters.TTL != 11*hour || r.Keys != 500*11*3600 || r.TTL.Verdict != "enough" {
		t.Errorf("ttl %s, %d keys, %s; want 11h, with the default margin", r.Parameters.TTL, r.Keys, r.TTL.Verdict)
	}
}

// An explicit margin of 0 must not be replaced by the default.
func TestMarginOfZero(t *testing.T) {
	p := payments()
	p.TTL, p.LongestRedelivery, p.Margin = 12*hour, 12*hour, new(Duration(0))
	if r := size(t, p); r.TTL.Required != 12*hour || r.TTL.Verdict != "enough" || !strings.Contains(r.TTL.Text, "clock skew") {
		t.Errorf("%+v", r.TTL)
	}
	p.TTL = 12*hour - 1
	if r := size(t, p); r.TTL.Verdict != "short" {
		t.Errorf("%+v", r.TTL)
	}
}

func TestStoreLoad(t *testing.T) {
	p := payments()
	p.Rate = 2000
	r := size(t, p)
	loads := map[string][2]float64{}
	for _, s := range r.Stores {
		if (s.Load == nil) != (s.ClaimsPerSecond == 0) || (s.BatchLoad == nil) != (s.BatchClaimsPerSecond == 0) {
			t.Errorf("%+v", s)
		}
		if s.Load != nil && s.BatchLoad != nil {
			loads[s.Store] = [2]float64{*s.Load * s.ClaimsPerSecond, *s.BatchLoad * s.BatchClaimsPerSecond}
		}
	}
	for _, store := range []string{"bolt", "redis", "postgres"} {
		if got := loads[store]; !near(got[0], 2000, 1e-6) || !near(got[1], 2000, 1e-6) {
			t.Errorf("%s: loads times capacities are %v, want the rate", store, got)
		}
	}
	text := strings.Join(r.Warnings, "\n")
	for store, warned := range map[string]bool{"postgres: 2,000 claims": true, "bolt: 2,000 claims": true, "redis: 2,000 claims": false, "hot: 2,000 claims": false} {
		if strings.Contains(text, store) != warned {
			t.Errorf("%s: warned %v, want %v: %q", store, !warned, warned, text)
		}
	}
	p.Rate = 30_000
	if text := strings.Join(size(t, p).Warnings, "\n"); !strings.Contains(text, "postgres: 30,000 claims/s exceeds the measured 501/s") || !strings.Contains(text, "21,093") {
		t.Errorf("%q", text)
	}
}

// A compact store may fit even if the given entry size does not.
func TestMemoryPerStore(t *testing.T) {
	p := payments()
	p.MemoryBytes = 4e9
	r := size(t, p)
	nodes := map[string]int64{}
	for _, s := range r.Stores {
		if s.Nodes != nil {
			nodes[s.Store] = *s.Nodes
		}
	}
	if len(nodes) != 3 || nodes["hot"] != 1 || nodes["redis"] != 2 {
		t.Errorf("%v", nodes)
	}
	text := strings.Join(r.Warnings, "\n")
	if !strings.Contains(text, "6.48 GB does not fit in 4 GB. Fits: hot (1.486 GB)") || !strings.Contains(text, "Too large: redis (6.255 GB)") {
		t.Errorf("%q", text)
	}
	p.MemoryBytes = 64e9
	r = size(t, p)
	if text := strings.Join(r.Warnings, "\n"); strings.Contains(text, "not fit") || !strings.Contains(strings.Join(r.Advice, "\n"), "fits in 64 GB") {
		t.Errorf("%q, %q", text, r.Advice)
	}
	for _, s := range size(t, payments()).Stores {
		if s.Nodes != nil {
			t.Errorf("%s: %d nodes without a memory limit", s.Store, *s.Nodes)
		}
	}
}

// A filter names a constructor exactly when package filter can build it.
func TestFiltersThatCanBeBuilt(t *testing.T) {
	p := payments()
	p.FalsePositives = []float64{0.01, 0.001, 0.0001, 0.00001}
	kinds := map[string]int{}
	for _, f := range size(t, p).Filters {
		var err error
		switch f.Constructor {
		case "NewBloom":
			_, err = filter.NewBloom(filter.BloomOptions{Keys: 1000, Rate: f.Target})
		case "NewCuckoo":
			_, err = filter.NewCuckoo(filter.CuckooOptions{Keys: 1000, FingerprintBits: f.Fingerprint})
		case "":
			if f.Kind == "cuckoo" {
				if _, err := filter.NewCuckoo(filter.CuckooOptions{Keys: 1000, FingerprintBits: f.Fingerprint}); err == nil {
					t.Errorf("%+v can be built", f)
				}
			} else if f.Kind != "bloom" {
				t.Errorf("%+v: no constructor", f)
			}
		default:
			t.Errorf("%+v", f)
		}
		if err != nil {
			t.Errorf("%+v: %v", f, err)
		}
		if f.FalsePositive > f.Target*1.02 {
			t.Errorf("%+v: more false positives than wanted", f)
		}
		kinds[f.Kind+" "+f.Constructor]++
	}
	if kinds["bloom "] != 4 || kinds["split-block-bloom NewBloom"] != 4 || kinds["cuckoo NewCuckoo"] != 2 || kinds["cuckoo "] != 2 {
		t.Errorf("%v", kinds)
	}
}

// A shorter TTL must not be recommended when the redelivery delay is unknown.
func TestMitigationText(t *testing.T) {
	p := payments()
	p.Shards = 1
	r := size(t, p)
	var names, texts []string
	for _, w := range r.Mitigations {
		names, texts = append(names, w.Name), append(texts, w.Text)
	}
	if text := strings.Join(texts, "\n"); strings.Contains(text, "1 nodes") || !strings.Contains(text, "comparison only") || slices.Contains(names, "shorter ttl") {
		t.Errorf("%q, %q", names, texts)
	}
	p.Retention = 90 * 24 * hour
	if text := strings.Join(size(t, p).Warnings, "\n"); !strings.Contains(text, "90d keeps 3,888,000,000 rows") {
		t.Errorf("%q", text)
	}
	if text := size(t, p).Sweep.Text; !strings.Contains(text, "1,800,000 rows in 180 batches of 10,000") {
		t.Error(text)
	}
}
