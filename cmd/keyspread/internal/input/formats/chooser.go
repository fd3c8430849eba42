package formats

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/traffic/keytemplate"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// This file gives the columns of a table their roles, from the user's flags and the first rows.

// A columnChooser decides what each column is. It sets up the keys and the times accordingly, before the first row.
type columnChooser struct {
	given  *Options
	log    *remarks
	origin *origin
	keys   *keyBuilder
	times  *timeKeeper

	forSamples bool // the caller wants only keys and partitions; see [Samples]

	selected     Columns // the user's, and those that were inferred
	reading      reading
	fieldNames   []string // the header, if there is one
	mayHaveCount bool     // the input has ignored columns and no count column

	weigher   *weigher  // nil unless a measure is read
	durations bool      // the count is a duration
	measures  []measure // those that are not read
}

// derive makes a template the key. It must be called before the first row.
func (cc *columnChooser) derive(t *keytemplate.Template) {
	cc.keys.derived = &derivedKey{Template: t, timeField: -1, labels: traffic.NewCounter()}
	joined, err := keytemplate.Parse(strings.Join(t.Fields(), "+"))
	cc.keys.derived.onlyJoins = err == nil && t.Equal(joined)
	if t.Bucket() > 0 || cc.keys.derived.namedBucket() > 0 {
		cc.times.keepAll()
	}
}

// ignoreStalePartitions leaves out the partition column if another key is selected, because it describes the real key.
// The column stays if the user selects it too, or asks which client wrote the records.
func (cc *columnChooser) ignoreStalePartitions(header []string) {
	// For example, --key region asks what would happen with another key. No client explains today's partitions from
	// that key, so the column would cause a false blocker about a custom partitioner.
	c := &cc.selected
	replacesKey := c.Key != "" && columnName(c.Key) != keyColumn && findColumn(header, keyColumn) >= 0
	if c.has(header, partitionRole) && c.Partition == "" && !cc.forSamples && (replacesKey || c.keyParts(header) != nil) {
		c.Partition = noColumn
	}
}

// settleKey decides what the key means for a table with a header.
func (cc *columnChooser) settleKey(t table) {
	c, header := &cc.selected, t.first()
	c.sample = &t
	cc.times.dates.guessOrder(t)
	column := findColumn(header, c.Key)
	switch {
	case c.template != nil && column >= 0: // A column is named a+b.
		c.template, cc.keys.derived = nil, nil
	case cc.keys.derived != nil && len(cc.keys.derived.Fields()) == 0 && len(t.rows) > 1 && t.hasHeader() && t.findKey(*c) < 0:
		c.Key = c.likely(header, keyRole) // Every reader needs a key column, although {random%16} ignores its text.
	case cc.keys.derived == nil && c.Key != "" && column >= 0 && t.hasClearTimes(column):
		// As the field of a template, the column can be the time as well.
		if whole, err := keytemplate.Parse("{" + c.Key + "}"); err == nil {
			c.Key, c.template = whole.String(), whole
			cc.derive(whole)
		}
	}
}

// infer completes the columns from the first rows of a table, which start with its header.
func (cc *columnChooser) infer(t table) {
	if cc.forSamples { // The partition of a key does not depend on its count.
		return
	}
	t.compared = cc.given.Compared
	cc.durations = cc.selectMeasure(t)
	cc.reading = t.read(cc.selected)
	cc.selected = cc.reading.Columns
	cc.fieldNames = t.first()
	if cc.weigher != nil {
		cc.reading.amounts = &cc.weigher.measure
	}
	if cc.given.Columns.Count != "" { // The user has selected durations, and need not hear which column they are weighed against.
		cc.reading.inferred = slices.DeleteFunc(cc.reading.inferred, func(r role) bool { return r == countRole })
	}
	// Rates and shares give the proportions of the keys, but the number of records is made up; see scaleFor.
	if cc.reading.scale > 0 {
		cc.selected.Bytes = noColumn // Without a number of records, their size is unknown.
		cc.log.warn(finding.Finding{Code: finding.RelativeWeights, Severity: finding.Note})
	}
	cc.measures = cc.unusedMeasures(t)
	cc.inferTime(t)
	cc.findTimeField(t.first())
	cc.reading.summed = cc.selected.countParts(t.first()) != nil
	if count := findName(t.first(), cc.selected.Count); count >= 0 && cc.selected.Count != "" {
		cc.reading.countSelector = cc.origin.selectorOf(t.first(), count)
	}
	cc.keys.sums.hasTimes = cc.selected.has(t.first(), timeRole) || cc.selected.Time != ""
}

