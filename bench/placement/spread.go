package placement

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// TopKeys is the default number of largest keys that a result lists.
const TopKeys = 10

// Beyond these limits, [Spreader.Spreads] reports less detail.
const (
	TestedCounts     = 16        // limit on partition counts for calling Test (about 0.1 s per count)
	ListedCounts     = 64        // limit on partition counts for listing per-partition loads
	ListedPartitions = 4_000_000 // limit on listed per-partition loads, summed over all counts
)

// A Spread describes the balance of a topic for one client and partition count. Loads are computed
// from keys, or measured if Basis is "measured". Metrics that do not apply are nil.
type Spread struct {
	Input           string           `json:"input"`  // name of the key source
	Client          string           `json:"client"` // preset name, or "observed"
	Partitions      int              `json:"partitions"`
	Unit            string           `json:"unit"` // partition, shard, node or subtask
	KeyEncoding     string           `json:"keyEncoding"`
	Basis           string           `json:"basis"` // simulated or measured
	By              Weight           `json:"by"`    // unit of all load metrics
	Records         int64            `json:"records"`
	Keys            int              `json:"keys"`            // distinct keys; 0 if unknown
	Bytes           int64            `json:"bytes"`           // 0 if unknown
	Imbalance       *float64         `json:"imbalance"`       // highest load / mean load
	BytesImbalance  *float64         `json:"bytesImbalance"`  // imbalance in bytes, regardless of By
	Verdict         *metrics.Verdict `json:"verdict"`         // few-keys, hot-key, uneven or fair
	Reason          string           `json:"reason"`          // explains Verdict
	Floor           *float64         `json:"floor"`           // lower bound on Imbalance without salting keys
	CeilingShare    *float64         `json:"ceilingShare"`    // usable share of capacity: 1 / Imbalance
	CV              *float64         `json:"cv"`              // coefficient of variation of the loads
	CVExpected      *float64         `json:"cvExpected"`      // expected CV under random placement
	Idle            int              `json:"idle"`            // partitions without load
	ChiSquared      *float64         `json:"chiSquared"`      // has Partitions - 1 degrees of freedom
	PValue          *float64         `json:"pValue"`          // p-value of ChiSquared; nil for small samples
	Counted         string           `json:"counted"`         // unit of the chi-squared test: keys or records
	ImbalancePValue *float64         `json:"imbalancePValue"` // chance that random placement is this imbalanced
	PlacementTest   *PlacementTest   `json:"placementTest"`   // parameters for ImbalancePValue
	Occupancy       *Occupancy       `json:"occupancy"`       // set only with few keys per partition
	HotKey          *HotKey          `json:"hotKey"`
	TopKeys         []TopKey         `json:"topKeys"`               // largest first; empty if Compact
	TenantCount     int              `json:"tenantCount,omitempty"` // 0 if unknown or Compact
	Tenants         []TenantSpread   `json:"tenants,omitempty"`     // largest first; empty if Compact
	Load            []Load           `json:"load"`                  // indexed by partition; empty if Compact
	Undecided       []Undecided      `json:"undecided"`             // records not partitioned by key
	Consumers       []ConsumerLag    `json:"consumers,omitempty"`   // if By is Lag and the input names consumers
	Warnings        []string         `json:"warnings"`

	// KeyRanks samples the keys in order of decreasing load: the first 10, about five per factor of 10 after them, and
	// the last. If the input is a sample, it leaves out keys whose counts are too small to be reliable.
	// It is empty if Compact.
	KeyRanks []KeyRank `json:"keyRanks,omitempty"`

	// ImbalanceError is set if the keys are sampled. The exact imbalance is within this distance of Imbalance with
	// about 99% confidence. Numbers of keys are then estimates, and no significance test applies.
	ImbalanceError *float64 `json:"imbalanceError,omitempty"`

	// ReliableCount is set if the input is a sample of a topic's records. Smaller counts may be sampling noise.
	ReliableCount int64 `json:"reliableCount,omitempty"`
	// Biased reports that the error of the loads is unknown, so there is no verdict.
	Biased bool `json:"biased,omitempty"`
}

// Sampled reports whether the loads are estimated from a sample of a topic's records.
func (r *Spread) Sampled() bool { return r.ReliableCount > 0 }

// A ConsumerLag is the total lag of one member of a consumer group.
type ConsumerLag struct {
	Consumer   string `json:"consumer"` // empty for unassigned partitions
	Partitions []int  `json:"partitions"`
	Lag        int64  `json:"lag"` // in records
}

