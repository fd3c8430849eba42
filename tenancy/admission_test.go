package tenancy

import (
	"math"
	"testing"
)

// TestQuotas covers the default quota, overrides and records without a tenant.
func TestQuotas(t *testing.T) {
	q := Quotas{Default: Quota{10, 1}, Overrides: map[int32]Quota{1: {100, 1}, 2: {}}}
	for _, row := range []struct {
		reject   bool
		tenant   int32
		at       int64 // admission time of the last accepted record
		accepted int
	}{
		{false, 0, 200_000_000, 3}, {false, 1, 20_000_000, 3}, {false, 2, 0, 3}, {false, -1, 0, 3},
		{true, 0, 0, 1}, {true, 1, 0, 1}, {true, 2, 0, 3}, {true, -1, 0, 3},
	} {
		q.Reject = row.reject
		a, err := q.Admission()
		if err != nil {
			t.Fatal(err)
		}
		accepted, last := 0, int64(0)
		for range 3 {
			at, ok := a.Admit(row.tenant, 0, 1)
			if ok {
				accepted, last = accepted+1, at
			}
		}
		if accepted != row.accepted || last != row.at {
			t.Errorf("%+v: %d accepted, the last at %d", row, accepted, last)
		}
	}
	q.Overrides[3] = Quota{Rate: -1}
	if _, err := q.Admission(); err == nil {
		t.Error("accepted a negative quota")
	}
}

// Sending 30 MB/s for 10 s against a quota of 10 MB/s causes a 20 s pause.
func TestThrottlePause(t *testing.T) {
	throttle := Throttle{Rate: 10e6, Samples: 11, Sample: second}
	if pause := throttle.pause(10e6, 300e6, 50*second); pause != 20*second {
		t.Errorf("a pause of %d ns, want 20 s", pause)
	}
	if pause := throttle.pause(10e6, 100e6, 50*second); pause != 0 {
		t.Errorf("a pause of %d ns within the quota", pause)
	}
}

// TestThrottleRate checks that a fast tenant converges to its quota and a slow tenant is never
// delayed.
func TestThrottleRate(t *testing.T) {
	throttle := Throttle{Rate: 50, Samples: 11, Sample: second, Overrides: map[int32]int64{0: 1000}}
	for _, rate := range []int64{900, 3000} {
		a, err := throttle.Admission()
		if err != nil {
			t.Fatal(err)
		}
		const records = 600_000
		entered, held := 0, false
		const run = 200 * second
		for i := range int64(records) {
			now := i * second / rate
			if now >= run {
				break
			}
			at, ok := a.Admit(0, now, 1)
			held = held || at > now
			if ok && at < run {
				entered++
			}
		}
		want := float64(min(rate, 1000)) * run / second
		if got := float64(entered); math.Abs(got-want) > 0.15*want || held != (rate > 1000) {
			t.Errorf("%d/s: admitted %g, want about %g; delayed: %v", rate, got, want, held)
		}
	}
	for _, wrong := range []Throttle{{0, 11, second, nil}, {1, 1, second, nil}, {1, 11, 0, nil}, {1, 11, second, map[int32]int64{0: 0}}} {
		if _, err := wrong.Admission(); err == nil {
			t.Errorf("accepted invalid throttle %+v", wrong)
		}
	}
}
