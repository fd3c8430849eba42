package balance

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/placement/cluster"
	"github.com/keyspread/keyspread/bench/units"
)

// BrokerSummary gives the highest simulated load on any broker, in whole sentences. A figure that depends on where Kafka
// places new partitions is a range. A nil report gives an empty string.
func BrokerSummary(r *cluster.Report) string {
	if r == nil {
		return ""
	}
	b, p, varies := highest(r), placementsOf(r), false
	span := func(x cluster.Range, format func(float64) string) string {
		low, high := format(x.Low), format(x.High)
		if low == high {
			return high
		}
		varies = true
		return low + " to " + high
	}
	rate := func(x float64) string { return units.Rate{PerSecond: x, Bytes: r.Bytes}.InWords() }
	disk := func() string {
		switch {
		case r.Bytes && b.DiskAtMost:
			return "at most " + units.FormatBytes(max(b.Disk, p.Disk.High)) + " of disk"
		case r.Bytes:
			return span(p.Disk, units.FormatBytes) + " of disk"
		case b.DiskAtMost:
			return "at most room for " + units.FormatNumber(max(b.Disk, p.Disk.High)) + " records"
		}
		return "room for " + span(p.Disk, units.FormatNumber) + " records"
	}
	text := fmt.Sprintf("The busiest of %d brokers", len(r.Brokers))
	if len(r.Brokers) == 1 {
		text = "The only broker"
	}
	switch {
	case b.Live > 0:
		text += fmt.Sprintf(" would receive %s, send %s and need %s, including %s of live data.", span(p.NetworkIn, rate),
			span(p.NetworkOut, rate), disk(), units.FormatBytes(b.Live))
	case b.Disk > 0:
		text += fmt.Sprintf(" would receive %s, send %s and need %s.", span(p.NetworkIn, rate), span(p.NetworkOut, rate), disk())
	case b.NetworkOut > 0:
		text += fmt.Sprintf(" would receive %s and send %s.", span(p.NetworkIn, rate), span(p.NetworkOut, rate))
	case b.LeaderShare > 0:
		text += fmt.Sprintf(" would lead partitions with %s of the load.", span(p.LeaderShare, units.FormatPercent))
	case p.Leaders.Low < p.Leaders.High:
		text += fmt.Sprintf(" would lead %s partitions.", span(p.Leaders, units.FormatNumber))
	default:
		text += fmt.Sprintf(" would lead %s.", units.Plural(int(p.Leaders.High), "partition"))
	}
	if varies {
		text += " Kafka chooses the brokers of new partitions at random, and 9 in 10 of its choices are in that range."
	}
	return text
}

// placementsOf returns the ranges of a report. If its placement is known, each has only one value.
func placementsOf(r *cluster.Report) cluster.Placements {
	if r.Placements != nil {
		return *r.Placements
	}
	b := highest(r)
	only := func(x float64) cluster.Range { return cluster.Range{Low: x, Median: x, High: x} }
	return cluster.Placements{
		Leaders: only(float64(b.Leaders)), LeaderShare: only(b.LeaderShare),
		NetworkIn: only(b.NetworkIn), NetworkOut: only(b.NetworkOut), Disk: only(b.Disk),
	}
}
