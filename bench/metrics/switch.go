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
// stays on its partitions. The times are calculated, and for generated keys they are medians over many sets of keys.
type Switch struct {
	Backlog Backlog `json:"backlog"` // the one from which the overtaken records are counted
	// PerHour is true if a consumer is overloaded today, and its backlog was not measured. The times are then those for
	// each hour that the overload has lasted.
	PerHour bool `json:"perHourOfOverload"`

	// BacklogSeconds is how long today's group takes to finish the backlog, if the producers stop. A pause takes longer; see [Drain].
	BacklogSeconds float64 `json:"backlogSeconds"`
	// RecoverySeconds is the time until the lag is gone, if the producers go on at the peak rate. It is nil if a consumer
	// has no spare capacity, or if that rate is unknown.
	RecoverySeconds *float64 `json:"recoverySeconds"`
}

// A Drain estimates how long today's topic takes to finish its records once the producers have stopped. It is calculated,
// for today's peak rate. The pause lasts for the drain, and then until every producer has restarted.
type Drain struct {
	// Seconds is the time without a backlog.
	Seconds float64 `json:"seconds"`
	// SecondsPerHour is what each hour at the peak adds, because consumers fall behind. It is 0 if they keep up.
	SecondsPerHour float64 `json:"secondsPerHour"`
}

// AtRisk is the calculated period in which moved keys can lose their order, if partitions are added while today's
// producers and consumers run. Each client sees the new partitions at its own next metadata refresh.
type AtRisk struct {
	RefreshSeconds float64 `json:"refreshSeconds"` // until the last client has seen the new partitions
	Seconds        float64 `json:"seconds"`        // that time, plus the time for the backlog if that is known
	SecondsPerHour float64 `json:"secondsPerHour"` // what each hour of overload adds; 0 if the lag is measured
	// Records is what the moved keys send in Seconds at the peak, and 0 without a rate. It is a limit, and not a forecast.
	Records        int64 `json:"records,omitempty"`
	WaitingRecords int64 `json:"waitingRecords,omitempty"` // the moved keys' part of a measured lag, which is at risk too
}

// A Bound holds what no routing can beat, for one partition count and one consumer group. A strategy that adds
// consumers or threads, or that holds records back, may pass it.
type Bound struct {
	Partitions int `json:"partitions"` // the count that the bound is for
	// Utilisation is the lowest that is possible with every key in order: the larger of the largest key on one thread
	// and the mean of the group, in the worst window. Imbalance is the same for the partitions over the whole period.
	Utilisation float64 `json:"utilisation"`
	Imbalance   float64 `json:"imbalance"`
	// EvenUtilisation is that mean alone. If it is above the target, which is [UtilisationLimit] by default, no routing meets it.
	EvenUtilisation float64 `json:"evenUtilisation"`
	// SplitShare is the lowest ordering loss with which the target can be met, from 0 to 1. It is the share of the records
	// whose key alone exceeds the target.
	SplitShare float64 `json:"splitShare"`
}
