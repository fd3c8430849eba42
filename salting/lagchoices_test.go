package salting_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// TestLagChoicesByHand follows the rule: less lag by the last observation, then fewer
// records of this producer, then the first.
func TestLagChoicesByHand(t *testing.T) {
	two := salting.TwoChoices{Client: client(t, "java"), Unkeyed: partition.StickyPerBytes(), Candidates: candidates}
	for _, row := range []struct {
		addOwn bool
		want   []int32
	}{
		// Lags are unknown: records 0 to 2 balance counts. Then they are 5, 3, 5: key 01
		// goes to 1, however much it has got since; key 02 is balanced by counts, which
		// are 2, 4, 0 after record 5.
		{false, []int32{0, 1, 0, 1, 1, 1, 2, 2, 0}},
		// Own records add to the lag: 5, 3, 5 becomes 5, 5, 5, a tie that counts of 2 and
		// 3 break, then 6, 5, 5; key 02 finds 6 and 5, a tie at 6, 6 and 7.
		{true, []int32{0, 1, 0, 1, 1, 0, 2, 2, 0}},
	} {
		l := salting.LagChoices{TwoChoices: two, Interval: 100, Delay: 7, AddOwn: row.addOwn}
		r := build(t, l.Builder(), table(t, "01", "02"), 3)
		got := route(r, batch(0, 0, 0))
		o := r.(partition.LagObserver)
		if every, delay := o.LagTiming(); every != 100 || delay != 7 {
			t.Errorf("observations every %d, %d old", every, delay)
		}
		lag := []int64{5, 3, 5}
		o.ObserveLag(100, lag)
		clear(lag) // must not be kept
		got = append(got, route(r, batch(0, 0, 0, 1, 1, 1))...)
		if !slices.Equal(got, row.want) {
			t.Errorf("own records added %v: %v, want %v", row.addOwn, got, row.want)
		}
		// One with more partitions goes on with what is known: 1 before 0.
		heir := build(t, l.Builder(), table(t, "01", "02"), 4)
		partition.TransferState(r, heir)
		if got := route(heir, batch(0)); got[0] != 1 {
			t.Errorf("the heir sends to %v, want 1", got)
		}
	}
	for _, l := range []salting.LagChoices{{TwoChoices: two}, {TwoChoices: two, Interval: 1, Delay: -1}} {
		if _, err := l.Builder()(table(t, "01"), 3); err == nil || !strings.HasPrefix(err.Error(), "lag-choices: observations") {
			t.Error(err)
		}
	}
}

// TestLagChoicesWithoutLagAreTwoChoices.
func TestLagChoicesWithoutLagAreTwoChoices(t *testing.T) {
	two := salting.TwoChoices{Client: client(t, "java"), Unkeyed: partition.StickyPerBytes(), Seed: 5}
	keys := users(t, 40)
	b := bursting()
	want := route(build(t, two.Builder(), keys, 12), b)
	r := build(t, salting.LagChoices{TwoChoices: two, Interval: 1}.Builder(), keys, 12)
	if got := route(r, b); !slices.Equal(got, want) {
		t.Error("without observations it is not what two choices do")
	}
}
