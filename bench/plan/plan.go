// Package plan recommends a partition count and hot-key strategy for a topic.
//
//	advice, err := plan.Advise(ctx, plan.Source{Keys: keys, Client: java}, demand)
//	fmt.Println(advice.Plans[0].Partitions, advice.Plans[0].Because)
//
// It considers key hashing, isolation and salting. It does not consider strategies that split
// every key, such as two-choices.
package plan

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// Advice holds ranked partition plans and the reasoning behind them.
//
// Its JSON form is a plan file. [deploy.Load] reads the routing of the best plan from it, and
// package contract reads the Contract field.
type Advice struct {
	Schema       string `json:"schema"` // deploy.Schema
	*deploy.Plan        // routing of the best plan; nil if infeasible or if hot keys cannot be named

	Topic      string          `json:"topic"`
	Input      string          `json:"input"` // name of the key source
	Basis      string          `json:"basis"` // always "modelled"
	Parameters Demand          `json:"parameters"`
	Need       Need            `json:"need"`
	Plans      []*Proposal     `json:"plans"`              // best first, infeasible last
	Contract   *ContractFields `json:"contract,omitempty"` // nil if no plan is feasible
	Counts     []Count         `json:"counts"`             // imbalance at each count from Need.Partitions upwards
	Explain    []string        `json:"explain"`            // the calculation, one step per line
	Notes      []string        `json:"notes"`
}

// A Need is the capacity required if load were perfectly even. Rates are per second, in the unit
// Demand.By.
type Need struct {
	Rate          float64 `json:"rate"`             // at the planning horizon
	ConsumerRate  float64 `json:"consumerRate"`     // usable throughput of one consumer
	PartitionRate float64 `json:"partitionRate"`    // usable throughput of one partition
	Partitions    int     `json:"partitions"`       // Rate / PartitionRate, rounded up
	Consumers     int     `json:"consumers"`        // Rate / ConsumerRate, rounded up
	Broker        *Broker `json:"broker,omitempty"` // nil if the number of brokers is unknown
}

// A Proposal is an evaluated partition count and strategy.
type Proposal struct {
	Partitions int             `json:"partitions"`
	Strategy   string          `json:"strategy"` // key-hash, isolated, salted or tiered
	Label      string          `json:"label"`
	Parameters json.RawMessage `json:"parameters"`
	Feasible   bool            `json:"feasible"`

	// WithinCapacity is the probability that no partition or consumer exceeds its limit, and
	// WithinCapacityInterval is its 95% confidence interval. The probability is 0 or 1 for real
	// keys. For synthetic keys it is estimated from random placements.
	WithinCapacity         float64    `json:"withinCapacity"`
	WithinCapacityInterval [2]float64 `json:"withinCapacityInterval"`
	SimilarKeys            float64    `json:"similarKeys"` // WithinCapacity if other keys had the same rates
	HottestRate            float64    `json:"hottestRate"` // rate of the busiest partition at the horizon
	Utilisation            float64    `json:"utilisation"` // utilisation of the busiest consumer at the horizon
	Imbalance              float64    `json:"imbalance"`   // highest partition load / mean

	LatencyP99Seconds *float64 `json:"latencyP99Seconds"` // nil if the plan was not simulated
	ReorderedShare    *float64 `json:"reorderedShare"`    // nil if the plan was not simulated

	HotKeys []HotKey `json:"hotKeys"` // isolated or salted keys, largest first
	Growth  *Step    `json:"growth"`  // nil if the client cannot grow further
	// KeysMovedShare is the share of keys that move from Demand.From partitions. It is nil for a
	// new topic.
	KeysMovedShare *float64 `json:"keysMovedShare,omitempty"`

	Cost     Cost     `json:"cost"`
	Because  []string `json:"because"`
	Warnings []string `json:"warnings"`

	candidate candidate
}

// A Count compares the imbalance of key hashing at one partition count with the highest imbalance
// that keeps every partition within its limit.
type Count struct {
	Partitions int     `json:"partitions"`
	Imbalance  float64 `json:"imbalance"`
	Allowed    float64 `json:"allowed"`
}

// A HotKey is a key that a plan isolates or salts.
type HotKey struct {
	partition.KeyText
	Share float64 `json:"share"` // share of the total load
	Rate  float64 `json:"rate"`  // at the planning horizon
}

// A Step is the suggested next resize. It doubles the number of partitions that are not reserved for hot keys.
type Step struct {
	Partitions        int      `json:"partitions"`
	KeysMovedShare    *float64 `json:"keysMovedShare"`
	RecordsMovedShare *float64 `json:"recordsMovedShare"`
}

