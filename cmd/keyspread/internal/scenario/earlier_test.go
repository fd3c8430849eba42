package scenario

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

// flowOf writes a tree in YAML's flow style.
func flowOf(n *config.Node) string {
	var parts []string
	for _, item := range n.Items {
		parts = append(parts, flowOf(item))
	}
	for _, f := range n.Fields {
		parts = append(parts, f.Name+": "+flowOf(f.Value))
	}
	switch n.Kind {
	case config.List:
		return "[" + strings.Join(parts, ", ") + "]"
	case config.Map:
		return "{" + strings.Join(parts, ", ") + "}"
	}
	return n.Text
}

// The frozen samples of the command cover each new name. These are the cases in which a migration could change a meaning.
func TestMigrationKeepsTheMeaning(t *testing.T) {
	const unchanged = ""
	for text, want := range map[string]string{
		"{randomSeed: 1, strategies: [{dedicated: {top: 2, partitions: 3, fair: true}}]}": "{seed: 1, strategies: " +
			"[{per-tenant: {fair: true, pools: [{top: 1, partitions: 3}, {top: 1, partitions: 3}]}}]}",
		"{strategies: [shared, {shared: {fair: true, quota: {rate: 1/s}}}]}": "{strategies: [key-hash, {fair-queue: {quota: {rate: 1/s}}}]}",

		"{strategies: [parallel-consumer, {parallel-consumer: {concurrency: 4}}, {share-group: {members: 2}}]}": "{strategies: " +
			"[threads, {threads: {count: 4}}, {share-group: {consumers: 2}}]}",
		"{strategies: [{shared: {salted: {cool: 80 %}}}, {shared: {fair: false}}]}": "{strategies: [{salted: {}}, {key-hash: {}}]}",
		"{strategies: [{isolated: {topic: a, place: turn}}]}":                       "{strategies: [{isolated: {topic: a}}]}",
		"{randomSeed: 1, strategies: [isolated]}":                                   "{seed: 1, strategies: [{isolated: {place: hashed}}]}",
		"{topic: {producer: {batch: 8KiB, linger: 2ms}}}":                           "{topic: {}, kafka: {producer: {batch.size: 8192, linger.ms: 2}}}",
		"{strategies: [shared], assert: ['shared: imbalance < 2']}":                 "{strategies: [key-hash], assert: [key-hash: imbalance < 2]}",
		"{strategies: [shared, key-hash], assert: ['shared: imbalance < 2']}": "{strategies: [key-hash, key-hash], " +
			"assert: [shared: imbalance < 2]}",

		"{strategies: [isolated, {isolated: {topic: a, partitions: 2, place: hashed}}]}": unchanged,
		"{workload: {producers: 4}, strategies: [{overflow: {producers: 1}}]}":           unchanged,
		"{topic: {producer: {batch: 8KiB}}, consumers: {model: fifo}}":                   unchanged,
		"{topic: {producer: {batch: 8KiB}}, kafka: {producer: {batch.size: 1}}}":         unchanged,
		"{topic: {producer: {linger: 1500us}}}":                                          unchanged,
		"{strategies: [{load-aware: {top: 3}}, {salted: {cool: 50%}}]}":                  unchanged,

		"{seed: 1, strategies: [{dedicated: {top: 2}}]}":                    unchanged,
		"{randomSeed: 1, seed: 2}":                                          unchanged,
		"{consumers: {threads: 4}}":                                         unchanged,
		"{victims: {of: [a], above: 10}}":                                   unchanged,
		"{strategies: [{salted: {place: placed}}, {isolated: {salts: 2}}]}": unchanged,
		"{strategies: [{shared: {quota: {rate: 1/s}, salted: {top: 1}}}]}":  unchanged,
		"{consumers: 3, changes: 4, strategies: [[a], {dedicated: 5}]}":     unchanged,
	} {
		d, err := config.Parse(strings.NewReader(text), "s.yaml")
		assert.NilError(t, err)
		migrate(d)
		if want == unchanged {
			want = text
		}
		assert.Equal(t, flowOf(d.Root), want)
	}
}

func TestErrorInAMigratedFieldHasItsLine(t *testing.T) {
	const text = "name: a\nworkload: {duration: 1s, rate: 9/s, keys: 9}\nconsumers:\n  service: {rate: 9/s}\n  members: many\n"
	_, err := Read(strings.NewReader(text), "s.yaml", Options{})
	assert.ErrorContains(t, err, "s.yaml:5:")
}

func TestRemovedFeaturesAreNamed(t *testing.T) {
	for fields, want := range map[string]string{
		"victims: {above: 3}":                                                     "victims: the threshold for victims",
		"changes: [{at: 1s, assignor: range}]":                                    "changes[0].assignor: a change of the assignor",
		"topic: {producer: {sticky: batch}}":                                      "topic.producer: this batching",
		"strategies: [key-hash, greedy-d]":                                        "strategies[1]: this strategy belongs to an earlier version; use d-choices",
		"strategies: [{lag-choices: {every: 1s}}]":                                "lag-choices: this strategy",
		"strategies: [load-aware]":                                                "use pinned",
		"strategies: [{sticky: {batch: 1kB}}]":                                    "sticky.batch: batching for one strategy",
		"strategies: [{salted: {cool: 50%}}]":                                     "salted.cool: cooling",
		"strategies: [{salted: {place: placed}}]":                                 "salted.place: placing salts",
		"randomSeed: 1\nstrategies: [isolated]":                                   "isolation on the last partitions",
		"strategies: [{w-choices: {above: 5%}}]":                                  "w-choices.above: tuning",
		"strategies: [{overflow: {producers: 2}}]":                                "overflow.producers: overflow that is set up",
		"strategies: [{shared: {quota: {rate: 1/s, over: throttle}}}]":            "over: throttling by brokers",
		"strategies: [{shared: {quota: {rate: 1/s}, salted: {top: 1}}}]":          "shared: salting with a quota",
		"strategies: [{shared: {fair: true, weights: []}}]":                       "weights: weighting tenants",
		"strategies: [{tiered: {tiers: [{top: 2, partitions: 2, topic: gold}]}}]": "topic: a topic for a tier",
	} {
		text := "name: a\nworkload: {duration: 1s, rate: 9/s, keys: 9}\nconsumers: {service: {rate: 9/s}}\n" + fields
		_, err := Read(strings.NewReader(text), "s.yaml", Options{})
		assert.ErrorContains(t, err, want)
		if strings.Contains(fields, "strategies") {
			_, err = Read(strings.NewReader(text), "s.yaml", Options{Strategies: []string{"two-choices"}})
			assert.NilError(t, err, fields)
		}
	}
}
