package plan

import (
	"math"
	"time"

	"gonum.org/v1/gonum/stat/distuv"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/sim"
	"github.com/keyspread/keyspread/partition/assignor"
)

// Poll holds the consumer settings that keep a full poll within max.poll.interval.ms. A consumer that exceeds the
// interval is evicted before it can commit, so its successor gets the same records, and the group may never recover.
type Poll struct {
	Records    int64 `json:"max.poll.records"`
	IntervalMS int64 `json:"max.poll.interval.ms"`
}

// defaults holds the settings of the Java clients. It is read-only.
var defaults = sim.DefaultKafka(sim.Eager)

// kafka returns the settings of the clients. A nil Poll gives the defaults.
func (p *Poll) kafka(a assignor.Assignor) *sim.Kafka {
	k := sim.DefaultKafka(sim.Eager)
	if a.ServerSide() {
		k = sim.DefaultKafka(sim.ServerSide)
	}
	if p != nil {
		k.MaxPollRecords = p.Records
		k.MaxPollInterval = p.IntervalMS * int64(time.Millisecond)
	}
	return k
}

// safePoll returns the settings that prevent evictions, or nil if the defaults do. It assumes full polls, because
// any outage builds the backlog for them. A consumer with threads polls while they work, and needs none.
func (p *Planner) safePoll(a allocation) *Poll {
	interval := time.Duration(defaults.MaxPollInterval)
	deadline := interval.Seconds()
	if a.shared { // The records of a poll go to another consumer when their locks expire.
		deadline = time.Duration(defaults.LockDuration).Seconds()
	}
	if a.hasThreads() || p.longestPoll(defaults.MaxPollRecords) <= deadline {
		return nil
	}
	for _, records := range []int64{200, 100, 50, 20, 10, 5, 2} {
		if p.longestPoll(records) <= deadline {
			return &Poll{Records: records, IntervalMS: interval.Milliseconds()}
		}
	}
	// A longer interval is the last resort, because it also delays the detection of a consumer that hangs.
	intervals := math.Ceil(p.longestPoll(1) / interval.Seconds())
	return &Poll{Records: 1, IntervalMS: min(int64(intervals)*interval.Milliseconds(), math.MaxInt32)}
}

// longestPoll returns the seconds that a poll of so many records exceeds with the probability weights.evictionRisk.
// A sum of exponential processing times has a gamma distribution.
func (p *Planner) longestPoll(records int64) float64 {
	n, each := p.fullPoll(records)
	return each * distuv.Gamma{Alpha: n, Beta: 1}.Quantile(1-weights.evictionRisk)
}

// fullPoll returns the number of records in the slowest kind of poll, and their mean processing time in seconds.
func (p *Planner) fullPoll(limit int64) (records, seconds float64) {
	d, keys := p.demand, p.source.Keys
	if d.By != placement.Bytes {
		return float64(limit), 1 / d.ConsumerRate
	}
	size := d.recordBytes()
	for _, hot := range p.top[:p.hotKeys()] { // A hot key can fill a poll by itself.
		size = max(size, float64(keys.Bytes(hot.key))/float64(max(1, keys.Records(hot.key))))
	}
	return min(float64(limit), math.Ceil(float64(defaults.FetchBytes)/size)), size / d.ConsumerRate
}

// pollFinding reports that a plan depends on its settings.
func (p *Planner) pollFinding(poll *Poll) finding.Finding {
	records, seconds := p.fullPoll(defaults.MaxPollRecords)
	f := finding.Finding{Code: finding.PollTooSlow, Count: poll.Records, Value: records * seconds}
	if interval := time.Duration(poll.IntervalMS) * time.Millisecond; int64(interval) != defaults.MaxPollInterval {
		f.Duration = interval
	}
	return f
}
