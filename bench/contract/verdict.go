package contract

import (
	"cmp"
	"math"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// A Verdict is whether keys keep a contract, and why. The imbalance is
// measured if the sample has partitions, and modelled otherwise.
type Verdict struct {
	Topic       string         `json:"topic"`
	Contract    string         `json:"contract"`                // the contract's file
	Line        int            `json:"line"`                    // where it begins there
	Input       string         `json:"input"`                   // name of the key source, for whoever reads the result later
	Client      string         `json:"client"`                  // that was checked
	Partitions  int            `json:"partitions"`              // that were checked
	Unit        string         `json:"unit"`                    // what is counted: partition, shard, node, subtask
	Present     Side           `json:"present"`                 // what the contract says the topic is
	KeyEncoding string         `json:"keyEncoding"`             // how key texts became bytes
	Basis       string         `json:"basis"`                   // modelled or measured
	NoKeys      bool           `json:"noKeys,omitempty"`        // there was no sample, and limits on keys were not checked
	Assumed     bool           `json:"clientAssumed,omitempty"` // the file does not speak of clients
	Records     int64          `json:"records"`                 // placed by their key; the figures are of these
	Keys        int            `json:"keys"`                    // distinct, with records and placed by their bytes
	Passed      bool           `json:"kept"`                    // every rule passed
	Rules       []RuleResult   `json:"rules"`                   // of the rules that the contract states
	Growth      []Growth       `json:"growth"`                  // every count that is allowed or proposed, in rising order
	Clients     []ClientResult `json:"clients"`                 // every client that is allowed or proposed, beside the contract's own
	Change      *Change        `json:"change,omitempty"`        // since the former revision; null if there is none
	Warnings    []string       `json:"warnings"`                // what keeps the contract and is still worth knowing
}

// A Side is a client and a partition count.
type Side struct {
	Client     string `json:"client"`
	Partitions int    `json:"partitions"`
}

// A RuleResult is what became of one rule.
type RuleResult struct {
	Rule     string   `json:"rule"`
	Limit    *float64 `json:"limit"`             // in Unit; null where Allowed says it all
	Observed *float64 `json:"observed"`          // in Unit; null if there was nothing to measure, which breaks the rule
	Unit     Unit     `json:"unit"`              // of both
	Allowed  []string `json:"allowed,omitempty"` // counts or clients
	Passed   bool     `json:"passed"`
	Message  string   `json:"message"` // one sentence
	Line     int      `json:"line"`    // of the rule in the contract's file, 0 if there is none
}

// A Unit is the unit of a limit.
type Unit string

// The units of limits.
const (
	Ratio      Unit = "ratio"      // how many times
	Share      Unit = "share"      // in [0, 1]
	Keys       Unit = "keys"       // distinct ones
	Partitions Unit = "partitions" // a count of them
	Threads    Unit = "workers"    // a count of them
)

// A Growth says what the topic would be at a larger partition count, or at any
// other that is proposed.
type Growth struct {
	Partitions        int      `json:"partitions"`
	Allowed           bool     `json:"allowed"`        // the contract lists it
	Proposed          bool     `json:"proposed"`       // it is what is checked
	ExpectedShare     *float64 `json:"expectedShare"`  // of keys that move, for uniform hashes; null if no formula is known
	KeysMoved         int      `json:"keysMoved"`      // from the present client and count to the checked client and this count
	KeysMovedShare    *float64 `json:"keysMovedShare"` // null without keys
	RecordsMoved      int64    `json:"recordsMoved"`
	RecordsMovedShare *float64 `json:"recordsMovedShare"`
	CleanSplit        bool     `json:"cleanSplit"` // see partition.Change.CleanSplit
	Imbalance         *float64 `json:"imbalance"`  // there; null without load
}

// A ClientResult compares where a client places the keys with where the
// contract's own does, at the partition count that is checked. Keys that neither
// places by their bytes do not count.
type ClientResult struct {
	Client   string      `json:"client"`
	Allowed  bool        `json:"allowed"`  // the contract lists it
	Proposed bool        `json:"proposed"` // it is what is checked
	Keys     int         `json:"keys"`     // compared
	Matching int         `json:"alike"`    // on the same partition
	Share    *float64    `json:"share"`    // alike / keys; null without keys
	First    *Difference `json:"first"`    // the first key that differs; null if none does
}

// A Difference is a key that two clients place differently.
type Difference struct {
	partition.KeyText
	Present string `json:"present"` // the partition under the contract's client, or how it decides without the key
	Other   string `json:"other"`   // the same under the other client
}

// Numbers and names in the sentences of a verdict.

// formatAgainstLimit returns an observed figure and its limit, times a factor and with a unit.
// The limit is as it was written; the figure has one or two decimals, or as many
// as it takes to be seen on its side of the limit, and not as 0 if it is more.
func formatAgainstLimit(observed, limit, factor float64, unit string) (string, string) {
	written := strconv.FormatFloat(limit*factor, 'g', 12, 64)
	limit, _ = strconv.ParseFloat(written, 64)
	observed *= factor
	if math.Abs(observed-limit) <= 1e-11*limit {
		return written + unit, written + unit
	}
	decimals := 1
	if factor == 1 && observed < 9.995 {
		decimals = 2
	}
	for ; ; decimals++ {
		text := strconv.FormatFloat(observed, 'f', decimals, 64)
		if shown, _ := strconv.ParseFloat(text, 64); cmp.Compare(shown, limit) == cmp.Compare(observed, limit) && (shown > 0 || observed <= 0) || decimals == 15 {
			return text + unit, written + unit
		}
	}
}

// count is a number of things as reports write it: "1,234".
func count(n int) string { return units.FormatCount(int64(n)) }

func countNames(counts []int) (names []string) {
	for _, n := range counts {
		names = append(names, count(n))
	}
	return names
}

// join lists names: a, b or c.
func join(names []string, conjunction string) string {
	if len(names) < 2 {
		return strings.Join(names, "")
	}
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + " " + conjunction + " " + names[last]
}
