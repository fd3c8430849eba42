package spreadcmd

import (
	"cmp"
	"context"
	"io"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/detect"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/redact"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports/document"
)

// A MapRequest holds the options of the map command, whose three modes are its methods.
type MapRequest struct {
	Source     *input.Reader
	Args       []string            // the keys, or the file for Detect; none means standard input
	Clients    []*partition.Client // nil means the default client, or all for Presets and Detect
	Partitions []int               // nil means the default count, or any for Detect
	Encodings  []partition.KeyEncoding

	// These apply only to Map.
	StatedColumns bool             // the user has selected fields of the input
	Out           *ui.Writer       // receives the findings, which are known only after the last key
	Names         *redact.Redactor // nil shows the real keys
}

// Presets returns the clients for [ClientsView].
func (o *MapRequest) Presets() ([]*partition.Client, error) {
	if len(o.Args) > 0 {
		return nil, exit.Usagef("--clients lists presets and takes no argument; to select clients, use --client")
	}
	if o.Clients == nil {
		return append(partition.Clients(), partition.Jump()), nil
	}
	return o.Clients, nil
}

// Detect reads keys with their observed partitions, and finds the clients that explain them. The findings are
// about the input.
func (o *MapRequest) Detect(ctx context.Context) (none detect.Detection, _ []finding.Finding, _ error) {
	if len(o.Args) > 1 {
		return none, nil, exit.Usagef("--detect takes one file, not %d", len(o.Args))
	}
	clients := o.Clients
	if o.Source.Options().AllClients {
		clients = nil
	}
	for _, c := range clients {
		if c.Custom || c.IgnoresKey() {
			return none, nil, exit.Usagef("--detect recognises only presets that hash the key; remove %s from --client", c.Name)
		}
	}
	detector := detect.New(clients, o.Encodings, o.Partitions)
	add := func(s formats.Sample) error { return detector.AddCounted(s.Key, s.Null, s.Partition, s.Records) }
	read := func(file io.Reader, name string) ([]finding.Finding, error) {
		return formats.Samples(file, name, o.Source.Options().Files, add)
	}
	path := cmp.Or(cmp.Or(o.Args...), "-")
	findings, err := input.ReadFile(ctx, o.Source, path, read)
	if err != nil {
		return none, nil, err
	}
	return detector.Verdict(), findings, nil
}

// Map returns a document with the partition of each key. The keys are read and redacted while the document is encoded,
// so there is no result to pass to a view, and the document can be encoded only once.
func (o *MapRequest) Map(ctx context.Context) (*document.Document, error) {
	switch files := o.Source.Options().Files; {
	case len(o.Encodings) > 1:
		return nil, exit.Usagef("a list of key encodings needs --detect; give one encoding")
	case files.Coverage > 0:
		return nil, exit.UsageError(formats.ErrNoCounts)
	case o.StatedColumns || !slices.Contains([]formats.Format{"", formats.Auto, formats.Keys}, files.Format):
		return nil, exit.Usagef("--key, --tenant, --columns and --input-format need --detect; " +
			"without it, each whole line is one key")
	}
	m, err := o.newMapper()
	if err != nil {
		return nil, err
	}
	d := mapView(m, func(yield func([]keyPlacement) bool) error { return o.placeKeys(ctx, m, yield) })
	if o.Out.Format == document.JSON || o.Out.Format == document.Text && m.placesOnce() { // These streams have no place for them.
		o.Out.PrintAssumptions(words.Assumptions(m.assumptions))
	} else {
		d.Assumptions = words.Assumptions(m.assumptions)
	}
	return d, nil
}

func (o *MapRequest) newMapper() (m *mapper, err error) {
	topic := formats.Settings{Clients: o.Clients}.Topic()
	partitions, assumed := o.Source.PartitionsOrDefault(o.Partitions, topic)
	if o.Clients == nil {
		assumed = append(assumed, finding.Assumption{Setting: finding.Client, Name: topic.Client.Name})
	}
	m = &mapper{
		partitions:  partitions,
		assumptions: assumed,
		encoding:    cmp.Or(o.Encodings...),
		hashes:      o.Out.Format == document.JSON && o.Names == nil,
	}
	m.clients, err = o.Source.SupportedClients(input.ClientsOrDefault(o.Clients, topic), func(c *partition.Client) error {
		return c.Allows(slices.Max(m.partitions))
	})
	if n := len(m.clients) * len(m.partitions); n > limits.ListLength {
		return nil, exit.Usagef("each key would have %s; give fewer partition counts or clients",
			limits.Over(float64(n), "placements", limits.ListLength))
	}
	for i, client := range m.clients {
		m.clients[i] = client.ForEncoding(m.encoding)
	}
	return m, err
}

// placeKeys yields the placements of each key, and then prints the remarks about all of them.
func (o *MapRequest) placeKeys(ctx context.Context, m *mapper, yield func([]keyPlacement) bool) error {
	stated := formats.Settings{Encoding: &m.encoding, AssumedEncoding: o.Encodings == nil}
	err := eachKey(ctx, o.Source, o.Args, stated, o.Names, func(text string, key []byte) bool {
		name := partition.KeyName(text)
		if o.Names != nil && key != nil && text != "" {
			name = o.Names.Name(partition.KeyName(m.encoding.Text(key)))
		}
		return yield(m.place(name, key))
	})
	o.Out.PrintFindings(words.Findings(o.Source.Options().Flags, m.findings()))
	if o.Out.Format == document.CSV && err == nil { // The other formats include these notes.
		for _, line := range m.agreement() {
			o.Source.Console.Note(line)
		}
	}
	return err
}
