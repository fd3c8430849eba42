package bench

import (
	"math"
	"slices"
	"sort"
	"time"

	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/engine"
)

// A latencyCollector measures latency, throughput and consumer lag.
type latencyCollector struct {
	config     *engine.Config
	latency    *collect.Latency
	lag        *collect.Lag
	throughput *collect.Throughput
}

func newLatencyCollector(config *engine.Config, slots int, warmup time.Duration) *latencyCollector {
	duration := config.Duration
	lag := collect.NewLag(slots, collect.LagStep(duration), duration).LastArrival(duration)
	// The cheap way to count lag assumes that a partition's records complete in order.
	parallel := config.Kafka != nil && (config.Kafka.Share || config.Kafka.Concurrency > 0)
	if parallel || config.Fair != nil {
		lag.Unordered()
	}
	return &latencyCollector{
		config: config, latency: collect.NewLatency(int64(warmup)), lag: lag, throughput: collect.NewThroughput(duration),
	}
}

// fill needs r.Records and r.Bytes.
func (c *latencyCollector) fill(r *Result) {
	if h := &c.latency.Total; h.Count() > 0 {
		r.LatencyP50Seconds = finite(seconds(h.Quantile(0.5)))
		r.LatencyP99Seconds = finite(seconds(h.Quantile(0.99)))
		r.LatencyMaxSeconds = maxLatency(h)
	}
	r.Throughput = c.throughput.PerSecond()
	r.LagMax = c.lag.Max().Value
	r.DrainSeconds = seconds(max(0, c.lag.Drained()-c.config.Duration))

	episodes := c.lag.Episodes(c.lagThreshold(r))
	r.LagEpisodes = episodes.Count
	r.LagLongestSeconds = seconds(episodes.Longest)

	r.Series = c.series()
}

// maxLatency returns the maximum of a histogram in seconds, or nil if a record was rejected.
func maxLatency(h interface {
	Max() int64
	Quantile(float64) float64
}) *float64 {
	if math.IsInf(h.Quantile(1), 1) {
		return nil
	}
	return finite(seconds(h.Max()))
}

// lagThreshold returns the lag at which an episode begins: one second of work, but more than a short random queue.
func (c *latencyCollector) lagThreshold(r *Result) int64 {
	// A second of work scales with the consumer, where a fixed count would not. But for a slow consumer it is only a
	// few records, which queue up by chance. An M/M/1 queue at 90% utilisation exceeds 100 records for 0.9¹⁰¹ of the
	// time, or 0.002%. A higher minimum would hide real backlogs of slow consumers.
	const minimum = 100
	perSecond := 1e9 / c.config.Service.Mean()
	// Lag counts records, so convert bytes/s by the mean record size.
	if c.config.Service.PerByte {
		perSecond *= float64(r.Records) / max(float64(r.Bytes), 1)
	}
	return max(minimum, int64(perSecond+0.5))
}

// The lag series has at most seriesPoints points. Up to drainPoints of them are reserved for the
// time after the traffic ends, so that a long drain cannot crowd out the run, nor the run the drain. The series is
// for charts, and no metric depends on these numbers.
const (
	seriesPoints = 600
	drainPoints  = 200
)

func (c *latencyCollector) series() []SeriesPoint {
	samples := c.lag.Samples()
	within := sort.Search(len(samples), func(i int) bool { return samples[i].Time > c.config.Duration })
	after := min(len(samples)-within, max(drainPoints, seriesPoints-within))
	return append(downsample(samples[:within], seriesPoints-after), downsample(samples[within:], after)...)
}

// downsample reduces samples to a maximum number of points and preserves peaks. The last sample
// stays separate, so the series ends at a total of zero.
func downsample(samples []collect.LagSample, maxPoints int) (list []SeriesPoint) {
	if n := len(samples); n > maxPoints && maxPoints > 1 {
		return append(mergeSamples(samples[:n-1], maxPoints-1), mergeSamples(samples[n-1:], 1)...)
	}
	return mergeSamples(samples, maxPoints)
}

// mergeSamples combines neighbouring samples into at most maxPoints points. It takes maxima, because a mean would
// flatten the spikes that a reader looks for.
func mergeSamples(samples []collect.LagSample, maxPoints int) (list []SeriesPoint) {
	each := max(1, (len(samples)+maxPoints-1)/max(maxPoints, 1))
	for neighbours := range slices.Chunk(samples, each) {
		var p SeriesPoint
		for _, s := range neighbours {
			p.Seconds = seconds(s.Time)
			p.LagMax = max(p.LagMax, s.Peak)
			p.LagTotal = max(p.LagTotal, s.Total)
		}
		list = append(list, p)
	}
	return list
}
