package placement_test

import (
	"context"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/salting"
)

// mapping parses a client with an optional encoding, such as "java/avro-string:1".
func mapping(t testing.TB, name string) partition.Topic {
	t.Helper()
	name, encoding, ok := strings.Cut(name, "/")
	if !ok {
		encoding = "raw"
	}
	e, err := partition.ParseKeyEncoding(encoding)
	if err != nil {
		t.Fatal(err)
	}
	return partition.Topic{Client: client(t, name), Encoding: e}
}

// A churnFixture holds the arguments of Churns that a test does not vary.
type churnFixture struct {
	placement.ChurnOptions
	t       testing.TB
	traffic *traffic.Traffic
	change  partition.Change
}

// churner takes keys as text.
func churner(t testing.TB, keys *keytable.Table, from string, n int, to string) *churnFixture {
	t.Helper()
	change := partition.Change{From: mapping(t, from).Resized(n), To: mapping(t, to)}
	keys, err := keys.Encode(change.From.Encoding)
	assert.NilError(t, err)
	return &churnFixture{t: t, traffic: &traffic.Traffic{Keys: keys}, change: change}
}

func (f *churnFixture) Churn(m int) *placement.Movement {
	f.t.Helper()
	movements, err := placement.Churns(f.t.Context(), f.traffic, f.change, []int{m}, f.ChurnOptions)
	assert.NilError(f.t, err)
	return movements[0]
}

func (f *churnFixture) Sweep(ctx context.Context, largest int) (*placement.ChurnSweep, error) {
	f.change.To.Partitions = largest
	return placement.SweepChurn(ctx, f.traffic, f.change, f.ChurnOptions)
}

// users returns the keys user-0, user-1, … with one record each.
func users(t testing.TB, n int) *keytable.Table {
	return texts(t, n, func(i int) string { return fmt.Sprintf("user-%d", i) })
}

func texts(t testing.TB, n int, key func(i int) string) *keytable.Table {
	t.Helper()
	var keys [][]byte
	var records []int64
	for i := range n {
		keys, records = append(keys, []byte(key(i))), append(records, 1)
	}
	return table(t, keys, records)
}

// The expected counts for user-0 to user-99999 come from an independent implementation
// of Kafka's partitioner.
func TestChurnCounts(t *testing.T) {
	keys := users(t, 100_000)
	for _, row := range []struct{ n, m, moved int }{
		{6, 7, 85_807}, {6, 8, 75_091}, {6, 12, 50_086}, {12, 18, 66_541}, {12, 24, 49_944},
		{12, 16, 100_000 - 25_118}, {10, 11, 100_000 - 9_078}, {100, 101, 100_000 - 1_031}, {50, 100, 100_000 - 49_908},
		{12, 12, 0},
	} {
		got := churner(t, keys, "java", row.n, "java").Churn(row.m)
		if got.KeysMoved != row.moved || got.Keys != 100_000 || got.RecordsMoved != int64(row.moved) ||
			got.BytesMoved != 10*int64(row.moved) {
			t.Errorf("%d to %d: %d keys, %d records, %d bytes moved; want %d keys",
				row.n, row.m, got.KeysMoved, got.RecordsMoved, got.BytesMoved, row.moved)
		}
		if !scalar.EqualWithinAbs(*got.KeysMovedShare, *got.ExpectedShare, 0.005) {
			t.Errorf("%d to %d: share %v, expected %v", row.n, row.m, *got.KeysMovedShare, *got.ExpectedShare)
		}
	}
}

// Random UUIDs must move as often as a uniform hash predicts. The cases are from
// https://github.com/karafka/karafka/issues/2804 and
// https://github.com/apache/pulsar/issues/23603.
func TestChurnOfUUIDs(t *testing.T) {
	testmode.SkipUnlessLong(t)
	random := rand.New(rand.NewPCG(1, 2))
	keys := texts(t, 100_000, func(int) string {
		var b [16]byte
		for i := range b {
			b[i] = byte(random.Uint32())
		}
		b[6], b[8] = b[6]&0x0f|0x40, b[8]&0x3f|0x80 // version 4
		h := hex.EncodeToString(b[:])
		return h[:8] + "-" + h[8:12] + "-" + h[12:16] + "-" + h[16:20] + "-" + h[20:]
	})
	for _, row := range []struct {
		n, m  int
		moved float64
	}{
		{5, 10, .5}, {6, 8, .75}, {6, 12, .5}, {10, 11, .9091}, {10, 15, .6667}, {10, 20, .5}, {12, 18, .6667}, {12, 24, .5},
		{16, 17, .9412}, {30, 60, .5}, {48, 64, .75},
	} {
		for _, name := range []string{"java", "librdkafka", "sarama", "pulsar-java"} {
			got := churner(t, keys, name, row.n, name).Churn(row.m)
			if !scalar.EqualWithinAbs(*got.ExpectedShare, row.moved, 0.00005) || !scalar.EqualWithinAbs(*got.KeysMovedShare, *got.ExpectedShare, 0.005) {
				t.Errorf("%s %d to %d: %v moved, expected %v, want %v",
					name, row.n, row.m, *got.KeysMovedShare, *got.ExpectedShare, row.moved)
			}
		}
	}
}

