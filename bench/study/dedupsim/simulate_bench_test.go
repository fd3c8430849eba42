package dedupsim

import (
	"context"
	"testing"
	"time"
)

func BenchmarkSimulate(b *testing.B) {
	p := DefaultSimulation()
	p.Redelivered = 0.1
	var deliveries int64
	start := time.Now()
	for b.Loop() {
		r, err := runOne(context.Background(), p, SimulateOptions{})
		if err != nil {
			b.Fatal(err)
		}
		deliveries += r.Deliveries
	}
	b.ReportMetric(float64(time.Since(start).Nanoseconds())/float64(deliveries), "ns/delivery")
}
