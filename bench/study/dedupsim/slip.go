package dedupsim

import "context"

// SweepTTL simulates each TTL with and without a durable tier. To isolate the effect of the TTL,
// it disables crashes, outages, flushes and filters.
func SweepTTL(ctx context.Context, p SimulateParameters, ttls []Duration, o SimulateOptions) ([]TTLPoint, error) {
	var sets []SimulateParameters
	for _, ttl := range ttls {
		alone := p
		alone.Hot, alone.Durable, alone.TTL = true, false, ttl
		alone.Filter = FilterNone
		alone.Causes = Causes{LostAck: 1}
		alone.Outage, alone.FailurePolicy, alone.FlushHot = nil, 0, nil
		both := alone
		both.Durable, both.DurableTTL = true, 0
		sets = append(sets, alone, both)
	}
	runs, err := runAll(ctx, sets, o)
	if err != nil {
		return nil, err
	}
	points := make([]TTLPoint, 0, len(ttls))
	for i, ttl := range ttls {
		one, two := runs[2*i], runs[2*i+1]
		point := TTLPoint{
			TTL: ttl, Redeliveries: one.Redeliveries, Duplicates: one.expired(), WithDurable: two.expired(),
			PeakEntries: one.PeakEntries,
		}
		if s := ratio(point.Duplicates, point.Redeliveries); s != nil {
			point.Share = *s
		}
		if len(p.Trace) == 0 && p.Redelivered > 0 {
			point.Expected = p.Delay.laterThan(ttl, p.Tick)
		}
		points = append(points, point)
	}
	return points, nil
}

// expired returns the number of duplicates caused by expired records.
func (run *Run) expired() int64 {
	for _, why := range run.Reasons {
		if why.Reason == reasonTexts[duplicateExpired].Reason {
			return why.Count
		}
	}
	return 0
}