// After growth to a multiple of N, keys from partition p go only to p, p+N, p+2N and so on.
func TestCleanSplit(t *testing.T) {
	keys := users(t, 1000)
	for _, n := range []int{1, 3, 6, 12} {
		for k := 1; k <= 5; k++ {
			got := churner(t, keys, "java", n, "java").Churn(k * n)
			if !got.CleanSplit {
				t.Errorf("%d to %d is not reported as a clean split", n, k*n)
			}
			if len(got.Flow) != k*n {
				t.Errorf("%d to %d: %d cells, want one for each new partition", n, k*n, len(got.Flow))
			}
			for i, f := range got.Flow {
				if f.From != i/k || f.To != i/k+n*(i%k) {
					t.Errorf("%d to %d: cell %d is %d to %d", n, k*n, i, f.From, f.To)
				}
			}
		}
	}
	if churner(t, keys, "java", 12, "java").Churn(18).CleanSplit {
		t.Error("12 to 18 is reported as a clean split")
	}
}

// Changing the client or key encoding moves keys even at the same partition count.
func TestChangeOfMapping(t *testing.T) {
	ids := texts(t, 10_000, func(i int) string { return fmt.Sprint(100_000 + i) })
	for _, row := range []struct {
		from     string
		n        int
		to       string
		m        int
		expected float64 // NaN if no formula applies
		same     bool
	}{
		{"kafkajs-legacy", 12, "kafkajs", 12, 11. / 12, false},
		{"java/avro-string:1", 12, "java/avro-string:2", 12, 11. / 12, false},
		{"java/raw", 12, "java/int64", 12, 11. / 12, false},
		{"java/raw", 12, "java/json", 24, 23. / 24, false},
		{"librdkafka", 12, "java", 18, 17. / 18, false},
		{"java", 12, "unmasked-murmur2", 12, .5, false},
		{"java", 16, "unmasked-murmur2", 16, 0, false},
		{"java", 12, "kafkajs", 12, 0, true},
		{"java", 12, "java", 12, 0, true},
		{"java/int64", 12, "franz-go/int64", 24, .5, true},
		{"sarama/avro-string:1", 12, "sarama/avro-string:2", 12, math.NaN(), false},
		{"spring-hashcode/int32", 12, "spring-hashcode/int64", 12, math.NaN(), false},
	} {
		got := churner(t, ids, row.from, row.n, row.to).Churn(row.m)
		if got.SameMapping != row.same || got.Keys != 10_000 {
			t.Errorf("%s to %s: same mapping %v, %d keys", row.from, row.to, got.SameMapping, got.Keys)
		}
		if math.IsNaN(row.expected) {
			if got.ExpectedShare != nil {
				t.Errorf("%s to %s: expected %v, want none",
					row.from, row.to, *got.ExpectedShare)
			}
			continue
		}
		if !scalar.EqualWithinAbs(*got.ExpectedShare, row.expected, 1e-12) || !scalar.EqualWithinAbs(*got.KeysMovedShare, row.expected, 0.015) { // three standard errors
			t.Errorf("%s/%d to %s/%d: %v moved, expected %v, want %v",
				row.from, row.n, row.to, row.m, *got.KeysMovedShare, *got.ExpectedShare, row.expected)
		}
		if row.expected == 0 && got.KeysMoved != 0 {
			t.Errorf("%s to %s: %d keys moved, want none", row.from, row.to, got.KeysMoved)
		}
	}
	// Small Java ints and longs have equal hash codes, so no key moves. With unrelated hashes, 91.7% would.
	if got := churner(t, ids, "spring-hashcode/int32", 12, "spring-hashcode/int64").Churn(12); got.KeysMoved != 0 {
		t.Errorf("%d keys moved from int to long", got.KeysMoved)
	}
}

