package salting_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
)

// The expected partitions were worked out by hand. Each key's digits are its candidates.
func TestLagChoicesByHand(t *testing.T) {
	two := salting.TwoChoices{Client: client(t, "java"), Unkeyed: partition.StickyPerBytes(), Candidates: candidates}
	for _, row := range []struct {
		addOwn bool
		want   []int32
	}{
		// The first three records are balanced by count. With lags 5, 3, 5, key 01 always goes to
		// partition 1. Key 02 has equal lags, so the counts 2, 4, 0 decide.
		{false, []int32{0, 1, 0, 1, 1, 1, 2, 2, 0}},
		// Two records of key 01 raise the lags to 5, 5, 5, and counts break the tie for the third.
		// Key 02 then compares 6 with 5, 6 and 7.
		{true, []int32{0, 1, 0, 1, 1, 0, 2, 2, 0}},
	} {
		l := salting.LagChoices{TwoChoices: two, Interval: 100, Delay: 7, AddOwn: row.addOwn}
		r := build(t, l.Builder(), table(t, "01", "02"), 3)
		got := route(r, batch(0, 0, 0))
		o := r.(partition.LagObserver)
		if every, delay := o.LagTiming(); every != 100 || delay != 7 {
			t.Errorf("interval %d, delay %d; want 100, 7", every, delay)
		}
		lag := []int64{5, 3, 5}
		o.ObserveLag(100, lag)
		clear(lag) // The router must have copied the slice.
		got = append(got, route(r, batch(0, 0, 0, 1, 1, 1))...)
		if !slices.Equal(got, row.want) {
			t.Errorf("AddOwn %v: got %v, want %v", row.addOwn, got, row.want)
		}
		// The lag data survives a resize, so partition 1 is still preferred.
		resized := build(t, l.Builder(), table(t, "01", "02"), 4)
		partition.TransferState(r, resized)
		if got := route(resized, batch(0)); got[0] != 1 {
			t.Errorf("after the resize: got %v, want partition 1", got)
		}
	}
	for want, l := range map[string]salting.LagChoices{
		"polling interval of 0": {TwoChoices: two},
		"delay of -1":           {TwoChoices: two, Interval: 1, Delay: -1},
	} {
		if _, err := l.Builder()(table(t, "01"), 3); err == nil || !strings.HasPrefix(err.Error(), "lag-choices: "+want) {
			t.Error(err)
		}
	}
}

func TestLagChoicesWithoutLagAreTwoChoices(t *testing.T) {
	two := salting.TwoChoices{Client: client(t, "java"), Unkeyed: partition.StickyPerBytes(), Seed: 5}
	keys := users(t, 40)
	b := bursting()
	want := route(build(t, two.Builder(), keys, 12), b)
	r := build(t, salting.LagChoices{TwoChoices: two, Interval: 1}.Builder(), keys, 12)
	if got := route(r, b); !slices.Equal(got, want) {
		t.Error("LagChoices without lag data differs from TwoChoices")
	}
}