// A PlacementTest holds the parameters needed to reproduce a comparison with random placements.
type PlacementTest struct {
	Placements int    `json:"placements"` // number of random placements
	Keys       int    `json:"keys"`       // number of keys placed
	ExactKeys  int    `json:"exactKeys"`  // largest keys, placed individually; the rest are approximated
	Seed       uint64 `json:"seed"`
}

// An Occupancy compares the number of keys per partition with uniform random placement.
type Occupancy struct {
	KeysMax         int     `json:"keysMax"` // most keys on one partition
	KeysMaxExpected float64 `json:"keysMaxExpected"`
	KeysMaxPValue   float64 `json:"keysMaxPValue"` // probability of KeysMax or more
	IdleExpected    float64 `json:"idleExpected"`  // expected number of empty partitions
}

// A HotKey is the largest key on the busiest partition.
type HotKey struct {
	TopKey
	ExcessShare *float64 `json:"excessShare"` // the key's share of the partition's load above the mean
}

// A TopKey is one of the largest keys.
type TopKey struct {
	partition.KeyText
	Records   int64   `json:"records"`
	Bytes     int64   `json:"bytes"`     // 0 if unknown
	Share     float64 `json:"share"`     // share of the total load
	Partition *int    `json:"partition"` // nil if the key has no fixed partition
}

// A KeyRank is the load of the key at one position in the ranking. The largest key has rank 1.
type KeyRank struct {
	Rank  int     `json:"rank"`
	Share float64 `json:"share"` // share of the total load; always positive
}

// A Load is the traffic on one partition.
type Load struct {
	Partition int   `json:"partition"`
	Records   int64 `json:"records"`
	Keys      int   `json:"keys"`
	Bytes     int64 `json:"bytes"`
}

// Undecided counts records that the client rejects or places without using the key. They are
// excluded from partition loads.
type Undecided struct {
	Rule    string `json:"rule"` // the client's behaviour, such as sticky or random
	Records int64  `json:"records"`
	Bytes   int64  `json:"bytes"`
	Keys    int    `json:"keys"`
}

// Of returns records or bytes, according to r.By.
func (r *Spread) Of(records, bytes int64) int64 { return r.By.Of(records, bytes) }

// A Spreader computes spreads for one client. It hashes the keys once for all partition counts. It
// is not safe for concurrent use.
type Spreader struct {
	// Progress, if set, is called after each count in [Spreader.Spreads] and [Spreader.Sweep].
	Progress func()

	// Traffic, if set, supplies measured loads. They replace computed loads when the client and
	// partition count match the input's topic. [Spreader.Sweep] ignores it.
	Traffic *traffic.Traffic

	// Top, if set before the first result, replaces [TopKeys].
	Top int

	client     *partition.Client
	keys       *partition.KeyTable
	encoding   partition.KeyEncoding
	by         Weight
	digests    *partition.Digests
	placements []partition.Placement
	top        []int            // indexes of the largest keys
	weights    *metrics.Weights // weights of hashed keys; set by prepare
	undecided  []Undecided      // keys that the client does not hash
	heaviest   []int            // like top, but with up to sweepHeaviest keys; set by Sweep
	ranks      []KeyRank        // built on first use
	tenants    *tenantIndex     // built on first use
	variance   float64          // sampling variance, summed over the hashed keys; set by prepare
}

// NewSpreader hashes keys that were read with the given encoding.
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

// WeighBy sets the unit of load. The default is [Records].
func (s *Spreader) WeighBy(by Weight) {
	s.by = by
	s.top, s.weights, s.heaviest, s.tenants, s.ranks = nil, nil, nil, nil, nil
}

func (s *Spreader) weightOf(i int) int64 { return s.by.Of(s.keys.Counted(i)) }

// Spreads returns one spread per partition count, in order. With at most [TestedCounts] counts, it
// also calls [Spreader.Test]. Beyond [ListedCounts] or [ListedPartitions], it uses
// [Spreader.Sweep]. It fails only if ctx ends.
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

func (s *Spreader) reportProgress() {
	if s.Progress != nil {
		s.Progress()
	}
}