func TestEncodingErrors(t *testing.T) {
	keys := &traffic.Traffic{Keys: table(t, [][]byte{nil, []byte("user-7")}, []int64{1, 1})}
	for _, row := range [][2]string{{"java", "java/int64"}, {"java/int64", "java"}} {
		change := partition.Change{From: mapping(t, row[0]).Resized(6), To: mapping(t, row[1]).Resized(6)}
		_, err := placement.Churn(t.Context(), keys, change)
		if err == nil || !strings.Contains(err.Error(), "int64") || !strings.Contains(err.Error(), `"user-7"`) {
			t.Errorf("%v: %v", row, err)
		}
	}
}

// Keys that either client does not hash must be counted separately.
func TestChurnUnhashedKeys(t *testing.T) {
	keys := table(t, [][]byte{[]byte("a"), {}, nil}, []int64{1, 10, 100})
	got := churner(t, keys, "java", 6, "librdkafka").Churn(6)
	want := []placement.UndecidedFlow{
		{From: "hashed", To: "random, sticky", Keys: 1, Records: 10},
		{From: "sticky", To: "random, sticky", Keys: 1, Records: 100},
	}
	if got.Keys != 1 || got.Records != 1 || fmt.Sprint(got.Undecided) != fmt.Sprint(want) {
		t.Errorf("%d keys, %d records, undecided %+v", got.Keys, got.Records, got.Undecided)
	}
	assert.DeepEqual(t, got.Findings, []finding.Finding{{Code: finding.UnhashedRecords, Count: 110, Total: 111}}, names)
	got = churner(t, keys, "kafka-go", 6, "java").Churn(6)
	if got.Keys != 0 || got.KeysMovedShare != nil || got.ExpectedShare != nil {
		t.Errorf("kafka-go: %+v", got)
	}
	if _, err := json.Marshal(got); err != nil {
		t.Error(err)
	}
}

func TestTenantsTouched(t *testing.T) {
	var keys keytable.Table
	java := client(t, "java")
	for i := range 40 {
		key := fmt.Appendf(nil, "user-%d", i)
		tenant := 3 // no name
		switch moves := java.Place(key, 6) != java.Place(key, 12); {
		case i >= 30:
		case moves:
			tenant = i % 2
		default:
			tenant = 1 + i%2
		}
		if _, err := keys.Add(key, 1, 0, tenant); err != nil {
			t.Fatal(err)
		}
	}
	keys.SetTenants([]string{"all move", "some move", "none moves", ""})
	got := churner(t, &keys, "java", 6, "java").Churn(12)
	if got.Tenants != 3 || got.TenantsTouched != 2 {
		t.Errorf("%d of %d tenants touched, want 2 of 3", got.TenantsTouched, got.Tenants)
	}
}

func TestEffects(t *testing.T) {
	c := churner(t, users(t, 100_000), "java", 12, "java")
	c.Effects = placement.EffectParameters{Lag: 120_000, ConsumerRate: 2_000, StateBytes: 10e9}
	got := c.Churn(18).Effects
	// Each of the 12 partitions lags by about 120,000 records, of which two thirds move. On 18 partitions, the first of the
	// 12 consumers has two of the old ones.
	assert.Check(t, scalar.EqualWithinRel(float64(got.AtRisk.WaitingRecords), 12*120_000*2/3, 0.03), got.AtRisk)
	assert.Check(t, scalar.EqualWithinRel(got.Switch.BacklogSeconds, 60, 1e-9), got.Switch.BacklogSeconds)
	assert.Check(t, scalar.EqualWithinRel(got.AtRisk.Seconds-300, 120, 0.02), got.AtRisk)
	if got.State.Of != "state" || got.State.BytesMoved != 6_654_100_000 || *got.State.SecondsAll != 200 ||
		!scalar.EqualWithinAbs(*got.State.SecondsMoved, 133.082, 1e-9) {
		t.Errorf("state: %+v", got.State)
	}
	// Consumers that use offsets as versions lose updates:
	// https://www.slideshare.net/Dainius/dont-change-the-partition-count-for-kafka-topics
	if got.Compaction != (placement.Compaction{KeysLeftBehind: 66_541, OffsetAsVersion: "fail"}) {
		t.Errorf("compaction: %+v", got.Compaction)
	}
	if got := c.Churn(12).Effects.Compaction; got != (placement.Compaction{OffsetAsVersion: "pass"}) {
		t.Errorf("compaction without a change: %+v", got)
	}

	c.Effects = placement.EffectParameters{}
	got = c.Churn(18).Effects
	if got.Switch != nil || got.OvertakenRecords != nil || got.State.Of != "records" ||
		got.State.BytesMoved != 665_410 {
		t.Errorf("without parameters: %+v", got)
	}
	if got := churner(t, users(t, 10), "kinesis", 3, "kinesis").Churn(6).Effects; got != nil {
		t.Errorf("a system without topics: %+v", got)
	}
}

