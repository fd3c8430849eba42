package salting_test

import (
	"math"
	"testing"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/internal/sketch"
)

// primes holds the hash seeds of the reference simulator: the primes from 43 upwards.
var primes = func() (list []uint64) {
	for p := uint64(43); len(list) < 200; p += 2 {
		prime := true
		for q := uint64(3); q*q <= p; q += 2 {
			prime = prime && p%q != 0
		}
		if prime {
			list = append(list, p)
		}
	}
	return list
}()

// candidate returns a key's jth candidate partition in the reference simulator.
func candidate(key []byte, j, n int) int { return referenceHash(primes[j], key, n) }

// zipfRates are the true rates of the keys k1, k2, … of the reference streams.
func zipfRates(z float64) []float64 {
	rates := make([]float64, 10_000)
	for r := range rates {
		rates[r] = math.Pow(float64(r+1), -z)
	}
	return rates
}

func heads(policy salting.HeadPolicy, rates []float64) salting.Heads {
	return salting.Heads{
		Client: grouping, Unkeyed: javaUnkeyed, Policy: policy, Rates: rates,
	}.WithCandidates(candidate)
}

// Every policy must reproduce the reference results exactly when the head keys are known.
func TestHeadReferenceRuns(t *testing.T) {
	keys := referenceKeys(t, 10_000)
	for _, row := range []struct {
		z          float64
		n, head, d int
		dc, wc     maxState
	}{
		{1, 5, 2, 2, maxState{200001, 17965}, maxState{200001, 17985}},
		{1, 10, 5, 2, maxState{100003, 18814}, maxState{100003, 18935}},
		{1, 20, 10, 3, maxState{50011, 18591}, maxState{50003, 19356}},
		{1, 50, 25, 6, maxState{20103, 17869}, maxState{20003, 20562}},
		{1, 100, 51, 12, maxState{10017, 18575}, maxState{10004, 24355}},
		{1.4, 5, 4, 5, maxState{200002, 11800}, maxState{200002, 11800}},
		{1.4, 10, 7, 10, maxState{100002, 11927}, maxState{100002, 11927}},
		{1.4, 20, 12, 15, maxState{50003, 12229}, maxState{50004, 12021}},
		{1.4, 50, 23, 22, maxState{20458, 10610}, maxState{20002, 12713}},
		{1.4, 100, 38, 43, maxState{11508, 11204}, maxState{10002, 15327}},
		{2, 5, 3, 5, maxState{200001, 1643}, maxState{200001, 1643}},
		{2, 10, 5, 10, maxState{100002, 1669}, maxState{100002, 1669}},
		{2, 20, 7, 20, maxState{50002, 1759}, maxState{50002, 1759}},
		{2, 50, 12, 49, maxState{20577, 1601}, maxState{20002, 2176}},
		{2, 100, 17, 97, maxState{10383, 1801}, maxState{10001, 3264}},
	} {
		if testmode.Quick() && (row.z != 1 || row.n != 50) {
			continue
		}
		stream, rates := reference(row.z), zipfRates(row.z)
		if head, d := headOf(rates, row.n); head != row.head || d != row.d {
			t.Errorf("z=%v, W=%d: a head of %d with d=%d, want %d with %d", row.z, row.n, head, d, row.head, row.d)
		}
		for policy, want := range map[salting.HeadPolicy]maxState{
			salting.DChoices: row.dc, salting.WChoices: row.wc,
		} {
			maximum, state := routeReference(t, heads(policy, rates).Builder(), keys, stream, row.n)
			if got := (maxState{maximum, state}); got != want {
				t.Errorf("z=%v, W=%d: %v %v, want %v", row.z, row.n, policy, got, want)
			}
		}
	}
}

// references caches the reference streams by Zipf exponent.
var references = map[float64][]int32{}

func reference(z float64) []int32 {
	if references[z] == nil {
		references[z] = referenceStream(z, 1_000_000)
	}
	return references[z]
}

// headOf returns the number of head keys and the DChoices candidate count.
func headOf(rates []float64, n int) (head, d int) {
	total := 0.0
	for _, rate := range rates {
		total += rate
	}
	var shares []float64
	for _, rate := range rates {
		if p := rate / total; p > 1/float64(5*n) {
			shares = append(shares, p)
		}
	}
	return len(shares), salting.MinCandidates(shares, n)
}

func TestMinCandidates(t *testing.T) {
	for z, want := range map[float64][]int{ // for 5, 10, 20, 50 and 100 partitions
		0.8: {0, 2, 2, 2, 4}, 1.2: {2, 3, 11, 15, 26}, 1.6: {5, 10, 19, 32, 61}, 1.8: {5, 10, 20, 40, 79},
	} {
		rates := zipfRates(z)
		for i, n := range []int{5, 10, 20, 50, 100} {
			head, d := headOf(rates, n)
			if want[i] == 0 && head == 0 {
				continue
			}
			if d != want[i] {
				t.Errorf("z=%v, W=%d: d=%d, want %d", z, n, d, want[i])
			}
		}
	}
}

