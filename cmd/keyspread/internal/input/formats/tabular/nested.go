package tabular

import (
	"encoding/json/v2"
	"maps"
	"slices"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/celltext"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/remarks"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// This file finds counts inside the members of JSON rows, as in {"key": "acme", "stats": {"count": 900}}.
// Without them, every key would have one record, or a steady rate.

// NestedCounts returns an error if an unused member of the first row seems to hold the counts of its key.
// Rows with a time, and the member that is the value, are not examined: they are records, whose contents can have any form.
func (t Table) NestedCounts(c Columns) *remarks.Error {
	header := t.First()
	if len(t.Rows) < 2 || c.Has(header, TimeRole) || c.Time != "" && c.Time != NoColumn || c.Count == NoColumn {
		return nil
	}
	key := c.Find(header, KeyRole)
	hasRowPerKey := key >= 0 && celltext.Distinct(t.values(key)) == len(t.values(key))
	hasCount := c.Count != "" || c.Has(header, CountRole)
	seeksCount := hasRowPerKey && !hasCount
	for i, name := range header[:min(len(header), len(t.Rows[1]))] {
		var content any
		if c.HasRole(header, i) || FindName(valueNames, name) >= 0 || json.Unmarshal([]byte(t.Rows[1][i]), &content) != nil {
			continue
		}
		object, _ := content.(map[string]any)
		list, isList := content.([]any)
		names := slices.Sorted(maps.Keys(object))
		count := slices.IndexFunc(names, func(inner string) bool { return MeaningOf(inner) == recordCount && isNumber(object[inner]) })
		readErr := &remarks.Error{Line: 1, Problem: "the member " + remarks.Quote(name) + " seems to hold the counts of the key"}
		hasPeriods := len(names) > 1 && celltext.Every(names, namesTime) && isNumber(object[names[0]]) ||
			len(list) > 1 && isNumber(list[0]) && hasRowPerKey && (MeaningOf(name) == recordCount || HasWord(name, periodWords))
		switch {
		case hasPeriods && hasCount && c.Time == "":
			readErr.Fix = KeyForms + "; to leave the member out, add --columns time=-"
		case hasPeriods && !hasCount, seeksCount && isList && MeaningOf(name) == recordCount:
			readErr.Fix = KeyForms + "; if each row is one record, add --columns count=-"
		case seeksCount && count >= 0:
			readErr.Fix = "add --columns " + words.ShellQuote("count="+remarks.Escaped(name+"."+names[count])) + ", or count=- if each row is one record"
		default:
			continue
		}
		return readErr
	}
	return nil
}

func isNumber(value any) bool {
	_, is := value.(float64)
	return is
}
