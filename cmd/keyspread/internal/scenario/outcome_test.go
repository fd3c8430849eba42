package scenario_test

import (
	"testing"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

func TestBenchmarkNames(t *testing.T) {
	names := scenario.NewBenchmarkNames("a b/c")
	for _, want := range []string{
		"Strategy/scenario=a_b_c/strategy=salted(above_500_s,_salts_4)/partitions=6",
		"Strategy/scenario=a_b_c/strategy=salted(above_500_s,_salts_4)/partitions=6#01",
	} {
		if got := names.Row("salted(above=500/s, salts=4)", 6); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
