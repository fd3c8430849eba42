package ingest

import (
	"bytes"
	"fmt"
	"io"
	"slices"
	"strings"
	"unicode/utf8"
)

// A jsonReader reads objects.
type jsonReader struct {
	jsonFlavour
	src     *source
	in      *intake
	column  int // bytes of the current line before the window
	members [jsonRoles]span
	text    [2][]byte // scratch: key and tenant unescaped

	topic   []byte // of the first object
	topics  bool   // there are others
	noKey   int    // objects without a key
	counted int64  // objects with a count
	uncount int64  // and without
	twice   string // the member that is in the object twice
	twiceAt int

	announced bool
	names     []string // of the members of the first object, and of others as long as some are unmet
	first     []string // of the members of the first object, if some were unmet
	unmet     []role   // whose members the user named and no object had
	integers  bool     // there are keys that are whole numbers
	texts     bool     // and others
}

// A span is where a value is in the object, empty if it is not there.
type span struct{ from, to int }

func readJSON(src *source, in *intake, flavour jsonFlavour) error {
	j := &jsonReader{jsonFlavour: flavour.named(in.Columns), src: src, in: in, unmet: in.Columns.roles()}
	if in.collect != nil {
		j.roles = append(slices.Clip(j.roles), j.times...)
	}
	for _, name := range partitionNames {
		if r, _ := in.Columns.role(name); r == partitionRole && in.sum.Format == NDJSON {
			j.roles = append(slices.Clip(j.roles), jsonMember{name, jsonPartition})
		}
	}
	if err := j.read(); err != nil {
		return err
	}
	j.announce()
	if err := j.neverThere(); err != nil {
		return err
	}
	in.sum.IntegerKeys = j.integers && !j.texts
	if j.counted > 0 && j.uncount > 0 {
		in.warn("objects without a count, which count as 1, among others that have one: %d", j.uncount)
	}
	if j.noKey > 0 {
		in.warn("objects without a key, which count as the null key, since rpk leaves out an empty key as well: %d", j.noKey)
	}
	if j.topics {
		in.warn("there are records of topic %s and of others, taken together", escaped(string(j.topic)))
	}
	return nil
}

func (j *jsonReader) read() error {
	const enough = utf8.UTFMax * (shownRunes + 1) // for a message to show, in bytes
	for {
		s := j.src
		w := s.window()
		if n := (jsonScanner{w}).space(0); n > 0 {
			j.consume(n)
			continue
		}
		if len(w) == 0 && s.err == io.EOF {
			return nil
		}
		length, wrong := j.scan(w)
		if wrong != nil && wrong.ends && s.err != io.EOF {
			if err := s.failure(); err != nil {
				return err
			}
			if len(w) > MaxLine+len("\r\n") {
				return s.tooLong(s.line, s.window())
			}
			s.fill()
			continue
		}
		if length > MaxLine {
			return s.tooLong(s.line, s.window())
		}
		if wrong != nil {
			if s.err == nil && len(w)-wrong.at < enough && bytes.IndexByte(w[wrong.at:], '\n') < 0 {
				s.fill()
				continue
			}
			j.names = nil
			j.announce()
			if err := j.in.tolerate(j.damaged(w, wrong)); err != nil {
				return err
			}
			if err := j.resume(); err != nil {
				return err
			}
			continue
		}
		j.announce()
		j.meet()
		if err := j.in.tolerate(j.row(w[:length])); err != nil {
			return err
		}
		j.consume(length)
	}
}

// announce says once what is read: of which members of the first object, if there
// is a choice.
func (j *jsonReader) announce() {
	if j.announced {
		return
	}
	j.announced = true
	if j.in.sum.Format == NDJSON && len(j.names) > 0 {
		j.in.layout += ": " + j.in.describe(j.used())
	}
	j.in.announce()
}

// used returns the members of the object that are used, and the others.
func (j *jsonReader) used() (used []usedColumn, others []string) {
	taken := map[jsonRole]bool{}
	for _, role := range []jsonRole{jsonKey, jsonCount, jsonBytes, jsonTenant, jsonTime, jsonTimestamp, jsonTs, jsonPartition} {
		isTime := role == jsonTime || role == jsonTimestamp || role == jsonTs
		at := slices.IndexFunc(j.roles, func(m jsonMember) bool { return m.role == role })
		if at < 0 || j.members[role].to == 0 || isTime && (taken[jsonTime] || taken[jsonTimestamp]) {
			continue
		}
		taken[role] = true
		used = append(used, usedColumn{columnRoles[role], columnName([]byte(j.roles[at].name))})
	}
	for _, name := range j.names {
		if role, ok := j.roleOf(name); !ok || !taken[role] {
			others = append(others, name)
		}
	}
	return used, others
}

