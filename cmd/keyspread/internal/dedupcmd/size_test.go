package dedupcmd

import (
	"encoding/json"
	"math"
	"math/big"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/dedup/filter"
	"github.com/keyspread/keyspread/bench/finding"
)

func size(t *testing.T, p SizeParameters) *SizeResult {
	t.Helper()
	r, err := calculateSize(p)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// payments returns 500 keys/s with a TTL of one day.
func payments() SizeParameters {
	return SizeParameters{Rate: 500, TTL: 24 * hour, EntryBytes: 150}
}

// The store holds rate × TTL keys.
func TestSize(t *testing.T) {
	for _, row := range []struct {
		ttl         Duration
		keys, bytes int64
		gb, gib     float64
	}{
		{24 * hour, 43_200_000, 6_480_000_000, 6.48, 6.035},
		{12 * hour, 21_600_000, 3_240_000_000, 3.24, 3.017},
	} {
		p := payments()
		p.TTL = row.ttl
		r := size(t, p)
		if r.Keys != row.keys || r.Bytes != row.bytes || !scalar.EqualWithinAbs(r.GB, row.gb, 1e-9) ||
			!scalar.EqualWithinAbs(r.GiB, row.gib, 0.0005) {
			t.Errorf("%s: %d keys, %d B, %g GB, %g GiB", row.ttl, r.Keys, r.Bytes, r.GB, r.GiB)
		}
	}
}

func TestAmbiguousEntry(t *testing.T) {
	r := size(t, payments())
	all, payload := r.Estimates[0], r.Estimates[1]
	if all.Bytes != r.Bytes || all.EntryBytes != 150 || payload.EntryBytes != 262 {
		t.Errorf("%+v", r.Estimates)
	}
	if !scalar.EqualWithinAbs(payload.GB, 11.318, 0.0005) || !scalar.EqualWithinAbs(payload.GiB, 10.541, 0.0005) {
		t.Errorf("payload plus overhead: %g GB, %g GiB", payload.GB, payload.GiB)
	}
	if got := r.Estimates[1].Bytes; got != 11_318_400_000 {
		t.Errorf("size with overhead = %d, want 11.3184 GB", got)
	}
}

func TestSizeJSON(t *testing.T) {
	text, err := json.Marshal(size(t, payments()))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{`"schema":"keyspread/dedup-size/v1"`, `"basis":"simulated"`, `"keys":43200000`,
		`"bytes":6480000000`} {
		if !strings.Contains(string(text), want) {
			t.Errorf("no %s in %s", want, text)
		}
	}
}

// The filter sizes must match the textbook formulas.
func TestFilters(t *testing.T) {
	r := size(t, payments())
	find := func(kind string, target float64) FilterSize {
		for _, f := range r.Filters {
			if f.Kind == kind && f.Target == target {
				return f
			}
		}
		t.Fatalf("no %s for %g", kind, target)
		return FilterSize{}
	}
	one, tenth := find("bloom", 0.01), find("bloom", 0.001)
	if !scalar.EqualWithinAbs(one.BitsPerKey, 9.585, 0.0005) || one.Hashes != 7 ||
		!scalar.EqualWithinAbs(one.MB, 51.76, 0.005) ||
		!scalar.EqualWithinAbs(one.TwoGenerationsMB, 103.52, 0.005) {
		t.Errorf("1 %%: %+v", one)
	}
	if !scalar.EqualWithinAbs(one.FalsePositive, 0.01004, 0.000005) {
		t.Errorf("real rate at 7 hashes: %g", one.FalsePositive)
	}
	if !scalar.EqualWithinAbs(tenth.BitsPerKey, 14.378, 0.0005) || tenth.Hashes != 10 ||
		!scalar.EqualWithinAbs(tenth.MB, 77.64, 0.005) {
		t.Errorf("0.1 %%: %+v", tenth)
	}
	cuckoo := find("cuckoo", 0.01)
	if cuckoo.Kind != "cuckoo" || cuckoo.Fingerprint != 12 || !scalar.EqualWithinAbs(cuckoo.BitsPerKey, 12.632, 0.0005) ||
		!scalar.EqualWithinAbs(cuckoo.MB, 68.21, 0.005) || !scalar.EqualWithinAbs(cuckoo.FalsePositive, 0.00195, 0.00001) {
		t.Errorf("%+v", cuckoo)
	}
	if !scalar.EqualWithinAbs(one.DroppedPerTTL, 432_000, 1e-6) {
		t.Errorf("%g first payments dropped a day, want 432,000", one.DroppedPerTTL)
	}
}

// The reference value averages over a Poisson number of keys per 256-bit block.
func TestSplitBlockRate(t *testing.T) {
	for _, p := range []float64{0.1, 0.01, 0.001} {
		f := splitBlockSize(43_200_000, p)
		mean := 256 / f.BitsPerKey
		sum := 0.0
		for i := 1; i < 400; i++ {
			logFactorial, _ := math.Lgamma(float64(i) + 1)
			sum += math.Exp(float64(i)*math.Log(mean)-mean-logFactorial) * math.Pow(1-math.Pow(31.0/32, float64(i)), 8)
		}
		if !scalar.EqualWithinAbs(sum, p, p/1000) || !scalar.EqualWithinAbs(f.FalsePositive, p, p/1000) {
			t.Errorf("%g: by Poisson %g, stated %g, at %g bits a key", p, sum, f.FalsePositive, f.BitsPerKey)
		}
		if bloom := bloomSize(43_200_000, p); f.BitsPerKey <= bloom.BitsPerKey {
			t.Errorf("%g: split-block filter needs %g bits, fewer than the classic filter's %g", p, f.BitsPerKey,
				bloom.BitsPerKey)
		}
	}
}

// A table that keeps a year of history has 365 times the rows that it needs.
func TestSweep(t *testing.T) {
	want := SweepSize{Rows: 43_200_000, PeakRows: 45_000_000, RowsPerSweep: 1_800_000, Batches: 180}
	if got := size(t, payments()).Sweep; got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	p := payments()
	p.TTL, p.LongestRedelivery = 365*24*hour, 12*hour
	long := size(t, p)
	if rows := long.Sweep.Rows; rows != 15_768_000_000 || rows != 365*want.Rows || long.TTL.Verdict != "long" {
		t.Errorf("%+v, %+v", long.Sweep, long.TTL)
	}
}

// The sweep formulas must match a real store that receives 1,800 rows per hour.
func TestSweepOnAStore(t *testing.T) {
	store, err := dedup.NewReference(dedup.Lifetimes{Lease: 1, TTL: 86_400})
	if err != nil {
		t.Fatal(err)
	}
	var key [8]byte
	peak, upper := 0, 0
	for second := int64(0); second < 36*3600; second++ {
		if second%3600 == 0 {
			peak = max(peak, store.Len())
			swept, err := store.Sweep(t.Context(), dedup.Time(second))
			if err != nil {
				t.Fatal(err)
			}
			if second >= 26*3600 {
				upper = max(upper, swept)
				if swept != 1800 {
					t.Fatalf("%d rows at second %d", swept, second)
				}
			}
		}
		if second%2 == 0 {
			for i := range key {
				key[i] = byte(second >> (8 * i))
			}
			claim, err := store.Claim(t.Context(), key[:], dedup.Time(second))
			if err != nil {
				t.Fatal(err)
			}
			if err := store.Complete(t.Context(), key[:], claim.Token, nil, dedup.Time(second)); err != nil {
				t.Fatal(err)
			}
		}
	}
	p := payments()
	p.Rate = 0.5
	if s := size(t, p).Sweep; int64(peak) != s.PeakRows || int64(upper) != s.RowsPerSweep {
		t.Errorf("measured peak %d and %d rows per sweep, calculated %d and %d", peak, upper, s.PeakRows, s.RowsPerSweep)
	}
}

func TestRelationalNeedsSweep(t *testing.T) {
	r := size(t, payments())
	expires := map[string]string{}
	for _, s := range r.Stores {
		expires[s.Store] = s.Expires
	}
	if !strings.Contains(expires["redis"], "automatic") || !strings.Contains(expires["postgres"], "sweep") {
		t.Errorf("%v", expires)
	}
}

// A TTL below the longest redelivery plus a margin gets a warning.
func TestTTLCoversRedelivery(t *testing.T) {
	for _, row := range []struct {
		ttl, longest Duration
		verdict      string
	}{
		{12 * hour, 0, "unknown"},
		{11 * hour, 12 * hour, "short"},
		{12*hour - 1, 12 * hour, "short"},
		{12 * hour, 12 * hour, "no-margin"},
		{11*hour - 1, 10 * hour, "no-margin"},
		{11 * hour, 10 * hour, "enough"},
		{24 * hour, 12 * hour, "enough"},
		{14 * 24 * hour, 12 * hour, "long"},
	} {
		p := payments()
		p.TTL, p.LongestRedelivery = row.ttl, row.longest
		r := size(t, p)
		if r.TTL.Verdict != row.verdict {
			t.Errorf("ttl %s, longest %s: %s, want %s", row.ttl, row.longest, r.TTL.Verdict, row.verdict)
		}
		warned := finding.Has(r.Findings, ShortTTL)
		if warned != (row.verdict == "short" || row.verdict == "no-margin") {
			t.Errorf("%s: %v", row.verdict, r.Findings)
		}
	}
}

// The result shows each way to use less memory.
func TestMitigations(t *testing.T) {
	p := payments()
	p.LongestRedelivery = 10 * hour
	r := size(t, p)
	want := map[string][2]int64{ // keys, bytes
		"shard":       {10_800_000, 1_620_000_000}, // 4 nodes
		"shorter ttl": {19_800_000, 2_970_000_000}, // 11 h
		"two tiers":   {1_800_000, 270_000_000},
	}
	for _, w := range r.Mitigations {
		if got := [2]int64{w.Keys, w.Bytes}; got != want[w.Name] ||
			!scalar.EqualWithinAbs(w.Saved, 1-float64(w.Bytes)/float64(r.Bytes), 1e-12) || w.Text == "" {
			t.Errorf("%+v, want %v", w, want[w.Name])
		}
		if w.Name == "two tiers" && w.DurableBytes != r.Bytes {
			t.Errorf("the durable tier holds %d", w.DurableBytes)
		}
		delete(want, w.Name)
	}
	if len(want) > 0 {
		t.Errorf("missing: %v", want)
	}
}

// This sizes a store for 100,000 events per second, a TTL of 24 hours and 100 bytes per key.
func TestLargeWindow(t *testing.T) {
	r := size(t, SizeParameters{Rate: 100_000, TTL: 24 * hour, EntryBytes: 100, Partitions: 10})
	if r.Keys != 8_640_000_000 || r.GB != 864 || r.Partitions.MeanGB != 86.4 {
		t.Errorf("%d keys, %g GB, %+v", r.Keys, r.GB, r.Partitions)
	}
}

// Segment reports about 60 billion keys in 1.5 TB for a four-week window.
func TestSegmentScale(t *testing.T) {
	r := size(t, SizeParameters{Rate: 60e9 / (28 * 86_400), TTL: 28 * 24 * hour, EntryBytes: 25})
	if !scalar.EqualWithinAbs(float64(r.Keys), 60e9, 1e3) || !scalar.EqualWithinAbs(r.GB, 1500, 0.001) {
		t.Errorf("%d keys, %g GB", r.Keys, r.GB)
	}
	for _, f := range r.Filters {
		if f.Bytes <= 0 || f.FalsePositive > f.Target*1.02 {
			t.Errorf("%+v", f)
		}
	}
}

// The reference values use integer arithmetic.
func TestSizeExact(t *testing.T) {
	for seed := int64(1); seed <= 300; seed++ {
		random := rand.New(rand.NewPCG(uint64(seed), 0))
		hundredths := 1 + random.Int64N(1e9)
		ttl := Duration(1 + random.Int64N(int64(400*24*time.Hour)))
		r := size(t, SizeParameters{Rate: float64(hundredths) / 100, TTL: ttl, EntryBytes: 1})
		want := new(big.Int).Mul(big.NewInt(hundredths), big.NewInt(int64(ttl)))
		want.Add(want, big.NewInt(1e11-1)).Div(want, big.NewInt(1e11))
		if r.Keys != want.Int64() {
			t.Errorf("seed %d: %d/100 a second for %d ns: %d keys, want %d", seed, hundredths, ttl, r.Keys, want)
		}
	}
	if r := size(t, SizeParameters{Rate: 0.1, TTL: 24 * hour, EntryBytes: 1}); r.Keys != 8640 {
		t.Errorf("rate 0.1/s: %d keys, want 8640", r.Keys)
	}
	for perDay := int64(10_000); perDay <= 3_000_000; perDay += 10_000 {
		if r := size(t, SizeParameters{Rate: float64(perDay) / 86400, TTL: 30 * 24 * hour, EntryBytes: 1}); r.Keys != 30*perDay {
			t.Errorf("%d a day for 30 days: %d keys", perDay, r.Keys)
		}
	}
}

// A result has either each store's own size or the plain product, so that no two totals compete.
func TestOneKindOfSize(t *testing.T) {
	r := size(t, SizeParameters{Rate: 5000, TTL: 24 * hour, Partitions: 10})
	assert.Check(t, r.Parameters.KeyBytes == 36 && r.Bytes == 0 && r.Estimates == nil)
	perKey := map[string]float64{}
	for _, s := range r.Stores {
		perKey[s.Store] = math.Round(float64(s.Bytes) / 432e6)
		assert.Equal(t, s.PartitionBytes, s.Bytes/10)
	}
	assert.DeepEqual(t, perKey, map[string]float64{
		"memory": 34, "bbolt": 188, "redis": 164, "redis-no-fsync": 164, "postgres": 255, "two-tier-redis-postgres": 255,
	})
	for _, s := range size(t, payments()).Stores {
		assert.Check(t, s.Bytes == 0 && s.OneCaller > 0, "%+v", s)
	}
}

func TestSizeErrors(t *testing.T) {
	for want, change := range map[string]func(*SizeParameters){
		"rate 0":               func(p *SizeParameters) { p.Rate = 0 },
		"rate NaN":             func(p *SizeParameters) { p.Rate = math.NaN() },
		"rate +Inf":            func(p *SizeParameters) { p.Rate = math.Inf(1) },
		"ttl 0s":               func(p *SizeParameters) { p.TTL = 0 },
		"entry of -1 bytes":    func(p *SizeParameters) { p.EntryBytes = -1 },
		"more than 2⁶³":        func(p *SizeParameters) { p.Rate = 1e300 },
		"more than 10¹⁵":       func(p *SizeParameters) { p.Rate = 1e12 },
		"bytes = keys · entry": func(p *SizeParameters) { p.Rate, p.EntryBytes = 1e9, 1<<40 },
		"-1 partitions":        func(p *SizeParameters) { p.Partitions = -1 },
		"and 265 years":        func(p *SizeParameters) { p.LongestRedelivery = math.MaxInt64 },
	} {
		p := payments()
		change(&p)
		if _, err := calculateSize(p); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v", want, err)
		}
	}
}

