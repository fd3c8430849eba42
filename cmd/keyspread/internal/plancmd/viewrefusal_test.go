package plancmd

import (
	"regexp"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/cmdtest"
	"github.com/keyspread/keyspread/reports/document"
)

func TestContainedOverloadPromisesNoOrder(t *testing.T) {
	promises := func(name string) []string {
		page := pageOf(t, name)
		o := outlineOf(t, page)
		o.addDocument("details", Screen(&PlanScreen{File: page.File, Verbose: true, WithSteps: true}))
		return regexp.MustCompile(`Every key stays|keeps every key|[Ss]top every producer`).FindAllString(strings.Join(o, "\n"), -1)
	}
	assert.Check(t, promises("isolated") != nil)
	assert.DeepEqual(t, promises("contained"), []string(nil))
}

func TestRefusalOffersIsolationOrSaysWhyNot(t *testing.T) {
	for prospect, want := range map[plan.Prospect]string{
		plan.Contains: "--choice isolated", plan.MovesKeys: "must stay", plan.NeedsSameCount: "--choice isolated without --to",
		plan.NeedsConsumers: "--choice isolated without --max-consumers", plan.NeedsSameCountAndConsumers: "without --to and --max-consumers",
		plan.AboveWriteLimit: "10 MB/s", plan.TooManyKeys: "too many keys",
		plan.OthersTooBusy: "above the 80% target", plan.OthersTooSlow: "latency",
	} {
		v := pageOf(t, "hot-key").view()
		v.Oversized.Isolation = prospect
		if prospect != plan.Contains {
			v.Unfit[1].Containment = nil
		}
		text := strings.Join(strings.Fields(cmdtest.Encode(t, document.Text, Screen(&PlanScreen{File: v.File}))), " ")
		assert.Check(t, strings.Contains(text, want), text)
		assert.Equal(t, regexp.MustCompile("--choice isolated [^w]").MatchString(text), prospect == plan.Contains)
	}
}
