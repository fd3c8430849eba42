package formats

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/traffic/keytemplate"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

// This file gives the columns of a table their roles by name. CSV, TSV, JSON and Parquet share these rules, so that the
// same export gives the same answer in each format. grouped.go infers the roles that the names leave open.

// Columns selects input columns or JSON members that do not have the standard names: key, count,
// bytes, tenant, partition, and time, timestamp or ts. Names ignore case and surrounding spaces.
//
// An empty field means the standard name, and "-" means no column. A number selects by position,
// starting at 1, and needs no header. A selected column must exist and has only that role.
//
// Key may be a template, whose fields keep any other role; see package keytemplate and [OwnKey].
// Count may be a range of columns such as mon..sun, which are added up.
type Columns struct {
	Key, Count, Bytes, Tenant, Time, Partition string

	template *keytemplate.Template // the parsed Key, if its fields are columns; see columnsFor
	measure  string                // the column of a weigher, in place of Count or Bytes; see selectMeasure
	sample   *table                // the first rows, once they are known; they rule out columns in a suggestion
}

// roleNames holds the standard column name of each role.
var roleNames = [...]string{
	keyRole: keyColumn, countRole: countColumn, bytesRole: bytesColumn, tenantRole: tenantColumn,
	partitionRole: partitionColumn, timeRole: timeColumn, measureRole: "size or duration",
}

// partitionNames are other names that exports give the partition column, such as _partition in ClickHouse's Kafka
// engine and ROWPARTITION in ksqlDB. Without that column, the client would be assumed instead of detected.
var partitionNames = []string{"partition_id", "partitionid", "kafka_partition", "_partition", "rowpartition"}

// isSet reports whether any column is selected. Every format can ignore its partitions.
func (c Columns) isSet() bool {
	c.sample = nil
	return c != Columns{} && c != Columns{Partition: noColumn}
}

// noColumn is the column name that means "no column has this role", as in --columns count=-.
const noColumn = "-"

// columnNumber parses a column name such as "2" as a position. It returns 0 if the name is not a number.
func columnNumber(name string) int {
	n, _ := strconv.Atoi(name)
	return max(n, 0)
}

// byPosition reports whether c selects at least one column and uses only positions, not names.
func (c Columns) byPosition() bool {
	isPosition := func(name string) bool {
		return every(strings.Split(name, rangeSeparator), func(end string) bool { return columnNumber(end) > 0 })
	}
	return len(c.roles()) > 0 && every(c.roles(), func(r role) bool {
		return isPosition(*c.field(r)) || r == keyRole && every(c.keyFields(), isPosition)
	})
}

// resolve replaces positions by the names in a header.
func (c Columns) resolve(header []string) Columns {
	for _, r := range c.roles() {
		if n := columnNumber(*c.field(r)); n > 0 && n <= len(header) {
			*c.field(r) = cmp.Or(header[n-1], " ") // " " matches an unnamed column, whereas "" selects the default.
		}
	}
	return c
}

func (c *Columns) field(r role) *string {
	return [...]*string{
		keyRole: &c.Key, countRole: &c.Count, bytesRole: &c.Bytes, tenantRole: &c.Tenant,
		partitionRole: &c.Partition, timeRole: &c.Time, measureRole: &c.measure,
	}[r]
}

// roles returns the roles for which the user has selected a column.
func (c Columns) roles() (list []role) {
	for r := keyRole; r <= measureRole; r++ {
		if name := *c.field(r); name != "" && name != noColumn {
			list = append(list, r)
		}
	}
	return list
}

// named returns the role that the user gave to a normalised column name, or unused.
func (c *Columns) named(name string) role {
	for _, r := range c.roles() {
		if columnName(*c.field(r)) == name {
			return r
		}
	}
	return unused
}

// role returns the role of a column name. The rank orders the standard time names: if a
// header has several, the one with the lowest rank is used.
func (c *Columns) role(name string) (r role, rank int) {
	name = columnName(name)
	// The user's choice comes first. With --key tenant, the column named tenant is the key and nothing else.
	if r := c.named(name); r != unused {
		return r, 0
	}
	for r := keyRole; r < timeRole; r++ {
		if roleNames[r] == name && *c.field(r) == "" {
			return r, 0
		}
	}
	if c.Partition == "" && slices.Contains(partitionNames, name) {
		return partitionRole, 0
	}
	if rank := slices.Index(timeNames[:], name); rank >= 0 && c.Time == "" {
		return timeRole, rank
	}
	return unused, 0
}

