package redrive

import (
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

// traffic assigns keys to messages and partitions to keys.
type traffic struct {
	*Scenario
	places  []int32   // partition of each key
	keys    []int     // per partition: the number of keys
	live    []float64 // per partition: the mean number of new messages in a tick
	sampler *workload.Alias
}

func keyName(key int) string { return fmt.Sprintf("user-%d", key) }

func newTraffic(s *Scenario) (*traffic, error) {
	t := &traffic{Scenario: s, keys: make([]int, s.partitions()), live: make([]float64, s.partitions())}
	client, err := s.client()
	if err != nil {
		return nil, err
	}
	weights := slices.Repeat([]float64{1 / float64(s.Messages.Keys)}, s.Messages.Keys)
	if s.Messages.Distribution != "" {
		distribution, err := workload.ParseDistribution(s.Messages.Distribution)
		if err != nil {
			return nil, err
		}
		if weights, err = (workload.KeySpace{Distribution: distribution, KeyCount: s.Messages.Keys}).Weights(); err != nil {
			return nil, err
		}
		if t.sampler, err = workload.NewAlias(weights); err != nil {
			return nil, err
		}
	}
	for key, weight := range weights {
		p := client.Place([]byte(keyName(key)), s.partitions())
		t.places = append(t.places, int32(p))
		t.keys[p]++
		t.live[p] += weight * float64(s.Messages.PerTick)
	}
	return t, nil
}

func (t *traffic) keyOf(message int) int {
	if t.sampler == nil {
		return message % t.Messages.Keys
	}
	return t.sampler.At(partition.Draw(t.RandomSeed, 0, 0, message))
}

// capacity returns how many messages a partition can handle in a tick.
func (t *traffic) capacity() int {
	if t.Topic.Capacity == 0 {
		return math.MaxInt
	}
	return t.Topic.Capacity
}

// A Drain estimates, from mean rates, how a replayed backlog drains alongside live traffic.
type Drain struct {
	Partitions []PartitionDrain `json:"partitions"`
	// SafeRate is the highest replay rate, in messages per tick, that overloads no partition. It
	// is nil without a capacity, and 0 if live traffic leaves no headroom.
	SafeRate  *float64 `json:"safeRate"`
	SafeTicks *float64 `json:"safeTicks"` // replay duration at SafeRate; nil if unbounded
}

// A PartitionDrain is the estimate for one partition.
type PartitionDrain struct {
	Partition int      `json:"partition"`
	Keys      int      `json:"keys"`
	Backlog   int      `json:"backlog"`
	Live      float64  `json:"live"`     // new messages per tick
	Headroom  *float64 `json:"headroom"` // capacity minus Live; nil without a capacity
	Ticks     *float64 `json:"ticks"`    // Backlog / Headroom; nil if undefined
}

// drain computes the estimate from the backlog of each partition.
func (t *traffic) drain(backlog []int) Drain {
	var d Drain
	all := 0
	for p, live := range t.live {
		d.Partitions = append(d.Partitions, PartitionDrain{Partition: p, Keys: t.keys[p], Live: live, Backlog: backlog[p]})
		all += backlog[p]
	}
	if t.Topic.Capacity == 0 || all == 0 {
		return d
	}
	safe := math.Inf(1)
	for i := range d.Partitions {
		p := &d.Partitions[i]
		headroom := max(0, float64(t.Topic.Capacity)-p.Live)
		p.Headroom = &headroom
		if p.Backlog == 0 {
			continue
		}
		if headroom > 0 {
			ticks := float64(p.Backlog) / headroom
			p.Ticks = &ticks
		}
		safe = min(safe, headroom*float64(all)/float64(p.Backlog))
	}
	d.SafeRate = &safe
	if safe > 0 {
		ticks := float64(all) / safe
		d.SafeTicks = &ticks
	}
	return d
}
