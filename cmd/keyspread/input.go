package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
	"github.com/keyspread/keyspread/partition"
)

const (
	defaultClient     = "java"
	defaultPartitions = 12
)

const inputHelp = "INPUT is a file, kafka://HOST:PORT/TOPIC, example:airports, a scenario, or keys=5M,top-key=0.3%."

const scenarioHelp = "SCENARIO is a YAML file, - for standard input, or the name of a built-in scenario."

// inputFlags declares the flags that control how key files are read.
func (r *runner) inputFlags() {
	r.group = inputGroup
	o := &r.input
	o.Note = func(line string) { r.console.Note(line) } // The console does not exist yet.
	bind(r, &o.Format, input.ParseFormat, "input-format FORMAT",
		strings.ReplaceAll(input.FormatNames(), "|", ", ")).def(input.Auto)
	r.flag("columns ROLE=COLUMN,...", "the columns of a file for count, bytes, time and partition, such as count=events",
		func(text string) (err error) {
			o.Columns, err = input.ParseColumns(text)
			return err
		})
	r.fieldFlags()
	r.flag("null-marker TEXT", "text that stands for the null key", func(text string) error {
		o.NullMarker, o.HasNullMarker = text, true
		return nil
	})
	r.flag("totals KEY,...", "rows of a table that are totals, which are left out; or none", func(text string) error {
		o.Totals = []string{}
		if text != "none" {
			o.Totals = strings.Split(text, ",")
		}
		return nil
	})
	bind(r, &o.Coverage, positive(units.ParseShare), "coverage SHARE",
		"share of the traffic that the keys in a table have, such as 30% for a top 100")
	bind(r, &o.SkipBad, intRange(0, math.MaxInt32), "skip-bad N", "skip up to N invalid lines, with a warning")
	r.memoryFlag()
	r.schemaFlags()
	r.kafkaFlags()
}

func (r *runner) fieldFlags() {
	c := &r.input.Columns
	r.flag("key FIELD", "the field that is the key: a column of a file, by name or position; "+
		"or in a topic value:PATH, header:NAME, key:PATH or key:/REGEX/. a+b is a composite key, joined with a colon",
		r.setKeys)
	bind(r, &c.Tenant, nonEmpty, "tenant FIELD", "the field that is the tenant")
}

// readingFlags returns the flags that another command needs to read the same records, each after a space.
func (r *runner) readingFlags(except ...string) (flags string) {
	for _, flag := range []string{
		"null-marker", "input-format", "columns", "totals", "coverage", "skip-bad",
		"since", "until", "sample", "max-rate", "key", "tenant", "command-config",
	} {
		if r.isSet(flag) && !slices.Contains(except, flag) {
			flags += fmt.Sprintf(" --%s=%s", flag, input.ShellQuote(r.cli.String(flag)))
		}
	}
	return flags
}

func (r *runner) memoryFlag() {
	o := &r.input
	r.flag("memory SIZE", "memory limit, beyond which rare keys are sampled", func(text string) error {
		size, err := positiveSize(text)
		o.Memory = input.NewMemoryLimit(size)
		limitHeap(size)
		return err
	}).def("2GiB")
}

func (r *runner) seedFlag() {
	bind(r, &r.seed, parseSeed, "seed SEED", "seed for synthetic keys and random sampling").def(1)
}

const (
	clientUsage   = "producer client; see map --clients (default: detected, or " + defaultClient + ")"
	encodingUsage = "key serialisation, such as int64 or uuid (default: detected, or raw)"
)

func (r *runner) encodingFlag(s *input.Settings) {
	bind(r, &s.Encoding, optional(r.parseEncoding), "key-encoding NAME", encodingUsage)
}

func (r *runner) clientFlag(s *input.Settings) {
	r.flag("client,c NAME", clientUsage, func(name string) error {
		if strings.Contains(name, ",") {
			return fmt.Errorf("give one client; all producers of a topic must hash alike, as keyspread map --client %s shows", name)
		}
		client, err := parseClient(name)
		s.Clients = []*partition.Client{client}
		return err
	})
}

func (r *runner) consumerClientFlag() {
	r.flag("consumer-client NAME", "library of the consumers, such as kafka-streams (default: --client)",
		func(name string) error {
			_, err := partition.LookupLibrary(name)
			return err
		})
}

