package main

import (
	"cmp"
	"errors"
	"hash/maphash"
	"math"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/source"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/views"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

// noOrder is the value of --ordered-by for records that need no order.
const noOrder = "none"

func (o *planOptions) orderedByFlag(r *runner) {
	r.comparesKeys = true
	bind(r, &o.orderedBy, nonEmpty, "ordered-by FIELD", "field whose order must be kept, or none; --key A,B compares keys")
}

// chooseKey compares the keys in --key, and checks them against --ordered-by. One key that passes gets a full plan.
func (o *planOptions) chooseKey(r *runner) (*reports.Document, error) {
	if len(r.args) == 0 || traffic.IsKeySpace(r.args[0]) || source.IsScenario(r.args[0]) {
		return nil, exit.Usagef("choosing a key needs records with fields; give a file or a topic as INPUT, " +
			"or compare the user with the tenant in a review, with -o review.html")
	}
	if r.keys == nil {
		r.keys = []string{""} // the input's own key
	}
	var fields []*field
	for _, name := range r.keys {
		fields = append(fields, &field{Field: source.Field{Name: name, Flag: "key"}})
	}
	if o.orderedBy != "" && !slices.Contains(r.keys, o.orderedBy) {
		fields = append(fields, &field{Field: source.Field{Name: o.orderedBy, Flag: "ordered-by"}})
	}
	var copied []*source.Field
	for _, f := range fields {
		copied = append(copied, &f.Field)
	}
	defer r.source.RemoveCopies()
	if err := cmp.Or(r.source.Copy(r.ctx, o.brokers, nil), r.source.Copy(r.ctx, r.args[0], copied)); err != nil {
		return nil, err
	}
	result := &views.KeyChoice{Input: source.Name(r.args[0]), OrderedBy: o.orderedBy}
	if err := o.survey(r, fields, result); err != nil {
		return nil, err
	}
	if first := result.Candidates[0]; len(r.keys) == 1 && first.Order(o.orderedBy).Split == 0 {
		r.source.Findings = finding.Merge(r.source.Findings, first.OrderFindings(o.orderedBy))
		if !first.Today && fields[len(fields)-1].Today {
			r.source.Files.Columns.Partition = "-" // The other field has put the records on their partitions.
		}
		o.orderedBy = ""
		return o.advise(r)
	}
	for i, c := range result.Candidates {
		if err := o.evaluate(r, fields[i], c, result); err != nil {
			return nil, err
		}
	}
	ranked := slices.Clone(result.Candidates)
	slices.SortStableFunc(ranked, func(a, b *views.KeyCandidate) int {
		return slices.Compare(cost(result, a), cost(result, b))
	})
	if ranked[0].Works {
		result.Recommended = ranked[0].Key
	}
	return show(r, views.Keys, result), nil
}

// A field is a candidate for the key, or the field whose order matters.
type field struct {
	source.Field
	values   []uint64          // one for each row: a hash or a special value
	blockers []finding.Finding // from reading the input with its partitions
}

// The special values of a field.
const (
	noRecord = iota // the row was skipped, or has the count 0
	nullValue
	emptyValue
)

// survey reads every field, and adds the candidates to the result with the orders that they keep. If the partitions
// of the input identify one field as today's key, its topic applies to all candidates.
func (o *planOptions) survey(r *runner, fields []*field, result *views.KeyChoice) error {
	for i, f := range fields {
		in, err := f.read(r, len(fields))
		if e, ok := errors.AsType[*input.ReadError](err); ok && i == len(r.keys) {
			e.Fix = strings.NewReplacer("--key ", "--ordered-by ", "the key ", "the ").Replace(e.Fix)
		}
		if err != nil {
			return err
		}
		// A field that only sometimes equals the key is detected too.
		if seen := in.Traffic.Observed; in.Detected && seen != nil && seen.Stray(seen.Misplaced) {
			f.Today = true
		}
		f.blockers = slices.DeleteFunc(in.Findings, func(f finding.Finding) bool { return f.Severity != finding.Blocker })
		if in.Detected && !r.isSet("partitions") {
			o.demand.Partitions = in.Topic.Partitions
		}
		if in.Detected && o.stated.Clients == nil {
			o.stated.Clients = []*partition.Client{in.Topic.Client}
		}
	}
	for _, key := range fields[:len(r.keys)] {
		c := &views.KeyCandidate{Key: cmp.Or(key.Name, "key"), Today: key.Today}
		for _, f := range fields {
			c.Orders = append(c.Orders, f.orderUnder(key))
		}
		result.Candidates = append(result.Candidates, c)
	}
	return nil
}

// read sets the values of one of n fields.
func (f *field) read(r *runner, n int) (*input.Input, error) {
	defer r.source.SelectKey(f.Name)()
	rowBytes := int64(8*n + 24) // for the values of all fields, and for the map in orderUnder
	seed := maphash.MakeSeed()
	var rows int64
	var full bool
	r.source.Files.EachKey = func(row int64, key []byte) {
		rows = row + 1
		full = full || r.source.Files.Memory.Fits(rows*rowBytes) != nil
		if full {
			return // Keep counting, so that the error names a limit that is high enough.
		}
		f.values = append(f.values, make([]uint64, rows-int64(len(f.values)))...)
		switch {
		case key == nil:
			f.values[row] = nullValue
		case len(key) == 0:
			f.values[row] = emptyValue
		default:
			f.values[row] = maphash.Bytes(seed, key)
		}
	}
	in, err := r.source.Load(r.ctx, r.args[0], input.Settings{}, input.NoTimes)
	if err != nil {
		return nil, err
	}
	if err := cmp.Or(in.RequireKeys(), r.source.Files.Memory.Fits(rows*rowBytes)); err != nil {
		return nil, err
	}
	if rows == 0 {
		return nil, exit.Usagef("%s has only the counts of its keys; give the records, or remove --ordered-by", in.Name)
	}
	if !slices.ContainsFunc(f.values, func(v uint64) bool { return v > emptyValue }) {
		return nil, exit.Usagef("no record of %s has a value for %s; check the field's name", in.Name, cmp.Or(f.Name, "key"))
	}
	return in, nil
}

// orderUnder counts the values of f whose records a key would send to several partitions. Records without a value of
// f have no order to lose, and records without a key can go anywhere.
func (f *field) orderUnder(key *field) views.KeyOrder {
	order := views.KeyOrder{Field: cmp.Or(f.Name, "key"), Implied: true}
	for part := range strings.SplitSeq(key.Name, "+") {
		order.Implied = order.Implied && slices.Contains(strings.Split(f.Name, "+"), part)
	}
	type history struct {
		firstKey        uint64
		repeated, split bool
	}
	seen := map[uint64]history{}
	for row := range min(len(f.values), len(key.values)) {
		value := f.values[row]
		k := key.values[row]
		if value <= emptyValue || k == noRecord {
			continue
		}
		h, repeated := seen[value]
		if !repeated {
			seen[value] = history{firstKey: k}
			continue
		}
		h.repeated = true
		h.split = h.split || k != h.firstKey || k == nullValue
		seen[value] = h
	}
	for _, h := range seen {
		order.Repeated += oneIf(h.repeated)
		order.Split += oneIf(h.split)
	}
	return order
}

func oneIf(condition bool) int {
	if condition {
		return 1
	}
	return 0
}

// evaluate plans for one candidate. It has a copy of the options, because reading changes them.
func (o planOptions) evaluate(r *runner, f *field, c *views.KeyCandidate, result *views.KeyChoice) error {
	defer r.source.SelectKey(f.Name)()
	if !f.Today {
		r.source.Files.Columns.Partition = "-" // Another key has put the records on their partitions.
	}
	if err := cmp.Or(o.read(r), r.source.CheckUnused()); err != nil {
		return err
	}
	spinner := r.console.Progress("planning for "+c.Key, 0)
	defer spinner.Close()
	advice, err := plan.Advise(r.ctx, o.traffic, o.topic, o.demand)
	if err != nil {
		return demandError(r, err)
	}
	advice.AddFindings(slices.Concat(r.source.Findings, f.blockers, c.OrderFindings(o.orderedBy))...)
	r.source.Findings = nil // They belong to this candidate alone.

	result.Source = o.source(r)
	result.Demand = advice.Demand
	result.Compacted = o.demand.Compacted
	result.Partitions = cmp.Or(advice.Demand.Partitions, source.DefaultPartitions)
	balance, err := placement.Spread(r.ctx, o.traffic, o.topic.Resized(result.Partitions),
		placement.Options{By: advice.Demand.By})
	if err != nil {
		return err
	}
	c.Keys = balance.Keys
	c.Imbalance = *cmp.Or(balance.Imbalance, new(1.0))
	if i := slices.IndexFunc(balance.TopKeys, func(k placement.TopKey) bool { return !k.Key.IsZero() }); i >= 0 {
		c.TopShare = balance.TopKeys[i].Share
	}
	c.UnkeyedShare = advice.UnkeyedShare
	c.Plan = advice.Plans[0]
	c.Oversized = advice.Oversized
	c.Reorders = !c.Plan.KeepsOrder
	c.Findings = advice.Findings
	keepsOrder := !advice.IgnoresKeys && c.Order(o.orderedBy).Split == 0 // A plan reorders only with permission.
	c.Works = c.Plan.Feasible && (o.orderedBy == "" || keepsOrder)
	return nil
}

// cost returns the criteria by which candidates are ranked, the most important first. Lower is better.
func cost(result *views.KeyChoice, c *views.KeyCandidate) []int {
	var orders int // If the user has not said whose order matters, more is safer.
	for _, o := range c.Orders {
		orders += oneIf(result.OrderedBy == "" && o.Repeated > 0 && o.Split == 0)
	}
	return []int{
		oneIf(!c.Works),
		oneIf(c.Reorders),
		len(c.OrderFindings(result.OrderedBy)),
		oneIf(!c.Today),
		int(math.Round(c.Plan.Cost)), // Less than a consumer is no reason to prefer a key.
		oneIf(c.Imbalance > metrics.UnevenImbalance),
		-orders,
		int(1000 * c.Imbalance),
	}
}
