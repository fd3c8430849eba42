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

// An Advice is how many partitions a topic needs, which keys to treat in a way of their
// own, and why. It is modelled.
//
// As JSON it is a plan file: the placement of the first plan stands at its top, where
// [deploy.Load] reads it, and Contract is what [Contract.Check] may hold the topic to.
type Advice struct {
	Schema       string `json:"schema"` // deploy.Schema
	*deploy.Plan        // how the first plan places keys; nil if none is feasible, or if it would name keys that are not known

	Topic      string          `json:"topic"`
	Input      string          `json:"input"` // name of the key source, for whoever reads the result later
	Basis      string          `json:"basis"` // modelled
	Parameters Demand          `json:"parameters"`
	Need       Need            `json:"need"`
	Plans      []*Proposal     `json:"plans"`              // the best first, infeasible ones last
	Contract   *ContractFields `json:"contract,omitempty"` // nil if no plan is feasible
	Counts     []Count         `json:"counts"`             // from Need.Partitions on
	Explain    []string        `json:"explain"`            // the arithmetic, a line a step
	Notes      []string        `json:"notes"`
}

// A Need is what follows from a [Demand] before any key is looked at. Rates are a
// second, in Demand.By.
type Need struct {
	Rate          float64 `json:"rate"`             // at the horizon
	ConsumerRate  float64 `json:"consumerRate"`     // that one consumer may be given
	PartitionRate float64 `json:"partitionRate"`    // that one partition may be given
	Partitions    int     `json:"partitions"`       // max(T/P, T/C): enough if load were even
	Consumers     int     `json:"consumers"`        // T/C
	Broker        *Broker `json:"broker,omitempty"` // nil if the number of brokers is unknown
}

// A Proposal is a partition count and a strategy. Figures that do not exist are null.
type Proposal struct {
	Partitions int             `json:"partitions"`
	Strategy   string          `json:"strategy"` // key-hash, isolated or salted
	Label      string          `json:"label"`
	Parameters json.RawMessage `json:"parameters"`
	Feasible   bool            `json:"feasible"`

	// WithinCapacity is the probability that no partition and no consumer gets more than it
	// may, with its interval of 95 %: 0 or 1 for given keys, whose places are known; for a
	// distribution the share of random placements.
	WithinCapacity         float64    `json:"withinCapacity"`
	WithinCapacityInterval [2]float64 `json:"withinCapacityInterval"`
	SimilarKeys            float64    `json:"similarKeys"` // the same probability for other keys of these weights
	HottestRate            float64    `json:"hottestRate"` // of the heaviest partition, at the horizon
	Utilisation            float64    `json:"utilisation"` // of the busiest consumer, at the horizon
	Imbalance              float64    `json:"imbalance"`   // heaviest partition / mean

	LatencyP99Seconds *float64 `json:"latencyP99Seconds"` // in the simulation; null if there was none
	ReorderedShare    *float64 `json:"reorderedShare"`    // in the simulation, RFC 4737

	HotKeys []HotKey `json:"hotKeys"` // that are isolated or salted, heaviest first
	Growth  *Step    `json:"growth"`  // the next step; null beyond the largest count
	// KeysMovedShare is of the keys, from the partitions that the topic has now; null if it is new.
	KeysMovedShare *float64 `json:"keysMovedShare,omitempty"`

	Cost     Cost     `json:"cost"`
	Because  []string `json:"because"`
	Warnings []string `json:"warnings"`

	candidate candidate
}

// A Count says how even the client itself spreads the keys over a number of partitions,
// and how even they must be spread there. Both are multiples of the mean load.
type Count struct {
	Partitions int     `json:"partitions"`
	Imbalance  float64 `json:"imbalance"`
	Allowed    float64 `json:"allowed"`
}

// A HotKey is a key that a plan isolates or salts.
type HotKey struct {
	partition.KeyText
	Share float64 `json:"share"` // of the load
	Rate  float64 `json:"rate"`  // at the horizon
}

