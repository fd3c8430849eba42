package scenario

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/partition"
)

// Options controls how a scenario is read. The zero value uses the file as written.
type Options struct {
	// Set holds PATH=VALUE overrides, such as workload.rate=80000/s or
	// strategies[1].salted.salts=16.
	Set []string

	// Partitions, if not nil, replaces topic.partitions.
	Partitions []int

	// Topic, if not nil, replaces the client and the key encoding.
	Topic *partition.Topic

	// Seed, if not nil, replaces the scenario's seed.
	Seed *uint64

	// Strategies, if not nil, selects strategies by name. A strategy that the file does not list
	// gets default parameters. See also [AllStrategies].
	Strategies []string

	// Open returns the decompressed content of a trace or profile, and its name for messages. The
	// default is [Opener] for the scenario's directory.
	Open func(name string) (io.ReadCloser, string, error)

	// Sample, if not nil, supplies encoded keys that replace the scenario's users or profile. It
	// does not replace a replayed trace.
	Sample *traffic.Traffic

	// Trace, if not nil, is replayed in place of the file that the scenario names. Its keys are already encoded.
	Trace *traffic.Traffic

	// Files configures the input readers. Its Encoding and Note fields are ignored. If the scenario reads no input, the key
	// of Files.Columns replaces workload.key.
	Files formats.Options
	// Order, if set, likewise replaces workload.order.
	Order string

	// Note, if not nil, receives remarks about reading.
	Note func(string)
}

// Read reads and validates a scenario and fills in defaults. The name appears in errors. Invalid
// input yields a [*config.Error] or [config.Errors].
func Read(r io.Reader, name string, o Options) (*Scenario, error) {
	file, err := ReadFile(r, name)
	if err != nil {
		return nil, err
	}
	return file.Scenario(o)
}

// A File is an undecoded scenario, from [ReadFile] or [Scenario.File]. It can be decoded several times with different
// options.
type File struct {
	name     string
	document func() (*config.Document, error) // returns a new tree each time, because edits change the tree
}

// File returns a scenario that was built from flags or a plan as a file, to which [Options] and sweeps apply. Only the
// scenarios that come from the file are ready to run.
func (s *Scenario) File() *File {
	const name = "scenario"
	return &File{name, func() (*config.Document, error) { return config.NewDocument(name, s), nil }}
}

