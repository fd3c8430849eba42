package contract

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/partition"
)

// The rules of a contract, named by its fields, in the order in which a [Verdict]
// lists them.
const (
	RuleMaxImbalance    = "maxImbalance"
	RuleMaxKeyShare     = "maxKeyShare"
	RuleMinDistinctKeys = "minDistinctKeys"
	RulePartitions      = "partitions"
	RuleAllowedGrowth   = "allowedGrowth"
	RuleAllowedClients  = "allowedClients"

	RuleMaxReorderedShare = "maxReorderedShare"
	RuleCoPartitionedWith = "coPartitionedWith"
	RuleDeadLetterOf      = "deadLetterOf"
	RuleWorkers           = "workers"
	RuleOffsetAsVersion   = "offsetAsVersion"

	// RuleChange is no field: it is there when a former revision is.
	RuleChange = "change"
)

// Options say what is checked and how it is shown. The zero value checks the
// topic as the contract describes it.
type Options struct {
	// Partitions and Client are a proposal: what somebody wants to change of the
	// topic, such as a pull request that touches its partition count. Partitions is
	// 1…[MaxPartitions]; 0 and nil are the contract's.
	Partitions int
	Client     *partition.Client

	// Topic, if set, describes the partitions that the keys were read from.
	Topic *ingest.Topic

	// Baseline is the contract's former revision, nil: it is not compared.
	Baseline *Baseline

	// Simulation is what [Contract.Simulate] returned, nil: nothing was simulated.
	Simulation *Simulation

	// ShowKey returns what the verdict shows of a key, such as a hash of it; nil
	// shows the key.
	ShowKey func(partition.KeyText) partition.KeyText
}

// Check compares the keys of a sample, which were read with the contract's key
// encoding, with the contract, as if what is proposed had been accepted. Each rule
// that is stated gives one result, in a fixed order:
//
//   - maxImbalance: the imbalance of the load, in the contract's unit, is at most the limit.
//
//   - maxKeyShare: so is the heaviest key's share of the load.
//
//   - minDistinctKeys: there are at least so many distinct keys.
//
//   - partitions, always: there are at least as many distinct keys as partitions,
//     else some are idle for good. A contract that states minDistinctKeys below its
//     partitions accepts that; it is a warning then.
//
//   - allowedGrowth, if stated or another count is proposed: the count is the
//     present one, or a larger one that is listed.
//
//   - allowedClients, if stated or another client is proposed: the client is the
//     present one or a listed one, and every listed client places every key of the
//     sample as the present one does.
//
//   - maxReorderedShare: in the simulation the strategy loses at most so much order.
//
//   - coPartitionedWith: each of these topics has the same count and mapping.
//
//   - deadLetterOf: there are at least as many partitions as the source has.
//
//   - workers: those behind a partition can all get work.
//
//   - offsetAsVersion: the count neither changed nor may grow.
//
//   - change, if there is a former revision: the topic did not shrink, and keys moved by
//     a clean split or as the contract acknowledges.
//
// Without a sample, keys being nil, the limits on keys are left out with a warning.
// What cannot be measured, because the client places no key by its bytes, breaks
// the limits on it: a contract never passes for want of data. The first three
// rules get no harder to keep when their limit is loosened, and allowedGrowth
// when a count is added.
//
// It panics if the keys are hidden and cannot be replayed: ask [Contract.Replays].
func (c *Contract) Check(keys *partition.KeyTable, o Options) *Verdict {
	return newChecker(c, keys, o).check(keys != nil)
}

// Replays returns an error unless [Contract.Check] can say where every client that
// the contract or the proposal names puts the keys, see
// [partition.KeyTable.Replays].
func (c *Contract) Replays(keys *partition.KeyTable, o Options) error {
	for _, client := range append([]*partition.Client{c.Client, cmp.Or(o.Client, c.Client)}, c.AllowedClients...) {
		if err := keys.Replays(client, c.KeyEncoding); err != nil {
			return err
		}
	}
	return nil
}

// A checker holds what the rules look at.
type checker struct {
	*Contract
	keys    *partition.KeyTable
	checked Side
	client  *partition.Client // that is checked
	showKey func(partition.KeyText) partition.KeyText
	sample  sample
	spread  *placement.Spread // at the count that is checked
	verdict *Verdict

	topic      *ingest.Topic
	baseline   *Baseline
	simulation *Simulation
}

