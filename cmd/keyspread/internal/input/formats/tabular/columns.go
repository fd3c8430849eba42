package tabular

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/traffic/keytemplate"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/celltext"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/remarks"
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
// Count may be a range of columns such as mon..sun, which are added up. Time may be in parts, as in date+hour or slot*5m; see [TimeParts].
type Columns struct {
	Key, Count, Bytes, Tenant, Time, Partition string

	// Counter names the count if that holds running totals, and is "-" if the user says that it does not.
	Counter string

	extras *[]string // see [Columns.Extras]

	Template *keytemplate.Template // the parsed Key, if its fields are columns; see columnsFor
	Measure  string                // the column of a weigher, in place of Count or Bytes; see selectMeasure
	Sample   *Table                // the first rows, once they are known; they rule out columns in a suggestion
}

// RoleNames holds the standard column name of each role.
var RoleNames = [...]string{
	KeyRole: remarks.KeyColumn, CountRole: remarks.CountColumn, BytesRole: remarks.BytesColumn, TenantRole: remarks.TenantColumn,
	PartitionRole: remarks.PartitionColumn, TimeRole: remarks.TimeColumn, MeasureRole: "size or duration",
}

// partitionNames are other names that exports give the partition column, such as _partition in ClickHouse's Kafka
// engine and ROWPARTITION in ksqlDB. Without that column, the client would be assumed instead of detected.
var partitionNames = []string{"partition_id", "partitionid", "kafka_partition", "_partition", "rowpartition"}

// IsSet reports whether any column is selected. Every format can ignore its partitions.
func (c Columns) IsSet() bool {
	c.Sample, c.extras = nil, nil
	return c != Columns{} && c != Columns{Partition: NoColumn}
}

// NoColumn is the column name that means "no column has this role", as in --columns count=-.
const NoColumn = "-"

// ColumnNumber parses a column name such as "2" as a position. It returns 0 if the name is not a number.
func ColumnNumber(name string) int {
	n, _ := strconv.Atoi(name)
	return max(n, 0)
}

// ByPosition reports whether c selects at least one column and uses only positions, not names.
func (c Columns) ByPosition() bool {
	isPosition := func(name string) bool {
		return celltext.Every(strings.Split(name, rangeSeparator), func(end string) bool { return ColumnNumber(end) > 0 })
	}
	return len(c.Roles()) > 0 && celltext.Every(c.Roles(), func(r Role) bool {
		return isPosition(*c.Field(r)) || r == KeyRole && celltext.Every(c.KeyFields(), isPosition)
	})
}

// Resolve replaces positions by the names in a header.
func (c Columns) Resolve(header []string) Columns {
	for _, r := range c.Roles() {
		if n := ColumnNumber(*c.Field(r)); n > 0 && n <= len(header) {
			*c.Field(r) = nameIn(header, n-1)
		}
	}
	return c
}

func (c *Columns) Field(r Role) *string {
	return [...]*string{
		KeyRole: &c.Key, CountRole: &c.Count, BytesRole: &c.Bytes, TenantRole: &c.Tenant,
		PartitionRole: &c.Partition, TimeRole: &c.Time, MeasureRole: &c.Measure,
	}[r]
}

// Roles returns the roles for which the user has selected a column.
func (c Columns) Roles() (list []Role) {
	for r := KeyRole; r <= MeasureRole; r++ {
		if name := *c.Field(r); name != "" && name != NoColumn {
			list = append(list, r)
		}
	}
	return list
}

// Named returns the role that the user gave to a normalised column name, or unused.
func (c *Columns) Named(name string) Role {
	for _, r := range c.Roles() {
		if ColumnName(*c.Field(r)) == name {
			return r
		}
	}
	return Unused
}