// Spread places the keys on n partitions, where 1 ≤ n ≤ [partition.MaxPartitions]. Call
// [Spreader.Test] to compare the result with random placements.
func (s *Spreader) Spread(n int) *Spread {
	s.prepare()
	s.digests.Place(s.placements, n)
	result := s.newSpread(n)
	result.Load = make([]Load, n)
	heaviestOf := make([]int32, n) // 1 + index of each partition's largest key
	for i, place := range s.placements {
		p, ok := place.Partition()
		if !ok {
			continue
		}
		l := &result.Load[p]
		l.Records += s.keys.Records(i)
		l.Bytes += s.keys.Bytes(i)
		l.Keys += s.keys.Represents(i)
		if h := heaviestOf[p]; h == 0 || s.weightOf(i) > s.weightOf(int(h-1)) {
			heaviestOf[p] = int32(i + 1)
		}
	}
	for p := range result.Load {
		result.Load[p].Partition = p
	}

	load, keys := result.loads()
	s.measure(result, load, keys, result.bytes())
	result.setOccupancy(keys)
	if s.tenants == nil {
		s.tenants = newTenantIndex(s.keys, s.by)
	}
	result.TenantCount, result.Tenants = s.tenants.count, s.tenants.spread(s.placements, n)
	for _, i := range s.top {
		result.TopKeys = append(result.TopKeys, s.topKey(i, n))
	}
	if s.ranks == nil {
		s.ranks = s.keyRanks(result.ReliableCount)
	}
	result.KeyRanks = s.ranks
	if result.Imbalance != nil {
		p := heaviest(load)
		result.HotKey = s.hotKey(int(heaviestOf[p]-1), n, load[p])
	}
	if s.Traffic != nil && s.Traffic.Measures(partition.Topic{Client: s.client, Encoding: s.encoding, Partitions: n}) {
		s.observe(result)
	}
	result.Classify()
	return result
}

// keyRanks samples the ranking of the keys that have at least the given number of records.
func (s *Spreader) keyRanks(minRecords int64) []KeyRank {
	if sampling := s.keys.Sampling(); sampling != nil { // Omitted keys could outrank smaller keys.
		minRecords = max(minRecords, sampling.Undercount+1)
	}
	// Most keys share their load with many others, so there are far fewer loads to sort than keys.
	keysWith, keys := map[int64]int{}, 0
	for i := range s.keys.Len() {
		if records, bytes := s.keys.Counted(i); records >= minRecords && s.by.Of(records, bytes) > 0 {
			keysWith[s.by.Of(records, bytes)]++
			keys++
		}
	}
	ranks, next, seen, total := []KeyRank{}, 1, 0, float64(s.by.Of(s.keys.Total()))
	for _, load := range slices.Backward(slices.Sorted(maps.Keys(keysWith))) {
		for seen += keysWith[load]; next <= seen; {
			ranks = append(ranks, KeyRank{next, float64(load) / total})
			if next < 10 || next == keys {
				next++
			} else {
				next = min(keys, next+next*3/5)
			}
		}
	}
	return ranks
}

// prepare caches the values that do not depend on the partition count.
func (s *Spreader) prepare() {
	if s.weights != nil {
		return
	}
	s.weights, s.variance = &metrics.Weights{}, 0
	s.top = heaviestKeys(s.keys.Len(), cmp.Or(s.Top, TopKeys), s.weightOf)
	undecided := map[partition.Rule]Undecided{}
	for i := range s.keys.Len() {
		rule := s.digests.Rule(i)
		if rule.Decides() {
			w := s.by.Of(s.keys.Records(i), s.keys.Bytes(i))
			s.weights.Add(w)
			s.variance += float64(w) * float64(w-s.weightOf(i))
			continue
		}
		u := undecided[rule]
		u.Records += s.keys.Records(i)
		u.Bytes += s.keys.Bytes(i)
		u.Keys += s.keys.Represents(i)
		undecided[rule] = u
	}
	s.undecided = sortUndecided(undecided)
}

