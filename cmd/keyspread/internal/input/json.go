package input

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"unicode/utf8"

	"github.com/go-json-experiment/json/jsontext"
)

// ndjsonFormat is a sequence of JSON objects whose members are named like CSV columns. An object may span lines.
// The key is a string, a number or null.
var ndjsonFormat = format{
	name:          NDJSON,
	extensions:    []string{".ndjson", ".jsonl"},
	layout:        "JSON objects",
	columns:       true,
	hasPartitions: true,
	sniff: func(s sample) (string, bool) {
		has, key := s.firstObject(), cmp.Or(s.names.Key, keyColumn)
		return "because the first line is a JSON object with a key", has(key) || slices.ContainsFunc(strings.Split(key, "+"), has)
	},
	read: func(src *source, in *collector) error { return readJSON(src, in, in.Columns) },
}

// kcatJSONFormat is the output of kcat -J.
var kcatJSONFormat = format{
	name:          KcatJSON,
	layout:        "kcat JSON: key, partition",
	hasPartitions: true,
	sniff: func(s sample) (string, bool) {
		has := s.firstObject()
		return "because the first line has the members that kcat -J prints",
			every(positionMembers, has) && slices.ContainsFunc([]string{"ts", "tstype", "broker", "payload"}, has)
	},
	read: func(src *source, in *collector) error {
		return readJSON(src, in, Columns{Time: "ts", Bytes: noColumn, Count: noColumn, Tenant: noColumn})
	},
}

// rpkJSONFormat is the default output of rpk topic consume. It omits both null and empty keys.
var rpkJSONFormat = format{
	name:          RpkJSON,
	layout:        "rpk JSON: key, partition",
	hasPartitions: true,
	sniff: func(s sample) (string, bool) {
		has := s.firstObject()
		return "because the first object has the members that rpk prints", every(positionMembers, has) && has("timestamp")
	},
	read: func(src *source, in *collector) error {
		return readJSON(src, in, Columns{Time: "timestamp", Bytes: "value_size", Count: noColumn, Tenant: noColumn})
	},
}

const topicMember = "topic"

var positionMembers = []string{topicMember, partitionColumn, offsetColumn}

// firstObject returns a function that reports whether the sample starts with an object that has a given member.
func (s sample) firstObject() (has func(name string) bool) {
	var scanner jsonScanner
	_, err := scanner.scan(s.text)
	valid := err == nil || err == io.ErrUnexpectedEOF && !s.whole
	return func(name string) bool {
		matches := func(m jsonMember) bool { return columnName(m.name) == columnName([]byte(name)) }
		return valid && slices.ContainsFunc(scanner.members, matches)
	}
}

type jsonReader struct {
	scanner  jsonScanner
	src      *source
	in       *collector
	columns  Columns
	roles    []memberRole // cached role of each member position, because most objects have the same members
	column   int          // bytes of the current line that have been consumed
	keyParts []int        // positions of the parts of a composite key; valid until roles changes
	key      int          // position of the key among the members of the previous object

	skipping, lineStart bool // see skipBadObject

	formatReported bool
	firstNames     []string // members of the first object
	unseen         []role   // selected roles that no object has had yet

	keyless, counted  int64 // numbers of objects that lack a key and that have a count
	integers, strings bool
}

type memberRole struct {
	name string
	role role
	rank int // see Columns.role
}

func readJSON(src *source, in *collector, columns Columns) error {
	j := &jsonReader{src: src, in: in, columns: columns, unseen: in.Columns.roles()}
	if err := readChunks(src, "\n{", (*jsonBatch).parse, j.addBatch); err != nil {
		return err
	}
	// Some tools omit null members, so a selected member counts as missing only if no object had it.
	if len(j.unseen) > 0 && j.firstNames != nil {
		return src.sampleError(in.Columns.missingColumnError(j.unseen[0], j.firstNames))
	}
	in.integerKeys = j.integers && !j.strings
	if j.counted > 0 {
		in.warnOfRows(MissingValues, int(in.rows-j.counted), "count")
	}
	in.warnOfRows(MissingValues, int(j.keyless), "key")
	return nil
}

// A jsonBatch holds the objects at the start of a chunk, up to the first that is incomplete or not strictly valid.
type jsonBatch struct {
	jsonScanner
	objects []jsonObject
	length  int // bytes up to the end of the last object
}

type jsonObject struct {
	text    []byte
	members []jsonMember
}

func (b *jsonBatch) parse(text []byte, _ error) {
	b.objects = b.objects[:0]
	b.members = b.members[:0]
	b.length = 0
	b.decoder.Reset(bytes.NewBuffer(text), lenientJSON...)
	for b.decoder.PeekKind() == '{' {
		start, first := b.length+bytes.IndexByte(text[b.length:], '{'), len(b.members)
		err := b.readValue(text)
		end := int(b.decoder.InputOffset())
		if err != nil || end-start > maxLine {
			return
		}
		b.objects = append(b.objects, jsonObject{text[start:end], b.members[first:]})
		b.length = end
	}
}

