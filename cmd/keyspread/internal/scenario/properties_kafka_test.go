//go:build kafka

package scenario

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// The names and defaults of properties must be those of Kafka's own configuration classes.
func TestKafkaProperties(t *testing.T) {
	defaults := map[string]string{}
	for line := range strings.Lines(servertest.Run(t, servertest.Java(t, "testdata/Properties.java"))) {
		path, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		defaults[path] = value
	}
	var known []string
	for _, section := range []string{"broker", "consumer", "producer"} {
		for _, name := range knownProperties(section) {
			known = append(known, section+"."+name)
		}
	}
	assert.DeepEqual(t, known, slices.Sorted(maps.Keys(defaults)))
	for path, p := range simulated {
		first, _, _ := strings.Cut(strings.TrimPrefix(defaults[path], "[class org.apache.kafka.clients.consumer."), ",")
		assert.Equal(t, p.standard, strings.TrimSuffix(first, "null"), path)
	}
}
