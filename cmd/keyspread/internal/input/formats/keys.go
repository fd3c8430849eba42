package formats

import (
	"bytes"
	"cmp"
	"maps"
	"regexp"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/celltext"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/remarks"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/stream"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/tabular"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/password"
)

// This file reads one key per line, which is the last resort of detection. Any text fits that format, so most of the
// file looks for reasons to refuse it.
//
// Each check applies if some percentage of the sampled lines matches. A pattern that real keys hardly ever have needs
// only a few lines, and a pattern that real keys can have needs most lines. A lower percentage refuses more lists of
// real keys, which costs the user a flag. A higher percentage reads more records as keys, which hides hot keys.

// keysFormat is one key per line. It is only detected if the lines look like keys; see
// [checkKeys]. When the user selects it, every line is a key.
var keysFormat = format{
	name:  Keys,
	title: "bare keys, one per line",
	sniff: func(tabular.Sample) (string, bool) { return "because no other format matches", true },
	read:  readKeys,
}

// Percentages for [stream.Excerpt.Find].
const (
	anyLine   = 0
	oddLine   = 1
	fewLines  = 5
	someLines = 10
	mostLines = 60
	nearlyAll = 90 // leaves room for a header and for damaged lines
	allLines  = 100
)

// mostlyDistinct is the share of distinct values from which lines count as not repeating. Whole records differ in a
// time or an ID, except for a few duplicates, whereas the keys of a trace usually repeat.
const mostlyDistinct = 0.9

func readKeys(src *stream.Source, in *collector) error {
	detected := in.origin.reason != ""
	if detected {
		s := tabular.SampleOf(src)
		if readErr := checkKeys(s); readErr != nil {
			return src.SampleError(readErr)
		}
		if f := keysWarning(s); f.Code != "" {
			in.log.Warn(f)
		}
	}
	nullTexts := map[string]int{}
	err := readLines(stream.LinesOf(src, in.log.Note), in, func(line []byte, r *row) (bool, *remarks.Error) {
		switch {
		case !detected:
		case stream.IsToolMessage(line):
			return false, nil
		// kafka-console-consumer puts a tab between the key and the value. The sample may have had no such line.
		case bytes.IndexByte(line, '\t') >= 0:
			return false, &remarks.Error{Column: 1, Problem: "the line has several fields", Fix: bareKeysFix}
		// For the null key, kcat prints nothing, kcat -Z prints NULL, and kafka-console-consumer prints null. Each can
		// also be a real key, and then often the hottest, so the line counts as a key and gets a warning.
		case !in.given.HasNullMarker && (len(line) == 0 || string(line) == "null" || string(line) == "NULL"):
			nullTexts[string(line)]++
		}
		r.key = line
		r.null = in.keys.isNull(line)
		return true, nil
	})
	if err != nil {
		return err
	}
	// Lines that include record values can look like keys, but they rarely repeat.
	if detected && in.counter.rows >= tabular.MinRows && int64(in.counter.table.Len()) == in.counter.rows {
		in.log.Warn(finding.Finding{Code: remarks.NoRepeats})
	}
	for _, text := range slices.Sorted(maps.Keys(nullTexts)) {
		in.log.WarnOfMarker(text, nullTexts[text])
	}
	return nil
}

// bareKeysFix is suggested when input does not look like one key per line. Such input is rejected
// because reading whole records as keys makes every key distinct, which hides hot keys.
const bareKeysFix = "if each whole line is one key, use --input-format keys"

var (

	// tableRule matches the line under or above a header in psql, mysql, Spark's show() and DuckDB's shell. The range
	// is Unicode's box-drawing characters.
	tableRule = regexp.MustCompile(`^[-+|=: \x{2500}-\x{257F}]*(---|===|[\x{2500}-\x{257F}]{3})[-+|=: \x{2500}-\x{257F}]*$`)
	// severalCells matches signs of several fields: a tab, padding, a JSON value after a key, a stray CR, a \t that the
	// shell did not expand, a separator such as <SEP>, and a line of XML.
	severalCells = regexp.MustCompile(`\t|  |^ +\S|.\{"|\r|\\t|\w<[A-Z]+>\w|^<.*>$`)
	// keyColonText matches the output of kcat -K:, but not keys such as user:17, which have only digits after the
	// colon.
	keyColonText = regexp.MustCompile(`^[\w.@-]*:(.*[^\d:].*)?$`)
	// numberAndKey matches "3 user-7", in which 3 is a partition from kcat or a count from uniq -c.
	numberAndKey = regexp.MustCompile(`^ *\d+ \S+$`)
	// nameAndNumber matches acme=900 and acme:900.
	nameAndNumber = regexp.MustCompile(`^[^=:]+[=:]\d+$`)
	// settingsLine matches name=value, a comment, and the [section] of an INI file.
	settingsLine = regexp.MustCompile(`^\s*([#!\[]|[\w. -]+=)`)
	// offsetLine matches the output of kafka-get-offsets.
	offsetLine = regexp.MustCompile(`^[\w.-]+:\d+:\d*$`)
)

