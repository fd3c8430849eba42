package formats

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"unicode/utf8"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/celltext"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/convert"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/remarks"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/stream"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats/tabular"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
)

// This file reads JSON objects: NDJSON, and the output of kcat -J and rpk topic consume.
//
// There are two paths. Workers decode whole chunks with a jsonBatch, and stop at the first object that is unusual. The
// goroutine that counts then reads the rest of the chunk one object at a time. Only that slow path accepts control
// characters, joins objects across chunks and reports syntax errors.

// ndjsonFormat is a sequence of JSON objects whose members are named like CSV columns. An object may span lines.
// The key is a string, a number or null.
var ndjsonFormat = format{
	name:          NDJSON,
	extensions:    []string{".ndjson", ".jsonl"},
	title:         "JSON objects",
	columns:       true,
	hasPartitions: true,
	sniff: func(s tabular.Sample) (string, bool) {
		has, key := firstObject(s), cmp.Or(s.Names.Key, remarks.KeyColumn)
		return "because the first line is a JSON object with a key",
			(has(key) || slices.ContainsFunc(s.Names.KeyFields(), has)) && !convert.IsFrame(s.Excerpt)
	},
	read: func(src *stream.Source, in *collector) error { return readJSON(src, in, nil) },
}

// kcatJSONFormat is the output of kcat -J.
var kcatJSONFormat = format{
	name:          KcatJSON,
	title:         "kcat JSON",
	fields:        "key, partition",
	hasPartitions: true,
	sniff: func(s tabular.Sample) (string, bool) {
		has := firstObject(s)
		return "because the first line has the members that kcat -J prints",
			celltext.Every(positionMembers, has) && slices.ContainsFunc([]string{"ts", "tstype", "broker", "payload"}, has)
	},
	read: func(src *stream.Source, in *collector) error {
		// The members are fixed, because each object is exactly one record.
		return readJSON(src, in, &tabular.Columns{Time: "ts", Bytes: tabular.NoColumn, Count: tabular.NoColumn, Tenant: tabular.NoColumn})
	},
}

// rpkJSONFormat is the default output of rpk topic consume. It omits both null and empty keys.
var rpkJSONFormat = format{
	name:          RpkJSON,
	title:         "rpk JSON",
	fields:        "key, partition",
	hasPartitions: true,
	sniff: func(s tabular.Sample) (string, bool) {
		has := firstObject(s)
		return "because the first object has the members that rpk prints", celltext.Every(positionMembers, has) && has("timestamp")
	},
	read: func(src *stream.Source, in *collector) error {
		return readJSON(src, in, &tabular.Columns{Time: "timestamp", Bytes: "value_size", Count: tabular.NoColumn, Tenant: tabular.NoColumn})
	},
}

const topicMember = "topic"

// positionMembers are in the output of both kcat and rpk. A dump from a user's own consumer can have them too, so each
// format also requires a member that is typical of its tool.
var positionMembers = []string{topicMember, remarks.PartitionColumn, offsetColumn}

// firstObject returns a function that reports whether the sample starts with an object that has a given member.
func firstObject(s tabular.Sample) (has func(name string) bool) {
	var scanner jsonScanner
	_, err := scanner.scan(s.Text)
	// The first object can be longer than the sample. The members up to that point still identify the format.
	valid := err == nil || err == io.ErrUnexpectedEOF && !s.Whole
	return func(name string) bool {
		matches := func(m jsonMember) bool { return tabular.ColumnName(string(m.name)) == tabular.ColumnName(name) }
		return valid && slices.ContainsFunc(scanner.members, matches)
	}
}

// objects returns the objects at the start of the sample as a table, whose columns are the members of the first,
// and any later member with a time.
func objects(s tabular.Sample) (t tabular.Table) {
	var scanner jsonScanner
	for rest := s.Text; len(t.Rows) < tabular.SampleRows; {
		n, err := scanner.scan(rest)
		if err != nil {
			break
		}
		rest = rest[n:]
		if t.Rows == nil {
			t.Rows = [][]string{jsonNames(scanner.members)}
		}
		row := make([]string, len(t.First()))
		for _, m := range scanner.members {
			text, _ := jsonText(m.value)
			if i := slices.Index(t.First(), string(m.name)); i >= 0 {
				row[i] = string(text)
			} else if tabular.LooksLikeTime(string(text)) { // Some tools omit a null, and the first time may be one.
				t.Rows[0] = append(t.First(), string(m.name))
				row = append(row, string(text))
			}
		}
		t.Rows = append(t.Rows, row)
	}
	return t
}

