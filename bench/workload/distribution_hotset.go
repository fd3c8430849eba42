package workload

import (
	"fmt"
	"math"
)

// HotSet gives Records percent of the records to Keys percent of the keys, evenly within each
// class. The number of hot keys is rounded, leaving at least one hot key and, unless Keys is 100,
// one cold key.
type HotSet struct {
	Keys    float64 // percentage of keys that are hot, in (0, 100]
	Records float64 // their percentage of the records, from Keys to 100
}

func (h HotSet) String() string {
	return "hotset:" + formatFloat(h.Keys) + "," + formatFloat(h.Records)
}

func (h HotSet) validate() (parameter int, problem, fix string) {
	switch {
	case !(h.Keys > 0 && h.Keys <= 100):
		return 0, "the percentage of hot keys must be above 0 and at most 100", "use a value such as hotset:20,80, where 20% of the keys have 80% of the records"
	case !(h.Records >= 0 && h.Records <= 100):
		return 1, "the percentage of records must be from 0 to 100", "use a value such as hotset:20,80, where 20% of the keys have 80% of the records"
	case h.Keys == 100 && h.Records < 100:
		return 1, "100% of the keys must have 100% of the records", "write hotset:100,100 or uniform"
	case h.Records < h.Keys:
		return 1, fmt.Sprintf("%s%% of the keys would be colder than the rest", formatFloat(h.Keys)),
			fmt.Sprintf("write hotset:%s,%s", formatFloat(100-h.Keys), formatFloat(100-h.Records))
	}
	return 0, "", ""
}

func (h HotSet) fill(w []float64, first, n int) {
	hot := max(1, int(math.Round(float64(n)*h.Keys/100)))
	if h.Keys < 100 {
		hot = max(1, min(hot, n-1))
	}
	hotWeight, weight := h.Records/float64(hot), (100-h.Records)/float64(max(1, n-hot))
	if hotWeight < weight {
		// Rounding has made the cold keys heavier. Swap the classes to keep the weights in
		// descending order.
		hot, hotWeight, weight = n-hot, weight, hotWeight
	}
	for j := range w {
		w[j] = weight
		if first+j <= hot {
			w[j] = hotWeight
		}
	}
}
