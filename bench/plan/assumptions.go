package plan

import (
	"cmp"
	"math"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/placement"
)

// This file records the defaults that an advice rests on. A default is minor only if the advice would be the same with half
// or twice its value.

// An assumer lists those defaults.
type assumer struct{ model }

// assumptions returns Advice.Assumptions. The given demand is the caller's, in which a zero asks for the default.
func (as assumer) assumptions(given Demand, a *Advice) []finding.Assumption {
	return slices.Concat(as.assumedOfTopic(given, a), as.assumedOfGroup(given, a), as.assumedOfTraffic(given, a), as.assumedOfModel())
}

func (as assumer) assumedOfTopic(given Demand, a *Advice) (list []finding.Assumption) {
	d, best := as.demand, a.Plans[0]
	// The count is for twice the peak, and the true limit may be half of the default.
	const margin = 4
	switch limit := DefaultPartitionRate().PerSecond; {
	case given.PartitionRate.PerSecond > 0:
	case math.IsInf(d.writeRate(), 1):
		hottest := cmp.Or(best.HottestRate, d.designRate())
		fits := margin*hottest*keyload.AssumedRecordBytes < limit*d.Utilisation
		list = append(list, finding.Assumption{Setting: finding.SmallRecords, Value: limit, Unit: finding.BytesPerSecond, Minor: fits})
	default:
		fits := margin*d.designRate() < d.writeLimit()
		list = append(list, finding.Assumption{Setting: finding.PartitionRate, Value: limit, Unit: finding.BytesPerSecond, Minor: fits})
	}
	if a.Count != nil && d.To == 0 && a.Count.RequiredRate > d.designRate() {
		list = append(list, finding.Assumption{Setting: finding.RoomToGrow, Value: a.Count.RequiredRate / d.PeakRate})
	} else if given.GrowthPerYear == 0 && given.Choice != Quota { // Quotas are always for today's rate.
		list = append(list, finding.Assumption{Setting: finding.NoGrowth})
	}
	if given.Utilisation == 0 {
		list = append(list, finding.Assumption{Setting: finding.Target, Value: d.Utilisation, Unit: finding.Share})
	}
	if given.MaxPartitions == 0 && d.To == 0 {
		farBelow := 2*best.Partitions <= MaxPartitions
		list = append(list, finding.Assumption{Setting: finding.MaxPartitions, Value: MaxPartitions, Minor: farBelow})
	}
	if given.Replication == 0 && a.Brokers != nil {
		list = append(list, finding.Assumption{Setting: finding.Replication, Value: DefaultReplication})
	}
	return list
}

func (as assumer) assumedOfGroup(given Demand, a *Advice) (list []finding.Assumption) {
	d, best := as.demand, a.Plans[0]
	if a.Today != nil && given.Consumers == 0 {
		list = append(list, finding.Assumption{Setting: finding.Consumers, Value: float64(a.Today.Consumers)})
	}
	if a.Today != nil && d.PerThread && given.Threads == 0 {
		list = append(list, finding.Assumption{Setting: finding.ThreadsToday, Value: 1})
	}
	if today := d.threadsToday(); d.mostThreads() > today {
		waits := finding.Assumption{Setting: finding.WaitingHandler, Minor: best.Feasible && best.Threads <= today}
		if today > 1 { // The assumption is then only about further threads.
			waits.Value = float64(today)
		}
		if given.Choice == Threads {
			waits.Name = string(Threads)
		}
		list = append(list, waits)
	}
	if d.PerThread && given.MaxThreads == 0 {
		binds := a.Binding != nil && a.Binding.Limit == MaxThreadsLimit
		// A plan that adds partitions or consumers may do so only because it cannot add threads.
		staysBelow := 2*best.Threads <= d.MaxThreads && (best.Feasible || a.Oversized != nil)
		list = append(list, finding.Assumption{Setting: finding.MaxThreads, Value: float64(d.MaxThreads), Minor: staysBelow && !binds})
	}
	if given.Assignor == "" {
		sharesPartitions := func(p *Proposal) bool { return 1 < p.Consumers && p.Consumers < p.Partitions }
		// Generated keys are judged on many random placements, on which all assignors that guarantee their result do equally well.
		decides := (!as.traffic.Origin.HasGeneratedKeys() || !d.rule().Guaranteed()) &&
			(sharesPartitions(best) || sharesPartitions(a.Find(Today)))
		list = append(list, finding.Assumption{Setting: finding.Assignor, Name: string(d.Assignor), Minor: !decides})
	}
	if given.ConsumerClient == "" && d.Consumer().Title != "" {
		list = append(list, finding.Assumption{Setting: finding.ConsumerClient, Name: d.Consumer().Title, Minor: best.Poll == nil})
	}
	return list
}

func (as assumer) assumedOfTraffic(given Demand, a *Advice) (list []finding.Assumption) {
	d := as.demand
	if a.AssumedKeys {
		list = append(list, finding.Assumption{Setting: finding.EvenKeys, Value: AssumedKeyCount})
	}
	if a.Window != nil && given.WindowSeconds == 0 {
		list = append(list, finding.Assumption{Setting: finding.PeakWindow, Value: a.Window.Seconds, Unit: finding.Seconds})
	}
	if d.By == placement.Bytes && d.RecordBytes == 0 {
		// Loads in bytes do not depend on the size. The time for one record does, and with it the latency and the polls.
		decides := d.LatencyP99Seconds > 0 || a.Plans[0].Poll != nil
		list = append(list, finding.Assumption{Setting: finding.RecordSize, Value: d.recordBytes(), Unit: finding.Bytes, Minor: !decides})
	}
	return list
}

// assumedOfModel returns the settings of the simulations. They change no load, and so decide only under a latency target.
func (as assumer) assumedOfModel() (list []finding.Assumption) {
	d := as.demand
	minor := d.LatencyP99Seconds == 0
	if !d.ConstantTimes {
		list = append(list, finding.Assumption{Setting: finding.ProcessingTimes, Name: d.Distribution().String(), Minor: minor})
	}
	return append(list, finding.Assumption{Setting: finding.KafkaProperties, Minor: minor})
}