// Role returns the role of a column name. The rank orders the standard time names: if a
// header has several, the one with the lowest rank is used.
func (c *Columns) Role(name string) (r Role, rank int) {
	name = ColumnName(name)
	// The user's choice comes first. With --key tenant, the column named tenant is the key and nothing else.
	if r := c.Named(name); r != Unused {
		return r, 0
	}
	if i := FindName(c.Extras(), name); i >= 0 {
		return ExtraRole + Role(i), 0
	}
	for r := KeyRole; r < TimeRole; r++ {
		if RoleNames[r] == name && *c.Field(r) == "" {
			return r, 0
		}
	}
	if c.Partition == "" && slices.Contains(partitionNames, name) {
		return PartitionRole, 0
	}
	if rank := slices.Index(TimeNames[:], name); rank >= 0 && c.Time == "" {
		return TimeRole, rank
	}
	return Unused, 0
}

// MaxExtras is the most columns that [Columns.WithExtra] can add. A survey groups its rows twice for each, and no GROUP BY has so many.
const MaxExtras = 24

// Extras returns the names of the columns with the role [ExtraRole], ExtraRole+1, and so on.
func (c *Columns) Extras() []string {
	if c.extras == nil {
		return nil
	}
	return *c.extras
}

// WithExtra adds a column to the [Columns.Extras].
func (c Columns) WithExtra(name string) Columns {
	c.extras = new(append(slices.Clone(c.Extras()), name))
	return c
}

// WithoutExtras removes all [Columns.Extras].
func (c Columns) WithoutExtras() Columns {
	c.extras = nil
	return c
}

