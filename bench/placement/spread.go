package placement

import (
	"cmp"
	"context"
	"fmt"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// TopKeys is how many of the heaviest keys a [Spread] lists.
const TopKeys = 10

// Limits of [Spreader.Spreads]. With more counts it is a sweep, in which less is
// told of each.
const (
	TestedCounts     = 16        // compared with random placements, a tenth of a second each
	ListedCounts     = 64        // with the loads of their partitions,
	ListedPartitions = 4_000_000 // of so many together
)

// A Spread is how one client spreads a key source over a number of partitions.
// It is modelled: the client's mapping applied to the keys, no broker asked; or,
// from [ObservedSpread] or [Spreader.Topic], measured.
// Figures that do not exist are null.
type Spread struct {
	Input           string           `json:"input"`  // name of the key source, for whoever reads the result later
	Client          string           `json:"client"` // or observed
	Partitions      int              `json:"partitions"`
	Unit            string           `json:"unit"`                  // what is loaded: partition, shard, node, subtask
	KeyEncoding     string           `json:"keyEncoding"`           // how key texts became bytes
	Basis           string           `json:"basis"`                 // modelled or measured
	By              Weight           `json:"by"`                    // what loads are made of: all figures of loads are of these
	Records         int64            `json:"records"`               // all records of the source
	Keys            int              `json:"keys"`                  // all distinct keys of the source, 0 if unknown
	Bytes           int64            `json:"bytes"`                 // all bytes, 0 if the source does not say
	Imbalance       *float64         `json:"imbalance"`             // heaviest partition / mean, ≥ 1; null without load
	BytesImbalance  *float64         `json:"bytesImbalance"`        // the same of bytes, whatever By is; null without bytes
	Verdict         *metrics.Verdict `json:"verdict"`               // few-keys, hot-key, uneven or fair; null without load
	Reason          string           `json:"reason"`                // of the verdict, one sentence
	Floor           *float64         `json:"floor"`                 // the least imbalance that any hash of whole keys can have
	CeilingShare    *float64         `json:"ceilingShare"`          // mean / heaviest partition: the usable share of all partitions' capacity
	CV              *float64         `json:"cv"`                    // of the load per partition; null without load
	CVExpected      *float64         `json:"cvExpected"`            // what hashing these weights at random gives
	Gini            *float64         `json:"gini"`                  // of the load per partition, 0 = even
	Entropy         *float64         `json:"entropy"`               // of the load per partition, 0…1 = even
	Idle            int              `json:"idle"`                  // partitions without load
	ChiSquared      *float64         `json:"chiSquared"`            // partitions - 1 degrees of freedom
	PValue          *float64         `json:"pValue"`                // of chiSquared; null if too few are counted
	Counted         string           `json:"counted"`               // what chiSquared counts: keys, or records if keys are unknown; empty for bytes without keys
	ImbalancePValue *float64         `json:"imbalancePValue"`       // of the placement test; null if not tested
	PlacementTest   *PlacementTest   `json:"placementTest"`         // how it was tested; null if not
	Occupancy       *Occupancy       `json:"occupancy"`             // null unless there are few keys
	HotKey          *HotKey          `json:"hotKey"`                // the heaviest key on the heaviest partition
	TopKeys         []TopKey         `json:"topKeys"`               // heaviest first; empty if the load is left out
	TenantCount     int              `json:"tenantCount,omitempty"` // 0 if the source does not say, or see Compact
	Tenants         []TenantSpread   `json:"tenants,omitempty"`     // heaviest first, up to TopTenants, or left out: see Compact
	Load            []Load           `json:"load"`                  // one entry a partition, or left out: see Compact
	Undecided       []Undecided      `json:"undecided"`             // records that the client does not place by key
	Consumers       []ConsumerLag    `json:"consumers,omitempty"`   // if By is Lag and the input names consumers
	Warnings        []string         `json:"warnings"`
}

// A ConsumerLag is the total lag of one member of a consumer group.
type ConsumerLag struct {
	Consumer   string `json:"consumer"` // empty for unassigned partitions
	Partitions []int  `json:"partitions"`
	Lag        int64  `json:"lag"` // in records
}

// A PlacementTest says how an imbalance was compared with random placements, so
// that the result can be had again.
type PlacementTest struct {
	Placements int    `json:"placements"` // how many were drawn
	Keys       int    `json:"keys"`       // how many were placed
	ExactKeys  int    `json:"exactKeys"`  // how many of these one by one, the heaviest
	RandomSeed uint64 `json:"randomSeed"`
}

// An Occupancy sets the distinct keys per partition beside what equal random keys
// would do.
type Occupancy struct {
	KeysMax         int     `json:"keysMax"`         // most keys on one partition
	KeysMaxExpected float64 `json:"keysMaxExpected"` // exact
	KeysMaxPValue   float64 `json:"keysMaxPValue"`   // P(keysMax or more), exact
	IdleExpected    float64 `json:"idleExpected"`    // partitions without keys, exact
}

// A HotKey is the heaviest key on the heaviest partition.
type HotKey struct {
	TopKey
	ExcessShare *float64 `json:"excessShare"` // its part of the partition's excess over the mean; null without excess
}

// A TopKey is one of the heaviest keys.
type TopKey struct {
	partition.KeyText
	Records   int64   `json:"records"`
	Bytes     int64   `json:"bytes"`     // 0 if the source does not say
	Share     float64 `json:"share"`     // of the source, in Spread.By
	Partition *int    `json:"partition"` // null if the client does not decide from the key
}

// A Load is what one partition receives.
type Load struct {
	Partition int   `json:"partition"`
	Records   int64 `json:"records"`
	Keys      int   `json:"keys"`
	Bytes     int64 `json:"bytes"`
}

// An Undecided is the part of a source that the client places without looking
// at the key, or not at all. It is in no partition's load.
type Undecided struct {
	Rule    string `json:"rule"` // what the client does instead: sticky, random, …
	Records int64  `json:"records"`
	Bytes   int64  `json:"bytes"`
	Keys    int    `json:"keys"`
}

// Of returns the part of an amount that the spread's loads are made of: see By.
func (r *Spread) Of(records, bytes int64) int64 { return r.By.Of(records, bytes) }

// A Spreader holds the keys of a source hashed under one client, so that any
// number of partition counts costs one pass of hashing.
type Spreader struct {
	// Progress is called after each count of [Spreader.Spreads] or [Spreader.Sweep],
	// unless it is nil.
	Progress func()

	// Topic, if set, supplies measured loads for the client and partition count that wrote
	// the input. Sweeps do not use it.
	Topic *ingest.Topic

	client     *partition.Client
	keys       *partition.KeyTable
	encoding   partition.KeyEncoding
	by         Weight
	digests    *partition.Digests
	placements []partition.Placement
	top        []int            // heaviest keys first
	weights    *metrics.Weights // of the keys that the client places, nil before the first result
	undecided  []Undecided      // the other keys
	heaviest   []int            // the heaviest keys that the client places, first the heaviest; nil before a sweep
	tenants    *tenantIndex     // nil before the first spread that lists them
	meter      metrics.Meter
}

// NewSpreader hashes the keys under the client. The keys were read with the
// given encoding, which decides how they are shown and what clients hash that
// see an object instead of bytes. It panics if the keys are hidden and cannot be
// replayed, see [partition.KeyTable.Replays].
func NewSpreader(keys *partition.KeyTable, client *partition.Client, encoding partition.KeyEncoding) *Spreader {
	return &Spreader{
		client:     client,
		keys:       keys,
		encoding:   encoding,
		digests:    partition.NewDigests(keys, client.ForEncoding(encoding)),
		placements: make([]partition.Placement, keys.Len()),
		by:         Records,
	}
}

// WeighBy makes the Spreader weigh keys by their bytes, of which the source should
// have some, or again by their records, which a new one does. All loads and shares
// are of these then.
func (s *Spreader) WeighBy(by Weight) {
	s.by = by
	s.top, s.weights, s.heaviest, s.tenants = nil, nil, nil, nil
}

// weightOf returns what key i weighs.
func (s *Spreader) weightOf(i int) int64 {
	if s.by == Bytes {
		return s.keys.Bytes(i)
	}
	return s.keys.Records(i)
}

// Spreads returns the spread at every count, in the order given. Up to
// [TestedCounts] of them are also tested against random placements, drawn from
// the random seed; with more, [Spread.ImbalancePValue] is nil. More than
// [ListedCounts], or counts of more than [ListedPartitions] together, are left to
// [Spreader.Sweep]. The error is that of the context, which is looked at between
// counts.
func (s *Spreader) Spreads(ctx context.Context, counts []int, seed uint64) ([]*Spread, error) {
	partitions := 0
	for _, n := range counts {
		partitions += n
	}
	if len(counts) > ListedCounts || partitions > ListedPartitions {
		return s.Sweep(ctx, counts)
	}
	results := make([]*Spread, 0, len(counts))
	for _, n := range counts {
		if err := ctx.Err(); err != nil {
			return nil, err
		}
		r := s.Spread(n)
		if len(counts) <= TestedCounts {
			s.Test(r, seed)
		}
		results = append(results, r)
		s.reportProgress()
	}
	return results, nil
}

// reportProgress tells of a count that is finished.
func (s *Spreader) reportProgress() {
	if s.Progress != nil {
		s.Progress()
	}
}

// Spread places every key among n partitions, 1 to [partition.MaxPartitions],
// and sums up, without the placement test (see [Spreader.Test]). It needs memory
// for n loads; a Spreader is not for concurrent use.
func (s *Spreader) Spread(n int) *Spread {
	s.prepare()
	s.digests.Place(s.placements, n)
	result := s.newSpread(n)
	result.Load = make([]Load, n)
	heaviestOf := make([]int32, n) // 1 + index of the heaviest key
	for i, place := range s.placements {
		p, ok := place.Partition()
		if !ok {
			continue
		}
		l := &result.Load[p]
		l.Records += s.keys.Records(i)
		l.Bytes += s.keys.Bytes(i)
		l.Keys++
		if h := heaviestOf[p]; h == 0 || s.weightOf(i) > s.weightOf(int(h-1)) {
			heaviestOf[p] = int32(i + 1)
		}
	}
	for p := range result.Load {
		result.Load[p].Partition = p
	}

	load, keys := result.loads()
	s.measure(result, &s.meter, load, keys, result.bytes())
	result.setOccupancy(keys)
	if s.tenants == nil {
		s.tenants = newTenantIndex(s.keys, s.by)
	}
	result.TenantCount, result.Tenants = s.tenants.count, s.tenants.spread(s.placements, n)
	for _, i := range s.top {
		result.TopKeys = append(result.TopKeys, s.topKey(i, n))
	}
	if result.Imbalance != nil {
		p := heaviest(load)
		result.HotKey = s.hotKey(int(heaviestOf[p]-1), n, load[p])
	}
	if s.Topic != nil && s.Topic.IsObserved(s.client, n) {
		s.observe(result)
	}
	result.Classify()
	return result
}

// prepare takes from the keys what is the same at any partition count.
func (s *Spreader) prepare() {
	if s.weights != nil {
		return
	}
	s.weights = &metrics.Weights{}
	s.top = heaviestKeys(s.keys.Len(), TopKeys, s.weightOf)
	undecided := map[partition.Rule]Undecided{}
	for i := range s.keys.Len() {
		rule := s.digests.Rule(i)
		if rule.Decides() {
			s.weights.Add(s.weightOf(i))
			continue
		}
		u := undecided[rule]
		u.Records += s.keys.Records(i)
		u.Bytes += s.keys.Bytes(i)
		u.Keys++
		undecided[rule] = u
	}
	s.undecided = sortUndecided(undecided)
}

// newSpread returns a spread over n partitions without figures.
func (s *Spreader) newSpread(n int) *Spread {
	client := s.digests.Client()
	records, bytes := s.keys.Total()
	return &Spread{
		Client: client.Name, Partitions: n, Unit: client.Unit,
		KeyEncoding: s.encoding.String(), Basis: "modelled", By: s.by,
		Records: records, Keys: s.keys.Len(), Bytes: bytes,
		TopKeys: []TopKey{}, Load: []Load{},
		Undecided: slices.Clone(s.undecided), Warnings: spreadWarnings(client, s.undecided, n),
	}
}

// measure sets the figures that follow from loads and the weights of keys. Bytes
// are nil if none are known.
func (s *Spreader) measure(r *Spread, meter *metrics.Meter, load, keys, bytes []int64) {
	r.measure(meter, load, keys, bytes)
	r.CVExpected = finite(metrics.ExpectedCV(r.Partitions, s.weights.S2()))
	r.Floor = finite(metrics.Floor(s.weights.Heaviest(), s.weights.Records(), r.Partitions))
}

// Test compares a spread of this Spreader with random placements of the same
// keys, see [metrics.Weights.PlacementTest], and judges it again. The result is
// determined by the random seed. Nothing happens to a spread without load, a compact
// one, or one of more than [metrics.PlacementPartitionsMax] partitions.
func (s *Spreader) Test(r *Spread, seed uint64) {
	if r.Imbalance == nil || r.Compact() || r.Basis == "measured" && (r.HotKey == nil || len(s.undecided) > 0) {
		return
	}
	load, _ := r.loads()
	r.ImbalancePValue = finite(s.weights.PlacementTest(r.Partitions, slices.Max(load), seed))
	if r.ImbalancePValue == nil {
		return
	}
	r.PlacementTest = &PlacementTest{
		Placements: metrics.Placements, Keys: s.weights.Keys(),
		ExactKeys: min(s.weights.Keys(), metrics.PlacementKeys), RandomSeed: seed,
	}
	r.Classify()
}

// hotKey describes key i, the heaviest of a partition with such a load.
func (s *Spreader) hotKey(i, n int, load int64) *HotKey {
	mean := float64(s.weights.Records()) / float64(n)
	return &HotKey{
		TopKey:      s.topKey(i, n),
		ExcessShare: finite(metrics.ExcessShare(s.weightOf(i), load, mean, n)),
	}
}

// topKey describes key i as it is placed among n partitions.
func (s *Spreader) topKey(i, n int) TopKey {
	k := TopKey{KeyText: s.keys.Text(i, s.encoding), Records: s.keys.Records(i), Bytes: s.keys.Bytes(i)}
	if total := s.by.Of(s.keys.Total()); total > 0 {
		k.Share = float64(s.weightOf(i)) / float64(total)
	}
	if p, ok := s.digests.PlaceKey(i, n).Partition(); ok {
		k.Partition = &p
	}
	return k
}

// heaviestKeys returns the indexes of the n heaviest of so many keys, heaviest
// first; among equals the one seen first.
func heaviestKeys(keys, n int, weight func(i int) int64) []int {
	heavier := func(a, b int) int {
		return cmp.Or(cmp.Compare(weight(b), weight(a)), cmp.Compare(a, b))
	}
	var top []int // its first n are sorted as soon as there are n
	for i := range keys {
		if len(top) >= n && weight(i) <= weight(top[n-1]) {
			continue
		}
		if top = append(top, i); len(top) == n || len(top) == 2*n {
			slices.SortFunc(top, heavier)
			top = top[:n]
		}
	}
	slices.SortFunc(top, heavier)
	return top[:min(n, len(top))]
}

func sortUndecided(undecided map[partition.Rule]Undecided) []Undecided {
	list := make([]Undecided, 0, len(undecided))
	for rule := range partition.Refused + 1 {
		if u, ok := undecided[rule]; ok {
			u.Rule = rule.String()
			list = append(list, u)
		}
	}
	return list
}

func spreadWarnings(client *partition.Client, undecided []Undecided, n int) []string {
	list := []string{}
	if client.IgnoresKey() {
		return append(list, fmt.Sprintf("%s ignores the key (%s): no record is placed by its key and the order of a key's records is not kept", client.Name, client.Keyed))
	}
	for _, u := range undecided {
		if u.Rule == partition.Refused.String() {
			list = append(list, fmt.Sprintf("%s with %s cannot be keys of %s: left out of the loads", units.Plural(u.Keys, "key"), units.Plural(u.Records, "record"), client.Name))
		} else {
			list = append(list, fmt.Sprintf("%s with a null or empty key, which %s does not place by key (%s): left out of the loads", units.Plural(u.Records, "record"), client.Name, u.Rule))
		}
	}
	if poor := client.PoorCount(n); poor != "" {
		list = append(list, poor)
	}
	return list
}

// finite returns nil for NaN, which JSON cannot hold.
func finite(f float64) *float64 {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return nil
	}
	return &f
}