func TestTTLFollowsFromRedelivery(t *testing.T) {
	p := SizeParameters{Rate: 500, EntryBytes: 150, LongestRedelivery: 10 * hour}
	r := size(t, p)
	if r.Parameters.TTL != 11*hour || r.Keys != 500*11*3600 || r.TTL.Verdict != "enough" {
		t.Errorf("ttl %s, %d keys, %s; want 11h, with the default margin", r.Parameters.TTL, r.Keys, r.TTL.Verdict)
	}
}

func TestAStoreIsTooSlowOnlyAboveBothRates(t *testing.T) {
	p := SizeParameters{TTL: hour, Benchmarked: []StoreSpeed{
		{Store: "gains", OneCaller: 1000, SixteenCallers: 8000}, {Store: "loses", OneCaller: 2000, SixteenCallers: 1500},
	}}
	for rate, want := range map[float64]struct{ gains, loses, summary string }{
		1600: {fastEnough, fastEnough, "Every store that was measured"},
		2000: {fastEnough, littleRoom, "Every store that was measured"},
		2001: {fastEnough, tooSlow, "These stores were too slow for 2,001 records/s in your benchmark: loses"},
		8000: {littleRoom, tooSlow, "These stores were too slow for 8,000 records/s in your benchmark: loses"},
		8001: {tooSlow, tooSlow, "No store that was measured"},
	} {
		p.Rate = rate
		r := size(t, p)
		assert.Check(t, r.Stores[0].Verdict == want.gains && r.Stores[1].Verdict == want.loses, "%g/s: %+v", rate, r.Stores[:2])
		assert.Check(t, strings.HasPrefix(describeSpeed(r), want.summary), describeSpeed(r))
		assert.DeepEqual(t, r.storesWith(notMeasured), []string{"memory", "bbolt", "redis", "postgres"})
	}
}

