package ingest

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/keyspread/keyspread/bench/units"
)

// ndjsonFormat is a sequence of JSON objects whose members are named like CSV columns. An object may span lines.
// The key is a string, a number or null.
var ndjsonFormat = format{
	name:       NDJSON,
	extensions: []string{".ndjson", ".jsonl"},
	layout:     "JSON objects",
	columns:    true,
	samples:    true,
	sniff: func(s sample) (string, bool) {
		return "because the first line is a JSON object with a key", s.firstObject()(cmp.Or(s.names.Key, keyColumn))
	},
	read: func(src *source, in *collector) error { return readJSON(src, in, in.Columns) },
}

// kcatJSONFormat is the output of kcat -J.
var kcatJSONFormat = format{
	name:    KcatJSON,
	layout:  "kcat JSON: key, partition",
	samples: true,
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
	name:    RpkJSON,
	layout:  "rpk JSON: key, partition",
	samples: true,
	sniff: func(s sample) (string, bool) {
		has := s.firstObject()
		return "because the first object has the members that rpk prints", every(positionMembers, has) && has("timestamp")
	},
	read: func(src *source, in *collector) error {
		return readJSON(src, in, Columns{Time: "timestamp", Bytes: "value_size", Count: noColumn, Tenant: noColumn})
	},
}

const topicMember = "topic"

var positionMembers = []string{topicMember, partitionColumn, "offset"}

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
	jsonScanner
	src     *source
	in      *collector
	columns Columns
	roles   []memberRole // by position in the previous object, because most objects have the same members
	column  int          // bytes of the current line that have been consumed

	announced  bool
	firstNames []string // members of the first object
	unseen     []role   // roles selected with --columns that no object has had yet
	topic      []byte   // of the previous object

	keyless, counted                 int64 // objects without a key, and with a count
	severalTopics, integers, strings bool
}

type memberRole struct {
	name string
	role role
	rank int // see Columns.role
}

func readJSON(src *source, in *collector, columns Columns) error {
	j := &jsonReader{src: src, in: in, columns: columns, unseen: in.Columns.roles()}
	for j.skipSpace() {
		if err := j.next(); err != nil {
			return err
		}
	}
	if err := src.failure(); err != nil {
		return err
	}
	// Some tools omit null members, so a missing member is only certain at the end.
	if len(j.unseen) > 0 && j.firstNames != nil {
		return src.refuse(in.Columns.missingColumnError(j.unseen[0], j.firstNames))
	}
	in.sum.IntegerKeys = j.integers && !j.strings
	if n := in.sum.Rows - j.counted; j.counted > 0 && n > 0 {
		in.warn("assumed a count of 1 for %s without a count", units.Plural(n, "object"))
	}
	if j.keyless > 0 {
		in.warn("assumed the null key for %s without a key; rpk also omits empty keys", units.Plural(j.keyless, "object"))
	}
	if j.severalTopics {
		in.warn("records of several topics are counted together")
	}
	return nil
}

