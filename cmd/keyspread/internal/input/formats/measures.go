package formats

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
)

// This file recognises and reads a measure: a column of sizes or durations, such as total_bytes or avg_ms. A key with few
// records can be the hottest by such a column. measurereadings.go asks whether an unused measure changes the answer.

// A measure describes such a column.
type measure struct {
	name     string
	selector string  // for --columns
	instead  string  // the value of --columns that rules the column out
	role     role    // in which the user selects the column: bytesRole for sizes, and countRole for durations
	unit     float64 // what the number 1 stands for: so many bytes, or always 1 for a duration
	means    bool    // each row has the mean of its records, and not their total
}

// Apart from camelHump, these match the result of spaced.
var (
	camelHump    = regexp.MustCompile(`(\p{Ll})(\p{Lu})`)
	perTime      = regexp.MustCompile(` per (s|sec|second|min|minute|hour|day)\b`)
	sizeUnit     = regexp.MustCompile(`\b[kmg]i?b\b|(kilo|mega|giga)?byte`)
	sizeName     = regexp.MustCompile(`size|length|\blen\b`)
	durationName = regexp.MustCompile(`duration|latenc|elapsed|seconds|minutes|time\b|` +
		`\b(ms|us|ns|secs?|msecs?|millis|micros|nanos|took|total cpu)\b| s$`)
	countedName = regexp.MustCompile(`\b(count|cnt|num|` + countedNouns + `s)$`) // as in handler_seconds_count
	meanName    = regexp.MustCompile(`\b(avg|average|mean|median|p50|per)`)
	totalName   = regexp.MustCompile(`\b(total|sum)`)
	// An extreme, a setting, a wait and the size of a page or a team say nothing about a consumer's work. A longer list
	// would risk missing a real measure, whereas a name that is missing here costs at most a question.
	noWorkName = regexp.MustCompile(`^min |\b(id|max|slowest|p[6-9]\d+|\d+th|ago|std\w*|ttl|timeout|limit|quota|retention|` +
		`interval|window|age|lag|delay|since|at|ts|uptime|lifetime|price|amount|sales|revenue|usd|storage|disk|memory|` +
		`(page|batch|team|company|fleet|sample|party|basket|cart|order|lot|screen) size)\b`)
)

// interval matches a duration as PostgreSQL and pandas write it, such as 1 day 02:03:04.5.
var interval = regexp.MustCompile(`^((\d+) days? )?(\d+):(\d\d):([\d.]+)$`)

var sizeUnits = map[string]float64{
	"kb": 1e3, "mb": 1e6, "gb": 1e9, "kib": 1 << 10, "mib": 1 << 20, "gib": 1 << 30, "kilobyte": 1e3, "megabyte": 1e6, "gigabyte": 1e9,
}

// spaced turns a name such as avgBytesPerSec into "avg bytes".
func spaced(name string) string {
	name = camelHump.ReplaceAllString(strings.ReplaceAll(name, "/", " per "), "$1 $2")
	parts := strings.FieldsFunc(strings.ToLower(name), func(c rune) bool { return (c < 'a' || c > 'z') && (c < '0' || c > '9') })
	return perTime.ReplaceAllString(strings.Join(parts, " "), "")
}

// measureNamed returns what the name of a column says. The role is unused if the name is not that of a measure.
func measureNamed(name string) measure {
	m, text := measure{name: name, unit: 1}, spaced(name)
	switch unit := sizeUnit.FindString(text); {
	case meaningOf(name) >= proportion || noWorkName.MatchString(text):
	case unit != "":
		m.role = bytesRole
		m.unit = cmp.Or(sizeUnits[unit], 1)
	case durationName.MatchString(text) && !countedName.MatchString(text): // This comes first because of session_length_ms.
		m.role = countRole
	case sizeName.MatchString(text):
		m.role = bytesRole
	}
	return m
}

// parse reads a cell such as 1500, 1,500, 0.25, 350ms, 00:00:01.5 or 1.2 MB.
func (m *measure) parse(cell string) (amount float64, ok bool) {
	x, err := strconv.ParseFloat(cell, 64)
	if err == nil {
		return x * m.unit, x >= 0 && x*m.unit < math.MaxInt64 // The comparisons also reject NaN.
	}
	if n, err := units.ParseSize(cell); err == nil && m.role == bytesRole { // This comes first, because 512B is not 512 billion.
		return float64(n), true
	}
	withUnits := interval.ReplaceAllString(cell, "0${2}d${3}h${4}m${5}s")
	if d, err := units.ParseDuration(strings.ReplaceAll(withUnits, " ", "")); err == nil && m.role == countRole {
		return d.Seconds(), true
	}
	x, _, ok = parseWeight(cell)
	return x * m.unit, ok
}

// isMissingAmount matches the ways in which logs and exports say that a size or a duration is unknown.
func isMissingAmount(cell string) bool { return isEmptyCell(cell) || cell == "-1" || cell == "N/A" }

// measureIn reports whether both the name and the values of a column are those of a measure.
func (t table) measureIn(column int) (m measure, ok bool) {
	m = measureNamed(t.first()[column])
	isAmount := func(cell string) bool {
		_, ok := m.parse(cell)
		return ok || isMissingAmount(cell)
	}
	isMoment := m.role == countRole && t.hasTimes(column)
	isPositive := func(cell string) bool {
		amount, ok := m.parse(cell)
		return ok && amount > 0
	}
	return m, m.role != unused && !isMoment && t.mostCells(column, isAmount) && slices.ContainsFunc(t.values(column), isPositive)
}

