package figures

import (
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/reports/document"
)

func TestOnlyWhatTheFontLacksGetsALabel(t *testing.T) {
	for text, want := range map[string][]string{
		"○ 80%":                  {"○ 80%"},
		"ключ-Ωmega-é":           {"ключ-Ωmega-é"},
		"key 東京都-7 needs 90%":    {"key [A]-7 needs 90%", "東京都"},
		"北京, 上海 and 北京":          {"[A], [B] and [A]", "北京", "上海"},
		`key "서울 강남"`:            {`key "[A]"`, "서울 강남"},
		"عميل-رقم-12":            {"[A]-12", "عميل-رقم"},
		"לקוח":                   {"[A]", "לקוח"},
		"👩\u200d👧-x":             {"[A]-x", "👩\u200d👧"},
		"I ♥\ufe0f you":          {"I [A] you", "♥\ufe0f"},
		"a\u2066b\xff":           {"a\u2066b\xff"},
		"東京.csv: 9 keys of ร้าน": {"[A].csv: 9 keys of [B]", "東京", "ร้าน"},
	} {
		s := alone()
		replaced, _ := s.replace(text)
		got := []string{replaced}
		for _, term := range s.Legend() {
			got = append(got, term.Meaning)
		}
		assert.Check(t, is.DeepEqual(got, want))
	}
	assert.DeepEqual(t, []string{standIn(25), standIn(26), standIn(53)}, []string{"[Z]", "[A2]", "[B3]"})
}

func TestANameHasOneLabelInAllCharts(t *testing.T) {
	tokyo, osaka := keysChart(1, 1, "東京-"), keysChart(2, 1, "大阪-")
	osaka.Table.Rows[1].Name = "東京-0"
	s := NewStandIns("index.html", tokyo, osaka)
	assert.DeepEqual(t, s.Legend(), []document.Term{{Name: "[A]", Meaning: "東京"}, {Name: "[B]", Meaning: "大阪"}})

	recorded, _, err := s.record(osaka)
	assert.NilError(t, err)
	texts := textsOf(recorded)
	assert.Check(t, is.Len(drawing{texts: texts}.find("[B]-0"), 1))
	assert.Check(t, is.Len(drawing{texts: texts}.find("[A]-0"), 1))
	assert.Check(t, !slices.ContainsFunc(texts, func(p placedText) bool {
		return strings.ContainsFunc(p.text, missing) || strings.Contains(p.text, `\u`)
	}))
	assert.Check(t, is.Contains(texts[len(texts)-1].text, "Those names are in index.html."))
}

func TestAnSVGShowsEveryName(t *testing.T) {
	c := keysChart(1, 1, "ключ-東京都の顧客-🔥-")
	assert.Check(t, is.Len(drawingOf(t, c, slideWidth).find("ключ-東京都の顧客-🔥-0"), 1))
}
