package deploy

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/keyspread/keyspread/partition"
)

// Routes reports whether the plan sends any record elsewhere than its client does.
func (p *Plan) Routes() bool { return p.Overflow != nil || p.placesOtherwise() }

// countsLoad reports whether a record's partition depends on the records before it.
func (p *Plan) countsLoad() bool { return p.Overflow != nil || p.TwoChoices != nil }

// placesOtherwise reports whether the plan has a placement other than overflow.
func (p *Plan) placesOtherwise() bool {
	return len(p.Table) > 0 || len(p.Salted) > 0 || p.Isolated != nil || p.TwoChoices != nil ||
		p.dedicatedTenants() != nil
}

// Loads returns the expected number of records per partition. See [Plan.PartitionsOf] for the keys and errors.
func (p *Plan) Loads(keys *partition.KeyTable) ([]float64, error) {
	routes, err := p.PartitionsOf(keys)
	if err != nil {
		return nil, err
	}
	loads := make([]float64, p.Partitions)
	for i, partitions := range routes {
		for _, at := range partitions {
			loads[at] += float64(keys.Records(i)) / float64(len(partitions))
		}
	}
	return loads, nil
}

// PartitionsOf lists, for each of the encoded keys, the partitions that get equal parts of its records. The list is
// nil if the client spreads or rejects the key. It fails for overflow and two-choices plans.
func (p *Plan) PartitionsOf(keys *partition.KeyTable) ([][]int, error) {
	if p.countsLoad() {
		return nil, errors.New("with overflow or two choices, a key has no fixed partitions: they depend on record order")
	}
	cycles, err := p.cycles()
	if err != nil {
		return nil, err
	}
	roundRobin := *p // Using each salt once gives the same expected loads as random salting.
	roundRobin.Salted = slices.Clone(p.Salted)
	for i := range roundRobin.Salted {
		roundRobin.Salted[i].Choose = "round-robin"
	}
	var failed error
	tenant := ""
	partitioner, err := roundRobin.Partitioner(Options{
		OnError: func(_ string, err error) { failed = err }, Tenant: func(*kgo.Record) string { return tenant },
	})
	if err != nil {
		return nil, err
	}
	client, err := partition.Lookup(p.Client)
	if err != nil {
		return nil, err
	}
	topic := partitioner.ForTopic("")
	routes := make([][]int, keys.Len())
	for i := range keys.Len() {
		if !client.RuleOf(keys.Key(i)).Decides() {
			continue
		}
		tenant = keys.Tenant(i)
		for range max(1, cycles[string(keys.Key(i))]) {
			at := topic.Partition(&kgo.Record{Key: keys.Key(i)}, p.Partitions)
			if at < 0 {
				return nil, fmt.Errorf("a key has no partition: %w", failed)
			}
			routes[i] = append(routes[i], at)
		}
	}
	return routes, nil
}

// cycles maps each listed key, after encoding, to its number of salts or partitions.
func (p *Plan) cycles() (map[string]int, error) {
	encoding, err := partition.ParseKeyEncoding(cmp.Or(p.KeyEncoding, "raw"))
	if err != nil {
		return nil, fmt.Errorf("plan: %w", err)
	}
	cycles := map[string]int{}
	add := func(name partition.KeyText, records int) {
		text, textErr := name.Bytes()
		key, keyErr := encoding.AppendKey(nil, string(text))
		cycles[string(key)] = records
		err = cmp.Or(err, textErr, keyErr)
	}
	for _, s := range p.Salted {
		add(s.KeyText, s.Salts)
	}
	for _, r := range p.Table {
		add(r.KeyText, len(r.Partitions))
	}
	return cycles, err
}
