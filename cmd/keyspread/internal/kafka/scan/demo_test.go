package scan

import (
	"testing"
	"time"

	"gonum.org/v1/gonum/floats/scalar"
	"gotest.tools/v3/assert"
)

// The lag of the demo group must follow from the traffic in the topic.
func TestDemoHasOneStory(t *testing.T) {
	d, err := StartDemo(t.Context())
	assert.NilError(t, err)
	defer d.Close()
	topic := testCluster{addr: d.ListenAddrs()[0]}.open(t, "orders")
	const seconds = 150 // since the key became hot
	assert.NilError(t, d.Sleep(t.Context(), 30*time.Second))
	var rates, lags [demoMembers]float64
	got, s := topic.read(Options{Since: d.Now().Add(-seconds * time.Second)})
	for member := range demoMembers {
		for _, p := range demoAssignment(member) {
			rates[member] += float64(s.Ranges[p].End-s.Ranges[p].Start) / seconds
			lags[member] += float64(s.Ranges[p].End - d.committed[p])
		}
	}
	assert.Assert(t, rates[0] > 1.3*demoConsumerRate && rates[0] > 2*rates[1], "rates: %v", rates)
	assert.Assert(t, float64(got["customer-8831"])/seconds > rates[0]/2)
	assert.Assert(t, scalar.EqualWithinAbs(lags[0], seconds*(rates[0]-demoConsumerRate), 1) && lags[1] == 0, "lags: %v", lags)
}
