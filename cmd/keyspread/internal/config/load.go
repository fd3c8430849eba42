// Package config loads YAML files into structs. Errors give the file, line, value and a fix.
//
//	scenario, doc, err := config.Load(file, "orders.yaml", Scenario{Seed: 1})
//	...
//	return doc.ErrorAt("workload.warmup", "10m is longer than the run", "use a shorter warm-up")
//
// Field names come from json tags. A field is required unless it has omitempty or omitzero,
// and unknown fields are errors. Types customise decoding by implementing
// [encoding.TextUnmarshaler], [Choice], [Enum], [Entries] or [Checker].
//
// These field tags constrain values, and also go into the [Schema] for editors:
//
//	jsonschema:"minimum=1,maximum=9,example=3"   ranges, lengths and an example for errors
//	positive:"true"                              a value with a unit must not be zero
//	help:"Number of salts."                      the description shown in editors
//
// YAML anchors, aliases, tags and merge keys are rejected, because they make files hard to review.
package config

import (
	"encoding/json"
	"fmt"
	"io"
	"io/fs"
	"reflect"
	"regexp"
	"strconv"
	"strings"

	"github.com/goccy/go-yaml"
	"github.com/goccy/go-yaml/token"
)

// An Edit changes a document before it is decoded.
type Edit func(*Document) error

// Overrides returns an Edit that applies --set flags of the form PATH=VALUE.
func Overrides(assignments []string) Edit {
	return func(d *Document) error {
		for _, text := range assignments {
			path, value, found := strings.Cut(text, "=")
			if !found {
				return &Error{Name: "--set " + text, Problem: "missing value", Fix: "use PATH=VALUE"}
			}
			if err := d.Set(strings.TrimSpace(path), value, "--set "+text); err != nil {
				return err
			}
		}
		return nil
	}
}

// Load decodes a file with exactly one YAML document. Omitted fields keep their values from
// defaults. The name appears in errors. Use the returned Document to report further errors with
// their position. Invalid input yields an [*Error] or [Errors].
func Load[T any](r io.Reader, name string, defaults T, edits ...Edit) (*T, *Document, error) {
	d, err := Parse(r, name)
	if err != nil {
		return nil, nil, err
	}
	if err := d.Decode(&defaults, edits...); err != nil {
		return nil, nil, err
	}
	return &defaults, d, nil
}

// Parse is the first half of [Load], and [Document.Decode] is the second.
func Parse(r io.Reader, name string) (*Document, error) {
	docs, err := ParseDocuments(r, name)
	switch {
	case err != nil:
		return nil, err
	case len(docs) == 0:
		return nil, &Error{Name: name, Problem: "the file is empty", Fix: "add a YAML document"}
	case len(docs) > 1:
		return nil, docs[1].ErrorAt("", "unexpected second document", "move it to its own file")
	}
	if err := docs[0].refuseResult(); err != nil {
		return nil, err
	}
	return docs[0], nil
}

// refuseResult returns an error for the JSON that keyspread writes. JSON is valid YAML, so each field of a plan would
// otherwise be reported as unknown.
func (d *Document) refuseResult() error {
	var header struct{ Schema string }
	if json.Unmarshal(d.text, &header) != nil || !strings.HasPrefix(header.Schema, "keyspread/") {
		return nil
	}
	fix := "give a YAML file"
	if strings.HasPrefix(header.Schema, "keyspread/plan/") {
		fix = "to run a plan, give simulate, verify or generate its file, whose name must end in .json"
	}
	return &Error{Name: d.Name, Problem: fmt.Sprintf("schema %q is a result, not a scenario", header.Schema), Fix: fix}
}

// Decode applies the edits, and stores the document in the struct that v points to. Its errors are those of [Load].
func (d *Document) Decode(v any, edits ...Edit) error {
	for _, edit := range edits {
		if err := edit(d); err != nil {
			return err
		}
	}
	return d.decode(d.Root, "", reflect.ValueOf(v).Elem())
}

// A Library is a directory of embedded YAML files.
type Library struct{ Files fs.FS }

// Names returns the file names without extensions, in alphabetical order.
func (l Library) Names() []string {
	files, _ := fs.Glob(l.Files, "*.yaml") // It fails only for a malformed pattern.
	for i := range files {
		files[i] = strings.TrimSuffix(files[i], ".yaml")
	}
	return files
}

// Open returns the content and file name of a document. The error lists the valid names.
func (l Library) Open(name string) (content io.Reader, file string, err error) {
	file = name + ".yaml"
	content, err = l.Files.Open(file)
	if err != nil {
		return nil, "", fmt.Errorf("no embedded scenario %q; choose from %s", name, strings.Join(l.Names(), ", "))
	}
	return content, file, nil
}

// Marshal returns the YAML from which [Load] would read v. Numbers must be from 1e-6 to 1e20, or 0.
func Marshal(v any) ([]byte, error) {
	text, err := json.Marshal(v)
	if err != nil {
		return nil, err
	}
	var ordered yaml.MapSlice
	if err := yaml.UnmarshalWithOptions(text, &ordered, yaml.UseOrderedMap()); err != nil {
		return nil, err
	}
	return yaml.MarshalWithOptions(ordered, yaml.IndentSequence(true), yaml.CustomMarshaler(quoteUnlessWord))
}

var wordRE = regexp.MustCompile(`^[a-z][a-zA-Z0-9-]*$`)

// quoteUnlessWord is stricter than the YAML library, which leaves some strings unquoted that it cannot read back.
func quoteUnlessWord(s string) ([]byte, error) {
	if wordRE.MatchString(s) && !token.IsNeedQuoted(s) {
		return []byte(s), nil
	}
	return []byte(strconv.Quote(s)), nil
}
