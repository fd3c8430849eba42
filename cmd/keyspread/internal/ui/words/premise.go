package words

import (
	"fmt"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
)

// A Premise holds the assumptions about the input on which an answer rests: which field is the key, and which period the load
// is for. The command prints it with the answer, as in "keyed by user, busiest window of 60 s", so that the reader can spot a
// wrong assumption. The zero value is for an answer without an input.
type Premise struct {
	Key           string // a field or a template; empty if the input leaves no choice, or if the answer compares keys
	Durations     bool   // the counts are durations
	Load          Load
	WindowSeconds float64 // the length of a BusiestWindow, or 0 if the answer has no single length
}

// A Load says which period the figures of an answer are for.
type Load string

// An answer is Averaged if it uses no times, even though its input may have some. WholePeriod is for a measurement, which
// makes no assumption about bursts.
const (
	Averaged       Load = "steady traffic, without bursts"
	WholePeriod    Load = "averaged over the whole period"
	BusiestWindow  Load = "busiest window"
	WholeAndWindow Load = "whole period and busiest window"
)

// String returns a phrase such as "keyed by user, busiest window of 60 s", for the line that states an answer's basis.
func (p Premise) String() string {
	var facts []string
	if p.Key != "" {
		facts = append(facts, "keyed by "+p.Key)
	}
	if p.Durations {
		facts = append(facts, "records weighted by their durations")
	}
	if p.WindowSeconds > 0 {
		facts = append(facts, fmt.Sprintf("%s of %s", p.Load, units.FormatSeconds(p.WindowSeconds)))
	} else if p.Load != "" {
		facts = append(facts, string(p.Load))
	}
	return strings.Join(facts, ", ")
}
