package strategy

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

type unnamed struct{ KeyHash }

func TestLabels(t *testing.T) {
	for want, s := range map[string]Strategy{
		"key-hash":                     &KeyHash{},
		"salted":                       &Salted{},
		"salted, 1 salt":               &Salted{Salts: 1},
		"salted, chosen":               &Salted{Chosen: true},
		"salted, 1 chosen salt":        &Salted{Chosen: true, Salts: 1},
		"pinned":                       &Pinned{},
		"pinned, 1 key":                &Pinned{Table: tableOf(0, 1)},
		"isolated":                     &Isolated{},
		"isolated, 1 key":              &Isolated{Table: tableOf(0, 1)},
		"isolated, separate topic":     &Isolated{Topic: "hot"},
		"overflow":                     (*Overflow)(nil),
		"quota":                        &Quota{},
		"quota, 5/s":                   &Quota{Rate: units.Rate{PerSecond: 5}},
		"dedicated":                    &Dedicated{},
		"dedicated, 2 consumers, fair": &Dedicated{Consumers: 2, Sharing: Sharing{Fair: true}},
		"per-tenant, salted, quota":    &PerTenant{Sharing: Sharing{Salted: &Salted{}, Quota: &Quota{}}},
		"per-tenant, no pool":          &PerTenant{Pools: []Pool{}},
		"per-tenant, 5 partitions":     &PerTenant{Pools: []Pool{{Partitions: 2}, {Partitions: 3}}},
		"shuffle-shard, 3 each":        &ShuffleShard{},
		"java":                         Partitioner{},
		"unnamed":                      &unnamed{},
		"custom":                       &struct{ KeyHash }{},
	} {
		assert.Equal(t, Label(s), want)
	}
}

func TestUsualComparisons(t *testing.T) {
	labels := func(list []Strategy) (text string) {
		for _, s := range list {
			text += Label(s) + "; "
		}
		return text
	}
	want := "key-hash; salted, 8 salts; salted, chosen; overflow; isolated; isolated, separate topic; "
	assert.Equal(t, labels(ForHotKeys()), want)
	assert.Equal(t, labels(Protections(4)), "quota; dedicated; per-tenant; ")
	assert.Equal(t, labels(Protections(1)), "quota; dedicated; ")
}

// The help of a field states its default in words, which must agree with the value.
func TestHelpStatesTheDefaults(t *testing.T) {
	for _, kind := range Kinds() {
		for field, value := range reflect.ValueOf(kind.Default).Elem().Fields() {
			if value.CanInt() && !value.IsZero() {
				assert.Check(t, strings.Contains(field.Tag.Get("help"), fmt.Sprintf("Default %d.", value.Int())), field.Name)
			}
		}
	}
}

func TestContradictingParameters(t *testing.T) {
	online, top, table := HotSelection{Detect: "online"}, HotSelection{Top: 1}, tableOf(0, 1)
	five, tenants := units.Rate{PerSecond: 5}, []partition.Name{{}}
	for want, list := range map[string][]interface{ Check() error }{
		"": {
			HotSelection{}, top, above(0), named(0), HotSelection{Detect: "online", Above: &Threshold{Share: 0.99}, Window: new(units.Duration)},
			&Salted{Table: table}, &Salted{Salts: 2, Choose: "record"}, &Pinned{Table: table}, &Pinned{Top: 1},
			&Isolated{Table: table}, &Isolated{HotSelection: top}, &Isolated{HotSelection: top, Partitions: 1},
			&Isolated{HotSelection: online, Topic: "hot", Consumers: 1, TopicSalts: 2},
			&Overflow{}, &Overflow{Topic: "x", Partitions: 1, Consumers: 1},
			&Quota{Over: "reject"}, &Quota{Rate: units.Rate{PerSecond: 1e12}, At: AtConsumers},
			&Dedicated{}, TenantSelection{Top: 1}, TenantSelection{Tenants: tenants},
		},
		"cannot be combined": {
			HotSelection{Above: new(Threshold), Top: 1}, HotSelection{Keys: tenants, Top: 1}, HotSelection{Keys: tenants, Above: new(Threshold)},
			&Pinned{Top: 1, Table: table}, &Dedicated{TenantSelection: TenantSelection{Top: 1, Tenants: tenants}},
		},
		"Window": {HotSelection{Window: new(units.Duration)}},
		"Detect": {
			HotSelection{Detect: "online", Top: 1}, HotSelection{Detect: "online", Keys: tenants},
			&Salted{HotSelection: HotSelection{Detect: "offline"}}, &Isolated{HotSelection: online},
		},
		"Above": {HotSelection{Above: &Threshold{Share: 1}}, HotSelection{Above: new(Threshold), Detect: "online"}},
		"Table": {
			&Salted{Table: table, Salts: 1}, &Salted{Table: table, Choose: "random"}, &Salted{Table: table, HotSelection: top},
			&Isolated{Table: table, Partitions: 1}, &Isolated{Table: table, Topic: "hot"}, &Isolated{Table: table, HotSelection: top},
		},
		"Table[0]":                {&Pinned{Table: tableOf(0, 1, 2)}},
		"Choose":                  {&Salted{Choose: "any"}},
		"Consumers":               {&Isolated{Consumers: 1}, &Overflow{Consumers: 1}},
		"TopicSalts":              {&Isolated{TopicSalts: 1}},
		"Partitions":              {&Isolated{HotSelection: named(0, 1), Partitions: 1}, &Overflow{Partitions: 1}},
		"Over":                    {&Quota{Rate: five, Over: "reject", At: AtConsumers}, &Quota{Over: "drop"}},
		"At":                      {&Quota{At: "brokers"}},
		"Rate":                    {&Quota{At: AtConsumers}, &Quota{Rate: units.Rate{PerSecond: -1}}, &Quota{Rate: units.Rate{PerSecond: 1e12 + 1}}},
		"no tenants are selected": {TenantSelection{}},
	} {
		for _, s := range list {
			err := s.Check()
			e, invalid := errors.AsType[*finding.FieldError](err)
			assert.Check(t, err == nil && want == "" || invalid && want != "" && (e.Field == want || e.Problem == want),
				"%+v: got %v, want %q", s, err, want)
		}
	}
}