// A Step is the least growth that leaves as many keys as possible where they are.
type Step struct {
	Partitions        int      `json:"partitions"`
	KeysMovedShare    *float64 `json:"keysMovedShare"`
	RecordsMovedShare *float64 `json:"recordsMovedShare"`
}

// A Source is the keys of a topic.
type Source struct {
	Keys     *partition.KeyTable
	Client   *partition.Client
	Encoding partition.KeyEncoding // in which the keys were read
	Random   bool                  // they stand for others of such weights, whose names are not known yet

	RandomSeed uint64                                    // of simulations and placements
	ShowKey    func(partition.KeyText) partition.KeyText // what is shown of a key; nil: the key
	ShowTenant func(string) string                       // of a tenant; nil: its name
}

// A DemandError says what is wrong with a demand or a client, whatever the keys.
type DemandError struct{ error }

// Unwrap returns what is wrong.
func (e DemandError) Unwrap() error { return e.error }

func demandErrorf(format string, args ...any) error {
	return DemandError{fmt.Errorf(format, args...)}
}

// Advise ranks partition counts and strategies for keys and a demand. Each feasible
// plan was simulated, and none is overloaded there or breaks a goal of the demand. What
// cannot be asked for is a [DemandError].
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
		advice.Plan = a.placement(best)
		advice.Contract = a.contract(best)
	}
	return advice, nil
}

// advice returns what is known beside the placement.
func (a *planner) advice(plans []*Proposal, counts []Count) *Advice {
	d := a.demand
	return &Advice{
		Schema: deploy.Schema, Basis: "modelled", Parameters: *d, Plans: plans, Counts: counts,
		Need:    Need{Rate: d.designRate(), ConsumerRate: d.consumerLimit(), PartitionRate: d.partitionLimit(), Partitions: d.throughputBound(), Consumers: ceil(d.designRate() / d.consumerLimit()), Broker: d.broker()},
		Explain: append(d.explain(), a.explainPlan(plans[0])...), Notes: a.notes(),
	}
}

// An planner looks for plans.
type planner struct {
	Source
	demand *Demand
	loads  *loads
	tried  map[candidate]*Proposal
}

// newPlanner checks what is given, and completes the demand. What cannot be asked for is
// a [DemandError].
func newPlanner(s Source, d *Demand) (*planner, error) {
	if err := d.Check(); err != nil {
		return nil, DemandError{err}
	}
	records, size := s.Keys.Total()
	switch {
	case s.Client.System != "Kafka":
		return nil, demandErrorf("plan: client %s is one of %s, and plans are for Kafka", s.Client.Name, s.Client.System)
	case s.Client.NeedsLoads():
		return nil, demandErrorf("plan: %s needs the loads of all keys, which producers do not know: want a mapping of the key alone, such as ring", s.Client.Name)
	case records == 0:
		return nil, errors.New("plan: the keys have no records")
	case size > 0:
		d.RecordBytes = float64(size) / float64(records)
	}
	if rate := d.recordRate(); !(rate >= workload.MinRate && rate <= workload.MaxRate) {
		return nil, demandErrorf("plan: %g records a second: want %g to %g", rate, workload.MinRate, float64(workload.MaxRate))
	}
	by := d.By
	if size == 0 {
		by = placement.Records // as if all were of one size
	}
	client := s.Client.ForEncoding(s.Encoding)
	return &planner{Source: s, demand: d, loads: newLoads(s.Keys, client, by, d.MaxPartitions), tried: map[candidate]*Proposal{}}, nil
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
				largest = min(largest, p.Partitions*3/4) // less would not be worth a partitioner of one's own
			}
		}
		all = append(all, list...)
		if a.demand.infeasibleReason() != "" {
			break // for any strategy
		}
	}
	slices.SortStableFunc(all, a.compare)
	a.explainPreference(all)
	return all, nil
}

// SetNames says where the keys come from and which topic the plan is for.
func (a *Advice) SetNames(input, topic string) {
	a.Input, a.Topic = input, topic
	if a.Contract != nil {
		a.Contract.Topic = topic
	}
}