// ParseColumns parses ROLE=NAME[,ROLE=NAME…], as in count=events,time=created_at. The roles are count, counter, bytes, time and
// partition. A name that contains a comma must be quoted as in CSV. Unknown or repeated roles are errors.
func ParseColumns(text string) (Columns, error) {
	var c Columns
	for rest := text; ; {
		word, after, ok := strings.Cut(rest, "=")
		if !ok || strings.Contains(word, ",") {
			return Columns{}, fmt.Errorf("%s: want ROLE=NAME[,ROLE=NAME…], as in count=events,time=created_at", remarks.Quote(rest))
		}
		name, more, err := cutName(after)
		if err == nil {
			err = c.set(word, name)
		}
		if err != nil {
			return Columns{}, err
		}
		if more == "" {
			return c, c.Check()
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
	inside, end := Unquote([]byte(text))
	if end == 0 || end < len(text) && text[end] != ',' {
		return "", "", fmt.Errorf(`%s: want a name in double quotes, as in count="events, total"; double any inner quote`,
			remarks.Quote(text))
	}
	return string(inside), text[end:], nil
}

const counterWord = "counter"

func (c *Columns) set(word, name string) error {
	if ColumnName(word) == counterWord && c.Counter == "" && strings.TrimSpace(name) != "" {
		if c.Counter = strings.TrimSpace(name); c.Counter == NoColumn || c.Counter == c.Count {
			return nil
		}
		word = remarks.CountColumn
	}
	r := Role(max(0, slices.Index(RoleNames[:MeasureRole], ColumnName(word))))
	switch {
	case r == Unused:
		return fmt.Errorf("%s is not a column role: want count, counter, bytes, time or partition before the =", remarks.Quote(word))
	case r == KeyRole || r == TenantRole:
		return fmt.Errorf("the %s has its own flag; use --%[1]s %s", RoleNames[r], words.ShellQuote(cmp.Or(name, "NAME")))
	case strings.TrimSpace(name) == "":
		return fmt.Errorf("%s= needs a column name, as in %[1]s=events", RoleNames[r])
	case *c.Field(r) != "":
		return fmt.Errorf("%s is given twice, as %s and %s: give it once", RoleNames[r], remarks.Quote(*c.Field(r)), remarks.Quote(name))
	}
	*c.Field(r) = strings.TrimSpace(name)
	return nil
}

// Check returns an error if a position is invalid or a column has two roles.
func (c Columns) Check() error {
	for _, r := range c.Roles() {
		name := *c.Field(r)
		if name == "0" {
			return fmt.Errorf("the %s is column 0, but positions start at 1", RoleNames[r])
		}
		if first := c.Named(ColumnName(name)); first != r {
			return fmt.Errorf("column %s is given for %s and for %s: a column can have only one role", remarks.Quote(name),
				RoleNames[first], RoleNames[r])
		}
	}
	return nil
}

// Flags returns the command-line flags that select c, quoted for a shell.
func (c Columns) Flags() string {
	var flags, others []string
	add := func(word, name string) {
		if strings.Contains(name, ",") || strings.HasPrefix(name, `"`) {
			name = `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
		}
		others = append(others, word+"="+name)
	}
	for _, r := range RoleOrder {
		switch name := *c.Field(r); {
		case name == "", r == MeasureRole, r == CountRole && name == c.Counter && name != NoColumn:
		case r == KeyRole || r == TenantRole:
			flags = append(flags, "--"+RoleNames[r], words.ShellQuote(name))
		default:
			add(RoleNames[r], name)
		}
	}
	if c.Counter != "" {
		add(counterWord, c.Counter)
	}
	if others != nil {
		flags = append(flags, "--columns", words.ShellQuote(strings.Join(others, ",")))
	}
	return strings.Join(flags, " ")
}

// A Role is the meaning of a column.
type Role uint8

const (
	Unused Role = iota
	KeyRole
	CountRole
	BytesRole
	TenantRole
	PartitionRole
	TimeRole
	MeasureRole // The user selects a measure as the count or the bytes.
	ExtraRole   // This and all higher values have no name; see [Columns.Extras].
)

// HeaderlessWidth is the number of columns in the widest default layout for tables without a header.
const HeaderlessWidth = 4

// ColumnName normalises a column name for comparison.
func ColumnName(name string) string { return strings.ToLower(strings.TrimSpace(name)) }

// RoleOrder is the order in which fields are parsed and described.
var RoleOrder = []Role{KeyRole, CountRole, BytesRole, TenantRole, TimeRole, PartitionRole, MeasureRole}

// A ColumnIndex holds the position of the column for each role, or -1.
type ColumnIndex [MeasureRole + 1]int

// NewColumnIndex returns the index of a table whose columns have the given roles.
func NewColumnIndex(roles ...Role) (c ColumnIndex) {
	for r := range c {
		c[r] = slices.Index(roles, Role(r))
	}
	return c
}

// Index finds the columns in a header. The time column is ignored unless withTime is set.
func (c Columns) Index(header []string, withTime bool) (ColumnIndex, *remarks.Error) {
	index, timeRank := NewColumnIndex(), c.TimeRank(header)
	for i, name := range header {
		r, rank := c.Role(name)
		if r == Unused || r >= ExtraRole || r == TimeRole && (!withTime || rank != timeRank) {
			continue
		}
		if index[r] >= 0 {
			return index, &remarks.Error{Problem: "duplicate column " + remarks.Quote(name), Fix: "rename one of them"}
		}
		index[r] = i
	}
	if parts := c.KeyParts(header); parts != nil {
		index[KeyRole] = parts[0]
	}
	if parts := c.CountParts(header); parts != nil {
		index[CountRole] = parts[0]
	}
	if readErr := cmp.Or(c.Missing(header), c.CheckRange(header)); readErr != nil || index[KeyRole] >= 0 {
		return index, readErr
	}
	return index, c.NoKeyError(header)
}

// TimeRank returns the rank of the preferred time column in a header.
func (c Columns) TimeRank(header []string) int {
	lowest := len(TimeNames)
	for _, name := range header {
		if r, rank := c.Role(name); r == TimeRole {
			lowest = min(lowest, rank)
		}
	}
	return lowest
}

// QuoteList quotes names for a message and shortens the list to the first shown entries.
func QuoteList(names []string, shown int) string {
	var list []string
	for i, name := range names {
		if i == shown {
			list = append(list, fmt.Sprintf("and %d more", len(names)-shown))
			break
		}
		list = append(list, remarks.Quote(name))
	}
	return strings.Join(list, ", ")
}

// LooksLikeCount matches names such as cnt, total, record_count and count(*).
func LooksLikeCount(name string) bool {
	return MeaningOf(name) == recordCount || HasWord(name, []string{remarks.CountColumn, "cnt", "total", "num"})
}

// WordsOf splits a column name into runs of lower-case letters.
func WordsOf(name string) []string {
	return strings.FieldsFunc(strings.ToLower(name), func(c rune) bool { return c < 'a' || c > 'z' })
}

// ShownColumns is the maximum number of column names in an error.
const ShownColumns = 40

// Missing returns an error if the user named a column that a header does not have.
func (c Columns) Missing(header []string) *remarks.Error {
	for _, r := range c.Roles() {
		if !c.Has(header, r) {
			return c.MissingColumnError(r, header)
		}
	}
	return nil
}

// MissingColumnError reports that the column selected for a role is not in the header.
func (c Columns) MissingColumnError(r Role, header []string) *remarks.Error {
	name := *c.Field(r)
	if r == KeyRole {
		name = c.MissingPart(header)
	}
	if readErr := c.Sample.NoKeyColumn(); r == KeyRole && readErr != nil && slices.Equal(c.Sample.First(), header) {
		return readErr
	}
	*c.Field(r) = ""
	var likely string
	if r == KeyRole {
		likely = c.Guess(header, r)
	}
	return &remarks.Error{
		Likely: likely,
		Field:  "header", Problem: fmt.Sprintf("no column is named %s, the columns are %s", remarks.Quote(name),
			QuoteList(header, ShownColumns)),
		Fix: fmt.Sprintf("choose the %s column, as in %s", RoleNames[r], c.Suggest(header, r)),
	}
}

func (c Columns) NoKeyError(header []string) *remarks.Error {
	if readErr := c.Sample.NoKeyColumn(); readErr != nil {
		return readErr
	}
	c.Key = c.Guess(header, KeyRole)
	fix := "choose the key column, as in " + c.Flags()
	// With the key alone, the next attempt would only ask about the other column.
	if len(header) == 2 && c.Count == "" && !c.HasRole(header, 1) && MeaningOf(header[1]) == unknown {
		fix += "; if the other column is a count, add " + Columns{Count: Selector(header, 1)}.Flags()
	}
	return &remarks.Error{Field: "header", Problem: "no column is named key, the columns are " + QuoteList(header, ShownColumns), Fix: fix}
}

// NoPairError reports that the key or partition column is missing where both are required.
func (c Columns) NoPairError(header []string) *remarks.Error {
	missing := slices.DeleteFunc([]Role{KeyRole, PartitionRole}, func(r Role) bool { return c.Has(header, r) })
	return &remarks.Error{
		Field: "header", Problem: "both a key and a partition column are needed, but the columns are " + QuoteList(header,
			ShownColumns),
		Fix: "choose them, as in " + c.Suggest(header, missing...) + " or pass key,partition without a header",
	}
}

// Suggest returns flags that add the most likely column for each of the roles.
func (c Columns) Suggest(header []string, roles ...Role) string {
	for _, r := range roles {
		*c.Field(r) = c.Guess(header, r)
	}
	return c.Flags()
}

// Guess returns the most likely column for a role, or else the placeholder NAME.
func (c Columns) Guess(header []string, r Role) string {
	name := c.Likely(header, r)
	if i := c.Find(header, r); name == "" && i >= 0 {
		name = header[i] // Fall back to the standard name.
	}
	if name == "" && r == KeyRole && c.Tenant == "" && c.Has(header, TenantRole) {
		name = remarks.TenantColumn
	}
	return cmp.Or(name, "NAME")
}

// Find returns the index of the first column in header that has the wanted role, or -1.
func (c Columns) Find(header []string, want Role) int {
	if parts := c.KeyParts(header); want == KeyRole && parts != nil {
		return parts[0]
	}
	if parts := c.CountParts(header); want == CountRole && parts != nil {
		return parts[0]
	}
	return slices.IndexFunc(header, func(name string) bool {
		r, _ := c.Role(name)
		return r == want
	})
}

func (c Columns) Has(header []string, r Role) bool { return c.Find(header, r) >= 0 }

// HasRole reports whether a column has a role of its own, or is a part of the key.
func (c Columns) HasRole(header []string, column int) bool {
	r, _ := c.Role(header[column])
	return r != Unused || slices.Contains(c.KeyParts(header), column)
}

// Likely guesses the column for a role from its name. It returns "" if no name fits.
func (c Columns) Likely(header []string, r Role) string {
	// The tests are in order of confidence.
	fits := map[Role][]func(name string) bool{
		KeyRole: {
			func(name string) bool { return strings.HasSuffix(name, "key") },
			func(name string) bool { return strings.HasSuffix(name, "id") },
			func(name string) bool { return name == "" }, // the index of pandas
			func(name string) bool { return MeaningOf(name) == unknown },
			func(name string) bool { return !strings.Contains(name, "offset") },
		},
		CountRole:     {LooksLikeCount},
		PartitionRole: {func(name string) bool { return strings.Contains(name, "part") }},
	}[r]
	if r == KeyRole && c.Sample != nil && len(c.Sample.Rows) > MinRows {
		// A constant column may be the topic, and is the last resort.
		if varying := slices.DeleteFunc(slices.Clone(header), c.Sample.isConstant); len(varying) < len(header) {
			if name := c.Likely(varying, r); name != "" {
				return name
			}
		}
	}
	for _, fit := range fits {
		for _, name := range header {
			plain := ColumnName(name)
			role, _ := c.Role(plain)
			if plain == "" && fit(plain) && c.Sample.hasLabels(name) {
				return Selector(c.Sample.First(), FindName(c.Sample.First(), name))
			}
			// A name that quote would escape or shorten could not be pasted into a command.
			if role == Unused && plain != "" && remarks.Quote(name) == `"`+name+`"` && fit(plain) && (r != KeyRole || c.Sample.mayBeKey(name)) {
				return strings.TrimSpace(name)
			}
		}
	}
	return ""
}

// FindColumn returns the index of the column that a name or a position selects, or -1.
func FindColumn(header []string, name string) int {
	if n := ColumnNumber(name); n > 0 && n <= len(header) && !strings.Contains(name, "+") {
		return n - 1
	}
	return FindName(header, name)
}

// FindName returns the index of the first column with a name, even if that name is a number, or -1.
func FindName(header []string, name string) int {
	return slices.IndexFunc(header, func(h string) bool { return ColumnName(h) == ColumnName(name) })
}

// Unquote parses the quoted field at the start of raw. The length includes the quotes, or is 0 for
// an unclosed field.
func Unquote(raw []byte) (text []byte, length int) {
	for i := 1; i < len(raw); i++ {
		if raw[i] != '"' {
			continue
		}
		i++
		// Two quotes in a row stand for one quote (RFC 4180, section 2). A single quote ends the field.
		if i == len(raw) || raw[i] != '"' {
			if text = raw[1 : i-1]; bytes.IndexByte(text, '"') >= 0 { // ReplaceAll always allocates.
				text = bytes.ReplaceAll(text, []byte(`""`), []byte(`"`))
			}
			return text, i
		}
	}
	return nil, 0
}

// TimeNames lists the standard names of the time column in order of preference.
var TimeNames = [...]string{remarks.TimeColumn, "timestamp", "ts"}

// nameIn returns the name that selects a column in [Columns]. A space matches a column without a name, whereas "" means the default.
func nameIn(header []string, column int) string { return cmp.Or(header[column], " ") }
