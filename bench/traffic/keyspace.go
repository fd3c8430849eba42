package traffic

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition/keytable"
)

// A KeySpace describes generated keys and how many records they have, without a rate or a duration. That is enough to ask how
// evenly the keys spread over partitions. [ParseKeySpace] reads one from text, and [KeySpace.Traffic] draws the record count
// of each key. For a simulation, pass [KeySpace.Users] and Tenants to a [Traffic].
//
// KeyCount is required, and so is either Distribution or TopKey. Records has no default, except in a parsed description.
type KeySpace struct {
	Distribution Distribution // the skew of the keys; it must be nil if TopKey is set
	KeyCount     int          // the number of possible keys, from 1 to [keytable.MaxKeys]
	Records      int64        // the number of records to divide among the keys, from 0 to 2^53 − 1

	TopKey      float64    // the share of the records that the largest key has, as in [Population.Top]
	EqualOthers bool       // all keys except the largest are equal; it requires TopKey
	Tenants     Population // divides the keys among tenants, as [Traffic.Tenants] does; by default there are none

	// Key is the value that the description suggests for [Traffic.Key]. It is [ByTenant] in the result of [OnlyTenants], and
	// otherwise empty. [KeySpace.Traffic] ignores it, and always returns the users as keys.
	Key string
}

// OnlyTenants returns the key space for a description that has tenants but says nothing about users, such as
// "tenants=400,top-tenant=20%". It assumes a million equal users, or two for each tenant if that is more. Its Key is
// [ByTenant], because the even load of those assumed users would hide a large tenant.
func OnlyTenants(tenants Population) KeySpace {
	const usersEach = 2 // With one user each, no tenant could be larger than another. More would cost memory.
	users := max(defaultKeyCount, usersEach*min(tenants.Count, keytable.MaxKeys/usersEach))
	return KeySpace{Distribution: Uniform{}, KeyCount: users, Records: DefaultRecords, Tenants: tenants, Key: ByTenant}
}

// Users returns the number and the skew of the keys as a value for [Traffic.Users].
func (d KeySpace) Users() Population {
	return Population{Count: d.KeyCount, Distribution: d.Distribution, Top: d.TopKey, EqualOthers: d.EqualOthers}
}

// These are the defaults of [ParseKeySpace].
const (
	// defaultKeyCount is the most keys that [HeavyKeys] lists in full.
	defaultKeyCount = 1_000_000
	// DefaultRecords is the default for [KeySpace.Records] in a description. It is so large that the drawn counts are close to
	// the expected shares: each of a million equal keys gets 1,000 records, with a standard deviation of 3%. Drawing the
	// counts takes no longer for more records.
	DefaultRecords = 1_000_000_000
)

// maxRecords is the largest record count. A float64 represents all counts up to it exactly.
const maxRecords = 1<<53 - 1

// String returns the text that [ParseKeySpace] reads, such as "zipf:1.05,keys=1000000,records=1000000000".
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

// Weights returns the expected share of the records for each key, starting with the busiest. The shares sum to 1, and have a
// relative error of about 1e-13 or less. It returns a [*finding.FieldError] if a field is invalid.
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

// Traffic divides d.Records among the keys at random, in proportion to their weights, without generating any records. The
// result has Keys and an [Origin]. Set its Rate and Duration before you simulate it.
//
// The keys are called user-0, user-1 and so on, in descending order of weight, and those that get no record are left out. They
// are generated keys, which simulations and plans rename; see the package comment.
//
// The result depends only on d and the arguments. The call needs 16 bytes of temporary memory for each key. The error is a
// [*finding.FieldError]. Besides invalid fields, it reports keys that cannot be divided so that the largest tenant has its
// stated share.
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