func newChecker(c *Contract, keys *partition.KeyTable, o Options) *checker {
	k := &checker{Contract: c, keys: keys, client: cmp.Or(o.Client, c.Client), showKey: o.ShowKey, baseline: o.Baseline, simulation: o.Simulation}
	k.topic = o.Topic
	if keys == nil {
		k.keys = new(partition.KeyTable)
	}
	if k.showKey == nil {
		k.showKey = func(key partition.KeyText) partition.KeyText { return key }
	}
	k.checked = Side{k.client.Name, cmp.Or(o.Partitions, c.Partitions)}
	k.sample = newSample(k.keys, k.client.ForEncoding(c.KeyEncoding), c.By)
	return k
}

func (k *checker) check(sampled bool) *Verdict {
	spreader := placement.NewSpreader(k.keys, k.client, k.KeyEncoding)
	spreader.Topic = k.observedTopic()
	spreader.WeighBy(cmp.Or(k.By, placement.Records))
	k.spread = spreader.Spread(k.checked.Partitions)
	k.verdict = &Verdict{
		Topic: k.Topic, Contract: k.Name, Line: k.Line,
		Client: k.checked.Client, Partitions: k.checked.Partitions, Unit: k.spread.Unit,
		Present: Side{k.Client.Name, k.Contract.Partitions}, KeyEncoding: k.KeyEncoding.String(), Assumed: k.ClientAssumed,
		Basis: k.spread.Basis, NoKeys: !sampled, Records: k.sample.records, Keys: k.sample.keys, Passed: true,
		Growth: k.growth(spreader), Clients: []ClientResult{}, Warnings: slices.Clone(k.spread.Warnings),
	}
	if k.topic != nil {
		k.verdict.Warnings = append(k.verdict.Warnings, k.topic.Warnings...)
	}
	if k.baseline != nil {
		k.verdict.Change = k.change()
	}
	if sampled {
		k.verdict.Clients = k.compareClients()
		k.evaluate(k.maxImbalance, k.maxKeyShare, k.minDistinctKeys, k.enoughKeys)
	}
	k.evaluate(k.allowedGrowth)
	if sampled {
		k.evaluate(k.allowedClients)
	}
	k.evaluate(k.maxReorderedShare, k.coPartitionedWith, k.deadLetterOf, k.workers, k.offsetAsVersion, k.changeRule)
	if sampled {
		k.addWarnings()
	} else {
		k.warnUnchecked()
	}
	return k.verdict
}

// evaluate adds the results of rules that the contract states.
func (k *checker) evaluate(rules ...func() *RuleResult) {
	for _, rule := range rules {
		if r := rule(); r != nil {
			k.verdict.Rules = append(k.verdict.Rules, *r)
			k.verdict.Passed = k.verdict.Passed && r.Passed
		}
	}
}

// warnUnchecked warns of limits that need a sample.
func (k *checker) warnUnchecked() {
	var stated []string
	for _, rule := range []string{RuleMaxImbalance, RuleMaxKeyShare, RuleMinDistinctKeys, RuleAllowedClients} {
		if k.lines[rule] > 0 {
			stated = append(stated, rule)
		}
	}
	if len(stated) > 0 {
		k.warn("not checked without keys: %s; name a FILE of them", join(stated, "and"))
	}
}

// A sample is what the limits on keys look at: the keys that have records and
// that the client places by their bytes.
type sample struct {
	keys    int
	records int64 // of all keys that are on some partition
	load    int64 // of the same keys, in the contract's unit
	topLoad int64
	top     int // the heaviest key, the first of several; -1 if there is none
}

func newSample(keys *partition.KeyTable, client *partition.Client, by placement.Weight) sample {
	s := sample{top: -1}
	for i := range keys.Len() {
		rule := keys.RuleOf(i, client)
		if rule != partition.Hashed && rule != partition.PartitionZero || keys.Records(i) == 0 {
			continue
		}
		s.keys++
		s.records += keys.Records(i)
		load := by.Of(keys.Records(i), keys.Bytes(i))
		s.load += load
		if load > s.topLoad {
			s.top, s.topLoad = i, load
		}
	}
	return s
}

