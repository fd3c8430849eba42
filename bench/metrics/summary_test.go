package metrics

import "testing"

func TestTableMatchesSummary(t *testing.T) {
	if len(Table) != len(summaryFields) {
		t.Errorf("Table has %d metrics, Summary has %d", len(Table), len(summaryFields))
	}
	var s Summary
	if s.Value("imbalance") != nil || s.Value("unknown") != nil {
		t.Error("unset and unknown metrics must be nil")
	}
	for i, m := range Table {
		s.SetValue(m.Name, float64(i))
	}
	for i, m := range Table {
		if got := *s.Value(m.Name); got != float64(i) {
			t.Errorf("%s = %v, want %d", m.Name, got, i)
		}
	}
}
