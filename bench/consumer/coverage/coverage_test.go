package coverage_test

import (
	"cmp"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/coverage"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
	_ "github.com/keyspread/keyspread/bench/testsupport/testmode"
)

var first = coverage.Partition{Topic: "payments"}

func ago(d time.Duration) dedup.Time { return dedup.Now().Add(-d) }

// scopeAfter returns a scope that has been through the store with some changes.
func scopeAfter(t *testing.T, change func(*coverage.Update)) *coverage.Scope {
	scope, err := coverage.Read(t.Context(), new(dedup.MemoryNotebook), "store", "charger")
	assert.NilError(t, err)
	update := scope.Update()
	change(update)
	assert.NilError(t, update.Write(t.Context()))
	scope, err = scope.Reread(t.Context())
	assert.NilError(t, err)
	scope.Server.Lineage = "now"
	return scope
}

func TestCovers(t *testing.T) {
	const day = 24 * time.Hour
	gap := coverage.Gap{Until: ago(2 * time.Hour), Ends: coverage.Offsets{first: 10}}
	restarted := dedup.Server{Lineage: "now", Lost: ago(time.Hour)}
	for name, row := range map[string]struct {
		topic       *coverage.Topic // adopted if nil
		gap         coverage.Gap
		server      dedup.Server
		oldTTL, ttl time.Duration // The old one was in use until two hours ago.
		age         time.Duration // unknown if 0
		offset      int64
		uncovered   bool
	}{
		"no TTL":                     {age: 1000 * day},
		"within the TTL":             {ttl: day, age: time.Hour},
		"beyond the TTL":             {ttl: day, age: 2 * day, uncovered: true},
		"unknown age":                {ttl: day, uncovered: true},
		"unknown age without a TTL":  {},
		"backlog of a first start":   {topic: &coverage.Topic{Started: ago(time.Hour)}, ttl: day, age: 9 * day},
		"first start beyond the TTL": {topic: &coverage.Topic{Started: ago(2 * day)}, ttl: day, age: 9 * day, uncovered: true},
		"before the TTL was raised":  {oldTTL: time.Hour, ttl: day, age: 3 * time.Hour, uncovered: true},
		"before the TTL was removed": {oldTTL: time.Hour, age: 3 * time.Hour, uncovered: true},
		"still within the old TTL":   {oldTTL: 4 * time.Hour, ttl: day, age: 3 * time.Hour},
		"after the TTL was raised":   {oldTTL: time.Minute, ttl: day, age: time.Hour},
		"before a gap":               {gap: gap, age: 3 * time.Hour, offset: 10, uncovered: true},
		"after a gap":                {gap: gap, age: 90 * time.Minute, offset: 10},
		"producer's clock is ahead":  {gap: gap, age: 90 * time.Minute, offset: 9, uncovered: true},
		"topic was created again":    {gap: gap, age: time.Minute, offset: 0},
		"dead letter after a gap":    {gap: gap, age: 90 * time.Minute, offset: -1},
		"before a restart":           {server: restarted, age: 2 * time.Hour, uncovered: true},
		"after a restart":            {server: restarted, age: time.Minute},
		"first start on this server": {topic: &coverage.Topic{Started: ago(day), Lineage: "now"}, server: restarted, age: day},
		"first start on another":     {topic: &coverage.Topic{Started: ago(day), Lineage: "then"}, server: restarted, age: day, uncovered: true},
		"standby":                    {topic: &coverage.Topic{Started: ago(day)}, server: dedup.Server{Lost: dedup.MaxTime}, age: 1, uncovered: true},
		"promotion that notes clear": {server: dedup.Server{Promoted: ago(time.Hour)}, age: day},
	} {
		t.Run(name, func(t *testing.T) {
			scope := scopeAfter(t, func(u *coverage.Update) {
				u.SetTopic(first.Topic, *cmp.Or(row.topic, new(coverage.Topic)))
				u.SetGap(row.gap)
				u.UseTTL(row.oldTTL, ago(2*time.Hour))
			})
			scope.Server = row.server
			r := coverage.Record{Partition: first, Offset: row.offset}
			if row.age > 0 {
				r.Origin = ago(row.age)
			}
			if doubt := cmp.Or(scope.Lost(r), scope.Expired(r, row.ttl)); row.uncovered {
				assert.ErrorIs(t, doubt, dedup.ErrUnknownOutcome)
			} else {
				assert.NilError(t, doubt)
			}
		})
	}
}

func TestPromotionWithoutNotes(t *testing.T) {
	scope := coverage.Scope{Server: dedup.Server{Promoted: ago(time.Hour)}}
	assert.ErrorIs(t, scope.Lost(coverage.Record{Origin: ago(2 * time.Hour)}), dedup.ErrUnknownOutcome)
	assert.NilError(t, scope.Lost(coverage.Record{Origin: ago(time.Minute)}))
}

