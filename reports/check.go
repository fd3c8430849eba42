package reports

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/contract"
)

// CheckSchema names the JSON form of verdicts on contracts.
const CheckSchema = "keyspread/check/v1"

// JUnit is a format that only [Checks] knows: a test suite for each contract, a
// test for each rule.
const JUnit Format = "junit"

// ParseCheckFormat returns the format of [Checks] with the given name. The error
// for an unknown name lists the known ones.
func ParseCheckFormat(name string) (Format, error) {
	if name == string(JUnit) {
		return JUnit, nil
	}
	f, err := ParseFormat(name)
	if err != nil || !slices.Contains([]Format{Text, Markdown, CSV, JSON}, f) {
		return "", fmt.Errorf("unknown format %q: want text, markdown, csv, json, junit", name)
	}
	return f, nil
}

// Checks writes the verdicts on one or more contracts: in text and Markdown a
// table of the rules of each, then what allowed growth and clients would do; in
// CSV a row for each rule; in JSON everything; in JUnit XML a test for each rule.
func Checks(w io.Writer, f Format, verdicts []*contract.Verdict) error {
	switch f {
	case JSON:
		kept := true
		for _, v := range verdicts {
			kept = kept && v.Passed
		}
		return WriteJSON(w, struct {
			Schema   string              `json:"schema"`
			Kept     bool                `json:"kept"`
			Verdicts []*contract.Verdict `json:"verdicts"`
		}{CheckSchema, kept, verdicts})
	case CSV:
		return ruleRows(verdicts).Write(w, f)
	case JUnit:
		return writeJUnit(w, verdicts)
	}
	var tables []*Table
	var unchanged []*contract.Verdict
	for _, v := range verdicts {
		if isUnchanged(v) {
			unchanged = append(unchanged, v)
			continue
		}
		tables = append(tables, checkSummary(v, f))
		if v.Change != nil && v.Change.From != v.Change.To && !v.NoKeys {
			tables = append(tables, changeTable(v, f))
		}
		if len(v.Growth) > 0 && !v.NoKeys {
			tables = append(tables, growthTable(v, f))
		}
		if len(v.Clients) > 0 {
			tables = append(tables, clientTable(v, f))
		}
	}
	if len(unchanged) > 0 {
		tables = append(tables, unchangedTable(unchanged, f))
	}
	return writeTables(w, f, tables)
}

// isUnchanged reports whether all that is to say of a topic is that it is as before:
// one of many in a repository.
func isUnchanged(v *contract.Verdict) bool {
	return v.Change != nil && !v.Change.New && v.Change.From == v.Change.To && len(v.Rules) == 1 && v.Passed && len(v.Warnings) == 0
}

// unchangedTable has a row for each topic that is as it was.
func unchangedTable(verdicts []*contract.Verdict, f Format) *Table {
	t := &Table{
		Title:   fmt.Sprintf("%s as in %s", Plural(int64(len(verdicts)), "topic"), verdicts[0].Change.Since),
		Columns: []Column{{Name: "topic"}, {Name: "partitions", Right: true}},
	}
	for _, v := range verdicts {
		t.Rows = append(t.Rows, []string{v.Topic, f.Count(int64(v.Partitions))})
	}
	return t
}

// CheckSummary says in one line what became of a contract: "orders: 2 of 5 rules
// are broken: maxImbalance, maxKeyShare".
func CheckSummary(v *contract.Verdict) string {
	var broken []string
	for _, r := range v.Rules {
		if !r.Passed {
			broken = append(broken, r.Rule)
		}
	}
	switch {
	case len(v.Rules) == 0:
		return v.Topic + ": nothing to check without keys"
	case len(broken) == 0:
		return fmt.Sprintf("%s: the contract is kept (%s)", v.Topic, Plural(int64(len(v.Rules)), "rule"))
	case len(broken) == 1:
		return fmt.Sprintf("%s: 1 of %s is broken: %s", v.Topic, Plural(int64(len(v.Rules)), "rule"), broken[0])
	}
	return fmt.Sprintf("%s: %d of %d rules are broken: %s", v.Topic, len(broken), len(v.Rules), strings.Join(broken, ", "))
}

