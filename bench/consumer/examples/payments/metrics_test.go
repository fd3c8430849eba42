//go:build kafka && unix

package main

import (
	"errors"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer"
)

// checkMetrics books the first payments without a fault, so that the number of each event is known. It needs
// static members, because a slow machine could end a short session, and records would be delivered again.
func (s *system) checkMetrics() {
	s.produce(2000)
	want := metrics{}
	for _, p := range s.sent {
		for i := range p.copies {
			kind := consumer.Processed
			if p.class != "" || p.failed {
				kind = consumer.DeadLetter
			} else if i > 0 {
				kind = consumer.Duplicate
			}
			want[fmt.Sprintf(`consumer_events_total{kind=%q, partition="%d", topic=%q}`, kind, p.partition, s.topic)]++
			want[fmt.Sprintf(`consumer_event_elapsed_seconds_count{kind=%q, topic=%q}`, kind, s.topic)]++
		}
	}
	s.awaitNoLag()
	var got metrics
	s.await("the last events", func() bool {
		got = s.scrape()
		maps.DeleteFunc(got, func(series string, _ float64) bool { // A slow machine can cause these.
			return strings.Contains(series, `kind="retry"`) || strings.Contains(series, `kind="waiting"`)
		})
		return got.sum("_total{")+got.sum("_count{") >= want.sum("")
	})
	assert.Assert(s, got.sum("_sum{") > 0)
	maps.DeleteFunc(got, func(series string, _ float64) bool {
		return strings.Contains(series, "_sum{") || strings.Contains(series, "_bucket{")
	})
	assert.DeepEqual(s, got, want)
}

// metrics holds the sum over all members of each time series, such as name{a="1", b="2"}.
type metrics map[string]float64

// sum adds up the series that contain text.
func (m metrics) sum(text string) (total float64) {
	for series, value := range m {
		if strings.Contains(series, text) {
			total += value
		}
	}
	return total
}

// scrape reads the consumer's metrics of all members, from the addresses that they have logged.
func (s *system) scrape() metrics {
	sums := metrics{}
	for _, m := range s.members {
		match := regexp.MustCompile(m.name + ` INFO serving metrics address=(\S+)`).FindStringSubmatch(s.logged())
		assert.Assert(s, match != nil, "%s has not logged its address", m.name)
		client := http.Client{Timeout: patience}
		s.await(m.name+" to be ready", func() bool {
			response, err := client.Get("http://" + match[1] + "/ready")
			return err == nil && response.Body.Close() == nil && response.StatusCode == http.StatusOK
		})
		response, err := client.Get("http://" + match[1] + "/metrics")
		assert.NilError(s, err)
		parser := expfmt.NewTextParser(model.UTF8Validation)
		families, err := parser.TextToMetricFamilies(response.Body)
		assert.NilError(s, errors.Join(err, response.Body.Close()))

		samples, err := expfmt.ExtractSamples(&expfmt.DecodeOptions{}, slices.Collect(maps.Values(families))...)
		assert.NilError(s, err)
		for _, sample := range samples {
			if series := sample.Metric.String(); strings.HasPrefix(series, "consumer_") {
				sums[series] += float64(sample.Value)
			}
		}
	}
	return sums
}
