package dedupsim

import (
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup/filter"
)

// SizeSchema is the schema of a saved [SizeResult].
const SizeSchema = "keyspread/dedup-size/v1"

// SizeParameters say what a store must remember. Rate, EntryBytes and TTL or
// LongestRedelivery are required; 0 leaves the others out unless stated otherwise.
type SizeParameters struct {
	Rate       float64 `json:"rate"`       // new keys per second
	TTL        Span    `json:"ttlSeconds"` // how long a completion is remembered; 0 is LongestRedelivery and Margin
	EntryBytes int64   `json:"entryBytes"` // of one key

	// OverheadBytes is what a store adds if EntryBytes is the payload alone; 0 is
	// [DefaultOverheadBytes].
	OverheadBytes int64 `json:"overheadBytes"`

	// LongestRedelivery is the longest time between a delivery of a message and
	// its last redelivery; Margin is for clocks that differ and for restarts, nil
	// is a tenth of LongestRedelivery.
	LongestRedelivery Span  `json:"longestRedeliverySeconds"`
	Margin            *Span `json:"marginSeconds"`

	// HotWindow is how long the hot one of two tiers remembers; 0 is a
	// twenty-fourth of the TTL.
	HotWindow Span `json:"hotWindowSeconds"`

	// Partitions of the topic, whose consumers keep what they claim apart, and the
	// share of the records on the hottest of them, 0…1; 0 is an even share.
	Partitions   int     `json:"partitions"`
	HottestShare float64 `json:"hottestShare"`

	// MemoryBytes is what one node has for the store: how many shards are needed?
	MemoryBytes int64 `json:"memoryBytes"`

	// Shards is the number of nodes that share the keys; 0 is as many as MemoryBytes
	// asks for, or 4.
	Shards int64 `json:"shards"`

	// FalsePositives are the rates for which filters are sized, from 10⁻⁶ to 0.5; none
	// is 1 % and 0.1 %.
	FalsePositives []float64 `json:"falsePositives"`

	// Retention is how long a relational table keeps a row, 0 is the TTL. A sweep
	// runs each SweepInterval (0 is an hour) and deletes SweepBatch rows (0 is
	// 10,000) in one statement.
	Retention     Span  `json:"retentionSeconds"`
	SweepInterval Span  `json:"sweepIntervalSeconds"`
	SweepBatch    int64 `json:"sweepBatch"`
}

// A SizeResult says how large a dedup store gets, by arithmetic. Parameters have
// their defaults filled in.
type SizeResult struct {
	Schema     string         `json:"schema"`
	Basis      string         `json:"basis"` // modelled
	Parameters SizeParameters `json:"parameters"`

	Keys  int64   `json:"keys"`  // that are remembered at any time: rate · TTL, rounded up
	Bytes int64   `json:"bytes"` // keys · entryBytes, all included
	GB    float64 `json:"gb"`    // 10⁹ bytes
	GiB   float64 `json:"gib"`   // 2³⁰ bytes

	Readings   []Reading       `json:"readings"`   // what entryBytes can mean, all included first
	Stores     []StoreSize     `json:"stores"`     // the same keys in real stores
	Filters    []FilterSize    `json:"filters"`    // before the durable tier
	Partitions *PartitionSizes `json:"partitions"` // null without partitions
	WaysOut    []WayOut        `json:"waysOut"`    // how to make it smaller
	Sweep      SweepSize       `json:"sweep"`      // of a relational table
	TTL        TTLVerdict      `json:"ttl"`
	Warnings   []string        `json:"warnings"`
	Advice     []string        `json:"advice"`
}

// A Reading is one meaning of the size of an entry.
type Reading struct {
	Name       string  `json:"name"` // all included, payload plus overhead
	Formula    string  `json:"formula"`
	EntryBytes int64   `json:"entryBytes"`
	Bytes      int64   `json:"bytes"`
	GB         float64 `json:"gb"`
	GiB        float64 `json:"gib"`
}

// A StoreSize is what the keys take in one store. Its figures other than the
// constants are null where an entry was not measured.
type StoreSize struct {
	StoreConstant
	Bytes *int64   `json:"bytes"`
	GB    *float64 `json:"gb"`
	GiB   *float64 `json:"gib"`
	// Load is the rate / the claims per second, one call each or in batches: 1 is all
	// that the store was measured to do; null if that was not measured. Completions
	// and redeliveries come on top.
	Load      *float64 `json:"load"`
	BatchLoad *float64 `json:"batchLoad"`
	// Nodes is how many of MemoryBytes hold the keys; null of a store on disk, and
	// where MemoryBytes is 0.
	Nodes *int64 `json:"nodes"`
}

