package dedupcmd

import (
	"cmp"
	"fmt"
	"math"
	"math/big"
	"strconv"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
)

// sizeSchema identifies the JSON format of a [SizeResult].
const sizeSchema = "keyspread/dedup-size/v1"

// SizeParameters configures [calculateSize]. Rate and either TTL or LongestRedelivery are required.
type SizeParameters struct {
	Rate float64  `json:"rate"`       // new keys per second
	TTL  Duration `json:"ttlSeconds"` // defaults to LongestRedelivery plus a margin of 10%

	// KeyBytes is the length of a key, from which each store gets its own size. The default is that of a UUID.
	// EntryBytes is instead the whole size of an entry in any store. At most one of the two is set.
	KeyBytes   int64 `json:"keyBytes,omitzero"`
	EntryBytes int64 `json:"entryBytes,omitzero"`

	// LongestRedelivery is the maximum time from a first delivery to a redelivery.
	LongestRedelivery Duration `json:"longestRedeliverySeconds"`

	// Partitions enables sizing one store per partition.
	Partitions int `json:"partitions"`

	// Benchmarked holds the stores from [readBenchmark]. Their rates replace all built-in
	// rates, which come from another machine. The built-in entry sizes remain.
	Benchmarked []StoreSpeed `json:"-"`
}

// A SizeResult is the computed size of a dedup store. Parameters includes the defaults.
// With Parameters.EntryBytes, all sizes are multiples of that. Otherwise only the stores and the filters have sizes.
type SizeResult struct {
	Schema     string         `json:"schema"`
	Basis      string         `json:"basis"`
	Parameters SizeParameters `json:"parameters"`

	Keys  int64   `json:"keys"`           // live keys: rate · TTL, rounded up
	Bytes int64   `json:"bytes,omitzero"` // Keys · EntryBytes
	GB    float64 `json:"gb,omitzero"`    // 10⁹ bytes
	GiB   float64 `json:"gib,omitzero"`   // 2³⁰ bytes

	Estimates   []Estimate      `json:"readings,omitzero"` // without and with overheadBytes
	Stores      []StoreSize     `json:"stores"`
	Filters     []FilterSize    `json:"filters"`
	Partitions  *PartitionSizes `json:"partitions"` // nil without partitions
	Mitigations []Mitigation    `json:"waysOut"`
	Sweep       SweepSize       `json:"sweep"`
	TTL         TTLVerdict      `json:"ttl"`

	Findings []finding.Finding `json:"-"`

	assumesUUID bool // neither size was stated
}

// An Estimate is the total store size, assuming that EntryBytes either includes or excludes the
// store's overhead.
type Estimate struct {
	Name       string  `json:"name"` // "all included" or "payload plus overhead"
	Formula    string  `json:"formula"`
	EntryBytes int64   `json:"entryBytes"`
	Bytes      int64   `json:"bytes"`
	GB         float64 `json:"gb"`
	GiB        float64 `json:"gib"`
}

// A StoreSize is the space that the keys need in one store, beside the speed of that store. The sizes are zero where
// they are unknown. For two tiers, they are those of the durable tier.
type StoreSize struct {
	StoreSpeed
	Verdict string `json:"verdict"` // for the whole rate
	// Consumers is the fewest evenly loaded consumers that reach the rate, if each has such a store of its own. It is 0
	// for a store that they share.
	Consumers int64 `json:"consumers,omitzero"`

	BytesPerEntry  float64 `json:"bytesPerEntry,omitzero"` // for a completed key without a result
	Bytes          int64   `json:"bytes,omitzero"`
	GB             float64 `json:"gb,omitzero"`
	GiB            float64 `json:"gib,omitzero"`
	PartitionBytes int64   `json:"partitionBytes,omitzero"` // the mean, with one store per partition
	Medium         string  `json:"medium,omitzero"`         // RAM or disk
	Source         string  `json:"source,omitzero"`         // where BytesPerEntry comes from
	Expires        string  `json:"expires,omitzero"`
}