// looksLikeMeans reports whether the values of a measure are those of means. Totals grow with the counts, and means do not.
func (t table) looksLikeMeans(m measure, column, count int) bool {
	var asRead, perRecord []float64
	for _, row := range t.rows[1:] {
		x, _ := m.parse(row[min(column, len(row)-1)])
		if records, _, _ := parseWeight(row[min(count, len(row)-1)]); x > 0 && records > 0 {
			asRead = append(asRead, math.Log(x))
			perRecord = append(perRecord, math.Log(x/records))
		}
	}
	return deviation(asRead) < deviation(perRecord)
}

// deviation returns the total distance of the values from their median. Unlike a variance, it is hardly moved by the one
// costly key that is being looked for.
func deviation(values []float64) (sum float64) {
	slices.Sort(values)
	for _, x := range values {
		sum += math.Abs(x - values[len(values)/2])
	}
	return sum
}

// unusedMeasures returns the measures that no flag has selected or ruled out. The other columns must have their roles.
func (cc *columnChooser) unusedMeasures(t table) []measure {
	var totals, means []measure // The totals come first, because the user can select those as they are.
	header, stated := t.first(), cc.given.Columns
	count := cc.selected.find(header, countRole)
	counted := count >= 0 && !cc.reading.doubted
	for i := range header {
		if cc.selected.hasRole(header, i) || t.isKeyField(cc.selected, i) || slices.Contains(cc.selected.countParts(header), i) {
			continue
		}
		m, ok := t.measureIn(i)
		isSettled := *stated.field(cmp.Or(m.role, countRole)) != "" || m.role == bytesRole && cc.selected.has(header, bytesRole)
		// In a trace, a column such as event_time can have the seconds since the start.
		if !ok || isSettled || !counted && m.role == countRole && t.mayBeTime(i) {
			continue
		}
		m.selector = cc.origin.selectorOf(header, i)
		m.instead = noColumn
		if counted && m.role == countRole {
			m.instead = cc.origin.selectorOf(header, count)
		}
		text := spaced(m.name) // A name such as size or latency can stand for totals or for means.
		m.means = counted && (meanName.MatchString(text) || !totalName.MatchString(text) && t.looksLikeMeans(m, i, count))
		if m.means {
			means = append(means, m)
		} else {
			totals = append(totals, m)
		}
	}
	return append(totals, means...)
}

// A weigher turns the amounts of the measure that is being read into the bytes or the records of each row.
//
// A record that takes 50 times the mean duration counts as 50 records. The total then stays as it is, and so do the rate that
// the times show, the size of a record, and the share of the traffic that the table covers. The mean takes a pass of its own.
type weigher struct {
	measure
	perAmount float64 // the records that an amount of 1 counts as; 0 in the pass that finds the mean
	total     float64 // of the amounts so far
	rest      float64 // the fraction of a record that rounding has left for the next row
}

// weigh returns a row as it is counted.
func (w *weigher) weigh(r row) *row {
	amount := r.amount
	if w.means {
		amount *= float64(r.records)
	}
	w.total += amount
	switch {
	case w.role == bytesRole:
		r.bytes = int64(math.Round(min(amount, 1<<62))) // The counter reports a sum that is too large.
	case w.perAmount > 0:
		exact := amount*w.perAmount + w.rest
		r.records = int64(exact + 0.5)
		w.rest = exact - float64(r.records)
	}
	return &r
}

// selectMeasure looks at the columns that the user has selected, and gives the role of a measure to one that needs a weigher.
// It reports whether the count is a duration. A plain column of bytes keeps its own role, which is faster to read.
func (cc *columnChooser) selectMeasure(t table) (durations bool) {
	c, header := &cc.selected, t.first()
	isPlain := func(cell string) bool { return isCount(cell) || cell == "" || cell == nullText }
	for _, selected := range []role{countRole, bytesRole} {
		name := *c.field(selected)
		column := findName(header, name)
		if name == "" || column < 0 || len(t.rows) < 2 {
			continue
		}
		m, isMeasure := t.measureIn(column)
		m.means = cc.given.tried.means && cc.given.tried.name == name
		// Read as totals, means would make every key look equally busy. The user may have multiplied them already, and kept the name.
		if isMeasure && cc.given.tried.name == "" && meanName.MatchString(spaced(name)) {
			others := *c
			*others.field(selected), others.measure = "", name
			r := t.read(others)
			m.means = r.has(header, countRole) && !r.doubted && t.looksLikeMeans(m, column, r.find(header, countRole))
			if m.means && cc.given.perAmount == 0 { // The second pass does not repeat the remark.
				cc.log.note(cc.log.name + ": the column " + quote(name) + " has means, and is multiplied by the count")
			}
		}
		var weighs bool
		if selected == countRole {
			durations = isMeasure && m.role == countRole
			weighs = (durations || m.means) && cc.given.Reopen != nil && cc.times.level != Replay && !cc.given.asProportions
		} else {
			isPlainBytes := cc.given.tried.name != name && !m.means && m.unit == 1 && every(t.column(column)[1:], isPlain)
			weighs = isMeasure && m.role == bytesRole && !isPlainBytes
		}
		if weighs && cc.weigher != nil { // A pass has one weigher, and the durations are what decides the load.
			c.Bytes = noColumn
		} else if weighs {
			cc.weigher = &weigher{measure: m, perAmount: cc.given.perAmount}
			cc.weigher.role = selected
			*c.field(selected), c.measure = "", name
		}
	}
	if cc.findsMean() { // The next pass gives the answer, and makes the remarks.
		cc.log.say = nil
	}
	return durations
}

// findsMean reports whether this pass over the input only finds the mean of the measure that is the count.
func (cc *columnChooser) findsMean() bool {
	return cc.weigher != nil && cc.weigher.role == countRole && cc.given.perAmount == 0
}
