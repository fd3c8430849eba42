package ingest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Columns are the names that an input has for its columns, or for the members of its
// objects, where they are not the standard ones: key, count, bytes, tenant, partition,
// and time, timestamp or ts. An empty one stands for the standard name. Names are
// compared without regard to case and to spaces around them.
//
// A number selects a column by position, starting at 1, and needs no header. The name "-"
// selects no column. A selected column must exist, and is used for nothing
// else. A column that has the standard name instead is not used.
type Columns struct {
	Key, Count, Bytes, Tenant, Time, Partition string
}

// roleNames are the standard names, which are also the words for the roles.
var roleNames = [...]string{
	keyRole: keyColumn, countRole: countColumn, bytesRole: bytesColumn, tenantRole: tenantColumn,
	partitionRole: partitionColumn, timeRole: timeColumn,
}

// partitionNames are other names that exports give the partition column.
var partitionNames = []string{"partition_id", "partitionid", "kafka_partition", "_partition", "rowpartition"}

// given reports whether a column is named.
func (c Columns) given() bool { return c != Columns{} }

// noColumn is the name that turns a role off.
const noColumn = "-"

// columnNumber returns the position that a name stands for, or 0 if it is not a number.
func columnNumber(name string) int {
	n, _ := strconv.Atoi(name)
	return max(n, 0)
}

// byPosition reports whether columns are selected, and all of them by position.
func (c Columns) byPosition() bool {
	return len(c.roles()) > 0 && every(c.roles(), func(r role) bool { return columnNumber(*c.of(r)) > 0 })
}

// resolve replaces positions by the names in a header.
func (c Columns) resolve(header []string) Columns {
	for _, r := range c.roles() {
		if n := columnNumber(*c.of(r)); n > 0 && n <= len(header) {
			*c.of(r) = cmp.Or(header[n-1], " ") // An empty name would mean the default. Spaces are ignored.
		}
	}
	return c
}

// of returns where the name for a role stands.
func (c *Columns) of(r role) *string {
	return [...]*string{
		keyRole: &c.Key, countRole: &c.Count, bytesRole: &c.Bytes, tenantRole: &c.Tenant,
		partitionRole: &c.Partition, timeRole: &c.Time,
	}[r]
}

// roles returns those for which a column is named.
func (c Columns) roles() (list []role) {
	for r := keyRole; r <= timeRole; r++ {
		if name := *c.of(r); name != "" && name != noColumn {
			list = append(list, r)
		}
	}
	return list
}

// named returns the role for which a column was named, unused if for none. The name
// is as columnName writes it, here and below.
func (c *Columns) named(name string) role {
	for _, r := range c.roles() {
		if columnName([]byte(*c.of(r))) == name {
			return r
		}
	}
	return unused
}

// role returns what a column is used for. Several may hold the time: the one of the
// least rank does.
func (c *Columns) role(name string) (r role, rank int) {
	if r := c.named(name); r != unused {
		return r, 0
	}
	for r := keyRole; r < timeRole; r++ {
		if roleNames[r] == name && *c.of(r) == "" {
			return r, 0
		}
	}
	if c.Partition == "" && slices.Contains(partitionNames, name) {
		return partitionRole, 0
	}
	for rank, standard := range timeNames {
		if standard == name && c.Time == "" {
			return timeRole, rank
		}
	}
	return unused, 0
}

// ParseColumns parses ROLE=NAME[,ROLE=NAME…], as in key=order_id,count=events. The name
// goes from the first = to the next comma; one with a comma in it stands in double
// quotes, as in CSV: key="order, id".
func ParseColumns(text string) (Columns, error) {
	var c Columns
	for rest := text; ; {
		word, after, ok := strings.Cut(rest, "=")
		if !ok || strings.Contains(word, ",") {
			return Columns{}, fmt.Errorf("%s: want ROLE=NAME[,ROLE=NAME…], as in key=order_id,count=events", quote([]byte(rest)))
		}
		name, more, err := cutName(after)
		if err == nil {
			err = c.name(word, name)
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

// cutName cuts the name at the front of text, and returns what follows: nothing, or a
// comma and more.
func cutName(text string) (name, rest string, err error) {
	if !strings.HasPrefix(text, `"`) {
		if at := strings.IndexByte(text, ','); at >= 0 {
			return text[:at], text[at:], nil
		}
		return text, "", nil
	}
	inside, end := unquote([]byte(text))
	if end == 0 || end < len(text) && text[end] != ',' {
		return "", "", fmt.Errorf(`%s: want a name in double quotes and a comma or the end behind it, as in key="order, id"; a double quote within is written twice`, quote([]byte(text)))
	}
	return string(inside), text[end:], nil
}

// name sets the name of the column for the role that a word says.
func (c *Columns) name(word, name string) error {
	for r := keyRole; r <= timeRole; r++ {
		if roleNames[r] != columnName([]byte(word)) {
			continue
		}
		switch {
		case strings.TrimSpace(name) == "":
			return fmt.Errorf("%s= has no name behind it: want for instance %[1]s=order_id", roleNames[r])
		case strings.TrimSpace(name) == "0":
			return fmt.Errorf("%s=0: positions start at 1, so the first column is %[1]s=1", roleNames[r])
		case *c.of(r) != "":
			return fmt.Errorf("%s is given twice, as %s and %s: give it once", roleNames[r], quote([]byte(*c.of(r))), quote([]byte(name)))
		}
		*c.of(r) = strings.TrimSpace(name)
		return nil
	}
	return fmt.Errorf("%s is nothing that a column is used for: want key, count, bytes, tenant, time or partition before the =", quote([]byte(word)))
}

// check returns an error if a column has two roles.
func (c Columns) check() error {
	for _, r := range c.roles() {
		name := *c.of(r)
		if first := c.named(columnName([]byte(name))); first != r {
			return fmt.Errorf("column %s is given for %s and for %s: name another one, or leave one out", quote([]byte(name)), roleNames[first], roleNames[r])
		}
	}
	return nil
}

// String writes the columns as [ParseColumns] takes them.
func (c Columns) String() string {
	var list []string
	for r := keyRole; r <= timeRole; r++ {
		name := *c.of(r)
		if name == "" {
			continue
		}
		if strings.Contains(name, ",") || strings.HasPrefix(name, `"`) {
			name = `"` + strings.ReplaceAll(name, `"`, `""`) + `"`
		}
		list = append(list, roleNames[r]+"="+name)
	}
	return strings.Join(list, ",")
}

// Check returns an error if options contradict each other.
func (o Options) Check() error {
	if !o.Columns.given() {
		return nil
	}
	if o.Format != Auto && o.Format != "" {
		if f, err := formatNamed(o.Format); err == nil && !f.columns {
			return errors.New(noColumns(string(f.name)))
		}
	}
	return o.Columns.check()
}

// noColumns says that a format has no columns to name.
func noColumns(what string) string {
	fix := "leave --columns out"
	if what == string(KcatJSON) || what == string(RpkJSON) {
		fix += ", or choose --input-format ndjson, which takes the members by their names"
	}
	return fmt.Sprintf("%s: this format has no columns that can be named, as csv, tsv, ndjson and parquet have: %s", what, fix)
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
)
