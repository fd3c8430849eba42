package contract_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"

	"pgregory.net/rapid"

	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
)

// since checks a new version of a contract against an old one.
func since(t testing.TB, before, after string) *contract.Verdict {
	t.Helper()
	return parse(t, after)[0].Check(nil,
		contract.Options{Baseline: &contract.Baseline{Name: "main", Contract: parse(t, before)[0]}})
}

func TestChange(t *testing.T) {
	const acknowledged = ", acknowledged: [{from: 12, to: 18, because: it is drained first}, {from: java, to: sarama, because: a new topic}]"
	topic := func(client string, partitions int, more string) string {
		return fmt.Sprintf("{topic: orders, client: %s, partitions: %d%s}", client, partitions, more)
	}
	for _, row := range []struct {
		before, after string
		passed        bool
		expected      float64 // expected share of keys that move
		message       string
	}{
		{topic("java", 12, ""), topic("java", 12, ", maxKeyShare: 0.5"), true, 0,
			"12 partitions and the Java client's partitioner (murmur2), as in main"},
		{topic("java", 12, ""), topic("java", 24, ""), true, 0.5, "12 to 24 moves about 50% of keys without mixing keys from different partitions"},
		{topic("java", 12, ""), topic("java", 18, ""), false, 2. / 3,
			"67% of keys and mixes keys from different partitions. Grow to 24, or add acknowledged: {from: 12, to: 18"},
		{topic("java", 12, ""), topic("java", 18, acknowledged), true, 2. / 3, "acknowledged: it is drained first"},
		{topic("java", 12, ""), topic("java", 20, acknowledged), false, 0.8, "12 to 20"},
		{topic("java", 12, ""), topic("java", 6, ", acknowledged: {from: 12, to: 6, because: I want it}"), false, 0.5,
			"cannot shrink from 12 to 6"},
		{topic("java", 12, ", allowedGrowth: [24]"), topic("java", 24, ""), true, 0.5, "12 to 24"},
		{topic("java", 12, ", allowedGrowth: [36, 48]"), topic("java", 24, ""), false, 0.5,
			"(growth to 36 or 48), or add acknowledged: {from: 12, to: 24"},
		{topic("java", 12, ", allowedGrowth: []"), topic("java", 24, ""), false, 0.5, "(no growth)"},
		{topic("java", 12, ", allowedGrowth: [18]"), topic("java", 18, ""), false, 2. / 3, "Grow to 24"},
		{topic("java", 12, ", allowedGrowth: []"), topic("java", 18, acknowledged), true, 2. / 3, "acknowledged"},
		{topic("java", 12, ""), topic("franz-go", 12, ""), true, 0, "java to franz-go"},
		{topic("java", 12, ""), topic("sarama", 12, ""), false, 11. / 12,
			"new topic, or add acknowledged: {from: java, to: sarama"},
		{topic("java", 12, ""), topic("sarama", 12, acknowledged), true, 11. / 12, "acknowledged: a new topic"},
		{topic("java", 12, ""), topic("sarama", 18, acknowledged), true, 17. / 18,
			"acknowledged: it is drained first; a new topic"},
		{topic("java", 12, ""), topic("librdkafka", 18, acknowledged), false, 17. / 18,
			"acknowledged: [{from: 12, to: 18, because: '…'}, {from: java, to: librdkafka"},
		{topic("java", 12, ""), topic("java", 12, ", keyEncoding: json"), false, 11. / 12, "raw to json"},
		{topic("java", 12, ", keyEncoding: avro-string:1"), topic("java", 12, ", keyEncoding: avro-string:2"), false, 11. / 12,
			"avro-string:1 to avro-string:2"},
		{topic("kafka-go", 12, ""), topic("kafka-go", 18, ""), true, math.NaN(), "ignores keys"},
		{topic("kafka-go", 12, ""), topic("java", 12, ""), false, math.NaN(), "kafka-go to java"},
	} {
		v := since(t, row.before, row.after)
		r := result(t, v, contract.RuleChange)
		if r.Passed != row.passed || v.Passed != row.passed || !strings.Contains(r.Message, row.message) {
			t.Errorf("%s to %s: %+v", row.before, row.after, r)
		}
		if got := v.Change.ExpectedShare; (got == nil) != math.IsNaN(row.expected) ||
			got != nil && !scalar.EqualWithinAbs(*got, row.expected, 1e-6) {
			t.Errorf("%s to %s: %v moves, want %v", row.before, row.after, got, row.expected)
		}
	}
	v := parse(t, topic("java", 12, ""))[0].Check(nil, contract.Options{Baseline: &contract.Baseline{Name: "main"}})
	if r := result(t, v, contract.RuleChange); !v.Passed ||
		r.Message != "The topic is new: main does not define orders." || !v.Change.New {
		t.Errorf("a new topic: %+v", v)
	}
}

// The share of sampled keys that move must match the share for a uniform hash, even if the key encoding changes.
func TestChangeMeasured(t *testing.T) {
	keys := numbered(t, 20000)
	for before, want := range map[string]float64{
		"{topic: t, client: java, partitions: 12}":                    2. / 3,
		"{topic: t, client: java, partitions: 9}":                     0.5,
		"{topic: t, client: java, partitions: 18, keyEncoding: json}": 17. / 18,
		"{topic: t, client: sarama, partitions: 18}":                  17. / 18,
	} {
		c := newContract(t, 18, "")
		v := c.Check(keys, contract.Options{Baseline: &contract.Baseline{Name: "old.yaml", Contract: parse(t, before)[0]}})
		if got := v.Change.KeysMovedShare; !scalar.EqualWithinAbs(*got, want, 0.015) ||
			!scalar.EqualWithinAbs(*got, *v.Change.ExpectedShare, 0.015) || int64(v.Change.KeysMoved) != v.Change.RecordsMoved {
			t.Errorf("%s: %v moved, want %v", before, *got, want)
		}
	}
}

// A file that names no client must not count as a client change.
func TestAssumedClient(t *testing.T) {
	stated := "topic: orders\nclient: sarama\npartitions: 24\nkeyEncoding: json"
	for _, row := range [][2]string{{kafkaTopic, stated},
		{strings.Replace(stated, "24", "12", 1), strings.Replace(kafkaTopic, "12", "24", 1)}} {
		if r := result(t, since(t, row[0], row[1]), contract.RuleChange); !r.Passed ||
			!strings.HasPrefix(r.Message, "Changing partitions from 12 to 24 moves about 50%") {
			t.Errorf("%+v", r)
		}
	}
}

// Shrinking fails even if acknowledged. Growth to a multiple of the partition count always passes.
func TestShrinkingIsRejected(t *testing.T) {
	testmode.Check(t, func(rt *rapid.T) {
		from, to := rapid.IntRange(1, 200).Draw(rt, "from"), rapid.IntRange(1, 200).Draw(rt, "to")
		text := fmt.Sprintf("{topic: t, client: java, partitions: %d, acknowledged: {from: %d, to: %d, because: ok}}",
			to, from, to)
		plain := fmt.Sprintf("{topic: t, client: java, partitions: %d}", to)
		before := fmt.Sprintf("{topic: t, client: java, partitions: %d}", from)
		if passed := since(t, before, text).Passed; passed != (to >= from) {
			rt.Errorf("acknowledged: passed %v", passed)
		}
		if passed := since(t, before, plain).Passed; passed != (to%from == 0) {
			rt.Errorf("not acknowledged: passed %v", passed)
		}
	})
}
