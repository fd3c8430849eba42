package bench

import "github.com/keyspread/keyspread/bench/metrics"

// setResequencer fills in what a limited re-sequencer does.
func setResequencer(r *Result, m *metrics.Resequencing) {
	counts := m.Counts()
	givenUp := int(counts.GivenUp)
	r.LimitedLateShare, r.LimitedGivenUp, r.LimitedHeldMax = pointer(m.LateShare()), &givenUp, &counts.HeldMax
	r.LimitedMeanSeconds, r.LimitedMaxSeconds = pointer(seconds(m.DelayMean())), pointer(seconds(counts.WaitMax))
}