// A FilterSize is a filter for the keys. MB are 10⁶ bytes.
type FilterSize struct {
	Kind          string  `json:"kind"`   // bloom, split-block-bloom, cuckoo
	Target        float64 `json:"target"` // wanted rate of false positives
	BitsPerKey    float64 `json:"bitsPerKey"`
	Hashes        int     `json:"hashes"`        // bits that a key sets; 0 for cuckoo
	Fingerprint   int     `json:"fingerprint"`   // bits; 0 unless cuckoo
	FalsePositive float64 `json:"falsePositive"` // rate at the whole numbers above; of cuckoo the bound
	Bytes         int64   `json:"bytes"`
	MB            float64 `json:"mb"`
	// TwoGenerations is the memory of a rolling window: one filter fills while the
	// one before it is still asked. A cuckoo filter deletes instead: the same as
	// Bytes.
	TwoGenerationsBytes int64   `json:"twoGenerationsBytes"`
	TwoGenerationsMB    float64 `json:"twoGenerationsMb"`
	CanDelete           bool    `json:"canDelete"`
	// DroppedPerTTL is how many first deliveries per TTL would be dropped, on
	// average, if "maybe" were taken for "seen": why it must not be.
	DroppedPerTTL float64 `json:"droppedPerTtl"`
	// Constructor makes it in package bench/consumer/dedup/filter; empty of a filter that
	// stands here for reference, which the package has not.
	Constructor string `json:"constructor"`
	Formula     string `json:"formula"`
}

// PartitionSizes are the sizes where each partition's consumer keeps its own keys.
type PartitionSizes struct {
	Count        int     `json:"count"`
	MeanKeys     int64   `json:"meanKeys"`
	MeanBytes    int64   `json:"meanBytes"`
	MeanGB       float64 `json:"meanGb"`
	HottestShare float64 `json:"hottestShare"`
	HottestKeys  int64   `json:"hottestKeys"`
	HottestBytes int64   `json:"hottestBytes"`
	HottestGB    float64 `json:"hottestGb"`
	HottestRate  float64 `json:"hottestRate"` // claims per second of new keys
}

// A WayOut makes the store that is asked for each message smaller.
type WayOut struct {
	Name  string  `json:"name"` // shard, shorter ttl, two tiers
	Text  string  `json:"text"` // what to do, and what it costs
	Keys  int64   `json:"keys"` // in one shard, or in the hot tier
	Bytes int64   `json:"bytes"`
	GB    float64 `json:"gb"`
	GiB   float64 `json:"gib"`
	// Saved is the share of Bytes of the result that this node or tier no longer
	// holds, 0…1.
	Saved float64 `json:"saved"`
	// DurableBytes is what the durable tier holds; 0 without one.
	DurableBytes int64 `json:"durableBytes"`
}

// A SweepSize says what deleting by age costs in a store that does not expire rows
// by itself.
type SweepSize struct {
	Rows          int64   `json:"rows"`          // that are needed: within the TTL
	PeakRows      int64   `json:"peakRows"`      // just before a sweep
	RowsPerSweep  int64   `json:"rowsPerSweep"`  //
	Batches       int64   `json:"batches"`       // statements per sweep
	DeletesPerSec float64 `json:"deletesPerSec"` // on average
	OverRetention float64 `json:"overRetention"` // retention / TTL: 1 if rows go when they may
	RetainedRows  int64   `json:"retainedRows"`  // rate · retention
	Text          string  `json:"text"`
}

// A TTLVerdict compares the TTL with the longest redelivery.
type TTLVerdict struct {
	// Verdict is enough, short (redeliveries get through), no-margin (enough only
	// if no clock differs), long (sized by history, not by redelivery), or unknown
	// (no longest redelivery was given).
	Verdict  string `json:"verdict"`
	Required Span   `json:"requiredSeconds"` // longest redelivery + margin; 0 if unknown
	Text     string `json:"text"`
}

// DefaultOverheadBytes is what a store with text keys adds to the payload of an
// entry: 64 for the key and 48 for its expiry, which with an id of 36 bytes gives 148
// in all.
const DefaultOverheadBytes = 112