// checkSummary has one row a rule.
func checkSummary(v *contract.Verdict, f Format) *Table {
	if len(v.Rules) == 0 {
		return &Table{Title: CheckSummary(v), Notes: v.Warnings}
	}
	t := &Table{
		Title: CheckSummary(v),
		Columns: []Column{
			{Name: "rule"}, {Name: "limit", Right: true}, {Name: "observed", Right: true}, {Name: "verdict"}, {Name: "why"},
		},
	}
	for _, r := range v.Rules {
		limit, observed := limitCells(r, f)
		t.Rows = append(t.Rows, []string{r.Rule, limit, observed, ruleVerdict(r), r.Message})
	}
	t.Notes = append([]string{whatIsChecked(v)}, v.Warnings...)
	return t
}

// whatIsChecked says what the rules looked at.
func whatIsChecked(v *contract.Verdict) string {
	client, basis := v.Client, ". Modelled from the keys, not measured on a cluster."
	if v.Basis == "measured" {
		basis = ". The imbalance is measured from the partitions in the input."
	}
	if v.Assumed {
		client += " (assumed: the file states no client)"
	}
	checked := fmt.Sprintf("%s, %s", client, Plural(int64(v.Partitions), v.Unit))
	if v.NoKeys {
		basis = ", without keys. Modelled for uniform hashes, not measured on a cluster."
	} else {
		checked += fmt.Sprintf(": %s in %s", Plural(v.Records, "record"), Plural(int64(v.Keys), "key"))
	}
	if v.KeyEncoding != "raw" {
		checked += " written as " + v.KeyEncoding
	}
	if v.Input != "" {
		checked += " of " + v.Input
	}
	if v.Present.Partitions != v.Partitions || v.Present.Client != v.Client {
		checked = fmt.Sprintf("as proposed: %s; the contract has %s, %s", checked, v.Present.Client, Plural(int64(v.Present.Partitions), v.Unit))
	}
	return checked + basis
}

func ruleVerdict(r contract.RuleResult) string {
	if r.Passed {
		return "kept"
	}
	return "BROKEN"
}

// limitCells returns the limit of a rule, with the sign that says on which side
// the figure must be, and the figure.
func limitCells(r contract.RuleResult, f Format) (limit, observed string) {
	show := map[contract.Unit]func(float64) string{
		contract.Ratio: f.Ratio, contract.Share: f.Percent,
		contract.Keys:       func(x float64) string { return f.Count(int64(x)) },
		contract.Partitions: func(x float64) string { return f.Count(int64(x)) },
		contract.Threads:    func(x float64) string { return f.Count(int64(x)) },
	}[r.Unit]
	observed = "n/a"
	if r.Observed != nil {
		observed = show(*r.Observed)
	}
	switch {
	case listsAllowed(r):
		limit = strings.Join(r.Allowed, ", ")
		if limit == "" {
			limit = "none"
		}
	case r.Limit == nil: // it could not be said
		limit = "n/a"
	case atLeast(r):
		limit = "≥ " + show(*r.Limit)
	case r.Unit == contract.Share: // as it was written, not rounded
		limit = "≤ " + strconv.FormatFloat(*r.Limit*100, 'g', 6, 64) + " %"
	default:
		limit = "≤ " + strconv.FormatFloat(*r.Limit, 'g', 6, 64) + "×"
	}
	return limit, observed
}

// listsAllowed reports whether the limit of a rule is a list of what is allowed.
func listsAllowed(r contract.RuleResult) bool {
	return r.Rule == contract.RuleAllowedGrowth || r.Rule == contract.RuleAllowedClients || r.Rule == contract.RuleChange
}

// atLeast reports whether the figure of a rule must not be below the limit.
func atLeast(r contract.RuleResult) bool {
	return r.Unit != contract.Ratio && r.Unit != contract.Share || r.Rule == contract.RuleCoPartitionedWith
}

