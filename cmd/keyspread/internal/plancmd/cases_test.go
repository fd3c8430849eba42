package plancmd

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports/document"
)

// This file has the requests that the tests share, and what they need to compare views.

// ask returns the request in which flags have stated a demand.
func ask(t *testing.T, path string, d plan.Demand) *Request {
	o := &Request{Setup: setup.New(setup.Planning), Args: words.NonEmpty([]string{path})}
	o.Reader, _ = cmdtest.Reader(t, "")
	o.Command.Words = words.NonEmpty([]string{"keyspread", "plan", path})
	o.Effort = setup.Effort{MaxRecords: 2000, MaxKeySets: 5}
	d.Seed = 1
	o.OfferDemand(d, setup.FromFlag)
	o.MaxPartitions.Offer(24, setup.FromInput)
	o.Replication.Offer(plan.DefaultReplication, setup.FromInput)
	return o
}

// readFor reads the input of a request, as Run does before it plans.
func readFor(t *testing.T, o *Request) *Request {
	t.Helper()
	assert.NilError(t, o.Build(t.Context(), o.Args...))
	assert.NilError(t, o.read(t.Context()))
	return o
}

func run(t *testing.T, o *Request) *Answer {
	t.Helper()
	answer, err := o.Run(t.Context())
	assert.NilError(t, err)
	return answer
}

const (
	evenKeys   = "testdata/even.csv"    // 60 equal keys
	hotKey     = "testdata/hot.csv"     // the key whale with 43%, and 40 others
	tenantKeys = "testdata/tenants.csv" // the tenant acme with 40%, and 6 others
	minutes    = "testdata/minutes.csv" // 6 keys of 1/s for four minutes, and bot with 10/s in the second
	liveTopic  = "kafka://demo/orders"  // 12 partitions on 3 brokers; the group billing has two members of 70/s
)