// A Source holds the keys and client to plan for.
type Source struct {
	Keys     *partition.KeyTable
	Client   *partition.Client
	Encoding partition.KeyEncoding // encoding of Keys
	Random   bool                  // Keys are synthetic, so only their weights are meaningful

	RandomSeed uint64                                    // for simulations and random placements
	ShowKey    func(partition.KeyText) partition.KeyText // if set, redacts keys
	ShowTenant func(string) string                       // if set, redacts tenants
}

// A DemandError reports an invalid demand or an unsupported client.
type DemandError struct{ error }

func (e DemandError) Unwrap() error { return e.error }

func demandErrorf(format string, args ...any) error {
	return DemandError{fmt.Errorf(format, args...)}
}

// Advise ranks partition counts and strategies for a demand. Every feasible plan has met the
// demand in a simulation. Invalid parameters yield a [DemandError].
func Advise(ctx context.Context, s Source, d Demand) (*Advice, error) {
	a, err := newPlanner(s, &d)
	if err != nil {
		return nil, err
	}
	if d.From > 0 {
		if err := a.loads.compute(ctx, d.From); err != nil {
			return nil, err
		}
	}
	plans, err := a.plans(ctx)
	if err != nil {
		return nil, err
	}
	counts, err := a.counts(ctx, plans[0].Partitions)
	if err != nil {
		return nil, err
	}
	advice := a.advice(plans, counts)
	if best := plans[0]; best.Feasible {
		advice.Plan = a.routingPlan(best)
		advice.Contract = a.contract(best)
	}
	return advice, nil
}

func (a *planner) advice(plans []*Proposal, counts []Count) *Advice {
	d := a.demand
	return &Advice{
		Schema: deploy.Schema, Basis: "modelled", Parameters: *d, Plans: plans, Counts: counts,
		Need: Need{Rate: d.designRate(), ConsumerRate: d.consumerLimit(), PartitionRate: d.partitionLimit(),
			Partitions: d.throughputBound(), Consumers: ceil(d.designRate() / d.consumerLimit()), Broker: d.broker()},
		Explain: append(d.explain(), a.explainPlan(plans[0])...), Notes: a.notes(),
	}
}

type planner struct {
	Source
	demand *Demand
	loads  *loads
	tried  map[candidate]*Proposal
}

// newPlanner validates its inputs and sets d.RecordBytes if the keys have sizes.
func newPlanner(s Source, d *Demand) (*planner, error) {
	if err := d.Check(); err != nil {
		return nil, DemandError{err}
	}
	records, size := s.Keys.Total()
	switch {
	case s.Client.System != "Kafka":
		return nil, demandErrorf("client %s is for %s; plans support only Kafka", s.Client.Name, s.Client.System)
	case s.Client.NeedsLoads():
		return nil, demandErrorf(
			"%s needs the load of every key, which producers do not know; use a mapping such as ring", s.Client.Name)
	case records == 0:
		return nil, errors.New("the input has no records")
	case size > 0:
		d.RecordBytes = float64(size) / float64(records)
	}
	if rate := d.recordRate(); !(rate >= workload.MinRate && rate <= workload.MaxRate) {
		return nil, demandErrorf("the rate of %g records/s must be from %g to %g",
			rate, workload.MinRate, float64(workload.MaxRate))
	}
	by := d.By
	if size == 0 {
		by = placement.Records // Assume equal record sizes.
	}
	client := s.Client.ForEncoding(s.Encoding)
	return &planner{Source: s, demand: d, loads: newLoads(s.Keys, client, by, d.MaxPartitions),
		tried: map[candidate]*Proposal{}}, nil
}

// plans returns the proposals of all strategies, ranked.
func (a *planner) plans(ctx context.Context) ([]*Proposal, error) {
	var all []*Proposal
	largest := a.demand.MaxPartitions
	for _, strategy := range []string{keyHash, isolated, salted} {
		list, err := a.strategyPlans(ctx, strategy, largest)
		if err != nil {
			return nil, err
		}
		for _, p := range list {
			if p.Feasible {
				largest = min(largest, p.Partitions*3/4) // A later strategy must save at least 25% of the partitions.
			}
		}
		all = append(all, list...)
		if a.demand.infeasibleReason() != "" {
			break // No strategy can help.
		}
	}
	slices.SortStableFunc(all, a.compare)
	a.explainPreference(all)
	return all, nil
}

// SetNames sets the names of the key source and topic.
func (a *Advice) SetNames(input, topic string) {
	a.Input, a.Topic = input, topic
	if a.Contract != nil {
		a.Contract.Topic = topic
	}
}