// ParseColumns parses ROLE=NAME[,ROLE=NAME…], as in count=events,time=created_at. The roles are count, bytes, time and
// partition. A name that contains a comma must be quoted as in CSV. Unknown or repeated roles are errors.
func ParseColumns(text string) (Columns, error) {
	var c Columns
	for rest := text; ; {
		word, after, ok := strings.Cut(rest, "=")
		if !ok || strings.Contains(word, ",") {
			return Columns{}, fmt.Errorf("%s: want ROLE=NAME[,ROLE=NAME…], as in count=events,time=created_at", quote(rest))
		}
		name, more, err := cutName(after)
		if err == nil {
			err = c.set(word, name)
		}
		if err != nil {
			return Columns{}, err
		}
		if more == "" {
			return c, c.check()
		}
		rest = more[1:]
	}
}

// cutName splits text after its first name. The rest is empty or starts with a comma.
func cutName(text string) (name, rest string, err error) {
	if !strings.HasPrefix(text, `"`) {
		if at := strings.IndexByte(text, ','); at >= 0 {
			return text[:at], text[at:], nil
		}
		return text, "", nil
	}
	inside, end := unquote([]byte(text))
	if end == 0 || end < len(text) && text[end] != ',' {
		return "", "", fmt.Errorf(`%s: want a name in double quotes, as in count="events, total"; double any inner quote`,
			quote(text))
	}
	return string(inside), text[end:], nil
}

func (c *Columns) set(word, name string) error {
	r := role(max(0, slices.Index(roleNames[:measureRole], columnName(word))))
	switch {
	case r == unused:
		return fmt.Errorf("%s is not a column role: want count, bytes, time or partition before the =", quote(word))
	case r == keyRole || r == tenantRole:
		return fmt.Errorf("the %s has its own flag; use --%[1]s %s", roleNames[r], words.ShellQuote(cmp.Or(name, "NAME")))
	case strings.TrimSpace(name) == "":
		return fmt.Errorf("%s= needs a column name, as in %[1]s=events", roleNames[r])
	case *c.field(r) != "":
		return fmt.Errorf("%s is given twice, as %s and %s: give it once", roleNames[r], quote(*c.field(r)), quote(name))
	}
	*c.field(r) = strings.TrimSpace(name)
	return nil
}

// check returns an error if a position is invalid or a column has two roles.
func (c Columns) check() error {
	for _, r := range c.roles() {
		name := *c.field(r)
		if name == "0" {
			return fmt.Errorf("the %s is column 0, but positions start at 1", roleNames[r])
		}
		if first := c.named(columnName(name)); first != r {
			return fmt.Errorf("column %s is given for %s and for %s: a column can have only one role", quote(name),
				roleNames[first], roleNames[r])
		}
	}
	return nil
}

// flags returns the command-line flags that select c, quoted for a shell.
func (c Columns) flags() string {
	var flags, others []string
	for _, r := range roleOrder {
		switch name := *c.field(r); {
		case name == "", r == measureRole:
		case r == keyRole || r == tenantRole:
			flags = append(flags, "--"+roleNames[r], words.ShellQuote(name))
		case strings.Contains(name, ",") || strings.HasPrefix(name, `"`):
			others = append(others, roleNames[r]+`="`+strings.ReplaceAll(name, `"`, `""`)+`"`)
		default:
			others = append(others, roleNames[r]+"="+name)
		}
	}
	if others != nil {
		flags = append(flags, "--columns", words.ShellQuote(strings.Join(others, ",")))
	}
	return strings.Join(flags, " ")
}

// Check returns an error if options contradict each other.
func (o Options) Check() error {
	_, partErr := o.cutKeyPart()
	_, formatErr := ParseFormat(string(o.Format))
	t, err := ParseKey(o.Columns.Key)
	if err := cmp.Or(err, partErr, formatErr); err != nil {
		return err
	}
	o.Columns = o.columnsFor(t)
	if !o.Columns.isSet() {
		return nil
	}
	if f, err := formatNamed(o.Format); err == nil && !f.columns {
		return errors.New(o.Columns.noColumns(string(f.name)))
	}
	return o.Columns.check()
}

// noColumns returns the message for selecting columns in a format that has none.
func (c Columns) noColumns(label string) string {
	fix := "remove " + c.flags()
	if label == string(KcatJSON) || label == string(RpkJSON) {
		fix += ", or choose --input-format ndjson to select members by name"
	}
	return fmt.Sprintf("%s: this format has no columns; %s", label, fix)
}