// findTimeField notes whether the key contains the time column.
func (cc *columnChooser) findTimeField(header []string) {
	c := cc.selected
	for i, column := range c.keyParts(header) {
		if r, rank := c.role(header[column]); r == timeRole && rank == c.timeRank(header) && c.template.Contains(c.keyFields()[i]) {
			cc.keys.derived.timeField = i
			cc.times.keepAll()
		}
	}
}

// describe lists the used and ignored columns.
func (cc *columnChooser) describe(index columnIndex, header []string) string {
	if cc.reading.doubted {
		index[countRole] = -1
	}
	var names []string
	for _, r := range roleOrder {
		name := roleNames[r]
		if given := *cc.selected.field(r); given != "" && columnName(given) != name {
			name = quote(given) + " as " + name
		}
		if index[r] >= 0 {
			names = append(names, name)
		}
	}
	text := strings.Join(names, ", ")
	counted := index[countRole] >= 0
	if !counted {
		text += " (each row counts 1)"
	}
	var unused []string
	parts := cc.selected.keyParts(header)
	if counted {
		parts = append(parts, cc.selected.countParts(header)...)
	}
	for i, name := range header {
		if slices.Contains(index[:], i) || slices.Contains(parts, i) {
			continue
		}
		if s := cc.reading.shares; s.perRecord > 0 && s.name == name {
			text += ", " + quote(name) + " as share"
			continue
		}
		if r, rank := cc.selected.role(name); r == timeRole && rank == 0 {
			continue // Many commands ignore times, so do not report the column.
		}
		unused = append(unused, name)
		// The ignored column may be a count that was not recognised; see doubter.finish.
		cc.mayHaveCount = !counted && cc.selected.Count != noColumn
	}
	if len(unused) > 0 {
		text += "; not used: " + quoteList(unused, 8)
	}
	return text
}

// reportFormat tells the user what was guessed: the role of a column, or the meaning of fields that have no names.
func (cc *columnChooser) reportFormat() {
	for _, r := range cc.reading.inferred {
		flag := "--columns " + roleNames[r] + "=NAME"
		if r == keyRole {
			flag = "--key"
		}
		cc.log.note(fmt.Sprintf("%s: using the column %s as the %s; select another with %s",
			cc.log.name, quote(*cc.reading.field(r)), roleNames[r], flag))
	}
	byPosition := []Format{Keys, CSV, TSV, Uniq, KcatPK, KcatPOKS, ConsoleConsumer, GetOffsets}
	switch {
	case cc.origin.reason == "" || cc.origin.header || !slices.Contains(byPosition, cc.origin.format):
	case cc.origin.guessed:
		cc.log.note(fmt.Sprintf("%s: %s, assuming %s; select another format with --input-format", cc.log.name, cc.origin.reason, cc.origin.layout))
	default:
		cc.log.note(fmt.Sprintf("%s: assuming %s; if that is wrong, add a header", cc.log.name, cc.origin.layout))
	}
}

// keyedBy returns [Input.KeyedBy] after reading. The argument is Columns.Key before any column was inferred.
func (cc *columnChooser) keyedBy(stated string, facts *topicFacts) string {
	name := cc.selected.Key
	if cc.given.Redacted {
		name = stated
	}
	couldBeKey := func(column string) bool {
		r, _ := cc.selected.role(column)
		return r == unused || r == tenantRole
	}
	switch {
	case cc.keys.part != nil:
		return cc.keys.part.name
	case cc.keys.derived != nil:
		return cmp.Or(cc.keys.derived.Field(), cc.keys.derived.String())
	case facts.scan != nil:
		return facts.scan.KeyField
	case facts.sources != nil && !cc.given.Redacted:
		var saved []string
		for _, source := range facts.sources {
			saved = append(saved, source.KeyedBy)
		}
		slices.Sort(saved)
		return strings.Join(words.NonEmpty(slices.Compact(saved)), " or ")
	case columnNumber(name) > 0:
		return "column " + name
	case cc.selected.Key == "" && findName(cc.fieldNames, keyColumn) >= 0 && slices.ContainsFunc(cc.fieldNames, couldBeKey):
		return "column " + keyColumn
	}
	return name
}
