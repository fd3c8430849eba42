// Package views turns the result of each command into a [reports.Document].
//
// A view is a pure function of its result, so a saved result looks the same as a fresh one.
// [Load] reads saved results, and [Report] combines several documents into one.
package views

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/keyspread/keyspread/reports"
)

// loaders maps the kind in a schema name, "keyspread/KIND/v1", to its view.
var loaders = map[string]func([]byte) (*reports.Document, error){
	"assign":         loader(Assign),
	"benchmark":      loader(benchmarks),
	"check":          loader(Check),
	"churn":          loader(Churn),
	"clients":        loader(clients),
	"compare":        loader(Compare),
	"dedup-size":     loader(DedupSize),
	"detect":         loader(detection),
	"map":            loader(savedMap),
	"plan":           loader(Plan),
	"profile":        loadProfile,
	"rebuild":        loader(Rebuild),
	"rebuild-advice": loader(RebuildAdvice),
	"redrive-result": loader(RedriveResult),
	"redrive-status": loader(RedriveStatus),
	"result":         loader(Simulate),
	"review":         loader(Review),
	"spread":         loader(Spread),
	"topics":         loader(Topics),
	"verify":         loader(Verify),
}

func schema(kind string) string { return "keyspread/" + kind + "/v1" }

var errIncomplete = errors.New("the result is incomplete or was edited; save it again")

func loader[T any](view func(*T) *reports.Document) func([]byte) (*reports.Document, error) {
	return func(data []byte) (d *reports.Document, err error) {
		result := new(T)
		if err := json.Unmarshal(data, result); err != nil {
			return nil, err
		}
		// Views assume the invariants of their results. An edited file can break any of them, so the
		// runtime's nil and bounds checks take the place of a validator for each result type.
		defer func() {
			if cause := recover(); cause != nil {
				err = fmt.Errorf("%w (%v)", errIncomplete, cause)
			}
		}()
		d = view(result)
		for _, c := range d.Charts {
			if c.HeatMap == nil {
				continue
			}
			if err := c.HeatMap.Validate(); err != nil {
				return nil, fmt.Errorf("%w (%v)", errIncomplete, err)
			}
		}
		return d, nil
	}
}

const maxFileSize = 1 << 30

// Load reads a file that a command wrote with --format json, several such files concatenated, or the
// output of go test -bench. It returns one document per result. Errors give the file name and,
// where possible, the line. Files above 1 GiB are refused.
func Load(r io.Reader, name string) ([]*reports.Document, error) {
	data, err := io.ReadAll(io.LimitReader(r, maxFileSize+1))
	data = bytes.TrimPrefix(data, []byte("\ufeff"))
	switch {
	case err != nil:
		return nil, fmt.Errorf("%s: %w", name, err)
	case len(data) > maxFileSize:
		return nil, fmt.Errorf("%s: the file is larger than 1 GiB", name)
	case !utf8.Valid(data):
		return nil, fmt.Errorf("%s: the file is not UTF-8; save results with --format json -o FILE", name)
	case !bytes.HasPrefix(bytes.TrimSpace(data), []byte("{")):
		results, err := parseBenchmarks(data, name)
		if err != nil {
			return nil, err
		}
		return []*reports.Document{benchmarks(results)}, nil
	}
	var documents []*reports.Document
	for decoder := json.NewDecoder(bytes.NewReader(data)); ; {
		var raw json.RawMessage
		var more []*reports.Document
		if err = decoder.Decode(&raw); err == io.EOF {
			return documents, nil
		} else if err == nil {
			more, err = loadResult(raw)
		}
		if err != nil {
			return nil, locate(err, name, data, decoder.InputOffset()-int64(len(raw)))
		}
		documents = append(documents, more...)
	}
}

// locate adds the file and line to an error in the JSON value that starts at offset.
func locate(err error, name string, data []byte, offset int64) error {
	if e, ok := errors.AsType[*json.SyntaxError](err); ok {
		offset, err = e.Offset, fmt.Errorf("invalid JSON: %w", err)
	} else if e, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		offset, err = offset+e.Offset, fmt.Errorf("%s has the wrong type (%s); save the result again", e.Field, e.Value)
	} else if errors.Is(err, io.ErrUnexpectedEOF) {
		offset, err = int64(len(data)), errors.New("the file is truncated; save the result again")
	}
	return fmt.Errorf("%s:%d: %w", name, 1+bytes.Count(data[:min(offset, int64(len(data)))], []byte("\n")), err)
}

func loadResult(raw json.RawMessage) ([]*reports.Document, error) {
	var header report[json.RawMessage]
	if err := json.Unmarshal(raw, &header); err != nil {
		return nil, err
	}
	kind, _, _ := strings.Cut(strings.TrimPrefix(header.Schema, "keyspread/"), "/")
	switch load := loaders[kind]; {
	case kind == "spark":
		return nil, errors.New("this is a Spark summary; convert it to a profile with keyspread merge FILE -o profile.json")
	case load == nil && kind != "report":
		return nil, fmt.Errorf("unknown schema %.60q; give a result that keyspread saved with --format json", header.Schema)
	case header.Schema != schema(kind):
		return nil, fmt.Errorf("cannot read schema %.60q, only %s; update keyspread", header.Schema, schema(kind))
	case load != nil:
		d, err := load(raw)
		if err != nil {
			return nil, err
		}
		d.Result = raw
		return []*reports.Document{d}, nil
	case len(header.Results) == 0:
		return nil, errIncomplete
	}
	var documents []*reports.Document
	for i, result := range header.Results {
		more, err := loadResult(result)
		if err != nil {
			return nil, fmt.Errorf("results[%d]: %v", i, err)
		}
		documents = append(documents, more...)
	}
	return documents, nil
}

type report[T any] struct {
	Schema  string `json:"schema"`
	Title   string `json:"title"`
	Results []T    `json:"results"`
}

// Report combines documents into one, which starts with the first sentence of each.
// It has a CSV form only if there is one section, and a benchmark form only if all sections have one.
func Report(title string, sections []*reports.Document) *reports.Document {
	result := &report[any]{Schema: schema("report"), Title: strings.ToValidUTF8(title, "\uFFFD")}
	d := &reports.Document{Title: title, Sections: sections, Result: result}
	for _, s := range sections {
		result.Results = append(result.Results, s.Result)
		d.Benchmarks = append(d.Benchmarks, s.Benchmarks...)
		if len(sections) == 1 {
			d.Rows = s.Rows
		} else if len(s.Summary) > 0 {
			d.Summarize("%s. %s", s.Title, s.Summary[0])
		}
	}
	if slices.ContainsFunc(sections, func(s *reports.Document) bool { return s.Benchmarks == nil }) {
		d.Benchmarks = nil
	}
	return d
}

// An Entry describes a built-in scenario or strategy.
type Entry struct {
	Name string `json:"name"`
	Text string `json:"text"`
}

// Catalog lists built-in scenarios and strategies.
func Catalog(scenarios, strategies []Entry) *reports.Document {
	var csv reports.Table
	d := &reports.Document{Rows: csv.Each, Result: map[string][]Entry{"scenarios": scenarios, "strategies": strategies}}
	add := func(kind string, entries []Entry) {
		t := d.Table("")
		for _, e := range entries {
			t.Add(text(kind, e.Name), text("description", e.Text))
			csv.Add(text("kind", kind), text("name", e.Name), text("about", e.Text))
		}
	}
	add("scenario", scenarios)
	add("strategy", strategies)
	return d
}
