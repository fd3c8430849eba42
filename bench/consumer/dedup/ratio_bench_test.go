package dedup_test

import "testing"

// BenchmarkClaimRatio reports the processor time of hot divided by that of otter, and of
// each for a claim, from turns that they take one after the other as in TestRatioGate.
// They are played once: run it again for more, -count repeats what it prints.
func BenchmarkClaimRatio(b *testing.B) {
	hot, otter := startTurns(b, "hot"), startTurns(b, "otter")
	for _, c := range gateCases {
		var ours, theirs float64
		for round := range gateRounds + 1 {
			of, against := hot.play(), otter.play()
			if round > 0 { // the first fills the stores
				ours, theirs = ours+of, theirs+against
			}
		}
		b.Run(c.name, func(b *testing.B) {
			const messages = gateRounds * gateTurn
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(ours/theirs, "x-otter")
			b.ReportMetric(ours/messages, "cpu-ns/claim")
			b.ReportMetric(theirs/messages, "otter-cpu-ns/claim")
		})
	}
}
