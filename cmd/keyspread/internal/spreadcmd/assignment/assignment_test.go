package assignment_test

import (
	"context"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/spreadcmd/assignment"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/partition/clientlib"
)

func assign(t *testing.T, topics []assignment.Topic, assignors []assignor.Assignor,
	members ...int) []*assignment.Group {
	t.Helper()
	r, err := assignment.Compare(context.Background(), topics, placement.Records, clientlib.Java, assignors, members)
	if err != nil {
		t.Fatal(err)
	}
	return r.Assignments
}

// These cases come from public reports.
func TestAssignCases(t *testing.T) {
	// https://github.com/zendesk/ruby-kafka/issues/647
	topics := []assignment.Topic{assignment.EvenTopic("t0", 4), assignment.EvenTopic("t1", 1),
		assignment.EvenTopic("t2", 1)}
	both := assign(t, topics, []assignor.Assignor{assignor.Range, assignor.RoundRobin}, 3)
	for i, want := range []struct {
		heaviest int64
		useful   int
	}{{4, 4}, {2, 6}} {
		if a := both[i]; a.Heaviest != want.heaviest || *a.UsefulConsumers != want.useful || a.Idle != 0 {
			t.Errorf("%s: highest load %d, %d useful members, %d idle; want %+v",
				a.Assignor, a.Heaviest, *a.UsefulConsumers, a.Idle, want)
		}
	}

	// One of 16 partitions has 70% of the traffic plus an even share of the rest.
	hot := assignment.Topic{Topic: "orgs", Load: slices.Repeat([]int64{1875}, 16)}
	hot.Load[6] = 71875
	for _, a := range assign(t, []assignment.Topic{hot}, assignor.All(), 16, 40) {
		if !scalar.EqualWithinAbs(*a.Speedup, 1.39, 0.005) || a.Heaviest != 71875 || *a.Floor != *a.Imbalance ||
			a.Idle != len(a.Consumers)-16 {
			t.Errorf("%s with %d members: speed-up %.3f, %d idle", a.Assignor, len(a.Consumers), *a.Speedup, a.Idle)
		}
		if a.Assignor == string(assignor.ByLoad) && *a.UsefulConsumers != 2 {
			t.Errorf("load-aware assignment has %d useful members, want 2", *a.UsefulConsumers)
		}
	}
}

// The lower bound and UsefulConsumers are compared with exhaustive search.
func TestAssignBounds(t *testing.T) {
	reached := 0
	for seed := range uint64(150) {
		r := rand.New(rand.NewPCG(seed, 1))
		topic := assignment.Topic{Topic: "t", Load: make([]int64, 1+r.IntN(7))}
		var total int64
		for p := range topic.Load {
			topic.Load[p] = 1 + r.Int64N(50)
			total += topic.Load[p]
		}
		var steps []int
		for n := range 9 {
			steps = append(steps, n+1)
		}
		for _, a := range []assignor.Assignor{assignor.Range, assignor.ByLoad} {
			lowest, useful := int64(math.MaxInt64), 0
			for _, n := range steps {
				item := assign(t, []assignment.Topic{topic}, []assignor.Assignor{a}, n)[0]
				best := float64(lightest(topic.Load, make([]int64, n))) * float64(n) / float64(total)
				if *item.Floor > best+1e-9 || *item.Imbalance < best-1e-9 {
					t.Fatalf("seed %d, %d members: lower bound %g, optimum %g, %s %g", seed, n, *item.Floor, best, a, *item.Imbalance)
				}
				if best-*item.Floor < 1e-9 {
					reached++
				}
				if item.Heaviest < lowest {
					lowest, useful = item.Heaviest, n
				}
				if n == len(steps) && *item.UsefulConsumers != useful {
					t.Errorf("seed %d, %s: %d useful members, want %d", seed, a, *item.UsefulConsumers, useful)
				}
			}
		}
	}
	if all := 150 * 2 * 9; reached < all*3/4 {
		t.Errorf("only %d of %d lower bounds are tight", reached, all)
	}
}

// lightest returns the optimal load of the busiest member by trying every assignment.
func lightest(left, carried []int64) int64 {
	if len(left) == 0 {
		return slices.Max(carried)
	}
	best := int64(math.MaxInt64)
	for m := range carried {
		carried[m] += left[0]
		best = min(best, lightest(left[1:], carried))
		if carried[m] -= left[0]; carried[m] == 0 {
			break // The remaining members are also empty, and so equivalent.
		}
	}
	return best
}

