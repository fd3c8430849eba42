package formats

import (
	"cmp"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// A table such as hour,key,events has two readings: each row is one record, or a column says how many records the row
// stands for. The name of the column and the structure of the first rows choose between them:
//
//	name                          rows are groups    rows are not groups
//	events, cnt, f0_, share       the count          both readings
//	value, total, any other       both readings      one record each
//	amount, status, user_id       see below          one record each
//
// If many keys have exactly one row in every period, the rows are no records whatever their columns are called. Then
// even amount or size gets both readings. In a wide table, the second reading is the sum of a series; see wide.go.
//
// Neither would be enough alone. The result of GROUP BY customer has the same structure as a list of orders with their
// prices, and a record can have a field named events.

// A meaning is what the name of a numeric column says about it. A later one is more likely to be the count.
type meaning int

const (
	attribute meaning = iota // a property of one record
	unknown
	proportion // a rate or a share
	recordCount
)

const countedNouns = `(event|request|req|message|msg|record|row|hit|order|call|click|view|edit|download|transaction|txn|op)`

var (
	// These match all letters of a name, without digits and punctuation. So num_events and msgs_per_sec match, whereas
	// error_rate and retry_count, which count something other than records, remain unknown.
	countName = regexp.MustCompile(`^(n|cnt|counts?|occurrences|freq(uency)?|` +
		`(n|num|number|count|total|sum)?(of)?` + countedNouns + `s(total|count|sum)?|(total|doc|` + countedNouns + `)(count|cnt))$`)
	proportionName = regexp.MustCompile(`^(avg|mean)?(` + countedNouns + `s?|count|traffic|rate)?` +
		`(rate|(share|pct|percent|percentage|fraction|proportion|ratio)(of(total|traffic))?|weight|throughput|[emqrt]ps|` +
		`(per|s)(s|sec|second|min|minute|hour|day))$`)
	perSecondName = regexp.MustCompile(`(^[emqrt]ps|pers|persec|persecond)$`)
	// SQL engines give these names to a column without an alias: count(1) in Spark, count_star() in DuckDB, f0_ in
	// BigQuery, _c1 in Hive, _col1 in Trino and Athena, and EXPR$1 in Flink.
	unnamedAggregate = regexp.MustCompile(`^(count(_star)?\(.*\)|f\d+_|_c(ol)?\d+|expr\$\d+)$`)

	// A word such as amount or status names a property of one record, unless a word such as sum or total is beside it.
	// pandas writes its row numbers under an empty name, and calls that column "Unnamed: 0" when it reads the file
	// again. Doubting all such columns would block most ordinary traces.
	attributeWords = strings.Fields(`id offset partition index unnamed seq sequence version status code type age price
		amount cost size bytes length latency duration ms lat lon zip port year month week day hour minute time timestamp ts`)
	sizeWords       = strings.Fields("bits bytes kb mb gb kib mib gib")
	aggregateWords  = strings.Fields("count cnt sum total per")
	proportionWords = strings.Fields("per rate share pct percent avg mean")
)

func meaningOf(name string) meaning {
	switch letters := strings.Join(wordsOf(strings.ReplaceAll(name, "%", "pct")), ""); {
	case countName.MatchString(letters) || unnamedAggregate.MatchString(columnName(name)):
		return recordCount
	case proportionName.MatchString(letters):
		return proportion
	case strings.TrimSpace(name) == "" || hasWord(name, attributeWords) && !hasWord(name, aggregateWords):
		return attribute
	}
	return unknown
}

func hasWord(name string, list []string) bool {
	return slices.ContainsFunc(wordsOf(name), func(word string) bool { return slices.Contains(list, word) })
}

// A reading says how the rows of a table become records.
type reading struct {
	Columns // the user's, and those that were inferred
	weighting
	countSelector string // selects the doubted count, if its name does not
	inferred      []role // the roles whose columns were guessed, apart from the time and a doubted count
	shares        shareColumn
	areRates      bool // the count column has records per unit of time
	onlyIfRegular bool // the count is doubted only if the whole table has a row per key and period
}

// read infers the columns that the user has not selected. The first row of the table is its header.
func (t table) read(c Columns) reading {
	r := reading{Columns: c}
	header := t.first()
	if len(t.rows) < 2 {
		return r
	}
	var numbers, others []int // the columns without a role
	perRecordTimes := false
	countParts := c.countParts(header)
	// Sort the columns without a role into periods, possible counts and the rest. One column of exact times is enough
	// to show that the rows may be single records.
	for i, name := range header {
		role, _ := c.role(name)
		isFree := role == unused && !slices.Contains(countParts, i) && findName(header, name) == i
		switch isTime := role == timeRole || t.hasTimes(i); {
		case isFree && t.isKeyField(c, i) && !t.hasClearTimes(i):
			others = append(others, i)
		case isTime && (isFree || role == timeRole) && !t.isBucket(i):
			perRecordTimes = true
		case !isFree || isTime:
		case name == "" && len(t.values(i)) == 0: // A spreadsheet also saves the unused columns beside a table.
		case meaningOf(name) == unknown && t.mostCells(i, numeric.MatchString),
			meaningOf(name) >= proportion && slices.ContainsFunc(t.column(i), numeric.MatchString): // <1% is then an error.
			numbers = append(numbers, i)
		default:
			others = append(others, i)
		}
	}
	keyed := c.has(header, keyRole)
	seeksCount := !c.has(header, countRole) && c.Count == ""
	// No name suggests a count, but the structure does, as in hour,key,size. pandas writes that header for
	// groupby().size(). The sample is too short to be sure, so isRegular checks the whole table later.
	if last := t.measurePerPeriod(c); seeksCount && numbers == nil && !perRecordTimes && last >= 0 {
		r.Count = header[last]
		r.doubted, r.onlyIfRegular = true, true
	}
	if seeksCount && numbers != nil {
		count, isNamed := t.likeliestCount(numbers)
		isNamed = isNamed || len(numbers) == 1 && t.mostCells(count, isRate)
		switch {
		// The name and the structure agree. Only then is the column used without a doubt. If the key is still unknown,
		// any other column may be the key, so all of them count as the group.
		case isNamed && !perRecordTimes && t.isUnique(func(i int) bool { return i != count && (!keyed || t.canGroupBy(c, i)) }):
			r.Count = header[count]
			r.inferred = append(r.inferred, countRole)
		// Only the name or only the structure suggests a count, so both readings are counted and compared.
		case isNamed || !perRecordTimes && t.isUnique(func(i int) bool { return i != count && t.canGroupBy(c, i) }):
			r.Count = header[count]
			r.doubted = true
		}
		others = append(others, slices.DeleteFunc(numbers, func(i int) bool { return i == count })...)
	}
	// A series replaces a single doubted column. Names of periods are themselves a reason for doubt, even if a key has
	// several rows, unless the table is a trace: its keys repeat at exact times.
	if seeksCount && (r.Count == "" || r.doubted) {
		series, kind := t.series(c)
		isTrace := perRecordTimes && keyed && distinct(t.column(c.find(header, keyRole))) < len(t.rows)
		isUnnamed := r.doubted && meaningOf(r.Count) < proportion
		if kind == periodSeries && !isTrace || kind != noSeries && isUnnamed {
			r.Count = series
			r.doubted, r.onlyIfRegular = true, false
		}
	}
	count := r.find(header, countRole)
	if count < 0 || r.doubted {
		return r
	}
	name := header[count]
	// The user can select any name. Durations without a weigher are no number of records either.
	isProportion := meaningOf(name) == proportion || hasWord(name, proportionWords) || measureNamed(name).role == countRole
	hasUnit := t.mostCells(count, isRate)
	if countParts == nil {
		r.scale = scaleFor(t.column(count)[1:], isProportion)
		r.shares = t.shareColumn(count, r.scale)
		isPerTime := hasUnit || perSecondName.MatchString(strings.Join(wordsOf(name), ""))
		r.areRates = r.scale > 0 && isPerTime && !hasWord(name, sizeWords) // The column mb_per_s gives only proportions.
	} else { // A sum of rates or shares over several periods gives only proportions.
		var cells []string
		for _, column := range countParts {
			cells = append(cells, t.column(column)[1:]...)
		}
		r.scale = scaleFor(cells, isProportion)
	}
	others = slices.DeleteFunc(others, func(i int) bool {
		_, _, isShare := t.shares(i)
		return isShare && t.mostCells(i, numeric.MatchString)
	})
	// The table has counts, so its other columns are what it was grouped by. If exactly one is left, that is the key.
	// A few rows could be any report, such as one of topics and their sizes, unless they have rates or shares.
	isTraffic := len(t.rows) > minRows || hasUnit || r.shares.perRecord > 0
	if !keyed && c.Key == "" && len(others) == 1 && isTraffic && t.mayBeKey(header[others[0]]) {
		r.Key = header[others[0]]
		r.inferred = append(r.inferred, keyRole)
	}
	return r
}

// measurePerPeriod returns the last column if the table looks like the result of GROUP BY period, key with one number
// after those. Otherwise it returns -1.
func (t table) measurePerPeriod(c Columns) int {
	header := t.first()
	last := len(header) - 1
	// The period and the key need two columns before the number.
	if last < 2 || len(t.rows) < minRows {
		return -1
	}
	hasPeriod := false
	for i := range last {
		hasPeriod = hasPeriod || t.hasTimes(i) && t.isBucket(i)
	}
	role, _ := c.role(header[last])
	if !hasPeriod || role != unused && role != bytesRole || c.Bytes != "" || t.isKeyField(c, last) ||
		!t.mostCells(last, numeric.MatchString) || !t.isUnique(func(i int) bool { return i != last && t.canGroupBy(c, i) }) {
		return -1
	}
	return last
}

// isGroupedWithoutHeader is like measurePerPeriod for rows such as 2026-03-01 00:00:00,m1,200000. Spark and Hive write
// no header by default.
func (t table) isGroupedWithoutHeader() bool {
	header := columnNumbers(len(t.first()))
	t.rows = slices.Concat([][]string{header}, t.rows)
	return t.measurePerPeriod(Columns{Key: "2"}.resolve(header)) >= 0
}

// isRegular reports whether the most frequent keys have equally many rows, and more than one. In a grouped table they
// have one in every period, whereas five keys of a trace hardly ever tie for the most records.
func isRegular(keys *keytable.Table) bool {
	// Fewer keys would tie by chance in a small trace. More would miss a grouped table in which only a few keys are
	// active in every period.
	const tied = 5
	top := traffic.Largest(tied, keys.Len(), keys.Records)
	return len(top) == tied && keys.Records(top[0]) > 1 && keys.Records(top[0]) == keys.Records(top[tied-1])
}

// numeric matches the start of a number that is not negative. It also matches those that are then refused, because an
// error is better than ignoring their column.
var numeric = regexp.MustCompile(`^ *\.?\d[\d.,_'’\p{Zs}]*([eE][-+]?\d+|[kKMBG%]?|[\w ]*/\w+) *$`)

// values returns the cells of a column, without its header and the missing values.
func (t table) values(column int) []string {
	return slices.DeleteFunc(t.column(column)[1:], isEmptyCell)
}

// mostCells is like mostRows for one column. It ignores missing values, but needs one that is present.
func (t table) mostCells(column int, f func(cell string) bool) bool {
	cells, outliers := t.values(column), 0
	for i := 0; i < len(cells) && outliers*rowsPerOutlier < len(cells); i++ {
		if !f(cells[i]) {
			outliers++
		}
	}
	return outliers*rowsPerOutlier < len(cells)
}

// repeats reports whether the values of a column occur at least twice on average.
func (t table) repeats(column int) bool { return 2*distinct(t.column(column)[1:]) < len(t.rows) }

// isBucket reports whether a column of times names periods, and not the moments of single records. Then rows share
// their times. If the table is sorted by key, they may not, but the times are still whole minutes.
func (t table) isBucket(column int) bool {
	return t.repeats(column) || t.mostCells(column, func(cell string) bool {
		at, _ := parseTime([]byte(cell))
		// Only one record in 60 has a whole minute by chance, even if the times have no fractions of a second.
		return at.second%60 == 0 && at.nano == 0
	})
}

// canGroupBy reports whether a column is the key, a period or a category. Others, such as the ID of a record, make the
// rows unique whether or not they are groups.
func (t table) canGroupBy(c Columns, column int) bool {
	header := t.first()
	role, _ := c.role(header[column])
	return role == keyRole || role == tenantRole || t.isKeyField(c, column) ||
		t.repeats(column) || t.hasTimes(column)
}

// isKeyField reports whether a column is a field of the template, or of a key that is compared with it.
func (t table) isKeyField(c Columns, column int) bool {
	return slices.Contains(c.keyParts(t.first()), column) ||
		slices.ContainsFunc(t.compared, func(name string) bool { return findColumn(t.first(), name) == column })
}

// isUnique reports whether no two rows agree in the selected columns, as in the result of GROUP BY.
func (t table) isUnique(selected func(column int) bool) bool {
	groups := make([]string, len(t.rows)-1)
	for column := range t.first() {
		if !selected(column) {
			continue
		}
		for i, row := range t.rows[1:] {
			groups[i] += row[min(column, len(row)-1)] + "\x00" // A short row is an error later.
		}
	}
	return distinct(groups) == len(groups)
}

// likeliestCount picks a column by its name. Of equal names, it picks the one whose largest row has the highest share,
// because ignoring that column could hide most. It reports whether the name alone makes the column the count.
func (t table) likeliestCount(columns []int) (count int, isNamed bool) {
	named := func(i int) meaning {
		if name := t.first()[i]; len(columns) > 1 && looksLikeCount(name) { // A total is as likely as a rate beside it.
			return max(meaningOf(name), proportion)
		}
		return meaningOf(t.first()[i])
	}
	topShare := func(i int) float64 {
		var top, sum float64
		for _, cell := range t.column(i)[1:] {
			x, _, _ := parseWeight(cell)
			top, sum = max(top, x), sum+x
		}
		return top / sum
	}
	count = slices.MaxFunc(columns, func(a, b int) int {
		return cmp.Or(cmp.Compare(named(a), named(b)), cmp.Compare(topShare(a), topShare(b)))
	})
	hasRival := slices.ContainsFunc(columns, func(i int) bool { return i != count && named(i) == named(count) })
	return count, meaningOf(t.first()[count]) >= proportion && !hasRival
}

// usualPartitions is the partition count at which a doubt is judged, besides any count that the user has stated. It is
// the count that the commands assume by default.
const usualPartitions = 12

// tolerance is the relative difference up to which two readings or two sums agree. A plan leaves more spare capacity
// than 5%, the loads of a sample vary as much, and rounded percentages rarely add up to exactly 100. A lower value would
// make the user choose between readings that give the same advice.
const tolerance = 0.05

// sharesAgree compares two results of largestShares. A difference between small keys counts only if a partition would
// notice it. An unreadable number gives NaN, which is within no tolerance.
func sharesAgree(n int, top, busiest, otherTop, otherBusiest float64) bool {
	return math.Abs(top-otherTop) <= tolerance*max(top, 1/float64(n)) && math.Abs(busiest-otherBusiest) <= tolerance*busiest
}

// largestShares returns the shares of the largest key and of the busiest of n partitions. The client is not known yet,
// but one hash shows as well as another whether two readings differ.
func largestShares(keys *keytable.Table, n int, weight func(key int) float64) (top, busiest float64) {
	loads, total := make([]float64, max(1, n)), 0.0
	for i := range keys.Len() {
		// This is the Java client's formula, which clears the sign bit of the hash.
		loads[int(partition.Murmur2(keys.Key(i))&math.MaxInt32)%len(loads)] += weight(i)
		top = max(top, weight(i))
		total += weight(i)
	}
	if total == 0 {
		return 0, 0
	}
	return top / total, slices.Max(loads) / total
}
