package formats

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// This file finds the time of a table that has no column named time, timestamp or ts. Ignoring created_at would average
// every burst away, and taking birth_date or an order number for the time would invent bursts.
//
// The first rows show which columns are candidates, and timereadings.go chooses among those.

// These are the parts of anyDate.
const (
	yearFirst = `[12]\d{3}[-/.]\d\d?[-/.]\d\d?`
	yearLast  = `(\d\d?[-/. ](\d\d?|\pL{3,9})|\pL{3,9} \d\d?,?)[-/. ](19|20)\d\d|\d\d?(/\d\d?/|-\pL{3}-)\d\d`
	andTime   = `[ T:,@]+\d\d?(:\d\d\S*( \S+){0,3})?` // Words such as PM and CET can follow.
)

var (
	// unixTime matches a Unix time from 2011, when Kafka appeared, to 2033, in seconds or a smaller unit. A wider range
	// would match the many IDs that count from 1000000000. parseTime accepts other years.
	unixTime = regexp.MustCompile(`^1[3-9]\d{8}(\d{3}){0,3}(\.\d+)?$`)
	// anyDate matches a cell such as 03/01/2026, [01/Mar/2026:10:00:00] or Mar 1, 2026. If one cannot be read, an
	// error is better than ignoring its column.
	anyDate  = regexp.MustCompile(`^\[?(\pL{3,9},? )?((` + yearFirst + `|` + yearLast + `)(` + andTime + `)?|\pL{3} +\d\d?` + andTime + `)$`)
	onlyDate = regexp.MustCompile(`^(` + yearFirst + `|` + yearLast + `)$`)
	yearPart = regexp.MustCompile(`\b(19|20)\d\d\b`)
	// clockPart also matches 1.77348E+12, to which a spreadsheet has rounded a Unix time.
	clockPart = regexp.MustCompile(`\d:\d\d[:.]\d|^1[.,]\d+E\+(09|12)$`)
	onlyClock = regexp.MustCompile(`^\d\d?:\d\d(:\d\d)?([.,]\d+)?( ?[AP]M)?$`)

	// These match a word in snake case or camel case, as in created_at, eventTime and orderID.
	timeWord = regexp.MustCompile(`(?i:time|stamp|epoch|(^|\PL)(t|ts|at|date|when|created|updated|sent|received)($|\PL))|\p{Ll}(At|Ts|Date)`)
	// sendingWord matches the names for the moment at which a record came about, and otherMoment those for a moment that the record
	// only mentions.
	sendingWord = regexp.MustCompile(`(?i)event|creat|sent|send|receiv|produc|publish|occur|record|logged|kafka|^\PL*(time|date|ts|stamp|\PL)*$`)
	otherMoment = regexp.MustCompile(`(?i)expir|\bdue|deadline|schedul|planned|promised|expected|estimated|\beta\b|until|valid|renew|` +
		`sign.?(ed)?.?up|regist|joined|deliver|\b(next|first|last|prev)`)
	// noMoment matches the names of durations, and of dates that are long past.
	noMoment = regexp.MustCompile(`\b(avg|mean|max|min|total|response|spent|elapsed|duration|latency|wait\w*|processing|birth\w*|dob)\b`)
	idWord   = regexp.MustCompile(`(?i:(^|\PL)(id|offset)$)|\p{Ll}I[dD]$`)
)

// looksLikeTime matches a Unix time or a date. It leaves out 20260301, because too many IDs have eight digits.
func looksLikeTime(cell string) bool {
	cell = strings.TrimSpace(cell)
	_, isCompact := parseCompactDate([]byte(cell))
	return isCompact && len(cell) > len("20060102") || unixTime.MatchString(cell) || anyDate.MatchString(cell) ||
		serialTime.MatchString(cell) || isDateTime([]byte(cell))
}

// hasTimes reports whether a column has values like times, other than numbers that are named as an ID or a count.
func (t table) hasTimes(column int) bool {
	if name := t.first()[column]; idWord.MatchString(name) || meaningOf(name) >= proportion {
		return t.mostCells(column, anyDate.MatchString)
	}
	return t.mostCells(column, looksLikeTime)
}