func TestShrinkingWarns(t *testing.T) {
	for name, want := range map[string]bool{"java": true, "pulsar-java": true, "kinesis": false} {
		got := churner(t, users(t, 10), name, 12, name).Churn(6)
		assert.Equal(t, finding.Has(got.Findings, finding.NeedsNewTopic), want, name)
	}
}

func TestSweep(t *testing.T) {
	c := churner(t, users(t, 1000), "java", 12, "java")
	got, err := c.Sweep(t.Context(), 48)
	if err != nil {
		t.Fatal(err)
	}
	if len(got.Counts) != 36 || got.Keys != 1000 {
		t.Fatalf("%d counts, %d keys", len(got.Counts), got.Keys)
	}
	for i, r := range got.Counts {
		want := c.Churn(r.Partitions)
		if r.KeysMoved != want.KeysMoved || r.RecordsMoved != want.RecordsMoved ||
			*r.ExpectedShare != *want.ExpectedShare || r.CleanSplit != want.CleanSplit {
			t.Errorf("%d: %+v, want %+v", r.Partitions, r, want)
		}
		if r.CleanSplit != (r.Partitions%12 == 0) {
			t.Errorf("%d: clean split %v", r.Partitions, r.CleanSplit)
		}
		if i > 0 {
			before := got.Counts[i-1]
			if *before.ExpectedShare > *r.ExpectedShare ||
				*before.ExpectedShare == *r.ExpectedShare && before.Partitions > r.Partitions {
				t.Errorf("%d comes before %d", before.Partitions, r.Partitions)
			}
		}
	}
	stopped, cancel := context.WithCancel(t.Context())
	cancel()
	if _, err := c.Sweep(stopped, 48); !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	// Without a formula, counts are sorted by actual movement.
	ids, err := churner(t, users(t, 1000), "sarama/avro-string:1", 12, "sarama/avro-string:2").Sweep(t.Context(), 20)
	if err != nil {
		t.Fatal(err)
	}
	for i := 1; i < len(ids.Counts); i++ {
		if ids.Counts[i].KeysMoved < ids.Counts[i-1].KeysMoved {
			t.Errorf("not sorted: %+v", ids.Counts)
		}
	}
}

// Row and column sums of the flow matrix must equal the partition loads before and after.
func TestChurnConservesTotals(t *testing.T) {
	names := []string{"java", "librdkafka", "sarama", "kafka-go", "spring-hashcode", "kinesis",
		"flink", "unmasked-murmur2"}
	encodings := []string{"raw", "json", "avro-string:1", "avro-string:2"}
	testmode.Check(t, func(rt *rapid.T) {
		source := rapid.SliceOfNDistinct(rapid.StringN(0, 12, -1), 1, 60, rapid.ID[string]).Draw(rt, "keys")
		var keys [][]byte
		var records []int64
		for _, text := range source {
			keys = append(keys, []byte(text))
		}
		if rapid.Bool().Draw(rt, "null key") {
			keys = append(keys, nil)
		}
		for range keys {
			records = append(records, rapid.Int64Range(0, 1000).Draw(rt, "records"))
		}
		from := mapping(t,
			rapid.SampledFrom(names).Draw(rt, "from")+"/"+rapid.SampledFrom(encodings).Draw(rt, "from encoding"))
		from.Partitions = rapid.IntRange(1, 40).Draw(rt, "n")
		to := mapping(t, rapid.SampledFrom(names).Draw(rt, "to")+"/"+rapid.SampledFrom(encodings).Draw(rt, "to encoding"))
		m := rapid.IntRange(1, 40).Draw(rt, "m")

		serialised, err := table(t, keys, records).Encode(from.Encoding)
		assert.NilError(rt, err)
		got, err := placement.Churn(t.Context(), &traffic.Traffic{Keys: serialised}, partition.Change{From: from, To: to.Resized(m)})
		assert.NilError(rt, err)
		if _, err := json.Marshal(got); err != nil {
			rt.Fatal(err)
		}

		variants, columns := make([]traffic.Load, from.Partitions), make([]traffic.Load, m)
		var sum, moved traffic.Load
		for i, f := range got.Flow {
			for _, l := range []*traffic.Load{&variants[f.From], &columns[f.To], &sum} {
				l.Keys += f.Keys
				l.Records += f.Records
			}
			if f.From != f.To {
				moved.Keys += f.Keys
				moved.Records += f.Records
			}
			if i > 0 && (got.Flow[i-1].From > f.From || got.Flow[i-1].From == f.From && got.Flow[i-1].To >= f.To) {
				rt.Fatalf("flow is not sorted: %+v", got.Flow)
			}
		}
		if sum.Keys != got.Keys || sum.Records != got.Records || moved.Keys != got.KeysMoved ||
			moved.Records != got.RecordsMoved {
			rt.Fatalf("flow sums to %+v, moved %+v; totals %+v", sum, moved, got)
		}
		total, counted := int64(0), got.Records
		for _, r := range records {
			total += r
		}
		undecided := 0
		for _, u := range got.Undecided {
			counted += u.Records
			undecided += u.Keys
		}
		if counted != total || got.Keys+undecided != len(keys) {
			rt.Fatalf("%d records and %d keys including undecided ones, want %d and %d", counted, got.Keys+undecided, total,
				len(keys))
		}
		if undecided > 0 {
			return // The flow matrix omits keys that only one side hashes.
		}
		for _, check := range []struct {
			side partition.Topic
			sums []traffic.Load
		}{{from, variants}, {to.Resized(m), columns}} {
			encoded := make([][]byte, len(keys))
			for i, key := range keys {
				if encoded[i], err = check.side.Encoding.AppendKey(nil, string(key)); err != nil {
					rt.Fatal(err)
				}
			}
			spread := spreader(t, table(t, encoded, records), check.side.Client,
				check.side.Encoding).Spread(check.side.Partitions)
			for p, l := range spread.Load {
				if l.Keys != check.sums[p].Keys || l.Records != check.sums[p].Records {
					rt.Fatalf("%s: partition %d has %+v, the flow %+v", check.side.Client.Name, p, l, check.sums[p])
				}
			}
		}
	})
}