// consumerLibrary returns the library that the flags give to the consumers, or nil. It reads the text of --client,
// because an alias such as kafka-streams says more about the consumers than its partitioner does.
func (r *runner) consumerLibrary() *partition.Library {
	library, _ := partition.LookupLibrary(r.consumerClient())
	return library
}

func (r *runner) consumerClient() string {
	return cmp.Or(r.cli.String("consumer-client"), r.cli.String("client"))
}

// supportedClients checks every client. With --client all, it skips unsupported clients instead of failing.
func (r *runner) supportedClients(
	clients []*partition.Client, check func(*partition.Client) error,
) ([]*partition.Client, error) {
	var supported []*partition.Client
	for i, client := range clients {
		switch err := check(client); {
		case err == nil:
			supported = append(supported, client)
		case r.cli.String("client") != "all" || supported == nil && i == len(clients)-1:
			return nil, exit.UsageError(err)
		default:
			r.console.Notef("skipping %s: %v", client.Name, err)
		}
	}
	return supported, nil
}

// open opens a topic, a file, "-" or a built-in example, and decompresses it. The name is for messages.
func (r *runner) open(path string) (file io.ReadCloser, name string, err error) {
	if c := r.copies[path]; c != nil {
		file, err = c.open(r.input.Columns.Key)
		return file, c.name, err
	}
	if isTopic(path) {
		return r.openTopic(path)
	}
	if strings.HasPrefix(path, scenario.ExamplePrefix) {
		content, _, err := scenario.OpenInput(path)
		if err != nil {
			return nil, "", exit.UsageError(err)
		}
		file, err = input.Open("-", content)
		return file, path, err
	}
	if err := r.protectInput(path); err != nil {
		return nil, "", err
	}
	file, err = input.Open(path, r.cli.App.Reader)
	if hint := traffic.SuggestKeySpace(path); hint != "" && errors.Is(err, fs.ErrNotExist) {
		err = fmt.Errorf("%w; for synthetic keys, write %s", err, hint)
	}
	return file, cmp.Or(inputName(path), "standard input"), err
}

func readFile[T any](r *runner, path string, read func(io.Reader, string) (T, error)) (result T, err error) {
	file, name, err := r.open(path)
	if err != nil {
		return result, err
	}
	defer file.Close()
	return read(file, name)
}

// protectInput returns an error if an output file would overwrite the input.
func (r *runner) protectInput(path string) error {
	in, err := os.Stat(path)
	if stdin, ok := r.cli.App.Reader.(*os.File); ok && path == "-" {
		in, err = stdin.Stat()
	}
	if err != nil || !in.Mode().IsRegular() {
		return nil
	}
	for _, flag := range []string{"output", "scenario"} {
		if out, err := os.Stat(r.cli.String(flag)); err == nil && os.SameFile(in, out) {
			return exit.Usagef("--%s %s would overwrite the input; choose another file", flag, r.cli.String(flag))
		}
	}
	return nil
}

// inputName returns the name of an input in results. Standard input has none.
func inputName(path string) string {
	if path == "-" {
		return ""
	}
	return path
}

// fileStem returns a file name without its directory and extensions.
func fileStem(path string) string {
	stem, _, _ := strings.Cut(filepath.Base(strings.TrimPrefix(path, scenario.ExamplePrefix)), ".")
	return stem
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}

// distinctArguments drops repeated paths, which overlapping shell patterns can produce.
func (r *runner) distinctArguments() (paths []string) {
	for _, path := range r.args {
		if slices.ContainsFunc(paths, func(p string) bool { return filepath.Clean(p) == filepath.Clean(path) }) {
			r.console.Notef("%s is given twice and is read once", path)
		} else {
			paths = append(paths, path)
		}
	}
	return paths
}

// load reads a source, and detects the settings that are not stated from its partitions. It can return an input with
// an error; see [input.Load].
func (r *runner) load(path string, stated input.Settings, times input.Times) (*input.Input, error) {
	if traffic.IsKeySpace(path) && r.input.Coverage > 0 {
		return nil, exit.Usagef("%s: %w", path, input.ErrNoCounts)
	}
	if traffic.IsKeySpace(path) {
		return r.describedKeys(path, stated.Topic())
	}
	if isScenario(path) {
		return r.scenarioKeys(path, stated)
	}
	return readFile(r, path, func(file io.Reader, name string) (*input.Input, error) {
		options := r.input
		options.Stated = stated
		options.Times = times
		if strings.HasPrefix(path, scenario.ExamplePrefix) {
			options.Note = nil // The format of an example is not in doubt.
			options.Complete = true
		}
		bar := r.console.Progress(name, 100)
		defer bar.Close()
		options.Progress = bar.Step
		return input.Load(file, name, options)
	})
}

