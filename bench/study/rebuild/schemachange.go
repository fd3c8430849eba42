package rebuild

// A SchemaChange is a change of the table that a changefeed reads.
type SchemaChange struct {
	At     Days       `json:"at" jsonschema:"example=3y" jsonschema_description:"Since the history began."`
	Change ChangeKind `json:"change" jsonschema:"example=rename"`
	Column string     `json:"column" jsonschema:"minLength=1,example=address"`
}

// A ChangeKind is what happens to a column.
type ChangeKind string

// Kinds of [SchemaChange].
const (
	AddNullable ChangeKind = "add-nullable"
	Rename      ChangeKind = "rename"
	ChangeType  ChangeKind = "type"
	Restructure ChangeKind = "restructure" // into other tables
)

// Names implements config.Enum.
func (ChangeKind) Names() []string {
	return []string{string(AddNullable), string(Rename), string(ChangeType), string(Restructure)}
}

// Breaks reports whether consumers of a changefeed break, each of which maps columns
// by name and type. Those of events do not read the table.
func (k ChangeKind) Breaks() bool { return k != AddNullable }
