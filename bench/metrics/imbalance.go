package metrics

// Imbalance returns the largest load divided by the mean load. It is at least 1, or NaN if all
// loads are 0.
func Imbalance(loads []int64) float64 {
	var total float64
	var heaviest int64
	for _, l := range loads {
		total += float64(l)
		heaviest = max(heaviest, l)
	}
	return float64(heaviest) * float64(len(loads)) / total
}

// UnevenImbalance is the largest [Imbalance] that counts as even.
const UnevenImbalance = 1.2
