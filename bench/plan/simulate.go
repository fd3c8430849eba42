package plan

import (
	"bytes"
	"context"
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/salting"
	"github.com/keyspread/keyspread/salting/hotkeys"
)

// These constants set the number of records in a simulation.
const (
	simulatedPerPartition = 10_000
	minSimulatedRecords   = 200_000
	maxSimulatedRecords   = 2_000_000
)

// evaluate simulates a candidate and caches the proposal.
func (a *planner) evaluate(ctx context.Context, w candidate) (*Proposal, error) {
	if p := a.tried[w]; p != nil {
		return p, nil
	}
	p, err := a.describe(ctx, w)
	if err != nil {
		return nil, err
	}
	result, err := a.simulate(ctx, w)
	if err != nil {
		return nil, err
	}
	p.LatencyP99Seconds, p.ReorderedShare = result.LatencyP99Seconds, &result.ReorderedShare
	problem := a.demand.overload(result)
	if a.forbidden(w.strategy) {
		problem = "This plan reorders records, but per-key order is required."
	}
	if p.Feasible = problem == ""; p.Feasible {
		p.Because, p.Warnings = a.reasons(p), a.warnings(p)
	} else {
		p.Because = []string{problem}
	}
	a.tried[w] = p
	return p, nil
}

// simulate runs a candidate at the design rate, with Poisson arrivals and exponential processing
// times.
func (a *planner) simulate(ctx context.Context, w candidate) (*bench.Result, error) {
	sc, err := a.scenario(w)
	if err != nil {
		return nil, fmt.Errorf("simulate %s with %d partitions: %w", w.strategy, w.partitions, err)
	}
	if w.strategy != keyHash {
		if err := sc.AddStrategy("planned", strategy.Func(func(at strategy.StreamInfo) (partition.Builder, error) {
			return a.builder(w, at), nil
		})); err != nil {
			return nil, err
		}
	}
	results, err := bench.Run(ctx, sc, bench.RunOptions{SkipVictims: true})
	if err != nil {
		return nil, err
	}
	return results[len(results)-1], nil
}

// scenario returns the workload and consumers for a candidate.
func (a *planner) scenario(w candidate) (*scenario.Scenario, error) {
	d := a.demand
	rate, sizes := d.recordRate(), ""
	if _, size := a.Keys.Total(); d.By == placement.Bytes && size == 0 {
		sizes = fmt.Sprintf("sizes: {fixed: %.0fB}", d.recordBytes())
	}
	length := min(max(simulatedPerPartition*float64(w.partitions), minSimulatedRecords), maxSimulatedRecords)
	duration := time.Duration(math.Ceil(length / rate * 1e9))
	text := fmt.Sprintf(`
name: plan
randomSeed: %d
workload: {duration: %v, warmup: %v, rate: %v, profile: keys, %s}
topic: {partitions: [%d], client: "%s", keyEncoding: "%v"}
consumers: {members: %d, service: {rate: %s, distribution: exponential}}
`, a.RandomSeed, units.Duration(duration), units.Duration(duration/10), units.RecordRate(rate), sizes,
		w.partitions, a.Client.Name, a.Encoding, d.members(w.partitions),
		units.Rate{PerSecond: d.ConsumerRate, Bytes: d.By == placement.Bytes})
	return scenario.Read(strings.NewReader(text), "plan", scenario.Options{Profile: a.Keys})
}

// members returns the size of the consumer group for a partition count.
func (d *Demand) members(partitions int) int {
	if group := d.largestGroup(); group > 0 {
		return group
	}
	return partitions
}

// builder returns the router builder for a candidate's hot keys.
func (a *planner) builder(w candidate, at strategy.StreamInfo) partition.Builder {
	var hot []int32
	for i := range at.Keys.Len() { // Match by content, because the stream numbers its keys differently.
		for _, key := range a.loads.hot[:w.hot] {
			if bytes.Equal(at.Keys.Key(i), a.Keys.Key(key.index)) {
				hot = append(hot, int32(i))
			}
		}
	}
	if w.strategy == isolated {
		return salting.Isolated{Hot: hotkeys.List(hot...), Partitions: w.hot, RoundRobin: true}.Builder(at.ClientBuilder())
	}
	return salting.Salted{Hot: hotkeys.List(hot...), Salts: w.salts, Place: salting.Placed, Encoding: at.Encoding,
		Seed: at.Seed}.Builder(at.ClientBuilder())
}

// overload returns the first goal that a simulation misses, or "". Utilisation and imbalance
// targets get a margin of five standard errors for sampling noise.
func (d *Demand) overload(r *bench.Result) string {
	heaviest := int64(1)
	for _, l := range r.Load {
		heaviest = max(heaviest, l.Records)
	}
	slack := 1 + 5/math.Sqrt(float64(heaviest))
	switch {
	case r.LoadMax > 1:
		return fmt.Sprintf("A consumer is overloaded, with a simulated utilisation of %s.", units.FormatPercent(r.LoadMax))
	case r.LoadMax > d.Utilisation*slack:
		return fmt.Sprintf("Simulated utilisation is %s, above the target of %s.",
			units.FormatPercent(r.LoadMax), units.FormatPercent(d.Utilisation))
	case d.MaxImbalance > 0 && r.Imbalance != nil && *r.Imbalance > d.MaxImbalance*slack:
		return fmt.Sprintf("Simulated imbalance is %.3g×, above the target of %.3g×.", *r.Imbalance, d.MaxImbalance)
	case d.LatencyP99Seconds > 0 && r.LatencyP99Seconds != nil && *r.LatencyP99Seconds > d.LatencyP99Seconds:
		return fmt.Sprintf("Simulated p99 latency is %s, above the target of %s.",
			units.FormatSeconds(*r.LatencyP99Seconds), units.FormatSeconds(d.LatencyP99Seconds))
	}
	return ""
}
