package formats

import (
	"bytes"

	"github.com/keyspread/keyspread/bench/traffic"
)

// A row is one parsed input record.
type row struct {
	key     []byte     // before key encoding; under a template, see [keyBuilder.label]
	values  *keyValues // nil without a template
	tenant  []byte
	records int64
	bytes   int64
	weight  float64 // the value of a doubted count column
	amount  float64 // the value of a measure

	offset   int64     // 1 + the offset of the record, 0 if unknown
	observed int       // 1 + the partition that the record was read from, 0 if unknown
	at       timestamp // not set with NoTimes

	err     *ReadError // why the row is bad; its position is added when its batch is counted
	null    bool       // the key is null, and its text is ignored
	counted bool       // the input gives the number of records
	isSum   bool       // the row repeats the records of other rows; see [rowCounter.addSum]
	isRest  bool       // the row may sum up the keys that the table does not list
	isNoKey bool       // and it cannot be a key
}

// rawKey returns the text of the key, which is nil only for the null key.
func (r *row) rawKey() []byte {
	switch {
	case r.null:
		return nil
	case r.key == nil:
		return []byte{}
	}
	return r.key
}

// A batch holds consecutive rows of a file in any format. Any goroutine fills it and calls [collector.findKeys], which
// is most of the work. Then [collector.addBatch] adds the batches in order.
type batch struct {
	rows    []row
	hints   []traffic.Hint // by row
	encoded [][]byte       // by row; empty if the keys are neither encoded nor derived
	fields  [][]byte       // see fieldsOf
	values  []keyValues    // by row; empty without a template
	text    []byte         // holds the fields that are not part of the input's buffer
	rowFacts

	weighting weighting
	dateOrder dateOrder
}

// rowFacts holds what is known about rows and does not depend on their order.
type rowFacts struct {
	blank      int // skipped blank lines that could be empty keys
	noBytes    int // rows without a size
	noKey      int // JSON objects without a key
	quotedNull int // keys that are a quoted null marker

	rounded int64 // records whose key a spreadsheet has rounded

	integers, strings bool // the types of the keys in Parquet or JSON

	topic         []byte // of the first row that names one
	severalTopics bool
}

func (t *rowFacts) merge(other *rowFacts) {
	t.blank += other.blank
	t.noBytes += other.noBytes
	t.rounded += other.rounded
	t.noKey += other.noKey
	t.quotedNull += other.quotedNull
	t.integers = t.integers || other.integers
	t.strings = t.strings || other.strings
	t.severalTopics = t.severalTopics || other.severalTopics
	t.noteTopic(other.topic)
}

func (t *rowFacts) noteTopic(name []byte) {
	switch {
	case len(t.topic) == 0:
		t.topic = bytes.Clone(name)
	case len(name) > 0 && !bytes.Equal(name, t.topic):
		t.severalTopics = true
	}
}

func (b *batch) reset(w weighting, order dateOrder) {
	*b = batch{
		rows: b.rows[:0], hints: b.hints[:0], encoded: b.encoded[:0], fields: b.fields[:0], values: b.values[:0],
		text: b.text[:0], weighting: w, dateOrder: order,
	}
}

// newRow appends a row of one record. The result is valid until the next call.
func (b *batch) newRow() *row {
	b.rows = append(b.rows, row{})
	r := &b.rows[len(b.rows)-1]
	r.records = 1
	return r
}

// keep returns a copy of text that is valid until the batch is reset.
func (b *batch) keep(text []byte) []byte {
	if len(text) == 0 {
		return []byte{} // An empty key must not become the null key.
	}
	// One buffer for the batch avoids an allocation for each field. If append moves the buffer, the earlier copies stay
	// valid in the old array.
	b.text = append(b.text, text...)
	return b.text[len(b.text)-len(text):]
}

// key returns the encoded key of row i, or nil for the null key.
func (b *batch) key(i int) []byte {
	if len(b.encoded) > 0 {
		return b.encoded[i]
	}
	return b.rows[i].rawKey()
}

// setField parses the text of a column into a row.
func (b *batch) setField(r *row, column role, text []byte, null bool) (readErr *ReadError) {
	switch {
	case column == keyRole:
		r.key, r.null = text, null
	case column == countRole && b.weighting.summed:
		readErr = b.weighting.add(r, text, null)
	case column == countRole:
		readErr = b.weighting.set(r, text)
	case column == measureRole && (null || isMissingAmount(string(text))): // Like a missing size, it counts as 0.
		if b.weighting.amounts.role == bytesRole {
			b.noBytes++
		}
	case column == measureRole:
		var ok bool
		if r.amount, ok = b.weighting.amounts.parse(string(text)); !ok {
			return &ReadError{Field: roleNames[column], Text: quote(text), Problem: "not a number", Fix: "write it like 1500 or 0.25"}
		}
	// A missing size is not an error, because a tombstone has none. The sizes are then too low, so there is a warning.
	case column == bytesRole && (null || len(text) == 0):
		b.noBytes++
	case null:
	case column == bytesRole:
		r.bytes, readErr = parseCount(text, bytesColumn, "bytes")
	case column == tenantRole:
		r.tenant = text
	case column == partitionRole && len(bytes.TrimSpace(text)) > 0:
		r.observed, readErr = parsePartition(text)
		r.observed++
	case column == timeRole:
		var err error
		if r.at, err = parseTimeIn(text, b.dateOrder); err != nil {
			return timeError(text, err)
		}
	}
	return readErr
}