// A FilterSize is the size of a filter that holds all keys. One MB is 10⁶ bytes.
type FilterSize struct {
	Kind          string  `json:"kind"`   // bloom, split-block-bloom, cuckoo
	Target        float64 `json:"target"` // target false-positive rate
	BitsPerKey    float64 `json:"bitsPerKey"`
	Hashes        int     `json:"hashes"`        // bits set per key; 0 for cuckoo
	Fingerprint   int     `json:"fingerprint"`   // bits; 0 unless cuckoo
	FalsePositive float64 `json:"falsePositive"` // rate achieved; an upper bound for cuckoo
	Bytes         int64   `json:"bytes"`
	MB            float64 `json:"mb"`
	// TwoGenerationsBytes is the size of two Bloom filters, which are rotated to expire old keys.
	// It equals Bytes for a cuckoo filter, which can delete keys.
	TwoGenerationsBytes int64   `json:"twoGenerationsBytes"`
	TwoGenerationsMB    float64 `json:"twoGenerationsMb"`
	CanDelete           bool    `json:"canDelete"`
	// DroppedPerTTL is the expected number of messages lost per TTL if matches were not confirmed
	// with the store.
	DroppedPerTTL float64 `json:"droppedPerTtl"`
	// Constructor names the function in package filter, or is empty if the filter is listed only
	// for comparison.
	Constructor string `json:"constructor"`
	Formula     string `json:"formula"`
}

// PartitionSizes holds the mean size with one store per partition.
type PartitionSizes struct {
	Count     int     `json:"count"`
	MeanKeys  int64   `json:"meanKeys"`
	MeanBytes int64   `json:"meanBytes,omitzero"`
	MeanGB    float64 `json:"meanGb,omitzero"`
}

// A Mitigation is a way to reduce the memory needed per node.
type Mitigation struct {
	Name  string  `json:"name"` // shard, shorter ttl, two tiers
	Text  string  `json:"text"` // the change and its trade-off
	Keys  int64   `json:"keys"` // per shard, or in the hot tier
	Bytes int64   `json:"bytes,omitzero"`
	GB    float64 `json:"gb,omitzero"`
	GiB   float64 `json:"gib,omitzero"`
	// Saved is the reduction as a fraction of the original size.
	Saved float64 `json:"saved"`
	// DurableBytes is the size of the durable tier, if any.
	DurableBytes int64 `json:"durableBytes,omitzero"`
}

// A SweepSize is the cost of deleting expired rows from a relational table, every [sweepInterval]
// in statements of [sweepBatch] rows.
type SweepSize struct {
	Rows         int64 `json:"rows"`     // rows within the TTL
	PeakRows     int64 `json:"peakRows"` // just before a sweep
	RowsPerSweep int64 `json:"rowsPerSweep"`
	Batches      int64 `json:"batches"` // statements per sweep
}

// A TTLVerdict compares the TTL with the longest redelivery.
type TTLVerdict struct {
	Verdict  string   `json:"verdict"`
	Required Duration `json:"requiredSeconds"` // longest redelivery + margin; 0 if unknown
}

// The values of [TTLVerdict.Verdict].
const (
	ttlEnough        = "enough"
	ttlShort         = "short"     // Duplicates get through.
	ttlWithoutMargin = "no-margin" // There is no allowance for clock skew.
	ttlLong          = "long"      // It is far more than needed.
	ttlUnknown       = "unknown"   // LongestRedelivery is not set.
)

// overheadBytes is a store's typical overhead per entry: 64 bytes for a string key and 48 for its
// expiry.
const overheadBytes = 112

// The assumed schedule of sweeps in a relational table.
const (
	sweepInterval = Duration(time.Hour)
	sweepBatch    = 10_000
)

// Values above these limits almost certainly have the wrong unit.
const (
	maxKeys       int64 = 1e15
	maxEntryBytes int64 = 1 << 40
)