// cases are planned at most once each, with the evidence for a review.
var cases = map[string]struct {
	path   string
	demand plan.Demand
}{
	"fine":      {evenKeys, plan.Demand{Partitions: 4, PeakRate: 100, ConsumerRate: 100}},
	"consumers": {evenKeys, plan.Demand{Partitions: 6, Consumers: 2, PeakRate: 200, ConsumerRate: 100}},
	"grow":      {evenKeys, plan.Demand{Partitions: 2, PeakRate: 250, ConsumerRate: 100, Choice: plan.Partitions}},
	"threads":   {evenKeys, plan.Demand{Partitions: 2, PeakRate: 300, ConsumerRate: 50, PerThread: true}},
	"compacted": {evenKeys, plan.Demand{Partitions: 2, PeakRate: 250, ConsumerRate: 100, Compacted: true}},
	"limited":   {evenKeys, plan.Demand{Partitions: 2, PeakRate: 400, ConsumerRate: 100, MaxConsumers: 3}},
	"later": {evenKeys, plan.Demand{
		Partitions: 6, Consumers: 2, PeakRate: 100, ConsumerRate: 100, GrowthPerYear: 0.5, HorizonYears: 2,
	}},
	"writes":   {evenKeys, plan.Demand{Partitions: 2, By: placement.Bytes, PeakRate: 25e6, ConsumerRate: 50e6}},
	"hot-key":  {hotKey, plan.Demand{Partitions: 6, PeakRate: 300, ConsumerRate: 100}},
	"salted":   {hotKey, plan.Demand{Partitions: 6, PeakRate: 300, ConsumerRate: 100, Choice: plan.Salted}},
	"overflow": {hotKey, plan.Demand{Partitions: 6, PeakRate: 300, ConsumerRate: 100, Choice: plan.Overflow}},
	"overflow-later": {hotKey, plan.Demand{
		Partitions: 6, PeakRate: 200, ConsumerRate: 100, GrowthPerYear: 0.5, HorizonYears: 2, Choice: plan.Overflow,
	}},
	"isolated":   {hotKey, plan.Demand{Partitions: 4, PeakRate: 170, ConsumerRate: 100, Choice: plan.Isolated}},
	"contained":  {hotKey, plan.Demand{Partitions: 6, Consumers: 3, PeakRate: 300, ConsumerRate: 100, Choice: plan.Isolated}},
	"burst":      {minutes, plan.Demand{Partitions: 3, Consumers: 1, ConsumerRate: 15}},
	"tenants":    {tenantKeys, plan.Demand{Partitions: 4, PeakRate: 100, ConsumerRate: 80}},
	"quota":      {tenantKeys, plan.Demand{Partitions: 4, PeakRate: 300, ConsumerRate: 80, Choice: plan.Quota}},
	"per-tenant": {tenantKeys, plan.Demand{Partitions: 4, PeakRate: 100, ConsumerRate: 80, Choice: plan.PerTenant}},
	"live":       {liveTopic, plan.Demand{}},
	"invented":   {"keys=60,top-key=40%", plan.Demand{Partitions: 6, PeakRate: 300, ConsumerRate: 100, Choice: plan.Salted}},

	"new": {evenKeys, plan.Demand{PeakRate: 200, ConsumerRate: 100}},
	"new-later": {evenKeys, plan.Demand{
		PeakRate: 200, ConsumerRate: 100, GrowthPerYear: 0.4, HorizonYears: 2, OutageSeconds: 1800, DrainSeconds: 3600,
	}},
	"new-growing": {evenKeys, plan.Demand{PeakRate: 170, ConsumerRate: 100, GrowthPerYear: 0.5, HorizonYears: 2}},
	"new-threads": {"keys=200", plan.Demand{PeakRate: 400, ConsumerRate: 50, PerThread: true, Choice: plan.Threads}},
	"new-hot-key": {"keys=60,top-key=40%", plan.Demand{PeakRate: 300, ConsumerRate: 100}},
	"new-tenants": {"keys=60,tenants=5,top-tenant=50%", plan.Demand{PeakRate: 100, ConsumerRate: 80, Choice: plan.PerTenant}},
	"described":   {"keys=200", plan.Demand{PeakRate: 200, ConsumerRate: 100}},
}

// askCase returns the request of a case.
func askCase(t *testing.T, name string) *Request {
	t.Helper()
	c, found := cases[name]
	assert.Assert(t, found, name)
	o := ask(t, c.path, c.demand)
	if c.path == liveTopic {
		o.Observe.Offer(30*time.Second, setup.FromFlag) // on the demo's own clock
	}
	return o
}

var pages = map[string]*ReviewPage{}

// pageOf returns the plan of a case. The caller may change it.
func pageOf(t *testing.T, name string) *ReviewPage {
	t.Helper()
	if pages[name] == nil {
		o := askCase(t, name)
		o.Review = true
		pages[name] = o.ReviewPage(run(t, o).Plan, "v1")
	}
	page := *pages[name]
	page.File = copyOf(page.File)
	return &page
}

// copyOf copies the parts of a plan that the tests change.
func copyOf(original *File) *File {
	f := clone(original)
	f.Advice = clone(f.Advice)
	f.Findings = slices.Clone(f.Findings)
	f.Plans = cloneEach(f.Plans)
	for _, p := range f.Plans {
		p.Headroom = clone(p.Headroom)
		p.HotKeys = slices.Clone(p.HotKeys)
		p.Pools = slices.Clone(p.Pools)
	}
	f.Unfit = cloneEach(f.Unfit)
	f.Today = clone(f.Today)
	f.Count = clone(f.Count)
	f.Faster = clone(f.Faster)
	f.Binding = clone(f.Binding)
	f.Oversized = clone(f.Oversized)
	f.Window = clone(f.Window)
	f.Generated = clone(f.Generated)
	f.All = cloneEach(f.All)
	for _, g := range f.All {
		g.Group = clone(g.Group)
	}
	e := clone(f.Evidence)
	e.Hashing = clone(e.Hashing)
	if original.Evidence.Formula == original.Evidence.Hashing {
		e.Formula = e.Hashing
	}
	if e.Tenants = clone(e.Tenants); e.Tenants != nil {
		e.Tenants.ByUser = clone(e.Tenants.ByUser)
		e.Tenants.ByTenant = clone(e.Tenants.ByTenant)
		e.Tenants.Surge = clone(e.Tenants.Surge)
		e.Tenants.Surge.Quotas = clone(e.Tenants.Surge.Quotas)
		e.Tenants.Surge.Results = cloneEach(e.Tenants.Surge.Results)
	}
	f.Evidence = e
	return f
}