// A jsonReader adds the batches of a JSON input in order, and reads what they have left out.
type jsonReader struct {
	src    *stream.Source
	in     *collector
	single jsonBatch // for one object at a time
	column int       // bytes of the current line that have been consumed

	// The first object decides the columns. Batches that are filled before then stay empty.
	columns    atomic.Pointer[tabular.Columns]
	firstNames []string // members of the first object
	seen       roleSet
	inRange    map[string]bool // by member of the first object; nil unless the count is a range
	parts      []memberPart

	skipping, lineStart bool   // see skipBadObject
	reportFormat        func() // does so only once
}

// A memberPart is a [CellPart] of JSON, in which the members have names and no fixed positions.
type memberPart struct {
	tabular.CellPart
	member string
}

// A roleSet has one bit for each role that some member has had.
type roleSet uint

// readJSON reads objects with the given columns, or with the user's if they are nil.
func readJSON(src *stream.Source, in *collector, columns *tabular.Columns) error {
	j := &jsonReader{src: src, in: in, reportFormat: sync.OnceFunc(in.columns.reportFormat)}
	j.columns.Store(columns)
	if columns == nil {
		t := objects(tabular.SampleOf(src))
		parts := t.AddParts(in.columns.selected, t.NestedTimes()...)
		in.columns.settleKey(t)
		in.columns.infer(t)
		for i, part := range parts {
			if in.columns.selected.HasRole(t.First(), len(t.First())-len(parts)+i) {
				j.parts = append(j.parts, memberPart{part, t.First()[part.Column]})
			}
		}
		if readErr := in.columns.selected.CheckRange(t.First()); readErr != nil {
			return src.SampleError(readErr)
		}
		if readErr := t.NoKeyColumn(); readErr != nil && !in.columns.selected.Has(t.First(), tabular.KeyRole) {
			readErr.Line = 1
			return src.SampleError(readErr)
		}
		if readErr := t.NestedCounts(in.columns.selected); readErr != nil {
			return src.SampleError(readErr)
		}
		j.inRange = in.columns.selected.MembersInRange(t.First())
	}
	// rpk indents its objects over several lines. Only a brace in the first column is likely to start a new object.
	if err := stream.ReadChunks(src, in.batches(), "\n{", j.fill, j.addChunk); err != nil {
		return err
	}
	// Some tools omit null members, so a selected member counts as missing only if no object had it.
	for _, r := range in.columns.selected.Roles() {
		if j.seen&(1<<r) == 0 && j.firstNames != nil {
			readErr := in.columns.selected.MissingColumnError(r, j.firstNames)
			readErr.Name = in.log.Name
			return readErr
		}
	}
	// If only some objects have a count, the others have counted as one record each, which may be far too low.
	if in.counter.counts.rows > 0 {
		in.log.WarnOfRows(remarks.MissingValues, int(in.counter.rows-in.counter.counts.rows), remarks.MissingCount)
	}
	in.log.WarnOfRows(remarks.MissingValues, in.counter.seen.noKey, remarks.MissingKey)
	return nil
}

// A jsonBatch holds the objects at the start of a chunk, up to the first that is incomplete or not strictly valid.
type jsonBatch struct {
	batch
	jsonScanner
	places [][]byte // by row, the part of the chunk that an error points to
	length int      // bytes up to the end of the last object
	seen   roleSet

	format  Format
	times   bool
	columns *tabular.Columns
	inRange map[string]bool // as in jsonReader
	parts   []memberPart    // likewise
	roles   []memberRole    // cached role of each member position, because most objects have the same members
	layout  jsonLayout      // of the last object
}

// A jsonLayout holds the positions of the members that are read, or -1.
type jsonLayout struct {
	index         tabular.ColumnIndex
	topic, offset int
	keyParts      []int // the fields of a template
	countParts    []int // the members in the range of the count, after the first
	extras        []int // the members with the role of an extra column
	unplaced      int   // a member that may belong to that range, but is not in the first object
	duplicate     int   // a member that repeats a role
	nullTime      bool  // a time was passed over, so the layout does not follow from the names alone
}

type memberRole struct {
	name string
	role tabular.Role
	rank int // see Columns.role
}

// reset empties a batch.
func (j *jsonReader) reset(b *jsonBatch) {
	b.reset(j.in.columns.rules())
	b.places = b.places[:0]
	b.length = 0
	b.seen = 0
	b.format = j.in.origin.format
	b.times = j.in.times.level != NoTimes
	b.columns = j.columns.Load()
	b.inRange = j.inRange
	b.parts = j.parts
}

