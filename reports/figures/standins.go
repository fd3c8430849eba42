package figures

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"
	"unicode/utf8"

	"github.com/keyspread/keyspread/reports/document"
)

// StandIns gives short labels, such as [A] and [B], to the names that a PNG or a PDF cannot show. Their font has Latin,
// Greek and Cyrillic letters, because one for all scripts would be a very large dependency. The rest of a name stays, so
// the key 東京-7 becomes [A]-7.
//
// A name has the same label in every chart that one StandIns draws. Show [StandIns.Legend] to the readers of those charts.
type StandIns struct {
	place string

	mu    sync.Mutex
	names []string // in the order of their labels
}

// NewStandIns labels the names of some charts, in the order in which the charts show them. A chart with a label gets a note
// that refers its reader to the place of the legend, such as "index.html".
func NewStandIns(place string, charts ...*document.Chart) *StandIns {
	s := &StandIns{place: place}
	for _, chart := range charts {
		_, _, _ = s.record(chart) // Whoever draws the chart gets the error.
	}
	return s
}

// alone returns the stand-ins for charts that come without a legend.
func alone() *StandIns { return NewStandIns("the SVG of this chart") }

// Legend returns each label with the text that it stands for. It is empty if the font can show everything.
func (s *StandIns) Legend() (terms []document.Term) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, name := range s.names {
		terms = append(terms, document.Term{Name: standIn(i), Meaning: name})
	}
	return terms
}

// standIn counts from [A] to [Z], and goes on with [A2].
func standIn(i int) string {
	const letters = 26
	round := ""
	if i >= letters {
		round = strconv.Itoa(1 + i/letters)
	}
	return fmt.Sprintf("[%c%s]", 'A'+i%letters, round)
}

func (s *StandIns) label(name string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !slices.Contains(s.names, name) {
		s.names = append(s.names, name)
	}
	return standIn(slices.Index(s.names, name))
}

// replace puts labels into a text that is not yet escaped, and also returns those labels.
func (s *StandIns) replace(text string) (_ string, labels []string) {
	var b strings.Builder
	for start := nameStart(text); start >= 0; start = nameStart(text) {
		end := start + nameLength(text[start:])
		label := s.label(text[start:end])
		b.WriteString(text[:start] + label)
		text, labels = text[end:], append(labels, label)
	}
	return b.String() + text, labels
}

// nameStart returns the index of the first character that needs a label, or -1. An invisible character needs none, because
// it is written as an escape in every format. An accent or the selector of an emoji takes its base character along.
func nameStart(text string) int {
	start := strings.IndexFunc(text, func(r rune) bool {
		return missing(r) && r != utf8.RuneError && (unicode.IsMark(r) || document.EscapeText(string(r)) == string(r))
	})
	if start <= 0 {
		return start
	}
	base, size := utf8.DecodeLastRuneInString(text[:start])
	if r, _ := utf8.DecodeRuneInString(text[start:]); unicode.IsMark(r) && base != ' ' {
		return start - size
	}
	return start
}

// nameLength measures the name at the start of a text, up to its last character that the font lacks. A name goes on within a
// word, and across a single space, but not across the comma or the "and" of a list.
func nameLength(text string) int {
	rest := strings.TrimLeftFunc(text, drawable) // the base of an accent
	for {
		rest = strings.TrimLeftFunc(rest, missing)
		gap := strings.IndexFunc(rest, missing)
		if gap < 0 || rest[:gap] != " " && strings.Contains(rest[:gap], " ") {
			return len(text) - len(rest)
		}
		rest = rest[gap:]
	}
}

// note explains the labels of one chart, which may repeat.
func (s *StandIns) note(labels []string) string {
	if len(slices.Compact(slices.Clone(labels))) == 1 {
		return fmt.Sprintf("%s stands for a name that this font cannot show. That name is in %s.", labels[0], s.place)
	}
	return fmt.Sprintf("Labels such as %s stand for names that this font cannot show. Those names are in %s.", labels[0], s.place)
}
