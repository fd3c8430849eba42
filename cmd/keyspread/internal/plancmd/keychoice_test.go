package plancmd

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/partition"
)

// partitionedOrders returns a file of 600 records. Each of 300 orders belongs to one of 100 customers, and those to one
// of 2 shops. The customer is today's key, which librdkafka has hashed to 6 partitions.
func partitionedOrders(t *testing.T) string {
	client, err := partition.Lookup("librdkafka")
	assert.NilError(t, err)
	text := []byte("key,order,shop,event,partition\n")
	for i := range 600 {
		customer := fmt.Sprint("c", i%100)
		text = fmt.Appendf(text, "%s,o%d,s%d,e%d,%d\n", customer, i%300, i%2, i, client.Place([]byte(customer), 6))
	}
	return cmdtest.File(t, "orders.csv", string(text))
}

func TestChooseKey(t *testing.T) {
	path := partitionedOrders(t)
	choose := func(orderedBy string, keys ...string) *Answer {
		o := ask(t, path, plan.Demand{Rate: 250, ConsumerRate: 100, MaxPartitions: 12})
		o.Keys = keys
		o.OrderedBy = orderedBy
		return run(t, o)
	}
	var text string
	for _, k := range []*KeyChoice{
		choose("", "order", "key", "shop").Keys, choose("order", "event", "order").Keys, choose("shop").Keys,
	} {
		assert.Equal(t, k.Input, path)
		k.Input = "orders.csv"
		d := KeysView(k)
		assert.Check(t, d.Result == k && k.Schema == layout.Schema("keys") && k.Source != nil && k.Demand.Rate == 250)
		text += cmdtest.Transcript(t, d) + "\n"
	}
	cmdtest.Golden(t, "keys", fourDecimals(text))

	f := choose("key", "shop").Plan // One key that keeps the order gets a full plan.
	assert.Check(t, f.Hashing.Client.Name == "librdkafka" && f.Demand.Partitions == 6 && f.Site.Switches)
	assert.Check(t, !finding.Blocked(f.Findings))
	f = choose("event").Plan
	assert.Check(t, finding.Has(f.Findings, formats.UntestedOrder) && !f.Site.Switches)
}

func TestCandidateThatReorders(t *testing.T) {
	path := cmdtest.File(t, "a.jsonl", strings.Repeat(`{"shop":"a","id":1}
{"shop":"a","id":2}
{"shop":"a","id":3}
{"shop":null,"id":4}
`, 100))
	o := ask(t, path, plan.Demand{Rate: 200, ConsumerRate: 100, Utilisation: 0.7, AllowReorder: true, MaxPartitions: 12})
	o.Keys = []string{"shop", "id"}
	k := run(t, o).Keys
	shop := k.Candidates[0]
	assert.Check(t, shop.Works && shop.Reorders && k.Recommended == "id", cmdtest.Dump(k))
	assert.Equal(t, fmt.Sprintf("%.2f %.2f %.2f", shop.Limit, shop.TopShare, shop.UnkeyedShare), "0.70 0.75 0.25")

	o = ask(t, path, plan.Demand{Partitions: 2, Rate: 10, ConsumerRate: 100, Compacted: true})
	o.Keys = []string{"shop", "id"}
	assert.Check(t, run(t, o).Keys.Compacted)
}

func TestMissingFieldNamesItsFlag(t *testing.T) {
	o := ask(t, partitionedOrders(t), plan.Demand{Rate: 1, ConsumerRate: 100})
	o.OrderedBy = "absent"
	_, err := try(t, o)
	assert.ErrorContains(t, err, "--ordered-by ")
}

func TestValuesOfAField(t *testing.T) {
	o := ask(t, cmdtest.File(t, "a.jsonl", `{"a":"x"}`+"\n"+`{"a":null}`+"\n"+`{"a":""}`+"\n"+`{"a":"x"}`), plan.Demand{})
	f := &field{Field: input.Field{Name: "a"}}
	_, err := o.readField(t.Context(), f, 1)
	assert.NilError(t, err)
	assert.DeepEqual(t, f.values, []uint64{f.values[3], nullValue, emptyValue, f.values[0]})
	assert.Check(t, f.values[0] > emptyValue)
}

func TestKeysThatTieInCost(t *testing.T) {
	p := new(plan.Proposal)
	kept, broken := []KeyOrder{{Field: "a", Repeated: 1}}, []KeyOrder{{Field: "a", Repeated: 1, Split: 1}}
	better := func(orderedBy string, a, b KeyCandidate) bool {
		a.Plan, b.Plan = p, p
		choice := &KeyChoice{OrderedBy: orderedBy}
		return slices.Compare(cost(choice, &a), cost(choice, &b)) < 0
	}
	assert.Check(t, better("", KeyCandidate{Orders: kept, Imbalance: 1.01}, KeyCandidate{Orders: broken, Imbalance: 1}))
	assert.Check(t, better("", KeyCandidate{Orders: broken, Imbalance: 1}, KeyCandidate{Orders: kept, Imbalance: 3}))
	assert.Check(t, better("", KeyCandidate{Imbalance: 1}, KeyCandidate{Imbalance: 1.01}))
	assert.Check(t, better("a", KeyCandidate{Orders: kept}, KeyCandidate{Today: true}))
}

func TestWordsOfAKeyChoice(t *testing.T) {
	feasible := &plan.Proposal{Feasible: true, Choice: plan.Salted, Partitions: 6, Consumers: 2, Threads: 4, Utilisation: 0.5}
	own := KeyOrder{Field: "order", Repeated: 9, Implied: true}
	blocker := finding.Finding{Code: finding.Coverage, Severity: finding.Blocker, Value: 0.5}
	var text string
	for _, c := range []struct {
		name, orderedBy string
		key             KeyCandidate
	}{
		{"reorders", "", KeyCandidate{Works: true, Reorders: true, Orders: []KeyOrder{own}, UnkeyedShare: 0.1}},
		{"never repeats", "", KeyCandidate{Works: true, Orders: []KeyOrder{{Field: "order", Implied: true}}}},
		{"reorders with permission", "order", KeyCandidate{Works: true, Reorders: true, Orders: []KeyOrder{own}}},
		{"untested", "user", KeyCandidate{Works: true, Orders: []KeyOrder{{Field: "order"}, {Field: "user"}}}},
		{"ignored", "order", KeyCandidate{Reorders: true}},
		{"no plan", "", KeyCandidate{}},
		{"blocked", "", KeyCandidate{Findings: []finding.Finding{{Code: scan.UnknownPolicy}, blocker}}},
	} {
		c.key.Key = "order"
		c.key.Plan = feasible
		c.key.Limit = 0.8
		k := &KeyChoice{OrderedBy: c.orderedBy, Compacted: c.name == "untested", Candidates: []*KeyCandidate{&c.key}}
		if c.key.Works {
			k.Recommended = "order"
		}
		d := KeysView(k)
		text += fmt.Sprintf("# %s: %d findings, %d checks\n%s\n", c.name, len(d.Findings), len(d.Checks),
			strings.Join(slices.Concat(d.Summary, d.Notes), "\n"))
	}
	cmdtest.Golden(t, "keys-words", text)
}
