package salting_test

import (
	"math"
	"slices"
	"testing"

	"github.com/twmb/murmur3"
	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

func TestTwoChoicesByHand(t *testing.T) {
	two := salting.TwoChoices{Client: client(t, "java"), Unkeyed: javaUnkeyed}.WithCandidates(digit)
	r := build(t, two.Builder(), table(t, "01", "10", "12", "22"), 3)
	b := batch(0, 0, 0, 1, 1, 2, 2, 3, 3, 0, 0)
	b.Source = []int32{0, 0, 0, 0, 0, 0, 0, 0, 0, 9, 9}
	// Producer 0's loads before each record, one digit per partition: 000 100 110 210 220 230 231
	// 232 233. Ties go to the first candidate. Producer 9 starts from zero.
	want := []int32{0, 1, 0, 1, 1, 2, 2, 2, 2, 0, 1}
	if got := route(r, b); !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	for key, want := range []bool{true, true, true, false} {
		if routers.SplitsKey(r, key) != want {
			t.Errorf("splits key %d: %v", key, !want)
		}
	}
}

func TestTwoChoicesDefaultCandidates(t *testing.T) {
	const n, all = 12, 3000
	keys := users(t, all)
	java := client(t, "java")
	two := salting.TwoChoices{Client: java, Unkeyed: javaUnkeyed, Seed: 5}
	r := build(t, two.Builder(), keys, n)
	whole := 0
	for key := range int32(all) {
		slots := route(r, batch(repeat(key, 10)...))
		parts, _ := salting.Parts(r, int(key))
		first, second := int(parts[0]), int(parts[1])
		if p, _ := java.Place(keys.Key(int(key)), n).Partition(); p != first {
			t.Fatalf("the first choice of user-%d is %d, the client's is %d", key, first, p)
		}
		if want := int(murmur3.SeedSum64(5, keys.Key(int(key))) % n); second != want {
			t.Fatalf("the second choice of user-%d is %d, want %d", key, second, want)
		}
		for _, slot := range slots {
			if int(slot) != first && int(slot) != second {
				t.Fatalf("user-%d is on %d, its choices are %d and %d", key, slot, first, second)
			}
		}
		if !routers.SplitsKey(r, int(key)) {
			whole++
		}
	}
	if want, sd := all/n, math.Sqrt(all*(n-1))/n; !scalar.EqualWithinAbs(float64(whole), float64(want), 5*sd) {
		t.Errorf("%d of %d keys have identical candidates, want %d ± %.0f", whole, all, want, 5*sd)
	}
}

func TestTwoChoicesCountsNullKeys(t *testing.T) {
	two := salting.TwoChoices{Client: client(t, "kafkajs"), Unkeyed: javaUnkeyed}.WithCandidates(digit)
	r := build(t, two.Builder(), table(t, "01"), 3)
	if got, want := route(r, batch(-1, 0, 0, -1, 0)), []int32{0, 1, 0, 1, 0}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
	// This client sends all null keys to one partition.
	two.Client = client(t, "librdkafka-consistent")
	r = build(t, two.Builder(), table(t, "01"), 3)
	if got, want := route(r, batch(-1, -1, 0, 0, 0)), []int32{0, 0, 1, 1, 0}; !slices.Equal(got, want) {
		t.Errorf("%v, want %v", got, want)
	}
}

func TestTwoChoicesErrors(t *testing.T) {
	two := salting.TwoChoices{Client: client(t, "java"), Unkeyed: javaUnkeyed}.WithCandidates(digit)
	if _, err := two.Builder()(table(t, "01"), 0); err == nil {
		t.Error("0 partitions were accepted")
	}
}
