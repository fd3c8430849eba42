package metrics

// A Backlog says which records are taken to be waiting when the producers switch to another routing.
type Backlog string

// The backlogs.
const (
	// MeanLag is the mean lag of consumers that keep up.
	MeanLag Backlog = "mean"
	// MinuteAtPeak is the backlog of an overloaded consumer after one minute at the peak. Any other has its mean lag.
	MinuteAtPeak Backlog = "one-minute"
	// HighestLag is the backlog at the worst moment of a replayed trace.
	HighestLag Backlog = "highest"
	// MeasuredLag is the lag that a live group has, or that the user has stated.
	MeasuredLag Backlog = "measured"
)

// A Switch holds the times that a backlog takes, when producers change from today's routing to another. The backlog
// stays on its partitions. The times are calculated, and for invented keys they are medians over key names.
type Switch struct {
	Backlog Backlog `json:"backlog"` // the one from which the overtaken records are counted
	// PerHour is true if a consumer is overloaded today, and its backlog was not measured. The times are then those for
	// each hour that the overload has lasted.
	PerHour bool `json:"perHourOfOverload"`

	// PauseSeconds is how long today's group takes to finish the backlog, if the producers stop. Nothing is then overtaken.
	PauseSeconds float64 `json:"pauseSeconds"`
	// AtRiskSeconds is the least time that the new group takes to finish those records, if the producers go on. Until
	// then, newer records can overtake them.
	AtRiskSeconds float64 `json:"atRiskSeconds"`
	// RecoverySeconds is the time until the lag is gone, if the producers go on at the peak rate. It is nil if a consumer
	// has no spare capacity, or if that rate is unknown.
	RecoverySeconds *float64 `json:"recoverySeconds"`
}

// A Bound holds what no routing can beat, for one partition count and one consumer group. A strategy that adds
// consumers or threads, or that holds records back, may pass it.
type Bound struct {
	Partitions int `json:"partitions"` // the count that the bound is for
	// Utilisation is the lowest that is possible with every key in order: the larger of the largest key on one thread
	// and the mean of the group, in the worst window. Imbalance is the same for the partitions over the whole period.
	Utilisation float64 `json:"utilisation"`
	Imbalance   float64 `json:"imbalance"`
	// EvenUtilisation is that mean alone. If it is above the limit, no routing is within the limit.
	EvenUtilisation float64 `json:"evenUtilisation"`
	// SplitShare is the least share of the records that must be split to be within the limit. It is that of the keys
	// which exceed the limit alone.
	SplitShare float64 `json:"splitShare"`
}
