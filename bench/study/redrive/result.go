package redrive

import "fmt"

// ResultSchema identifies the JSON format of a [Result].
const ResultSchema = "keyspread/redrive/v1"

// A Result holds one run for each redrive of a scenario.
type Result struct {
	Schema   string    `json:"schema"`
	Basis    string    `json:"basis"`
	Scenario *Scenario `json:"scenario"`
	Runs     []*Run    `json:"runs"` // indexed like Scenario.Redrives
	Warnings []string  `json:"warnings"`
}

// A Run is the result of one redrive.
type Run struct {
	Name string `json:"name"`

	Begin   *Begin `json:"begin"`   // nil if the redrive never started
	Letters int64  `json:"letters"` // dead-letter records, including failed replays
	Sent    int64  `json:"sent"`    // messages resent to the topic

	// The outcomes below add up to Letters. Those from Reprocessed to InFlight add up to Sent.
	Reprocessed   int64 `json:"reprocessed"`
	Transformed   int64 `json:"transformed"`   // reprocessed after a conversion
	Misread       int64 `json:"misread"`       // decoded incorrectly by a lenient decoder
	Superseded    int64 `json:"superseded"`    // dropped because a later message with the key was handled
	DoneMeanwhile int64 `json:"doneMeanwhile"` // applied by a late retry after the idempotency check
	Bounced       int64 `json:"bounced"`       // failed again and was quarantined as a new record
	InFlight      int64 `json:"inFlight"`      // sent but not yet handled
	AlreadyDone   int64 `json:"alreadyDone"`   // archived by the idempotency check
	Incompatible  int64 `json:"incompatible"`  // archived by the schema check
	PastRetention int64 `json:"pastRetention"` // expired before approval
	Waiting       int64 `json:"waiting"`       // still in the queue

	// Success is the fraction of handled replays that did not fail, or nil if none were handled.
	// Duplicates count as successes, so read it together with Twice.
	Success *float64 `json:"success"`
	// Twice counts the messages with an effect that was applied more than once.
	Twice       int64       `json:"appliedTwice"`
	TwiceByStep []StepCount `json:"appliedTwiceByStep"`

	Reordered  int64 `json:"reordered"`  // messages handled after a later message with the same key
	Inversions int64 `json:"inversions"` // pairs of messages with the same key that were handled out of order
	// Gaps counts the messages applied although an earlier message with the same key was archived.
	// GapsReplayed counts the replayed messages among them.
	Gaps         int64 `json:"gaps"`
	GapsReplayed int64 `json:"gapsReplayed"`

	Live        int64 `json:"live"` // messages handled without being dead-lettered
	LiveMisread int64 `json:"liveMisread"`
	Late        int64 `json:"late"`    // late retries that applied an effect
	Refused     int64 `json:"refused"` // approval rounds that exceeded the policy's maximum

	DepthMax  int        `json:"depthMax"`
	OldestMax int        `json:"oldestMaxTicks"`
	Drain     *Drain     `json:"drain"`  // estimate for the first approved batch, if any
	LagMax    int        `json:"lagMax"` // maximum over partitions and ticks
	AddedLag  []AddedLag `json:"addedLag"`
	Alerts    []Alert    `json:"alerts"` // in firing order
	Series    []Point    `json:"series"` // a point for each tick
}

// Begin describes the queue at the start of the redrive.
type Begin struct {
	Tick        int `json:"tick"`
	Depth       int `json:"depth"`
	OldestTicks int `json:"oldestTicks"` // age of the oldest record, counted from its quarantine
}

// A StepCount is a message count for one processing step.
type StepCount struct {
	Step     string `json:"step"`
	Messages int64  `json:"messages"`
}

// AddedLag is a partition's extra lag compared with a run without the replay.
type AddedLag struct {
	Partition int `json:"partition"`
	Max       int `json:"max"`
	MaxTick   int `json:"maxTick"`
	LastTick  int `json:"lastTick"` // last tick with extra lag
}

// A Point is the state at the end of a tick. Messages = Lag + Retrying + Depth + Done + Archived.
type Point struct {
	Messages int64 `json:"messages"`
	Lag      int64 `json:"lag"`      // in partitions, including replays
	Retrying int64 `json:"retrying"` // in the retry topic
	Depth    int64 `json:"depth"`    // in the dead-letter queue
	Done     int64 `json:"done"`
	Archived int64 `json:"archived"`

	Oldest       int      `json:"oldestTicks"`       // maximum age since first quarantine
	OldestOrigin int      `json:"oldestOriginTicks"` // maximum age since the message was produced
	Arrived      int64    `json:"arrived"`           // records quarantined in this tick
	Sent         int64    `json:"sent"`              // records resent in this tick
	Success      *float64 `json:"success"`           // cumulative; nil until a replay is handled
	Lags         []int    `json:"lags"`              // per partition
	AddedLags    []int    `json:"addedLags"`         // per partition, caused by the replay
}

func (r *Result) warn() {
	for i, run := range r.Runs {
		if run.Refused > 0 {
			r.Warnings = append(r.Warnings,
				fmt.Sprintf("%s: more records match than the policy allows, so none were approved.", run.Name))
		}
		if run.Drain != nil && run.Drain.SafeRate != nil && *run.Drain.SafeRate == 0 {
			r.Warnings = append(r.Warnings,
				fmt.Sprintf("%s: no rate is safe, because a partition with a backlog has no spare capacity.", run.Name))
		}
		if last := len(run.Series) - 1; r.Scenario.Redrives[i].Keys == HoldKey && run.Begin != nil &&
			run.Series[last].Depth > int64(run.Begin.Depth) {
			r.Warnings = append(r.Warnings,
				fmt.Sprintf("%s: held keys make the queue grow to %d records from %d. Set every: 1 and a rate above %d messages per tick.", run.Name, run.Series[last].Depth, run.Begin.Depth, r.Scenario.Messages.PerTick))
		}
	}
}

// An Outcome is a labelled record count.
type Outcome struct {
	Name    string
	Records int64
}

// Outcomes returns the record count of every outcome, in display order.
func (out *Run) Outcomes() []Outcome {
	return []Outcome{
		{"reprocessed", out.Reprocessed}, {"transformed", out.Transformed}, {"misread", out.Misread},
		{"superseded", out.Superseded},
		{"done by a retry", out.DoneMeanwhile}, {"bounced", out.Bounced}, {"in flight", out.InFlight},
		{"already done", out.AlreadyDone}, {"incompatible", out.Incompatible}, {"past retention", out.PastRetention},
		{"waiting", out.Waiting},
	}
}

// Check verifies that every record and message is counted exactly once.
func (out *Run) Check() error {
	sum := int64(0)
	for _, o := range out.Outcomes() {
		sum += o.Records
	}
	if sum != out.Letters {
		return fmt.Errorf("%d records were quarantined, but the outcomes add up to %d", out.Letters, sum)
	}
	for tick, p := range out.Series {
		if sum := p.Lag + p.Retrying + p.Depth + p.Done + p.Archived; sum != p.Messages {
			return fmt.Errorf("tick %d: %d messages arrived, but %d are accounted for", tick, p.Messages, sum)
		}
	}
	return nil
}
