package plancmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/steps"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
)

// A KeyChoice compares candidates for the key of a topic.
type KeyChoice struct {
	Schema      string              `json:"schema"` // set by KeysView
	Input       string              `json:"input"`
	Demand      plan.Demand         `json:"parameters"`
	Source      *contract.PlanInput `json:"-"`
	OrderedBy   string              `json:"orderedBy,omitempty"`
	Compacted   bool                `json:"-"`
	Partitions  int                 `json:"partitions"`            // for the imbalance of all candidates
	Recommended string              `json:"recommended,omitempty"` // empty if no candidate works
	Candidates  []*KeyCandidate     `json:"candidates"`            // in the order given
	Groups      steps.Groups        `json:"-"`                     // of a live topic
}

// A KeyCandidate is a field that could be the key, with the plan that it needs.
type KeyCandidate struct {
	Key          string            `json:"key"`
	Works        bool              `json:"works"` // the plan is feasible, and keeps the order of KeyChoice.OrderedBy
	Today        bool              `json:"today"` // the input shows that this is today's key
	Keys         int               `json:"keys"`
	TopShare     float64           `json:"topShare"`
	UnkeyedShare float64           `json:"unkeyedShare"`
	Imbalance    float64           `json:"imbalance"`
	Orders       []KeyOrder        `json:"orders"`   // with key hashing
	Reorders     bool              `json:"reorders"` // the plan does not keep the order of each key
	Plan         *plan.Proposal    `json:"plan"`
	Limit        float64           `json:"-"` // see consumerLimit
	Oversized    *plan.Oversized   `json:"oversizedKey,omitempty"`
	Findings     []finding.Finding `json:"-"`
}

// A KeyOrder says how a key treats the records that have the same value in a field.
type KeyOrder struct {
	Field    string `json:"field"`
	Repeated int    `json:"repeated"` // values that are in several rows
	Split    int    `json:"split"`    // repeated values that have several keys, or a null key
	Implied  bool   `json:"implied"`  // the key is a part of the field, so no evidence is needed
}

func (o KeyOrder) kept() bool { return o.Split == 0 && (o.Implied || o.Repeated > 0) }

// order returns the entry for a field, or the zero value.
func (c *KeyCandidate) order(field string) KeyOrder {
	if i := slices.IndexFunc(c.Orders, func(o KeyOrder) bool { return o.Field == field }); i >= 0 {
		return c.Orders[i]
	}
	return KeyOrder{}
}

// keptOrders returns the fields whose order the key and its plan are known to keep.
func (c *KeyCandidate) keptOrders() (fields []string) {
	for _, o := range c.Orders {
		if o.kept() && !c.Reorders {
			fields = append(fields, o.Field)
		}
	}
	return fields
}

// orderFindings returns a warning if the input cannot show whether the key keeps the order of a field.
func (c *KeyCandidate) orderFindings(field string) []finding.Finding {
	if o := c.order(field); field == "" || o.kept() || o.Split > 0 {
		return nil
	}
	return []finding.Finding{{Code: formats.UntestedOrder, Subject: field, Other: c.Key}}
}

// planWords describes a feasible plan in a few words. The limit is that of a consumer's utilisation.
func planWords(p *plan.Proposal, limit float64) string {
	group := units.Plural(p.Consumers, "consumer")
	if p.Threads > 1 {
		group = fmt.Sprintf("%d × %d threads", p.Consumers, p.Threads)
	}
	size := fmt.Sprintf("%s, %s at %s", units.Plural(p.Partitions, "partition"), group,
		units.FormatUtilisation(p.Utilisation, limit))
	if p.Choice.Routes() || p.Choice.IgnoresOrder() {
		return size + ", " + string(p.Choice)
	}
	return size
}

// KeysView shows which key to use. It has a failed check if none works.
func KeysView(k *KeyChoice) *reports.Document {
	k.Schema = layout.Schema("keys")
	var csv reports.Table
	d := &reports.Document{Title: "Choice of key: " + cmp.Or(k.Input, "standard input"), Result: k, Rows: csv.Each}
	d.Basis = fmt.Sprintf("Simulated: imbalance with key hashing on %s; consumers at their peak utilisation.",
		units.Plural(k.Partitions, "partition"))
	d.Basis = words.Join(" ", d.Basis, periodsRead(k.Source))
	t := d.Table("")
	var best *KeyCandidate
	for _, c := range k.Candidates {
		needs := "none fits"
		if c.Plan.Feasible {
			needs = planWords(c.Plan, c.Limit)
		}
		kept := strings.Join(c.keptOrders(), ", ")
		t.Add(cell.Text("key", c.Key), cell.Count("keys", c.Keys), cell.Share("top share", c.TopShare),
			cell.Ratio("imbalance", c.Imbalance),
			cell.Text("plan", needs), cell.Text("keeps order of", cmp.Or(kept, "none")))
		csv.Add(cell.Text("key", c.Key), cell.Bool("recommended", c.Key == k.Recommended), cell.Bool("works", c.Works),
			cell.Count("keys", c.Keys), cell.Share("topShare", c.TopShare), cell.Ratio("imbalance", c.Imbalance),
			cell.Text("choice", c.Plan.Choice), cell.Bool("feasible", c.Plan.Feasible),
			cell.Count("partitions", c.Plan.Partitions),
			cell.Count("consumers", c.Plan.Consumers), cell.Count("threads", c.Plan.Threads),
			cell.Share("utilisation", c.Plan.Utilisation), cell.Text("keepsOrderOf", kept))
		if c.Key == k.Recommended {
			best = c
		}
	}
	if best == nil {
		k.refuse(d)
	} else {
		k.recommend(d, best)
	}
	d.Summary = words.NonEmpty(append(d.Summary, scope(k.Groups)))
	return d
}