// checkText refuses binary data, metrics that are not about partitions, and tables that are drawn for a terminal.
func checkText(s tabular.Sample) *remarks.Error {
	for _, c := range stream.Compressions {
		if c.Matches(s.Text) {
			return &remarks.Error{Line: 1, Problem: "the data is compressed twice", Fix: "decompress it once first"}
		}
	}
	t, _ := s.Table()
	// Binary data, such as a log segment, would give random keys. A header with a key column shows that the file is a
	// table, whatever its fields contain.
	if !s.Names.Has(t.First(), tabular.KeyRole) {
		if line := s.Find(someLines, stream.HasControl); line != nil {
			return s.ErrorAt(line, "this is binary data, or UTF-16 without a byte order mark",
				"export the keys as UTF-8 text, for example with kcat -C -e -J")
		}
	}
	if line := s.Find(mostLines, tabular.SeriesLine.Match); line != nil && s.Names.Key == "" && !s.Names.Has(t.First(), tabular.KeyRole) {
		return s.ErrorAt(line, tabular.SeriesProblem, tabular.SeriesFix)
	}
	// The padding and the borders of such a table would become part of the keys. Its first rule is on line 1 or 2, or a
	// little later if the query was copied too. Further down, a line of dashes is more likely to be a key.
	const lastRuleLine = 5
	if line := s.Find(anyLine, tableRule.Match); line != nil {
		if readErr := s.ErrorAt(line, "this table is formatted for display",
			"export it as CSV with a header"); readErr.Line <= lastRuleLine {
			return readErr
		}
	}
	return nil
}

// checkKeys returns an error unless the lines look like bare keys.
func checkKeys(s tabular.Sample) *remarks.Error {
	// A file of client properties, given in the wrong place, would have its password shown as a key.
	if line := s.Find(anyLine, isSecretSetting); line != nil && s.Find(mostLines, settingsLine.Match) != nil {
		readErr := s.ErrorAt(line, "this seems to be a file of settings, with a secret", "give client properties to --command-config; "+bareKeysFix)
		readErr.Text = ""
		return readErr
	}
	if r, _ := new(tabular.Columns).Role(string(s.FirstLine())); r != tabular.Unused && r != tabular.KeyRole && r != tabular.TenantRole && s.Find(mostLines, isValue) != nil {
		return s.ErrorAt(s.FirstLine(), "this is the only column, and it has no keys", tabular.KeyForms+"; "+bareKeysFix)
	}
	if line := s.Find(nearlyAll, isJSON); line != nil {
		return checkJSONKeys(s, line)
	}
	if line := s.Find(nearlyAll, numberAndKey.Match); line != nil {
		return s.ErrorAt(line, "the lines start with a number",
			"if it is a partition, use --input-format kcat-pk; if it is a count, use --input-format uniq; "+bareKeysFix)
	}
	// SniffGetOffsets has refused these lines, perhaps because --partitions selected only some. If no topic:partition
	// repeats, they may still be offsets. As keys, they would show one record for each partition.
	if line := s.Find(nearlyAll, offsetLine.Match); line != nil && distinctShare(s, withoutLastColon) == 1 {
		return s.ErrorAt(line, "the lines could be topic:partition:offset",
			"if so, use --input-format get-offsets; "+bareKeysFix)
	}
	// Keys such as user:17 have few different prefixes.
	if line := s.Find(allLines, nameAndNumber.Match); line != nil && bytes.Count(s.Text, remarks.NewlineByte) >= tabular.MinRows &&
		distinctShare(s, func(line []byte) []byte { return bytes.TrimRight(line, "0123456789") }) == 1 {
		return s.ErrorAt(line, "the lines could be keys with their counts", "if so, write them like acme,900 under the header key,count; "+bareKeysFix)
	}
	if line := s.Find(allLines, keyColonText.Match); line != nil && distinctShare(s, bytes.TrimSpace) == 1 {
		// The output of kcat -K: has repeated prefixes but no repeated lines. Keys such as order:a1f3 have that shape
		// too, but only a few different prefixes, so at least MinRows prefixes are needed.
		share := distinctShare(s, func(line []byte) []byte { return line[:bytes.IndexByte(line, ':')+1] })
		if share < mostlyDistinct && share*float64(bytes.Count(s.Text, remarks.NewlineByte)) >= tabular.MinRows {
			return s.ErrorAt(line, "the lines could be key:value", "use --input-format kcat-key: if they are; "+bareKeysFix)
		}
	}
	line := s.Find(fewLines, func(line []byte) bool { return !isJSON(line) && severalCells.Match(line) })
	if line == nil {
		// Some real keys have a space or a comma, such as New York. If most lines do, they are probably records, as
		// from kcat -f '%t %p %o %k\n'.
		line = s.Find(mostLines, func(line []byte) bool { return bytes.ContainsAny(bytes.TrimSpace(line), ",;| ") })
	}
	if line == nil {
		return nil
	}
	fix := "export the keys as CSV with a header, or with kcat -C -e -J"
	if t, ok := s.Table(); ok && len(t.Rows) > 1 {
		fix = t.SuggestColumns("choose the key column")
	}
	if s.Find(allLines, func(line []byte) bool { return bytes.Count(line, tabByte) == 1 }) != nil &&
		!s.Split('\t').HasHeader() {
		fix = "if they are key and value, use --input-format console-consumer --key 1; otherwise " + fix
	}
	return s.ErrorAt(line, "the lines have several fields in an unknown format", fix+"; "+bareKeysFix)
}