// Detecting head keys may use at most 1.5 times as many (key, partition) pairs as knowing them in
// advance. The last case allows more: detection gives a key all 100 partitions instead of 97
// hashed candidates, many of which would coincide.
func TestDetectedHeads(t *testing.T) {
	keys := referenceKeys(t, 10_000)
	for _, row := range []struct {
		z     float64
		n     int
		w, d  maxState // WChoices and DChoices results when head keys are known
		times float64
	}{
		{1, 50, maxState{20003, 20562}, maxState{20103, 17869}, 1.5},
		{1, 100, maxState{10004, 24355}, maxState{10017, 18575}, 1.5},
		{1.4, 100, maxState{10002, 15327}, maxState{11508, 11204}, 1.5},
		{2, 100, maxState{10001, 3264}, maxState{10383, 1801}, 1.65},
	} {
		if testmode.Quick() && row.n != 50 {
			continue
		}
		stream := reference(row.z)
		for policy, want := range map[salting.HeadPolicy]maxState{salting.WChoices: row.w, salting.DChoices: row.d} {
			maximum, state := routeReference(t, heads(policy, nil).Builder(), keys, stream, row.n)
			t.Logf("z=%v, W=%d: %v %d / %d, with the true head %v", row.z, row.n, policy, maximum, state, want)
			if float64(state) > row.times*float64(want.state) {
				t.Errorf("z=%v, W=%d: the state of %v is %d, more than %v times %d", row.z, row.n, policy, state, row.times,
					want.state)
			}
			if float64(maximum) > 1.01*float64(want.max) {
				t.Errorf("z=%v, W=%d: the largest load of %v is %d, more than 1.01 times %d", row.z, row.n, policy, maximum,
					want.max)
			}
		}
	}
}

// The authors' simulator uses 100 counters and tests (count + error)/n > theta. Every newly
// tracked key passes that test, so all keys are spread over all partitions. Heads avoids this by
// using more counters and not adding the error.
func TestAddedErrorCausesFalseHeadKeys(t *testing.T) {
	testmode.SkipUnlessLong(t)
	const n, sources = 50, 5
	stream, keys := reference(1), referenceKeys(t, 10_000)
	_, shuffled := routeReference(t, routers.NewRoundRobin(), keys, stream, n)
	if shuffled != 216127 {
		t.Errorf("round robin uses %d key-partition pairs, want 216127", shuffled)
	}
	state := func(counters int, isHead func(e sketch.Estimate, total int64) bool) (state, head int) {
		seen := make([]bool, keys.Len()*n)
		var sketches [sources]*sketch.SpaceSaving
		var sent [sources][n]int
		for i := range sketches {
			sketches[i], _ = sketch.NewSpaceSaving(counters)
		}
		for i, k := range stream {
			s, loads := sketches[i%sources], &sent[i%sources]
			p, q := pair(keys.Key(int(k)), n)
			if loads[q] < loads[p] {
				p = q
			}
			if isHead(s.Add(uint64(k)), s.N()) {
				head++
				for q, load := range loads {
					if load < loads[p] || load == loads[p] && q < p {
						p = q
					}
				}
			}
			loads[p]++
			seen[int(k)*n+p] = true
		}
		return countTrue(seen), head
	}
	const theta = 1.0 / (5 * n)
	inflated, head := state(100, func(e sketch.Estimate, total int64) bool {
		return float64(e.Count+e.Error) > theta*float64(total)
	})
	if inflated != shuffled || head < len(stream)*99/100 {
		t.Errorf("with errors added: %d pairs and %d head records, want %d pairs as for round robin", inflated, head,
			shuffled)
	}
	few := heads(salting.WChoices, nil)
	few.Counters = 100
	if _, state := routeReference(t, few.Builder(), keys, stream, n); state < 5*20562 {
		t.Errorf("w-choices with 100 counters uses only %d pairs, want false head keys", state)
	}
	// With 260 counters, a new key's estimated share is about 0.003, which is below the threshold
	// theta of 0.004. Adding the error raises it to 0.006.
	few.Counters = 260
	if _, state := routeReference(t, few.Builder(), keys, stream, n); state > 2*20562 {
		t.Errorf("w-choices with 260 counters uses %d pairs; errors must not be added to counts", state)
	}
	right, head := state(10*5*n, func(e sketch.Estimate, total int64) bool {
		return float64(e.Count) > theta*float64(total)
	})
	if right > 20562*3/2 || head > len(stream)/2 {
		t.Errorf("without errors added: %d pairs and %d head records, want about 20562 pairs", right, head)
	}
}
