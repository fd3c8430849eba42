package traffic

import (
	"errors"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition/keytable"
)

// beyondInt32 is one more than the largest int32. It is a variable, so that this builds
// where an int has 32 bits.
var beyondInt32 int64 = 1 << 31

// TestTrafficErrors checks that each error names the invalid field and has a fix.
func TestTrafficErrors(t *testing.T) {
	trace := traceOf(t, "a", "b", "a", "c", "a")
	nullTrace := traceOf(t, "")
	table := new(keytable.Table)
	if _, err := table.Add([]byte("a"), 1, 0, 0); err != nil {
		t.Fatal(err)
	}
	replay := func(t *Traffic, speed float64) {
		*t = trace
		t.Speed = speed
	}
	hot := func(t *Traffic, h HotKey) { t.Hot = []HotKey{{Key: "user-1", Rate: 5}, h} }
	for _, c := range []struct {
		want   string // beginning of the message, with the field
		change func(*Traffic)
	}{
		{"Duration: 0s must be above 0", func(t *Traffic) { t.Duration = 0 }},
		{"Duration: -1s must be above 0", func(t *Traffic) { t.Duration = -time.Second }},
		{"Duration: ", func(t *Traffic) { t.Duration = MaxDuration + 1 }},
		{"Rate: 0 records/s is below 1e-06; use a value such as 50000", func(t *Traffic) { t.Rate = 0 }},
		{"Rate: -5 ", func(t *Traffic) { t.Rate = -5 }},
		{"Rate: NaN ", func(t *Traffic) { t.Rate = math.NaN() }},
		{"Rate: +Inf ", func(t *Traffic) { t.Rate = math.Inf(1) }},
		{"Rate: 2e+09 records/s is above 1e+09", func(t *Traffic) { t.Rate = 2e9 }},
		{"Rate with Duration: 1e+09 records/s for 8760h0m0s are more than 9007199254740991 records", func(t *Traffic) { t.Rate, t.Duration = 1e9, 365*24*time.Hour }},
		{"Arrivals.On: 0 ", func(t *Traffic) { t.Arrivals = Bursts{0, time.Second} }},
		{"Arrivals.On: 1.1 ", func(t *Traffic) { t.Arrivals = Bursts{1.1, time.Second} }},
		{"Arrivals.On: NaN ", func(t *Traffic) { t.Arrivals = Bursts{math.NaN(), time.Second} }},
		{"Arrivals.On: 0.1 of 2ns ", func(t *Traffic) { t.Arrivals = Bursts{0.1, 2} }},
		{"Arrivals.Period: 0s ", func(t *Traffic) { t.Arrivals = Bursts{0.1, 0} }},
		{"Arrivals.Amplitude: 0 ", func(t *Traffic) { t.Arrivals = Diurnal{0, time.Hour, 0} }},
		{"Arrivals.Amplitude: 1.5 ", func(t *Traffic) { t.Arrivals = Diurnal{1.5, time.Hour, 0} }},
		{"Arrivals.Day: 0s ", func(t *Traffic) { t.Arrivals = Diurnal{0.5, 0, 0} }},
		{"Arrivals.Start: 2h0m0s ", func(t *Traffic) { t.Arrivals = Diurnal{0.5, time.Hour, 2 * time.Hour} }},
		{"Arrivals.Start: -1s ", func(t *Traffic) { t.Arrivals = Diurnal{0.5, time.Hour, -time.Second} }},
		{"Users: missing", func(t *Traffic) { t.Users = Population{} }},
		{"Users: more than one source of users is set", func(t *Traffic) { t.Keys = table }},
		{"Users.Count: 0 must be from 1", func(t *Traffic) { t.Users.Count = 0 }},
		{"Users.Count: -1 ", func(t *Traffic) { t.Users.Count = -1 }},
		{"Users.Count: 2147483648 ", func(t *Traffic) { t.Users.Count = int(beyondInt32) }},
		{"Users.Distribution.S: traffic.Zipf{S:0}: S must be above 0; use a value such as traffic.Zipf{S:1.05}",
			func(t *Traffic) { t.Users.Distribution = Zipf{0} }},
		{"Users.Distribution.S: traffic.Zipf{S:-1}: ", func(t *Traffic) { t.Users.Distribution = Zipf{-1} }},
		{"Tenants.Count: 0 ", func(t *Traffic) { t.Tenants.Distribution = Zipf{1} }},
		{"Tenants.Distribution.A: traffic.Pareto{A:1}: ",
			func(t *Traffic) { t.Tenants = Population{Count: 5, Distribution: Pareto{1}} }},
		{"Groups.Count: -5 ", func(t *Traffic) { t.Groups.Count = -5 }},
		{`Key: the field "users" is unknown; use user, session`, func(t *Traffic) { t.Key = "users" }},
		{`Tenants: required for "tenant"`, func(t *Traffic) { t.Key = ByTenant }},
		{`Tenants: required for "{tenant}/{user}"`, func(t *Traffic) { t.Key = "{tenant}/{user}" }},
		{`Groups: required for "group"`, func(t *Traffic) { t.Key = ByGroup }},
		{"Sessions: required for session keys", func(t *Traffic) { t.Key = BySession }},
		{"Sessions: only allowed with session keys", func(t *Traffic) { t.Sessions.Records = 1 }},
		{"Sessions: -1 records", func(t *Traffic) { t.Key, t.Sessions.Records = BySession, -1 }},
		{`Order: the field "order" is unknown`, func(t *Traffic) { t.Order = "order" }},
		{`Order: "{random%2}" has a random part`, func(t *Traffic) { t.Order = "{random%2}" }},
		{`Key: "{user", position 1`, func(t *Traffic) { t.Key = "{user" }},
		{"Order with Ordering", func(t *Traffic) { t.Ordering = new(Relation) }},
		{`Tenants: required for "tenant"`, func(t *Traffic) { t.Order = ByTenant }},
		{"Hot[1].Key: ", func(t *Traffic) { hot(t, HotKey{Key: "", Rate: 5}) }},
		{"Hot[1].Rate: 0 ", func(t *Traffic) { hot(t, HotKey{Key: "a", Rate: 0}) }},
		{"Hot[1].Rate: -1 ", func(t *Traffic) { hot(t, HotKey{Key: "a", Rate: -1}) }},
		{"Hot[1].Rate with Duration: 1e+09 records/s for 8760h0m0s ", func(t *Traffic) {
			t.Duration = 365 * 24 * time.Hour
			hot(t, HotKey{Key: "a", Rate: 1e9})
		}},
		{"Hot[1].From: -1s is before the start", func(t *Traffic) {
			hot(t, HotKey{Key: "a", Rate: 1, From: -time.Second})
		}},
		{"Hot[1].From: 20s is not within the run, which lasts 20s", func(t *Traffic) {
			hot(t, HotKey{Key: "a", Rate: 1, From: 20 * time.Second})
		}},
		{"Hot[1].To: 21s is after the run, which lasts 20s", func(t *Traffic) {
			hot(t, HotKey{Key: "a", Rate: 1, To: 21 * time.Second})
		}},
		{"Hot[1].To: 2s is not after the start, 3s", func(t *Traffic) {
			hot(t, HotKey{Key: "a", Rate: 1, From: 3 * time.Second, To: 2 * time.Second})
		}},
		{"Hot[1].To: -1s is not after the start, 0s", func(t *Traffic) {
			hot(t, HotKey{Key: "a", Rate: 1, To: -time.Second})
		}},
		{"NullShare: -0.1 ", func(t *Traffic) { t.NullShare = -0.1 }},
		{"NullShare: 1.1 ", func(t *Traffic) { t.NullShare = 1.1 }},
		{"NullShare: NaN ", func(t *Traffic) { t.NullShare = math.NaN() }},
		{"Producers: -1 ", func(t *Traffic) { t.Producers = -1 }},
		{"BatchSize: -1 ", func(t *Traffic) { t.BatchSize = -1 }},
		{"Sizes: -1 ", func(t *Traffic) { t.Sizes = FixedSize(-1) }},
		{"Sizes.Min: -1 ", func(t *Traffic) { t.Sizes = UniformSizes{-1, 4} }},
		{"Sizes.Max: 2147483648 ", func(t *Traffic) { t.Sizes = UniformSizes{1, int(beyondInt32)} }},
		{"Sizes.Max with Sizes.Min: 4 is below the minimum, 5", func(t *Traffic) { t.Sizes = UniformSizes{5, 4} }},
		{"Trace: the trace is empty", func(t *Traffic) { replay(t, 0); t.Trace = Trace{} }},
		{"Trace: all keys are null", func(t *Traffic) { *t = nullTrace }},
		{"Trace: the rows are not in time order", func(t *Traffic) { replay(t, 0); t.Trace = Trace{{Time: 2}, {Time: 1}} }},
		{"Trace: row 0 has an unknown key", func(t *Traffic) { replay(t, 0); t.Trace = Trace{{Key: 3}} }},
		{"Trace: a replay needs one record", func(t *Traffic) { replay(t, 0); t.Trace = Trace{{Records: 2}} }},
		{"Trace: the trace is longer than 100 years", func(t *Traffic) { replay(t, 0); t.Trace = Trace{{Time: -8e18}, {Time: 8e18}} }},
		{"Keys: required with a trace", func(t *Traffic) { t.Trace = trace.Trace }},
		{"Arrivals: cannot be combined with a trace", func(t *Traffic) { replay(t, 0); t.Arrivals = Poisson{} }},
		{"Speed: -1 ", func(t *Traffic) { replay(t, -1) }},
		{"Speed: NaN ", func(t *Traffic) { replay(t, math.NaN()) }},
		{"Speed: at 1e-10 the trace lasts longer than 50 years", func(t *Traffic) { replay(t, 1e-10) }},
		{"Speed: at 1e+09 the trace has more than 1e+09 records/s", func(t *Traffic) { replay(t, 1e9) }},
		{"Duration: 2s is longer than the trace, which lasts 1.25s", func(t *Traffic) { replay(t, 0); t.Duration = 2 * time.Second }},
		{"Duration: -1s ", func(t *Traffic) { replay(t, 0); t.Duration = -time.Second }},
		{"Hot[0].From: 2s is not within the run, which lasts 1.25s", func(t *Traffic) {
			replay(t, 0)
			t.Hot = []HotKey{{Key: "a", Rate: 1, From: 2 * time.Second}}
		}},
	} {
		traffic := plainTraffic
		c.change(&traffic)
		err := traffic.Validate()
		trafficErr := new(finding.FieldError)
		if !errors.As(err, &trafficErr) || !strings.HasPrefix(err.Error(), c.want) || trafficErr.Fix == "" ||
			!strings.HasPrefix(c.want, trafficErr.Field+": ") && !strings.HasPrefix(c.want, trafficErr.Field+" with ") {
			t.Errorf("error %v, want %q", err, c.want)
		}
		if s, opened := traffic.Open(1); s != nil || opened == nil || opened.Error() != err.Error() {
			t.Errorf("Open: %v, Validate: %v", opened, err)
		}
	}
	if err := plainTraffic.Validate(); err != nil {
		t.Error(err)
	}
}

