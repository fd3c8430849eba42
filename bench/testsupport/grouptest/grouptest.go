// Package grouptest starts groups of real franz-go clients on kfake, and returns the assignments that they get. It imports
// nothing from this module, so that it cannot share a mistake with our models of the assignors.
package grouptest

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A Size is the partition count of a topic, and the number of members in a group that reads it.
type Size struct{ Partitions, Members int }

// A Start says how a group reaches its planned size.
type Start struct {
	Today, Planned Size          // The group first settles at today's size, unless that is zero.
	Gap            time.Duration // Each member starts up to this long after the last.
	Eager          bool          // The assignor is sticky instead of cooperative-sticky.
}

// Owners runs n groups at the same time, each on a cluster of its own. For each group, it returns the member of each
// partition, counted from 0. It fails the test if a group has not settled after a minute.
func Owners(tb testing.TB, n int, s Start) [][]int {
	tb.Helper()
	owners, errs := make([][]int, n), make([]error, n)
	var running sync.WaitGroup
	for i := range owners {
		running.Go(func() { owners[i], errs[i] = runGroup(tb.Context(), s) })
	}
	running.Wait()
	for _, err := range errs {
		if err != nil {
			tb.Fatalf("starting the group %+v: %v", s, err)
		}
	}
	return owners
}

// A realGroup is a group of franz-go clients.
type realGroup struct {
	addrs    []string
	balancer kgo.GroupBalancer
	clients  []*kgo.Client

	mu     sync.Mutex
	owners map[int32]int
}

func runGroup(ctx context.Context, s Start) ([]int, error) {
	today, planned, gap := s.Today, s.Planned, s.Gap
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
	g := &realGroup{addrs: cluster.ListenAddrs(), balancer: kgo.CooperativeStickyBalancer(), owners: map[int32]int{}}
	if s.Eager {
		g.balancer = kgo.StickyBalancer()
	}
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
		kgo.Balancers(g.balancer), kgo.HeartbeatInterval(100*time.Millisecond), kgo.MetadataMinAge(100*time.Millisecond),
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
