package scenario

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

// ReadOptions say how a scenario is read. The zero value reads one that refers to
// no files and no variables.
type Options struct {
	// Set are changes to the file, applied before it is checked: a path and a YAML
	// value, such as workload.rate=80000/s or strategies[1].salted.salts=16.
	Set []string

	// Partitions replace those of the topic, nil: none.
	Partitions []int

	// RandomSeed replaces that of the scenario, nil: none.
	RandomSeed *uint64

	// Strategies are names of the strategies that are compared, all of the scenario's of
	// that name, or one with default parameters if there is none; nil: those of the
	// scenario, [EveryStrategy]: all there are.
	Strategies []string

	// Variable returns the value of $NAME, nil if there are none.
	Variable func(name string) (value string, ok bool)

	// Open opens a trace or a profile by its name in the scenario, decompressed, and
	// returns its name for messages; nil if there are none.
	Open func(name string) (io.ReadCloser, string, error)

	// Profile, unless nil, is the content of workload.profile, which is then any name
	// and not opened. Its keys are bytes already. It takes the place of other users and
	// of what keys are made of, but not of a trace that is replayed.
	Profile *partition.KeyTable

	// Files says how traces and profiles are read; its encoding and notes are those of
	// the scenario.
	Files ingest.Options

	// Note, unless nil, is told what the user should know at once.
	Note func(string)
}

// ReadScenario reads a scenario, which is the only document of a file; name is the
// file's, for messages. What is missing has its default afterwards. The error is a
// [*config.Error] that names line, problem and fix, unless a file cannot be
// read.
func Read(r io.Reader, name string, o Options) (*Scenario, error) {
	file, err := ReadFile(r, name)
	if err != nil {
		return nil, err
	}
	return file.Scenario(o)
}

// A ScenarioFile is a scenario that is not decoded yet, so that several can be made
// of it that differ in some values.
type File struct {
	name string
	text []byte
}

// ReadFile reads a scenario file into memory without decoding it. The name appears in errors.
func ReadFile(r io.Reader, name string) (*File, error) {
	text, err := io.ReadAll(io.LimitReader(r, config.MaxFileSize+1))
	if err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return &File{name, text}, nil
}

// Scenario makes a scenario of the file.
func (f *File) Scenario(o Options) (*Scenario, error) {
	return f.scenario(o, nil, false)
}

// override returns an edit that sets one value on behalf of a command-line flag.
func override(path, value, flag string) config.Edit {
	return func(d *config.Document) error { return d.Set(path, value, flag) }
}

// scenario makes a scenario with some changes. Those of a sweep may make strategies
// equal.
func (f *File) scenario(o Options, sweepEdits []config.Edit, swept bool) (*Scenario, error) {
	if o.Open == nil {
		o.Open = Opener(filepath.Dir(f.name))
	}
	edits := []config.Edit{func(d *config.Document) error { return selectStrategies(d, o.Strategies) }, config.Overrides(o.Set)}
	if o.Partitions != nil {
		list := strings.ReplaceAll(fmt.Sprint(o.Partitions), " ", ", ")
		edits = append(edits, override("topic.partitions", list, "--partitions"))
	}
	if o.RandomSeed != nil {
		edits = append(edits, override("randomSeed", fmt.Sprint(*o.RandomSeed), "--random-seed"))
	}
	edits = append(append(edits, sweepEdits...), config.Variables(o.Variable))
	s, d, err := config.Load(bytes.NewReader(f.text), f.name, *defaultScenario(), edits...)
	if err != nil {
		return nil, err
	}
	if o.Profile != nil {
		s.useProfile()
	}
	s.setDefaults()
	if err := s.loadInputs(d, o); err != nil {
		return nil, err
	}
	if err := s.check(d, o, swept); err != nil {
		return nil, err
	}
	var variants []Variant
	for _, strat := range s.Strategies {
		variants = append(variants, Variant{Spec: strat})
	}
	s.setVariants(variants)
	return s, nil
}

