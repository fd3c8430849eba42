package workload

import (
	"encoding/hex"
	"fmt"
	"math/bits"
	"strconv"

	"github.com/keyspread/keyspread/partition"
)

// Names of synthetic tenants and groups; their rank follows, from 0.
const (
	tenantPrefix = "tenant-"
	defaultGroup = "country"
)

// people are the users of a run: those of the base traffic, and one for each hot
// key that is nobody else's.
type people struct {
	base    int                       // of the base traffic
	table   *partition.KeyTable       // of their names; nil: user-0 and so on
	weights func() ([]float64, error) // of the base traffic

	added []string // names of the others

	tenant  groupOf  // of each user; nil if there are none, or each record of a trace has its own
	tenants []string // their names; nil if there are none
	roam    []bool   // users of a trace whose records have several tenants; nil if nobody's have
	group   groupOf
	groups  []string
}

func (p *people) len() int { return p.base + len(p.added) }

// appendName appends the name of user i.
func (p *people) appendName(b []byte, i int) []byte {
	switch {
	case i >= p.base:
		return append(b, p.added[i-p.base]...)
	case p.table != nil:
		return append(b, p.table.Key(i)...)
	}
	return strconv.AppendInt(append(b, keyPrefix...), int64(i), 10)
}

// name returns the name of user i for people: a hidden one's is what is shown of it,
// else its digests in hexadecimal.
func (p *people) name(i int) string {
	name := p.appendName(nil, i)
	h := p.hidden()
	if h == nil || i >= p.base || len(name) == 0 {
		return string(name)
	}
	if shown := h.Names[i]; shown != "" {
		return shown
	}
	return hex.EncodeToString(name)
}

// hidden returns what is known of the users if their names are hidden.
func (p *people) hidden() *partition.Hidden {
	if p.table == nil {
		return nil
	}
	return p.table.Hidden()
}

// add adds a user. Its tenant and group are those of anybody.
func (p *people) add(name string, random *generator) (int32, *TrafficError) {
	if p.len() == partition.MaxKeys {
		return 0, wrongField("users.count", "leave room for the hot keys", "more than %d users", partition.MaxKeys)
	}
	for _, g := range []*groupOf{&p.tenant, &p.group} {
		if *g != nil {
			at, _ := bits.Mul64(random.next(), uint64(len(*g)))
			*g = append(*g, (*g)[at])
		}
	}
	p.added = append(p.added, name)
	return int32(p.len() - 1), nil
}

// who returns the filler that draws users of the base traffic.
func (p *people) who(law Distribution) (filler, error) {
	if law == (Uniform{}) {
		return oneOf(p.base), nil
	}
	weights, err := p.weights()
	if err != nil {
		return nil, err
	}
	alias, err := NewAlias(weights)
	return anyOf{alias}, err
}

// synthetic returns the users of a population.
func synthetic(users Population) *people {
	return &people{base: users.Count, weights: users.weights}
}

// profiled returns the users of a table, and the share of its records that have
// no key.
func profiled(table *partition.KeyTable) (p *people, null float64, err error) {
	total, _ := table.Total()
	if total == 0 {
		return nil, 0, wrongField("profile", "give counts above 0", "its keys have no records")
	}
	named := new(partition.KeyTable)
	var tenants []string
	number := map[string]int32{}
	names := map[int]string{} // of hidden keys
	var tenant groupOf
	var weights []float64
	for i := range table.Len() {
		key := table.Key(i)
		if key == nil {
			null = float64(table.Records(i)) / float64(total)
			continue
		}
		at, err := named.Add(key, 0, 0, 0)
		if err != nil {
			return nil, 0, err
		}
		if h := table.Hidden(); h != nil && h.Names[i] != "" {
			names[at] = h.Names[i]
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
		return nil, 0, wrongField("profile", "give keys with counts above 0", "none of its records has a key")
	}
	if h := table.Hidden(); h != nil {
		hidden := *h
		hidden.Names = names
		named.Hide(&hidden)
	}
	p = &people{base: named.Len(), table: named, weights: func() ([]float64, error) { return weights, nil }}
	if len(tenants) > 1 || tenants[0] != "" {
		p.tenant, p.tenants = tenant, tenants
	}
	return p, null, nil
}

// assign gives every user a group. Each group has its share of the users, rounded
// as [Expected] does; which users they are is drawn and does not depend on how
// many records they have.
func assign(users int, groups Population, random generator) (groupOf, error) {
	weights, err := groups.weights()
	if err != nil {
		return nil, err
	}
	sizes, err := Expected(weights, int64(users))
	if err != nil {
		return nil, err
	}
	of := make(groupOf, 0, users)
	for g, n := range sizes {
		for range n {
			of = append(of, int32(g))
		}
	}
	for i := len(of) - 1; i > 0; i-- { // Fisher and Yates
		at, _ := bits.Mul64(random.next(), uint64(i+1))
		of[i], of[at] = of[at], of[i]
	}
	return of, nil
}

// numbered returns names of a population.
func numbered(prefix string, n int) []string {
	names := make([]string, n)
	for i := range names {
		names[i] = fmt.Sprint(prefix, i)
	}
	return names
}