// A role is the meaning of a column.
type role uint8

const (
	unused role = iota
	keyRole
	countRole
	bytesRole
	tenantRole
	partitionRole
	timeRole
	measureRole // The user selects a measure as the count or the bytes.
)

// Standard column names.
const (
	keyColumn    = "key"
	countColumn  = "count"
	bytesColumn  = "bytes"
	tenantColumn = "tenant"
	timeColumn   = "time"
)

// headerlessWidth is the number of columns in the widest default layout for tables without a header.
const headerlessWidth = 4

// columnName normalises a column name for comparison.
func columnName(name string) string { return strings.ToLower(strings.TrimSpace(name)) }

// roleOrder is the order in which fields are parsed and described.
var roleOrder = []role{keyRole, countRole, bytesRole, tenantRole, timeRole, partitionRole, measureRole}

// A columnIndex holds the position of the column for each role, or -1.
type columnIndex [measureRole + 1]int

// newColumnIndex returns the index of a table whose columns have the given roles.
func newColumnIndex(roles ...role) (c columnIndex) {
	for r := range c {
		c[r] = slices.Index(roles, role(r))
	}
	return c
}

// index finds the columns in a header. The time column is ignored unless withTime is set.
func (c Columns) index(header []string, withTime bool) (columnIndex, *ReadError) {
	index, timeRank := newColumnIndex(), c.timeRank(header)
	for i, name := range header {
		r, rank := c.role(name)
		if r == unused || r == timeRole && (!withTime || rank != timeRank) {
			continue
		}
		if index[r] >= 0 {
			return index, &ReadError{Problem: "duplicate column " + quote(name), Fix: "rename one of them"}
		}
		index[r] = i
	}
	if parts := c.keyParts(header); parts != nil {
		index[keyRole] = parts[0]
	}
	if parts := c.countParts(header); parts != nil {
		index[countRole] = parts[0]
	}
	if readErr := cmp.Or(c.missing(header), c.checkRange(header)); readErr != nil || index[keyRole] >= 0 {
		return index, readErr
	}
	return index, c.noKeyError(header)
}

// timeRank returns the rank of the preferred time column in a header.
func (c Columns) timeRank(header []string) int {
	lowest := len(timeNames)
	for _, name := range header {
		if r, rank := c.role(name); r == timeRole {
			lowest = min(lowest, rank)
		}
	}
	return lowest
}

// quoteList quotes names for a message and shortens the list to the first shown entries.
func quoteList(names []string, shown int) string {
	var list []string
	for i, name := range names {
		if i == shown {
			list = append(list, fmt.Sprintf("and %d more", len(names)-shown))
			break
		}
		list = append(list, quote(name))
	}
	return strings.Join(list, ", ")
}

// looksLikeCount matches names such as cnt, total, record_count and count(*).
func looksLikeCount(name string) bool {
	return meaningOf(name) == recordCount || hasWord(name, []string{countColumn, "cnt", "total", "num"})
}

// wordsOf splits a column name into runs of lower-case letters.
func wordsOf(name string) []string {
	return strings.FieldsFunc(strings.ToLower(name), func(c rune) bool { return c < 'a' || c > 'z' })
}

// shownColumns is the maximum number of column names in an error.
const shownColumns = 40

// missing returns an error if the user named a column that a header does not have.
func (c Columns) missing(header []string) *ReadError {
	for _, r := range c.roles() {
		if !c.has(header, r) {
			return c.missingColumnError(r, header)
		}
	}
	return nil
}

// missingColumnError reports that the column selected for a role is not in the header.
func (c Columns) missingColumnError(r role, header []string) *ReadError {
	name := *c.field(r)
	if r == keyRole {
		name = c.missingPart(header)
	}
	if readErr := c.sample.noKeyColumn(); r == keyRole && readErr != nil && slices.Equal(c.sample.first(), header) {
		return readErr
	}
	*c.field(r) = ""
	var likely string
	if r == keyRole {
		likely = c.guess(header, r)
	}
	return &ReadError{
		Likely: likely,
		Field:  "header", Problem: fmt.Sprintf("no column is named %s, the columns are %s", quote(name),
			quoteList(header, shownColumns)),
		Fix: fmt.Sprintf("choose the %s column, as in %s", roleNames[r], c.suggest(header, r)),
	}
}

