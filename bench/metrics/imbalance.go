package metrics

// Imbalance returns the largest load divided by the mean load. It is at least 1, or NaN if all
// loads are 0.
func Imbalance[L int64 | float64](loads []L) float64 {
	var total float64
	var heaviest L
	for _, l := range loads {
		total += float64(l)
		heaviest = max(heaviest, l)
	}
	return max(1, OverMean(float64(heaviest), total, len(loads))) // Rounding can leave equal loads just below 1.
}

// OverMean returns a load as a multiple of the mean load of n partitions or consumers, which have the given total. The
// total includes the records without a key. For the busiest of the n, the result is the [Imbalance].
func OverMean[L int64 | float64](load, total L, n int) float64 {
	return float64(load) * float64(n) / float64(total)
}

// UnevenImbalance is the largest [Imbalance] that counts as even.
const UnevenImbalance = 1.2

// UtilisationLimit is the highest utilisation that counts as healthy, unless the user states another. Above it, queues
// grow quickly, and an outage takes over four times as long to make up.
const UtilisationLimit = 0.8

// OverloadedShareLimit is the highest share of a group's possible assignments that may overload a consumer. A group gets another
// assignment with most deployments, so at a higher share, a team would soon meet a bad one.
const OverloadedShareLimit = 0.02