func (j *jsonReader) fill(b *jsonBatch, text []byte, _ error) {
	j.reset(b)
	b.members = b.members[:0]
	b.decoder.Reset(bytes.NewBuffer(text), lenientJSON...)
	for b.columns != nil && b.decoder.PeekKind() == '{' {
		start := b.length + bytes.IndexByte(text[b.length:], '{')
		err := b.readObject(text)
		end := int(b.decoder.InputOffset())
		if err != nil || end-start > stream.MaxLine {
			break
		}
		b.addObject(text[start:end])
		b.length = end
	}
	j.in.findKeys(&b.batch)
}

func (j *jsonReader) addBatch(b *jsonBatch) error {
	j.reportFormat()
	j.seen |= b.seen
	defer j.consume(b.length)
	return j.in.addBatch(&b.batch, func(row int, err *remarks.Error) { j.errorAt(b.places[row], err) })
}

// addSingle adds the object that j.single has scanned.
func (j *jsonReader) addSingle(object []byte) error {
	in, b := j.in, &j.single
	j.reset(b)
	if b.columns == nil {
		scanned := len(b.members)
		b.addParts(object)
		j.firstNames = jsonNames(b.members)
		in.columns.ignoreStalePartitions(j.firstNames)
		b.columns = new(in.columns.selected)
		if len(b.members) > 0 {
			in.origin.layout += ": " + in.columns.describe(b.findLayout().index, j.firstNames)
			j.columns.Store(b.columns)
		}
		b.members = b.members[:scanned]
	}
	b.addObject(object)
	b.length = len(object)
	in.findKeys(&b.batch)
	return j.addBatch(b)
}

// addChunk adds the objects of a batch, and then reads the rest of its chunk one object at a time.
func (j *jsonReader) addChunk(b *jsonBatch) error {
	if !j.skipping && len(b.rows) > 0 {
		if err := j.addBatch(b); err != nil {
			return err
		}
	}
	for {
		j.skipBadObject()
		if j.skipping && j.column > limits.Line { // Otherwise an array on one line would be read to its end before the refusal.
			return stream.LineTooLong(nil).OnLine(j.src.Name, j.src.Line)
		}
		w := j.src.Window()
		j.consume(len(w) - len(bytes.TrimLeft(w, jsonSpace)))
		if len(j.src.Window()) == 0 {
			return nil
		}
		if complete, err := j.next(); !complete || err != nil {
			return err
		}
	}
}

func (j *jsonReader) consume(n int) {
	lines, column := remarks.Position(j.src.Window(), n)
	if lines > 0 {
		j.column = 0
	}
	j.column += column - 1
	j.src.Line += lines
	j.src.Pos += n
}

var errNotObject = errors.New("not a JSON object")

// next reads one object, unless the result may depend on the next chunk.
func (j *jsonReader) next() (complete bool, err error) {
	s, w := j.src, j.src.Window()
	n, err := 0, errNotObject
	if w[0] == '{' {
		n, err = j.single.scan(w)
	}
	if err == io.ErrUnexpectedEOF {
		n = len(w)
	}
	const quotedBytes = utf8.UTFMax * (remarks.ShownRunes + 1) // An error quotes this much text after its position.
	switch {
	case n > stream.MaxLine:
		return true, s.TooLong()
	case err == nil:
		return true, j.addSingle(w[:n])
	case s.Err != io.EOF && len(w)-n < quotedBytes:
		return false, nil
	}
	j.reportFormat()
	j.skipping, j.lineStart = true, false
	return true, j.in.tolerate(j.syntaxError(w[n:], err))
}

// ErrorAt sets the position of err to the start of part, which must point into the unread input.
func (j *jsonReader) errorAt(part []byte, err *remarks.Error) *remarks.Error {
	w := j.src.Window()
	line, column := remarks.Position(w, remarks.Offset(w, part))
	if line == 0 {
		column += j.column
	}
	err.Column = column
	return err.OnLine(j.src.Name, j.src.Line+line)
}

func (j *jsonReader) syntaxError(rest []byte, err error) *remarks.Error {
	if err == io.ErrUnexpectedEOF {
		return j.errorAt(rest, remarks.TruncatedJSON())
	}
	var fixes []string
	if err == errNotObject && rest[0] == '[' {
		fixes = append(fixes, "convert the array to one object per line with jq -c '.[]'")
	}
	if err == errNotObject && j.in.origin.reason != "" {
		fixes = append(fixes, bareKeysFix)
	}
	text, _, _ := bytes.Cut(rest, remarks.NewlineByte)
	// The library quotes input with backticks, but redaction looks for double quotes.
	problem := strings.ReplaceAll(err.Error(), "`", `"`)
	return j.errorAt(rest, &remarks.Error{Text: remarks.Quote(stream.DropCR(text)), Problem: problem, Fix: strings.Join(fixes, "; ")})
}

