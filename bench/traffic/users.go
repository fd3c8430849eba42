package traffic

import (
	"fmt"
	"math/bits"
	"slices"
	"sort"
	"strconv"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/splitmix"
	"github.com/keyspread/keyspread/partition/keytable"
	"github.com/keyspread/keyspread/partition/routers"
)

// This file says who the users are, and to which tenants and groups they belong. Users are kept apart from keys, so
// that the same records can be keyed by user, session, tenant or group, and the choices compared.

const (
	tenantPrefix = "tenant-"
	trendPrefix  = "trend-"
	defaultGroup = "country"
)

// A userSet holds the users of the base traffic, followed by users that were added for hot keys.
type userSet struct {
	base    int                       // excludes the users added for hot keys
	table   *keytable.Table           // user names, apart from its null key; nil for synthetic users
	weights func() ([]float64, error) // excludes the users added for hot keys

	added []string // names of the added users

	tenant  membership              // nil if the traffic has no tenants
	tenants []string                // tenant names
	shared  map[int32][]tenantShare // for the users that have several tenants
	group   membership
	groups  []string
}

// A tenantShare is the part of a user's records that belongs to one tenant.
type tenantShare struct {
	tenant      int32
	share, upTo float64 // upTo includes the shares of the user's earlier tenants
}

// A tenantFiller sets the tenant of each record. It draws one if the user has several.
type tenantFiller struct{ *userSet }

func (p tenantFiller) fill(column, users []int32, base uint64, first int) {
	p.tenant.fill(column, users, base, first)
	if len(p.shared) == 0 {
		return
	}
	for i, u := range users {
		if shares := p.shared[u]; shares != nil {
			// x is uniform in [0, 1), as in [unit], and selects the first tenant whose cumulative share exceeds it. The
			// search leaves out the last tenant, which thus also gets any x above a sum that rounding has left below 1.
			x := float64(routers.DrawAt(base, first+i)>>11) * 0x1p-53
			column[i] = shares[sort.Search(len(shares)-1, func(j int) bool { return shares[j].upTo > x })].tenant
		}
	}
}

// sumByTenant adds the rate of each user to its tenants.
func (p *userSet) sumByTenant(tenants, users []float64) {
	for u, rate := range users {
		shares := p.shared[int32(u)]
		if shares == nil {
			tenants[p.tenant[u]] += rate
		}
		for _, s := range shares {
			tenants[s.tenant] += rate * s.share
		}
	}
}

func (p *userSet) len() int { return p.base + len(p.added) }

// appendName appends the name of user i to b. Names are built on demand, because storing millions of them beside the
// key table would double their memory.
func (p *userSet) appendName(b []byte, i int) []byte {
	switch {
	case i >= p.base:
		return append(b, p.added[i-p.base]...)
	case p.table != nil:
		// The null key is not a user, so the users after it are one position further on in the table.
		if null := p.table.NullIndex(); null >= 0 && i >= null {
			i++
		}
		return append(b, p.table.Key(i)...)
	}
	return strconv.AppendInt(append(b, keyPrefix...), int64(i), 10)
}

// add adds a user and assigns it the tenant and the group of randomly chosen existing users. A tenant with many users
// is thus more likely to get the new user than a small tenant.
func (p *userSet) add(name string, random *splitmix.Source) (int32, *finding.FieldError) {
	if p.len() == keytable.MaxKeys {
		return 0, finding.Invalid("Users.Count", "use fewer users, because hot keys add more", "more than %d users",
			keytable.MaxKeys)
	}
	for _, g := range []*membership{&p.tenant, &p.group} {
		if *g != nil {
			at, _ := bits.Mul64(random.Uint64(), uint64(len(*g)))
			*g = append(*g, (*g)[at])
		}
	}
	p.added = append(p.added, name)
	return int32(p.len() - 1), nil
}

// newFiller returns a filler that picks a random user for each record, in proportion to their
// weights.
func (p *userSet) newFiller(dist Distribution) (filler, error) {
	// Equal users need neither weights nor a table, however many they are.
	if dist == (Uniform{}) {
		return uniformFiller(p.base), nil
	}
	weights, err := p.weights()
	if err != nil {
		return nil, err
	}
	return newWeightedFiller(weights)
}

func syntheticUsers(users Population) *userSet {
	return &userSet{base: users.Count, weights: users.weights}
}

