package assignor

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// TestSamplesHoldRealGroups starts groups of franz-go clients, and compares their busiest consumers with those of the
// samples. The loads are those of example:airports, as they are and shuffled, as other keys would place them.
func TestSamplesHoldRealGroups(t *testing.T) {
	testmode.SkipUnlessNightly(t)
	airports := map[int][]int{}
	for line := range strings.Lines(string(golden.Get(t, "airports.jsonl"))) {
		var load []int
		assert.NilError(t, json.Unmarshal([]byte(line), &load))
		airports[len(load)] = load
	}
	random := rand.New(rand.NewPCG(1, 1))
	var asTheyAre, all score
	byStart := map[string]*score{}
	for _, sizes := range [][2]Size{
		{{24, 3}, {24, 5}}, {{32, 2}, {32, 12}}, {{48, 2}, {48, 9}}, {{48, 6}, {48, 16}}, {{24, 4}, {48, 8}}, {{48, 6}, {96, 14}},
		{{32, 10}, {32, 6}},
	} {
		for _, today := range []Size{{}, sizes[0]} {
			planned := sizes[1]
			samples := make([][]int, Samples)
			for i := range samples {
				samples[i] = Rule{CooperativeSticky, franzGo}.Sample(today, planned, i)
			}
			for _, gap := range []time.Duration{0, 20 * time.Millisecond, 150 * time.Millisecond} {
				start := fmt.Sprintf("resized %t, up to %v between members", today != Size{}, gap)
				if byStart[start] == nil {
					byStart[start] = new(score)
				}
				groups := realGroups(t, 10, today, planned, gap)
				load := slices.Clone(airports[planned.Partitions])
				asTheyAre.add(load, samples, groups)
				for range 50 {
					all.add(load, samples, groups)
					byStart[start].add(load, samples, groups)
					shuffle(load, random)
				}
			}
		}
	}
	for start, s := range byStart {
		t.Logf("%s: %v", start, s)
	}
	t.Logf("unshuffled: %v; all: %v", asTheyAre, all)
	assert.Check(t, all.within*100 >= 70*all.groups && all.overloaded*100 <= 3*all.groups, "%v", all)
}

// A score counts real groups. They are overloaded above the lowest capacity that overloads at most 2% of the samples.
type score struct{ groups, within, overloaded int }

func (s score) String() string {
	return fmt.Sprintf("of %d, %.1f%% within the 5th to 95th percentile and %.1f%% overloaded", s.groups,
		100*float64(s.within)/float64(s.groups), 100*float64(s.overloaded)/float64(s.groups))
}

func (s *score) add(load []int, samples, groups [][]int) {
	busiest := func(owners []int) int {
		sums := make([]int, len(load))
		for p, m := range owners {
			sums[m] += load[p]
		}
		return slices.Max(sums)
	}
	var sampled []int
	for _, owners := range samples {
		sampled = append(sampled, busiest(owners))
	}
	slices.Sort(sampled)
	percentile := func(p int) int { return sampled[p*Samples/100-1] }
	for _, owners := range groups {
		s.groups++
		if b := busiest(owners); b > percentile(98) {
			s.overloaded++
		} else if b >= percentile(5) && b <= percentile(95) {
			s.within++
		}
	}
}

// realGroups returns the assignments of n groups that run at the same time. Each member starts up to gap after the last.
func realGroups(t *testing.T, n int, today, planned Size, gap time.Duration) [][]int {
	owners := make([][]int, n)
	var running sync.WaitGroup
	for i := range owners {
		running.Go(func() {
			var err error
			owners[i], err = runGroup(t.Context(), today, planned, gap)
			assert.Check(t, err, "from %v to %v", today, planned)
		})
	}
	running.Wait()
	if t.Failed() {
		t.FailNow()
	}
	return owners
}

// A realGroup is a group of franz-go clients with their default balancer.
type realGroup struct {
	addrs   []string
	clients []*kgo.Client

	mu     sync.Mutex
	owners map[int32]int
}

func runGroup(ctx context.Context, today, planned Size, gap time.Duration) ([]int, error) {
	if today == (Size{}) {
		today.Partitions = planned.Partitions
	}
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(int32(today.Partitions), "t"))
	if err != nil {
		return nil, err
	}
	defer cluster.Close()
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	g := &realGroup{addrs: cluster.ListenAddrs(), owners: map[int32]int{}}
	defer g.stopAfter(0)
	if today.Members > 0 {
		if _, err := g.resize(ctx, today, gap); err != nil {
			return nil, err
		}
	}
	if today.Partitions < planned.Partitions {
		if _, err := kadm.NewClient(g.clients[0]).UpdatePartitions(ctx, planned.Partitions, "t"); err != nil {
			return nil, err
		}
		for _, c := range g.clients {
			c.ForceMetadataRefresh()
		}
	}
	return g.resize(ctx, planned, gap)
}

// resize starts or stops members, and waits until all partitions are assigned evenly.
func (g *realGroup) resize(ctx context.Context, s Size, gap time.Duration) ([]int, error) {
	g.stopAfter(s.Members)
	for len(g.clients) < s.Members {
		if err := g.start(); err != nil {
			return nil, err
		}
		time.Sleep(rand.N(gap + 1))
	}
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		if owners := g.evenOwners(s); owners != nil {
			return owners, nil
		}
	}
	return nil, ctx.Err()
}

func (g *realGroup) start() error {
	number := len(g.clients)
	record := func(assigned bool) func(context.Context, *kgo.Client, map[string][]int32) {
		return func(_ context.Context, _ *kgo.Client, partitions map[string][]int32) {
			g.mu.Lock()
			defer g.mu.Unlock()
			for _, p := range partitions["t"] {
				if assigned {
					g.owners[p] = number
				} else if g.owners[p] == number {
					delete(g.owners, p)
				}
			}
		}
	}
	c, err := kgo.NewClient(kgo.SeedBrokers(g.addrs...), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.DisableAutoCommit(),
		kgo.HeartbeatInterval(100*time.Millisecond), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.OnPartitionsAssigned(record(true)), kgo.OnPartitionsRevoked(record(false)), kgo.OnPartitionsLost(record(false)))
	if err == nil {
		g.clients = append(g.clients, c)
	}
	return err
}

// stopAfter stops all but the first n members.
func (g *realGroup) stopAfter(n int) {
	n = min(n, len(g.clients))
	var stopping sync.WaitGroup
	for _, c := range g.clients[n:] {
		stopping.Go(c.Close)
	}
	stopping.Wait()
	g.clients = g.clients[:n]
}

// evenOwners returns the assignment if it is complete and even, and otherwise nil.
func (g *realGroup) evenOwners(s Size) []int {
	g.mu.Lock()
	defer g.mu.Unlock()
	owners, counts := make([]int, s.Partitions), make([]int, s.Members)
	for p, m := range g.owners {
		owners[p] = m
		counts[m]++
	}
	if len(g.owners) < s.Partitions || slices.Max(counts) > slices.Min(counts)+1 {
		return nil
	}
	return owners
}