func (k *KeyChoice) refuse(d *reports.Document) {
	d.Findings = words.RowFindings(remedy.All, k.Candidates, func(c *KeyCandidate) (string, []finding.Finding) {
		return c.Key, slices.DeleteFunc(slices.Clone(c.Findings), func(f finding.Finding) bool {
			return f.Severity != finding.Blocker
		})
	})
	answer := "None of these keys works."
	if len(k.Candidates) == 1 {
		answer = "Do not use this key."
	}
	var reasons []string
	for _, c := range k.Candidates {
		reasons = append(reasons, k.objection(c))
	}
	if k.OrderedBy != "" && !slices.ContainsFunc(k.Candidates, func(c *KeyCandidate) bool { return c.Key == k.OrderedBy }) {
		reasons = append(reasons, fmt.Sprintf("Try --key %s.", words.ShellQuote(k.OrderedBy)))
	}
	d.Summary = append([]string{answer}, reasons...)
	if d.Findings == nil {
		message := strings.Join(reasons, " ")
		d.Checks = []reports.Check{{Subject: cmp.Or(k.Input, "-"), Rule: "key", Status: reports.Failed, Message: message}}
	}
}

func (k *KeyChoice) recommend(d *reports.Document, best *KeyCandidate) {
	d.Findings = words.Findings(remedy.All, best.Findings)
	answer := fmt.Sprintf("%s as the key. Of the keys that work, it has the cheapest plan: %s.",
		best.Key, planWords(best.Plan, best.Limit))
	switch {
	case k.OrderedBy == "" && (best.Reorders || best.order(best.Key).Repeated == 0):
		d.Summarize("If no order matters, use %s", answer)
	case k.OrderedBy == "":
		d.Summarize("If only the order of %s matters, use %s", strings.Join(best.keptOrders(), " and "), answer)
	case best.Reorders:
		d.Summarize("If keys may lose their order, use %s", answer)
	case best.order(k.OrderedBy).kept():
		d.Summarize("To keep the order of %s, use %s", k.OrderedBy, answer)
	default:
		d.Summarize("If each %s has only one %s, which this input cannot show, use %s", k.OrderedBy, best.Key, answer)
	}
	if k.OrderedBy == "" {
		d.Summarize("The choice depends on whose order matters. Name that field, as in --ordered-by %s.",
			words.ShellQuote(best.Key))
	}
	for _, c := range k.Candidates {
		if !c.Works {
			d.Note("%s", k.objection(c))
		}
		if c.UnkeyedShare > 0 {
			d.Note("With %s, %s of the load has no key, and so no order.", c.Key, units.FormatPercent(c.UnkeyedShare))
		}
	}
	for _, o := range best.Orders {
		switch {
		case k.OrderedBy != "" && o.Field != k.OrderedBy:
		case o.Repeated == 0:
			d.Note("No value of %s repeats, so the input cannot show which other keys keep its order.", o.Field)
		case o.kept() && !o.Implied:
			d.Note("Each %s has one %s in this input, where %s repeated. Check that this always holds.",
				o.Field, best.Key, units.Plural(o.Repeated, "value"))
		}
	}
	if best.Today {
		d.Note("%s is today's key. Changing it would move every record.", best.Key)
	} else {
		d.Note("Changing the key of an existing topic moves every record, so new records can overtake old ones.")
	}
	if k.Compacted {
		d.Note("The topic is compacted, so its key also decides which records are deleted. Use a new topic for a new key.")
	}
	d.Note("For the full plan, run this again with --key %s.", words.ShellQuote(best.Key))
}

// objection says why a candidate does not work.
func (k *KeyChoice) objection(c *KeyCandidate) string {
	reason := fmt.Sprintf("no plan meets your limits. For the reason, plan with --key %s alone.", words.ShellQuote(c.Key))
	blocker := slices.IndexFunc(c.Findings, func(f finding.Finding) bool { return f.Severity == finding.Blocker })
	switch o := c.order(k.OrderedBy); {
	case o.Split > 0:
		reason = fmt.Sprintf("it breaks the order of %s for %s.", o.Field, units.Plural(o.Split, "value"))
	case blocker >= 0:
		return fmt.Sprintf("%s has no reliable plan. %s", c.Key, words.Sentence(remedy.All, c.Findings[blocker]))
	case c.Oversized != nil:
		reason = fmt.Sprintf("its value %s alone is too much for one consumer thread.", words.Name(c.Oversized.Key))
	case c.Reorders:
		reason = "the client ignores keys."
	}
	return c.Key + " is ruled out: " + reason
}
