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

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
)

const (
	defaultClient     = "java"
	defaultPartitions = 12
)

const inputHelp = "INPUT is a file of keys, kafka://HOST:PORT/TOPIC, or an example such as example:airports."

const scenarioHelp = "SCENARIO is a YAML file, - for standard input, or the name of a built-in scenario."

// inputFlags declares the flags that control how key files are read.
func (r *runner) inputFlags() {
	r.group = inputGroup
	o := &r.input
	o.Note = r.note
	bind(r, &o.Format, ingest.ParseFormat, "input-format FORMAT",
		strings.ReplaceAll(ingest.FormatNames(), "|", ", ")).def(ingest.Auto)
	r.flag("columns ROLE=COLUMN,...", "the columns of a file for count, bytes, time and partition, such as count=events",
		func(text string) (err error) {
			o.Columns, err = ingest.ParseColumns(text)
			return err
		})
	r.fieldFlags()
	r.flag("null-marker TEXT", "text that stands for the null key", func(text string) error {
		o.NullMarker, o.HasNullMarker = text, true
		return nil
	})
	bind(r, &o.SkipBad, intRange(0, math.MaxInt32), "skip-bad N", "skip up to N invalid lines, with a warning")
	r.memoryFlag()
	r.schemaFlags()
	r.kafkaFlags()
}

func (r *runner) fieldFlags() {
	c := &r.input.Columns
	bind(r, &c.Key, nonEmpty, "key FIELD", "the field that is the key: a column of a file, by name or position; "+
		"or in a topic value:PATH, header:NAME, key:PATH or key:/REGEX/. a+b is a composite key, joined with a colon")
	bind(r, &c.Tenant, nonEmpty, "tenant FIELD", "the field that is the tenant")
}

// readingFlags returns the flags that another command needs to read the same records, each after a space.
func (r *runner) readingFlags() (flags string) {
	for _, flag := range []string{
		"null-marker", "input-format", "columns", "skip-bad",
		"since", "until", "sample", "max-rate", "key", "tenant", "command-config",
	} {
		if r.isSet(flag) { // The "=" keeps redactQuotes from rewriting the names of columns.
			flags += fmt.Sprintf(" --%s=%s", flag, ingest.ShellQuote(r.cli.String(flag)))
		}
	}
	return flags
}