// Question returns the scenario's question without opening its inputs, or "" if the file is invalid.
func (f *File) Question() string {
	s, _, err := config.Load(bytes.NewReader(f.text), f.name, Scenario{})
	if err != nil {
		return ""
	}
	return s.Question
}

// AllStrategies stands for the names of all strategies, of those for tenants only the ones
// that the scenario lists: which tenants are meant has no default.
const AllStrategies = "all"

// hasStrategy reports whether a scenario has a strategy, with parameters or without.
func hasStrategy(d *config.Document, name string) bool {
	for _, f := range d.Root.Fields {
		if f.Name == "strategies" {
			return slices.ContainsFunc(f.Value.Items, func(item *config.Node) bool {
				return item.Text == name || len(item.Fields) == 1 && item.Fields[0].Name == name
			})
		}
	}
	return false
}

// selectStrategies leaves some strategies in a scenario.
func selectStrategies(d *config.Document, names []string) error {
	if names == nil {
		return nil
	}
	known := strategy.All().Names()
	if slices.Equal(names, []string{AllStrategies}) {
		names = slices.DeleteFunc(slices.Clone(known), func(name string) bool { return strategy.ForTenants(name) && !hasStrategy(d, name) })
	}
	for i, name := range names {
		problem := func(text, fix string) error {
			return &config.Error{Name: "--strategy " + strings.Join(names, ","), Problem: text, Fix: fix}
		}
		if name == AllStrategies {
			return problem("all strategies and others", "write --strategy "+AllStrategies)
		}
		if !slices.Contains(known, name) {
			return problem("unknown strategy "+config.Quote(name), config.Suggest(name, append(known, AllStrategies)))
		}
		if slices.Contains(names[:i], name) {
			return problem(name+" is named twice", "leave one out")
		}
	}
	d.Select("strategies", names, "--strategy")
	return nil
}

// setDefaults gives defaults to lists and choices that were left out.
func (s *Scenario) setDefaults() {
	if s.Strategies == nil {
		s.Strategies = make([]strategy.Spec, 1)
		s.Strategies[0].Choose("key-hash")
	}
	if s.Workload.Arrivals == nil && s.Workload.Replay == nil {
		s.Workload.Arrivals = new(Arrivals)
		s.Workload.Arrivals.Choose("poisson")
	}
	if s.Workload.Key == "" {
		s.Workload.Key = KeyScope(workload.ByUser)
	}
	if s.Workload.Producers == 0 {
		s.Workload.Producers = 1
	}
}

// inputs are what a scenario refers to.
type inputs struct {
	trace    *workload.Trace
	profile  *partition.KeyTable
	hasBytes bool // they tell sizes
	hasNull  bool // some records have no key
}

// tracePath is where a trace is named.
const tracePath = "workload.replay.trace"

// profileRE is how a profile begins, which is no trace.
var profileRE = regexp.MustCompile(`^\s*\{\s*"schema"\s*:\s*"keyspread/profile/`)

// forwardWarnings passes the warnings of a reader on.
func forwardWarnings(o ingest.Options, summary ingest.Summary) {
	for _, warning := range summary.Warnings {
		if o.Note != nil {
			o.Note(warning)
		}
	}
}

