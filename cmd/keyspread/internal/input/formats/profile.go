package formats

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/celltext"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/remarks"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/stream"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/tabular"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/partition"
)

// This file reads the profiles that keyspread has saved. Package profile decodes them. The code here recognises them
// even if they are damaged, and adds their keys to a collector.

// profileFormat is the output of keyspread merge.
var profileFormat = format{
	name:  ProfileFormat,
	title: "a keyspread profile",
	sniff: sniffProfile,
	read:  readProfile,
}

// sniffProfile also matches saved results, damaged profiles and empty JSON. They then
// cause an error instead of being read as bare keys.
func sniffProfile(s tabular.Sample) (reason string, ok bool) {
	text := bytes.Trim(s.Text, jsonSpace)
	if s.Whole && slices.Contains([]string{"{}", "[]", "null"}, string(text)) {
		return "because it is empty JSON", true
	}
	if len(text) == 0 || text[0] != '{' {
		return "because of its members", hasProfileLine(text)
	}
	var scanner jsonScanner
	length, err := scanner.scan(text)
	for _, m := range scanner.members {
		if string(m.name) == "schema" && bytes.HasPrefix(m.value, []byte(`"keyspread/`)) {
			return bySchema, true
		}
	}
	names := jsonNames(scanner.members)
	has := func(name string) bool { return slices.Contains(names, name) }
	// An object with a key is a record, whatever its other members are called.
	if has(remarks.KeyColumn) {
		return "", false
	}
	// The schema is missing. One member such as "block" can be a coincidence, so more evidence is needed: a second
	// member, or JSON that breaks off.
	if own := celltext.CountFunc(profileMembers, has); own > 1 || own > 0 && err != nil || hasProfileLine(text) {
		return "because of its members", true
	}
	schema := slices.Index(names, "schema") // That of pandas and of Kafka Connect is an object.
	return "because it has a schema", s.Whole && length == len(text) && schema >= 0 && scanner.members[schema].value[0] != '{'
}

// profileMembers lists JSON members that are specific to profiles.
var profileMembers = []string{"recordsError", "topKeys", "topTenants", "blockBytes", "block"}

// hasProfileLine reports whether a line starts with one of profileMembers.
func hasProfileLine(text []byte) bool {
	for line := range bytes.Lines(text) {
		rest, quoted := bytes.CutPrefix(bytes.TrimLeft(line, " \t"), []byte(`"`))
		name, _, isMember := bytes.Cut(rest, []byte(`":`))
		if quoted && isMember && slices.Contains(profileMembers, string(name)) {
			return true
		}
	}
	return false
}

// damagedProfile explains why a profile cannot be read.
func damagedProfile(name string, text []byte, err error) error {
	e := &remarks.Error{
		Name: name, Problem: err.Error(), Err: err, Fix: "the file was changed or damaged: recreate it with keyspread merge",
	}
	at := int64(-1)
	if syntax, ok := errors.AsType[*json.SyntaxError](err); ok {
		at = syntax.Offset - 1
		e.Problem = "not JSON: " + err.Error()
		var value json.RawMessage
		switch d := json.NewDecoder(bytes.NewReader(text)); d.Decode(&value) {
		case nil:
			at = d.InputOffset()
			e.Problem = "unexpected text after the profile"
			at += int64(len(text[at:]) - len(bytes.TrimLeft(text[at:], jsonSpace)))
			e.Fix = "keep one profile per file and combine them with keyspread merge"
		case io.ErrUnexpectedEOF:
			e.Problem, e.Fix = "the JSON ends in the middle", "the file is truncated: recreate it with keyspread merge"
		}
	} else if wrongType, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		at = wrongType.Offset - 1
		e.Problem = fmt.Sprintf("%s is a %s, which is the wrong type", wrongType.Field, remarks.Escaped(wrongType.Value))
	} else if schemaErr, ok := errors.AsType[*profile.SchemaError](err); ok {
		e.Problem, e.Fix = schemaErr.Problem, schemaErr.Fix
	}
	if at >= 0 {
		line, column := remarks.Position(text, int(min(at, int64(len(text)))))
		e.Line, e.Column = 1+line, column
	}
	return e
}

func readProfile(src *stream.Source, in *collector) error {
	text, err := src.ReadAll(in.given.Memory)
	if err != nil {
		return err
	}
	if err := in.given.Memory.Fits(2 * int64(len(text))); err != nil { // The text and its block are held whole.
		return fmt.Errorf("%s: %w", in.log.Name, err)
	}
	if s := tabular.SampleOfText(text); !bytes.HasPrefix(bytes.TrimSpace(text), []byte("{")) {
		return &remarks.Error{
			Name: in.log.Name, Line: 1, Text: remarks.Quote(s.FirstLine()), Problem: "a profile must start with {",
			Fix: "recreate it with keyspread merge; " + bareKeysFix,
		}
	}
	if in.times.level == Replay {
		return errNotTrace(in.log.Name)
	}
	p, f, err := profile.Decode(text, in.given.Memory.ForCounts())
	if err != nil {
		return damagedProfile(in.log.Name, text, err)
	}
	in.origin.layout = "a profile of " + units.Plural(f.Keys, "key")
	in.columns.reportFormat()
	return in.addProfile(p)
}

// addProfile adds the keys one by one, because the key encoding may reject or merge some of them.
func (in *collector) addProfile(p *profile.Profile) error {
	keys := p.Keys
	in.facts.producer = p.Producer
	in.facts.scan = profile.CombinedScan(p.Sources)
	// A scan has saved the bytes that the producer hashed, unless it took the key from a field of the records.
	in.facts.serialized = in.facts.scan != nil && in.facts.scan.KeyField == ""
	if in.facts.serialized {
		in.keys.keepText()
	}

	in.counter.table.Include(keys.Sampling(), in.keys.encoding == partition.Raw)
	for i := range keys.Len() {
		readErr := in.counter.addFrom(keys, i).OnLine(in.log.Name, i+1)
		if readErr != nil {
			readErr.Text = remarks.Quote(keys.Key(i))
		}
		if err := in.tolerate(readErr); err != nil {
			return err
		}
	}
	for _, t := range p.Partitions {
		in.counter.totals[t.Partition] = &t
	}
	in.facts.sources = p.Sources
	if in.times.timeline == nil || p.Timeline == nil {
		return nil
	}
	// The timeline refers to keys by index, and the encoding or the memory limit may have changed the indexes.
	in.times.timeline = p.Timeline.Renumber(func(i int) int {
		if key, err := in.keys.encode(nil, keys.Key(i)); err == nil {
			return in.counter.table.Index(key)
		}
		return -1
	})
	return nil
}

func errNotTrace(name string) error {
	return fmt.Errorf("%s is a profile, not a trace; replace replay with profile, duration and rate", name)
}
