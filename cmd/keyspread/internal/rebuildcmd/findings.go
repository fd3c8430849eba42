package rebuildcmd

import "github.com/keyspread/keyspread/bench/finding"

// Findings about a rebuild.
const (
	// NeverCatchesUp means that the busiest partition cannot process its part of the live rate Value, in records per
	// second.
	NeverCatchesUp finding.Code = "never-catches-up"
)
