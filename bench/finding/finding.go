// Package finding holds what a reader must know in order to trust a number.
//
// Traffic and every result carry a list of [Finding] values. Call [Blocked] before you act on a result, and
// select other findings by their [Code]:
//
//	if finding.Blocked(advice.Findings) {
//		return fmt.Errorf("the plan rests on a false assumption: %v", advice.Findings)
//	}
//
// The JSON of a result keeps the list as "findings". A finding prints its code and its details, but has no sentence.
// Package reports words each code.
package finding

import (
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/keyspread/keyspread/partition"
)

// A Code identifies a kind of finding. Codes are stable, and appear in JSON output.
type Code string

// A Variant tells apart the cases of one [Code], such as the two ways in which a quota can treat a record. The variants of
// a code are declared next to that code. They are stable, and appear in the JSON of a Finding.
type Variant string

// A Severity says what a finding means for the answer. The zero value is [Warning].
type Severity int

// The severities, in ascending order.
const (
	Note    Severity = iota - 1 // context
	Warning                     // the answer holds, but has a risk
	Blocker                     // an assumption behind the answer is false
)

// String returns "note", "warning" or "blocker".
func (s Severity) String() string {
	switch {
	case s <= Note:
		return "note"
	case s >= Blocker:
		return "blocker"
	}
	return "warning"
}

// MarshalText returns the same word as [Severity.String].
func (s Severity) MarshalText() ([]byte, error) { return []byte(s.String()), nil }

// UnmarshalJSON reads "note", "warning" or "blocker". It also reads a number, which is how a profile saves a severity.
func (s *Severity) UnmarshalJSON(data []byte) error {
	for _, known := range []Severity{Note, Warning, Blocker} {
		if string(data) == `"`+known.String()+`"` {
			*s = known
			return nil
		}
	}
	if json.Unmarshal(data, (*int)(s)) != nil {
		return fmt.Errorf("unknown severity %s: want note, warning or blocker", data)
	}
	return nil
}

// A Finding is a code with its details. The comment of each code says which details it sets, and in which units.
//
// A function that cannot give any answer returns the reason as an error of this type.
type Finding struct {
	Code     Code     `json:"code"`     // the kind of finding, which gives the details their meaning
	Severity Severity `json:"severity"` // what the finding means for the answer

	Count      int64          `json:"count,omitzero"`      // usually records or keys
	Total      int64          `json:"total,omitzero"`      // the whole of which Count is a part
	Value      float64        `json:"value,omitzero"`      // a share, ratio or rate
	Limit      float64        `json:"limit,omitzero"`      // what Value is compared with
	Partition  int            `json:"partition,omitzero"`  // the number of one partition, from 0
	Partitions int            `json:"partitions,omitzero"` // a number of partitions
	Duration   time.Duration  `json:"duration,omitzero"`   // a length of time, such as a wait
	Time       time.Time      `json:"time,omitzero"`       // a moment in recorded traffic
	Name       partition.Name `json:"name,omitzero"`       // a key or a tenant
	// Subject and Other each name a thing: a topic, group, client, system, key encoding, assignor or remedy; a file, field
	// or null marker of an input; a server's setting or its value; a rule, revision, benchmark, unit or service. A few codes
	// list several names, separated by commas. Neither field ever holds a key, a tenant or the value of a record.
	Subject string `json:"subject,omitzero"`
	Other   string `json:"other,omitzero"`
	Column  string `json:"column,omitzero"` // the name of a column in a table

	Variant Variant `json:"variant,omitzero"` // which case of the code applies, if the other details do not show that
	// Description is free text for what has neither a name nor a number, such as the error of a broker. It is only for
	// people to read, and never holds a key, a tenant or the value of a record.
	Description string `json:"description,omitzero"`
	// With and Without settle a doubt about how to read an input: With selects a part of the input, such as a column, and
	// Without rules a part out. The program that has read the input writes them, in the syntax of its own options.
	With    string `json:"with,omitzero"`
	Without string `json:"without,omitzero"`
}

// Error returns the severity, the code and the details that are not zero, with their units, as in
//
//	blocker: wrong-client (count=950 records, subject=java, other=librdkafka)
//	warning: hot-keys-change (value=196% of a thread, name=<key>)
//
// Errors end up in logs, so the Name appears only as its kind, such as <key>. JSON has the text of the Name.
func (f Finding) Error() string {
	text := fmt.Sprintf("%v: %s", f.Severity, f.Code)
	var details []string
	for field, value := range reflect.ValueOf(f).Fields() {
		if field.Name != "Code" && field.Name != "Severity" && !value.IsZero() {
			details = append(details, strings.ToLower(field.Name)+"="+f.withUnit(field.Name, value.Interface()))
		}
	}
	if details == nil {
		return text
	}
	return text + " (" + strings.Join(details, ", ") + ")"
}

// Blocked reports whether any finding is a [Blocker].
func Blocked(list []Finding) bool {
	return slices.ContainsFunc(list, func(f Finding) bool { return f.Severity >= Blocker })
}

// Find returns the first finding with the given code.
func Find(list []Finding, code Code) (Finding, bool) {
	for _, f := range list {
		if f.Code == code {
			return f, true
		}
	}
	return Finding{}, false
}

// Has reports whether any finding has the given code.
func Has(list []Finding, code Code) bool {
	_, found := Find(list, code)
	return found
}

// Merge concatenates lists and leaves out repeated findings.
func Merge(lists ...[]Finding) []Finding {
	var merged []Finding
	for _, f := range slices.Concat(lists...) {
		if !slices.Contains(merged, f) {
			merged = append(merged, f)
		}
	}
	return merged
}
