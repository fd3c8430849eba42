package scenario

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

// A migration rewrites the tree of a scenario that has the names of earlier versions. Nodes keep their positions, so
// errors point to the user's own text. What has no equivalent today stays as it is, and [refuseRemoved] reports it.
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
	workload := fieldOf(root, "workload")
	m.drop(fieldOf(workload, "replay"), "repeat", "false")
	m.drop(fieldOf(fieldOf(workload, "arrivals"), "bursts"), "exponential", "false")
	m.batching(root)

	strategies := itemsOf(fieldOf(root, "strategies"))
	var names []string
	for _, s := range strategies {
		names = append(names, nameOf(s))
		m.strategy(s)
		// A router that was set up for another number of producers than there are has no equivalent.
		m.drop(fieldOf(s, "overflow"), "producers", cmp.Or(textOf(fieldOf(workload, "producers")), "1"))
	}
	for _, s := range strategies {
		m.dedicated(s)
	}
	for _, s := range strategies {
		m.lastPartitions(fieldOf(s, "isolated"), s)
	}
	for _, assertion := range itemsOf(fieldOf(root, "assert")) {
		renameIn(assertion, names, strategies)
	}
}

// renameIn gives an assertion the new name of its strategy, if that name selects the same rows as the old one did.
func renameIn(assertion *config.Node, names []string, strategies []*config.Node) {
	name, rest, _ := strings.Cut(assertion.Text, ":")
	name = strings.TrimSpace(name)
	at := slices.Index(names, name)
	if at < 0 || rest == "" {
		return
	}
	renamed := nameOf(strategies[at])
	for i, s := range strategies {
		if (names[i] == name) != (nameOf(s) == renamed) {
			return
		}
	}
	if renamed != name {
		assertion.Text = renamed + ":" + rest
	}
}

// batching moves topic.producer to kafka.producer, which only the Kafka model has.
func (m *migration) batching(root *config.Node) {
	topic, kafka := fieldOf(root, "topic"), fieldOf(root, "kafka")
	producer := fieldOf(topic, "producer")
	if producer == nil || producer.Kind != config.Map || kafka != nil && (kafka.Kind != config.Map || fieldOf(kafka, "producer") != nil) ||
		says(fieldOf(fieldOf(root, "consumers"), "model"), "fifo") {
		return
	}
	properties := &config.Node{Kind: config.Map, Line: producer.Line, Column: producer.Column}
	for _, f := range producer.Fields {
		size, sizeErr := units.ParseSize(f.Value.Text)
		linger, lingerErr := units.ParseDuration(f.Value.Text)
		switch {
		case f.Name == "batch" && sizeErr == nil:
			f.Name, f.Value = "batch.size", numberAt(f.Value, size)
		case f.Name == "linger" && lingerErr == nil && linger%time.Millisecond == 0:
			f.Name, f.Value = "linger.ms", numberAt(f.Value, linger.Milliseconds())
		default:
			return
		}
		properties.Fields = append(properties.Fields, f)
	}
	if kafka == nil {
		kafka = &config.Node{Kind: config.Map, Line: producer.Line, Column: producer.Column}
		addField(root, "kafka", kafka)
	}
	addField(kafka, "producer", properties)
	m.drop(topic, "producer", "")
}

// strategy migrates one item of the list of strategies.
func (m *migration) strategy(s *config.Node) {
	if name, renamed := map[string]string{"shared": "key-hash", "parallel-consumer": "threads"}[s.Text]; renamed {
		s.Text, m.earlier = name, true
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
		m.isolated(p)
	case "parallel-consumer":
		m.rename(s, "parallel-consumer", "threads")
		m.rename(p, "concurrency", "count")
	case "share-group":
		m.rename(p, "members", "consumers")
	case "load-aware":
		if fieldOf(p, "table") != nil && len(p.Fields) == 1 {
			m.rename(s, "load-aware", "salted")
		}
	case "tiered":
		m.tiered(s, p)
	case "shared":
		m.drop(p, "fair", "false")
		if says(fieldOf(p, "fair"), "true") {
			m.drop(p, "fair", "true")
			m.rename(s, "shared", "fair-queue")
		} else if quota := fieldOf(p, "quota"); quota != nil && len(p.Fields) == 1 {
			m.rename(s, "shared", "quota")
			*p = *quota
		} else if salted := fieldOf(p, "salted"); salted != nil && len(p.Fields) == 1 {
			m.rename(s, "shared", "salted")
			*p = *salted
		} else if len(p.Fields) == 0 {
			m.rename(s, "shared", "key-hash")
		}
	}
}