// skipSpace consumes white space and reports whether more input follows.
func (j *jsonReader) skipSpace() bool {
	for len(j.src.sample(1).text) > 0 {
		w := j.src.window()
		rest := bytes.TrimLeft(w, jsonSpace)
		if j.consume(len(w) - len(rest)); len(rest) > 0 {
			return true
		}
	}
	return false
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

// next reads one object. If the object is not fully buffered, it only reads more input.
func (j *jsonReader) next() error {
	s, w := j.src, j.src.window()
	n, err := 0, errNotObject
	if w[0] == '{' {
		n, err = j.scan(w)
	}
	if err == io.ErrUnexpectedEOF {
		n = len(w)
	}
	const quotedBytes = utf8.UTFMax * (shownRunes + 1) // An error quotes the text that follows it.
	switch {
	case n > MaxLine:
		return s.tooLong(s.line, w)
	case err == nil:
		defer j.consume(n)
		return j.in.tolerate(j.row(w[:n]))
	case s.err != io.EOF && len(w)-n < quotedBytes:
		s.fill()
		return s.failure()
	}
	j.announce()
	defer j.skipBadObject()
	return j.in.tolerate(j.syntaxError(w[n:], err))
}

func (j *jsonReader) announce() {
	if !j.announced {
		j.announced = true
		j.in.announce()
	}
}

// errorAt sets the position of err to that of part, which must point into the unread input.
func (j *jsonReader) errorAt(part []byte, err *ReadError) *ReadError {
	w := j.src.window()
	line, column := position(w, offset(w, part))
	if line == 0 {
		column += j.column
	}
	err.Name, err.Line, err.Column = j.src.name, j.src.line+line, column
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
	return j.errorAt(rest, &ReadError{Text: quote(dropCR(text)), Problem: err.Error(), Fix: strings.Join(fixes, "; ")})
}

func truncatedJSON() *ReadError {
	return &ReadError{Problem: "the JSON ends in the middle of a value", Fix: "check whether the input was truncated"}
}

// skipBadObject advances to the next line that does not look like the inside of an object.
func (j *jsonReader) skipBadObject() {
	for lineStart := false; len(j.src.sample(1).text) > 0; {
		w := j.src.window()
		if lineStart && strings.IndexByte(" \t}]\"", w[0]) < 0 {
			return
		}
		n := bytes.IndexByte(w, '\n') + 1
		lineStart = n > 0
		j.consume(cmp.Or(n, len(w)))
	}
}

// findMembers returns the position of each role among the members of the scanned object.
func (j *jsonReader) findMembers() (columnIndex, *ReadError) {
	index := newColumnIndex()
	for i, m := range j.members {
		if i == len(j.roles) || j.roles[i].name != string(m.name) {
			r, rank := j.columns.role(columnName(m.name))
			j.roles = append(j.roles[:i], memberRole{string(m.name), r, rank})
			j.unseen = slices.DeleteFunc(j.unseen, func(u role) bool { return u == r })
		}
		switch r, rank := j.roles[i].role, j.roles[i].rank; {
		case r == unused, r == timeRole && (j.in.profile == nil || string(m.value) == "null"):
		case index[r] < 0 || rank < j.roles[index[r]].rank:
			index[r] = i
		case rank == j.roles[index[r]].rank:
			return index, j.errorAt(m.value, &ReadError{Problem: "duplicate member " + quote(m.name)})
		}
		if string(m.name) == topicMember && j.in.sum.Format != NDJSON && !bytes.Equal(m.value, j.topic) {
			j.severalTopics, j.topic = j.topic != nil, bytes.Clone(m.value)
		}
	}
	return index, nil
}

func (j *jsonReader) row(object []byte) *ReadError {
	in := j.in
	index, readErr := j.findMembers()
	if j.firstNames == nil && len(j.members) > 0 && in.sum.Format == NDJSON {
		j.firstNames = j.names()
		in.layout += ": " + in.describe(index, j.firstNames)
	}
	if j.announce(); readErr != nil {
		return readErr
	}
	r, key := row{records: 1, null: true}, object
	switch {
	case index[keyRole] >= 0:
		key = j.members[index[keyRole]].value
	case in.sum.Format == RpkJSON:
		j.keyless++
	default:
		return j.errorAt(object, j.missingKey(object))
	}
	for _, role := range roleOrder {
		if i := index[role]; i >= 0 {
			if readErr := j.setField(&r, role, j.members[i]); readErr != nil {
				return j.errorAt(j.members[i].value, readErr)
			}
		}
	}
	if readErr := in.add(r); readErr != nil {
		if readErr.Field == keyColumn {
			readErr.Text = quote(r.key)
		}
		return j.errorAt(key, readErr)
	}
	if integer := isInteger(key); !r.null {
		j.integers, j.strings = j.integers || integer, j.strings || !integer
	}
	if index[countRole] >= 0 {
		j.counted++
	}
	return nil
}

func (j *jsonReader) setField(r *row, column role, m jsonMember) *ReadError {
	text, ok := jsonText(m.value)
	switch {
	case !ok:
		return &ReadError{Field: roleNames[column], Text: quote(m.value), Problem: "invalid surrogate pair"}
	case (column == keyRole || column == tenantRole) && strings.IndexByte("{[tf", m.value[0]) >= 0:
		return &ReadError{
			Field: roleNames[column], Text: quote(m.value), Problem: "not a string or number",
			Fix: fmt.Sprintf("convert it to a string with jq -c '.[%s] |= tojson'", quote(m.name)),
		}
	case column == timeRole && j.in.sum.Format != NDJSON && isDigits(text):
		return j.in.readMillis(r, text, text)
	}
	return j.in.setField(r, column, text, string(m.value) == "null")
}

func (j *jsonReader) missingKey(object []byte) *ReadError {
	names := j.in.Columns
	key := quote([]byte(cmp.Or(names.Key, keyColumn)))
	fix := "write " + key + ":null for the null key"
	if names.Key = ""; j.in.sum.Format == NDJSON && names.likely(j.names(), keyRole) != "" {
		fix = "choose the key member, as in " + names.suggestKey(j.names()) + " or " + fix
	}
	return &ReadError{Text: quote(object), Problem: "the object has no member " + key, Fix: fix}
}