// Limits of what is sized: beyond them somebody has mistaken a unit.
const (
	maxKeys       int64 = 1e15
	maxEntryBytes int64 = 1 << 40
)

// Size computes how large a dedup store gets. It fails if a parameter makes no sense
// or a figure does not fit into 63 bits.
func Size(p SizeParameters) (*SizeResult, error) {
	if err := p.complete(); err != nil {
		return nil, fmt.Errorf("dedup size: %w", err)
	}
	r := &SizeResult{
		Schema: SizeSchema, Basis: "modelled", Parameters: p,
		Stores: []StoreSize{}, Filters: []FilterSize{}, WaysOut: []WayOut{}, Warnings: []string{}, Advice: []string{},
	}
	for _, part := range []func(*SizeResult) error{
		(*SizeResult).count, (*SizeResult).stores, (*SizeResult).perPartition, (*SizeResult).sweep,
		(*SizeResult).judgeTTL, (*SizeResult).waysOut,
	} {
		if err := part(r); err != nil {
			return nil, fmt.Errorf("dedup size: %w", err)
		}
	}
	r.Filters = filterSizes(r.Keys, p.FalsePositives)
	r.advise()
	return r, nil
}

// complete fills in defaults and reports what makes no sense.
func (p *SizeParameters) complete() error {
	if p.Margin == nil {
		p.Margin = new(p.LongestRedelivery / 10)
	}
	if p.TTL == 0 && p.LongestRedelivery > 0 {
		p.TTL = p.LongestRedelivery + *p.Margin
	}
	for _, check := range []struct {
		wrong bool
		what  string
	}{
		{!(p.Rate > 0) || math.IsInf(p.Rate, 0), fmt.Sprintf("rate %g: give the new keys per second, above 0", p.Rate)},
		{p.TTL <= 0, fmt.Sprintf("ttl %s: give how long a completion is remembered, above 0", p.TTL)},
		{p.EntryBytes <= 0 || p.EntryBytes > maxEntryBytes, fmt.Sprintf("entry of %d bytes: give the size of one entry, 1 to %d", p.EntryBytes, maxEntryBytes)},
		{p.OverheadBytes < 0 || p.OverheadBytes > maxEntryBytes, fmt.Sprintf("overhead of %d bytes: give 0 to %d", p.OverheadBytes, maxEntryBytes)},
		{p.LongestRedelivery < 0, fmt.Sprintf("longest redelivery %s: give a time of 0 or more", p.LongestRedelivery)},
		{*p.Margin < 0, fmt.Sprintf("margin %s: give a time of 0 or more", *p.Margin)},
		{p.HotWindow < 0 || p.HotWindow > p.TTL, fmt.Sprintf("hot window %s: give a time within the ttl %s", p.HotWindow, p.TTL)},
		{p.Partitions < 0, fmt.Sprintf("%d partitions: give 1 or more, or 0 to leave them out", p.Partitions)},
		{!(p.HottestShare >= 0 && p.HottestShare <= 1), fmt.Sprintf("hottest share %g: give the hottest partition's share of the records, 0 to 1", p.HottestShare)},
		{p.MemoryBytes < 0, fmt.Sprintf("memory of %d bytes: give 0 or more", p.MemoryBytes)},
		{p.Shards < 0, fmt.Sprintf("%d shards: give 1 or more", p.Shards)},
		{p.Retention < 0, fmt.Sprintf("retention %s: give a time of 0 or more", p.Retention)},
		{p.SweepInterval < 0, fmt.Sprintf("sweep interval %s: give a time above 0", p.SweepInterval)},
		{p.SweepBatch < 0, fmt.Sprintf("sweep batch of %d rows: give 1 or more", p.SweepBatch)},
	} {
		if check.wrong {
			return errors.New(check.what)
		}
	}
	if p.Partitions > 0 && p.HottestShare > 0 && p.HottestShare < 1/float64(p.Partitions)*(1-1e-9) {
		return fmt.Errorf("hottest share %g of %d partitions: the hottest has at least an even share, %.4g",
			p.HottestShare, p.Partitions, 1/float64(p.Partitions))
	}
	if p.HottestShare > 0 && p.Partitions == 0 {
		return fmt.Errorf("hottest share %g without partitions: give their number", p.HottestShare)
	}
	for _, rate := range p.FalsePositives {
		if !(rate >= filter.MinRate && rate <= filter.MaxRate) {
			return fmt.Errorf("false-positive rate %g: give one from %g to %g, such as 0.01", rate, filter.MinRate, filter.MaxRate)
		}
	}
	orElse(&p.OverheadBytes, DefaultOverheadBytes)
	orElse(&p.HotWindow, max(p.TTL/24, 1))
	orElse(&p.Retention, p.TTL)
	orElse(&p.SweepInterval, Span(time.Hour))
	orElse(&p.SweepBatch, 10_000)
	if p.Retention < p.TTL {
		return fmt.Errorf("retention %s is shorter than the ttl %s: rows would go while they are needed", p.Retention, p.TTL)
	}
	if p.Partitions > 0 && p.HottestShare == 0 {
		p.HottestShare = 1 / float64(p.Partitions)
	}
	if len(p.FalsePositives) == 0 {
		p.FalsePositives = []float64{0.01, 0.001}
	} else {
		p.FalsePositives = slices.Clone(p.FalsePositives)
	}
	return nil
}

