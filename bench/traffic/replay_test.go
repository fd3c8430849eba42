package traffic_test

import (
	"encoding/csv"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/klauspost/compress/zstd"
	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/traffic"
)

// readTrace reads CSV with the header time,key,tenant,bytes.
func readTrace(t testing.TB, text string) *traffic.Traffic {
	t.Helper()
	rows, err := csv.NewReader(strings.NewReader(text)).ReadAll()
	assert.NilError(t, err)
	var records []traffic.Record
	for _, row := range rows[1:] {
		r := traffic.Record{Tenant: row[2]}
		if row[1] != `\N` {
			r.Key = []byte(row[1])
		}
		r.Time, err = time.Parse(time.RFC3339, row[0])
		assert.NilError(t, err)
		r.Bytes, err = strconv.ParseInt(row[3], 10, 64)
		assert.NilError(t, err)
		records = append(records, r)
	}
	trace, err := traffic.FromRecords(slices.Values(records))
	assert.NilError(t, err)
	return trace
}

// describe formats each record as milliseconds:key/tenant=bytes.
func describe(f *traffic.Recording) string {
	var b strings.Builder
	for i, at := range f.Time {
		key := "-"
		if k := f.Key[i]; k >= 0 {
			key = string(f.Keys().Key(int(k)))
		}
		fmt.Fprintf(&b, " %g:%s", float64(at)/1e6, key)
		if f.Tenant != nil {
			fmt.Fprintf(&b, "/%s", f.Tenants()[f.Tenant[i]])
		}
		if f.Bytes != nil {
			fmt.Fprintf(&b, "=%d", f.Bytes[i])
		}
	}
	return strings.TrimPrefix(b.String(), " ")
}

const smallTrace = `time,key,tenant,bytes
2026-03-01T12:00:00.125Z,user-7,acme,512
2026-03-01T12:00:00.625Z,user-8,zorg,100
2026-03-01T12:00:00.325Z,\N,acme,7
2026-03-01T12:00:01.125Z,user-7,zorg,513
2026-03-01T12:00:00.625Z,user-9,acme,0
`

func TestReplay(t *testing.T) {
	trace := readTrace(t, smallTrace)
	const once = "0:user-7/acme=512 200:-/acme=7 500:user-8/zorg=100 500:user-9/acme=0 1000:user-7/zorg=513"
	for _, c := range []struct {
		name                   string
		speed                  float64
		duration, wantDuration time.Duration
		want                   string
	}{
		{"once", 0, 0, 1250 * time.Millisecond, once},
		{
			"twice as fast", 2, 0, 625 * time.Millisecond,
			"0:user-7/acme=512 100:-/acme=7 250:user-8/zorg=100 250:user-9/acme=0 500:user-7/zorg=513",
		},
		{"slower", 0.1, 3 * time.Second, 3 * time.Second, "0:user-7/acme=512 2000:-/acme=7"},
		{
			"cut", 0, 500*time.Millisecond + 1, 500*time.Millisecond + 1,
			"0:user-7/acme=512 200:-/acme=7 500:user-8/zorg=100 500:user-9/acme=0",
		},
	} {
		f := traffic.RecordAll(t, traffic.Traffic{Keys: trace.Keys, Trace: trace.Trace, Speed: c.speed, Duration: c.duration}, 1)
		f.Check(t)
		if got := describe(f); got != c.want || f.Duration() != int64(c.wantDuration) {
			t.Errorf("%s: %v of\n%s, want\n%s", c.name, time.Duration(f.Duration()), got, c.want)
		}
		if got := strings.Join(traffic.Content(f.Keys()), ", "); !strings.HasPrefix(got, `"user-7" 0 0`) || f.Keys().Len() != 3 {
			t.Errorf("%s: keys %s", c.name, got)
		}
		counts := make([]float64, 3)
		for _, k := range f.Key {
			if k >= 0 {
				counts[k] += 1 / c.wantDuration.Seconds()
			}
		}
		got := f.Rates().Base
		if !slices.EqualFunc(got, counts, func(a, b float64) bool { return scalar.EqualWithinRel(a, b, 1e-12) }) {
			t.Errorf("rates %v, want %v", got, counts)
		}
	}
}

