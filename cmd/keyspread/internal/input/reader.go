package input

import (
	"context"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
)

// Options say how a [Reader] reads. Copies share their slices and maps, so replace those instead of editing them.
type Options struct {
	Flags   remedy.Flags // of the command, for the remedies in errors and notes
	Outputs []Output     // none of them may be an input
	Seed    uint64       // for generated keys and for random samples

	NeedsColumns    bool // the user has named a tenant or other columns, which generated keys do not have
	NeedsFile       bool // the user has set options that do not apply to a topic
	ComparesClients bool // the stated clients are alternatives
	AllClients      bool // the user has asked for every client, without naming them

	Files     formats.Options // its Columns also select the key and the tenant of any other input
	Topics    TopicOptions
	Generated GeneratedOptions
}

// An Output is a file that the command will write, with the flag that names it.
type Output struct{ Flag, Path string }

// TopicOptions apply to a live topic.
type TopicOptions struct {
	Enabled                  bool // the command reads topics, and decodes keys with their schemas
	Connection               Connection
	Scan                     scan.Options
	KeepPartial              bool // continue with the records of a scan that ended early
	RegistryURL              string
	KeySchemas, ValueSchemas *serde.Schemas // they take precedence over the registry
}

// GeneratedOptions apply to a description or a scenario.
type GeneratedOptions struct {
	Order         string                   // as in traffic.Traffic
	Detail        traffic.Detail           // commands that simulate need only the heavy keys
	OverridesSeed bool                     // Options.Seed also replaces that of a scenario
	Peak          time.Duration            // if not 0, it replaces that of a scenario
	RecordSize    int64                    // likewise, in bytes
	ScenarioFix   func(path string) string // says what to do with keys that are given in place of a scenario
}

// A Reader reads inputs with options that never change. Each read returns what it has learnt in a [Result].
type Reader struct {
	Console *ui.Console // receives the remarks and the progress bars

	options Options
	shared  *resources
}

// resources live as long as a command, and all Readers that derive from one another share them. A pipe can be read only
// once and a topic keeps growing, so a read with another key must find the same copy. The registry should be asked only
// once for each schema, and [Reader.CheckUnused] must know of a connection that any of the Readers has made.
type resources struct {
	stdin     io.Reader
	sources   map[string]Source         // by path, those that Identify has decided
	scenarios map[string]*scenario.File // by path
	copies    map[string]*inputCopy     // by path
	peeked    map[string]io.ReadCloser  // by path, the pipes that peek has opened
	connected bool
	registry  func() (*serde.Schemas, error) // the one that the options of Configured name
}

// NewReader returns the first Reader of a command. The context is for the Schema Registry.
func NewReader(ctx context.Context, stdin io.Reader, console *ui.Console, o Options) *Reader {
	shared := &resources{
		stdin: stdin, sources: map[string]Source{}, scenarios: map[string]*scenario.File{},
		copies: map[string]*inputCopy{}, peeked: map[string]io.ReadCloser{},
	}
	return newReader(console, o, shared).Configured(ctx, o)
}

// Configured returns a Reader with all new options, including those for the Schema Registry. It keeps the pipes that r has opened.
func (r *Reader) Configured(ctx context.Context, o Options) *Reader {
	configured := newReader(r.Console, o, r.shared)
	r.shared.registry = sync.OnceValues(func() (*serde.Schemas, error) { return configured.Registry(ctx, o.Topics.RegistryURL) })
	return configured
}

func newReader(console *ui.Console, o Options, shared *resources) *Reader {
	r := &Reader{Console: console, options: o, shared: shared}
	if o.Topics.Enabled { // These must use the schema files of this Reader, and not those of the one it derives from.
		r.options.Files.Resolve = r.ResolveEncoding
		r.options.Files.KeySchema = r.keySchema
	}
	return r
}

// Options returns a copy of the options.
func (r *Reader) Options() Options { return r.options }

// With returns another Reader, whose options are a copy that change has edited.
func (r *Reader) With(change func(*Options)) *Reader {
	o := r.options
	change(&o)
	return newReader(r.Console, o, r.shared)
}

// WithKey returns another Reader, whose key is a field or a template. The name "" selects the input's own key.
func (r *Reader) WithKey(name string) *Reader {
	return r.With(func(o *Options) {
		columns := &o.Files.Columns
		columns.Key = name
		if key, _ := formats.ParseKey(name); key != nil && strings.EqualFold(columns.Tenant, key.Field()) {
			columns.Tenant = "" // A column has only one role.
		}
	})
}