// calculateSize computes the size of a dedup store. It returns an error if a parameter is invalid or a
// result overflows int64.
func calculateSize(p SizeParameters) (*SizeResult, error) {
	assumesUUID := p.KeyBytes == 0 && p.EntryBytes == 0
	if assumesUUID {
		p.KeyBytes = uuidBytes
	}
	if err := p.complete(); err != nil {
		return nil, fmt.Errorf("dedup size: %w", err)
	}
	r := &SizeResult{Schema: sizeSchema, Basis: "simulated", Parameters: p, assumesUUID: assumesUUID}
	for _, part := range []func() error{r.count, r.stores, r.sweep} {
		if err := part(); err != nil {
			return nil, fmt.Errorf("dedup size: %w", err)
		}
	}
	r.perPartition()
	r.checkTTL()
	r.mitigations()
	r.Filters = filterSizes(r.Keys)
	return r, nil
}

// complete validates p and fills in the TTL.
func (p *SizeParameters) complete() error {
	if p.LongestRedelivery < 0 || p.requiredTTL() < 0 {
		return fmt.Errorf("longest redelivery %s: must be between 0 and 265 years", p.LongestRedelivery)
	}
	p.TTL = cmp.Or(p.TTL, p.requiredTTL())
	switch {
	case !(p.Rate > 0) || math.IsInf(p.Rate, 0):
		return fmt.Errorf("rate %g: must be positive", p.Rate)
	case p.TTL <= 0:
		return fmt.Errorf("ttl %s: must be positive", p.TTL)
	case p.KeyBytes < 0 || p.KeyBytes > dedup.MaxKeyBytes:
		return fmt.Errorf("key of %d bytes: the stores accept 1 to %d; hash a longer key, and give --key-size 32B for SHA-256",
			p.KeyBytes, dedup.MaxKeyBytes)
	case p.EntryBytes < 0 || p.EntryBytes > maxEntryBytes:
		return fmt.Errorf("entry of %d bytes: must be between 1 and %d", p.EntryBytes, maxEntryBytes)
	case p.Partitions < 0:
		return fmt.Errorf("%d partitions: must not be negative", p.Partitions)
	}
	return nil
}

// requiredTTL adds a margin of 10% for clock skew and restarts to the longest redelivery delay.
func (p *SizeParameters) requiredTTL() Duration { return p.LongestRedelivery + p.LongestRedelivery/10 }

func (r *SizeResult) count() error {
	p := r.Parameters
	var err error
	if r.Keys, err = toInt64("keys = rate · ttl", countIn(p.Rate, p.TTL)); err != nil {
		return err
	}
	if r.Keys > maxKeys {
		return fmt.Errorf("keys = rate · ttl: %g/s · %s is more than 10¹⁵: check the units", p.Rate, p.TTL)
	}
	if p.EntryBytes == 0 {
		return nil
	}
	for _, estimate := range []Estimate{
		{Name: "all included", Formula: "keys · entry", EntryBytes: p.EntryBytes},
		{Name: "payload plus overhead", Formula: "keys · (entry + overhead)", EntryBytes: p.EntryBytes + overheadBytes},
	} {
		bytes := new(big.Int).Mul(big.NewInt(r.Keys), big.NewInt(estimate.EntryBytes))
		if estimate.Bytes, err = toInt64("bytes = "+estimate.Formula, bytes); err != nil {
			return err
		}
		estimate.GB = gb(estimate.Bytes)
		estimate.GiB = gib(estimate.Bytes)
		r.Estimates = append(r.Estimates, estimate)
	}
	r.Bytes = r.Estimates[0].Bytes
	r.GB = r.Estimates[0].GB
	r.GiB = r.Estimates[0].GiB
	return nil
}