// hasClearTimes reports whether the values of a column can only be times. Nothing tells the Unix time 1772359200 from
// an order number, so a number also needs a name such as created_at or hour.
func (t table) hasClearTimes(column int) bool {
	name := t.first()[column]
	isNamed := timeWord.MatchString(name) || hasWord(name, periodWords)
	return t.hasTimes(column) && t.mostCells(column, func(cell string) bool {
		_, err := parseTime([]byte(cell))
		return err == nil && (isNamed || !numeric.MatchString(cell))
	})
}

// mayBeTime reports whether a column could say when each row was sent, even if its values cannot be read.
func (t table) mayBeTime(column int) bool {
	cells := t.values(column)
	if noMoment.MatchString(spaced(t.first()[column])) && !t.mostCells(column, isMoment) {
		return false
	}
	if t.mostCells(column, looksLikeTime) {
		// Dates of birth spread over decades. A lower limit would rule out long histories of daily counts.
		const mostYears = 10
		years := map[string]bool{}
		for _, cell := range cells {
			years[yearPart.FindString(cell)] = true
		}
		return len(years) <= mostYears || !t.hasDates(column)
	}
	// Other values need the support of a name. The seconds since the start of a trace are in order, unlike a response_time.
	// There may be no value yet, because ORDER BY puts the nulls first.
	if !timeWord.MatchString(t.first()[column]) {
		return column > 0 && t.mostCells(column, onlyClock.MatchString) && t.hasDates(column-1) // as in Datum;Uhrzeit
	}
	var numbers []float64
	for _, cell := range cells {
		x, _, _ := parseWeight(cell)
		numbers = append(numbers, x)
	}
	advances := len(numbers) >= minRows && slices.IsSorted(numbers) && numbers[0] < numbers[len(numbers)-1]
	return advances || len(cells) == 0 || t.mostCells(column, clockPart.MatchString) || t.mostCells(column, serialDate.MatchString)
}

func isReadable(cell string) bool {
	_, err := parseTime([]byte(cell))
	return err == nil
}

func isMoment(cell string) bool { return isDateTime([]byte(cell)) || unixTime.MatchString(cell) }

// A timeCandidate is a column that may say when each row was sent.
type timeCandidate struct {
	selector string // for --columns time=
	dates    bool   // the values have no time of day
	shuffled bool   // the rows are in no order of this column
	doubtful bool   // the table may as well have no time
	minor    bool   // like order_id, the column is ignored beside a trusted one such as created_at
}

// timeCandidates returns the candidates among the columns without a role, the likeliest first. Their order does not
// depend on that of the columns.
func (t table) timeCandidates(r reading, selector func(column int) string) (list []timeCandidate) {
	header := t.first()
	hasCounts := r.has(header, countRole) && !r.doubted
	for i, name := range header {
		role, _ := r.role(name)
		inKey := t.isKeyField(r.Columns, i)
		isTaken := role != unused || slices.Contains(r.countParts(header), i) || inKey && !t.hasClearTimes(i)
		if isTaken || findName(header, name) != i || !t.mayBeTime(i) {
			continue
		}
		// Beside one count for each key, a time describes that key, so it does not matter if it cannot be read.
		// The first rows of a table by period can have each key once too.
		key, mayBePeriod := r.find(header, keyRole), t.repeats(i) && distinct(t.values(i)) <= 2 || hasWord(name, periodWords) || sendingWord.MatchString(name)
		if hasCounts && key >= 0 && distinct(t.column(key)) == len(t.rows) && !mayBePeriod && !t.mostCells(i, isReadable) {
			continue
		}
		c := timeCandidate{selector: selector(i), dates: t.hasDates(i), shuffled: isShuffled(t.values(i))}
		// Counts belong to periods, and records to moments. So last_seen in a table of counts and delivery_date in a trace
		// are more likely to describe the key.
		fits := hasCounts && t.isBucket(i) || !hasCounts && !c.dates
		// Every record has a time, but few have a cancelled_at. Nulls at the start may only be sorted there.
		cells := t.column(i)[1:]
		first := slices.IndexFunc(cells, func(cell string) bool { return !isEmptyCell(cell) })
		isSparse := first < 0 || 2*len(t.values(i)) < len(cells)-first
		// An export has its rows in the order of their sending, unless it was sorted or joined. Without that evidence, the name must
		// say what the column is.
		isVouchedFor := !c.shuffled || sendingWord.MatchString(name) || hasWord(name, periodWords)
		c.doubtful = !fits || !t.hasClearTimes(i) || !isVouchedFor || otherMoment.MatchString(spaced(name))
		c.minor = c.dates || isSparse || inKey || idWord.MatchString(name)
		list = append(list, c)
	}
	slices.SortFunc(list, func(a, b timeCandidate) int {
		return cmp.Or(cmp.Compare(a.rank(), b.rank()), cmp.Compare(a.selector, b.selector))
	})
	return list
}

