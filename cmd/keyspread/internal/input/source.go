package input

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

// A Source says what an argument is. [Reader.Identify] decides that once, and all later steps ask the Source.
type Source struct {
	Kind Kind
	Path string // the argument
}

// A Kind is what an argument can be.
type Kind int

// The kinds of sources.
const (
	None        Kind = iota // no argument was given
	File                    // keys or records in a file, on standard input, or in a built-in example
	Topic                   // kafka://ADDRESS/TOPIC
	Description             // such as users=5000,top-key=25%
	Scenario                // a YAML file, or the name of a built-in one
	Plan                    // a file that the command plan has saved
	SavedSetup              // the JSON of another result, or only its member "setup"
)

// IsGenerated reports whether the source describes traffic instead of recording it.
func (s Source) IsGenerated() bool { return s.Kind == Description || s.Kind == Scenario }

// IsExample reports whether the source is a built-in file of keys, such as example:airports.
func (s Source) IsExample() bool { return strings.HasPrefix(s.Path, scenario.ExamplePrefix) }

// Named returns what a name alone says about a source. It takes any file that is not YAML for keys.
func Named(path string) Source {
	switch extension := strings.ToLower(filepath.Ext(path)); {
	case path == "":
		return Source{}
	case IsTopic(path):
		return Source{Topic, path}
	case traffic.IsKeySpace(path):
		return Source{Description, path}
	case slices.Contains(BuiltIn.Names, path), extension == ".yaml", extension == ".yml":
		return Source{Scenario, path}
	}
	return Source{File, path}
}

// Identify is like [Named], and also looks at the start of a file. Every Reader of the command remembers the answer. The errors
// are those of [Reader.OpenScenario].
func (r *Reader) Identify(ctx context.Context, path string) (Source, error) {
	source, known := r.shared.sources[path]
	if known {
		return source, nil
	}
	if source = Named(path); source.Kind == File && !source.IsExample() {
		start, err := r.peek(ctx, path)
		if err != nil {
			return Source{}, err
		}
		source.Kind = kindOf(start)
	}
	r.shared.sources[path] = source
	return source, nil
}

// source returns what is known of a path. A command that takes only keys does not identify its arguments.
func (r *Reader) source(path string) Source { return cmp.Or(r.shared.sources[path], Named(path)) }

// SetupSchema marks the setup in the JSON of a result.
const SetupSchema = "keyspread/setup/v1"

// scenarioField matches a field of a scenario in YAML or JSON.
var scenarioField = regexp.MustCompile(`(?m)\bworkload"?:\s*(\{|#|$)|^(consumers|strategies):\s`)

// kindOf returns the kind of a file that starts with some bytes.
func kindOf(start []byte) Kind {
	switch schema, hasSetup, isList := readHeader(start); {
	case isList: // Records can have any fields.
		return File
	case strings.HasPrefix(schema, "keyspread/plan/"):
		return Plan
	case schema == SetupSchema, hasSetup:
		return SavedSetup
	case scenarioField.Match(start):
		return Scenario
	}
	return File
}

// readHeader reads the members of a JSON object, which may be cut off. isList is set if a further value follows it.
func readHeader(start []byte) (schema string, hasSetup, isList bool) {
	d := json.NewDecoder(bytes.NewReader(start))
	if first, _ := d.Token(); first != json.Delim('{') {
		return "", false, false
	}
	for d.More() {
		name, _ := d.Token()
		var value json.RawMessage
		if d.Decode(&value) != nil {
			return schema, hasSetup, false
		}
		hasSetup = hasSetup || name == "setup" && bytes.Contains(value, []byte(SetupSchema))
		if name == "schema" {
			_ = json.Unmarshal(value, &schema) // Another type is not one of our schemas.
		}
	}
	_, _ = d.Token() // the closing brace
	next, _ := d.Token()
	return schema, hasSetup, next == json.Delim('{')
}

// RelativeTo returns the path by which a file refers to the source. That is an error for standard input.
func (s Source) RelativeTo(file string) (string, error) {
	switch {
	case s.Path == "-":
		return "", errors.New("a scenario cannot refer to standard input; save the input to a file")
	case !s.isLocal(), filepath.IsAbs(s.Path):
		return s.Path, nil
	}
	if named, err := filepath.Rel(filepath.Dir(file), s.Path); err == nil {
		return filepath.ToSlash(named), nil
	}
	return filepath.Abs(s.Path)
}

// isLocal reports whether the path is one of the file system.
func (s Source) isLocal() bool {
	return s.Kind != Topic && s.Kind != Description && !s.IsExample() && !slices.Contains(BuiltIn.Names, s.Path)
}

// FoundFrom is the inverse of [Source.RelativeTo]. It returns "" if the source is gone. A file that was written to standard
// output did not know its own directory, and names its sources relative to the working directory.
func (s Source) FoundFrom(file string) string {
	beside := filepath.Join(filepath.Dir(file), s.Path)
	if !s.isLocal() {
		return s.Path
	}
	if _, err := os.Stat(beside); err == nil && !filepath.IsAbs(s.Path) {
		return beside
	}
	if _, err := os.Stat(s.Path); err == nil {
		return s.Path
	}
	return ""
}
