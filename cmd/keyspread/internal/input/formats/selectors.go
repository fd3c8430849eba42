package formats

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"maps"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
)

// This file gives a file the selectors of a topic, such as customer.id, header:tenant and key:/^([^:]+):/. Each selects a
// part of a cell. That part becomes a further column with the selector as its name, so the other code needs to know nothing
// about it.

// An extractor returns a part of a cell, or nil if the cell does not have it.
type extractor func(cell []byte) ([]byte, error)

// A cellPart is a column that is taken from another one.
type cellPart struct {
	name    string
	column  int
	extract extractor
}

// of returns the part of a cell, which has a role.
func (p cellPart) of(cell []byte, null bool, r role) ([]byte, *ReadError) {
	if null || len(cell) == 0 { // A tombstone has no fields.
		return nil, nil
	}
	text, err := p.extract(cell)
	if err != nil {
		return nil, &ReadError{
			Field: roleNames[r], Text: quote(cell), Problem: "not a JSON object, so it has no field " + quote(p.name),
			Fix: "export the field as a column of its own",
		}
	}
	return text, nil
}

// cutKeyPart splits a selector for a part of the key, such as key:region or order_id:/^(\d+)/, into the key's column and the
// extractor, which is nil for any other selector. Such a selector also works for formats without columns.
func cutKeyPart(selector string) (column string, _ extractor, _ error) {
	column, part, _ := strings.Cut(selector, ":")
	if part == "" || column != OwnKey && (part[0] != '/' || !strings.HasSuffix(part[1:], "/")) {
		return selector, nil, nil
	}
	s, err := serde.ParseField(OwnKey + ":" + part)
	return column, s.FromText, err
}

// cutKeyPart reduces the key to its column, and returns the part of it that is selected, or nil.
func (o *Options) cutKeyPart() (*cellPart, error) {
	t, err := ParseKey(o.Columns.Key)
	if t == nil || t.Field() == "" {
		return nil, err
	}
	column, extract, err := cutKeyPart(t.Field())
	if extract == nil {
		return nil, err
	}
	o.Columns.Key = column
	o.StalePartitions = o.StalePartitions || o.Columns.Partition == "" // The whole key has put the records there.
	return &cellPart{name: t.Field(), extract: extract}, err
}

// valueNames are the columns in which dumps of a topic have the value of a record.
var valueNames = []string{"value", "payload"}

// partsFor returns what a selector can mean in a table, the likeliest first.
func partsFor(selector string, header []string) (parts []cellPart) {
	add := func(column string, extract extractor) {
		if i := findColumn(header, column); i >= 0 {
			parts = append(parts, cellPart{selector, i, extract})
		}
	}
	if name, ok := strings.CutPrefix(selector, "header:"); ok {
		add("headers", func(cell []byte) ([]byte, error) { return lastHeader(cell, name) })
		return parts
	}
	if column, extract, err := cutKeyPart(selector); extract != nil && err == nil {
		add(column, extract)
		return parts
	}
	text, isValue := strings.CutPrefix(selector, "value:")
	path := strings.Split(text, ".")
	field := func(path []string) extractor {
		return func(cell []byte) ([]byte, error) { return serde.FieldText(cell, path) }
	}
	// Either the rows are the values, or they are whole records with the value in one column.
	add(text, func(cell []byte) ([]byte, error) { return cell, nil })
	for n := len(path) - 1; n > 0; n-- {
		add(strings.Join(path[:n], "."), field(path[n:]))
	}
	ofRows := len(parts)
	for _, name := range valueNames {
		add(name+"."+text, func(cell []byte) ([]byte, error) { return cell, nil })
		add(name, field(path))
	}
	if isValue {
		return slices.Concat(parts[ofRows:], parts[:ofRows])
	}
	return parts
}

