package views

import (
	"github.com/keyspread/keyspread/bench/finding"
)

// wordings is the only place that turns a code into sentences.
var wordings = map[finding.Code]wording{
	// Traffic and its input.

	// Scans of a topic.

	// Placement.

	// Simulations.

	// Plans.

	// Checks.

	// Other commands.

}