// consume moves on by n bytes of the window.
func (j *jsonReader) consume(n int) {
	read := j.src.window()[:n]
	if lines := bytes.Count(read, newlineByte); lines > 0 {
		j.src.line += lines
		j.column = n - bytes.LastIndexByte(read, '\n') - 1
	} else {
		j.column += n
	}
	j.src.pos += n
}

// scan scans the object at the front of w and notes its members.
func (j *jsonReader) scan(w []byte) (length int, wrong *jsonError) {
	j.members, j.twice, j.names = [jsonRoles]span{}, "", j.names[:0]
	return jsonScanner{w}.object(func(name []byte, from, to int) {
		if !j.announced || len(j.unmet) > 0 {
			j.names = append(j.names, string(memberName(name)))
		}
		role, ok := j.role(name)
		if !ok {
			return
		}
		if j.members[role].to > 0 && j.twice == "" {
			j.twice, j.twiceAt = string(name), from
		}
		j.members[role] = span{from, to}
	})
}

// role returns what the member with the name, which may have escapes, is used for.
func (j *jsonReader) role(name []byte) (jsonRole, bool) {
	for i := range j.roles {
		if j.roles[i].name == string(name) {
			return j.roles[i].role, true
		}
	}
	return j.roleOf(string(memberName(name)))
}

// roleOf is role for a name without escapes.
func (j *jsonReader) roleOf(name string) (jsonRole, bool) {
	name = strings.TrimSpace(name)
	for _, m := range j.roles {
		if strings.EqualFold(m.name, name) {
			return m.role, true
		}
	}
	return 0, false
}

// where returns the error as one at an offset of the object.
func (j *jsonReader) where(object []byte, at int, err *ReadError) *ReadError {
	line, column := position(object, at)
	if line == 0 {
		column += j.column
	}
	err.Name, err.Line, err.Column = j.src.name, j.src.line+line, column
	return err
}

// damaged returns the error for what is not JSON.
func (j *jsonReader) damaged(w []byte, wrong *jsonError) *ReadError {
	text, _, _ := bytes.Cut(w[wrong.at:], newlineByte)
	err := &ReadError{Text: quote(dropCR(text)), Problem: wrong.problem}
	switch {
	case wrong.ends:
		err.Fix = "check whether the input was truncated"
		err.Text = ""
	case wrong.at == 0 && w[0] == '[':
		err.Fix = "write the objects of an array one a line, with jq -c '.[]'" + j.keysFix()
	case wrong.at == 0:
		err.Fix = strings.TrimPrefix(j.keysFix(), "; ")
	}
	return j.where(w, wrong.at, err)
}

// keysFix is what else can be done if nobody said that the input is JSON.
func (j *jsonReader) keysFix() string {
	if j.in.why == "" {
		return ""
	}
	return "; if every line is a key, say --input-format keys"
}

// resume moves on behind what is damaged: to the next line that does not look like
// the inside of an object.
func (j *jsonReader) resume() error {
	for first := true; ; first = false {
		s := j.src
		if len(s.window()) == 0 && s.err == nil {
			s.fill()
		}
		w := s.window()
		if len(w) == 0 {
			return s.failure()
		}
		if !first && bytes.IndexByte([]byte(" \t}]\""), w[0]) < 0 {
			return nil
		}
		for ended := false; !ended && len(w) > 0; w = s.window() {
			n := bytes.IndexByte(w, '\n') + 1
			if ended = n > 0; !ended {
				n = len(w)
			}
			j.consume(n)
			if !ended && s.err == nil {
				s.fill()
			}
		}
	}
}

// row counts the object.
func (j *jsonReader) row(object []byte) *ReadError {
	if j.twice != "" {
		return j.where(object, j.twiceAt, &ReadError{Field: j.twice, Problem: "this member is there twice"})
	}
	r := row{records: 1}
	var wrong *ReadError
	if r.key, r.null, wrong = j.key(object); wrong != nil {
		return wrong
	}
	if r.records, wrong = j.number(object, jsonCount, 1); wrong != nil {
		return wrong
	}
	if r.bytes, wrong = j.number(object, jsonBytes, 0); wrong != nil {
		return wrong
	}
	if r.tenant, _, wrong = j.str(object, jsonTenant); wrong != nil {
		return wrong
	}
	if at := j.members[jsonPartition]; at.to > 0 && string(object[at.from:at.to]) != "null" {
		n, wrong := parsePartition(bytes.Trim(object[at.from:at.to], `"`))
		if wrong != nil {
			return j.where(object, at.from, wrong)
		}
		r.observed = n + 1
	}
	if j.in.collect != nil {
		if r.at, wrong = j.moment(object); wrong != nil {
			return wrong
		}
	}
	if err := j.in.add(r); err != nil {
		if err.Field == keyColumn {
			err.Text = quote(r.key)
		}
		return j.where(object, j.members[jsonKey].from, err)
	}
	j.account(object)
	return nil
}

