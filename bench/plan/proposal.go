package plan

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// describe computes the metrics of a candidate that need no simulation.
func (a *planner) describe(ctx context.Context, w candidate) (*Proposal, error) {
	if err := a.loads.compute(ctx, w.hashedPartitions()); err != nil {
		return nil, err
	}
	d := a.demand
	shares := a.loads.shares(w)
	hottest := slices.Max(shares)
	p := &Proposal{
		candidate: w, Partitions: w.partitions, Strategy: w.strategy, Label: w.label(), HotKeys: []HotKey{},
		Because: []string{}, Warnings: []string{},
		HottestRate: hottest * d.designRate(), Imbalance: hottest * float64(w.partitions),
		Utilisation: slices.Max(roundRobinShares(shares, d.largestGroup())) * d.designRate() / d.ConsumerRate,
		Cost:        d.cost(w.partitions),
	}
	within, all := a.countFittingPlacements(w, metrics.Placements)
	p.SimilarKeys = float64(within) / float64(all)
	switch {
	case a.Random:
		p.WithinCapacity = p.SimilarKeys
		p.WithinCapacityInterval[0], p.WithinCapacityInterval[1] = metrics.Wilson(within, all)
	case a.withinCapacity(shares):
		p.WithinCapacity, p.WithinCapacityInterval = 1, [2]float64{1, 1}
	}
	for _, key := range a.loads.hot[:w.hot] {
		p.HotKeys = append(p.HotKeys, HotKey{a.keyName(key), key.share, key.share * d.designRate()})
	}
	var err error
	if p.Parameters, err = w.parameters(); err != nil {
		return nil, err
	}
	if d.From > 0 {
		churn, err := a.churn(d.From, w.hashedPartitions())
		if err != nil {
			return nil, err
		}
		if churn != nil {
			p.KeysMovedShare = churn.KeysMovedShare
		}
	}
	p.Growth, err = a.growth(w)
	return p, err
}

// keyName returns a key's name, redacted if requested.
func (a *planner) keyName(key hotKey) partition.KeyText {
	text := a.Keys.Text(key.index, a.Encoding)
	if a.ShowKey != nil {
		return a.ShowKey(text)
	}
	return text
}

func (w candidate) label() string {
	switch w.strategy {
	case isolated:
		return fmt.Sprintf("isolated(top=%d)", w.hot)
	case salted:
		return fmt.Sprintf("salted(top=%d, salts=%d)", w.hot, w.salts)
	}
	return w.strategy
}

// parameters returns the strategy parameters in scenario syntax.
func (w candidate) parameters() (json.RawMessage, error) {
	type parameters struct {
		Top        int    `json:"top,omitempty"`
		Partitions int    `json:"partitions,omitempty"`
		Salts      int    `json:"salts,omitempty"`
		Place      string `json:"place,omitempty"`
	}
	switch w.strategy {
	case isolated:
		return json.Marshal(parameters{Top: w.hot, Partitions: w.hot, Place: "turn"})
	case salted:
		return json.Marshal(parameters{Top: w.hot, Salts: w.salts, Place: "placed"})
	}
	return json.Marshal(parameters{})
}

// growth evaluates doubling the partitions that are not reserved for hot keys. Half of the keys then stay in place.
func (a *planner) growth(w candidate) (*Step, error) {
	now := w.hashedPartitions()
	churn, err := a.churn(now, 2*now)
	if err != nil || churn == nil {
		return nil, err
	}
	return &Step{w.partitions + now, churn.KeysMovedShare, churn.RecordsMovedShare}, nil
}

// churn returns the key movement between two counts, or nil if the client does not support the new
// one.
func (a *planner) churn(from, to int) (*placement.Churn, error) {
	if to > partition.MaxPartitions || a.Client.Allows(to) != nil {
		return nil, nil
	}
	mapping := partition.Mapping{Client: a.Client, Encoding: a.Encoding}
	if a.Keys.Redacted() == nil { // The keys are already encoded.
		mapping = partition.Mapping{Client: a.Client.ForEncoding(a.Encoding), Encoding: partition.Raw}
	}
	churner, err := placement.NewChurner(a.Keys, partition.Side{Mapping: mapping, Partitions: from}, mapping)
	if err != nil {
		return nil, err
	}
	return churner.Churn(to), nil
}

// routingPlan returns the routing configuration for producers. It returns nil if the plan has hot
// keys that are redacted or synthetic.
func (a *planner) routingPlan(p *Proposal) *deploy.Plan {
	if len(p.HotKeys) > 0 && (a.ShowKey != nil || a.Random || a.Keys.Redacted() != nil) {
		return nil
	}
	routing := &deploy.Plan{Schema: deploy.Schema, Client: a.Client.Name, KeyEncoding: a.Encoding.String(),
		Partitions: p.Partitions}
	for _, key := range p.HotKeys {
		switch p.Strategy {
		case isolated:
			if routing.Isolated == nil {
				routing.Isolated = &deploy.IsolatedKeys{Partitions: len(p.HotKeys), Place: "turn"}
			}
			routing.Isolated.Keys = append(routing.Isolated.Keys, key.KeyText)
		case salted:
			routing.Salted = append(routing.Salted,
				deploy.SaltedKey{KeyText: key.KeyText, Salts: p.candidate.salts, Place: "placed"})
		}
	}
	return routing
}

