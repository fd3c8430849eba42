package browser

import (
	"regexp"
	"strings"

	"github.com/chromedp/chromedp"
	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"
)

// checkDecision requires that the first screen is enough to decide, and that the page is short.
func (b tab) checkDecision(status string) {
	assert.Check(b, is.Equal(value[string](b, `all(".status")[0].textContent`), status))
	const screen, table = 800, 340 // A table of seven rows, with its title and its key, must fit below the decision.
	bottom := func(selector string) float64 {
		return value[float64](b, `Math.max(0, ...visible(%q).map(e => e.getBoundingClientRect().bottom))`, selector)
	}
	assert.Check(b, bottom(".decision") <= screen-table, "the decision ends at %.0f px", bottom(".decision"))
	assert.Check(b, bottom(".decision + .table, .decision + .table + .legend") <= screen)
	b.do(chromedp.EmulateViewport(phone, screen))
	assert.Check(b, bottom(".decision") <= screen, "on a phone, the decision ends at %.0f px", bottom(".decision"))
	b.do(chromedp.EmulateViewport(1280, 900))
	if action := value[string](b, `all(".decision .answer")[0].textContent`); strings.HasPrefix(action, "Create") || strings.HasPrefix(action, "Use") {
		assert.Check(b, is.Regexp(`Why`, value[string](b, `all(".decision dt").map(dt => dt.textContent).join()`)))
	}
	assert.Check(b, is.Equal(value[string](b, `all("figure")[0].dataset.name`), "load"))
	assert.Check(b, is.Regexp("^Options,.*Evidence,.*Assumptions(,Steps)?$", value[string](b, `all("h2").map(h => h.textContent).join()`)))
	assert.Check(b, is.Equal(value[int](b, `visible(".table").filter(e => e.scrollWidth > e.clientWidth).length`), 0))
	pdf := result(b, chromedp.PrintToPDF(chromedp.PDFPaper(chromedp.PaperA4)))
	sheets := len(regexp.MustCompile(`/Type /Page\b`).FindAll(pdf, -1))
	const mostSheets = 8 // A sheet has room for two charts, and the longest of these reviews has nine beside its text.
	assert.Check(b, sheets >= 1 && sheets <= mostSheets, "the page prints on %d sheets", sheets)
}

// checkEqualFigures requires that every chart and table names its date and its group, and that the decision and the charts have
// the loads of the table of options.
func (b tab) checkEqualFigures() {
	const scope = `(?i)\b(today|in 2 years|at any date)\b.*\. Group( \S+)?: `
	charts := value[map[string]string](b, `Object.fromEntries(visible("figure svg").map(svg => [svg.closest("figure").dataset.name,
		[...svg.querySelectorAll(".scope text")].map(text => text.textContent).join(" ")]))`)
	for name, text := range charts {
		assert.Check(b, is.Regexp(scope, text), name)
	}
	for _, caption := range value[[]string](b, `all("section table").filter(t => !t.rows[0].textContent.includes("assuming"))
		.map(t => t.caption?.textContent ?? t.rows[0].textContent)`) {
		assert.Check(b, is.Regexp(scope, caption))
	}

	type option struct {
		Load, Today, Group string
		Chosen             bool
	}
	options := value[[]option](b, `[...all(".what-if + .table tbody")[0].rows].map(({cells: [, verdict, load, group]}) => ({
		Load: load.firstChild.textContent, Today: load.querySelector("small")?.textContent.split(" ")[0] ?? "",
		Group: group.firstChild.textContent + " consumers", Chosen: verdict.dataset.tone == "recommended"}))`)
	texts := func(chart, selector string) []string {
		return value[[]string](b, `all("[data-name=%s] .wide %s").map(e => e.textContent)`, chart, selector)
	}
	decision, isNew := value[string](b, `all(".decision")[0].innerText`), strings.HasSuffix(value[string](b, `document.title`), "a new topic")
	for i, o := range options {
		if charts["strategies"] != "" {
			assert.Check(b, is.Contains(texts("strategies", "text"), o.Load))
		}
		if !o.Chosen && (i > 0 || isNew) { // Only today's topic and the plan are everywhere.
			continue
		}
		assert.Check(b, is.Contains(decision, "the busiest of "+o.Group))
		for _, load := range strings.Fields(o.Load + " " + o.Today) {
			assert.Check(b, is.Contains(decision, " "+load))
			assert.Check(b, is.Contains(strings.Join(texts("load", ".reviewed text"), "|"), "|"+load+", "))
		}
		if o.Chosen {
			assert.Check(b, is.Contains(strings.Join(texts("partitions", ".value"), "\n"), " "+o.Load+" at "))
		}
		if o.Chosen && o.Today != "" {
			assert.Check(b, is.Regexp(`the plan's .* `+o.Load+` at months from now 24`, strings.Join(texts("growth", ".value"), "\n")))
		}
	}
}

// checkOtherRate requires that each figure follows another rate, or says which rate it is for.
func (b tab) checkOtherRate() {
	assert.Check(b, is.Regexp("^Peak rate.*,Throughput of one ", value[string](b, `all("input").map(i => i.labels[0].innerText).join()`)))
	b.openDetails()
	b.typeInto(0, "8k")
	assert.Check(b, is.Contains(value[string](b, `all(".what-if + .table caption")[0].textContent`), "a peak of 8,000 records/s"))
	stale := value[[]string](b, `const says = e => /^Still for [\d,]+ records/.test(e.closest("[data-stale]")?.dataset.stale) ||
			/[ (]at [\d,]+\/s/.test(e.textContent) || e.matches("p + p") && says(e.previousElementSibling);
		const follows = e => e.closest(".what-if, .legend, .basis, [data-rescale]:not([data-tone=stale]), figure:has(.bars)");
		visible("p, dd, li, td, figure").filter(e => /\d%%/.test(e.textContent) && !follows(e) && !says(e))
			.filter(e => !e.matches(".what-if + .table td") || e.closest("table").rows[0].cells[e.cellIndex].textContent != "Churn")
			.map(e => e.textContent.slice(0, 100))`)
	assert.Check(b, is.DeepEqual(stale, []string{}))
	b.do(chromedp.EmulateViewport(phone, 900))
	assert.Check(b, is.DeepEqual(append(b.cutOff(), b.scrolling()...), []string{}))
}