func (s *Spreader) newSpread(n int) *Spread {
	client := s.digests.Client()
	records, bytes := s.keys.Total()
	r := &Spread{
		Client: client.Name, Partitions: n, Unit: client.Unit,
		KeyEncoding: s.encoding.String(), Basis: "simulated", By: s.by,
		Records: records, Keys: s.keys.Distinct(), Bytes: bytes,
		TopKeys: []TopKey{}, Load: []Load{},
		Undecided: slices.Clone(s.undecided), Warnings: spreadWarnings(client, s.undecided, n),
	}
	z := math.Sqrt(2 * math.Log(100*float64(n))) // standard errors that none of n partitions is likely to exceed
	if sampling := s.keys.Sampling(); sampling != nil {
		r.ImbalanceError = new(z * math.Sqrt(s.variance*float64(n-1)) / float64(max(1, s.weights.Records())))
	}
	if s.Traffic == nil {
		return r
	}
	sampled, _ := finding.Find(s.Traffic.Findings, finding.SampledRecords)
	if r.ReliableCount = int64(sampled.Limit); r.Sampled() {
		e := z * math.Sqrt(float64(n-1)*float64(sampled.Total-1)/float64(records))
		r.ImbalanceError = new(math.Hypot(e, *cmp.Or(r.ImbalanceError, new(0.0))))
	}
	// A few large records can hold most of the bytes, and a sample gives no sign of those that it has missed.
	r.Biased = finding.Blocked(s.Traffic.Findings) || r.Sampled() && s.by == Bytes
	return r
}

// measure sets the balance metrics and their expected values. The bytes slice may be nil.
func (s *Spreader) measure(r *Spread, load, keys, bytes []int64) {
	r.measure(load, keys, bytes)
	if r.ImbalanceError == nil {
		r.CVExpected = finite(metrics.ExpectedCV(r.Partitions, s.weights.S2()))
	}
	r.Floor = finite(metrics.MinImbalance(s.weights.Heaviest(), s.weights.Records(), r.Partitions))
}

// Test compares r with random placements of the same keys and updates its verdict. It does nothing
// if r is empty, sampled, compact or has too many partitions to test.
func (s *Spreader) Test(r *Spread, seed uint64) {
	if r.Imbalance == nil || r.ImbalanceError != nil || r.Compact() ||
		r.Basis == "measured" && (r.HotKey == nil || len(s.undecided) > 0) {
		return
	}
	load, _ := r.loads()
	r.ImbalancePValue = finite(s.weights.PlacementTest(r.Partitions, slices.Max(load), seed))
	if r.ImbalancePValue == nil {
		return
	}
	r.PlacementTest = &PlacementTest{
		Placements: metrics.Placements, Keys: s.weights.Keys(),
		ExactKeys: min(s.weights.Keys(), metrics.PlacementKeys), Seed: seed,
	}
	r.Classify()
}

// hotKey describes key i as the hot key of a topic with n partitions. load is the total on the key's partition.
func (s *Spreader) hotKey(i, n int, load int64) *HotKey {
	mean := float64(s.weights.Records()) / float64(n)
	return &HotKey{
		TopKey:      s.topKey(i, n),
		ExcessShare: finite(metrics.ExcessShare(s.weightOf(i), load, mean, n)),
	}
}

func (s *Spreader) topKey(i, n int) TopKey {
	k := TopKey{KeyText: s.keys.Text(i, s.encoding)}
	k.Records, k.Bytes = s.keys.Counted(i)
	if total := s.by.Of(s.keys.Total()); total > 0 {
		k.Share = float64(s.weightOf(i)) / float64(total)
	}
	if p, ok := s.digests.PlaceKey(i, n).Partition(); ok {
		k.Partition = &p
	}
	return k
}

// heaviestKeys returns the indexes of the n largest keys, largest first. Ties keep input order.
func heaviestKeys(keys, n int, weight func(i int) int64) []int {
	heavier := func(a, b int) int {
		return cmp.Or(cmp.Compare(weight(b), weight(a)), cmp.Compare(a, b))
	}
	var top []int // Once top has n entries, the first n are kept sorted.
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
		return append(list,
			fmt.Sprintf("Client %s ignores keys (%s), so it does not preserve per-key order.", client.Name, client.Keyed))
	}
	for _, u := range undecided {
		if u.Rule == partition.Refused.String() {
			list = append(list, fmt.Sprintf("Excluded %s with %s that %s rejects.",
				units.Plural(u.Keys, "key"), units.Plural(u.Records, "record"), client.Name))
		} else {
			list = append(list, fmt.Sprintf("Excluded %s with a null or empty key, which %s does not hash (%s).",
				units.Plural(u.Records, "record"), client.Name, u.Rule))
		}
	}
	if known := client.KnownImbalance(n); known > 0 {
		list = append(list, fmt.Sprintf("Java's hashCode spreads short numbered keys unevenly (imbalance %.1f×). "+
			"Avoid multiples of 30, 31 and 32.", known))
	}
	return list
}

// finite returns nil for NaN and infinity, which JSON cannot represent.
func finite(f float64) *float64 {
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return nil
	}
	return &f
}