// skipBadObject advances to the next line that does not look like the inside of an object, if j.skipping is set.
func (j *jsonReader) skipBadObject() {
	for w := j.src.Window(); j.skipping && len(w) > 0; w = j.src.Window() {
		// Without this, each remaining line of a bad object from rpk would count as another bad line.
		if j.lineStart && strings.IndexByte(" \t}]\"", w[0]) < 0 {
			j.skipping = false
			return
		}
		n := bytes.IndexByte(w, '\n') + 1
		j.lineStart = n > 0
		j.consume(cmp.Or(n, len(w)))
	}
}

func (b *jsonBatch) findLayout() jsonLayout {
	l := jsonLayout{index: tabular.NewColumnIndex(), topic: -1, offset: -1, duplicate: -1, unplaced: -1}
	for i, m := range b.members {
		if i == len(b.roles) || b.roles[i].name != string(m.name) {
			r, rank := b.columns.Role(string(m.name))
			b.roles = append(b.roles[:i], memberRole{string(m.name), r, rank})
		}
		r, rank := b.roles[i].role, b.roles[i].rank
		isPart, isKnown := b.inRange[b.roles[i].name]
		if isPart {
			r = tabular.CountRole
		}
		b.seen |= 1 << r
		switch {
		case r >= tabular.ExtraRole:
			l.extras = append(l.extras, i)
		case isPart && l.index[r] >= 0:
			l.countParts = append(l.countParts, i)
		case r == tabular.Unused && b.inRange != nil && !isKnown:
			l.unplaced = i
		case r == tabular.Unused, r == tabular.TimeRole && !b.times:
		// An object can have both time and ts. If the preferred member is null, the other member is used.
		case r == tabular.TimeRole && string(m.value) == "null":
			l.nullTime = true
		case l.index[r] < 0 || rank < b.roles[l.index[r]].rank:
			l.index[r] = i
		case rank == b.roles[l.index[r]].rank:
			l.duplicate = i
			return l
		}
		if string(m.name) == topicMember && (b.format != NDJSON || r == tabular.Unused || r >= tabular.ExtraRole) {
			l.topic = i
		} else if string(m.name) == offsetColumn {
			l.offset = i
		}
	}
	// In an application's own JSON, a member named topic can mean anything. Beside an offset, it is a Kafka topic.
	if b.format == NDJSON && l.offset < 0 {
		l.topic = -1
	}
	if b.columns.Template != nil {
		l.index[tabular.KeyRole] = -1
		l.keyParts = b.columns.KeyParts(jsonNames(b.members))
	}
	if l.keyParts != nil {
		l.index[tabular.KeyRole] = l.keyParts[0]
		b.seen |= 1 << tabular.KeyRole
	}
	return l
}

// sameLayout reports whether the layout of the previous object fits the current one.
func (b *jsonBatch) sameLayout() bool {
	if !b.sameNames || b.layout.nullTime || b.layout.duplicate >= 0 {
		return false
	}
	i := b.layout.index[tabular.TimeRole]
	return i < 0 || string(b.members[i].value) != "null"
}

// addObject appends a row for the object whose members have just been scanned.
func (b *jsonBatch) addObject(object []byte) {
	scanned := len(b.members)
	b.addParts(object)
	if !b.sameLayout() {
		b.layout = b.findLayout()
	}
	r := b.newRow()
	var place []byte
	place, r.err = b.setRow(r, object)
	b.places = append(b.places, place)
	b.members = b.members[:scanned]
}

// AddParts appends a member for each selected part, whose value is that of the member which contains the part.
func (b *jsonBatch) addParts(object []byte) {
	for i := range b.parts {
		m := jsonMember{name: []byte(b.parts[i].Name), value: object[:0], part: &b.parts[i].CellPart}
		if at := slices.IndexFunc(b.members, func(m jsonMember) bool { return string(m.name) == b.parts[i].member }); at >= 0 {
			m.value = b.members[at].value
		}
		b.members = append(b.members, m)
	}
}

