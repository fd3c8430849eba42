package dedupsim

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"math/big"
	"slices"
	"time"

	"strconv"

	"github.com/keyspread/keyspread/bench/consumer/dedup/filter"
	"github.com/keyspread/keyspread/bench/units"
)

// SizeSchema identifies the JSON format of a [SizeResult].
const SizeSchema = "keyspread/dedup-size/v1"

// SizeParameters configures [Size]. Rate, EntryBytes and either TTL or LongestRedelivery are
// required.
type SizeParameters struct {
	Rate       float64  `json:"rate"`       // new keys per second
	TTL        Duration `json:"ttlSeconds"` // defaults to LongestRedelivery + Margin
	EntryBytes int64    `json:"entryBytes"`

	// OverheadBytes is the store's overhead per entry, in case EntryBytes covers only the payload.
	// It defaults to [DefaultOverheadBytes].
	OverheadBytes int64 `json:"overheadBytes"`

	// LongestRedelivery is the maximum time from a first delivery to a redelivery. Margin is extra
	// time for clock skew and restarts, and defaults to LongestRedelivery/10.
	LongestRedelivery Duration  `json:"longestRedeliverySeconds"`
	Margin            *Duration `json:"marginSeconds"`

	// HotWindow is the hot TTL of a two-tier store. It defaults to TTL/24.
	HotWindow Duration `json:"hotWindowSeconds"`

	// Partitions enables sizing one store per partition. HottestShare is the fraction of records
	// on the hottest partition, and defaults to an even share.
	Partitions   int     `json:"partitions"`
	HottestShare float64 `json:"hottestShare"`

	// MemoryBytes is the memory available per node.
	MemoryBytes int64 `json:"memoryBytes"`

	// Shards is the number of nodes. By default it is derived from MemoryBytes, or else 4.
	Shards int64 `json:"shards"`

	// FalsePositives lists target rates for filters, from 10⁻⁶ to 0.5. The default is 1% and
	// 0.1%.
	FalsePositives []float64 `json:"falsePositives"`

	// Retention is how long a relational table keeps a row (default TTL). A sweep runs every
	// SweepInterval (default 1h) and deletes SweepBatch rows per statement (default 10,000).
	Retention     Duration `json:"retentionSeconds"`
	SweepInterval Duration `json:"sweepIntervalSeconds"`
	SweepBatch    int64    `json:"sweepBatch"`

	// Benchmarked holds the stores from [ReadBenchmark]. Their claim rates replace all built-in
	// rates, which come from another machine. The built-in entry sizes remain.
	Benchmarked []StoreConstant `json:"-"`
}

