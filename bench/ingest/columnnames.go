package ingest

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// Columns selects input columns or JSON members that do not have the standard names: key, count,
// bytes, tenant, partition, and time, timestamp or ts. Names ignore case and surrounding spaces.
//
// An empty field means the standard name, and "-" means no column. A number selects by position,
// starting at 1, and needs no header. A selected column must exist and has only that role.
type Columns struct {
	Key, Count, Bytes, Tenant, Time, Partition string
}

// roleNames holds the standard column name of each role.
var roleNames = [...]string{
	keyRole: keyColumn, countRole: countColumn, bytesRole: bytesColumn, tenantRole: tenantColumn,
	partitionRole: partitionColumn, timeRole: timeColumn,
}

// partitionNames are other names that exports give the partition column.
var partitionNames = []string{"partition_id", "partitionid", "kafka_partition", "_partition", "rowpartition"}

func (c Columns) isSet() bool { return c != Columns{} }

// noColumn is the name that turns a role off.
const noColumn = "-"

// columnNumber returns the position that a name stands for, or 0 if it is not a number.
func columnNumber(name string) int {
	n, _ := strconv.Atoi(name)
	return max(n, 0)
}

// byPosition reports whether columns are selected, and all of them by position.
func (c Columns) byPosition() bool {
	return len(c.roles()) > 0 && every(c.roles(), func(r role) bool { return columnNumber(*c.field(r)) > 0 })
}

// resolve replaces positions by the names in a header.
func (c Columns) resolve(header []string) Columns {
	for _, r := range c.roles() {
		if n := columnNumber(*c.field(r)); n > 0 && n <= len(header) {
			*c.field(r) = cmp.Or(header[n-1], " ") // An empty name would mean the default. Spaces are ignored.
		}
	}
	return c
}

// field returns the field of c for a role.
func (c *Columns) field(r role) *string {
	return [...]*string{
		keyRole: &c.Key, countRole: &c.Count, bytesRole: &c.Bytes, tenantRole: &c.Tenant,
		partitionRole: &c.Partition, timeRole: &c.Time,
	}[r]
}

// roles returns the roles for which the user has selected a column.
func (c Columns) roles() (list []role) {
	for r := keyRole; r <= timeRole; r++ {
		if name := *c.field(r); name != "" && name != noColumn {
			list = append(list, r)
		}
	}
	return list
}

// named returns the role that the user gave to a normalised column name, or unused.
func (c *Columns) named(name string) role {
	for _, r := range c.roles() {
		if columnName([]byte(*c.field(r))) == name {
			return r
		}
	}
	return unused
}

// role returns the role of a normalised column name. Among several time columns, the lowest rank
// wins.
func (c *Columns) role(name string) (r role, rank int) {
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
	for rank, standard := range timeNames {
		if standard == name && c.Time == "" {
			return timeRole, rank
		}
	}
	return unused, 0
}

// ParseColumns parses ROLE=NAME[,ROLE=NAME…], as in key=order_id,count=events. A name that
// contains a comma must be quoted as in CSV. Unknown or repeated roles are errors.
func ParseColumns(text string) (Columns, error) {
	var c Columns
	for rest := text; ; {
		word, after, ok := strings.Cut(rest, "=")
		if !ok || strings.Contains(word, ",") {
			return Columns{}, fmt.Errorf("%s: want ROLE=NAME[,ROLE=NAME…], as in key=order_id,count=events", quote([]byte(rest)))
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
		return "", "", fmt.Errorf(`%s: want a name in double quotes, as in key="order, id"; double any inner quote`, quote([]byte(text)))
	}
	return string(inside), text[end:], nil
}

func (c *Columns) set(word, name string) error {
	for r := keyRole; r <= timeRole; r++ {
		if roleNames[r] != columnName([]byte(word)) {
			continue
		}
		switch {
		case strings.TrimSpace(name) == "":
			return fmt.Errorf("%s= needs a column name, as in %[1]s=order_id", roleNames[r])
		case strings.TrimSpace(name) == "0":
			return fmt.Errorf("%s=0: positions start at 1, so the first column is %[1]s=1", roleNames[r])
		case *c.field(r) != "":
			return fmt.Errorf("%s is given twice, as %s and %s: give it once", roleNames[r], quote([]byte(*c.field(r))), quote([]byte(name)))
		}
		*c.field(r) = strings.TrimSpace(name)
		return nil
	}
	return fmt.Errorf("%s is not a column role: want key, count, bytes, tenant, time or partition before the =", quote([]byte(word)))
}

// check returns an error if a column has two roles.
func (c Columns) check() error {
	for _, r := range c.roles() {
		name := *c.field(r)
		if first := c.named(columnName([]byte(name))); first != r {
			return fmt.Errorf("column %s is given for %s and for %s: a column can have only one role", quote([]byte(name)), roleNames[first], roleNames[r])
		}
	}
	return nil
}

// String returns the syntax of [ParseColumns].
func (c Columns) String() string {
	var list []string
	for r := keyRole; r <= timeRole; r++ {
		name := *c.field(r)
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
	if !o.Columns.isSet() {
		return nil
	}
	if o.Format != Auto && o.Format != "" {
		if f, err := formatNamed(o.Format); err == nil && !f.columns {
			return errors.New(noColumns(string(f.name)))
		}
	}
	return o.Columns.check()
}

// noColumns returns the message for using --columns with a format that has no columns.
func noColumns(label string) string {
	fix := "remove --columns"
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
)
