package dedup_test

import "testing"

// BenchmarkClaimRatio reports the CPU time of the hot table relative to otter. It measures once,
// so -count repeats the same values.
func BenchmarkClaimRatio(b *testing.B) {
	hot, otter := startTurns(b, "hot"), startTurns(b, "otter")
	for _, c := range gateCases {
		var ours, theirs float64
		for round := range gateRounds + 1 {
			of, against := hot.play(), otter.play()
			if round > 0 { // round 0 is a warm-up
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
