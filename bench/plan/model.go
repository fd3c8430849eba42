package plan

import (
	"cmp"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/fault"
)

// A model gives the loads of any allocation, for some traffic under a demand. It compares nothing, and simulates nothing. Copies
// share their caches, and are not safe for concurrent use.
type model struct {
	*estimate
	demand *Demand
	client *partition.Client // of the topic, as the caller has given it
	gaps   []finding.Finding // set if the times were dropped, because too many records have none
	// layoutToday is where today's producers send the keys. It has no partitions for a new topic.
	layoutToday allocation
	assignments *assignmentCache
}

// newModel returns the model of some traffic that is not nil. It takes the record size from the traffic where possible, and the
// rate as the rule says. Invalid parameters yield a [*finding.FieldError].
func newModel(rule keyload.RateRule, t *traffic.Traffic, topic partition.Topic, d Demand) (m model, err error) {
	defer fault.Recover(&err)
	// The demand is completed in two stages. What does not depend on the traffic is checked first, so that a typing
	// error is reported before the passes over a large input.
	if err := d.complete(topic); err != nil {
		return model{}, err
	}
	reading := d.reading()
	reading.Rule = rule
	in, err := keyload.Read(t, topic, reading)
	if err != nil {
		return model{}, err
	}
	m = model{client: topic.WithDefaults().Client, gaps: in.Gaps}
	if err := cmp.Or(checkDurations(in.Counted, d.Choice, d.deployedRemedy()), checkLatency(in.Sample, &d)); err != nil {
		return model{}, err
	}
	records, size := in.Table.Total()
	switch client := m.client; {
	case client.System != "Kafka":
		return model{}, finding.Invalid("Topic.Client", "use a Kafka client", "%s is for %s", client.Name, client.System)
	case d.Choice.LimitsTenants() && !in.Table.HasTenants():
		return model{}, finding.Invalid("Traffic.Tenants", "set it, or give Traffic.Keys tenants", "the keys have no tenants")
	case in.Table.Len() == 1 && in.Table.HasNull() && d.Choice != NoKey && d.deployedRemedy() != NoKey:
		return model{}, ErrNoKeys
	case size > 0:
		d.RecordBytes = float64(size) / float64(records)
	}
	if m.layoutToday, err = layoutToday(&d, m.client, in.Table); err != nil {
		return model{}, err
	}
	if err := in.Check("Demand.PeakRate"); err != nil {
		return model{}, err
	}
	d.PeakRate = in.PeakRate
	d.shortenHorizon()
	if err := d.checkRates(); err != nil {
		return model{}, err
	}
	return m.forSample(in.Sample, d), nil
}

// forGroup returns a model with the same estimate for another group of the topic. Invalid parameters yield a
// [*finding.FieldError].
func (m model) forGroup(topic partition.Topic, d Demand) (_ model, err error) {
	if err := d.Complete(topic); err != nil {
		return model{}, err
	}
	d.PeakRate, d.RecordBytes, d.HorizonYears = m.demand.PeakRate, m.demand.RecordBytes, m.demand.HorizonYears
	if m.layoutToday, err = layoutToday(&d, m.client, m.traffic.Table); err != nil {
		return model{}, err
	}
	return m.withDemand(d), cmp.Or(checkLatency(m.traffic.Sample, &d), d.checkRates())
}

// withDemand returns a model that shares the estimate and all that has been calculated from it.
func (m model) withDemand(d Demand) model {
	m.demand = &d
	return m
}

// checkLatency refuses a latency target that the input cannot show.
func checkLatency(s keyload.Sample, d *Demand) error {
	// In a queue, one record of 3 s delays far more than 200 separate records of 15 ms do. Only a whole trace shows the former.
	if f, found := finding.Find(s.Counted.Findings, finding.CountedDurations); found && d.LatencyP99Seconds > 0 && (f.Count == 0 || !s.Whole) {
		return finding.Invalid("Traffic.Keys", "use a trace at its own rate, or remove the latency target",
			"the durations of this input do not show how long records wait behind a slow one")
	}
	return nil
}

// forSample returns a model for the same topic, and scales the sample so that its busiest window has the rate to plan
// for. The demand must be complete and valid.
func (m model) forSample(s keyload.Sample, d Demand) model {
	t := newEstimate(s, d.designRate()/s.Peak(), d.partitionLimit(), d.MaxKeySets)
	// Consumers may be limited in records while partitions are limited in bytes. A key with few but large records then
	// matters only for the write limit, which takes a second estimate to see. That estimate is left out if the whole
	// topic would fit into one partition even with records of largerRecords times the mean size. A higher factor only
	// costs time, and a lower one could miss a peak of large records.
	const largerRecords = 2
	if _, size := s.Table.Total(); size > 0 && !s.InBytes && d.limitsBytes() &&
		largerRecords*d.designRate() > d.writeLimit() {
		s.InBytes = true
		s.Measured, s.Whole = false, false
		t.inBytes = newEstimate(s, t.traffic.Scale/d.RecordBytes, d.writeLimit(), d.MaxKeySets)
	}
	return m.withEstimate(t, d)
}

// withEstimate returns a model for the same topic and other traffic.
func (m model) withEstimate(t *estimate, d Demand) model {
	m.estimate, m.demand, m.assignments = t, &d, newAssignmentCache()
	return m
}

// without returns a model in which some keys send nothing, and all others keep their rates. It reports whether any key is left.
func (m model) without(isLeftOut func(key int) bool) (others model, remains bool) {
	s := m.traffic.Only(func(key int) bool { return !isLeftOut(key) })
	if len(s.Rows) == 0 {
		return model{}, false
	}
	d := *m.demand
	d.PeakRate *= s.Peak() / m.traffic.Peak()
	return m.forSample(s, d), true
}

// with returns a copy of a model, or of a type that is built on one, for a changed copy of its demand.
//
// The copy shares the estimate and the trials, which makes a second ranking quick. So the change must not affect the rates. To
// ask about more traffic, lower the capacities instead, as actRate does.
func with[T any, P interface {
	*T
	changeDemand(func(*Demand))
}](job T, change func(*Demand)) T {
	P(&job).changeDemand(change)
	return job
}

func (m *model) changeDemand(change func(*Demand)) {
	m.demand = new(*m.demand)
	change(m.demand)
}