func (m *migration) isolated(p *config.Node) {
	m.cooling(p)
	if fieldOf(p, "topic") == nil {
		return
	}
	m.rename(p, "members", "consumers")
	m.rename(p, "salts", "topicSalts")
	salts, _ := strconv.Atoi(textOf(fieldOf(p, "topicSalts")))
	hashes := salts > 1 || says(fieldOf(p, "detect"), "online") // Otherwise, the keys take the partitions in turn.
	if hashes || says(fieldOf(p, "partitions"), "1") {
		m.drop(p, "place", "hashed")
	}
	if !hashes {
		m.drop(p, "place", "turn")
		m.drop(p, "place", "round-robin")
	}
}

// lastPartitions marks an isolation that reserved the last partitions, which today's would pass for. Like
// [migration.dedicated], it goes by the other names of the file.
func (m *migration) lastPartitions(p, s *config.Node) {
	if !m.earlier || nameOf(s) != "isolated" || fieldOf(p, "topic") != nil || fieldOf(p, "table") != nil || fieldOf(p, "place") != nil {
		return
	}
	marked := &config.Node{Kind: config.Map, Line: s.Line, Column: s.Column}
	if p != nil {
		marked.Fields = p.Fields
	}
	addField(marked, "place", &config.Node{Kind: config.String, Text: "hashed", Line: s.Line, Column: s.Column})
	s.Kind, s.Text, s.Fields = config.Map, "", nil
	addField(s, "isolated", marked)
}

// tiered becomes dedicated if its only tier is one tenant with a topic and a group of its own.
func (m *migration) tiered(s, p *config.Node) {
	if tiers := itemsOf(fieldOf(p, "tiers")); len(tiers) == 1 && fieldOf(tiers[0], "topic") != nil {
		tier := tiers[0]
		m.rename(tier, "members", "consumers")
		top, tenants := fieldOf(tier, "top"), itemsOf(fieldOf(tier, "tenants"))
		if (says(top, "1") && tenants == nil || top == nil && len(tenants) == 1) && fieldOf(tier, "consumers") != nil {
			m.drop(tier, "topic", fieldOf(tier, "topic").Text)
			p.Fields = append(slices.DeleteFunc(p.Fields, func(f config.Field) bool { return f.Name == "tiers" }), tier.Fields...)
			addField(p, "topics", &config.Node{Kind: config.Bool, Text: "true"})
			m.rename(s, "tiered", "dedicated")
			return
		}
	}
	m.rename(s, "tiered", "per-tenant")
	m.rename(p, "tiers", "pools")
}

// cooling drops the share below which a key cools, if it is the one that online detection always has.
func (m *migration) cooling(p *config.Node) {
	cool := textOf(fieldOf(p, "cool"))
	if share, err := units.ParseShare(cool); err == nil && share == 0.8 {
		m.drop(p, "cool", cool)
	}
}

func (m *migration) salted(p *config.Node) {
	m.cooling(p)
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
	one := numberAt(p, 1)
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

func textOf(n *config.Node) string { return cmp.Or(n, new(config.Node)).Text }

// nameOf returns the name of a strategy, with or without parameters.
func nameOf(s *config.Node) string {
	if len(s.Fields) == 1 {
		return s.Fields[0].Name
	}
	return s.Text
}

func addField(n *config.Node, name string, value *config.Node) {
	n.Fields = append(n.Fields, config.Field{Name: name, Line: value.Line, Column: value.Column, Value: value})
}

func numberAt(at *config.Node, n int64) *config.Node {
	return &config.Node{Kind: config.Number, Text: strconv.FormatInt(n, 10), Line: at.Line, Column: at.Column}
}

// mappingAt returns a mapping of two fields, with the position of another node.
func mappingAt(at *config.Node, name1 string, value1 *config.Node, name2 string, value2 *config.Node) *config.Node {
	return &config.Node{Kind: config.Map, Line: at.Line, Column: at.Column, Fields: []config.Field{
		{Name: name1, Line: at.Line, Column: at.Column, Value: value1},
		{Name: name2, Line: at.Line, Column: at.Column, Value: value2},
	}}
}
