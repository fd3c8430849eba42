package ingest

import (
	"bytes"
	"cmp"
	"errors"
	"math"
	"regexp"
	"strings"

	"github.com/prometheus/common/expfmt"
	"github.com/prometheus/common/model"
)

// prometheusFormat is the Prometheus text format. Unknown metrics are ignored.
var prometheusFormat = format{
	name:      Prometheus,
	layout:    "Prometheus metrics: topic, partition, offsets, bytes, lag",
	sniff:     sniffPrometheus,
	read:      readPrometheus,
	loadsOnly: true,
}

// metrics maps lower-case metric names to quantities.
var metrics = map[string]quantity{
	// danielqsj/kafka_exporter
	"kafka_topic_partition_current_offset": endOffset,
	"kafka_topic_partition_oldest_offset":  startOffset,
	"kafka_consumergroup_lag":              consumerLag,
	// Kafka's MBeans, through the JMX exporter
	"kafka_log_log_size":           sizeBytes,
	"kafka_log_log_logendoffset":   endOffset,
	"kafka_log_log_logstartoffset": startOffset,
	// kminion
	"kminion_kafka_topic_partition_high_water_mark":    endOffset,
	"kminion_kafka_topic_partition_low_water_mark":     startOffset,
	"kminion_kafka_consumer_group_topic_partition_lag": consumerLag,
	// klag
	"klag_consumer_lag": consumerLag,
	// kafka-lag-exporter
	"kafka_partition_latest_offset":   endOffset,
	"kafka_partition_earliest_offset": startOffset,
	"kafka_consumergroup_group_lag":   consumerLag,
	// Redpanda
	"redpanda_kafka_max_offset": endOffset,
}

var (
	metricLine    = regexp.MustCompile(`^[a-zA-Z_:][\w:]*(\{.*\})?\s+([-+.\deE]+|NaN|[-+]?Inf)(\s|$)`)
	metricComment = regexp.MustCompile(`^# (TYPE|HELP) `)
)

// sniffPrometheus requires a known metric or a description, because a line such as "user 7" is also a valid metric.
func sniffPrometheus(s sample) (reason string, ok bool) {
	for line := range s.lines() {
		if len(line) > 0 && line[0] != '#' && !metricLine.Match(line) {
			return "", false
		}
		_, known := metricQuantity(line)
		ok = ok || known || metricComment.Match(line)
	}
	return "because every line is a Prometheus metric", ok
}

func metricQuantity(line []byte) (quantity, bool) {
	name, _, _ := bytes.Cut(line, []byte("{"))
	q, ok := metrics[strings.ToLower(string(name))]
	return q, ok
}

// readPrometheus passes the known metrics to the parser one line at a time, because it stops at the first error.
func readPrometheus(src *source, in *collector) error {
	parser := expfmt.NewTextParser(model.LegacyValidation)
	return forEachLine(src, in, func(line []byte) *ReadError {
		q, known := metricQuantity(line)
		if !known {
			return nil
		}
		line, _, _ = bytes.Cut(line, []byte(" # {")) // Remove an OpenMetrics exemplar.
		families, err := parser.TextToMetricFamilies(strings.NewReader(strings.TrimSpace(string(line)) + "\n"))
		if err != nil {
			parse, _ := errors.AsType[expfmt.ParseError](err)
			return &ReadError{Problem: cmp.Or(parse.Msg, "not a valid metric"), Err: err}
		}
		for _, family := range families { // One line has one metric.
			m := family.GetMetric()[0]
			labels := map[string]string{}
			for _, l := range m.GetLabel() {
				labels[l.GetName()] = l.GetValue()
			}
			return in.addMetric(q, labels, m.GetUntyped().GetValue())
		}
		return nil
	})
}

func (in *collector) addMetric(q quantity, l map[string]string, value float64) *ReadError {
	partition := cmp.Or(l["partition"], l["partition_id"], l["redpanda_partition"])
	if partition == "" {
		return nil // The metric is a sum over partitions.
	}
	n, readErr := parsePartition([]byte(partition))
	switch {
	case readErr != nil:
		return readErr
	case value >= 1<<63:
		return &ReadError{Problem: "the value is too large"}
	case value < 0 && q == consumerLag:
		in.loads.negativeLags++
		value = 0
	case value < 0 || math.IsNaN(value): // The partition exists, but the exporter has no value.
		value = unknownLoad
	}
	topic, group := cmp.Or(l["topic"], l["topic_name"], l["redpanda_topic"]), ""
	if q == consumerLag {
		group = cmp.Or(l["group"], l["group_id"], l["consumergroup"], l["consumer_group"], l["redpanda_group"])
	}
	return in.maxLoad(loadKey{topic, group}, n, q, int64(value))
}
