package traffic

import (
	"fmt"
	"math/bits"
	"sort"
	"strconv"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition"
)

const (
	tenantPrefix = "tenant-"
	defaultGroup = "country"
)

// A userSet holds the users of the base traffic, followed by users that were added for hot keys.
type userSet struct {
	base    int                       // excludes the users added for hot keys
	table   *partition.KeyTable       // user names; nil for synthetic users
	weights func() ([]float64, error) // excludes the users added for hot keys

	added []string // names of the added users

	tenant      membership // nil if the traffic has no tenants
	tenants     []string   // tenant names
	multiTenant []bool     // whether each user appears under several tenants in the trace; may be nil
	group       membership
	groups      []string
}

func (p *userSet) len() int { return p.base + len(p.added) }

func (p *userSet) appendName(b []byte, i int) []byte {
	switch {
	case i >= p.base:
		return append(b, p.added[i-p.base]...)
	case p.table != nil:
		return append(b, p.table.Key(i)...)
	}
	return strconv.AppendInt(append(b, keyPrefix...), int64(i), 10)
}

// add adds a user and assigns it the tenant and the group of randomly chosen existing users.
func (p *userSet) add(name string, random *splitMix) (int32, *finding.FieldError) {
	if p.len() == partition.MaxKeys {
		return 0, finding.Invalid("users.count", "use fewer users, because hot keys add more", "more than %d users",
			partition.MaxKeys)
	}
	for _, g := range []*membership{&p.tenant, &p.group} {
		if *g != nil {
			at, _ := bits.Mul64(random.next(), uint64(len(*g)))
			*g = append(*g, (*g)[at])
		}
	}
	p.added = append(p.added, name)
	return int32(p.len() - 1), nil
}

// newFiller returns a filler that picks a random user for each record, in proportion to their
// weights.
func (p *userSet) newFiller(dist Distribution) (filler, error) {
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

// tableUsers returns one user per non-null key, and the share of records with a null key.
func tableUsers(table *partition.KeyTable) (p *userSet, null float64, err error) {
	total, _ := table.Total()
	if total == 0 {
		return nil, 0, finding.Invalid("keys", "give counts above 0", "all counts are 0")
	}
	named := new(partition.KeyTable)
	var tenants []string
	number := map[string]int32{}
	tenant, weights := make(membership, 0, table.Len()), make([]float64, 0, table.Len())
	for i := range table.Len() {
		key := table.Key(i)
		if key == nil {
			null = float64(table.Records(i)) / float64(total)
			continue
		}
		if _, err := named.Add(key, 0, 0, 0); err != nil {
			return nil, 0, err
		}
		weights = append(weights, float64(table.Records(i)))
		name := table.Tenant(i)
		n, known := number[name]
		if !known {
			n = int32(len(tenants))
			number[name], tenants = n, append(tenants, name)
		}
		tenant = append(tenant, n)
	}
	if null == 1 {
		return nil, 0, finding.Invalid("keys", "give keys with counts above 0", "all keys are null")
	}
	p = &userSet{base: named.Len(), table: named, weights: func() ([]float64, error) { return weights, nil }}
	if len(tenants) > 1 || tenants[0] != "" {
		p.tenant, p.tenants = tenant, tenants
	}
	return p, null, nil
}

// assign divides users among groups in proportion to the group weights. Membership is random and
// independent of a user's rank.
func assign(users int, groups Population, random splitMix) (membership, error) {
	weights, err := groups.weights()
	if err != nil {
		return nil, err
	}
	sizes, err := apportion(weights, int64(users))
	if err != nil {
		return nil, err
	}
	of := make(membership, 0, users)
	for g, n := range sizes {
		for range n {
			of = append(of, int32(g))
		}
	}
	for i := len(of) - 1; i > 0; i-- { // Fisher–Yates shuffle
		at, _ := bits.Mul64(random.next(), uint64(i+1))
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

// TenantOf returns the tenant of a key. It returns false if the key has no tenant or may have
// several.
func (s *Stream) TenantOf(key int) (tenant int32, ok bool) {
	p := s.users
	if p.tenants == nil || s.traffic.key() == ByGroup {
		return 0, false
	}
	user := key
	switch s.traffic.key() {
	case ByTenant:
		return int32(key), true
	case BySession:
		user = sort.Search(len(s.starts), func(u int) bool { return int(s.starts[u]) > key }) - 1
	}
	if user < len(p.multiTenant) && p.multiTenant[user] {
		return 0, false
	}
	return p.tenant[user], true
}

// TenantRates returns each tenant's mean rate in records/s. It excludes hot keys that span several
// tenants.
func (s *Stream) TenantRates() []float64 {
	rates := make([]float64, len(s.users.tenants))
	if len(rates) == 0 {
		return rates
	}
	sumByGroup(rates, s.users.rates(s), s.users.tenant)
	for _, h := range s.hot {
		if tenant, ok := s.TenantOf(int(h.Key)); ok {
			rates[tenant] += h.Rate * float64(h.To-h.From) / float64(s.duration)
		}
	}
	return rates
}
