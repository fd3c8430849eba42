package resequence_test

import (
	"cmp"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/keyspread/keyspread/salting/resequence"
	"pgregory.net/rapid"
)

type released struct {
	at       int64
	key      string
	sequence uint64
}

func newBuffer(
	t interface{ Fatal(...any) }, limits resequence.Limits, out *[]released,
) *resequence.Buffer[string, int] {
	b, err := resequence.New(limits, func(now int64, key string, sequence uint64, _ int) {
		*out = append(*out, released{now, key, sequence})
	})
	if err != nil {
		t.Fatal(err)
	}
	return b
}

// An unbounded buffer must release everything in order and match the buffer-occupancy density of
// RFC 5236.
func TestOccupancy(t *testing.T) {
	for _, row := range []struct {
		sequence []int
		heldMax  int
		density  map[int]int
	}{
		{[]int{1, 2, 3, 4, 5}, 0, map[int]int{0: 5}},
		{[]int{1, 2, 3, 5, 6, 7, 8, 4, 9, 10}, 4, map[int]int{0: 6, 1: 1, 2: 1, 3: 1, 4: 1}},
		{[]int{1, 2, 3, 4, 7, 5, 6, 8, 9, 10}, 1, map[int]int{0: 8, 1: 2}},
		{[]int{1, 2, 3, 7, 8, 9, 10, 4, 5, 6, 11}, 4, map[int]int{0: 5, 1: 1, 2: 1, 3: 1, 4: 3}},
		{[]int{1, 4, 2, 5, 3, 6, 7, 8}, 2, map[int]int{0: 5, 1: 2, 2: 1}},
		{[]int{2, 1, 4, 3, 6, 5}, 1, map[int]int{0: 3, 1: 3}},
		{[]int{5, 4, 3, 2, 1}, 4, map[int]int{0: 1, 1: 1, 2: 1, 3: 1, 4: 1}},
		{[]int{2, 3, 4, 5, 6, 1}, 5, map[int]int{0: 1, 1: 1, 2: 1, 3: 1, 4: 1, 5: 1}},
	} {
		var out []released
		b := newBuffer(t, resequence.Limits{}, &out)
		density := map[int]int{}
		for i, s := range row.sequence {
			b.Add(int64(i), "k", uint64(s), 0)
			density[b.Held()]++
		}
		if want := row.density; fmt.Sprint(density) != fmt.Sprint(want) {
			t.Errorf("%v: occupancy %v, want %v", row.sequence, density, want)
		}
		if got := b.Counts().HeldMax; got != row.heldMax {
			t.Errorf("%v: HeldMax = %d, want %d", row.sequence, got, row.heldMax)
		}
		for i, r := range out {
			if r.sequence != uint64(i+1) {
				t.Errorf("%v: released %v", row.sequence, out)
				break
			}
		}
		if len(out) != len(row.sequence) || b.Held() != 0 {
			t.Errorf("%v: %d released, %d held", row.sequence, len(out), b.Held())
		}
	}
}

func TestLimitsSkipMissingRecords(t *testing.T) {
	var out []released
	b := newBuffer(t, resequence.Limits{Records: 2, Wait: 10}, &out)
	status := func(now int64, key string, sequence uint64, want resequence.Status) {
		t.Helper()
		if got := b.Add(now, key, sequence, 0); got != want {
			t.Errorf("at %d %s-%d: %v, want %v", now, key, sequence, got, want)
		}
	}
	status(0, "a", 1, resequence.Released)
	status(1, "a", 3, resequence.Held)
	status(2, "a", 3, resequence.Duplicate)
	status(3, "b", 2, resequence.Held)
	if at, ok := b.Due(); !ok || at != 11 {
		t.Errorf("due at %d, %v; want 11", at, ok)
	}
	status(4, "b", 4, resequence.Held) // The buffer is full, so a-2 is skipped.
	status(5, "a", 2, resequence.Late)
	b.Expire(12)
	status(13, "b", 5, resequence.Held) // b-2 expires now, so b-1 is skipped.
	status(13, "b", 3, resequence.Released)
	status(15, "a", 4, resequence.Released)
	b.Flush(16)
	want := []released{{0, "a", 1}, {4, "a", 3}, {13, "b", 2}, {13, "b", 3}, {13, "b", 4}, {13, "b", 5}, {15, "a", 4}}
	if !slices.Equal(out, want) {
		t.Errorf("released %v, want %v", out, want)
	}
	counts := resequence.Counts{
		Added: 9, Released: 7, Waited: 4, Late: 1, Duplicates: 1, HeldMax: 2,
		WaitTotal: 3 + 10 + 9 + 0, WaitMax: 10, Skipped: 2, Timeouts: 1, Overflows: 1,
	}
	if got := b.Counts(); got != counts {
		t.Errorf("counts %+v\nwant   %+v", got, counts)
	}
}

func TestExpectAndForget(t *testing.T) {
	var out []released
	b := newBuffer(t, resequence.Limits{}, &out)
	b.Expect(0, "k", 7)
	if got := b.Add(1, "k", 6, 0); got != resequence.Late {
		t.Errorf("number 6: %v", got)
	}
	b.Add(1, "k", 9, 0)
	b.Add(1, "k", 7, 0)
	b.Add(1, "k", 11, 0)
	if b.Forget("k") {
		t.Error("Forget succeeded for a key with buffered records")
	}
	b.Expect(2, "k", 10) // Skips 8 and releases 9.
	b.Add(3, "k", 10, 0)
	if want := []released{{1, "k", 7}, {2, "k", 9}, {3, "k", 10}, {3, "k", 11}}; !slices.Equal(out, want) {
		t.Errorf("released %v, want %v", out, want)
	}
	if !b.Forget("k") || b.Add(4, "k", 1, 0) != resequence.Released {
		t.Error("the sequence did not restart at 1 after Forget")
	}
}

