package formats

import (
	"cmp"
	"fmt"
	"math"
	"regexp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

// This file finds the time of a table that has no column named time, timestamp or ts. Ignoring created_at would average
// every burst away, and taking birth_date or an order number for the time would invent bursts.
//
// The first rows show which columns are candidates. The table is then read with each candidate as its time. Unless one
// of those readings can be trusted, the table without times is a reading too, and is the one that gives the answer. If
// the readings disagree, a blocker asks the user to choose.

// These are the parts of anyDate.
const (
	yearFirst = `[12]\d{3}[-/.]\d\d?[-/.]\d\d?`
	yearLast  = `(\d\d?[-/. ](\d\d?|\pL{3})|\pL{3,9} \d\d?,?)[-/. ](19|20)\d\d|\d\d?/\d\d?/\d\d`
	andTime   = `[ T:,@]+\d\d?(:\d\d\S*( \S+){0,2})?` // Words such as PM and CET can follow.
)

var (
	// unixTime matches a Unix time from 2011, when Kafka appeared, to 2033, in seconds or a smaller unit. A wider range
	// would match the many IDs that count from 1000000000. parseTime accepts other years.
	unixTime = regexp.MustCompile(`^1[3-9]\d{8}(\d{3}){0,3}(\.\d+)?$`)
	// anyDate matches a cell such as 03/01/2026, [01/Mar/2026:10:00:00] or Mar 1, 2026, as well as the dates that can be
	// read. For the former, an error is better than ignoring their column.
	anyDate   = regexp.MustCompile(`^\[?(\pL{3},? )?((` + yearFirst + `|` + yearLast + `)(` + andTime + `)?|\pL{3} +\d\d?` + andTime + `)$`)
	onlyDate  = regexp.MustCompile(`^(` + yearFirst + `|` + yearLast + `)$`)
	yearPart  = regexp.MustCompile(`\b(19|20)\d\d\b`)
	clockPart = regexp.MustCompile(`\d:\d\d:\d\d`)

	// These match a word in snake case or camel case, as in created_at, eventTime and orderID.
	timeWord = regexp.MustCompile(`(?i:time|stamp|epoch|(^|\PL)(t|ts|at|date|when|created|updated|sent|received)($|\PL))|\p{Ll}(At|Ts|Date)`)
	idWord   = regexp.MustCompile(`(?i:(^|\PL)(id|offset)$)|\p{Ll}I[dD]$`)
)

func looksLikeTime(cell string) bool {
	cell = strings.TrimSpace(cell)
	_, isCompact := parseCompactDate([]byte(cell))
	return isCompact && len(cell) > len("20060102") || unixTime.MatchString(cell) || anyDate.MatchString(cell)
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
		return false
	}
	var numbers []float64
	for _, cell := range cells {
		x, _, _ := parseWeight(cell)
		numbers = append(numbers, x)
	}
	advances := len(numbers) >= minRows && slices.IsSorted(numbers) && numbers[0] < numbers[len(numbers)-1]
	return advances || len(cells) == 0 || t.mostCells(column, clockPart.MatchString)
}

// A timeCandidate is a column that may say when each row was sent.
type timeCandidate struct {
	selector string // for --columns time=
	dates    bool   // the values have no time of day
	doubtful bool   // the table may as well have no time
	minor    bool   // the column is no rival of a trusted column that is not minor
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
		c := timeCandidate{selector: selector(i), dates: t.hasDates(i)}
		// Counts belong to periods, and records to moments. So last_seen in a table of counts and delivery_date in a trace
		// are more likely to describe the key.
		fits := hasCounts && t.isBucket(i) || !hasCounts && !c.dates
		// Every record has a time, but few have a cancelled_at. Nulls at the start may only be sorted there.
		cells := t.column(i)[1:]
		first := slices.IndexFunc(cells, func(cell string) bool { return !isEmptyCell(cell) })
		isSparse := first < 0 || 2*len(t.values(i)) < len(cells)-first
		c.doubtful = !fits || !t.hasClearTimes(i)
		c.minor = c.dates || isSparse || inKey || idWord.MatchString(name)
		list = append(list, c)
	}
	slices.SortFunc(list, func(a, b timeCandidate) int {
		return cmp.Or(falseFirst(a.minor, b.minor), falseFirst(a.doubtful, b.doubtful), cmp.Compare(a.selector, b.selector))
	})
	return list
}