// setRow returns the part of the object that is wrong, or else its key.
func (b *jsonBatch) setRow(r *row, object []byte) (place []byte, _ *remarks.Error) {
	members, l := b.members, &b.layout
	index := &l.index
	switch {
	case l.duplicate >= 0:
		duplicate := members[l.duplicate]
		return duplicate.value, &remarks.Error{Problem: "duplicate member " + remarks.Quote(duplicate.name)}
	case index[tabular.KeyRole] >= 0:
		place = members[index[tabular.KeyRole]].value
	// rpk omits a null or an empty key. In other JSON, a missing member more likely means that the key has another
	// name, and reading every key as null would show a perfect balance.
	case b.format == RpkJSON:
		place = object
		r.null = true
		b.noKey++
	default:
		return object, b.missingKey(object)
	}
	for _, role := range tabular.RoleOrder {
		if i := index[role]; i >= 0 {
			if readErr := b.setMember(r, role, &members[i]); readErr != nil {
				return members[i].value, readErr
			}
		}
	}
	for _, i := range l.countParts {
		if readErr := b.setMember(r, tabular.CountRole, &members[i]); readErr != nil {
			return members[i].value, readErr
		}
	}
	for _, i := range l.extras {
		text, _ := jsonText(members[i].value)
		if readErr := b.setField(r, b.roles[i].role, text, string(members[i].value) == "null"); readErr != nil {
			return members[i].value, readErr
		}
	}
	if l.unplaced >= 0 && b.weighting.Doubted {
		r.weight = math.NaN() // The sum is unknown, so the two readings may differ.
	} else if l.unplaced >= 0 {
		return members[l.unplaced].value, &remarks.Error{
			Field: remarks.CountColumn, Text: remarks.Quote(members[l.unplaced].value),
			Problem: "member " + remarks.Quote(members[l.unplaced].name) + " is not in the first object, which defines the range",
			Fix:     "give the first object all members",
		}
	}
	if l.topic >= 0 {
		b.noteTopic(members[l.topic].value)
	}
	if l.offset >= 0 {
		r.setOffset(members[l.offset].value)
	}
	for field, i := range l.keyParts {
		if readErr := b.setMember(r, tabular.KeyRole, &members[i]); readErr != nil {
			return members[i].value, readErr
		}
		b.fieldsOf(len(b.rows)-1, len(l.keyParts))[field] = r.rawKey()
	}
	switch {
	case r.null || b.strings:
	// The key 42 without quotes may have been sent as an integer; see IntegerKeys.
	case celltext.IsInteger(place):
		b.integers = true
	default:
		b.strings = true
	}
	return place, nil
}

func (b *jsonBatch) setMember(r *row, column tabular.Role, m *jsonMember) *remarks.Error {
	text, ok := jsonText(m.value)
	switch {
	case ok && m.part != nil:
		text, readErr := m.part.Of(text, string(m.value) == "null", column)
		return cmp.Or(readErr, b.setField(r, column, text, text == nil))
	case !ok:
		return &remarks.Error{Field: tabular.RoleNames[column], Text: remarks.Quote(m.value), Problem: "invalid surrogate pair"}
	// These bytes start an object, an array, true and false. The spaces and the order of members in an object change
	// its hash, so the user has to decide on its text.
	case (column == tabular.KeyRole || column == tabular.TenantRole) && m.value[0] != '"' && strings.IndexByte("{[tf", m.value[0]) >= 0:
		fix := fmt.Sprintf("convert it to a string with jq -c '.[%s] |= tojson'", remarks.Quote(m.name))
		if m.value[0] == '{' {
			var c tabular.Columns
			*c.Field(column) = c.Guess(fieldNames([]jsonMember{*m}), tabular.KeyRole)
			fix = "select one field, as in " + c.Flags() + "; if the whole object is meant, " + fix
		}
		return &remarks.Error{Field: tabular.RoleNames[column], Text: remarks.Quote(m.value), Problem: "not a string or number", Fix: fix}
	// kcat and rpk print Kafka's timestamp, which is always in milliseconds.
	case column == tabular.TimeRole && b.format != NDJSON && celltext.IsDigits(text):
		return r.setMillis(text, text)
	}
	return b.setField(r, column, text, string(m.value) == "null")
}

func (b *jsonBatch) missingKey(object []byte) *remarks.Error {
	names, members := *b.columns, b.members
	key := remarks.Quote(cmp.Or(names.MissingPart(jsonNames(members)), remarks.KeyColumn))
	fix := "write " + key + ":null for the null key"
	names.Key = ""
	e := &remarks.Error{Text: remarks.Quote(object), Problem: "the object has no member " + key, Fix: fix}
	if likely := names.Likely(fieldNames(members), tabular.KeyRole); b.format == NDJSON && likely != "" {
		e.Likely = likely
		e.Fix = "choose the key member, as in " + names.Suggest(fieldNames(members), tabular.KeyRole) + " or " + fix
	}
	return e
}
