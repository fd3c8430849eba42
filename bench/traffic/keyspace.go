package traffic

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition/keytable"
)

// A KeySpace describes a synthetic set of keys and their record counts. [ParseKeySpace] reads one
// from text, and [KeySpace.Traffic] draws a key table from it.
type KeySpace struct {
	Distribution Distribution // nil if TopKey is set
	KeyCount     int          // number of possible keys, 1 to [keytable.MaxKeys]
	Records      int64        // total records, 0 to 2^53 − 1

	TopKey      float64    // share of the largest key; see [Population]
	EqualOthers bool       // the keys after the largest are equal; it needs TopKey
	Tenants     Population // optional

	// Key is the default for Traffic.Key: [ByTenant] for the result of [OnlyTenants], and otherwise empty.
	// [KeySpace.Traffic] draws the users in either case.
	Key string
}

// OnlyTenants returns the key space of a description that has tenants, but says nothing about users. The tenant is its key,
// because the users are assumed, and their even load would hide a large tenant.
func OnlyTenants(tenants Population) KeySpace {
	const usersEach = 2 // With one user each, no tenant could be larger than another. More would cost memory.
	users := max(defaultKeyCount, usersEach*min(tenants.Count, keytable.MaxKeys/usersEach))
	return KeySpace{Distribution: Uniform{}, KeyCount: users, Records: DefaultRecords, Tenants: tenants, Key: ByTenant}
}

// Users returns the keys as the users of a [Traffic].
func (d KeySpace) Users() Population {
	return Population{Count: d.KeyCount, Distribution: d.Distribution, Top: d.TopKey, EqualOthers: d.EqualOthers}
}

// Defaults for [ParseKeySpace].
const (
	// defaultKeyCount is the most keys that [HeavyKeys] lists in full.
	defaultKeyCount = 1_000_000
	// DefaultRecords is so large that drawn counts are close to the expected shares: each of a million equal keys gets
	// 1,000 records, give or take 3%. More records take no more time to draw.
	DefaultRecords = 1_000_000_000
)

// maxRecords is the largest record count. A float64 represents all counts up to it exactly.
const maxRecords = 1<<53 - 1

// String returns the syntax of [ParseKeySpace], such as zipf:1.05,keys=1000000,records=1000000000.
func (d KeySpace) String() string {
	var parts []string
	hasUsers := d.Key != ByTenant
	if d.Distribution != nil && hasUsers {
		parts = append(parts, d.Distribution.String())
	}
	add := func(option string, value any, isSet bool) {
		if isSet {
			parts = append(parts, fmt.Sprint(option, "=", value))
		}
	}
	add(keysOption, d.KeyCount, hasUsers)
	add(topKeyOption, percent(d.TopKey), d.TopKey > 0)
	add(tenantsOption, d.Tenants.Count, d.Tenants.Count > 0)
	add(topTenantOption, percent(d.Tenants.Top), d.Tenants.Top > 0)
	add(othersOption, equalOthers, d.EqualOthers || d.Tenants.EqualOthers)
	add(recordsOption, d.Records, true)
	return strings.Join(parts, ",")
}

// validate returns a [*finding.FieldError] if a parameter is out of range.
func (d KeySpace) validate() error {
	if d.Distribution == nil && d.TopKey == 0 {
		return finding.Invalid("Distribution", "use a value such as Uniform{}, or set TopKey", "missing")
	}
	err := cmp.Or(checkDistribution("Distribution", d.Users().Shape()),
		keysRange.check("KeyCount", int64(d.KeyCount)), recordsRange.check("Records", d.Records))
	// The shares must pass the same checks as in a Traffic, because the result's Origin can be simulated.
	if err == nil && d.Tenants != (Population{}) {
		err = d.Tenants.check("Tenants", "200")
	}
	if err = cmp.Or(err, checkShares(d.Users(), d.Tenants, "TopKey")); err != nil {
		return err
	}
	if d.Tenants.Count > d.KeyCount {
		return tooManyTenants(d.KeyCount, d.Tenants.Count)
	}
	return nil
}

// Weights returns each key's expected share of the records, heaviest first. The shares sum to 1
// and have a relative error of about 1e-13 or less. It fails if a field is out of range.
func (d KeySpace) Weights() ([]float64, error) {
	if err := d.validate(); err != nil {
		return nil, err
	}
	w := make([]float64, d.KeyCount)
	// The blocks are fixed and the total is summed in a fixed order, so the number of CPUs changes no bit.
	blocks, shape := blocksOf(len(w)), d.Users().Shape()
	parallel(blocks, func(b int) {
		start, end := blockBounds(b, len(w))
		shape.fill(w[start:end], start+1, d.KeyCount)
	})
	total := pairwiseSum(w)
	parallel(blocks, func(b int) {
		start, end := blockBounds(b, len(w))
		for i := range w[start:end] {
			w[start+i] /= total
		}
	})
	return w, nil
}

// A numberRange is the valid range of an integer option.
type numberRange struct {
	unit     string
	min, max int64
}

var (
	keysRange    = numberRange{"keys", 1, keytable.MaxKeys}
	tenantsRange = numberRange{"tenants", 1, keytable.MaxKeys}
	recordsRange = numberRange{"records", 0, maxRecords}
)

func (r numberRange) check(field string, n int64) *finding.FieldError {
	if n < r.min || n > r.max {
		return finding.Invalid(field, fmt.Sprintf("use %d to %d", r.min, r.max), "%d %s are out of range", n, r.unit)
	}
	return nil
}

// A synthetic key is named keyPrefix followed by its rank, counting from 0.
const keyPrefix = "user-"

// Traffic draws the record count of each key without generating the records, and returns traffic that knows its
// [Origin]. Keys are named user-0, user-1 and so on, in descending order of weight. Keys without records are omitted.
//
// The result depends only on d and the arguments. The call needs 16 bytes of temporary memory per key. The error is a
// [*finding.FieldError], also if the keys cannot be divided so that the largest tenant has its share.
func (d KeySpace) Traffic(seed uint64, detail Detail) (*Traffic, error) {
	weights, err := d.Weights()
	if err != nil {
		return nil, err
	}
	keys := weightedKeys{weights: weights, name: syntheticUsers(d.Users()).appendName}
	if d.Tenants.Count > 0 {
		keys.tenants = numbered(tenantPrefix, d.Tenants.Count)
		known := func() ([]float64, error) { return weights, nil }
		// A stream assigns its tenants with the same call, so a simulation with this seed gives each key the same
		// tenant.
		if keys.tenant, err = assignTenants(d.KeyCount, known, d.Tenants, seed); err != nil {
			return nil, err
		}
	}
	table, err := keys.table(d.Records, seed, detail)
	if err != nil {
		return nil, trafficError(err)
	}
	origin := &Origin{Traffic: Traffic{Users: d.Users(), Tenants: d.Tenants}, Seed: seed}
	return &Traffic{Keys: table, Origin: origin}, nil
}

// keyCountStream identifies the random stream of [KeySpace.Traffic]. Any number would do, but another one changes the
// counts for a seed.
const keyCountStream = 1
