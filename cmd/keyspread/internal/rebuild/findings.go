package rebuild

import "github.com/keyspread/keyspread/bench/finding"

// Findings about a rebuild.
const (
	// CDCFallsShort means that the advice is CDC, but [Advice.Gaps] is not empty.
	CDCFallsShort finding.Code = "cdc-falls-short"
	// NeverCatchesUp means that the busiest partition cannot process its part of the live rate Value, in records per
	// second.
	NeverCatchesUp finding.Code = "never-catches-up"
)