// TestReplayKeys replays a trace with each key scope and with hot keys.
func TestReplayKeys(t *testing.T) {
	trace := readTrace(t, smallTrace)
	for _, c := range []struct {
		name    string
		traffic traffic.Traffic
		want    string
	}{
		{
			"tenant", traffic.Traffic{Key: traffic.ByTenant, Order: traffic.ByUser},
			"0:acme/acme=512 200:acme/acme=7 500:zorg/zorg=100 500:acme/acme=0 1000:zorg/zorg=513",
		},
		{
			"tenant+user", traffic.Traffic{Key: "{tenant}/{user}", Sizes: traffic.FixedSize(1)},
			"0:acme/user-7/acme=1 200:-/acme=1 500:zorg/user-8/zorg=1 500:acme/user-9/acme=1 1000:zorg/user-7/zorg=1",
		},
		{"session", traffic.Traffic{
			Key: traffic.BySession, Sessions: traffic.Sessions{Records: 1}, Tenants: traffic.Population{Count: 1},
		},
			"0:user-7/s0/tenant-0=512 200:-/tenant-0=7 500:user-8/s0/tenant-0=100 500:user-9/s0/tenant-0=0 1000:user-7/s1/tenant-0=513"},
		{
			"group", traffic.Traffic{Key: traffic.ByGroup, Groups: traffic.Population{Count: 1}},
			"0:country-0/acme=512 200:-/acme=7 500:country-0/zorg=100 500:country-0/acme=0 1000:country-0/zorg=513",
		},
		{"null", traffic.Traffic{NullShare: 1}, "0:-/acme=512 200:-/acme=7 500:-/zorg=100 500:-/acme=0 1000:-/zorg=513"},
	} {
		c.traffic.Keys, c.traffic.Trace = trace.Keys, trace.Trace
		f := traffic.RecordAll(t, c.traffic, 1)
		f.Check(t)
		if got := describe(f); got != c.want {
			t.Errorf("%s:\n%s, want\n%s", c.name, got, c.want)
		}
		if (f.Entity != nil) != (c.name == "tenant" || c.name == "session") || f.Entity != nil &&
			!slices.Equal(f.Entity, []int32{0, -1, 1, 2, 0}) {
			t.Errorf("%s: entities %d", c.name, f.Entity)
		}
	}

	f := traffic.RecordAll(t, traffic.Traffic{Keys: trace.Keys, Trace: trace.Trace, Hot: []traffic.HotKey{
		{Key: "user-8", Rate: 2000, From: 300 * time.Millisecond}, {Key: "bot", Rate: 1000, To: 200 * time.Millisecond},
	}}, 1)
	f.Check(t)
	counts := traffic.CountBy(f.Key[:1], 4)
	rest := &traffic.Recording{Stream: f.Stream}
	sizes := 0
	for i, k := range f.Key {
		if k >= 0 {
			counts[k]++
		}
		if k == 1 && f.Time[i] != 500e6 {
			sizes += int(f.Bytes[i])
			continue
		}
		if k != 3 {
			rest.Time, rest.Key, rest.Tenant, rest.Bytes = append(rest.Time, f.Time[i]), append(rest.Key, k),
				append(rest.Tenant, f.Tenant[i]), append(rest.Bytes, f.Bytes[i])
		}
	}
	if got := describe(rest); !strings.HasPrefix(got, "0:user-7/acme=512 200:-/acme=7 500:user-8/zorg=100 ") ||
		len(rest.Time) != 5 {
		t.Errorf("base records: %s", got)
	}
	if !traffic.FitMean(int(counts[1]), 2000*0.95) || !traffic.FitMean(int(counts[3]), 200) ||
		sizes != 100*int(counts[1]-1) {
		t.Errorf("%d records, %d bytes for the first hot key", counts, sizes)
	}
}

// TestReplayFlights replays the example trace at two speeds, from the start and from the middle.
func TestReplayFlights(t *testing.T) {
	const path = "traces/flights-2001.csv.zst"
	compressed, err := os.ReadFile(path)
	assert.NilError(t, err)
	text, err := zstd.DecodeTo(nil, compressed)
	assert.NilError(t, err)
	trace := readTrace(t, string(text))
	table := trace.Keys
	if len(trace.Trace) != 25_000 || len(trace.Findings) > 0 {
		t.Fatalf("%d records, findings %v", len(trace.Trace), trace.Findings)
	}
	for _, spec := range []traffic.Traffic{
		{Keys: trace.Keys, Trace: trace.Trace},
		{Keys: trace.Keys, Trace: trace.Trace, Speed: 10_000, BatchSize: 100},
	} {
		f := traffic.RecordAll(t, spec, 1)
		f.Check(t)
		counts := traffic.CountBy(f.Key, f.Keys().Len())
		var bytes [2]int64
		for i, k := range f.Key {
			bytes[0] += int64(f.Bytes[i])
			if got, want := f.Tenants()[f.Tenant[i]], f.Keys().Tenant(int(k)); got != want {
				t.Fatalf("record %d: tenant %s of a key of %s", i, got, want)
			}
		}
		_, bytes[1] = table.Total()
		if len(counts) != table.Len() || bytes[0] != bytes[1] {
			t.Fatalf("%d keys and %d bytes, want %d and %d", len(counts), bytes[0], table.Len(), bytes[1])
		}
		for i := range table.Len() {
			if string(table.Key(i)) != string(f.Keys().Key(i)) || table.Records(i) != counts[i] ||
				table.Tenant(i) != f.Keys().Tenant(i) {
				t.Fatalf("key %d is %q with %d records, want %q with %d", i, f.Keys().Key(i), counts[i], table.Key(i),
					table.Records(i))
			}
		}
		middle := f.Slices() / 2
		later, err := f.From(middle)
		if err != nil {
			t.Fatal(err)
		}
		at, _ := slices.BinarySearch(f.SliceNumbers(), middle)
		if got := traffic.Drain(t, later); !slices.Equal(got.Time, f.Time[at:]) || !slices.Equal(got.Key, f.Key[at:]) ||
			!slices.Equal(got.Bytes, f.Bytes[at:]) {
			t.Errorf("records differ when starting at slice %d", middle)
		}
	}
}