// ReadFile reads a scenario file into memory without decoding it. The name appears in errors.
func ReadFile(r io.Reader, name string) (*File, error) {
	text, err := io.ReadAll(io.LimitReader(r, config.MaxFileSize+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return &File{name, func() (*config.Document, error) {
		d, err := config.Parse(bytes.NewReader(text), name)
		if err == nil {
			migrate(d)
		}
		return d, err
	}}, nil
}

// decode returns the fields of the file after some edits. It opens no input.
func (f *File) decode(edits ...config.Edit) (*Scenario, *config.Document, error) {
	d, err := f.document()
	if err != nil {
		return nil, nil, err
	}
	s := defaultScenario()
	return s, d, d.Decode(s, append(edits, refuseRemoved)...)
}

// Scenario decodes and validates the file, as [Read] does.
func (f *File) Scenario(o Options) (*Scenario, error) {
	return f.scenario(o, nil, false)
}

// override returns an edit that sets one value on behalf of a command-line flag.
func override(path, value, flag string) config.Edit {
	return func(d *config.Document) error { return d.Set(path, value, flag) }
}

// scenario decodes the file with additional edits. If swept is set, duplicate strategies are
// allowed.
func (f *File) scenario(o Options, sweepEdits []config.Edit, swept bool) (*Scenario, error) {
	if o.Note == nil {
		o.Note = func(string) {}
	}
	if o.Open == nil {
		o.Open = Opener(filepath.Dir(f.name))
	}
	edits := []config.Edit{o.selectStrategies, o.selectKey, config.Overrides(o.Set)}
	if o.Partitions != nil {
		var counts []string
		for _, n := range o.Partitions {
			counts = append(counts, strconv.Itoa(n))
		}
		list := "[" + strings.Join(counts, ", ") + "]"
		edits = append(edits, override("topic.partitions", list, "--partitions"))
	}
	if o.Topic != nil {
		edits = append(edits,
			override("topic.client", strconv.Quote(o.Topic.Client.Name), "client"),
			override("topic.keyEncoding", strconv.Quote(o.Topic.Encoding.String()), "keyEncoding"))
	}
	if o.Seed != nil {
		edits = append(edits, override("seed", fmt.Sprint(*o.Seed), "--seed"))
	}
	edits = append(edits, sweepEdits...)
	s, d, err := f.decode(edits...)
	if err != nil {
		return nil, err
	}
	if rate := d.StringAt("workload.rate"); units.IsMeanRate(rate) && s.Workload.Arrivals == nil {
		return nil, d.ErrorAt("workload.rate", rate+" is a mean, but nothing describes the peak", fmt.Sprintf(
			"give the peak, such as %v for 3 times the mean, or add arrivals: poisson for a flat load",
			config.RecordRate(units.Round(3*float64(s.Workload.Rate), 3))))
	}
	if err := s.resolve(d, o, swept); err != nil {
		return nil, err
	}
	return s, nil
}

// resolve fills in the defaults, loads the input and validates s. The document d only gives errors their place.
func (s *Scenario) resolve(d *config.Document, o Options, swept bool) error {
	s.Workload.completeUsers()
	if o.Sample != nil {
		s.useProfile()
	}
	s.setDefaults()
	s.markTenants()
	if err := s.loadInputs(d, o); err != nil {
		return err
	}
	for _, resolve := range []func() *finding.FieldError{s.resolveTraffic, s.resolveKafka} {
		if problem := resolve(); problem != nil {
			return d.ErrorAt(problem.Field, problem.Problem, problem.Fix)
		}
	}
	if err := s.check(d, o, swept); err != nil {
		return err
	}
	if o.Strategies != nil { // The name salted selects all that a file lists, which may include salted-chosen.
		s.Strategies = distinct(s.Strategies)
	}
	var variants []Variant
	for _, spec := range s.Strategies {
		variants = append(variants, Variant{Spec: spec})
	}
	s.setVariants(variants)
	s.assumptions = s.assumed(d)
	return nil
}

// Question returns the scenario's question without opening its inputs, or "" if the file is invalid.
func (f *File) Question() string {
	s, _, err := f.decode()
	if err != nil {
		return ""
	}
	return s.Question
}

// selectKey applies the key and the order of the options to generated users.
func (o Options) selectKey(d *config.Document) (err error) {
	if d.At("workload.profile") != nil || d.At("workload.replay") != nil || o.Sample != nil {
		return nil
	}
	if key := o.Files.Columns.Key; key != "" {
		err = d.Set("workload.key", strconv.Quote(key), "--key")
	}
	if o.Order != "" && err == nil {
		err = d.Set("workload.order", strconv.Quote(o.Order), "--ordered-by")
	}
	return err
}

func (s *Scenario) setDefaults() {
	if s.Strategies == nil {
		s.Strategies = make([]Spec, 1)
		s.Strategies[0].Choose("key-hash")
	}
	if s.Workload.Arrivals == nil && s.Workload.Replay == nil {
		s.Workload.Arrivals = new(Arrivals)
		s.Workload.Arrivals.Choose("poisson")
	}
	s.Workload.Key = cmp.Or(s.Workload.Key, traffic.ByUser)
}

// markTenants gives the listed tenants their kind, so that they get the same pseudonyms as in results.
func (s *Scenario) markTenants() {
	mark := func(names []partition.Name) {
		for i, name := range names {
			names[i] = partition.TenantName(name.Reveal())
		}
	}
	mark(s.NoisyTenants)
	for _, spec := range s.Strategies {
		if policy, ok := spec.Value.(strategy.TenantPolicy); ok && policy.Policy().Quota != nil {
			listed := policy.Policy().Quota.Tenants
			for i := range listed {
				listed[i].Tenant = partition.TenantName(listed[i].Tenant.Reveal())
			}
		}
		switch v := spec.Value.(type) {
		case *strategy.Dedicated:
			mark(v.Tenants)
		case *strategy.PerTenant:
			for _, pool := range v.Pools {
				mark(pool.Tenants)
			}
		}
	}
}

const tracePath = "workload.replay.trace"

// loadInputs resolves the client and key encoding, and reads the trace or profile.
func (s *Scenario) loadInputs(d *config.Document, o Options) error {
	var err error
	if s.topic.Encoding, err = partition.ParseKeyEncoding(s.Topic.KeyEncoding); err == nil && o.Files.Resolve != nil {
		s.topic.Encoding, err = o.Files.Resolve(s.topic.Encoding)
	}
	if err != nil {
		return d.ErrorAt("topic.keyEncoding", err.Error(), "")
	}
	client, err := partition.Lookup(string(s.Topic.Client))
	if err != nil {
		return d.ErrorAt("topic.client", err.Error(), "")
	}
	s.topic.Client = client.ForEncoding(s.topic.Encoding)
	s.traffic = new(traffic.Traffic)
	switch w := s.Workload; {
	case w.Replay != nil && o.Trace != nil:
		s.use(o.Trace)
	case w.Replay != nil:
		return s.readInput(d, o, tracePath, w.Replay.Trace)
	case o.Sample != nil:
		s.use(o.Sample)
		s.traffic.Timeline = o.Sample.Timeline
	case w.Profile != "":
		return s.readInput(d, o, "workload.profile", w.Profile)
	case o.Files.Coverage > 0:
		return d.ErrorAt("workload", formats.ErrNoCounts.Error(), "")
	}
	return nil
}

// use takes over what was recorded, but not how it is sent.
func (s *Scenario) use(t *traffic.Traffic) {
	s.traffic = &traffic.Traffic{
		Keys: t.Keys, Trace: t.Trace, Observed: t.Observed, Origin: t.Origin, Ordering: t.Ordering, KeyBucket: t.KeyBucket,
		Findings: slices.Clone(t.Findings),
	}
}

// readInput reads the trace or profile that the field at path names.
func (s *Scenario) readInput(d *config.Document, o Options, path, name string) error {
	fix := ""
	fail := func(err error) error {
		e := d.ErrorAt(path, err.Error(), fix)
		e.Err = err
		return e
	}
	r, displayName, err := o.Open(name)
	if err != nil {
		return fail(err)
	}
	defer r.Close()
	if s.topic.Encoding != partition.Raw {
		fix = "check topic.keyEncoding"
	}
	o.Files.Stated = s.stated(d)
	o.Files.Note = o.Note
	o.Files.Coverage = cmp.Or(o.Files.Coverage, float64(s.Workload.Coverage))
	o.Files = InputOptions(name, o.Files)
	o.Files.Rate = float64(s.Workload.Rate)
	if path == tracePath {
		o.Files.Times = formats.Replay
	}
	in, err := formats.Load(r, displayName, o.Files)
	if err == nil {
		err = in.RequireKeys()
	}
	if err != nil {
		return fail(err)
	}
	s.use(in.Traffic)
	s.keyedBy = in.KeyedBy
	if bucket := in.Traffic.KeyBucket; bucket > 0 && path != tracePath { // A profile is sent without its times.
		s.add(finding.Finding{Code: finding.TimeBucket, Severity: finding.Blocker, Subject: displayName, Duration: bucket})
	}
	if in.Topic.Partitions > 0 { // Fill in the settings that the file omits.
		s.topic.Client = in.Topic.Client.ForEncoding(in.Topic.Encoding)
		s.topic.Encoding = in.Topic.Encoding
		s.Topic.Client = ClientName(s.topic.Client.Name)
		s.Topic.KeyEncoding = s.topic.Encoding.String()
		if o.Files.Stated.Partitions == nil {
			s.Topic.Partitions = []int{in.Topic.Partitions}
		}
	}
	return nil
}

// stated returns the topic settings that the file has.
func (s *Scenario) stated(d *config.Document) (stated formats.Settings) {
	if d.At("topic.client") != nil {
		client, _ := partition.Lookup(string(s.Topic.Client)) // loadInputs has checked the name.
		stated.Clients = []*partition.Client{client}
	}
	if d.At("topic.keyEncoding") != nil {
		stated.Encoding = &s.topic.Encoding
	}
	if d.At("topic.partitions") != nil {
		stated.Partitions = s.Topic.Partitions
	}
	return stated
}

// Opener returns a function for [Options.Open] that opens embedded inputs and files relative to dir.
func Opener(dir string) func(name string) (io.ReadCloser, string, error) {
	return func(name string) (io.ReadCloser, string, error) {
		switch {
		case name == "-":
			return nil, "", errStdin
		case strings.HasPrefix(name, ExamplePrefix):
			content, file, err := OpenInput(name)
			if err != nil {
				return nil, "", err
			}
			r, err := formats.Open("-", content)
			return r, file, err
		case !filepath.IsAbs(name):
			name = filepath.Join(dir, name)
		}
		r, err := formats.Open(name, nil)
		return r, name, err
	}
}

var errStdin = errors.New("a scenario cannot refer to standard input; save the input to a file")
