package bench

import (
	"context"

	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/engine"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition/routers"
)

// meterRecords passes the records through the producers, and meters their slots instead of simulating the consumers. It also
// returns the utilisation under each of the assignments, unless those are nil.
func meterRecords(ctx context.Context, d *deployment, a keyload.Assignments) (keyload.Balance, keyload.Outcomes, error) {
	c, g := &d.config, d.group(0)
	meter, err := engine.NewMeter(*c, g)
	if err != nil {
		return keyload.Balance{}, nil, d.experiment.fromEngine(err)
	}
	loads := collect.NewLoads(c.Layout.Slots())
	var peaks *collect.SlotPeaks
	if a != nil {
		peaks = collect.NewSlotPeaks(c.Layout.Slots(), c.MeteredFrom(), min(c.WindowLength(), c.Duration-c.MeteredFrom()), c.Service.PerByte)
	}
	err = d.producers.drain(ctx, d.stream.Again(), func(b *routers.Batch, slots []int32) error {
		if d.producers.phase > 0 { // The key set should be typical of the setup at the start.
			return nil
		}
		meter.Add(b, slots)
		loads.Arrive(b, slots, nil, nil)
		if peaks != nil {
			peaks.Add(b, slots)
		}
		return nil
	})
	amounts := loads.Records()
	if c.Service.PerByte {
		amounts = loads.Bytes()
	}
	var outcomes keyload.Outcomes
	if peaks != nil {
		outcomes = a.Busiest(peaks.Finish()).Per(g.Rate * float64(g.Threads))
	}
	return keyload.Balance{Utilisation: meter.Finish(), Imbalance: metrics.Imbalance(amounts)}, outcomes, err
}