// ruleRows has one row for every rule of every contract.
func ruleRows(verdicts []*contract.Verdict) *Table {
	t := &Table{Columns: []Column{
		{Name: "topic"}, {Name: "client"}, {Name: "partitions"}, {Name: "rule"}, {Name: "limit"}, {Name: "observed"},
		{Name: "unit"}, {Name: "allowed"}, {Name: "passed"}, {Name: "message"}, {Name: "contract"}, {Name: "line"},
	}}
	figure := func(x *float64) string { return CSV.Ratio(value(x)) }
	for _, v := range verdicts {
		for _, r := range v.Rules {
			t.Rows = append(t.Rows, []string{
				v.Topic, v.Client, strconv.Itoa(v.Partitions), r.Rule, figure(r.Limit), figure(r.Observed),
				string(r.Unit), strings.Join(r.Allowed, " "), strconv.FormatBool(r.Passed), r.Message, v.Contract, strconv.Itoa(r.Line),
			})
		}
	}
	return t
}

// changeTable has one row, of what became of a topic since a former revision.
func changeTable(v *contract.Verdict, f Format) *Table {
	c := v.Change
	return &Table{
		Title: fmt.Sprintf("%s: since %s", v.Topic, c.Since),
		Columns: []Column{
			{Name: "from"}, {Name: "to"}, {Name: "expected to move", Right: true}, {Name: "keys moved", Right: true}, {Name: "share", Right: true},
			{Name: "records moved", Right: true}, {Name: "share", Right: true}, {Name: "clean split"},
		},
		Rows: [][]string{{
			sideName(c.From), sideName(c.To), f.Percent(value(c.ExpectedShare)), f.Count(int64(c.KeysMoved)), f.Percent(value(c.KeysMovedShare)),
			f.Count(c.RecordsMoved), f.Percent(value(c.RecordsMovedShare)), yesNo(c.CleanSplit),
		}},
	}
}

// growthTable has one row for each count that is allowed or proposed.
func growthTable(v *contract.Verdict, f Format) *Table {
	t := &Table{
		Title: fmt.Sprintf("%s: from %s/%d to other counts", v.Topic, v.Present.Client, v.Present.Partitions),
		Columns: []Column{
			{Name: v.Unit + "s", Right: true}, {Name: "allowed"}, {Name: "keys moved", Right: true}, {Name: "share", Right: true},
			{Name: "records moved", Right: true}, {Name: "share", Right: true}, {Name: "clean split"}, {Name: "imbalance there", Right: true},
		},
	}
	for _, g := range v.Growth {
		t.Rows = append(t.Rows, []string{
			f.Count(int64(g.Partitions)), allowed(g.Allowed, g.Proposed), f.Count(int64(g.KeysMoved)), f.Percent(value(g.KeysMovedShare)),
			f.Count(g.RecordsMoved), f.Percent(value(g.RecordsMovedShare)), yesNo(g.CleanSplit), f.Ratio(value(g.Imbalance)),
		})
	}
	return t
}

// clientTable has one row for each client that is allowed or proposed.
func clientTable(v *contract.Verdict, f Format) *Table {
	t := &Table{
		Title: fmt.Sprintf("%s: clients that place keys as %s does at %d", v.Topic, v.Present.Client, v.Partitions),
		Columns: []Column{
			{Name: "client"}, {Name: "allowed"}, {Name: "alike", Right: true}, {Name: "keys", Right: true}, {Name: "share", Right: true},
			{Name: "first difference"}, {Name: v.Present.Client, Right: true}, {Name: "the client", Right: true},
		},
	}
	for _, c := range v.Clients {
		key, present, other := "", "", ""
		if d := c.First; d != nil {
			key, present, other = keyTextCell(d.KeyText), d.Present, d.Other
		}
		t.Rows = append(t.Rows, []string{
			c.Client, allowed(c.Allowed, c.Proposed), f.Count(int64(c.Matching)), f.Count(int64(c.Keys)), f.Percent(value(c.Share)), key, present, other,
		})
	}
	return t
}

// allowed says whether a contract lists something, and whether it is proposed.
func allowed(listed, proposed bool) string {
	if proposed {
		return yesNo(listed) + ", proposed"
	}
	return yesNo(listed)
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
