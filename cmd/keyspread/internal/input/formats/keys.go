package formats

import (
	"bytes"
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
)

// This file reads one key per line, which is the last resort of detection. Any text fits that format, so most of the
// file looks for reasons to refuse it.
//
// Each check applies if some percentage of the sampled lines matches. A pattern that real keys hardly ever have needs
// only a few lines, and a pattern that real keys can have needs most lines. A lower percentage refuses more lists of
// real keys, which costs the user a flag. A higher percentage reads more records as keys, which hides hot keys.

// keysFormat is one key per line. It is only detected if the lines look like keys; see
// [sample.checkKeys]. When the user selects it, every line is a key.
var keysFormat = format{
	name:  Keys,
	title: "bare keys, one per line",
	sniff: func(sample) (string, bool) { return "because no other format matches", true },
	read:  readKeys,
}

// Percentages for [sample.find].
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

func readKeys(src *source, in *collector) error {
	detected := in.origin.reason != ""
	if detected {
		s := src.sample(sampleSize)
		if readErr := s.checkKeys(); readErr != nil {
			return src.sampleError(readErr)
		}
		if f := s.keysWarning(); f.Code != "" {
			in.log.warn(f)
		}
	}
	nullTexts := map[string]int{}
	err := readLines(linesOf(src, in.log.note), in, func(line []byte, r *row) (bool, *ReadError) {
		switch {
		case !detected:
		case isToolMessage(line):
			return false, nil
		// kafka-console-consumer puts a tab between the key and the value. The sample may have had no such line.
		case bytes.IndexByte(line, '\t') >= 0:
			return false, &ReadError{Column: 1, Problem: "the line has several fields", Fix: bareKeysFix}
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
	if detected && in.counter.rows >= minRows && int64(in.counter.table.Len()) == in.counter.rows {
		in.log.warn(finding.Finding{Code: NoRepeats})
	}
	for _, text := range slices.Sorted(maps.Keys(nullTexts)) {
		in.log.warnOfMarker(text, nullTexts[text])
	}
	return nil
}

// bareKeysFix is suggested when input does not look like one key per line. Such input is rejected
// because reading whole records as keys makes every key distinct, which hides hot keys.
const bareKeysFix = "if each whole line is one key, use --input-format keys"

var (
	// toolMessage matches the status lines that Kafka's tools and kcat print, and that 2>&1 or a copy from a terminal
	// mixes with the records. As the first line, such a message would defeat detection. Elsewhere it would be a key.
	toolMessage = regexp.MustCompile(`^(Option --[\w.-]+ is deprecated|Warning: --[\w.-]+ is deprecated|(\^C)?Processed a total of \d+ messages|` +
		`Defaulted container "|Picked up \w+_OPTIONS: |` +
		`The consumer rebalance protocol \(KIP-848\)|% (Reached end of topic|Auto-selecting)|SLF4J(\(.\))?: |` +
		`\[\d{4}-\d\d-\d\d [\d:,]+\] (INFO|WARN|ERROR) .*\([\w.$]+\)$|org\.apache\.kafka\.common\.errors\.TimeoutException)`)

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
	// offsetLine matches the output of kafka-get-offsets.
	offsetLine = regexp.MustCompile(`^[\w.-]+:\d+:\d*$`)
)

func isToolMessage(line []byte) bool {
	// Most lines are keys, so check the length and first byte before running the slow regular expression. A new message
	// must have over 20 bytes, and its first byte must be in this list.
	return len(line) > 20 && strings.IndexByte("OW^PT%S[oD", line[0]) >= 0 && toolMessage.Match(line)
}

// hasControl reports whether text has a control character that text files do not use.
func hasControl(text []byte) bool {
	return slices.ContainsFunc(text, func(c byte) bool { return c < ' ' && strings.IndexByte("\t\n\r\a\x1b", c) < 0 })
}

// find returns the first line that matches, if at least the given percentage of the
// non-empty lines do.
func (s sample) find(percent int, match func(line []byte) bool) []byte {
	lines := slices.DeleteFunc(slices.Collect(s.lines()), func(line []byte) bool { return len(line) == 0 })
	needed := max(1, (len(lines)*percent+99)/100)
	var first []byte
	// Patterns are slow, so stop once enough lines match, or too few are left.
	for i := 0; needed > 0 && needed <= len(lines)-i; i++ {
		if !match(lines[i]) {
			continue
		}
		if needed--; first == nil {
			first = lines[i]
		}
	}
	if needed > 0 {
		return nil
	}
	return first
}

// errorAt returns an error about a line of the sample, without the input's name.
func (s sample) errorAt(line []byte, problem, fix string) *ReadError {
	number, _ := position(s.text, offset(s.text, line))
	return &ReadError{Line: 1 + number, Text: quote(line), Problem: problem, Fix: fix}
}

// checkText refuses binary data, metrics that are not about partitions, and tables that are drawn for a terminal.
func (s sample) checkText() *ReadError {
	for _, c := range compressions {
		if c.matches(s.text) {
			return &ReadError{Line: 1, Problem: "the data is compressed twice", Fix: "decompress it once first"}
		}
	}
	t, _ := s.table()
	// Binary data, such as a log segment, would give random keys. A header with a key column shows that the file is a
	// table, whatever its fields contain.
	if !s.names.has(t.first(), keyRole) {
		if line := s.find(someLines, hasControl); line != nil {
			return s.errorAt(line, "this is binary data, or UTF-16 without a byte order mark",
				"export the keys as UTF-8 text, for example with kcat -C -e -J")
		}
	}
	if line := s.find(mostLines, seriesLine.Match); line != nil && s.names.Key == "" && !s.names.has(t.first(), keyRole) {
		return s.errorAt(line, seriesProblem, seriesFix)
	}
	// The padding and the borders of such a table would become part of the keys. Its first rule is on line 1 or 2, or a
	// little later if the query was copied too. Further down, a line of dashes is more likely to be a key.
	const lastRuleLine = 5
	if line := s.find(anyLine, tableRule.Match); line != nil {
		if readErr := s.errorAt(line, "this table is formatted for display",
			"export it as CSV with a header"); readErr.Line <= lastRuleLine {
			return readErr
		}
	}
	return nil
}

// checkKeys returns an error unless the lines look like bare keys.
func (s sample) checkKeys() *ReadError {
	if r, _ := new(Columns).role(string(s.firstLine())); r != unused && r != keyRole && r != tenantRole && s.find(mostLines, isValue) != nil {
		return s.errorAt(s.firstLine(), "this is the only column, and it has no keys", keyForms+"; "+bareKeysFix)
	}
	if line := s.find(nearlyAll, isJSON); line != nil {
		return s.checkJSONKeys(line)
	}
	if line := s.find(nearlyAll, numberAndKey.Match); line != nil {
		return s.errorAt(line, "the lines start with a number",
			"if it is a partition, use --input-format kcat-pk; if it is a count, use --input-format uniq; "+bareKeysFix)
	}
	// sniffGetOffsets has refused these lines, perhaps because --partitions selected only some. If no topic:partition
	// repeats, they may still be offsets. As keys, they would show one record for each partition.
	if line := s.find(nearlyAll, offsetLine.Match); line != nil && s.distinctShare(withoutLastColon) == 1 {
		return s.errorAt(line, "the lines could be topic:partition:offset",
			"if so, use --input-format get-offsets; "+bareKeysFix)
	}
	if line := s.find(allLines, keyColonText.Match); line != nil && s.distinctShare(bytes.TrimSpace) == 1 {
		// The output of kcat -K: has repeated prefixes but no repeated lines. Keys such as order:a1f3 have that shape
		// too, but only a few different prefixes, so at least minRows prefixes are needed.
		share := s.distinctShare(func(line []byte) []byte { return line[:bytes.IndexByte(line, ':')+1] })
		if share < mostlyDistinct && share*float64(bytes.Count(s.text, newlineByte)) >= minRows {
			return s.errorAt(line, "the lines could be key:value", "use --input-format kcat-key: if they are; "+bareKeysFix)
		}
	}
	line := s.find(fewLines, func(line []byte) bool { return !isJSON(line) && severalCells.Match(line) })
	if line == nil {
		// Some real keys have a space or a comma, such as New York. If most lines do, they are probably records, as
		// from kcat -f '%t %p %o %k\n'.
		line = s.find(mostLines, func(line []byte) bool { return bytes.ContainsAny(bytes.TrimSpace(line), ",;| ") })
	}
	if line == nil {
		return nil
	}
	fix := "export the keys as CSV with a header, or with kcat -C -e -J"
	if t, ok := s.table(); ok && len(t.rows) > 1 {
		fix = t.suggestColumns("choose the key column")
	}
	if s.find(allLines, func(line []byte) bool { return bytes.Count(line, tabByte) == 1 }) != nil &&
		!s.split('\t').hasHeader() {
		fix = "if they are key and value, use --input-format console-consumer --key 1; otherwise " + fix
	}
	return s.errorAt(line, "the lines have several fields in an unknown format", fix+"; "+bareKeysFix)
}

func isValue(line []byte) bool { return isNumberOrTime(string(line)) }

// checkJSONKeys distinguishes JSON keys from JSON records, which have several members and rarely
// repeat.
func (s sample) checkJSONKeys(line []byte) *ReadError {
	// Kafka Connect's JsonConverter writes keys such as {"id":7}, and the whole text is what the producer hashes.
	names := memberNames(line)
	if len(names) <= 1 || s.distinctShare(bytes.TrimSpace) < mostlyDistinct {
		return nil
	}
	fix := bareKeysFix
	c := Columns{sample: new(s.objects())}
	if readErr := c.sample.noKeyColumn(); readErr != nil {
		return s.errorAt(line, readErr.Problem, readErr.Fix)
	}
	if c.likely(names, keyRole) != "" {
		fix = "if one member is the key, name it, as in " + c.suggest(names, keyRole) + "; " + fix
	}
	return s.errorAt(line, "the lines look like JSON records without a member named key", fix)
}

// distinctShare applies part to every line and returns the number of distinct results divided by
// the number of lines.
func (s sample) distinctShare(part func(line []byte) []byte) float64 {
	var values []string
	for line := range s.lines() {
		values = append(values, string(part(line)))
	}
	return float64(distinct(values)) / float64(len(values))
}

func withoutLastColon(line []byte) []byte { return line[:bytes.LastIndexByte(line, ':')+1] }

// keysWarning returns a warning for lines that are valid keys but may be something else.
func (s sample) keysWarning() finding.Finding {
	// jq prints quotes unless it has -r, but a JSON serializer really sends them. They change every key's partition.
	if s.find(nearlyAll, func(line []byte) bool {
		return len(line) > 1 && line[0] == '"' && line[len(line)-1] == '"'
	}) != nil {
		return finding.Finding{Code: DecoratedKeys, Variant: quotesAround}
	}
	if line := s.find(nearlyAll, isJSON); line != nil && (Columns{}).likely(memberNames(line), keyRole) != "" {
		return finding.Finding{Code: WholeLines, With: Columns{}.suggest(memberNames(line), keyRole)}
	}
	prefixes := map[string]bool{}
	line := s.find(allLines, func(line []byte) bool {
		prefix, _, found := bytes.Cut(line, []byte(":"))
		prefixes[string(prefix)] = true
		return found
	})
	// One or two prefixes are namespaces, as in user:7 and order:9. More prefixes may be the keys of kcat -K:.
	if line != nil && len(prefixes) > 2 {
		return finding.Finding{Code: WholeLines, With: "--input-format kcat-key:"}
	}
	return finding.Finding{}
}

// CheckKeys returns a [*ReadError] if text, the start of the named input, looks like a
// table, a tool's output or binary data instead of one key per line.
func CheckKeys(text []byte, name string) error {
	s := sample{text: text, whole: true}
	readErr := cmp.Or(s.checkText(), s.checkKeys())
	if line := s.find(oddLine, isRounded); line != nil {
		readErr = s.errorAt(line, "a spreadsheet has rounded this number, so it is not the real key", "")
	}
	if line := s.find(nearlyAll, isDressed); line != nil {
		readErr = s.errorAt(line, "a spreadsheet or a script may have added characters to this key, which changes its partition", "")
	}
	if readErr == nil {
		return nil
	}
	readErr.Name = displayName(name)
	readErr.Fix = ""
	return readErr
}
