package redrive

import "fmt"

// ResultSchema names the JSON form of a [Result].
const ResultSchema = "keyspread/redrive/v1"

// A Result is what came of each redrive of a scenario.
type Result struct {
	Schema   string    `json:"schema"`
	Basis    string    `json:"basis"` // modelled
	Scenario *Scenario `json:"scenario"`
	Runs     []*Run    `json:"runs"` // as the redrives stand in the scenario
	Warnings []string  `json:"warnings"`
}

// A Run is what came of one redrive.
type Run struct {
	Name string `json:"name"`

	Begin   *Begin `json:"begin"`   // null if nobody approved anything
	Letters int64  `json:"letters"` // records that came into the queue, those of bounced messages too
	Sent    int64  `json:"sent"`    // messages to their topic again

	// What became of the records: together they are Letters. The first seven were sent.
	Reprocessed   int64 `json:"reprocessed"`
	Transformed   int64 `json:"transformed"`   // reprocessed after a conversion
	Misread       int64 `json:"misread"`       // reprocessed with fields that the decoder took for empty
	Superseded    int64 `json:"superseded"`    // dropped, since a later message of the key was handled
	DoneMeanwhile int64 `json:"doneMeanwhile"` // by a retry that came between the check and the consumer
	Bounced       int64 `json:"bounced"`       // failed again, and came back as a new record
	InFlight      int64 `json:"inFlight"`      // sent, and not handled by the end
	AlreadyDone   int64 `json:"alreadyDone"`   // archived by the idempotency check
	Incompatible  int64 `json:"incompatible"`  // archived by the schema check
	PastRetention int64 `json:"pastRetention"` // archived, since nobody approved them in time
	Waiting       int64 `json:"waiting"`       // for approval, or to be sent

	// Success is the share of the replays that did not bounce; null without any. It says
	// nothing of what was applied twice.
	Success *float64 `json:"success"`
	// Twice are messages of which an effect was applied more than once.
	Twice       int64       `json:"appliedTwice"`
	TwiceByStep []StepCount `json:"appliedTwiceByStep"`

	Reordered  int64 `json:"reordered"`  // messages for which a later one of the key was handled before
	Inversions int64 `json:"inversions"` // pairs of one key in the wrong order
	// Gaps are messages that were handled although an earlier one of their key never will
	// be, since it was archived; GapsReplayed are those of them that were replayed.
	Gaps         int64 `json:"gaps"`
	GapsReplayed int64 `json:"gapsReplayed"`

	Live        int64 `json:"live"` // messages handled on their first way, retries included
	LiveMisread int64 `json:"liveMisread"`
	Late        int64 `json:"late"`    // forgotten retries that had an effect
	Refused     int64 `json:"refused"` // times that the policy found more records than it allows, and approved none

	DepthMax  int        `json:"depthMax"`
	OldestMax int        `json:"oldestMaxTicks"`
	Drain     *Drain     `json:"drain"`  // of what was approved first; null for nothing
	LagMax    int        `json:"lagMax"` // of one partition, at the end of a tick
	AddedLag  []AddedLag `json:"addedLag"`
	Alerts    []Alert    `json:"alerts"` // the first to fire comes first
	Series    []Point    `json:"series"` // a point for each tick
}

// Begin is the queue when the first records were approved.
type Begin struct {
	Tick        int `json:"tick"`
	Depth       int `json:"depth"`
	OldestTicks int `json:"oldestTicks"` // since quarantine
}

// A StepCount is one effect of the messages.
type StepCount struct {
	Step     string `json:"step"`
	Messages int64  `json:"messages"`
}

// AddedLag is what the replay adds to the lag of a partition, compared with a run without
// it.
type AddedLag struct {
	Partition int `json:"partition"`
	Max       int `json:"max"`
	MaxTick   int `json:"maxTick"`
	LastTick  int `json:"lastTick"` // with any
}

// A Point is the end of a tick. Every message that has arrived is in one of six places:
// Messages = Lag + Retrying + Depth + Done + Archived.
type Point struct {
	Messages int64 `json:"messages"`
	Lag      int64 `json:"lag"`      // in partitions, replays too
	Retrying int64 `json:"retrying"` // in the retry topic
	Depth    int64 `json:"depth"`    // in the dead-letter queue
	Done     int64 `json:"done"`
	Archived int64 `json:"archived"`

	Oldest       int      `json:"oldestTicks"`       // since the oldest record came into the queue first
	OldestOrigin int      `json:"oldestOriginTicks"` // since the message of the oldest record arrived
	Arrived      int64    `json:"arrived"`           // records in this tick
	Sent         int64    `json:"sent"`              // in this tick
	Success      *float64 `json:"success"`           // so far; null without a replay that was handled
	Lags         []int    `json:"lags"`              // of each partition
	AddedLags    []int    `json:"addedLags"`         // of them, by the replay
}

// warn says what to know about the numbers.
func (r *Result) warn() {
	for i, run := range r.Runs {
		if run.Refused > 0 {
			r.Warnings = append(r.Warnings, fmt.Sprintf("%s: the policy found more records than it allows and approved none: they wait for a person", run.Name))
		}
		if run.Drain != nil && run.Drain.SafeRate != nil && *run.Drain.SafeRate == 0 {
			r.Warnings = append(r.Warnings, fmt.Sprintf("%s: a partition with a backlog has no capacity to spare: no rate is safe", run.Name))
		}
		if last := len(run.Series) - 1; r.Scenario.Redrives[i].Keys == HoldKey && run.Begin != nil && run.Series[last].Depth > int64(run.Begin.Depth) {
			r.Warnings = append(r.Warnings, fmt.Sprintf("%s: the queue grows: what arrives behind a held key waits in it, too, and it ends with %d records instead of the %d that the replay began with; "+
				"approve again and again (every: 1), and send more than the %d messages that come in a tick", run.Name, run.Series[last].Depth, run.Begin.Depth, r.Scenario.Messages.PerTick))
		}
	}
}