// lastHeader returns a header from the JSON that kcat, rpk and Kafka UIs write: ["name","text"], [{"key":"name","value":"text"}]
// or {"name":"text"}.
func lastHeader(headers []byte, name string) (text []byte, err error) {
	var list []jsontext.Value
	if json.Unmarshal(headers, &list) != nil {
		return serde.FieldText(headers, []string{name})
	}
	for i := 0; i < len(list) && err == nil; i++ {
		key, value := list[i], []string{"value"}
		if key.Kind() == '{' {
			key, err = serde.FieldText(key, []string{"key"})
		} else if i++; i < len(list) {
			key, err = serde.FieldText(key, nil)
			value = nil
		}
		if string(key) == name {
			text, err = serde.FieldText(list[i], value)
		}
	}
	return text, err
}

// addParts gives a table a column for each selector of the user that names a part of a cell, and for each of the others.
// A selector that finds nothing in the first rows gets none, so that a typing error does not make every key null.
func (t *table) addParts(c Columns, others ...string) (parts []cellPart) {
	if len(t.rows) < 2 {
		return nil
	}
	var selectors []string
	for _, r := range c.roles() {
		selectors = append(selectors, *c.field(r))
	}
	if c.template != nil {
		selectors = append(selectors, c.template.Fields()...)
	}
	header := t.first()
	for _, selector := range slices.Concat(selectors, others) {
		if findColumn(t.first(), selector) >= 0 {
			continue
		}
		for _, part := range partsFor(selector, header) {
			if t.addPart(part, len(header)+len(parts)) {
				parts = append(parts, part)
				break
			}
		}
	}
	return parts
}

// addPart adds a column at a position, unless it would be empty.
func (t *table) addPart(p cellPart, at int) (added bool) {
	rows := [][]string{append(slices.Clip(t.first()), p.name)}
	for _, row := range t.rows[1:] {
		cells := make([]string, at+1)
		copy(cells[:at], row)
		text, _ := p.of([]byte(cells[p.column]), false, keyRole) // The reader reports a bad cell with its line.
		cells[at] = string(text)
		added = added || text != nil
		rows = append(rows, cells)
	}
	if added {
		t.rows = rows
	}
	return added
}

// nestedFields returns the text of the fields in the JSON objects that a row has as cells, by their selectors.
func nestedFields(header, row []string) map[string]string {
	const maxDepth = 4 // Each level parses its text again. The user can select deeper fields.
	fields := map[string]string{}
	var visit func(path string, value jsontext.Value, depth int)
	visit = func(path string, value jsontext.Value, depth int) {
		var members map[string]jsontext.Value
		if value.Kind() == '{' && depth < maxDepth && json.Unmarshal(value, &members) == nil {
			for name, member := range members {
				visit(path+"."+name, member, depth+1)
			}
		} else if text, _ := serde.FieldText(value, nil); depth > 0 {
			fields[path] = string(text)
		}
	}
	for i, cell := range row[:min(len(row), len(header))] {
		if strings.HasPrefix(cell, "{") {
			visit(header[i], jsontext.Value(cell), 0)
		}
	}
	return fields
}

// nestedTimes returns the selectors of the nested fields that look like times in the first row. A table with a column named
// time needs none.
func (t table) nestedTimes() []string {
	if len(t.rows) < 2 || (Columns{}).has(t.first(), timeRole) {
		return nil
	}
	fields := nestedFields(t.first(), t.rows[1])
	maps.DeleteFunc(fields, func(_, text string) bool { return !looksLikeTime(text) })
	return slices.Sorted(maps.Keys(fields))
}

// fieldNames returns the names of the members of an object, with the selectors of its nested fields in place of an inner object.
func fieldNames(members []jsonMember) (names []string) {
	for _, m := range members {
		name := string(m.name)
		text, _ := jsonText(m.value)
		nested := slices.Sorted(maps.Keys(nestedFields([]string{name}, []string{string(text)})))
		if len(nested) == 0 {
			nested = []string{name}
		}
		names = append(names, nested...)
	}
	return names
}

// partFor returns the part that a column of the extended table is, if any. The table itself has so many columns.
func partFor(parts []cellPart, column, width int) (_ cellPart, isPart bool) {
	if column < width {
		return cellPart{column: column}, false
	}
	return parts[column-width], true
}