// readInput reads keys or partition loads, and keeps their findings for the output.
func (r *runner) readInput(path string, stated input.Settings, times input.Times) (*input.Input, error) {
	if flag := r.cli.String("client"); flag == "all" || strings.Contains(flag, ",") {
		stated.WhatIf = true // At most one of several clients has written the input.
	}
	in, err := r.load(path, stated, times)
	if err != nil {
		return nil, err
	}
	r.addFindings(in, stated)
	if in.Format == input.LoadTable && len(stated.Partitions) == 1 {
		r.addEmptyPartitions(in.Loads, stated.Partitions[0])
	}
	return in, nil
}

func (r *runner) addFindings(in *input.Input, stated input.Settings) {
	r.findings = finding.Merge(r.findings, in.Findings)
	if in.Traffic != nil {
		r.findings = finding.Merge(r.findings, in.Traffic.Findings)
	}
	if undecoded(in, stated) {
		r.console.Notef("%s: showing the binary keys in hex; %s", in.Name, r.console.Hints.Alternatives(decodeHint(in)))
	}
}

// readKeys is like readInput, but fails if the source has no keys.
func (r *runner) readKeys(path string, stated input.Settings, times input.Times) (*input.Input, error) {
	in, err := r.readInput(path, stated, times)
	if err != nil {
		return nil, err
	}
	return in, in.RequireKeys()
}

// clientsOrDefault returns the stated clients, or else the one of the topic.
func clientsOrDefault(stated []*partition.Client, topic partition.Topic) []*partition.Client {
	if stated != nil {
		return stated
	}
	return []*partition.Client{topic.Client}
}

// addEmptyPartitions extends the loads to n partitions, because GROUP BY leaves out empty ones.
func (r *runner) addEmptyPartitions(loads []input.PartitionLoads, n int) {
	for i, l := range loads {
		if next := l.Partitions[len(l.Partitions)-1].Partition + 1; next < n {
			r.console.Notef("partitions %d to %d are not in the table and count as empty", next, n-1)
			loads[i].Partitions = append(l.Partitions, input.PartitionLoad{Load: traffic.Load{Partition: n - 1}})
		}
	}
}

// A library is a set of built-in scenarios.
type library struct {
	names []string
	open  func(name string) (io.Reader, string, error)
}

// openScenario opens a built-in scenario or a file. Built-in names win, so that a command means
// the same in every directory.
func (r *runner) openScenario(builtins library, path string) (io.ReadCloser, string, error) {
	if path == "" {
		return nil, "", exit.Usagef("missing SCENARIO; give a YAML file or one of %s", joinNames(builtins.names))
	}
	if slices.Contains(builtins.names, path) {
		if isFile(path) {
			r.console.Notef("using the built-in scenario %s; for the file, write ./%[1]s", path)
		}
		content, name, err := builtins.open(path)
		return io.NopCloser(content), name, err
	}
	file, name, err := r.open(path)
	if errors.Is(err, fs.ErrNotExist) && !strings.ContainsAny(path, `/\.`) {
		err = exit.Usagef("%q is neither a file nor a built-in scenario; %s", path, config.Suggest(path, builtins.names))
	}
	return file, name, err
}

// configError turns a mistake in a YAML file into a usage error, unless the file only refers to
// an unreadable input.
func (r *runner) configError(err error) error {
	var errs config.Errors
	errs.Add(err)
	if len(errs) == 0 {
		return err
	}
	unreadable := false
	for _, e := range errs {
		unreadable = unreadable || e.Err != nil
	}
	if unreadable {
		return errs.Err()
	}
	return exit.UsageError(errs.Err())
}

const partitionsUsage = "partition counts, such as 6,12 or 24..48 (default: detected, or 12)"

// partitionsOrDefault returns the stated partition counts, or else the detected or default count.
func (r *runner) partitionsOrDefault(stated []int, topic partition.Topic) []int {
	if stated != nil {
		return stated
	}
	if topic.Partitions == 0 {
		r.console.Notef("assuming %d partitions; set the count with -p", defaultPartitions)
	}
	return []int{cmp.Or(topic.Partitions, defaultPartitions)}
}