// addBatch adds the objects of a batch, and then reads the rest of its chunk one object at a time.
func (j *jsonReader) addBatch(b *jsonBatch) error {
	key := func(i int) []byte {
		if members := b.objects[i].members; j.key < len(members) {
			value := members[j.key].value
			if value[0] == '"' {
				return value[1 : len(value)-1]
			}
			return value
		}
		return nil
	}
	if !j.skipping {
		for i, object := range b.objects {
			j.in.prefetch(i, len(b.objects), key)
			if err := j.in.tolerate(j.row(object)); err != nil {
				return err
			}
		}
		j.consume(b.length)
	}
	for {
		j.skipBadObject()
		w := j.src.window()
		j.consume(len(w) - len(bytes.TrimLeft(w, jsonSpace)))
		if len(j.src.window()) == 0 {
			return nil
		}
		if complete, err := j.next(); !complete || err != nil {
			return err
		}
	}
}

func (j *jsonReader) consume(n int) {
	lines, column := position(j.src.window(), n)
	if lines > 0 {
		j.column = 0
	}
	j.column += column - 1
	j.src.line += lines
	j.src.pos += n
}

var errNotObject = errors.New("not a JSON object")

// next reads one object, unless the result may depend on the next chunk.
func (j *jsonReader) next() (complete bool, err error) {
	s, w := j.src, j.src.window()
	n, err := 0, errNotObject
	if w[0] == '{' {
		n, err = j.scanner.scan(w)
	}
	if err == io.ErrUnexpectedEOF {
		n = len(w)
	}
	const quotedBytes = utf8.UTFMax * (shownRunes + 1) // An error quotes this much text after its position.
	switch {
	case n > maxLine:
		return true, s.tooLong()
	case err == nil:
		defer j.consume(n)
		return true, j.in.tolerate(j.row(jsonObject{w[:n], j.scanner.members}))
	case s.err != io.EOF && len(w)-n < quotedBytes:
		return false, nil
	}
	j.reportFormat()
	j.skipping, j.lineStart = true, false
	return true, j.in.tolerate(j.syntaxError(w[n:], err))
}

func (j *jsonReader) reportFormat() {
	if !j.formatReported {
		j.formatReported = true
		j.in.reportFormat()
	}
}

// errorAt sets the position of err to the start of part, which must point into the unread input.
func (j *jsonReader) errorAt(part []byte, err *ReadError) *ReadError {
	w := j.src.window()
	line, column := position(w, offset(w, part))
	if line == 0 {
		column += j.column
	}
	err.Name = j.src.name
	err.Line = j.src.line + line
	err.Column = column
	return err
}

func (j *jsonReader) syntaxError(rest []byte, err error) *ReadError {
	if err == io.ErrUnexpectedEOF {
		return j.errorAt(rest, truncatedJSON())
	}
	var fixes []string
	if err == errNotObject && rest[0] == '[' {
		fixes = append(fixes, "convert the array to one object per line with jq -c '.[]'")
	}
	if err == errNotObject && j.in.reason != "" {
		fixes = append(fixes, bareKeysFix)
	}
	text, _, _ := bytes.Cut(rest, newlineByte)
	// The library quotes input with backticks, but redaction looks for double quotes.
	problem := strings.ReplaceAll(err.Error(), "`", `"`)
	return j.errorAt(rest, &ReadError{Text: quote(dropCR(text)), Problem: problem, Fix: strings.Join(fixes, "; ")})
}

func truncatedJSON() *ReadError {
	return &ReadError{Problem: "the JSON ends in the middle of a value", Fix: "check whether the input was truncated"}
}

// skipBadObject advances to the next line that does not look like the inside of an object, if j.skipping is set.
func (j *jsonReader) skipBadObject() {
	for w := j.src.window(); j.skipping && len(w) > 0; w = j.src.window() {
		if j.lineStart && strings.IndexByte(" \t}]\"", w[0]) < 0 {
			j.skipping = false
			return
		}
		n := bytes.IndexByte(w, '\n') + 1
		j.lineStart = n > 0
		j.consume(cmp.Or(n, len(w)))
	}
}