func TestInvalidLimits(t *testing.T) {
	tooMany := math.MaxInt32
	tooMany++ // Overflows to a negative value on 32-bit platforms.
	for _, q := range []resequence.Limits{{Records: -1}, {Records: tooMany}, {Wait: -time.Second}} {
		if _, err := resequence.New(q, func(int64, int, uint64, int) {}); err == nil {
			t.Errorf("%+v was accepted", q)
		}
	}
}

// With random delays, losses and duplicates, the buffer must release records in order and at most
// once, respect its limits, and account for every record.
func TestProperties(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		limits := resequence.Limits{
			Records: rapid.SampledFrom([]int{0, 1, 2, 5, 20}).Draw(t, "room"),
			Wait:    time.Duration(rapid.SampledFrom([]int{0, 1, 7, 50}).Draw(t, "wait")),
		}
		type arrival struct {
			key      string
			sequence uint64
		}
		var arrivals []arrival
		lost := false
		for _, key := range []string{"a", "b", "c"}[:rapid.IntRange(1, 3).Draw(t, "keys")] {
			for s := range uint64(rapid.IntRange(0, 30).Draw(t, "records")) {
				switch rapid.IntRange(0, 9).Draw(t, "fate") {
				case 0:
					lost = true
					continue
				case 1:
					arrivals = append(arrivals, arrival{key, s + 1})
				}
				arrivals = append(arrivals, arrival{key, s + 1})
			}
		}
		spread := rapid.IntRange(0, 15).Draw(t, "disorder")
		place := make(map[int]int, len(arrivals))
		order := make([]int, len(arrivals))
		for i := range order {
			order[i] = i
			place[i] = i + rapid.IntRange(0, spread).Draw(t, "delay")
		}
		slices.SortStableFunc(order, func(x, y int) int { return cmp.Compare(place[x], place[y]) })

		var out []released
		b := newBuffer(t, limits, &out)
		arrivedAt := map[arrival]int64{}
		now := int64(0)
		for _, i := range order {
			for next := now + rapid.Int64Range(0, 9).Draw(t, "gap"); now < next; {
				now = next
				if due, ok := b.Due(); ok {
					now = min(now, due)
				}
				b.Expire(now)
			}
			a := arrivals[i]
			if _, again := arrivedAt[a]; !again {
				arrivedAt[a] = now
			}
			before, held := len(out), b.Held()
			status := b.Add(now, a.key, a.sequence, 0)
			if status == resequence.Released && len(out) == before || status == resequence.Held && b.Held() > held+1 {
				t.Fatalf("%v: %v, %d released, %d held", a, status, len(out)-before, b.Held())
			}
			if limits.Records > 0 && b.Held() > limits.Records {
				t.Fatalf("%d records are buffered; the limit is %d", b.Held(), limits.Records)
			}
		}
		for due, ok := b.Due(); ok; due, ok = b.Due() {
			now = max(now, due)
			b.Expire(now)
		}
		if !lost && limits == (resequence.Limits{}) && (b.Held() > 0 || len(out) != len(arrivedAt)) {
			t.Fatalf("%d of %d released and %d held, though nothing was lost", len(out), len(arrivedAt), b.Held())
		}
		b.Flush(now)
		last := map[string]uint64{}
		for _, r := range out {
			if r.sequence <= last[r.key] {
				t.Fatalf("%s-%d after %d", r.key, r.sequence, last[r.key])
			}
			last[r.key] = r.sequence
			if wait := r.at - arrivedAt[arrival{r.key, r.sequence}]; limits.Wait > 0 && wait > int64(limits.Wait) {
				t.Fatalf("%v waited %d", r, wait)
			}
		}
		c := b.Counts()
		if c.Added != int64(len(arrivals)) || c.Released != int64(len(out)) || c.Added != c.Released+c.Late+c.Duplicates ||
			b.Held() != 0 {
			t.Fatalf("counts do not add up: %+v with %d arrivals and %d released", c, len(arrivals), len(out))
		}
	})
}

// BenchmarkBuffer adds records of one key that are up to disorder positions late.
func BenchmarkBuffer(b *testing.B) {
	r := rand.New(rand.NewPCG(1, 2))
	for _, disorder := range []int{0, 8, 1000} {
		b.Run(fmt.Sprintf("disorder=%d", disorder), func(b *testing.B) {
			sequence := make([]uint64, 1<<16)
			place := make([]int, len(sequence))
			for i := range sequence {
				sequence[i] = uint64(i)
				place[i] = i + r.IntN(disorder+1)
			}
			slices.SortStableFunc(sequence, func(x, y uint64) int { return cmp.Compare(place[x], place[y]) })
			b.ReportAllocs()
			n := 0
			buffer, err := resequence.New(resequence.Limits{Records: 1 << 20, Wait: time.Hour},
				func(int64, int32, uint64, struct{}) { n++ })
			if err != nil {
				b.Fatal(err)
			}
			base, i := uint64(1), 0
			for b.Loop() {
				buffer.Add(0, 7, base+sequence[i], struct{}{})
				if i++; i == len(sequence) {
					i, base = 0, base+uint64(len(sequence))
				}
			}
		})
	}
}
