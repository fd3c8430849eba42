package main

import (
	"cmp"
	"io"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/detect"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/spreadcmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

var mapCommand = command{
	name:    "map",
	args:    "[KEY...]",
	summary: "Show the partition of each key, or detect which client wrote a topic",
	help: `Without KEY arguments, each line of standard input is one key.
With --detect, the argument is a file of keys with their observed partitions.

Examples:
  keyspread map -p 12 user-1042 user-8831
  keyspread map -p 6,12 --client java,librdkafka,sarama user-1042
  keyspread map -p 12 --key-encoding int64 8831
  kcat -C -e -t orders -f '%p %k\n' | keyspread map --detect`,
	define: defineMap,
}

type mapOptions struct {
	clients      []*partition.Client
	partitions   []int
	encodings    []partition.KeyEncoding
	list, detect bool
}

func defineMap(r *runner) action {
	var o mapOptions
	bind(r, &o.partitions, distinct(countList(partition.MaxPartitions)), "partitions,p N,...", partitionsUsage)
	bind(r, &o.clients, parseClients, "client,c NAME,...|all", clientUsage)
	bind(r, &o.encodings, listOf(r.source.ParseEncoding), "key-encoding NAME", encodingUsage)
	r.boolFlag(&o.list, "clients", "list the client presets")
	r.boolFlag(&o.detect, "detect", "detect the client, key encoding and partition count")
	r.inputFlags()
	r.outputFlags()
	r.redactFlags()
	return func() (*reports.Document, error) {
		switch err := r.conflict("detect", "clients"); {
		case err != nil:
			return nil, err
		case o.list:
			return listClients(r, o.clients)
		case o.detect:
			return detectClients(r, o)
		}
		return mapKeys(r, o)
	}
}

func listClients(r *runner, clients []*partition.Client) (*reports.Document, error) {
	if len(r.args) > 0 {
		return nil, exit.Usagef("--clients lists presets and takes no argument; to select clients, use --client")
	}
	if clients == nil {
		clients = append(partition.Clients(), partition.Jump())
	}
	return spreadcmd.ClientsView(clients), nil
}

func detectClients(r *runner, o mapOptions) (*reports.Document, error) {
	if len(r.args) > 1 {
		return nil, exit.Usagef("--detect takes one file, not %d", len(r.args))
	}
	if r.cli.String("client") == "all" {
		o.clients = nil
	}
	for _, c := range o.clients {
		if c.Custom || c.IgnoresKey() {
			return nil, exit.Usagef("--detect recognises only presets that hash the key; remove %s from --client", c.Name)
		}
	}
	detector := detect.New(o.clients, o.encodings, o.partitions)
	findings, err := input.ReadFile(r.ctx, &r.source, cmp.Or(r.cli.Args().First(), "-"),
		func(file io.Reader, name string) ([]finding.Finding, error) {
			return formats.Samples(file, name, r.source.Files, func(s formats.Sample) error {
				return detector.Add(s.Key, s.Null, s.Partition)
			})
		})
	r.source.Findings = findings
	if err != nil {
		return nil, err
	}
	return show(r, spreadcmd.DetectView, detector.Verdict()), nil
}

func mapKeys(r *runner, o mapOptions) (*reports.Document, error) {
	switch {
	case len(o.encodings) > 1:
		return nil, exit.Usagef("a list of key encodings needs --detect; give one encoding")
	case r.isSet("coverage"):
		return nil, exit.UsageError(formats.ErrNoCounts)
	case r.isSet("key", "tenant", "columns") || r.source.Files.Format != formats.Auto && r.source.Files.Format != formats.Keys:
		return nil, exit.Usagef("--key, --tenant, --columns and --input-format need --detect; without it, each whole line is one key")
	}
	m, err := newMapper(r, o)
	if err != nil {
		return nil, err
	}
	return spreadcmd.MapView(m, func(yield func([]spreadcmd.KeyPlacement) bool) error {
		err := spreadcmd.EachKey(r.ctx, &r.source, r.args, m.Encoding, r.names, func(text string, key []byte) bool {
			name := partition.KeyName(text)
			if r.out.Redacted && key != nil && text != "" { // The keys are streamed, so show cannot redact them.
				name = r.names.Name(partition.KeyName(m.Encoding.Text(key)))
			}
			return yield(m.Map(name, key))
		})
		r.out.PrintFindings(words.Findings(m.Findings()))
		if r.out.Format == reports.CSV && err == nil { // The other formats include these notes.
			for _, line := range m.Agreement() {
				r.console.Note(line)
			}
		}
		return err
	}), nil
}

func newMapper(r *runner, o mapOptions) (m *spreadcmd.Mapper, err error) {
	topic := formats.Settings{Clients: o.clients}.Topic()
	m = &spreadcmd.Mapper{
		Partitions: r.source.PartitionsOrDefault(o.partitions, topic),
		Encoding:   cmp.Or(o.encodings...),
		Hashes:     r.out.Format == reports.JSON && !r.out.Redacted,
	}
	if o.clients == nil {
		r.console.Notef("assuming --client %s; other clients can choose other partitions", defaultClient)
	}
	m.Clients, err = r.source.SupportedClients(input.ClientsOrDefault(o.clients, topic), func(c *partition.Client) error {
		return c.Allows(slices.Max(m.Partitions))
	})
	for i, client := range m.Clients {
		m.Clients[i] = client.ForEncoding(m.Encoding)
	}
	return m, err
}