// ContractFields is the contract embedded in a plan file.
type ContractFields struct {
	Topic           string           `json:"topic"`
	Client          string           `json:"client"`
	Partitions      int              `json:"partitions"`
	KeyEncoding     string           `json:"keyEncoding"`
	By              placement.Weight `json:"by"`
	MaxImbalance    float64          `json:"maxImbalance"`
	MaxKeyShare     float64          `json:"maxKeyShare"`
	MinDistinctKeys int              `json:"minDistinctKeys"`
}

// contract returns the limits under which a plan stays within capacity. It requires ten keys per
// partition if the input has that many.
func (a *planner) contract(p *Proposal) *ContractFields {
	d, n := a.demand, p.Partitions
	c := &ContractFields{
		Client: a.Client.Name, Partitions: n, KeyEncoding: a.Encoding.String(), By: a.loads.by,
		MaxImbalance:    min(roundUp(d.partitionLimitAt(n)/d.designRate()*float64(n)), float64(n)),
		MaxKeyShare:     min(1, roundUp(d.partitionLimitAt(n)/d.designRate()*float64(max(1, p.candidate.salts)))),
		MinDistinctKeys: 10 * n,
	}
	if a.Keys.Len() < c.MinDistinctKeys {
		c.MinDistinctKeys = min(n, a.Keys.Len())
	}
	return c
}

func roundUp(x float64) float64 { return math.Ceil(x*1e4*(1-roundingSlack)) / 1e4 }

// infeasible returns a proposal that explains why a strategy fails. Its metrics are for the
// partition count that perfectly even load would need.
func (a *planner) infeasible(ctx context.Context, strategy string) (*Proposal, error) {
	d := a.demand
	w := candidate{strategy: strategy, partitions: min(d.minPartitions(), d.MaxPartitions)}
	if strategy != keyHash {
		w.hot = min(max(1, a.keysAbove(1)), len(a.loads.hot))
	}
	switch strategy {
	case isolated:
		w.partitions += w.hot
	case salted:
		w.salts = w.partitions
	}
	p, err := a.describe(ctx, w)
	if err != nil {
		return nil, err
	}
	p.Because = []string{a.infeasibleReason(w)}
	return p, nil
}

// counts evaluates key hashing at a range of partition counts. The range starts at the count that even load would
// need, and ends at four times that count or twice the planned count, whichever is larger.
func (a *planner) counts(ctx context.Context, planned int) ([]Count, error) {
	d, list := a.demand, []Count{}
	first := max(1, d.throughputBound())
	for n := first; n <= min(max(4*first, 2*planned), d.MaxPartitions); n++ {
		if err := a.loads.compute(ctx, n); err != nil {
			return nil, err
		}
		list = append(list,
			Count{n, slices.Max(a.loads.keyHash[n]) * float64(n), d.partitionLimitAt(n) / d.designRate() * float64(n)})
	}
	return list, nil
}

// A Cost estimates the fixed broker overhead of a partition count, using published rules of thumb.
type Cost struct {
	Replicas          int     `json:"replicas"`                    // partitions × replication factor
	ReplicasPerBroker float64 `json:"replicasPerBroker,omitempty"` // 0 if the broker count is unknown
	IndexBytes        float64 `json:"indexBytes"`                  // index size of active segments, over all brokers
	OpenFiles         int     `json:"openFiles"`                   // lower bound, summed over all brokers
	FailoverSeconds   float64 `json:"failoverSeconds"`             // added controller failover time
}

const (
	// Each active segment has an offset index and a time index of up to 10 MB each; see
	// segment.index.bytes in https://kafka.apache.org/documentation/#topicconfigs and
	// https://conduktor.io/blog/stop-over-partitioning-kafka.
	indexBytes = 2 * 10e6
	// Each replica keeps its log and two indexes open.
	openFiles = 3
	// The Conduktor article reports 2 s of failover time per 1,000 partitions.
	failoverSeconds = 0.002
	// KIP-578 quotes this recommended limit, which covers all topics on a broker.
	maxReplicasPerBroker = 4000
)

func (d *Demand) cost(n int) Cost {
	replicas := n * max(1, d.Replication)
	c := Cost{Replicas: replicas, IndexBytes: indexBytes * float64(replicas), OpenFiles: openFiles * replicas,
		FailoverSeconds: failoverSeconds * float64(n)}
	if d.Brokers > 0 {
		c.ReplicasPerBroker = float64(replicas) / float64(d.Brokers)
	}
	return c
}

// A Broker is the load on each broker if replicas are spread evenly. Unknown values are nil.
type Broker struct {
	WriteBytesPerSecond *float64 `json:"writeBytesPerSecond"` // includes replication
	DiskBytes           *float64 `json:"diskBytes"`           // size of retained records
}

// broker returns the load on each broker, or nil if the number of brokers is unknown.
func (d *Demand) broker() *Broker {
	if d.Brokers == 0 {
		return nil
	}
	b := new(Broker)
	rate := d.byteRate() * float64(max(1, d.Replication)) / float64(d.Brokers)
	if math.IsNaN(rate) {
		return b
	}
	b.WriteBytesPerSecond = &rate
	if d.RetentionSeconds > 0 {
		disk := rate * d.RetentionSeconds
		b.DiskBytes = &disk
	}
	return b
}