// findMembers returns the position of each role among the members of an object.
func (j *jsonReader) findMembers(members []jsonMember) (columnIndex, *ReadError) {
	index := newColumnIndex()
	for i := range members {
		m := &members[i]
		if i == len(j.roles) || j.roles[i].name != string(m.name) {
			r, rank := j.columns.role(columnName(m.name))
			j.roles = append(j.roles[:i], memberRole{string(m.name), r, rank})
			j.unseen = slices.DeleteFunc(j.unseen, func(u role) bool { return u == r })
			j.keyParts = nil
		}
		switch r, rank := j.roles[i].role, j.roles[i].rank; {
		case r == unused, r == timeRole && (j.in.timeline == nil || string(m.value) == "null"):
		case index[r] < 0 || rank < j.roles[index[r]].rank:
			index[r] = i
		case rank == j.roles[index[r]].rank:
			return index, j.errorAt(m.value, &ReadError{Problem: "duplicate member " + quote(m.name)})
		}
		if string(m.name) == topicMember && j.in.format != NDJSON {
			j.in.noteTopic(m.value)
		}
	}
	if index[keyRole] >= 0 || !strings.Contains(j.columns.Key, "+") {
		return index, nil
	}
	if j.keyParts == nil || slices.Max(j.keyParts) >= len(members) {
		j.keyParts = j.columns.keyParts(jsonNames(members))
	}
	if j.keyParts != nil {
		index[keyRole] = j.keyParts[0]
		j.unseen = slices.DeleteFunc(j.unseen, func(u role) bool { return u == keyRole })
	}
	return index, nil
}

func (j *jsonReader) row(o jsonObject) *ReadError {
	in, object, members := j.in, o.text, o.members
	first := j.firstNames == nil && len(members) > 0 && in.format == NDJSON
	if first {
		j.firstNames = jsonNames(members)
		in.ignoreStalePartitions(j.firstNames)
		j.columns = in.Columns
	}
	index, readErr := j.findMembers(members)
	if first {
		in.layout += ": " + in.describe(index, j.firstNames)
	}
	j.reportFormat()
	if readErr != nil {
		return readErr
	}
	r, key := row{records: 1, null: true}, object
	switch {
	case index[keyRole] >= 0:
		j.key, key = index[keyRole], members[index[keyRole]].value
	case in.format == RpkJSON:
		j.keyless++
	default:
		return j.errorAt(object, j.missingKey(object, members))
	}
	for _, role := range roleOrder {
		if i := index[role]; i >= 0 {
			if readErr := j.setField(&r, role, &members[i]); readErr != nil {
				return j.errorAt(members[i].value, readErr)
			}
		}
	}
	for i := 0; r.observed > 0 && r.offset == 0 && i < len(members); i++ {
		if string(members[i].name) == offsetColumn {
			r.setOffset(members[i].value)
		}
	}
	if j.keyParts != nil {
		if readErr := j.setCompositeKey(&r, members); readErr != nil {
			return readErr
		}
	}
	if readErr := in.add(&r); readErr != nil {
		if readErr.Field == keyColumn {
			readErr.Text = quote(r.key)
		}
		return j.errorAt(key, readErr)
	}
	if integer := isInteger(key) && j.keyParts == nil; !r.null {
		j.integers, j.strings = j.integers || integer, j.strings || !integer
	}
	if index[countRole] >= 0 {
		j.counted++
	}
	return nil
}

func (j *jsonReader) setCompositeKey(r *row, members []jsonMember) *ReadError {
	var key compositeKey
	for _, i := range j.keyParts {
		if readErr := j.setField(r, keyRole, &members[i]); readErr != nil {
			return j.errorAt(members[i].value, readErr)
		}
		key.add(r)
	}
	key.set(r)
	return nil
}

func (j *jsonReader) setField(r *row, column role, m *jsonMember) *ReadError {
	text, ok := jsonText(m.value)
	switch {
	case !ok:
		return &ReadError{Field: roleNames[column], Text: quote(m.value), Problem: "invalid surrogate pair"}
	case (column == keyRole || column == tenantRole) && strings.IndexByte("{[tf", m.value[0]) >= 0:
		return &ReadError{
			Field: roleNames[column], Text: quote(m.value), Problem: "not a string or number",
			Fix: fmt.Sprintf("convert it to a string with jq -c '.[%s] |= tojson'", quote(m.name)),
		}
	case column == timeRole && j.in.format != NDJSON && isDigits(text):
		return j.in.readMillis(r, text, text)
	}
	return j.in.setField(r, column, text, string(m.value) == "null")
}

func (j *jsonReader) missingKey(object []byte, members []jsonMember) *ReadError {
	names := j.in.Columns
	key := quote([]byte(cmp.Or(missingPart(jsonNames(members), names.Key), keyColumn)))
	fix := "write " + key + ":null for the null key"
	names.Key = ""
	if j.in.format == NDJSON && names.likely(jsonNames(members), keyRole) != "" {
		fix = "choose the key member, as in " + names.suggestKey(jsonNames(members)) + " or " + fix
	}
	return &ReadError{Text: quote(object), Problem: "the object has no member " + key, Fix: fix}
}