func clone[T any](p *T) *T {
	if p == nil {
		return nil
	}
	return new(*p)
}

func cloneEach[T any](list []*T) (copies []*T) {
	for _, p := range list {
		copies = append(copies, clone(p))
	}
	return copies
}

// checkScreen holds the screen to its width, and any table of options to its essential rows.
func checkScreen(t *testing.T, f *File) {
	t.Helper()
	text := cmdtest.Encode(t, document.Text, Screen(&PlanScreen{File: f}))
	for line := range strings.SplitSeq(text, "\n") {
		assert.Check(t, utf8.RuneCountInString(line) <= 100, line)
	}
	rows := options{f.view()}.rows()
	for _, essential := range []func(*plan.Proposal) bool{
		func(p *plan.Proposal) bool { return p.Choice == plan.Today },
		func(p *plan.Proposal) bool { return p == f.Plans[0] },
		func(p *plan.Proposal) bool { return p.Feasible && p.Remedy() == "" && p.Choice != plan.Quota },
	} {
		assert.Check(t, rows == nil || slices.ContainsFunc(rows, essential) == slices.ContainsFunc(f.view().sized(), essential), text)
	}
}

// An outline has a line for each sentence, row and part of a chart. Unlike wrapped text, it changes only where
// the content does. Each line starts with its place.
type outline []string

func outlineOf(t *testing.T, page *ReviewPage) (o outline) {
	checkScreen(t, page.File)
	o.addDocument("screen", Screen(&PlanScreen{File: page.File}))
	o.addDocument("review", Review(page))
	short := ShortReview(page)
	o.add("short review", "charts "+strings.Join(ui.FigureNames(short.AllCharts()), " "))
	return o
}

func (o *outline) add(place string, texts ...string) {
	for _, text := range words.NonEmpty(texts) {
		for sentence := range strings.SplitAfterSeq(text, ". ") {
			*o = append(*o, place+": "+strings.TrimSpace(sentence))
		}
	}
}

func (o *outline) addDocument(place string, d *document.Document) {
	if c := d.Decision; c != nil {
		o.add("status", string(c.Status), c.Problem)
		o.add("action", c.Action)
		o.add("caution", c.Caution)
	}
	if d.WhatIf != nil {
		o.add(place, "what if "+cmdtest.Dump(d.WhatIf))
	}
	o.add(place, d.Summary...)
	for _, f := range d.Facts {
		if place == "screen" || f.Label == "Tenants" || f.Label == "Details" || strings.HasPrefix(f.Label, "Why") { // TestReviewHasTheFactsOfTheScreen covers the others.
			o.add(f.Label, f.Text)
		}
	}
	for _, table := range d.Tables {
		o.addTable(place, table)
	}
	o.add(place, slices.Concat(d.Notes, d.Details, []string{d.Basis, d.Next})...)
	for _, c := range d.Caveats {
		o.add(place+" warning", c.Text)
	}
	// Other packages word the findings and the steps.
	var codes, actions []string
	for _, f := range d.Findings {
		if f.Code == "" { // A view has written it.
			o.add(place+" warning", f.Text)
		} else {
			codes = append(codes, string(f.Code))
		}
	}
	var settings []string
	for _, a := range d.Assumptions {
		if !a.Minor {
			settings = append(settings, string(a.Setting))
		}
	}
	o.add(place+" assumptions", strings.Join(settings, " "))
	for _, s := range d.Steps {
		actions = append(actions, s.Action)
	}
	o.add(place+" findings", strings.Join(codes, " "))
	o.add(place+" actions", strings.Join(actions, " "))
	for _, c := range d.Checks {
		o.add(place+" check", c.Message)
	}
	for _, c := range d.Charts {
		if c != nil {
			o.addChart(c)
		}
	}
	for _, s := range d.Sections {
		o.addDocument(strings.ToLower(s.Title), s)
	}
}