func (r *runner) memoryFlag() {
	o := &r.input
	r.flag("memory SIZE", "memory limit, beyond which rare keys are sampled", func(text string) error {
		size, err := positiveSize(text)
		o.Memory = ingest.NewMemoryLimit(size)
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

func (r *runner) encodingFlag(s *ingest.Settings) {
	bind(r, &s.Encoding, optional(r.parseEncoding), "key-encoding NAME", encodingUsage)
}

func (r *runner) clientFlag(s *ingest.Settings) {
	r.flag("client,c NAME", clientUsage, func(name string) error {
		client, err := partition.Lookup(name)
		s.Clients = []*partition.Client{client}
		return err
	})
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
			return nil, usageError(err)
		default:
			r.notef("skipping %s: %v", client.Name, err)
		}
	}
	return supported, nil
}

// open opens a topic, a file, "-" or a built-in example, and decompresses it. The name is for messages.
func (r *runner) open(path string) (file io.ReadCloser, name string, err error) {
	if isTopic(path) {
		return r.openTopic(path)
	}
	if strings.HasPrefix(path, scenario.ExamplePrefix) {
		content, _, err := scenario.OpenInput(path)
		if err != nil {
			return nil, "", usageError(err)
		}
		file, err = ingest.Open("-", content)
		return file, path, err
	}
	if err := r.protectInput(path); err != nil {
		return nil, "", err
	}
	file, err = ingest.Open(path, r.cli.App.Reader)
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
	for _, flag := range []string{"output", "scenario", "export"} {
		if out, err := os.Stat(r.cli.String(flag)); err == nil && os.SameFile(in, out) {
			return usagef("--%s %s would overwrite the input; choose another file", flag, r.cli.String(flag))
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
			r.notef("%s is given twice and is read once", path)
		} else {
			paths = append(paths, path)
		}
	}
	return paths
}

// An input holds the keys of a source or, if it has none, its partition loads.
type input struct {
	name    string
	keys    *partition.KeyTable
	loads   []ingest.PartitionLoads
	profile *profile.Profile // set by readProfile
	topic   *ingest.Topic

	warnings     []string // from reading
	mixedSchemas bool     // the keys have several schema IDs
}

// An inputReader fills an input from an open file.
type inputReader func(*input, io.Reader, ingest.Options) (ingest.Summary, error)

func readKeys(in *input, file io.Reader, o ingest.Options) (summary ingest.Summary, err error) {
	in.keys, summary, err = ingest.Read(file, in.name, o)
	return summary, err
}

func readKeysOrLoads(in *input, file io.Reader, o ingest.Options) (summary ingest.Summary, err error) {
	in.keys, in.loads, summary, err = ingest.ReadEither(file, in.name, o)
	return summary, err
}

func readProfile(in *input, file io.Reader, o ingest.Options) (summary ingest.Summary, err error) {
	if in.profile, summary, err = ingest.ReadProfile(file, in.name, o); err == nil {
		in.keys = in.profile.Keys
	}
	return summary, err
}

// readInput reads a source and encodes its keys. Settings that are not stated are detected from
// the partitions in the input.
func (r *runner) readInput(path string, stated ingest.Settings, read inputReader) (*input, error) {
	in, err := r.readEncoded(path, *cmp.Or(stated.Encoding, &partition.Raw), stated, read)
	if err != nil {
		return nil, err
	}
	if err := r.announce(in); err != nil {
		return nil, err
	}
	if in.keys, err = in.topic.Encode(in.keys); err != nil {
		return nil, fmt.Errorf("%s: %w", in.name, err)
	}
	return in, nil
}

// announce prints what was detected in an input, or returns an error if the input cannot be analysed.
func (r *runner) announce(in *input) error {
	if err := in.topic.CheckCoverage(); err != nil {
		return usagef("%s: %w", in.name, err)
	}
	in.topic.Notify(in.name, r.note)
	return nil
}

// readEncoded reads a source with a fixed key encoding, even if it detects another one.
func (r *runner) readEncoded(
	path string, encoding partition.KeyEncoding, stated ingest.Settings, read inputReader,
) (*input, error) {
	if traffic.IsKeySpace(path) {
		keys, err := r.syntheticKeys(path, encoding)
		return &input{name: path, keys: keys, topic: ingest.ResolveTopic(nil, stated)}, err
	}
	return readFile(r, path, func(file io.Reader, name string) (*input, error) {
		in, options := &input{name: name}, r.input
		options.Encoding = encoding
		if strings.HasPrefix(path, scenario.ExamplePrefix) {
			options.Note = func(string) {} // The format of an example is not in doubt.
		}
		bar := r.progress(name, 100)
		options.Progress = bar.step
		summary, err := read(in, file, options)
		bar.close()
		r.notes(summary.Warnings)
		in.warnings = summary.Warnings
		if err != nil {
			return nil, err
		}
		in.topic = ingest.ResolveTopic(summary.Observed, stated)
		if in.topic.Scan != nil && stated.Encoding == nil {
			if err := r.useKeySchema(in); err != nil {
				return nil, err
			}
		}
		if in.undecoded(stated) {
			r.notef("%s: showing the binary keys in hex; %s", name, in.decodeHint())
		}
		if summary.Format == ingest.LoadTable && len(stated.Partitions) == 1 {
			r.addEmptyPartitions(in.loads, stated.Partitions[0])
		}
		if summary.IntegerKeys && encoding == partition.Raw && in.topic.Detected == "" &&
			!r.isSet("key-encoding", "to-key-encoding") {
			r.notef("%s: the integer keys are hashed as decimal text; if the producer writes them as long or int, "+
				"use --key-encoding int64 or int32 (keyEncoding in a contract)", name)
		}
		return in, nil
	})
}

// addEmptyPartitions extends the loads to n partitions, because GROUP BY leaves out empty ones.
func (r *runner) addEmptyPartitions(loads []ingest.PartitionLoads, n int) {
	for i, l := range loads {
		if next := l.Partitions[len(l.Partitions)-1].Partition + 1; next < n {
			r.notef("partitions %d to %d are not in the table and count as empty", next, n-1)
			loads[i].Partitions = append(l.Partitions, ingest.PartitionLoad{Partition: n - 1})
		}
	}
}

func (r *runner) syntheticKeys(spec string, encoding partition.KeyEncoding) (*partition.KeyTable, error) {
	const maxKeys, bytesPerKey = 100_000_000, 50
	space, err := traffic.ParseKeySpace(spec)
	switch {
	case err != nil:
		return nil, usageError(err)
	case r.isSet("key", "tenant", "columns"):
		return nil, usagef("synthetic keys have no columns; remove --key, --tenant and --columns")
	case encoding != partition.Raw:
		return nil, usagef("synthetic keys are strings such as user-0; remove the key encoding %v", encoding)
	case space.KeyCount > maxKeys:
		return nil, usagef("%s has too many keys; use at most keys=%d", spec, maxKeys)
	}
	if err := r.input.Memory.Fits(int64(space.KeyCount) * bytesPerKey); err != nil {
		return nil, fmt.Errorf("%s: %w", spec, err)
	}
	r.notef("generating %v with seed %d", space, r.seed)
	return space.Keys(r.seed)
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
		return nil, "", usagef("missing SCENARIO; give a YAML file or one of %s", joinNames(builtins.names))
	}
	if slices.Contains(builtins.names, path) {
		if isFile(path) {
			r.notef("using the built-in scenario %s; for the file, write ./%[1]s", path)
		}
		content, name, err := builtins.open(path)
		return io.NopCloser(content), name, err
	}
	file, name, err := r.open(path)
	if errors.Is(err, fs.ErrNotExist) && !strings.ContainsAny(path, `/\.`) {
		err = usagef("%q is neither a file nor a built-in scenario; %s", path, config.Suggest(path, builtins.names))
	}
	return file, name, err
}

// configError turns a mistake in a YAML file into a usage error, unless the file only refers to
// an unreadable input. With --redact, it removes the file's contents from the message.
func (r *runner) configError(err error) error {
	var errs config.Errors
	if errs.Add(err); len(errs) == 0 {
		return err
	}
	unreadable := false
	for _, e := range errs {
		unreadable = unreadable || e.Err != nil
		if r.redactor != nil {
			e.Excerpt = ""
		}
	}
	if unreadable {
		return errs.Err()
	}
	return usageError(r.redactError(errs.Err()))
}

const partitionsUsage = "partition counts, such as 6,12 or 24..48 (default: detected, or 12)"

// partitionsOrDefault returns the stated partition counts, or else the detected or default count.
func (r *runner) partitionsOrDefault(stated []int, topic *ingest.Topic) []int {
	if stated != nil {
		return stated
	}
	if topic.Partitions == 0 {
		r.notef("assuming %d partitions; set the count with -p", defaultPartitions)
	}
	return []int{cmp.Or(topic.Partitions, defaultPartitions)}
}
