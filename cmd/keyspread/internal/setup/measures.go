package setup

import (
	"context"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
)

// CheckMeasures is like [formats.Input.CheckMeasures] for the verdicts on today's topic and group in each of some demands.
// Demands without partitions are left out.
func CheckMeasures(ctx context.Context, in *formats.Input, demands ...plan.Demand) ([]finding.Finding, error) {
	demands = slices.DeleteFunc(demands, func(d plan.Demand) bool { return d.Partitions == 0 })
	if len(demands) == 0 {
		return nil, nil
	}
	partitions := demands[len(demands)-1].Partitions
	return in.CheckMeasures(ctx, demands[0].By == placement.Bytes, partitions, func(other *traffic.Traffic) (float64, error) {
		return reversal(in, other, demands)
	})
}

// DemandOf returns the first plan of an advice as a demand for [CheckMeasures], with the given Demand.PeakRate. Without a
// feasible plan, the demand has no partitions.
func DemandOf(a *plan.Advice, peakRate float64) plan.Demand {
	d, _ := a.Deployed()
	d.PeakRate = peakRate
	d.Consumers, d.Threads = a.Plans[0].Consumers, a.Plans[0].Threads // These carry any growth.
	return d
}

// distinctLoad is the factor by which two loads must differ to reverse a verdict. It is the room that the usual limit leaves.
// Real durations vary from key to key, and a plan is often just below the limit, so a lower factor would question most plans.
// With a higher factor, a column could take a topic from within the limit to an overload without a word.
const distinctLoad = 1 / metrics.UtilisationLimit

// reversal is a [formats.Reversal] for the verdicts of some demands.
func reversal(in *formats.Input, other *traffic.Traffic, demands []plan.Demand) (float64, error) {
	crosses := func(limit, a, b float64) bool {
		return min(a, b) <= limit && limit < max(a, b) && max(a, b) > distinctLoad*min(a, b)
	}
	topic := in.Topic
	if topic.Client.System != "Kafka" { // The planner knows only Kafka, and one hash shows a costly key as well as another.
		topic.Client = nil
	}
	for _, d := range demands {
		first, limit, err := plan.Utilisations(in.Traffic, topic, d)
		if err != nil { // Then there is no verdict to reverse.
			continue
		}
		second, _, err := plan.Utilisations(other, topic, d)
		if err != nil {
			return 0, err
		}
		a, b := slices.Max(first), slices.Max(second)
		// A plan can have accepted a load above the limit, and then has less room.
		outgrowsPlan := d.Base != nil && (a <= 1 && b > 1 || b > max(limit, distinctLoad*a))
		if crosses(limit, a, b) || crosses(1, a, b) || outgrowsPlan {
			return b / a, nil
		}
		// A key with many records can hide a costly one, and the remedy for the former would not help.
		for i := range first {
			if 0 < first[i] && first[i] <= limit && second[i] > 1 {
				return second[i] / first[i], nil
			}
		}
	}
	return 0, nil
}