func (o *outline) addTable(place string, table *document.Table) {
	if table.Verbose { // Such a table has no decisions, so the transcripts are enough.
		o.add(place, fmt.Sprintf("a verbose table of %d rows", len(table.Rows)))
		return
	}
	for i, row := range table.Rows {
		var columns, cells []string
		for _, c := range row {
			if c.Value == nil {
				continue
			}
			text := c.String()
			if c.Tone != "" {
				text += " [" + string(c.Tone) + "]"
			}
			columns = append(columns, c.Column)
			cells = append(cells, text)
		}
		if i == 0 {
			o.add(place, strings.Join(columns, " | "))
		}
		o.add(place, strings.Join(cells, " | "))
	}
}

func (o *outline) addChart(c *document.Chart) {
	place := c.Name + " chart"
	o.add(place, c.Notes...)
	o.add(place, c.Title, c.Scope, c.Subtitle, fmt.Sprintf("%s by %s, limit %.3g", c.Y.Label, c.X.Label, c.Limit))
	for _, l := range c.Lines {
		o.add(place, words.Paragraph("line", l.Name, string(l.Tone), "to", cmdtest.Dump(l.Points[len(l.Points)-1])))
	}
	for _, panel := range c.LoadPanels {
		var bars []string
		for _, bar := range panel.Bars {
			bars = append(bars, fmt.Sprintf("%.3g", bar.Value))
		}
		o.add(place, fmt.Sprintf("%s (%s), by %s %s, %v", panel.Name, panel.Detail, panel.X, bars, panel.Figures))
	}
	for _, row := range cmp.Or(c.Table, new(document.BarTable)).Rows {
		o.add(place, cmdtest.Dump(row))
	}
	var marks []string
	for _, m := range slices.Concat(c.Marks, c.Cursors) {
		marks = append(marks, words.Paragraph(m.Name, fmt.Sprintf("(%.3g, %.3g)", m.X, m.Y), string(m.Tone)))
	}
	o.add(place, strings.Join(marks, "; "))
}

// minus returns the lines that the other outline does not have.
func (o outline) minus(other outline) (rest outline) {
	left := map[string]int{}
	for _, line := range other {
		left[line]++
	}
	for _, line := range o {
		if left[line]--; left[line] < 0 {
			rest = append(rest, line)
		}
	}
	return rest
}

// since returns the new lines, and the start of those that are gone or, if they are many, their number.
func (o outline) since(before outline) string {
	var b strings.Builder
	gone := before.minus(o)
	if len(gone) > 3 {
		gone = outline{fmt.Sprint(len(gone), " lines")}
	}
	for _, line := range gone {
		fmt.Fprintf(&b, "- %s\n", strings.TrimSpace(fmt.Sprintf("%.60s", line)))
	}
	for _, line := range o.minus(before) {
		fmt.Fprintf(&b, "+ %s\n", line)
	}
	return b.String()
}

// fourDecimals cuts off the digits that can depend on the processor.
func fourDecimals(text string) string {
	return regexp.MustCompile(`(\.\d{4})\d+`).ReplaceAllString(text, "$1")
}