// A SizeResult is the computed size of a dedup store. Parameters includes the defaults.
type SizeResult struct {
	Schema     string         `json:"schema"`
	Basis      string         `json:"basis"`
	Parameters SizeParameters `json:"parameters"`

	Keys  int64   `json:"keys"`  // live keys: rate · TTL, rounded up
	Bytes int64   `json:"bytes"` // Keys · EntryBytes
	GB    float64 `json:"gb"`    // 10⁹ bytes
	GiB   float64 `json:"gib"`   // 2³⁰ bytes

	Estimates   []Estimate      `json:"readings"` // without and with OverheadBytes
	Stores      []StoreSize     `json:"stores"`   // sizes in real stores
	Filters     []FilterSize    `json:"filters"`
	Partitions  *PartitionSizes `json:"partitions"` // nil without partitions
	Mitigations []Mitigation    `json:"waysOut"`
	Sweep       SweepSize       `json:"sweep"`
	TTL         TTLVerdict      `json:"ttl"`
	Warnings    []string        `json:"warnings"`
	Advice      []string        `json:"advice"`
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

// A StoreSize is the space that the keys need in one store. Fields are nil where no measurement
// exists.
type StoreSize struct {
	StoreConstant
	Bytes *int64   `json:"bytes"`
	GB    *float64 `json:"gb"`
	GiB   *float64 `json:"gib"`
	// Load and BatchLoad are the key rate divided by the measured claim throughput, for single
	// calls and batches. They exclude completions and redeliveries.
	Load      *float64 `json:"load"`
	BatchLoad *float64 `json:"batchLoad"`
	// Nodes is the number of nodes needed. It is nil for disk stores and without MemoryBytes.
	Nodes *int64 `json:"nodes"`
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

// PartitionSizes holds the sizes with one store per partition.
type PartitionSizes struct {
	Count        int     `json:"count"`
	MeanKeys     int64   `json:"meanKeys"`
	MeanBytes    int64   `json:"meanBytes"`
	MeanGB       float64 `json:"meanGb"`
	HottestShare float64 `json:"hottestShare"`
	HottestKeys  int64   `json:"hottestKeys"`
	HottestBytes int64   `json:"hottestBytes"`
	HottestGB    float64 `json:"hottestGb"`
	HottestRate  float64 `json:"hottestRate"` // new keys per second
}

// A Mitigation is a way to reduce the memory needed per node.
type Mitigation struct {
	Name  string  `json:"name"` // shard, shorter ttl, two tiers
	Text  string  `json:"text"` // the change and its trade-off
	Keys  int64   `json:"keys"` // per shard, or in the hot tier
	Bytes int64   `json:"bytes"`
	GB    float64 `json:"gb"`
	GiB   float64 `json:"gib"`
	// Saved is the reduction as a fraction of the original size.
	Saved float64 `json:"saved"`
	// DurableBytes is the size of the durable tier, if any.
	DurableBytes int64 `json:"durableBytes"`
}

// A SweepSize is the cost of deleting expired rows from a relational table.
type SweepSize struct {
	Rows          int64   `json:"rows"`     // rows within the TTL
	PeakRows      int64   `json:"peakRows"` // just before a sweep
	RowsPerSweep  int64   `json:"rowsPerSweep"`
	Batches       int64   `json:"batches"`       // statements per sweep
	DeletesPerSec float64 `json:"deletesPerSec"` // on average
	OverRetention float64 `json:"overRetention"` // retention / TTL
	RetainedRows  int64   `json:"retainedRows"`  // rate · retention
	Text          string  `json:"text"`
}

// A TTLVerdict compares the TTL with the longest redelivery.
type TTLVerdict struct {
	// Verdict is enough, short (duplicates get through), no-margin (no allowance for clock skew),
	// long (far more than needed) or unknown (LongestRedelivery is not set).
	Verdict  string   `json:"verdict"`
	Required Duration `json:"requiredSeconds"` // longest redelivery + margin; 0 if unknown
	Text     string   `json:"text"`
}

// DefaultOverheadBytes is a typical overhead per entry: 64 bytes for a string key and 48 for its
// expiry.
const DefaultOverheadBytes = 112

// Values above these limits almost certainly have the wrong unit.
const (
	maxKeys       int64 = 1e15
	maxEntryBytes int64 = 1 << 40
)

// Size computes the size of a dedup store. It returns an error if a parameter is invalid or a
// result overflows int64.
func Size(p SizeParameters) (*SizeResult, error) {
	if err := p.complete(); err != nil {
		return nil, fmt.Errorf("dedup size: %w", err)
	}
	r := &SizeResult{
		Schema: SizeSchema, Basis: "simulated", Parameters: p,
		Stores: []StoreSize{}, Filters: []FilterSize{}, Mitigations: []Mitigation{}, Warnings: []string{}, Advice: []string{},
	}
	for _, part := range []func(*SizeResult) error{
		(*SizeResult).count, (*SizeResult).stores, (*SizeResult).perPartition, (*SizeResult).sweep,
		(*SizeResult).checkTTL, (*SizeResult).mitigations,
	} {
		if err := part(r); err != nil {
			return nil, fmt.Errorf("dedup size: %w", err)
		}
	}
	r.Filters = filterSizes(r.Keys, p.FalsePositives)
	r.advise()
	return r, nil
}

// complete validates p and fills in defaults.
func (p *SizeParameters) complete() error {
	if p.Margin == nil {
		p.Margin = new(p.LongestRedelivery / 10)
	}
	if p.TTL == 0 && p.LongestRedelivery > 0 {
		p.TTL = p.LongestRedelivery + *p.Margin
	}
	for _, check := range []struct {
		invalid bool
		what    string
	}{
		{!(p.Rate > 0) || math.IsInf(p.Rate, 0), fmt.Sprintf("rate %g: must be positive", p.Rate)},
		{p.TTL <= 0, fmt.Sprintf("ttl %s: must be positive", p.TTL)},
		{p.EntryBytes <= 0 || p.EntryBytes > maxEntryBytes,
			fmt.Sprintf("entry of %d bytes: must be between 1 and %d", p.EntryBytes, maxEntryBytes)},
		{p.OverheadBytes < 0 || p.OverheadBytes > maxEntryBytes,
			fmt.Sprintf("overhead of %d bytes: must be between 0 and %d", p.OverheadBytes, maxEntryBytes)},
		{p.LongestRedelivery < 0, fmt.Sprintf("longest redelivery %s: must not be negative", p.LongestRedelivery)},
		{*p.Margin < 0, fmt.Sprintf("margin %s: must not be negative", *p.Margin)},
		{p.HotWindow < 0 || p.HotWindow > p.TTL,
			fmt.Sprintf("hot window %s: must be between 0 and the ttl %s", p.HotWindow, p.TTL)},
		{p.Partitions < 0, fmt.Sprintf("%d partitions: must not be negative", p.Partitions)},
		{!(p.HottestShare >= 0 && p.HottestShare <= 1),
			fmt.Sprintf("hottest share %g: must be between 0 and 1", p.HottestShare)},
		{p.MemoryBytes < 0, fmt.Sprintf("memory of %d bytes: must not be negative", p.MemoryBytes)},
		{p.Shards < 0, fmt.Sprintf("%d shards: must be positive", p.Shards)},
		{p.Retention < 0, fmt.Sprintf("retention %s: must not be negative", p.Retention)},
		{p.SweepInterval < 0, fmt.Sprintf("sweep interval %s: must be positive", p.SweepInterval)},
		{p.SweepBatch < 0, fmt.Sprintf("sweep batch of %d rows: must be positive", p.SweepBatch)},
	} {
		if check.invalid {
			return errors.New(check.what)
		}
	}
	if p.Partitions > 0 && p.HottestShare > 0 && p.HottestShare < 1/float64(p.Partitions)*(1-1e-9) {
		return fmt.Errorf("hottest share %g of %d partitions: must be at least an even share, %.4g",
			p.HottestShare, p.Partitions, 1/float64(p.Partitions))
	}
	if p.HottestShare > 0 && p.Partitions == 0 {
		return fmt.Errorf("hottest share %g without partitions: set the partition count", p.HottestShare)
	}
	for _, rate := range p.FalsePositives {
		if !(rate >= filter.MinRate && rate <= filter.MaxRate) {
			return fmt.Errorf("false-positive rate %g: must be between %g and %g", rate, filter.MinRate, filter.MaxRate)
		}
	}
	p.OverheadBytes = cmp.Or(p.OverheadBytes, DefaultOverheadBytes)
	p.HotWindow = cmp.Or(p.HotWindow, max(p.TTL/24, 1))
	p.Retention = cmp.Or(p.Retention, p.TTL)
	p.SweepInterval = cmp.Or(p.SweepInterval, Duration(time.Hour))
	p.SweepBatch = cmp.Or(p.SweepBatch, 10_000)
	if p.Retention < p.TTL {
		return fmt.Errorf("retention %s is shorter than the ttl %s: raise the retention", p.Retention, p.TTL)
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

func (r *SizeResult) count() error {
	p := r.Parameters
	var err error
	if r.Keys, err = toInt64("keys = rate · ttl", countIn(p.Rate, p.TTL)); err != nil {
		return err
	}
	if r.Keys > maxKeys {
		return fmt.Errorf("keys = rate · ttl: %g/s · %s is more than 10¹⁵: check the units", p.Rate, p.TTL)
	}
	for _, estimate := range []Estimate{
		{Name: "all included", Formula: "keys · entry", EntryBytes: p.EntryBytes},
		{Name: "payload plus overhead", Formula: "keys · (entry + overhead)", EntryBytes: p.EntryBytes + p.OverheadBytes},
	} {
		if estimate.Bytes, err = toInt64("bytes = "+estimate.Formula,
			times(big.NewInt(r.Keys), estimate.EntryBytes)); err != nil {
			return err
		}
		estimate.GB, estimate.GiB = gb(estimate.Bytes), gib(estimate.Bytes)
		r.Estimates = append(r.Estimates, estimate)
	}
	r.Bytes, r.GB, r.GiB = r.Estimates[0].Bytes, r.Estimates[0].GB, r.Estimates[0].GiB
	return nil
}

func (r *SizeResult) stores() error {
	own := r.Parameters.Benchmarked
	for i, c := range slices.Concat(own, storeConstants) {
		if len(own) > 0 && i >= len(own) {
			c.ClaimsPerSecond, c.BatchClaimsPerSecond, c.ClaimsSource = 0, 0, ""
		}
		s := StoreSize{StoreConstant: c}
		if c.BytesPerEntry > 0 {
			total := new(big.Rat).Mul(decimal(c.BytesPerEntry), new(big.Rat).SetInt64(r.Keys))
			bytes, err := toInt64("bytes in "+c.Store, ceilRat(total))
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

// sweep computes the cost of deleting expired rows. The table is largest just before a sweep.
func (r *SizeResult) sweep() error {
	p := r.Parameters
	s := &r.Sweep
	for _, quantity := range []struct {
		name string
		n    *big.Int
		to   *int64
	}{
		{"peak rows = rate · (retention + sweep interval)", countIn(p.Rate, p.Retention, p.SweepInterval), &s.PeakRows},
		{"rows = rate · retention", countIn(p.Rate, p.Retention), &s.RetainedRows},
		{"rows per sweep = rate · sweep interval", countIn(p.Rate, p.SweepInterval), &s.RowsPerSweep},
	} {
		var err error
		if *quantity.to, err = toInt64(quantity.name, quantity.n); err != nil {
			return err
		}
	}
	s.Rows = r.Keys
	s.Batches = (s.RowsPerSweep-1)/p.SweepBatch + 1
	s.DeletesPerSec = p.Rate
	s.OverRetention = float64(p.Retention) / float64(p.TTL)
	s.Text = fmt.Sprintf("Every %s, a sweep deletes %s rows in %s batches of %s. Only bolt and Postgres need sweeps.",
		p.SweepInterval, units.FormatCount(s.RowsPerSweep), units.FormatCount(s.Batches), units.FormatCount(p.SweepBatch))
	return nil
}

// countIn returns rate times the sum of the durations, rounded up.
func countIn(rate float64, durations ...Duration) *big.Int {
	sum := new(big.Int)
	for _, d := range durations {
		sum.Add(sum, big.NewInt(int64(d)))
	}
	r := decimal(rate)
	return ceilRat(r.Mul(r, new(big.Rat).SetFrac(sum, big.NewInt(1e9))))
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

func times(n *big.Int, factor int64) *big.Int { return new(big.Int).Mul(n, big.NewInt(factor)) }

// toInt64 converts n, or returns an overflow error that names the quantity.
func toInt64(what string, n *big.Int) (int64, error) {
	if !n.IsInt64() {
		return 0, fmt.Errorf("%s: %.3g is more than 2⁶³: check the units", what, approx(n))
	}
	return n.Int64(), nil
}

func approx(n *big.Int) float64 {
	x, _ := new(big.Float).SetInt(n).Float64()
	return x
}

func gb(bytes int64) float64  { return float64(bytes) / 1e9 }
func gib(bytes int64) float64 { return float64(bytes) / (1 << 30) }
func mb(bytes int64) float64  { return float64(bytes) / 1e6 }

// share returns x · n rounded up, exactly.
func share(n int64, x float64) int64 {
	r := new(big.Rat).Mul(decimal(x), new(big.Rat).SetInt64(n))
	return ceilRat(r).Int64()
}

func ceilOf(x float64) int64 { return int64(math.Ceil(x)) }