func falseFirst(a, b bool) int {
	rank := map[bool]int{true: 1}
	return rank[a] - rank[b]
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

// inferTime chooses the time column for this reading of a table.
func (in *collector) inferTime(t table) {
	c, header := &in.Columns, t.first()
	if c.Time != "" || len(t.rows) < 2 {
		return
	}
	list := t.timeCandidates(in.reading, func(column int) string { return in.selectorOf(header, column) })
	switch {
	case c.has(header, timeRole):
		chosen := timeNames[c.timeRank(header)]
		for _, name := range header {
			if role, _ := c.role(name); role == timeRole && columnName(name) != chosen {
				list = append(list, timeCandidate{selector: name})
			}
		}
		if list != nil && in.timeline != nil {
			in.reportTime(chosen, list)
		}
	case in.timeColumn < len(list):
		in.timeColumns = list
		c.Time = list[in.timeColumn].selector
		if in.format != NDJSON {
			c.Time = Columns{Time: c.Time}.resolve(header).Time
		}
	}
}

// keyTimes watches whether each key has only one time, as it has with a date of birth.
type keyTimes struct {
	first  []int64 // by key, in Unix seconds; 0 before the key's first time
	varies bool
}

func (k *keyTimes) add(key int, second int64) {
	if k.varies || key < 0 {
		return
	}
	k.first = append(k.first, make([]int64, max(0, key+1-len(k.first)))...)
	k.first[key] = cmp.Or(k.first[key], second)
	if k.first[key] != second {
		*k = keyTimes{varies: true}
	}
}

// A timeReading is a whole table with one candidate as its time.
type timeReading struct {
	*collector
	timeCandidate
	traffic *traffic.Traffic
	span    int64 // in seconds

	peak plan.Peak // today and on manyPartitions; see measure
}

// longestSpan is the most that the times of a trusted column cover, in seconds. An export of traffic rarely has more than
// a month, whereas sign-ups spread over years. A lower value would ask about more real times, and a higher value would
// trust more dates that describe a user.
const longestSpan = 45 * secondsPerDay

// judgeTime adds what only the whole table shows about the candidate that has been read. It reports false if that
// column is no time at all.
func (in *collector) judgeTime(t *traffic.Traffic) (_ *timeReading, possible bool) {
	r := &timeReading{collector: in, timeCandidate: in.timeColumns[in.timeColumn], traffic: t}
	if t.Timeline == nil {
		return r, false
	}
	var timed int64
	r.span, timed = centralSpan(t.Timeline)
	hasGaps := !in.counts.negligible(in.counts.records - timed)
	// Nothing but traffic is counted by the hour or the minute, for however long.
	isSeries := in.counts.present && in.period() > 0 && !r.dates
	isLong := r.span > longestSpan && !isSeries
	// A key that contains the time has one time by its nature.
	isInKey := in.derived != nil && in.derived.timeField >= 0 || in.needsTimes()
	describesKey := !in.keyTimes.varies && !isInKey || in.hasOnlyTotals(t.Keys)
	// In a trace, the lines of one order can really share a moment, so the column is then only in doubt.
	r.doubtful = r.doubtful || hasGaps || isLong || describesKey && !in.hasRowPerKey(t.Keys)
	isConstant := len(t.Timeline.Records) == 1 && (t.Trace == nil || t.Trace[0].Time == t.Trace[len(t.Trace)-1].Time)
	isNoTime := isConstant || describesKey && (in.counts.present || r.dates)
	return r, !isNoTime || in.needsTimes()
}

// hasOnlyTotals reports whether a table has one count for each key, so that any time in it describes the key.
func (in *collector) hasOnlyTotals(keys *partition.KeyTable) bool {
	return in.counts.present && in.hasRowPerKey(keys)
}

// needsTimes reports whether the table has no reading without times.
func (in *collector) needsTimes() bool {
	return in.Times == Replay || in.unlisted > 0 || in.derived != nil && in.derived.Bucket() > 0
}

// centralSpan returns the seconds that a timeline covers without the stray records at its ends, and all its records.
func centralSpan(t *traffic.Timeline) (seconds, total int64) {
	var before int64
	for _, records := range t.Records {
		total += records
	}
	stray := total / negligibleOneIn
	for _, records := range t.Records {
		if before > stray && before < total-stray {
			seconds += t.Width
		}
		before += records
	}
	return seconds, total
}

// settleTime compares the readings of a table, of which in has made the first. It returns the reading that gives the
// answer.
func (in *collector) settleTime(t *traffic.Traffic) (*collector, *traffic.Traffic) {
	if in.timeColumns == nil || in.timeline == nil {
		return in, t
	}
	best, possible := in.judgeTime(t)
	var rivals []timeCandidate
	if possible {
		rivals = append(rivals, best.timeCandidate)
	}
	var others []*traffic.Traffic
	agree := true
	for i := 1; i < len(in.timeColumns); i++ {
		candidate := in.timeColumns[i]
		isOutranked := candidate.minor && rivals != nil && !best.doubtful && !best.minor
		if isOutranked || in.hasOnlyTotals(t.Keys) && !in.needsTimes() {
			break
		}
		var r *timeReading
		if agree { // After a disagreement, further readings could not change the question.
			r, possible = in.reread(i)
		}
		switch {
		case r == nil:
			agree = false
		case !possible:
			continue
		case rivals == nil:
			best = r
		default:
			agree = best.agrees(r)
			// Of readings that agree, the busiest is the safe one, and no name has a say in that choice.
			if !r.doubtful && (best.doubtful || agree && r.busiest() > best.busiest()) {
				best, r = r, best
			}
			others = append(others, r.keysAndTimes())
		}
		rivals = append(rivals, candidate)
	}
	best.Note = in.Note
	best.otherTimes = otherTimes{keys: best.traffic.Keys, readings: others}
	best.conclude(rivals, agree)
	return best.collector, best.traffic
}

// reread is like judgeTime for another candidate. The reading is nil if the input is a pipe, or if the column has a
// fault, which the user sees after choosing that column.
func (in *collector) reread(candidate int) (_ *timeReading, possible bool) {
	o := in.given
	if o.Reopen == nil {
		return nil, false
	}
	file, err := o.Reopen()
	if err != nil {
		return nil, false
	}
	defer file.Close()
	o.Note, o.Progress = nil, nil
	o.Times = in.Times
	src := newSource(file, in.name, bufferSize)
	again, f, err := begin(src, in.name, o, nil)
	if err != nil {
		return nil, false
	}
	again.timeColumn = candidate
	if again.run(src, f) != nil || again.timeColumns == nil {
		return nil, false
	}
	t, err := again.finish()
	if err != nil {
		return nil, false
	}
	return again.judgeTime(t)
}

// conclude drops the times of the best reading unless they can be trusted, and tells the user. The rivals are the
// candidates that the table has not ruled out.
func (r *timeReading) conclude(rivals []timeCandidate, agree bool) {
	isRival := slices.ContainsFunc(rivals, func(c timeCandidate) bool { return c.selector == r.selector })
	switch t := r.traffic; {
	case isRival && !r.doubtful || r.needsTimes():
		agree = agree && !r.doubtful
		r.reportTime(r.selector, r.timeColumns)
	default:
		timed := *r
		timed.traffic = r.keysAndTimes()
		r.timeline, r.trace, r.peak = nil, nil, plan.Peak{}
		t.Timeline, t.Trace, t.KeyBucket = nil, nil, r.keyBucket()
		if isRival {
			agree = agree && timed.agrees(r)
			r.otherTimes.readings = append(r.otherTimes.readings, timed.traffic)
		}
		if rivals != nil {
			r.note(fmt.Sprintf("%s: the column %s may not be the time, and is not used; if it is the time, use %s",
				r.name, quote(rivals[0].selector), r.timeFlag(rivals[0].selector)))
		}
	}
	var flags []string
	for _, c := range rivals {
		flags = append(flags, r.timeFlag(c.selector))
	}
	f := finding.Finding{Code: finding.HiddenBursts, Severity: finding.Blocker, Other: strings.Join(flags, " or ")}
	if !r.needsTimes() {
		f.Subject = r.timeFlag(noColumn)
	}
	r.otherTimes.question = f
	if !agree {
		r.otherTimes.readings = nil
		r.findings = append(r.findings, f)
	}
}

// otherTimes holds the readings whose loads agree with the one that gives the answer.
type otherTimes struct {
	keys     *partition.KeyTable // of the answer, as they were counted
	readings []*traffic.Traffic
	question finding.Finding
}

// OtherTimes returns the keys of the input's traffic t with each other column that may be its time, and the blocker for a caller
// whose verdicts on them differ. The loads are known to agree. There are no readings if the keys of t have been
// rewritten since they were counted, as they are for a remainder.
func (in *Input) OtherTimes(t *traffic.Traffic) (readings []*traffic.Traffic, question finding.Finding) {
	if t.Keys != in.otherTimes.keys {
		return nil, question
	}
	return in.otherTimes.readings, in.otherTimes.question
}

// agrees reports whether two readings are alike in what verdicts depend on.
func (r *timeReading) agrees(other *timeReading) bool {
	alike := func(a, b float64) bool { return math.Abs(a-b) <= tolerance*min(a, b) }
	if r.measure() != nil || other.measure() != nil {
		return false
	}
	// The times give the peak and mean rates, unless the user has stated the peak. A reading without times gives no rate,
	// and so no wrong one.
	givesRates := r.Rate == 0 && other.timeline != nil
	sameRates := alike(r.peak.Rate, other.peak.Rate) && alike(float64(r.span), float64(other.span))
	return slices.EqualFunc(r.peak.Imbalances, other.peak.Imbalances, alike) && (sameRates || !givesRates)
}

// busiest returns a number in proportion to the load of today's busiest partition, after measure.
func (r *timeReading) busiest() float64 {
	return r.peak.Imbalances[0] * cmp.Or(r.Rate, r.peak.Rate)
}

// manyPartitions stands for the counts that a plan may choose. On so many, the burst of a key shows even if that key
// has a quiet partition today. A higher value would ask about bursts that no plan notices.
const manyPartitions = 100

// measure asks the planner for the peak of a reading, once.
func (r *timeReading) measure() (err error) {
	if r.peak.Imbalances != nil {
		return nil
	}
	topic := r.Stated.Topic()
	topic.Partitions = usualPartitions
	if len(r.Stated.Partitions) > 0 {
		topic.Partitions = r.Stated.Partitions[0]
	}
	r.peak, err = plan.PeakOf(r.keysAndTimes(), topic, r.Demand, manyPartitions)
	return err
}

// keysAndTimes returns the traffic without its observed partitions, which are the same in every reading.
func (r *timeReading) keysAndTimes() *traffic.Traffic {
	t := r.traffic
	return &traffic.Traffic{Keys: t.Keys, Trace: t.Trace, Timeline: t.Timeline, KeyBucket: t.KeyBucket}
}

// reportTime tells the user which column is the time, and which of the candidates are not.
func (in *collector) reportTime(chosen string, candidates []timeCandidate) {
	var others []string
	for _, c := range candidates {
		if c.selector != chosen {
			others = append(others, c.selector)
		}
	}
	text := fmt.Sprintf("%s: using the column %s as the time", in.name, quote(chosen))
	if others == nil {
		in.note(text + "; to ignore it, use " + in.timeFlag(noColumn))
		return
	}
	in.note(fmt.Sprintf("%s, and not %s; select another as in %s", text, quoteList(others, shownColumns), in.timeFlag(others[0])))
}

// timeFlag returns the user's --columns with the given time.
func (in *collector) timeFlag(selector string) string {
	c := in.given.Columns
	c.Key, c.Tenant = "", "" // These have their own flags, which stay as they are.
	c.Time = selector
	return c.flags()
}