func orElse[T int64 | Span](value *T, fallback T) {
	if *value == 0 {
		*value = fallback
	}
}

// count sets the keys and what they take.
func (r *SizeResult) count() error {
	p := r.Parameters
	var err error
	if r.Keys, err = fit("keys = rate · ttl", during(p.Rate, p.TTL)); err != nil {
		return err
	}
	if r.Keys > maxKeys {
		return fmt.Errorf("keys = rate · ttl: %g/s · %s is more than 10¹⁵: check the units", p.Rate, p.TTL)
	}
	for _, reading := range []Reading{
		{Name: "all included", Formula: "keys · entry", EntryBytes: p.EntryBytes},
		{Name: "payload plus overhead", Formula: "keys · (entry + overhead)", EntryBytes: p.EntryBytes + p.OverheadBytes},
	} {
		if reading.Bytes, err = fit("bytes = "+reading.Formula, times(big.NewInt(r.Keys), reading.EntryBytes)); err != nil {
			return err
		}
		reading.GB, reading.GiB = gb(reading.Bytes), gib(reading.Bytes)
		r.Readings = append(r.Readings, reading)
	}
	r.Bytes, r.GB, r.GiB = r.Readings[0].Bytes, r.Readings[0].GB, r.Readings[0].GiB
	return nil
}

// stores sets what the keys take in real stores.
func (r *SizeResult) stores() error {
	for _, c := range storeConstants {
		s := StoreSize{StoreConstant: c}
		if c.BytesPerEntry > 0 {
			total := new(big.Rat).Mul(decimal(c.BytesPerEntry), new(big.Rat).SetInt64(r.Keys))
			bytes, err := fit("bytes in "+c.Store, ceilRat(total))
			if err != nil {
				return err
			}
			inGB, inGiB := gb(bytes), gib(bytes)
			s.Bytes, s.GB, s.GiB = &bytes, &inGB, &inGiB
			if memory := r.Parameters.MemoryBytes; memory > 0 && c.InMemory {
				s.Nodes = new((bytes-1)/memory + 1)
			}
		}
		load := func(capacity float64) *float64 {
			if capacity == 0 {
				return nil
			}
			return new(r.Parameters.Rate / capacity)
		}
		s.Load, s.BatchLoad = load(c.ClaimsPerSecond), load(c.BatchClaimsPerSecond)
		r.Stores = append(r.Stores, s)
	}
	return nil
}

// perPartition sets the sizes of consumers that keep their own keys.
func (r *SizeResult) perPartition() error {
	p := r.Parameters
	if p.Partitions == 0 {
		return nil
	}
	n := int64(p.Partitions)
	s := &PartitionSizes{
		Count: p.Partitions, MeanKeys: (r.Keys-1)/n + 1, HottestShare: p.HottestShare,
		HottestRate: p.Rate * p.HottestShare,
	}
	s.HottestKeys = max(s.MeanKeys, share(r.Keys, p.HottestShare))
	if p.HottestShare == 1/float64(p.Partitions) {
		s.HottestKeys = s.MeanKeys
	}
	s.MeanBytes, s.HottestBytes = s.MeanKeys*p.EntryBytes, s.HottestKeys*p.EntryBytes
	s.MeanGB, s.HottestGB = gb(s.MeanBytes), gb(s.HottestBytes)
	r.Partitions = s
	return nil
}
