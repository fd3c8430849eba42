// Package keytemplate builds a record's key from its fields, as a design document would describe that key.
//
//	customer, {customer}    that field
//	{customer}:{order%8}    an integer mod 8; for other text, Kafka's murmur2 partition of 8
//	{site}-{time/1h}        the record's time, as the number of whole hours since 1970
//	{ad}:{random%16}        a number from 0 to 15 that is drawn for each record
//	a+b                     short for {a}:{b}
//	{{"id":{id}}}           {"id":7}, because a doubled brace is literal
//
// Other text is literal, because the separator decides where a key lands.
//
// Call [Parse], look up the [Template.Fields] in each record, and pass them to [Template.Append]. To key a simulated
// workload, set traffic.Traffic.Key to the text of a template.
package keytemplate

import (
	"bytes"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyspread/keyspread/partition"
)

// A Template says how to build a key. It is safe for concurrent use.
type Template struct {
	text   string
	parts  []part
	fields []string
}

// A part is a literal text, or what one pair of braces stands for.
type part struct {
	kind  kind
	text  string // the literal, or the name of the field
	n     int64  // the modulus, or the length of a bucket in milliseconds
	field int    // the index of the name in Template.fields
	depth int    // the number of literal braces that are open after this part
}

type kind int

const (
	literal kind = iota
	whole        // {customer}
	modulo       // {order%8}
	bucket       // {time/1h}
	random       // {random%16}
)

func (p part) readsField() bool { return p.kind == whole || p.kind == modulo }

// A Record has the values from which a key is built.
type Record struct {
	Fields [][]byte  // the text of each of [Template.Fields]; nil is null
	Time   time.Time // needed only with a [Template.Bucket]; the zero value is null
	Draw   int       // from 0 to [Template.Draws] − 1; the caller draws it uniformly
}

// Append appends the key of a record to dst. As in SQL, the key is null if any of its parts is. Append returns nil
// for the null key, and only for that.
func (t *Template) Append(dst []byte, r Record) []byte {
	if dst == nil {
		dst = []byte{}
	}
	draw := int64(r.Draw)
	for _, p := range t.parts {
		if p.readsField() && r.Fields[p.field] == nil || p.kind == bucket && r.Time.IsZero() {
			return nil
		}
		switch p.kind {
		case literal:
			dst = append(dst, p.text...)
		case whole:
			dst = append(dst, r.Fields[p.field]...)
		case modulo:
			dst = strconv.AppendInt(dst, remainder(r.Fields[p.field], p.n), 10)
		case bucket:
			at := r.Time.UnixMilli()
			dst = strconv.AppendInt(dst, (at-floorMod(at, p.n))/p.n, 10)
		case random: // Each random part takes one digit of the draw, so the parts are independent.
			dst = strconv.AppendInt(dst, draw%p.n, 10)
			draw /= p.n
		}
	}
	return dst
}

// javaClient is the default client, which hashes with murmur2.
var javaClient = partition.Topic{}.WithDefaults().Client

// remainder returns a number from 0 to n − 1 for any text.
func remainder(text []byte, n int64) (rest int64) {
	digits, negative := bytes.CutPrefix(text, []byte("-"))
	if len(digits) == 0 || slices.ContainsFunc(digits, func(c byte) bool { return c < '0' || c > '9' }) {
		return int64(javaClient.Place(text, int(n)))
	}
	// An ID can have more digits than an int64. Dividing only before an overflow saves most divisions.
	const overflowsNext = 1 << 59
	for _, c := range digits {
		if rest >= overflowsNext {
			rest %= n
		}
		rest = 10*rest + int64(c-'0')
	}
	if negative {
		rest = -rest
	}
	return floorMod(rest, n)
}

// floorMod is Java's Math.floorMod, so −3 mod 8 is 5. The operator % would give a key that promises 8 suffixes 15 of them.
func floorMod(x, n int64) int64 {
	rest := x % n
	if rest < 0 {
		return rest + n
	}
	return rest
}

// String returns the text that was parsed.
func (t *Template) String() string { return t.text }

// Fields returns the names of the fields that the key needs, each once. The parts {time/1h} and {random%16} need no
// field. The caller must not change the result.
func (t *Template) Fields() []string { return t.fields }

// Field returns the name of the field that is the whole key, as in customer or {customer}. Otherwise it returns "".
func (t *Template) Field() string {
	if len(t.parts) == 1 && t.parts[0].kind == whole {
		return t.fields[0]
	}
	return ""
}

// Contains reports whether the key has the whole text of a field, and not only a remainder.
func (t *Template) Contains(field string) bool {
	return slices.ContainsFunc(t.parts, func(p part) bool { return p.kind == whole && p.text == field })
}

// Draws returns the number of keys among which chance decides for one record. That is 1 without a random part.
func (t *Template) Draws() int {
	draws := 1
	for _, p := range t.parts {
		if p.kind == random {
			draws *= int(p.n)
		}
	}
	return draws
}

// Bucket returns the length of the shortest time bucket in the key, or 0 if the key has none.
func (t *Template) Bucket() (shortest time.Duration) {
	for _, p := range t.parts {
		if length := time.Duration(p.n) * time.Millisecond; p.kind == bucket && (shortest == 0 || length < shortest) {
			shortest = length
		}
	}
	return shortest
}

// Stable returns the text of a template without the random and time parts: ad for {ad}:{random%16}. That is what such a
// key spreads, and so whose order it gives up. The result is empty if no field remains.
func (t *Template) Stable() string {
	if t.Draws() == 1 && t.Bucket() == 0 {
		return t.text
	}
	var kept []string
	for _, p := range t.parts {
		switch p.kind {
		case whole:
			kept = append(kept, "{"+p.text+"}")
		case modulo:
			kept = append(kept, "{"+p.text+"%"+strconv.FormatInt(p.n, 10)+"}")
		}
	}
	if len(kept) == 1 && t.Contains(t.fields[0]) && !strings.Contains(t.fields[0], "+") {
		return t.fields[0]
	}
	return strings.Join(kept, ":")
}

// Equal reports whether two templates differ only in their spelling, as a+b and {a}:{b} do.
func (t *Template) Equal(other *Template) bool { return slices.Equal(t.parts, other.parts) }

// A Verdict says whether the records that have one value, such as one customer, also have one key.
type Verdict int

// The examples are for the value {customer}.
const (
	Unknown Verdict = iota // Only the records can tell, as for the key {region}.
	Always                 // The key follows from the value, as {customer%8} does.
	Never                  // Chance or time gives every value further keys, as in {customer}:{random%16}.
)

// Keeps says whether the key t keeps together the records that are equal under each of some other templates.
func (t *Template) Keeps(values ...*Template) Verdict {
	var known []part
	for _, value := range values {
		known = append(known, value.parts...)
	}
	verdict := Always
	for _, p := range t.parts {
		switch {
		case p.isConstant() || slices.ContainsFunc(known, p.followsFrom):
		case p.readsField():
			verdict = Unknown
		default:
			return Never
		}
	}
	return verdict
}

func (p part) isConstant() bool { return p.kind == literal || p.kind != bucket && p.n == 1 }

// followsFrom reports whether another part determines p. A remainder mod 8 determines that mod 4, and an hour its day.
func (p part) followsFrom(other part) bool {
	switch other.kind {
	case whole:
		return p.readsField() && p.text == other.text
	case modulo:
		return p.kind == modulo && p.text == other.text && other.n%p.n == 0
	case bucket:
		return p.kind == bucket && p.n%other.n == 0
	}
	return false
}
