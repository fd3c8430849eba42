package ingest

import (
	"bytes"
	"maps"
	"slices"

	"github.com/keyspread/keyspread/bench/units"
)

// keysFormat is one key per line. It is only detected if the lines look like keys; see
// [sample.checkKeys]. When the user selects it, every line is a key.
var keysFormat = format{
	name:   Keys,
	layout: "bare keys, one per line",
	sniff:  func(sample) (string, bool) { return "because no other format matches", true },
	read:   readKeys,
}

func readKeys(src *source, in *collector) error {
	detected := in.reason != ""
	if detected {
		s := src.sample(sampleSize)
		if readErr := s.checkKeys(); readErr != nil {
			return src.refuse(readErr)
		}
		if warning := s.keysWarning(); warning != "" {
			in.warn("%s", warning)
		}
	}
	in.announce()
	lines := linesOf(src, in.note)
	nullTexts := map[string]int{}
	for number, text := range lines.All() {
		var err *ReadError
		switch {
		case detected && isToolMessage(text):
		case detected && bytes.IndexByte(text, '\t') >= 0:
			err = &ReadError{Problem: "the line has several fields", Fix: bareKeysFix}
		default:
			err = in.add(row{key: text, null: in.isNull(text), records: 1})
		}
		if detected && !in.HasNullMarker && (len(text) == 0 || string(text) == "null" || string(text) == "NULL") {
			nullTexts[string(text)]++
		}
		if err != nil {
			err.Name, err.Line, err.Column, err.Text = src.name, number, 1, quote(text)
		}
		if err := in.tolerate(err); err != nil {
			return err
		}
	}
	// Values, or keys joined to values by a character such as a hyphen, look like keys.
	if detected && lines.Err() == nil && in.sum.Rows >= minRows && int64(in.counter.Len()) == in.sum.Rows {
		in.warn("no line repeats, so this input cannot show a hot key; check that the lines hold only keys, without values")
	}
	for _, text := range slices.Sorted(maps.Keys(nullTexts)) {
		in.warn("%s is read as a key on %s; if it means no key, use --null-marker %[1]s", ShellQuote(text), units.Plural(nullTexts[text], "line"))
	}
	return lines.Err()
}