func (c Columns) noKeyError(header []string) *ReadError {
	if readErr := c.sample.noKeyColumn(); readErr != nil {
		return readErr
	}
	c.Key = c.guess(header, keyRole)
	fix := "choose the key column, as in " + c.flags()
	// With the key alone, the next attempt would only ask about the other column.
	if len(header) == 2 && c.Count == "" && !c.hasRole(header, 1) && meaningOf(header[1]) == unknown {
		fix += "; if the other column is a count, add " + Columns{Count: selector(header, 1)}.flags()
	}
	return &ReadError{Field: "header", Problem: "no column is named key, the columns are " + quoteList(header, shownColumns), Fix: fix}
}

// noPairError reports that the key or partition column is missing where both are required.
func (c Columns) noPairError(header []string) *ReadError {
	missing := slices.DeleteFunc([]role{keyRole, partitionRole}, func(r role) bool { return c.has(header, r) })
	return &ReadError{
		Field: "header", Problem: "both a key and a partition column are needed, but the columns are " + quoteList(header,
			shownColumns),
		Fix: "choose them, as in " + c.suggest(header, missing...) + " or pass key,partition without a header",
	}
}

// suggest returns flags that add the most likely column for each of the roles.
func (c Columns) suggest(header []string, roles ...role) string {
	for _, r := range roles {
		*c.field(r) = c.guess(header, r)
	}
	return c.flags()
}

// guess returns the most likely column for a role, or else the placeholder NAME.
func (c Columns) guess(header []string, r role) string {
	name := c.likely(header, r)
	if i := c.find(header, r); name == "" && i >= 0 {
		name = header[i] // Fall back to the standard name.
	}
	if name == "" && r == keyRole && c.Tenant == "" && c.has(header, tenantRole) {
		name = tenantColumn
	}
	return cmp.Or(name, "NAME")
}

// find returns the index of the first column in header that has the wanted role, or -1.
func (c Columns) find(header []string, want role) int {
	if parts := c.keyParts(header); want == keyRole && parts != nil {
		return parts[0]
	}
	if parts := c.countParts(header); want == countRole && parts != nil {
		return parts[0]
	}
	return slices.IndexFunc(header, func(name string) bool {
		r, _ := c.role(name)
		return r == want
	})
}

func (c Columns) has(header []string, r role) bool { return c.find(header, r) >= 0 }

// hasRole reports whether a column has a role of its own, or is a part of the key.
func (c Columns) hasRole(header []string, column int) bool {
	r, _ := c.role(header[column])
	return r != unused || slices.Contains(c.keyParts(header), column)
}

// likely guesses the column for a role from its name. It returns "" if no name fits.
func (c Columns) likely(header []string, r role) string {
	// The tests are in order of confidence.
	fits := map[role][]func(name string) bool{
		keyRole: {
			func(name string) bool { return strings.HasSuffix(name, "key") },
			func(name string) bool { return strings.HasSuffix(name, "id") },
			func(name string) bool { return meaningOf(name) == unknown },
			func(name string) bool { return !strings.Contains(name, "offset") },
		},
		countRole:     {looksLikeCount},
		partitionRole: {func(name string) bool { return strings.Contains(name, "part") }},
	}[r]
	if r == keyRole && c.sample != nil && len(c.sample.rows) > minRows {
		// A constant column may be the topic, and is the last resort.
		if varying := slices.DeleteFunc(slices.Clone(header), c.sample.isConstant); len(varying) < len(header) {
			if name := c.likely(varying, r); name != "" {
				return name
			}
		}
	}
	for _, fit := range fits {
		for _, name := range header {
			plain := columnName(name)
			role, _ := c.role(plain)
			// A name that quote would escape or shorten could not be pasted into a command.
			if role == unused && plain != "" && quote(name) == `"`+name+`"` && fit(plain) && (r != keyRole || c.sample.mayBeKey(name)) {
				return strings.TrimSpace(name)
			}
		}
	}
	return ""
}

// findColumn returns the index of the column that a name or a position selects, or -1.
func findColumn(header []string, name string) int {
	if n := columnNumber(name); n > 0 && n <= len(header) && !strings.Contains(name, "+") {
		return n - 1
	}
	return findName(header, name)
}

// findName returns the index of the first column with a name, even if that name is a number, or -1.
func findName(header []string, name string) int {
	return slices.IndexFunc(header, func(h string) bool { return columnName(h) == columnName(name) })
}
