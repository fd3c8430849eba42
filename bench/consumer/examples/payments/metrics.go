package main

import (
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/keyspread/keyspread/bench/consumer"
)

// No label holds a key. Keys are personal data, and each one would add a time series.
var (
	events = promauto.NewCounterVec(prometheus.CounterOpts{
		Name: "consumer_events_total",
		Help: "Events of the consumer, such as processed, duplicate, retry, dead-letter and waiting.",
	}, []string{"topic", "partition", "kind"})

	elapsed = promauto.NewHistogramVec(prometheus.HistogramOpts{
		Name:    "consumer_event_elapsed_seconds",
		Help:    "Time from when a thread took the record to the event.",
		Buckets: prometheus.ExponentialBuckets(0.001, 4, 10), // 1 ms to 4 minutes
	}, []string{"topic", "kind"})
)

type metricsHook struct{}

func (metricsHook) OnEvent(e consumer.Event) {
	partition := strconv.Itoa(int(e.Record.Partition))
	events.WithLabelValues(e.Record.Topic, partition, string(e.Kind)).Inc()
	elapsed.WithLabelValues(e.Record.Topic, string(e.Kind)).Observe(e.Elapsed.Seconds())
}

// ready is the answer to a readiness probe.
var ready atomic.Bool

func serveReady(w http.ResponseWriter, _ *http.Request) {
	if !ready.Load() {
		http.Error(w, "the consumer is not ready", http.StatusServiceUnavailable)
	}
}

// serveMetrics serves /metrics and /ready until the process ends, and returns the hook that updates the metrics.
func serveMetrics(address string) (consumer.Hook, error) {
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("%w: choose another address with -metrics", err)
	}
	slog.Info("serving metrics", "address", listener.Addr())
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.Handler())
	mux.HandleFunc("GET /ready", serveReady)
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 10 * time.Second}
	go func() {
		err := server.Serve(listener)
		slog.Error("serving metrics failed", "error", err)
	}()
	return metricsHook{}, nil
}
