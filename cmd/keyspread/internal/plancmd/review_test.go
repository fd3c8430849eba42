package plancmd

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
)

func TestTitleDescribesAnUnnamedTopic(t *testing.T) {
	for partitions, want := range map[int]string{0: "a new topic", 12: "a topic with 12 partitions"} {
		advice := &plan.Advice{Demand: plan.Demand{Partitions: partitions}}
		v := planView{File: &File{Topic: words.UnnamedTopic, Advice: advice}}
		assert.Equal(t, review{planView: v}.title(), "Partitioning review: "+want)
	}
}