// One bbolt store reaches 1,500/s, and a group has at most one consumer for each partition.
func TestEachConsumerHasItsOwnLocalStore(t *testing.T) {
	for partitions, want := range map[int]string{0: perConsumer, 5: tooSlow, 6: perConsumer, 24: perConsumer} {
		r := size(t, SizeParameters{Rate: 8000, TTL: hour, Partitions: partitions})
		bolt, postgres := r.Stores[1], r.Stores[4]
		assert.Check(t, bolt.Verdict == want && bolt.Consumers == 6, "%d partitions: %+v", partitions, bolt)
		assert.Check(t, postgres.Verdict == tooSlow && postgres.Consumers == 0, "%d partitions: %+v", partitions, postgres)
		assert.Equal(t, strings.Contains(describeSpeed(r), "bbolt"), want == tooSlow)
		assert.Check(t, strings.Contains(describeLocalStores(r), "at least 6 evenly loaded consumers"))
	}
}

func TestSummaryDoesNotRuleOutUnmeasuredStores(t *testing.T) {
	p := SizeParameters{Rate: 500_000, TTL: hour, Partitions: 12}
	assert.Equal(t, describeSpeed(size(t, p)), "Only these stores reached 500,000 records/s on a small machine with 2 cores: memory")
	p.Benchmarked = builtInSpeeds[:3]
	assert.Equal(t, describeSpeed(size(t, p)), "These stores were too slow for 500,000 records/s in your benchmark: bbolt, redis")
}

// A filter names a constructor exactly when package filter can build it.
func TestBuildableFilters(t *testing.T) {
	kinds := map[string]int{}
	for _, f := range size(t, payments()).Filters {
		var err error
		switch f.Constructor {
		case "NewBloom":
			_, err = filter.NewBloom(filter.BloomOptions{Keys: 1000, Rate: f.Target})
		case "NewCuckoo":
			_, err = filter.NewCuckoo(filter.CuckooOptions{Keys: 1000, FingerprintBits: f.Fingerprint})
		case "":
			if f.Kind != "bloom" {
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
	if kinds["bloom "] != 2 || kinds["split-block-bloom NewBloom"] != 2 || kinds["cuckoo NewCuckoo"] != 2 {
		t.Errorf("%v", kinds)
	}
}

// A shorter TTL must not be recommended when the redelivery delay is unknown.
func TestMitigationText(t *testing.T) {
	r := size(t, payments())
	var names, texts []string
	for _, w := range r.Mitigations {
		names, texts = append(names, w.Name), append(texts, w.Text)
	}
	if text := strings.Join(texts, "\n"); !strings.Contains(text, "comparison only") || slices.Contains(names, "shorter ttl") {
		t.Errorf("%q, %q", names, texts)
	}
}
