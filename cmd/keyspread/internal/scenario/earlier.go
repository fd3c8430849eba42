package scenario

import (
	"slices"
	"strconv"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

// A migration rewrites the tree of a scenario that has the names of earlier versions. Nodes keep their positions, so
// errors point to the user's own text. What has no equivalent today stays as it is, and the decoder refuses it.
type migration struct {
	earlier bool // the file has a name that only earlier versions accept
}

func migrate(d *config.Document) {
	var m migration
	root, consumers := d.Root, fieldOf(d.Root, "consumers")
	m.rename(root, "randomSeed", "seed")
	if victims := fieldOf(root, "victims"); victims != nil && len(victims.Fields) == 1 && fieldOf(victims, "of") != nil &&
		m.rename(root, "victims", "noisyTenants") {
		*victims = *fieldOf(victims, "of")
	}
	for _, change := range itemsOf(fieldOf(root, "changes")) {
		m.rename(change, "members", "consumers")
	}
	m.rename(consumers, "members", "count")
	for _, change := range itemsOf(fieldOf(consumers, "changes")) {
		m.rename(change, "member", "consumer")
	}
	m.drop(consumers, "threads", "per-member")
	if threads := fieldOf(consumers, "threads"); says(threads, "per-partition") && m.rename(consumers, "threads", "parallelPartitions") {
		threads.Kind, threads.Text = config.Bool, "true"
	}
	strategies := itemsOf(fieldOf(root, "strategies"))
	for _, s := range strategies {
		m.strategy(s)
	}
	for _, s := range strategies {
		m.dedicated(s)
	}
}

// strategy migrates one item of the list of strategies.
func (m *migration) strategy(s *config.Node) {
	if says(s, "shared") {
		s.Text, m.earlier = "key-hash", true
	}
	if len(s.Fields) != 1 {
		return
	}
	p := s.Fields[0].Value
	m.salted(fieldOf(p, "salted"))
	m.quota(fieldOf(p, "quota"))
	switch s.Fields[0].Name {
	case "salted":
		m.salted(p)
	case "isolated":
		m.drop(p, "place", "hashed")
		if fieldOf(p, "topic") != nil {
			m.rename(p, "members", "consumers")
			m.rename(p, "salts", "topicSalts")
		}
	case "tiered":
		m.rename(s, "tiered", "per-tenant")
		m.rename(p, "tiers", "pools")
	case "shared":
		if says(fieldOf(p, "fair"), "true") {
			m.drop(p, "fair", "true")
			m.rename(s, "shared", "fair-queue")
		} else if quota := fieldOf(p, "quota"); quota != nil && len(p.Fields) == 1 {
			m.rename(s, "shared", "quota")
			*p = *quota
		}
	}
}

func (m *migration) salted(p *config.Node) {
	m.drop(p, "place", "hashed")
	if choose := fieldOf(p, "choose"); says(choose, "turn") {
		choose.Text, m.earlier = "round-robin", true
	}
}

// quota turns each override for a list of tenants into one exception for each of them.
func (m *migration) quota(p *config.Node) {
	overrides := fieldOf(p, "overrides")
	var exceptions []*config.Node
	for _, o := range itemsOf(overrides) {
		tenants, rate := itemsOf(fieldOf(o, "tenants")), fieldOf(o, "rate")
		if len(o.Fields) != 2 || tenants == nil || rate == nil {
			return
		}
		for _, tenant := range tenants {
			exceptions = append(exceptions, mappingAt(o, "tenant", tenant, "rate", rate))
		}
	}
	if exceptions != nil && m.rename(p, "overrides", "tenants") {
		overrides.Items = exceptions
	}
}

// dedicated must come last. That strategy used to reserve partitions of the main topic unless it had "topics: true", and
// only the other names of a file tell whether it is meant in that way.
func (m *migration) dedicated(s *config.Node) {
	p := fieldOf(s, "dedicated")
	if says(fieldOf(p, "topics"), "true") {
		m.drop(p, "topics", "true")
		m.rename(p, "members", "consumers")
		return
	}
	m.drop(p, "topics", "false")
	if p == nil || !m.earlier {
		return
	}
	one := &config.Node{Kind: config.Number, Text: "1", Line: p.Line, Column: p.Column}
	partitions := fieldOf(p, "partitions")
	if partitions == nil {
		partitions = one
	}
	pools := &config.Node{Kind: config.List, Line: p.Line, Column: p.Column}
	for _, tenant := range itemsOf(fieldOf(p, "tenants")) {
		alone := *pools
		alone.Items = []*config.Node{tenant}
		pools.Items = append(pools.Items, mappingAt(p, "tenants", &alone, "partitions", partitions))
	}
	if top := fieldOf(p, "top"); top != nil && pools.Items == nil {
		const mostPartitions = 10_000 // More pools cannot fit a topic, and the check of the pools says so.
		n, _ := strconv.Atoi(top.Text)
		for range min(n, mostPartitions+1) { // Each pool takes the largest tenant that is left.
			pools.Items = append(pools.Items, mappingAt(p, "top", one, "partitions", partitions))
		}
	} else if top != nil {
		return
	}
	if pools.Items == nil {
		return
	}
	p.Fields = slices.DeleteFunc(p.Fields, func(f config.Field) bool {
		return f.Name == "top" || f.Name == "tenants" || f.Name == "partitions"
	})
	p.Fields = append(p.Fields, config.Field{Name: "pools", Line: p.Line, Column: p.Column, Value: pools})
	m.rename(s, "dedicated", "per-tenant")
}

// rename does nothing if the mapping has both names, so that neither value wins unnoticed.
func (m *migration) rename(n *config.Node, from, to string) bool {
	if fieldOf(n, from) == nil || fieldOf(n, to) != nil {
		return false
	}
	n.Fields[slices.IndexFunc(n.Fields, func(f config.Field) bool { return f.Name == from })].Name = to
	m.earlier = true
	return true
}

// drop removes a field if it has the value that is now implied.
func (m *migration) drop(n *config.Node, name, implied string) {
	if says(fieldOf(n, name), implied) {
		n.Fields = slices.DeleteFunc(n.Fields, func(f config.Field) bool { return f.Name == name })
		m.earlier = true
	}
}

// fieldOf, itemsOf and says take nil for a value that the file lacks.
func fieldOf(n *config.Node, name string) *config.Node {
	for i := 0; n != nil && i < len(n.Fields); i++ {
		if n.Fields[i].Name == name {
			return n.Fields[i].Value
		}
	}
	return nil
}

func itemsOf(n *config.Node) []*config.Node {
	if n == nil {
		return nil
	}
	return n.Items
}

func says(n *config.Node, text string) bool { return n != nil && n.Text == text }

// mappingAt returns a mapping of two fields, with the position of another node.
func mappingAt(at *config.Node, name1 string, value1 *config.Node, name2 string, value2 *config.Node) *config.Node {
	return &config.Node{Kind: config.Map, Line: at.Line, Column: at.Column, Fields: []config.Field{
		{Name: name1, Line: at.Line, Column: at.Column, Value: value1},
		{Name: name2, Line: at.Line, Column: at.Column, Value: value2},
	}}
}
