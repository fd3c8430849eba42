package formats

import (
	"cmp"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/traffic/keytemplate"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
)

// This file derives keys from a template, so that a user can try {merchant}:{order%8} without exporting the data again.
// A reader only supplies the text of the fields.

// OwnKey is the field of a template that stands for the key which an input has without any template.
const OwnKey = keyColumn

// ParseKey parses Columns.Key. The template is nil for the input's own key. The error is a [*keytemplate.SyntaxError].
func ParseKey(text string) (*keytemplate.Template, error) {
	t, err := keytemplate.Parse(cmp.Or(text, OwnKey))
	if err != nil || t.Field() == OwnKey {
		return nil, err
	}
	return t, nil
}

// columnsFor returns the columns that the reader of a file must find for the result of ParseKey.
func (o Options) columnsFor(t *keytemplate.Template) Columns {
	c := o.Columns
	switch {
	case t == nil || every(t.Fields(), func(name string) bool { return name == OwnKey }):
		c.Key = ""
	case t.Field() != "", len(t.Fields()) == 1 && o.Format == ConsoleConsumer: // That format can select only one field.
		c.Key = t.Fields()[0]
	default:
		c.template = t
	}
	return c
}

// keyFields returns the names of the selected columns that the key needs.
func (c Columns) keyFields() []string {
	if c.template == nil || c.Key == "" {
		return []string{c.Key}
	}
	return c.template.Fields()
}

// keyParts returns the positions of the fields of a template. It returns nil if the key is one column, whose name may
// contain a plus sign, or if a field is not in the header.
func (c Columns) keyParts(header []string) (parts []int) {
	if c.template == nil || c.Key == "" || findColumn(header, c.Key) >= 0 {
		return nil
	}
	for _, name := range c.keyFields() {
		parts = append(parts, findColumn(header, name))
	}
	if slices.Contains(parts, -1) {
		return nil
	}
	return parts
}

// missingPart returns the first field of the key that is not in the header, or else the whole key.
func (c Columns) missingPart(header []string) string {
	for _, name := range c.keyFields() {
		if findColumn(header, name) < 0 {
			return name
		}
	}
	return c.Key
}

// A derivedKey is the state of a key that is not simply a column.
type derivedKey struct {
	*keytemplate.Template
	timeField int // the index of the field that is also the time, or -1

	// labels counts a table of counts by what its rows list. The derived keys cannot show whether the table is complete
	// or has a total, because a template divides and merges the rows.
	labels    *traffic.Counter
	onlyJoins bool // the keys are the labels, as for a+b, so those need no second count
	untimed   int  // rows
	differs   bool // a record of a topic has another key than the template builds
	buffer    []byte
}

// keyValues holds what the key of one row is built from.
type keyValues struct {
	keytemplate.Record
	id uint64 // of a record in a topic, where the order of reading varies; 0 in a file
}

// fieldsOf returns the place for the n fields of a row's key. A reader reads each field as if it were the whole key.
func (b *batch) fieldsOf(row, n int) [][]byte {
	end := (row + 1) * n
	for len(b.fields) < end {
		b.fields = append(b.fields, nil)
	}
	return b.fields[end-n : end]
}

// isDerived reports whether the key of a row comes from a template. A row for the unlisted keys keeps its label.
func (r *row) isDerived() bool { return r.values != nil && !r.isRest }

// namedBucket returns the period that a field of the key is named after, or 0. An export can have the hour as a number,
// or beside the exact time, and the key then still changes every hour. A day is left out, because a key such as hotel+day is
// often about another day than that of the record.
func (d *derivedKey) namedBucket() time.Duration {
	for _, field := range d.Fields() {
		switch {
		case !d.Contains(field):
		case hasWord(field, []string{"minute"}):
			return time.Minute
		case hasWord(field, []string{"hour"}):
			return time.Hour
		}
	}
	return 0
}

func savedBucket(sources []profile.Source) (longest time.Duration) {
	for _, s := range sources {
		longest = max(longest, time.Duration(s.KeyBucketMillis)*time.Millisecond)
	}
	return longest
}