// loadInputs reads the files that a scenario refers to.
func (s *Scenario) loadInputs(d *config.Document, o Options) error {
	var err error
	if s.Encoding, err = partition.ParseKeyEncoding(s.Topic.KeyEncoding); err != nil {
		return d.ErrorAt("topic.keyEncoding", err.Error(), "")
	}
	client, err := partition.Lookup(string(s.Topic.Client))
	if err != nil {
		return d.ErrorAt("topic.client", err.Error(), "")
	}
	s.Client = client.ForEncoding(s.Encoding)

	// resolve takes the settings that the scenario leaves out from the partitions in its input.
	resolve := func(summary ingest.Summary, name string) *ingest.Topic {
		var stated ingest.Settings
		if d.At("topic.client") != nil {
			stated.Clients = []*partition.Client{client}
		}
		if d.At("topic.keyEncoding") != nil {
			stated.Encoding = &s.Encoding
		}
		if d.At("topic.partitions") != nil {
			stated.Partitions = s.Topic.Partitions
		}
		topic := ingest.ResolveTopic(summary.Observed, stated)
		topic.Notify(name, o.Note)
		if topic.Observed != nil {
			s.Client, s.Encoding = topic.Clients[0].ForEncoding(topic.Encoding), topic.Encoding
			s.Topic.Client, s.Topic.KeyEncoding = ClientName(s.Client.Name), s.Encoding.String()
			if stated.Partitions == nil {
				s.Topic.Partitions = []int{topic.Partitions}
			}
		}
		return topic
	}
	read := func(path, name string, use func(io.Reader, string, ingest.Options) error) error {
		if name == "" {
			return nil
		}
		failed := func(err error, fix string) error {
			invalid := d.ErrorAt(path, err.Error(), fix)
			invalid.Err = err
			return invalid
		}
		r, shown, err := o.Open(name)
		if err != nil {
			return failed(err, "")
		}
		defer r.Close()
		in := bufio.NewReaderSize(r, 1<<10)
		if start, _ := in.Peek(1 << 10); path == tracePath && profileRE.Match(start) {
			return d.ErrorAt(path, config.Quote(name)+" is a profile, which has keys and no times", "write workload.profile instead of replay, with duration and rate")
		}
		options := o.Files
		options.Encoding, options.Note = s.Encoding, o.Note
		switch err := use(in, shown, options); {
		case err != nil && s.Encoding != partition.Raw:
			return failed(err, "the key encoding is topic.keyEncoding")
		case err != nil:
			return failed(err, "")
		}
		return nil
	}
	if replay := s.Workload.Replay; replay != nil {
		if err := read(tracePath, replay.Trace, func(r io.Reader, name string, o ingest.Options) (err error) {
			var summary ingest.Summary
			s.inputs.trace, summary, err = ingest.ReadTrace(r, name, o)
			s.inputs.hasBytes, s.inputs.hasNull = summary.HasBytes, summary.HasNull
			forwardWarnings(o, summary)
			if err != nil {
				return err
			}
			return s.inputs.trace.Encode(resolve(summary, name).Encode)
		}); err != nil {
			return err
		}
	}
	if o.Profile != nil && s.Workload.Profile != "" {
		s.inputs.profile = o.Profile
		_, bytes := o.Profile.Total()
		s.inputs.hasBytes, s.inputs.hasNull = bytes > 0, o.Profile.HasNull()
		return nil
	}
	return read("workload.profile", s.Workload.Profile, func(r io.Reader, name string, o ingest.Options) (err error) {
		var summary ingest.Summary
		s.inputs.profile, summary, err = ingest.Read(r, name, o)
		s.inputs.hasBytes, s.inputs.hasNull = summary.HasBytes, summary.HasNull
		forwardWarnings(o, summary)
		if err == nil {
			s.inputs.profile, err = resolve(summary, name).Encode(s.inputs.profile)
		}
		return err
	})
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
			r, err := ingest.Open("-", content)
			return r, file, err
		case !filepath.IsAbs(name):
			name = filepath.Join(dir, name)
		}
		r, err := ingest.Open(name, nil)
		return r, name, err
	}
}

var errStdin = errors.New("a scenario cannot refer to standard input; save the input to a file")

// Load reads an embedded scenario by name, or otherwise a file. Embedded names take precedence, so
// they mean the same in every directory.
func Load(path string) (*File, error) {
	if content, name, err := OpenExample(path); err == nil {
		return ReadFile(content, name)
	}
	f, err := os.Open(path)
	if errors.Is(err, fs.ErrNotExist) && !strings.ContainsAny(path, `/\.`) {
		return nil, &config.Error{Name: path, Problem: "no such file or example", Fix: config.Suggest(path, Examples())}
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	return ReadFile(f, path)
}
