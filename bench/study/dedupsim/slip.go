package dedupsim

import "context"

// SlipCurve plays the parameters with each TTL, once with the hot tier alone and once
// with a durable tier behind it, which remembers for ever. Every redelivery is of a
// message whose acknowledgement was lost, and no store is down or loses its memory:
// what those do is not a matter of the TTL.
func SlipCurve(ctx context.Context, p SimulateParameters, ttls []Span, o SimulateOptions) ([]SlipPoint, error) {
	var sets []SimulateParameters
	for _, ttl := range ttls {
		alone := p
		alone.Hot, alone.Durable, alone.TTL = true, false, ttl
		alone.Filter = FilterNone
		alone.Causes = Causes{Blip: 1} // only what was applied and marked can be forgotten
		alone.Outage, alone.WhenDown, alone.FlushHot = nil, 0, nil
		both := alone
		both.Durable, both.DurableTTL = true, 0
		sets = append(sets, alone, both)
	}
	runs, _, err := playAll(ctx, sets, o)
	if err != nil {
		return nil, err
	}
	points := make([]SlipPoint, 0, len(ttls))
	for i, ttl := range ttls {
		one, two := runs[2*i], runs[2*i+1]
		point := SlipPoint{
			TTL: ttl, Redeliveries: one.Redeliveries, Slipped: one.forgotten(), WithDurable: two.forgotten(),
			PeakEntries: one.PeakEntries,
		}
		if s := ratio(point.Slipped, point.Redeliveries); s != nil {
			point.Share = *s
		}
		if len(p.Trace) == 0 && p.Redelivered > 0 {
			point.Expected = p.Delay.LaterThan(ttl, p.Tick)
		}
		points = append(points, point)
	}
	return points, nil
}

// forgotten are the duplicates that a longer memory would have caught.
func (run *Run) forgotten() int64 {
	for _, why := range run.Why {
		if why.Reason == reasonTexts[duplicateForgotten].Reason {
			return why.Count
		}
	}
	return 0
}
