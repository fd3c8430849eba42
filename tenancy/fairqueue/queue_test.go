package fairqueue_test

import (
	"fmt"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/tenancy/fairqueue"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

func Example() {
	q := fairqueue.New[string](fairqueue.Options{Quantum: 1})
	for i := range 3 {
		q.Push(0, 1, fmt.Sprint("noisy ", i))
	}
	q.Push(1, 1, "quiet 0")
	for record, ok := q.Pop(); ok; record, ok = q.Pop() {
		fmt.Println(record)
	}
	// Output:
	// noisy 0
	// quiet 0
	// noisy 1
	// noisy 2
}

type record struct {
	tenant int32
	number int
	cost   int64
}

// TestFair checks the fairness bound for backlogged tenants, and that each tenant's records stay
// in order.
func TestFair(t *testing.T) {
	testmode.Check(t, func(r *rapid.T) {
		const most = 100 // largest cost
		tenants := rapid.IntRange(1, 6).Draw(r, "tenants")
		quantum := rapid.Int64Range(1, 3*most).Draw(r, "quantum")
		q := fairqueue.New[record](fairqueue.Options{Quantum: quantum})
		waiting := make([]int, tenants)
		for i := range rapid.IntRange(1, 300).Draw(r, "records") {
			tenant := rapid.Int32Range(0, int32(tenants-1)).Draw(r, "tenant")
			cost := rapid.Int64Range(1, most).Draw(r, "cost")
			q.Push(tenant, cost, record{tenant, i, cost})
			waiting[tenant]++
		}
		served, last := make([]float64, tenants), slices.Repeat([]int{-1}, tenants)
		for !slices.Contains(waiting, 0) { // every tenant has a backlog
			next, ok := q.Pop()
			if !ok {
				r.Fatal("the queue is unexpectedly empty")
			}
			if next.number <= last[next.tenant] {
				r.Fatalf("record %d of tenant %d after %d", next.number, next.tenant, last[next.tenant])
			}
			last[next.tenant] = next.number
			waiting[next.tenant]--
			served[next.tenant] += float64(next.cost)
			for a := range served {
				for b := range served {
					// Two tenants may differ by one round plus their unused budgets.
					rounds := func(t int) float64 { return served[t] / float64(quantum) }
					slack := 1 + 2*float64(most)/float64(quantum)
					if rounds(a) > rounds(b)+slack {
						r.Fatalf("served %v with a quantum of %d", served, quantum)
					}
				}
			}
		}
	})
}

// TestIdle checks that an idle tenant loses its unused budget.
func TestIdle(t *testing.T) {
	q := fairqueue.New[int32](fairqueue.Options{Quantum: 10})
	q.Push(0, 1, 0)
	q.Pop() // leaves a budget of 9
	for range 40 {
		q.Push(0, 1, 0)
		q.Push(1, 1, 1)
	}
	var order []int32
	for range 40 {
		tenant, _ := q.Pop()
		order = append(order, tenant)
	}
	want := slices.Concat(slices.Repeat([]int32{0}, 10), slices.Repeat([]int32{1}, 10), slices.Repeat([]int32{0}, 10), slices.Repeat([]int32{1}, 10))
	if !slices.Equal(order, want) {
		t.Errorf("%v, want turns of 10", order)
	}
}

// TestOneTenant checks that a single tenant gets FIFO order.
func TestOneTenant(t *testing.T) {
	q := fairqueue.New[int](fairqueue.Options{Quantum: 3})
	next := 0
	for i := range 1000 {
		q.Push(7, int64(1+i%9), i)
		if i%3 == 0 {
			if got, ok := q.Pop(); !ok || got != next {
				t.Fatalf("%d, want %d", got, next)
			}
			next++
		}
	}
	if q.Len() != 1000-next {
		t.Errorf("Len() = %d, want %d", q.Len(), 1000-next)
	}
	for got, ok := q.Pop(); ok; got, ok = q.Pop() {
		if got != next {
			t.Fatalf("%d, want %d", got, next)
		}
		next++
	}
	if next != 1000 {
		t.Errorf("popped %d records, want 1000", next)
	}
}