// isSecretSetting matches a line such as ssl.key.password=…, and no path of a URL.
func isSecretSetting(line []byte) bool {
	name, _, found := bytes.Cut(line, []byte("="))
	return found && !bytes.ContainsAny(name, "/?") && password.IsSecret(string(name))
}

func isValue(line []byte) bool { return tabular.IsNumberOrTime(string(line)) }

// checkJSONKeys distinguishes JSON keys from JSON records, which have several members and rarely
// repeat.
func checkJSONKeys(s tabular.Sample, line []byte) *remarks.Error {
	// Kafka Connect's JsonConverter writes keys such as {"id":7}, and the whole text is what the producer hashes.
	names := memberNames(line)
	if len(names) <= 1 || distinctShare(s, bytes.TrimSpace) < mostlyDistinct {
		return nil
	}
	fix := bareKeysFix
	c := tabular.Columns{Sample: new(objects(s))}
	if readErr := c.Sample.NoKeyColumn(); readErr != nil {
		return s.ErrorAt(line, readErr.Problem, readErr.Fix)
	}
	if c.Likely(names, tabular.KeyRole) != "" {
		fix = "if one member is the key, name it, as in " + c.Suggest(names, tabular.KeyRole) + "; " + fix
	}
	return s.ErrorAt(line, "the lines look like JSON records without a member named key", fix)
}

// distinctShare applies part to every line and returns the number of distinct results divided by
// the number of lines.
func distinctShare(s tabular.Sample, part func(line []byte) []byte) float64 {
	var values []string
	for line := range s.Lines() {
		values = append(values, string(part(line)))
	}
	return float64(celltext.Distinct(values)) / float64(len(values))
}

func withoutLastColon(line []byte) []byte { return line[:bytes.LastIndexByte(line, ':')+1] }

// keysWarning returns a warning for lines that are valid keys but may be something else.
func keysWarning(s tabular.Sample) finding.Finding {
	// jq prints quotes unless it has -r, but a JSON serializer really sends them. They change every key's partition.
	if s.Find(nearlyAll, func(line []byte) bool {
		return len(line) > 1 && line[0] == '"' && line[len(line)-1] == '"'
	}) != nil {
		return finding.Finding{Code: remarks.DecoratedKeys, Variant: remarks.QuotesAround}
	}
	if line := s.Find(nearlyAll, isJSON); line != nil && (tabular.Columns{}).Likely(memberNames(line), tabular.KeyRole) != "" {
		return finding.Finding{Code: remarks.WholeLines, With: tabular.Columns{}.Suggest(memberNames(line), tabular.KeyRole)}
	}
	prefixes := map[string]bool{}
	line := s.Find(allLines, func(line []byte) bool {
		prefix, _, found := bytes.Cut(line, []byte(":"))
		prefixes[string(prefix)] = true
		return found
	})
	// One or two prefixes are namespaces, as in user:7 and order:9. More prefixes may be the keys of kcat -K:.
	if line != nil && len(prefixes) > 2 {
		return finding.Finding{Code: remarks.WholeLines, With: "--input-format kcat-key:"}
	}
	return finding.Finding{}
}

// CheckKeys returns a [*remarks.Error] if text, the start of the named input, looks like a
// table, a tool's output or binary data instead of one key per line.
func CheckKeys(text []byte, name string) error {
	s := tabular.SampleOfText(text)
	readErr := cmp.Or(checkText(s), checkKeys(s))
	if line := s.Find(oddLine, celltext.IsRounded); line != nil {
		readErr = s.ErrorAt(line, "a spreadsheet has rounded this number, so it is not the real key", "")
	}
	if line := s.Find(nearlyAll, isDressed); line != nil {
		readErr = s.ErrorAt(line, "a spreadsheet or a script may have added characters to this key, which changes its partition", "")
	}
	if readErr == nil {
		return nil
	}
	readErr.Name = remarks.DisplayName(name)
	readErr.Fix = ""
	return readErr
}