// growth describes every count that is allowed or proposed.
func (k *checker) growth(spreader *placement.Spreader) []Growth {
	list := []Growth{}
	for _, n := range k.AllowedGrowth {
		if n > k.Contract.Partitions {
			list = append(list, Growth{Partitions: n, Allowed: true})
		}
	}
	if n := k.checked.Partitions; n != k.Contract.Partitions && !k.mayGrowTo(n) {
		list = append(list, Growth{Partitions: n})
	}
	slices.SortFunc(list, func(a, b Growth) int { return cmp.Compare(a.Partitions, b.Partitions) })
	if len(list) == 0 {
		return list
	}
	churner := k.churner(k.side(), partition.Mapping{Client: k.client, Encoding: k.KeyEncoding})
	for i := range list {
		g := &list[i]
		g.Proposed = g.Partitions == k.checked.Partitions
		churn := churner.Churn(g.Partitions)
		g.KeysMoved, g.KeysMovedShare = churn.KeysMoved, churn.KeysMovedShare
		g.RecordsMoved, g.RecordsMovedShare = churn.RecordsMoved, churn.RecordsMovedShare
		g.CleanSplit, g.ExpectedShare = churn.CleanSplit, churn.ExpectedShare
		g.Imbalance = spreader.Spread(g.Partitions).Imbalance
	}
	return list
}

// mayGrowTo reports whether the contract lists a count that the topic can grow
// to.
func (k *checker) mayGrowTo(n int) bool {
	return n > k.Contract.Partitions && slices.Contains(k.AllowedGrowth, n)
}

// compareClients compares every client that is allowed or proposed with the
// contract's own.
func (k *checker) compareClients() []ClientResult {
	list := []ClientResult{}
	others := slices.Clone(k.AllowedClients)
	if !slices.Contains(others, k.client) {
		others = append(others, k.client)
	}
	for _, other := range others {
		if other == k.Client {
			continue
		}
		r := k.compare(other, k.checked.Partitions)
		r.Allowed, r.Proposed = slices.Contains(k.AllowedClients, other), other == k.client
		list = append(list, r)
	}
	return list
}

// compare compares a client with the contract's own at n partitions.
func (k *checker) compare(other *partition.Client, n int) ClientResult {
	here, there := make([]partition.Placement, k.keys.Len()), make([]partition.Placement, k.keys.Len())
	partition.NewDigests(k.keys, k.Client.ForEncoding(k.KeyEncoding)).Place(here, n)
	partition.NewDigests(k.keys, other.ForEncoding(k.KeyEncoding)).Place(there, n)
	r := ClientResult{Client: other.Name}
	for i := range here {
		switch {
		case !here[i].Decided() && !there[i].Decided():
			continue
		case here[i] == there[i]:
			r.Matching++
		case r.First == nil:
			r.First = &Difference{k.showKey(k.keys.Text(i, k.KeyEncoding)), here[i].String(), there[i].String()}
		}
		r.Keys++
	}
	if r.Keys > 0 {
		share := float64(r.Matching) / float64(r.Keys)
		r.Share = &share
	}
	return r
}

// observedTopic returns the topic whose measured loads the check uses, or nil. A contract
// describes the real topic, so measurements apply even if it names the wrong client.
// Only a proposed change is simulated.
func (k *checker) observedTopic() *ingest.Topic {
	if k.topic == nil || k.Placement != nil {
		return nil
	}
	t := *k.topic
	t.WhatIf = k.client != k.Client ||
		k.baseline != nil && k.baseline.Contract != nil && k.sideOf(k.baseline.Contract).Mapping != k.proposed().Mapping
	return &t
}

// Allows returns an error if a client that the contract, one that it is compared with
// or somebody who proposes another names cannot have one of the partition counts that a
// check looks at. Ask before [Contract.Check].
func (c *Contract) Allows(o Options) error {
	now := cmp.Or(o.Client, c.Client)
	counts := append([]int{c.Partitions, cmp.Or(o.Partitions, c.Partitions)}, c.AllowedGrowth...)
	for _, client := range append([]*partition.Client{c.Client, now}, c.AllowedClients...) {
		for _, n := range counts {
			if err := client.Allows(n); err != nil {
				return err
			}
		}
	}
	others := c.related()
	if o.Baseline != nil && o.Baseline.Contract != nil {
		others = append(others, o.Baseline.Contract)
	}
	for _, other := range others {
		if err := other.Client.Allows(other.Partitions); err != nil {
			return fmt.Errorf("%s: %w", other.Name, err)
		}
	}
	return nil
}