func TestAssignSteps(t *testing.T) {
	steps := assign(t, []assignment.Topic{assignment.EvenTopic("b", 4), assignment.EvenTopic("a", 8)},
		[]assignor.Assignor{assignor.RoundRobin, assignor.Sticky}, 3, 4, 3)
	var moved, before []int
	for _, a := range steps {
		moved, before = append(moved, a.Moved), append(before, a.ConsumersBefore)
		partitions := 0
		for _, m := range a.Consumers {
			partitions += len(m.Partitions)
		}
		if first := a.Consumers[0].Partitions[0]; partitions != 12 || first.Topic != "a" {
			t.Errorf("%d members: %d partitions, the first of %s", len(a.Consumers), partitions, first.Topic)
		}
	}
	// With round-robin, partition p stays if p mod 3 = p mod 4, which holds for 0, 1 and 2.
	if want := []int{0, 0, 9, 3, 9, 3}; !slices.Equal(moved, want) {
		t.Errorf("%v move, want %v", moved, want)
	}
	if want := []int{0, 0, 3, 3, 4, 4}; !slices.Equal(before, want) {
		t.Errorf("members before: %v, want %v", before, want)
	}
}

// Java's sticky assignors take partitions from every topic. The uniform assignor takes whole topics.
func TestAssignThreeTopics(t *testing.T) {
	topics := []assignment.Topic{{Topic: "clicks", Load: slices.Repeat([]int64{100}, 6)},
		assignment.EvenTopic("invoices", 6), assignment.EvenTopic("refunds", 6)}
	got := assign(t, topics, []assignor.Assignor{assignor.CooperativeSticky, assignor.Uniform}, 1, 3)[2:]
	for i, want := range []float64{1, 600.0 / 204} {
		if a := got[i]; *a.ImbalanceMin != want || *a.ImbalanceMax != want {
			t.Errorf("%s: imbalance %g to %g, want %g", a.Assignor, *a.ImbalanceMin, *a.ImbalanceMax, want)
		}
	}
}

func TestAssignExtremes(t *testing.T) {
	// Three members that join together get partitions 0-1, 2-3 and 4-5. If the third joins later, it gets 2 and 5.
	topics := []assignment.Topic{{Topic: "t", Load: []int64{1, 1, 4, 1, 1, 4}}}
	got := assign(t, topics, []assignor.Assignor{assignor.Uniform, assignor.Range}, 3, 2)
	if a := got[0]; *a.ImbalanceMin != 1.25 || *a.ImbalanceMax != 2 {
		t.Errorf("uniform: imbalance %g to %g, want 1.25 to 2", *a.ImbalanceMin, *a.ImbalanceMax)
	}
	if a := got[1]; *a.ImbalanceMin != 1.25 || *a.ImbalanceMax != 1.25 {
		t.Errorf("range: imbalance %g to %g, want 1.25", *a.ImbalanceMin, *a.ImbalanceMax)
	}
	// If the middle member leaves, only its partitions move. Otherwise one more does.
	if a := got[3]; a.MovedMin != 2 || a.Moved != 3 || a.MovedMax != 3 {
		t.Errorf("range moves %d (%d to %d), want 3 (2 to 3)", a.Moved, a.MovedMin, a.MovedMax)
	}
	for _, a := range got {
		heaviest := slices.MaxFunc(a.Consumers, func(a, b assignment.ConsumerLoad) int { return int(a.Load - b.Load) })
		if heaviest.Load != a.Heaviest {
			t.Errorf("%s: the members shown have a maximum of %d, want %d", a.Assignor, heaviest.Load, a.Heaviest)
		}
	}
}

func TestAssignLimits(t *testing.T) {
	huge := []assignment.Topic{{Topic: "a", Load: []int64{math.MaxInt64}}, {Topic: "b", Load: []int64{1}}}
	if _, err := assignment.Compare(context.Background(), huge, placement.Records, clientlib.Java, assignor.All(),
		[]int{1}); err == nil || !strings.Contains(err.Error(), "exceeds") {
		t.Errorf("int64 overflow: %v", err)
	}
	stopped, stop := context.WithCancel(context.Background())
	stop()
	if _, err := assignment.Compare(stopped, []assignment.Topic{assignment.EvenTopic("t", 3)},
		placement.Partitions, clientlib.Java, assignor.All(), []int{1}); err != context.Canceled {
		t.Errorf("stopped: %v", err)
	}
	many := assign(t, []assignment.Topic{assignment.EvenTopic("t", 500+1)},
		[]assignor.Assignor{assignor.Range}, 2)[0]
	if many.UsefulConsumers != nil {
		t.Errorf("%d useful members of %d partitions", *many.UsefulConsumers, 500+1)
	}
	idle := assign(t, []assignment.Topic{{Topic: "t", Load: []int64{0, 0}}}, assignor.All(), 3)
	for _, a := range idle {
		if a.Imbalance != nil || a.Floor != nil || a.Speedup != nil || a.ImbalanceMax != nil || a.Idle != 1 {
			t.Errorf("without load: %+v", a)
		}
		if varies := a.Assignor == "uniform"; varies != (a.UsefulConsumers == nil) || !varies && *a.UsefulConsumers != 1 {
			t.Errorf("%s without load: useful members %v", a.Assignor, a.UsefulConsumers)
		}
	}
}
