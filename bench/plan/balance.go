package plan

import (
	"slices"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/deploy"
)

// This file gives the planner's loads and windows to callers that have no rates and no consumers.

// imbalance compares the rate of a partition with the mean at the topic's peak, for which the consumers are sized. With
// the mean of the partition's own window, one user at night would give the highest imbalance.
func (t *estimate) imbalance(a allocation, rate float64) float64 {
	return metrics.OverMean(rate, t.peakRate(), a.partitions)
}

// Loads returns the records or bytes of each partition under a routing, over the whole period. It includes the records
// without a key. It fails for an invalid routing, and for overflow, whose loads depend on the rates.
func Loads(keys *partition.KeyTable, topic partition.Topic, routing *deploy.Plan, by placement.Weight) (_ []float64, err error) {
	defer partition.Recover(&err)
	a, err := deployed(routing, topic.Partitions, keys)
	if err != nil {
		return nil, err
	}
	if a.overflow != nil {
		return nil, finding.Invalid("routing", "use Advice.Apply", "with overflow, a key has no fixed partitions")
	}
	byKey := make([]load, keys.Len())
	for key := range byKey {
		byKey[key].rate = float64(by.Of(keys.Records(key), keys.Bytes(key)))
	}
	t := estimate{digests: partition.NewDigests(keys, topic.WithDefaults().Client.ForEncoding(topic.Encoding))}
	return ratesOf(t.byPartition(a, byKey)), nil
}

// BusiestWindow returns the window that gives Proposal.Imbalance for hashed keys. Windows last a minute, or longer if
// the traffic is sparse. The result is nil without usable times, if one window covers all of the traffic, and beyond
// twice [MaxPartitions]. It fails for the traffic that [Advise] rejects.
func BusiestWindow(recorded *traffic.Traffic, topic partition.Topic, by placement.Weight) (_ *placement.Window, err error) {
	defer partition.Recover(&err)
	t, _, err := inWindows(recorded, topic, by, weights.windowRecords)
	if t == nil || t.width >= t.covered() {
		return nil, err
	}
	a := keyHash(topic.Partitions)
	busiest := t.busiestPartition(a)
	w := &placement.Window{Imbalance: t.imbalance(a, busiest.amount), Partition: busiest.Partition}
	if t.origin == nil {
		w.Start = busiest.Start
		w.Seconds = float64(t.width) / 1e9
	}
	return w, nil
}

// A Peak is what the times of recorded traffic contribute to a plan.
type Peak struct {
	Imbalances []float64 // by partition count, of hashed keys in the busiest window, or over the whole period without usable times
	Rate       float64   // the traffic's own in that window, per second and in the unit of the demand; 0 without usable times
}

// PeakOf returns the peak in the windows that [Advise] uses for d, which needs no consumers. The imbalances are for the
// topic's partition count, and then for any others. It fails beyond twice [MaxPartitions], for the traffic that Advise
// rejects, and with a [finding.HiddenBursts] if missing times hide the peak.
func PeakOf(recorded *traffic.Traffic, topic partition.Topic, d Demand, others ...int) (peak Peak, err error) {
	defer partition.Recover(&err)
	counts := append([]int{topic.Partitions}, others...)
	source, _, err := newSource(recorded, topic.Resized(slices.Max(counts)), 0)
	if err != nil {
		return Peak{}, err
	}
	if finding.Blocked(source.gaps) {
		return Peak{}, source.gaps[0]
	}
	s := newSample(source, &d)
	amount := s.peak()
	if s.timed() {
		peak.Rate = amount / float64(s.width) * 1e9
	}
	peak.Imbalances = make([]float64, len(counts))
	if amount == 0 {
		return peak, nil
	}
	t := s.perWindow(source)
	for i, n := range counts {
		a, err := deployed(nil, n, source.Keys)
		if err != nil {
			return Peak{}, err
		}
		peak.Imbalances[i] = t.imbalance(a, t.busiestPartition(a).amount)
	}
	return peak, nil
}

// busiestPartition returns the highest load of any partition in any window.
func (t *estimate) busiestPartition(a allocation) (busiest Burst) {
	for i, rates := range t.partitionRates(a) {
		if p := floats.MaxIdx(rates); rates[p] > busiest.amount {
			busiest = Burst{Partition: p, Start: t.startOf(t.windows[i]), amount: rates[p]}
		}
	}
	if t.bucket == 0 { // The estimate overlooks a burst of many small keys.
		if b := t.partitionBurst(a, 0, weights.estimateError*busiest.amount); b.amount > 0 {
			busiest = b
		}
	}
	return busiest
}

// inWindows returns an estimate whose rates are amounts per window, and whose busiest window has enough records. The
// estimate is nil without usable times.
func inWindows(
	recorded *traffic.Traffic, topic partition.Topic, by placement.Weight, enough float64,
) (_ *estimate, doubts []finding.Finding, _ error) {
	source, _, err := newSource(recorded, topic, 0)
	if err != nil {
		return nil, nil, err
	}
	s := newSample(source, &Demand{By: by})
	if !s.timed() || s.peak() == 0 || topic.Partitions > len(partitionNumbers) {
		return nil, source.gaps, nil
	}
	if f, hidden := s.hiddenPeak(int64(defaultWindow)); hidden {
		doubts = append(doubts, f)
	}
	s.widen(enough)
	return s.perWindow(source), doubts, nil
}

// perWindow returns an estimate whose rates are amounts per window.
func (s sample) perWindow(source source) *estimate {
	digests := partition.NewDigests(source.Keys, source.Client.ForEncoding(source.Encoding))
	return newEstimate(s, digests, 1, s.peak()/float64(source.Partitions))
}