func BenchmarkChurn(b *testing.B) {
	keys := users(b, 1_000_000)
	for _, counts := range [][2]int{{12, 24}, {100, 101}} {
		b.Run(fmt.Sprintf("from=%d/to=%d", counts[0], counts[1]), func(b *testing.B) {
			c := churner(b, keys, "java", counts[0], "java")
			for b.Loop() {
				c.Churn(counts[1])
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/1e6, "ns/key")
		})
	}
}

func TestKeyOfSeveralTenants(t *testing.T) {
	keys := traffic.NewCounter()
	assert.NilError(t, keys.Add([]byte("shared"), 1, 0, "small"))
	assert.NilError(t, keys.Add([]byte("shared"), 9, 0, "large"))
	assert.Equal(t, churner(t, keys.Table(), "java", 6, "java").Churn(12).Tenants, 2)
	tenants := spread(t, keys.Table(), "java", 6).Tenants
	assert.Equal(t, fmt.Sprint(tenants[0].Records, tenants[0].Partitions, tenants[1].Records, tenants[1].Partitions), "9 1 1 1")
}

func TestNullKeysCountOnlyAmongAllRecords(t *testing.T) {
	keys := new(keytable.Table)
	for i, key := range [][]byte{[]byte("bot"), []byte("user"), nil} {
		_, err := keys.Add(key, []int64{10, 40, 50}[i], 0, 0)
		assert.NilError(t, err)
	}
	for _, name := range []string{"java", "librdkafka-murmur2"} { // The second client gives null keys a partition.
		hashing := deploy.Plan{Schema: deploy.Schema, Client: name, Partitions: 12}
		salted := hashing
		salted.Table = salting.Table{{KeyText: deploy.KeyOf([]byte("bot"), partition.Raw), Partitions: []int{0, 1}}}
		moved, err := placement.Rerouted(keys, &hashing, &salted)
		assert.NilError(t, err)
		assert.DeepEqual(t, moved, placement.Moved{KeysMoved: 1, KeysMovedShare: new(0.5), RecordsMoved: 10, RecordsMovedShare: new(0.1)})

		client := client(t, name)
		topic := partition.Topic{Client: client, Partitions: 1}
		churn, err := placement.Churn(t.Context(), &traffic.Traffic{Keys: keys}, partition.Change{From: topic, To: topic.Resized(1000)})
		assert.NilError(t, err)
		assert.DeepEqual(t, churn.Moved, placement.Moved{KeysMoved: 2, KeysMovedShare: new(1.0), RecordsMoved: 50, RecordsMovedShare: new(0.5)})
	}
}