func (r *SizeResult) stores() (err error) {
	p := r.Parameters
	for _, speed := range speedsFor(p.Benchmarked) {
		kind, isBuiltIn := storeKinds[speed.sizedAs]
		s := StoreSize{
			StoreSpeed: speed, Verdict: speed.verdict(p.Rate, p.Partitions), Consumers: speed.consumers(p.Rate),
			Medium: kind.medium, Expires: kind.expires,
		}
		switch {
		case isBuiltIn && p.KeyBytes > 0:
			s.BytesPerEntry = kind.entrySize(int(p.KeyBytes), r.Keys)
			s.Source = kind.source
		case speed.heapBytes > 0 && p.KeyBytes == uuidBytes:
			s.BytesPerEntry = speed.heapBytes
			s.Source = "heap size in your benchmark"
			s.Medium = "RAM"
		}
		total := new(big.Rat).Mul(decimal(s.BytesPerEntry), new(big.Rat).SetInt64(r.Keys))
		if s.Bytes, err = toInt64("bytes in "+s.Store, ceilRat(total)); err != nil {
			return err
		}
		s.GB = gb(s.Bytes)
		s.GiB = gib(s.Bytes)
		if p.Partitions > 0 {
			s.PartitionBytes = s.Bytes / int64(p.Partitions)
		}
		r.Stores = append(r.Stores, s)
	}
	return nil
}

func (r *SizeResult) perPartition() {
	p := r.Parameters
	if p.Partitions == 0 {
		return
	}
	keys := (r.Keys-1)/int64(p.Partitions) + 1
	bytes := keys * p.EntryBytes
	r.Partitions = &PartitionSizes{Count: p.Partitions, MeanKeys: keys, MeanBytes: bytes, MeanGB: gb(bytes)}
}

// sweep computes the cost of deleting expired rows. The table is largest just before a sweep.
func (r *SizeResult) sweep() error {
	p := r.Parameters
	peak, err := toInt64("peak rows = rate · (ttl + sweep interval)", countIn(p.Rate, p.TTL, sweepInterval))
	if err != nil {
		return err
	}
	perSweep := countIn(p.Rate, sweepInterval).Int64()
	r.Sweep = SweepSize{Rows: r.Keys, PeakRows: peak, RowsPerSweep: perSweep, Batches: (perSweep-1)/sweepBatch + 1}
	return nil
}

// countIn returns rate times the sum of the durations, rounded up.
func countIn(rate float64, durations ...Duration) *big.Int {
	sum := new(big.Int)
	for _, d := range durations {
		sum.Add(sum, big.NewInt(int64(d)))
	}
	r := decimal(rate)
	r.Mul(r, new(big.Rat).SetFrac(sum, big.NewInt(1e9)))
	// A rate such as 1.16M/day has no exact decimal form per second, and its last bits must not add a key. Nobody types so
	// many digits. A smaller slack would let those bits through, and a larger one would drop more real fractions.
	const typedDigits, slackOneIn = 12, 2e15
	if units.Round(rate, typedDigits) != rate {
		r.Mul(r, big.NewRat(slackOneIn-1, slackOneIn))
	}
	return ceilRat(r)
}

// Sizes use exact rational arithmetic, because rounding up a float product could add a key.

// decimal converts x by its shortest decimal form, so 0.1 becomes exactly 1/10.
func decimal(x float64) *big.Rat {
	r, _ := new(big.Rat).SetString(strconv.FormatFloat(x, 'g', -1, 64))
	return r
}

func ceilRat(r *big.Rat) *big.Int {
	n := new(big.Int).Add(r.Num(), new(big.Int).Sub(r.Denom(), big.NewInt(1)))
	return n.Div(n, r.Denom())
}

// toInt64 converts n, or returns an overflow error that names the quantity.
func toInt64(what string, n *big.Int) (int64, error) {
	if !n.IsInt64() {
		x, _ := n.Float64()
		return 0, fmt.Errorf("%s: %.3g is more than 2⁶³: check the units", what, x)
	}
	return n.Int64(), nil
}

func gb(bytes int64) float64  { return float64(bytes) / 1e9 }
func gib(bytes int64) float64 { return float64(bytes) / (1 << 30) }
func mb(bytes int64) float64  { return float64(bytes) / 1e6 }