// moment returns the object's time.
func (j *jsonReader) moment(object []byte) (moment, *ReadError) {
	for _, m := range j.times {
		at := j.members[m.role]
		if at.to == 0 {
			continue
		}
		value := object[at.from:at.to]
		if string(value) == "null" {
			continue
		}
		if value[0] == '"' {
			value = value[1 : len(value)-1]
		}
		var when moment
		var err error
		if n, ok := parseWhole(value); ok && j.millis {
			when, err = since1970(n, 1e3)
		} else {
			when, err = parseTime(value)
		}
		if err != nil {
			return moment{}, j.where(object, at.from, timeProblem(value, err))
		}
		return when, nil
	}
	return moment{}, nil
}

// account keeps count of what is worth a warning.
func (j *jsonReader) account(object []byte) {
	sum := &j.in.sum
	sum.HasBytes = sum.HasBytes || j.members[jsonBytes].to > 0
	sum.HasTenant = sum.HasTenant || j.members[jsonTenant].to > 0
	if j.members[jsonCount].to > 0 {
		j.counted++
	} else {
		j.uncount++
	}
	if at := j.members[jsonTopic]; at.to > 0 {
		topic := bytes.Trim(object[at.from:at.to], `"`)
		if j.topic == nil {
			j.topic = bytes.Clone(topic)
		}
		j.topics = j.topics || !bytes.Equal(topic, j.topic)
	}
}

// key returns the object's key.
func (j *jsonReader) key(object []byte) (text []byte, null bool, wrong *ReadError) {
	if j.members[jsonKey].to == 0 {
		if j.keyless {
			j.noKey++
			return nil, true, nil
		}
		return nil, false, j.where(object, 0, j.noKeyIn(object))
	}
	return j.str(object, jsonKey)
}

// str returns the text of a member that is a string or a number.
func (j *jsonReader) str(object []byte, role jsonRole) (text []byte, null bool, wrong *ReadError) {
	at := j.members[role]
	value := object[at.from:at.to]
	if len(value) == 0 {
		return nil, false, nil
	}
	field := keyColumn
	scratch := &j.text[0]
	if role == jsonTenant {
		field, scratch = tenantColumn, &j.text[1]
	}
	switch value[0] {
	case 'n':
		return nil, true, nil
	case '"':
		j.texts = j.texts || role == jsonKey
		if bytes.IndexByte(value, '\\') < 0 {
			return value[1 : len(value)-1], false, nil
		}
		var ok bool
		if *scratch, ok = appendJSONText((*scratch)[:0], value); ok {
			return *scratch, false, nil
		}
		return nil, false, j.where(object, at.from, &ReadError{
			Field: field, Text: quote(value), Problem: "has half a surrogate pair, which stands for no character",
		})
	case '{', '[', 't', 'f':
		return nil, false, j.where(object, at.from, &ReadError{
			Field: field, Text: quote(value), Problem: "neither a string nor a number, so which bytes are it?",
			Fix: fmt.Sprintf("write it as a string, for instance with jq -c '.%s |= tojson'", j.path(field)),
		})
	}
	if role == jsonKey {
		integer := isInteger(value)
		j.integers, j.texts = j.integers || integer, j.texts || !integer
	}
	return value, false, nil
}

// number returns a member that is a whole number, or a string of one, as some
// warehouses write it.
func (j *jsonReader) number(object []byte, role jsonRole, missing int64) (int64, *ReadError) {
	at := j.members[role]
	if at.to == 0 {
		return missing, nil
	}
	value := object[at.from:at.to]
	field, things := countColumn, "records"
	if role == jsonBytes {
		field, things = bytesColumn, "bytes"
		if string(value) == "null" {
			j.in.noBytes++
			return 0, nil
		}
	}
	if value[0] == '"' {
		value = value[1 : len(value)-1]
	}
	n, ok := parseWhole(value)
	if !ok {
		problem, fix := wholeProblem(value, things)
		return 0, j.where(object, at.from, &ReadError{Field: field, Text: quote(value), Problem: problem, Fix: fix})
	}
	return n, nil
}