func TestCompare(t *testing.T) {
	own := scopeAfter(t, func(*coverage.Update) {}).Store
	stamped := func(store coverage.StoreName, version int64) *coverage.Commit {
		return &coverage.Commit{Offset: 5, Stamp: coverage.Stamp{Store: store, Version: version}}
	}
	reset := &coverage.Commit{}
	accounting := func(c *coverage.Commit) coverage.Gap {
		return coverage.Gap{Until: 1, Lineage: "now", Stamps: map[coverage.Partition]coverage.Stamp{first: c.Stamp}}
	}
	for name, row := range map[string]struct {
		mark   coverage.Mark // with the version 7
		commit *coverage.Commit
		gap    coverage.Gap
		want   coverage.Evidence
	}{
		"crash":                      {coverage.Mark{Lineage: "now", Open: true}, stamped(own, 6), coverage.Gap{}, coverage.Intact},
		"reset":                      {coverage.Mark{Lineage: "now", End: 5}, reset, coverage.Gap{}, coverage.Intact},
		"restore":                    {coverage.Mark{Lineage: "now"}, stamped(own, 8), coverage.Gap{}, coverage.Behind},
		"restore that has its gap":   {coverage.Mark{Lineage: "now"}, stamped(own, 8), accounting(stamped(own, 8)), coverage.Intact},
		"second restore":             {coverage.Mark{Lineage: "now"}, stamped(own, 9), accounting(stamped(own, 8)), coverage.Behind},
		"other store":                {coverage.Mark{Lineage: "now"}, stamped(own+1, 1), coverage.Gap{}, coverage.Elsewhere},
		"replaced store":             {coverage.Mark{Lineage: "now"}, stamped(own+1, 1), accounting(stamped(own+1, 1)), coverage.Intact},
		"switchover after a stop":    {coverage.Mark{Lineage: "then"}, stamped(own, 7), coverage.Gap{}, coverage.Intact},
		"failover under an owner":    {coverage.Mark{Lineage: "then", Open: true}, stamped(own, 7), coverage.Gap{}, coverage.Pending},
		"failover before any effect": {coverage.Mark{Lineage: "then", Open: true}, nil, coverage.Gap{}, coverage.Intact},
		"failover and a reset":       {coverage.Mark{Lineage: "then"}, reset, coverage.Gap{}, coverage.Unproven},
		"failover and no offsets":    {coverage.Mark{Lineage: "then", End: 5}, nil, coverage.Gap{}, coverage.Unproven},
		"failover that has its gap":  {coverage.Mark{Lineage: "then", Open: true}, reset, accounting(reset), coverage.Intact},
	} {
		t.Run(name, func(t *testing.T) {
			scope := scopeAfter(t, func(u *coverage.Update) {
				row.mark.Version = 7
				u.SetTopic(first.Topic, coverage.Topic{})
				u.SetMark(first, row.mark)
				u.SetGap(row.gap)
			})
			commits := coverage.Commits{}
			if row.commit != nil {
				commits[first] = *row.commit
			}
			assert.Equal(t, scope.Compare([]string{first.Topic}, commits)[first], row.want)
			assert.Equal(t, len(scope.Compare([]string{"refunds"}, commits)), 0)
		})
	}
}

func TestCompletedElsewhere(t *testing.T) {
	alone, adopted, added := coverage.Topic{Started: 1, Untagged: true}, coverage.Topic{}, coverage.Topic{Started: 2}
	for name, row := range map[string]struct {
		payments, refunds coverage.Topic
		tag               outcome.Tag // of the completion that a refund finds
		want              string      // "" for a duplicate
	}{
		"own tag":                  {added, added, outcome.TagOf("refunds"), ""},
		"other tag":                {added, added, outcome.TagOf("payments"), "payments"},
		"topic was added later":    {alone, added, "", "payments"},
		"scope began with refunds": {added, alone, "", ""},
		"entry from before notes":  {adopted, adopted, "", ""},
		"old entry, added topic":   {adopted, added, "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			scope := coverage.Scope{Topics: map[string]coverage.Topic{"payments": row.payments, "refunds": row.refunds}}
			other, elsewhere := scope.CompletedElsewhere("refunds", row.tag)
			assert.Equal(t, other, row.want)
			assert.Equal(t, elsewhere, row.want != "")
		})
	}
}

func TestDamagedNoteIsAnError(t *testing.T) {
	notebook := new(dedup.MemoryNotebook)
	assert.NilError(t, notebook.Write(t.Context(), "scope=charger", map[string]dedup.Note{"gap": {Version: 1, Text: "{"}}, dedup.Server{}))
	_, err := coverage.Read(t.Context(), notebook, "store", "charger")
	assert.ErrorContains(t, err, `note "gap" of scope "charger"`)
}
