package rebuild

// A SchemaChange alters the changefeed's source table.
type SchemaChange struct {
	At     Days       `json:"at" jsonschema:"example=3y" jsonschema_description:"Since the history began."`
	Change ChangeKind `json:"change" jsonschema:"example=rename"`
	Column string     `json:"column" jsonschema:"minLength=1,example=address"`
}

// A ChangeKind is a kind of column change.
type ChangeKind string

// Kinds of [SchemaChange].
const (
	AddNullable ChangeKind = "add-nullable"
	Rename      ChangeKind = "rename"
	ChangeType  ChangeKind = "type"
	Restructure ChangeKind = "restructure" // the column moves to another table
)

// Names implements config.Enum.
func (ChangeKind) Names() []string {
	return []string{string(AddNullable), string(Rename), string(ChangeType), string(Restructure)}
}

// breaks reports whether the change breaks changefeed consumers, which map columns by name and
// type.
func (k ChangeKind) breaks() bool { return k != AddNullable }
