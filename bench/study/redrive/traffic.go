package redrive

import (
	"fmt"
	"math"

	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

// traffic assigns keys to messages and partitions to keys.
type traffic struct {
	*Scenario
	places  []int32   // partition of each key
	weights []float64 // share of each key
	sampler *workload.Alias
}

func keyName(key int) string { return fmt.Sprintf("user-%d", key) }

func newTraffic(s *Scenario) (*traffic, error) {
	t := &traffic{Scenario: s}
	client, err := s.client()
	if err != nil {
		return nil, err
	}
	for key := range s.Messages.Keys {
		t.places = append(t.places, int32(client.Place([]byte(keyName(key)), s.partitions())))
		t.weights = append(t.weights, 1/float64(s.Messages.Keys))
	}
	if s.Messages.Distribution == "" {
		return t, nil
	}
	distribution, err := workload.ParseDistribution(s.Messages.Distribution)
	if err != nil {
		return nil, err
	}
	if t.weights, err = (workload.KeySpace{Distribution: distribution, KeyCount: s.Messages.Keys}).Weights(); err != nil {
		return nil, err
	}
	t.sampler, err = workload.NewAlias(t.weights)
	return t, err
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

// live returns the mean number of new messages that each partition gets in a tick.
func (t *traffic) live() []float64 {
	live := make([]float64, t.partitions())
	for key, p := range t.places {
		live[p] += t.weights[key] * float64(t.Messages.PerTick)
	}
	return live
}
