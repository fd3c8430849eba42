package placement_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	gocmp "github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// table returns a key table with the given records; a nil key is the null key.
func table(t testing.TB, keys [][]byte, records []int64) *keytable.Table {
	t.Helper()
	var table keytable.Table
	for i, key := range keys {
		if _, err := table.Add(key, records[i], 10*records[i], 0); err != nil {
			t.Fatal(err)
		}
	}
	return &table
}

func client(t testing.TB, name string) *partition.Client {
	t.Helper()
	c, err := partition.Lookup(name)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// A fixture holds the arguments of Spreads that a test does not vary.
type fixture struct {
	placement.Options
	t       testing.TB
	traffic *traffic.Traffic
	topic   partition.Topic
}

func spreader(t testing.TB, keys *keytable.Table, c *partition.Client, e partition.KeyEncoding) *fixture {
	return &fixture{t: t, traffic: &traffic.Traffic{Keys: keys}, topic: partition.Topic{Client: c, Encoding: e}}
}

func (f *fixture) Spreads(counts ...int) []*placement.Balance {
	f.t.Helper()
	balances, err := placement.Spreads(f.t.Context(), f.traffic, f.topic, counts, f.Options)
	assert.NilError(f.t, err)
	return balances
}

func (f *fixture) Spread(n int) *placement.Balance { return f.Spreads(n)[0] }

// Sweep adds enough counts to get compact results.
func (f *fixture) Sweep(wanted ...int) []*placement.Balance {
	return f.Spreads(append(wanted, counts(1, 64)...)...)[:len(wanted)]
}

var names = cmpopts.EquateComparable(partition.Name{})

// A constant key uses one of 15 partitions: https://github.com/boom-astro/boom/issues/194
func TestConstantKey(t *testing.T) {
	keys := table(t, [][]byte{[]byte("ztf")}, []int64{1000})
	for name, want := range map[string]int{"rust-rdkafka": 10, "java": 9} {
		got := spreader(t, keys, client(t, name), partition.Raw).Spread(15)
		if *got.Imbalance != 15 || got.Idle != 14 || *got.TopKeys[0].Partition != want || got.Load[want].Records != 1000 {
			t.Errorf("%s: imbalance %v, idle %d, partition %d", name, *got.Imbalance, got.Idle, *got.TopKeys[0].Partition)
		}
	}
}

// If one key has 80% of the records, more partitions increase the imbalance and barely reduce its
// partition's load:
// https://github.com/j3-signalroom/kafka_cluster-topic-key_distribution_analyzer-tool
func TestHotKey(t *testing.T) {
	keys, records := [][]byte{[]byte("hot-key")}, []int64{8000}
	for i := range 2000 {
		keys, records = append(keys, fmt.Appendf(nil, "cold-key-%d", i)), append(records, 1)
	}
	s := spreader(t, table(t, keys, records), client(t, "java"), partition.Raw)
	for _, row := range []struct {
		n, partition     int
		share, imbalance float64
	}{{3, 0, .8668, 2.6}, {6, 3, .8344, 5.01}, {12, 3, .8179, 9.81}} {
		got := s.Spread(row.n)
		share := float64(got.Load[row.partition].Records) / 10000
		if *got.TopKeys[0].Partition != row.partition || !scalar.EqualWithinAbs(share, row.share, 1e-9) ||
			!scalar.EqualWithinAbs(*got.Imbalance, row.imbalance, 0.006) {
			t.Errorf("at %d: partition %d, share %v, imbalance %v; want %v",
				row.n, *got.TopKeys[0].Partition, share, *got.Imbalance, row)
		}
	}
}

// Loads must match placing each key individually, and no record may be lost.
func TestSpreadAddsUp(t *testing.T) {
	testmode.Check(t, func(rt *rapid.T) {
		name := rapid.SampledFrom([]string{"java", "librdkafka", "sarama", "kafka-go", "spring-hashcode", "kinesis",
			"flink", "jump"}).Draw(rt, "client")
		n := rapid.IntRange(1, 40).Draw(rt, "partitions")
		texts := rapid.SliceOfNDistinct(rapid.SliceOfN(rapid.Byte(), 0, 20), 1, 60,
			func(b []byte) string { return string(b) }).Draw(rt, "keys")
		var keys [][]byte
		var records []int64
		for _, text := range texts {
			keys = append(keys, append([]byte{}, text...))
		}
		if rapid.Bool().Draw(rt, "null key") {
			keys = append(keys, nil)
		}
		for range keys {
			records = append(records, rapid.Int64Range(0, 1000).Draw(rt, "records"))
		}

		c := client(t, name)
		got := spreader(t, table(t, keys, records), c, partition.Raw).Spread(n)
		want := make([]traffic.Load, n)
		var undecided, even int64
		total := int64(0)
		for i, key := range keys {
			total += records[i]
			p, ok := c.Place(key, n).Partition()
			if !ok {
				undecided += records[i]
				if c.RuleOf(key) != partition.Refused {
					even += records[i]
				}
				continue
			}
			want[p].Records += records[i]
			want[p].Bytes += 10 * records[i]
			want[p].Keys++
		}
		for i := range int(even) { // The records and their bytes are dealt out one by one.
			want[n-1-i%n].Records++
		}
		for i := range 10 * int(even) {
			want[n-1-i%n].Bytes++
		}
		sum, counted := int64(0), int64(0)
		for p := range want {
			want[p].Partition = p
			if got.Load[p] != want[p] {
				rt.Fatalf("partition %d: got %+v, want %+v", p, got.Load[p], want[p])
			}
			sum += got.Load[p].Records
		}
		for _, u := range got.Undecided {
			counted += u.Records
		}
		if counted != undecided || sum+counted-even != total || got.Records != total {
			rt.Fatalf("loads %d and undecided %d of %d records; want undecided %d of %d",
				sum, counted, got.Records, undecided, total)
		}
		if (got.Imbalance == nil) != (sum == 0) {
			rt.Fatalf("imbalance %v with %d records placed", got.Imbalance, sum)
		}
		if got.Imbalance != nil && (*got.Imbalance < 1-1e-12 || *got.Imbalance > float64(n)+1e-9) {
			rt.Fatalf("imbalance %v is not in 1…%d", *got.Imbalance, n)
		}
		for i := 1; i < len(got.TopKeys); i++ {
			if got.TopKeys[i].Records > got.TopKeys[i-1].Records {
				rt.Fatalf("top keys are not sorted: %+v", got.TopKeys)
			}
		}
		if _, err := json.Marshal(got); err != nil {
			rt.Fatal(err)
		}
	})
}

// Keys must be shown in decoded form.
func TestSpreadShowsKeys(t *testing.T) {
	key, err := partition.Int64.AppendKey(nil, "8831")
	if err != nil {
		t.Fatal(err)
	}
	got := spreader(t, table(t, [][]byte{key}, []int64{1}), client(t, "java"), partition.Int64).Spread(12)
	if got.TopKeys[0].Key.Reveal() != "8831" || *got.TopKeys[0].Partition != 0 || got.KeyEncoding != "int64" {
		t.Errorf("got %q on %d (%s), want 8831 on 0 (int64)", got.TopKeys[0].Key.Reveal(), *got.TopKeys[0].Partition, got.KeyEncoding)
	}
	got = spreader(t, table(t, [][]byte{{0xc3, 0x28}, nil}, []int64{2, 1}), client(t, "java"),
		partition.Raw).Spread(12)
	if got.TopKeys[0].Key.Reveal() != "\xc3(" || !got.TopKeys[1].Key.IsZero() {
		t.Errorf("got %+v", got.TopKeys)
	}
	assert.DeepEqual(t, got.Findings,
		[]finding.Finding{{Code: finding.UnhashedRecords, Variant: finding.CountedEvenly, Count: 1, Total: 3}}, names)
}

// weigh returns two tables of the same keys. Byte counts in the first equal record counts in the
// second.
func weigh(t *testing.T, random *rand.Rand, keys int) (bytes, records *keytable.Table) {
	t.Helper()
	bytes, records = &keytable.Table{}, &keytable.Table{}
	for i := range keys {
		key := fmt.Appendf(nil, "user-%d", i)
		if i == 0 {
			key = nil
		}
		weight := int64(random.ExpFloat64() * 5000)
		if i == 7 {
			weight *= int64(keys) // a hot key by bytes
		}
		if _, err := bytes.Add(key, random.Int64N(10), weight, 0); err != nil {
			t.Fatal(err)
		}
		if _, err := records.Add(key, weight, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	return bytes, records
}

// metricsOf normalises a spread so that results by bytes and by records can be compared.
func metricsOf(r *placement.Balance, by placement.Weight) placement.Balance {
	normalised := *r
	normalised.By = ""
	normalised.Records, normalised.Bytes = r.Of(r.Records, r.Bytes), 0
	normalised.BytesImbalance = nil
	normalised.Findings = nil
	normalised.Load, normalised.TopKeys, normalised.Undecided = nil, nil, nil
	for _, l := range r.Load {
		normalised.Load = append(normalised.Load,
			traffic.Load{Partition: l.Partition, Keys: l.Keys, Records: by.Of(l.Records, l.Bytes)})
	}
	for _, k := range r.TopKeys {
		k.Records, k.Bytes = by.Of(k.Records, k.Bytes), 0
		normalised.TopKeys = append(normalised.TopKeys, k)
	}
	for _, u := range r.Undecided {
		u.Records, u.Bytes = by.Of(u.Records, u.Bytes), 0
		normalised.Undecided = append(normalised.Undecided, u)
	}
	if r.HotKey != nil {
		hot := *r.HotKey
		hot.Records, hot.Bytes = by.Of(hot.Records, hot.Bytes), 0
		normalised.HotKey = &hot
	}
	return normalised
}

// Weighting by bytes must give the same metrics as weighting by records when the numbers are
// equal. The slow placement test runs only on the small inputs.
func TestByBytes(t *testing.T) {
	random := rand.New(rand.NewPCG(11, 1))
	for _, keys := range []int{5, 500} {
		bytes, records := weigh(t, random, keys)
		for _, name := range []string{"java", "librdkafka", "kinesis", "kafka-go"} {
			byBytes := spreader(t, bytes, client(t, name), partition.Raw)
			byRecords := spreader(t, records, client(t, name), partition.Raw)
			plain := spreader(t, bytes, client(t, name), partition.Raw)
			byBytes.By = placement.Bytes
			for _, list := range [][]int{{1, 2, 12, 40}, counts(1, 65)} {
				tested := keys == 5
				byBytes.Test, byRecords.Test = tested, tested
				got, want, unweighed := byBytes.Spreads(list...), byRecords.Spreads(list...), plain.Spreads(list...)
				for _, i := range []int{0, 1, 2, len(list) - 1} {
					if len(list) <= 16 && (got[i].ImbalancePValue != nil) != (tested && got[i].HotKey != nil) {
						t.Fatalf("%s, %d keys at %d: compared with random placements: %v",
							name, keys, list[i], got[i].ImbalancePValue != nil)
					}
					if diff := gocmp.Diff(metricsOf(want[i], placement.Records), metricsOf(got[i], placement.Bytes), names); diff != "" {
						t.Fatalf("%s, %d keys at %d (-records +bytes):\n%s", name, keys, list[i], diff)
					}
					if diff := gocmp.Diff(got[i].Imbalance, unweighed[i].BytesImbalance); diff != "" ||
						got[i].By != placement.Bytes || unweighed[i].By != placement.Records {
						t.Fatalf("%s, %d keys at %d: byte imbalance depends on the weighting:\n%s", name, keys, list[i], diff)
					}
				}
			}
		}
	}
}

// Measured bytes are classified by imbalance alone, without a statistical test.
func TestObservedBytes(t *testing.T) {
	r := placement.Measure([]traffic.Load{{Bytes: 300}, {Bytes: 100}, {Bytes: 200}}, placement.Bytes)
	if *r.Imbalance != 1.5 || *r.BytesImbalance != 1.5 || *r.Verdict != "uneven" || r.PValue != nil || r.Counted != "" {
		t.Errorf("%+v", r)
	}
}

// Tenant totals must match a direct sum over keys.
func TestTenants(t *testing.T) {
	for seed := range uint64(4) {
		random := rand.New(rand.NewPCG(seed, 7))
		tenants := []string{""}
		for i := range 1 + 13*seed {
			tenants = append(tenants, fmt.Sprintf("tenant-%d", i))
		}
		tenants = append(tenants, "\xff")
		keys := &keytable.Table{}
		keys.SetTenants(tenants)
		of := map[string]string{}
		for i := range 200 {
			key, tenant := fmt.Sprintf("user-%d", i), random.IntN(len(tenants))
			of[key] = tenants[tenant]
			if _, err := keys.Add([]byte(key), random.Int64N(1000), random.Int64N(1000), tenant); err != nil {
				t.Fatal(err)
			}
		}
		for _, by := range []placement.Weight{placement.Records, placement.Bytes} {
			for _, n := range []int{1, 12, 70} {
				c := client(t, "java")
				all := map[string]*placement.Tenant{}
				reached := map[string]map[int]bool{}
				var seen []string
				for i := range keys.Len() {
					name := of[string(keys.Key(i))]
					if name == "" {
						continue
					}
					if all[name] == nil {
						seen = append(seen, name)
						all[name], reached[name] = &placement.Tenant{Name: partition.TenantName(name)}, map[int]bool{}
					}
					p, _ := c.Place(keys.Key(i), n).Partition()
					reached[name][p] = true
					all[name].Keys++
					all[name].Records += keys.Records(i)
					all[name].Bytes += keys.Bytes(i)
				}
				var want []placement.Tenant
				total := by.Of(keys.Total())
				for _, name := range seen {
					tenant := all[name]
					tenant.Partitions = len(reached[name])
					tenant.Share = float64(by.Of(tenant.Records, tenant.Bytes)) / float64(total)
					want = append(want, *tenant)
				}
				slices.SortStableFunc(want, func(a, b placement.Tenant) int {
					return cmp.Compare(by.Of(b.Records, b.Bytes), by.Of(a.Records, a.Bytes))
				})
				want = want[:min(len(want), 20)]

				s := spreader(t, keys, c, partition.Raw)
				s.By = by
				got := s.Spread(n)
				if diff := gocmp.Diff(want, got.Tenants, names); diff != "" || got.TenantCount != len(all) {
					t.Fatalf("seed %d, by %s at %d: %d of %d tenants (-want +got):\n%s", seed, by, n, got.TenantCount, len(all), diff)
				}
				assert.Equal(t, len(s.Sweep(n)[0].Tenants), 0)
			}
		}
	}
}

// One key has 6 of 7 MB, in 1% of the records.
func TestUnevenBytes(t *testing.T) {
	keys := traffic.NewCounter()
	for i := range 10_000 {
		assert.NilError(t, keys.Add(fmt.Append(nil, i), 1, 100, ""))
	}
	s := spreader(t, keys.Table(), client(t, "java"), partition.Raw)
	assert.Equal(t, len(s.Spread(6).Findings), 0)

	assert.NilError(t, keys.Add([]byte("video"), 100, 6e6, ""))
	s.traffic.Keys = keys.Table()
	b := s.Spread(6)
	f, _ := finding.Find(b.Findings, finding.UnevenBytes)
	assert.Equal(t, f.Name, partition.KeyName("video"))
	assert.Equal(t, *b.Verdict, placement.Uneven)
	assert.Check(t, scalar.EqualWithinAbs(*b.Imbalance, 1.05, 0.05), *b.Imbalance)
	assert.Check(t, scalar.EqualWithinAbs(f.Value, (6e6+1e6/6)/(7e6/6), 0.01), f.Value)
}

// The producer sends all records to partition 0, which no client would do.
func TestBlockedRowsHaveNoVerdict(t *testing.T) {
	s := spreader(t, users(t, 1000), client(t, "java"), partition.Raw)
	s.traffic.Observed = &traffic.Observed{Partitions: 4, Loads: []traffic.Load{{Records: 1000}}}
	rows := s.Spreads(4, 8)
	measured, simulated := rows[0], rows[1]
	assert.Equal(t, *measured.Imbalance, 4.0)
	assert.Equal(t, *measured.Verdict, placement.Uneven)
	assert.Assert(t, simulated.Verdict == nil && finding.Blocked(simulated.Findings))
	assert.Assert(t, s.Sweep(8)[0].Verdict == nil)

	s.traffic.Findings = []finding.Finding{{Code: "about-the-input", Severity: finding.Blocker}}
	assert.Assert(t, s.Spread(4).Verdict == nil)
}

func TestInvalidArguments(t *testing.T) {
	recorded, java := &traffic.Traffic{Keys: users(t, 1)}, client(t, "java")
	_, err := placement.Spread(t.Context(), new(traffic.Traffic), partition.Topic{Client: java, Partitions: 1}, placement.Options{})
	assert.ErrorContains(t, err, "Traffic.Users: missing")
	_, err = placement.Spread(t.Context(), recorded, partition.Topic{Client: new(partition.Client), Partitions: 1}, placement.Options{})
	assert.ErrorContains(t, err, "no partitioner")
	_, err = placement.Churn(t.Context(), recorded, partition.Change{From: partition.Topic{Client: java, Partitions: 1}, To: partition.Topic{Client: java}})
	assert.ErrorContains(t, err, "partition count")
}
