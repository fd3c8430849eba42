package contract

import "github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"

// A PlanInput says how to read the input of a plan again. The plan does not hold the keys, because they are private and
// can be many, and every producer loads the file.
type PlanInput struct {
	Path  string            `json:"path"`            // relative to the plan file; "-" for standard input
	Flags map[string]string `json:"flags,omitempty"` // those that select the records and their fields

	// Periods are the recent traffic that was read of a live topic, unless flags selected the records.
	Periods     []profile.Period `json:"periods,omitempty"`
	IdleSeconds float64          `json:"idleSeconds,omitempty"` // the age of the newest record
	Compacted   bool             `json:"-"`
}
