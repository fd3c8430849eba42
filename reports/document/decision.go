package document

// A Decision opens a page for people who approve a change. HTML and Markdown output show it in place of failed checks.
type Decision struct {
	Status Tone // Fine, AtRisk or Overloaded
	// Each of these is a few sentences at most.
	Problem, Action string
	Caution         string // a doubt that could change the answer; may be empty
}

// A Fact is one labelled line of an answer, such as "Order" with "kept for every key".
type Fact struct{ Label, Text string }

// A WhatIf gives an HTML page two controls, which rescale its [Loads] and the cells that have a [Rescale].
type WhatIf struct {
	Rate, Throughput Control // the topic's rate, and what one consumer processes
	// These are the highest utilisations that fit, of a consumer and of a partition's write throughput.
	Limit, WriteLimit float64
}

// A Control is a positive number that the reader can change.
type Control struct {
	Label string  // names the quantity
	Value float64 // the initial value, in Unit
	Unit  string  // follows the number, as in "/s" or "MB/s"
}

// A Rescale says how a cell follows the controls of a [WhatIf].
type Rescale struct {
	Shows Figure `json:"shows"` // the kind of figure that the cell holds
	// Consumer is a utilisation that is proportional to the rate divided by the throughput. Write is one that is
	// proportional to the rate alone, or 0.
	Consumer float64 `json:"consumer,omitempty"`
	Write    float64 `json:"write,omitempty"`
	// Caveat is a part of a verdict that holds at any rate, such as "reorders".
	Caveat string `json:"caveat,omitempty"`
	// Unconfirmed says that only a new run can show that a verdict is "fits".
	Unconfirmed bool `json:"unconfirmed,omitempty"`
}

// A Scaling says how [Loads] follow the controls. The zero value means that they need a new run.
type Scaling string

// The scalings are those of [Rescale].
const (
	AsConsumer Scaling = "consumer"
	AsWrite    Scaling = "write"
)

// A Figure is the content of a cell that depends on the rates.
type Figure string

// The figures.
const (
	Utilisation Figure = "utilisation"
	Verdict     Figure = "verdict"
	HighestRate Figure = "rate"    // at which a consumer or a partition reaches its limit
	NeedsRun    Figure = "new-run" // cannot be calculated for other rates
)