// TestTrafficExtremes uses the limits of the valid ranges.
func TestTrafficExtremes(t *testing.T) {
	one := Population{Count: 1}
	for name, traffic := range map[string]Traffic{
		"a nanosecond": {Duration: 1, Rate: MaxRate, Users: one},
		"a century":    {Duration: MaxDuration, Rate: MinRate, Users: one},
		"constant":     {Duration: MaxDuration, Rate: MinRate, Users: one, Arrivals: Constant{}},
		"fast": {Duration: 200 * time.Microsecond, Rate: MaxRate, Users: one,
			Hot: []HotKey{{Key: "user-0", Rate: MaxRate}}},
		"fast constant": {Duration: 200 * time.Microsecond, Rate: MaxRate, Users: one, Arrivals: Constant{}},
		"rare bursts":   {Duration: MaxDuration, Rate: MinRate, Users: one, Arrivals: Bursts{1e-9, MaxDuration / 2}},
		"long bursts":   {Duration: time.Second, Rate: 100, Users: one, Arrivals: Bursts{0.5, MaxDuration}},
		"long day":      {Duration: time.Second, Rate: 1e4, Users: one, Arrivals: Diurnal{1, MaxDuration, MaxDuration}},
	} {
		f := recordTraffic(t, traffic, 1)
		f.check(t)
		expected := traffic.Rate * traffic.Duration.Seconds()
		for _, h := range traffic.Hot {
			expected += h.Rate * traffic.Duration.Seconds()
		}
		if name != "rare bursts" && name != "long bursts" && !fitMean(len(f.Time), expected) && !scalar.EqualWithinAbs(float64(len(f.Time)), expected, 5) {
			t.Errorf("%s: %d records, want about %g", name, len(f.Time), expected)
		}
	}
}

// traceOf builds a trace with one record every 250 ms. A record is key[/tenant], and an empty key is null.
func traceOf(t *testing.T, texts ...string) Traffic {
	var records []Record
	for i, text := range texts {
		key, tenant, _ := strings.Cut(text, "/")
		records = append(records, Record{Key: append([]byte(nil), key...), Tenant: tenant, Time: time.UnixMilli(int64(i) * 250)})
	}
	traffic, err := FromRecords(slices.Values(records))
	if err != nil {
		t.Fatal(err)
	}
	return *traffic
}