// rank is lowest for the likeliest time. All minor candidates come last, so that reading can stop at the first of them.
func (c timeCandidate) rank() (rank int) {
	if c.minor {
		rank = 2
	}
	if c.doubtful {
		rank++
	}
	return rank
}

// isShuffled reports whether times both rise and fall from row to row. In random order, half of the steps go each way,
// and in a sorted export hardly any go against the order. The limit lies midway.
func isShuffled(times []string) bool {
	steps := map[int]int{}
	var before timestamp
	for _, text := range times {
		at, _ := parseTime([]byte(text))
		if before.known {
			steps[cmp.Or(cmp.Compare(at.second, before.second), cmp.Compare(at.nano, before.nano))]++
		}
		before = at
	}
	return 4*min(steps[-1], steps[1]) > len(times)
}

// hasDates reports whether the times of a column are whole days. One midnight alone proves nothing, because a table by
// hour can start with many rows of that time.
func (t table) hasDates(column int) bool {
	varies := distinct(t.values(column)) > 1
	return t.mostCells(column, func(cell string) bool {
		at, _ := parseTime([]byte(cell))
		return onlyDate.MatchString(cell) || varies && at.known && at.second%secondsPerDay == 0
	})
}

const secondsPerDay = 86400

// suspectTime returns the column with a standard name such as time as a mere candidate, if its values suggest something else.
func (t table) suspectTime(r reading) (_ timeCandidate, isSuspect bool) {
	header := t.first()
	index, _ := r.index(header, true) // The reader reports any error.
	column, key, count := index[timeRole], index[keyRole], index[countRole]
	if column < 0 || key < 0 || len(t.rows) <= minRows {
		return timeCandidate{}, false
	}
	// Small numbers in no order may say how long each record took. Beside one count for each key, a time may say when that key was
	// last seen, which the whole table will show.
	isDuration := isShuffled(t.values(column)) && !t.mostCells(column, looksLikeTime)
	describesKey := count >= 0 && !r.doubted && distinct(t.values(count)) > 1 && distinct(t.column(key)) == len(t.rows) && !t.isBucket(column)
	return timeCandidate{selector: header[column], doubtful: isDuration}, isDuration || describesKey
}

// inferTime chooses the time column for this reading of a table.
func (cc *columnChooser) inferTime(t table) {
	c, header := &cc.selected, t.first()
	if c.Time != "" || len(t.rows) < 2 {
		return
	}
	list := t.timeCandidates(cc.reading, func(column int) string { return cc.origin.selectorOf(header, column) })
	named, isSuspect := t.suspectTime(cc.reading)
	if isSuspect = isSuspect && cc.times.level != Replay; isSuspect {
		list = append(list, named)
		slices.SortStableFunc(list, func(a, b timeCandidate) int { return cmp.Compare(a.rank(), b.rank()) })
	}
	switch {
	case c.has(header, timeRole) && !isSuspect:
		chosen := timeNames[c.timeRank(header)]
		for _, name := range header {
			if role, _ := c.role(name); role == timeRole && columnName(name) != chosen {
				list = append(list, timeCandidate{selector: name})
			}
		}
		if list != nil && cc.times.timeline != nil {
			cc.times.report(chosen, list)
		}
	case cc.times.chosen < len(list):
		cc.times.candidates = list
		c.Time = list[cc.times.chosen].selector
		if cc.origin.format != NDJSON {
			c.Time = Columns{Time: c.Time}.resolve(header).Time
		}
	}
}