// tableUsers returns one user per non-null key, and the share of records with a null key. The list of tenants starts
// with the given names.
func tableUsers(table *keytable.Table, tenants []string) (p *userSet, null float64, err error) {
	total, _ := table.Total()
	if total == 0 {
		return nil, 0, finding.Invalid("Keys", "give counts above 0", "all counts are 0")
	}
	p = &userSet{table: table, tenants: slices.Clone(tenants), shared: map[int32][]tenantShare{}}
	numbers := map[string]int32{}
	for i, name := range tenants {
		numbers[name] = int32(i)
	}
	number := func(name string) int32 {
		n, known := numbers[name]
		if !known {
			n = int32(len(p.tenants))
			numbers[name] = n
			p.tenants = append(p.tenants, name)
		}
		return n
	}
	// A recorded key can have records of several tenants. The user gets the first of them, and an entry in p.shared if
	// there are more. Counting all its records for the first tenant would hide the load of the others.
	weights := make([]float64, 0, table.Len())
	p.tenant = make(membership, 0, table.Len())
	var shares []tenantShare
	for i := range table.Len() {
		weight := float64(table.Records(i))
		if table.Key(i) == nil {
			null = weight / float64(total)
			continue
		}
		user := len(weights)
		weights = append(weights, weight)
		shares = shares[:0]
		upTo := 0.0
		for load := range table.Tenants(i) {
			share := float64(load.Records) / max(1, weight)
			upTo += share
			shares = append(shares, tenantShare{number(load.Tenant), share, upTo})
		}
		p.tenant = append(p.tenant, shares[0].tenant)
		if len(shares) > 1 {
			p.shared[int32(user)] = slices.Clone(shares)
		}
	}
	if null == 1 {
		return nil, 0, finding.Invalid("Keys", "give keys with counts above 0", "all keys are null")
	}
	p.base = len(weights)
	p.weights = func() ([]float64, error) { return weights, nil }
	// A table without tenants reports the empty name for every key.
	if len(p.tenants) == 1 && p.tenants[0] == "" {
		p.tenant = nil
		p.tenants = nil
	}
	return p, null, nil
}

// assignTenants gives a tenant to each of the users. It calls weights only if the tenants have shares of the records.
func assignTenants(users int, weights func() ([]float64, error), tenants Population, seed uint64) (membership, error) {
	random := splitmix.Source(routers.DrawBase(seed, tenantStream, 0))
	if tenants.Top == 0 {
		return assign(users, tenants, random)
	}
	w, err := weights()
	if err != nil {
		return nil, err
	}
	return assignByLoad(w, tenants, random)
}

// assign divides users among groups in proportion to the group weights. Membership is random and
// independent of a user's rank.
func assign(users int, groups Population, random splitmix.Source) (membership, error) {
	weights, err := groups.weights()
	if err != nil {
		return nil, err
	}
	sizes, err := apportion(weights, int64(users))
	if err != nil {
		return nil, err
	}
	// Shuffling a list with the exact sizes, instead of drawing a group for each user, keeps the sizes the same for
	// every seed. Without the shuffle, the first group would get all the heaviest users.
	of := make(membership, 0, users)
	for g, n := range sizes {
		for range n {
			of = append(of, int32(g))
		}
	}
	for i := len(of) - 1; i > 0; i-- { // Fisher–Yates shuffle
		at, _ := bits.Mul64(random.Uint64(), uint64(i+1))
		of[i], of[at] = of[at], of[i]
	}
	return of, nil
}

func numbered(prefix string, n int) []string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprint(prefix, i)
	}
	return names
}

// TenantOf returns the tenant that sends a key. Both are indexes, in [Stream.Keys] and in [Stream.Tenants]. ok is false if the
// traffic has no tenants, or if several tenants may send the key.
func (s *Stream) TenantOf(key int) (tenant int32, ok bool) {
	p := s.users
	// Groups are independent of tenants, so a group key has records of many tenants.
	if p.tenants == nil || s.keyedBy == ByGroup {
		return 0, false
	}
	if d := s.derivedKey; d != nil {
		return max(0, d.owners[key]), d.owners[key] >= 0
	}
	user := key
	switch s.keyedBy {
	case ByTenant:
		return int32(key), true
	case BySession:
		// The session belongs to the last user whose sessions start at or before this key.
		user = sort.Search(len(s.starts), func(u int) bool { return int(s.starts[u]) > key }) - 1
	}
	if len(p.shared) > 0 && p.shared[int32(user)] != nil { // Even an empty map takes a call for each key.
		return 0, false
	}
	return p.tenant[user], true
}

// TenantRates returns the expected mean rate of each tenant in records/s, in the order of [Stream.Tenants]. It includes the
// extra records of hot keys, and excludes records with a null key.
func (s *Stream) TenantRates() []float64 {
	rates := make([]float64, len(s.users.tenants))
	if len(rates) == 0 {
		return rates
	}
	s.users.sumByTenant(rates, s.userRates())
	for _, h := range s.hot {
		for i, user := range h.users {
			rates[s.users.tenant[user]] += h.shares[i] * h.Rate * float64(h.To-h.From) / float64(s.duration)
		}
	}
	return rates
}