// A jsonScanner splits JSON values into members. It accepts invalid UTF-8 and control characters in strings,
// because tools such as kcat print the raw bytes of keys. It rejects line feeds, which indicate a truncated line.
type jsonScanner struct {
	decoder jsontext.Decoder
	unread  []byte
	members []jsonMember // members of the last scanned object, up to the first error
}

// A jsonMember is a member of an object. Its value is raw JSON and points into the scanned text.
type jsonMember struct{ name, value []byte }

// Read passes one line to the decoder. It replaces each control character with one byte, so offsets do not change.
func (s *jsonScanner) Read(p []byte) (int, error) {
	if len(s.unread) == 0 {
		return 0, io.EOF
	}
	text := s.unread[:min(len(s.unread), len(p))]
	if i := bytes.IndexByte(text, '\n'); i >= 0 {
		text = text[:i+1]
	}
	s.unread = s.unread[copy(p, text):]
	for i, c := range text {
		switch {
		case c >= ' ' || c == '\n':
		case c == '\t' || c == '\r':
			p[i] = ' '
		default:
			p[i] = '?'
		}
	}
	return len(text), nil
}

var lenientJSON = []jsontext.Options{jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true)}

// scan parses the JSON value at the start of text and returns its length. On failure it returns
// the offset of the error instead. Truncated text yields [io.ErrUnexpectedEOF].
func (s *jsonScanner) scan(text []byte) (int, error) {
	s.unread, s.members = text, s.members[:0]
	s.decoder.Reset(s, lenientJSON...)
	err := s.readValue(text)
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		return int(syntax.ByteOffset), syntax.Err
	}
	return int(s.decoder.InputOffset()), err
}

func (s *jsonScanner) readValue(text []byte) error {
	d := &s.decoder
	if d.PeekKind() != '{' {
		return d.SkipValue()
	}
	_, err := d.ReadToken()
	next := func() (value []byte) {
		if err == nil {
			value, err = d.ReadValue()
		}
		end := int(d.InputOffset())
		return text[end-len(value) : end]
	}
	for err == nil && d.PeekKind() != '}' {
		if name, value := next(), next(); err == nil {
			name, _ = jsonText(name)
			s.members = append(s.members, jsonMember{name, value})
		}
	}
	if err == nil {
		_, err = d.ReadToken()
	}
	return err
}

func jsonNames(members []jsonMember) (names []string) {
	for _, m := range members {
		names = append(names, string(m.name))
	}
	return names
}

var jsonEscapes = regexp.MustCompile(`(\\u....|\\.)+`)

// jsonText returns the contents of a string, or any other value unchanged. It fails on an unpaired surrogate.
func jsonText(value []byte) (text []byte, ok bool) {
	if value[0] != '"' {
		return value, true
	}
	text = value[1 : len(value)-1]
	ok = true
	if bytes.IndexByte(text, '\\') >= 0 {
		// Decode only the escapes, because unquoting the whole string would replace invalid UTF-8.
		text = jsonEscapes.ReplaceAllFunc(text, func(escapes []byte) []byte {
			decoded, err := jsontext.AppendUnquote(nil, `"`+string(escapes)+`"`)
			ok = ok && err == nil
			return decoded
		})
	}
	return text, ok
}

func memberNames(object []byte) []string {
	var s jsonScanner
	_, _ = s.scan(object) // The names before an error are enough for a hint.
	return jsonNames(s.members)
}

// scanners avoids allocating a decoder for every line of console output.
var scanners = sync.Pool{New: func() any { return new(jsonScanner) }}

// jsonLength returns the length of the JSON object or array that text starts with, or 0.
func jsonLength(text []byte) int {
	if len(text) > 0 && (text[0] == '{' || text[0] == '[') {
		s := scanners.Get().(*jsonScanner)
		defer scanners.Put(s)
		if n, err := s.scan(text); err == nil {
			return n
		}
	}
	return 0
}

func isJSON(text []byte) bool { return len(text) > 0 && jsonLength(text) == len(text) }

var arrayOfObjects = regexp.MustCompile(`^\[\s*\{\s*"`)

// sniffDocument recognises JSON that is not one key per line: an array of objects, or a value that spans lines.
func sniffDocument(s sample) (reason string, ok bool) {
	text := bytes.Trim(s.text, jsonSpace)
	if len(text) == 0 || text[0] != '{' && text[0] != '[' {
		return "", false
	}
	if arrayOfObjects.Match(text) {
		return "because it starts like an array of JSON objects", true
	}
	end, err := new(jsonScanner).scan(text)
	if err == io.ErrUnexpectedEOF {
		end = len(text)
		err = nil
	}
	return "because it starts with multi-line JSON", err == nil && bytes.Contains(text[:end], newlineByte)
}

const jsonSpace = " \t\r\n"
