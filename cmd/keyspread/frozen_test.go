package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/itchyny/gojq"
	"gotest.tools/v3/assert"
)

// These tests use only the command line and its JSON, so that they hold however the packages behind it change.

const (
	frozenDir   = "testdata/frozen/"
	frozenKeys  = frozenDir + "51b57908/keys.csv"
	frozenPlans = "../../partition/deploy/testdata/frozen/51b57908/"
)

func runFrozen(t *testing.T, args ...string) (code int, stdout, stderr string) {
	t.Helper()
	var out, messages bytes.Buffer
	code = shortened(rootCommand, fewestRecords).run(t.Context(), args, strings.NewReader(""), &out, &messages)
	return code, out.String(), messages.String()
}

// frozenJSON runs a command that must end with the given code, and returns its result.
func frozenJSON(t *testing.T, wantCode int, args ...string) any {
	t.Helper()
	code, stdout, stderr := runFrozen(t, append(args, "--format", "json")...)
	assert.Equal(t, code, wantCode, "%s\n%s", args, stderr)
	return decodeFrozen(t, stdout)
}

func decodeFrozen(t *testing.T, text string) (value any) {
	t.Helper()
	assert.NilError(t, json.Unmarshal([]byte(text), &value), text)
	return value
}

func readFrozen(t *testing.T, name string) any {
	t.Helper()
	text, err := os.ReadFile(frozenDir + name)
	assert.NilError(t, err)
	return decodeFrozen(t, string(text))
}

func queryFrozen(t *testing.T, value any, query string) any {
	t.Helper()
	parsed, err := gojq.Parse(query)
	assert.NilError(t, err)
	result, _ := parsed.Run(value).Next()
	err, _ = result.(error)
	assert.NilError(t, err, query)
	text, err := json.Marshal(result) // The integers of gojq become the floats of package json.
	assert.NilError(t, err)
	return decodeFrozen(t, string(text))
}

// holdsFrozen checks that got has every value of want. Objects may have gained members, but arrays no items.
func holdsFrozen(t *testing.T, path string, got, want any) {
	t.Helper()
	switch want := want.(type) {
	case map[string]any:
		object, _ := got.(map[string]any)
		for name, value := range want {
			holdsFrozen(t, path+"."+name, object[name], value)
		}
	case []any:
		items, _ := got.([]any)
		assert.Equal(t, len(items), len(want), "%s is %v", path, got)
		for i := range want {
			holdsFrozen(t, fmt.Sprintf("%s[%d]", path, i), items[i], want[i])
		}
	default:
		assert.Check(t, got == want, "%s is %v, want %v", path, got, want)
	}
}

func expectFrozen(t *testing.T, result any, query, want string) {
	t.Helper()
	holdsFrozen(t, query, queryFrozen(t, result, query), decodeFrozen(t, want))
}

// merge writes what it has read, so its output must have all that the file says.
func TestFrozenProfiles(t *testing.T) {
	const orders = `[72, 7, ["hot", 50], ["<a&b>", 7]]`
	for name, counts := range map[string]string{
		"a2c6dc3e/profile.json":             orders,
		"51b57908/profile.json":             orders,
		"51b57908/profile-template.json":    `[3, 2, ["a-492322", 2], ["b-492323", 1]]`,
		"51b57908/profile-scan.json":        `[400, 48, ["\ufffdhot", 100], ["user-17", 7]]`,
		"51b57908/profile-sampled.json":     `[472, 48, ["\ufffdhot", 100], ["hot", 50]]`,
		"51b57908/profile-rare-fields.json": `[9000, 3031, ["hot", 6000]]`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			saved, merged := readFrozen(t, name), frozenJSON(t, exitOK, "merge", frozenDir+name)
			// merge lists as many top keys as it likes, and compresses and sums anew.
			listed := queryFrozen(t, saved, ".topKeys | length")
			const lasting = "del(.findings, .tail, .checksum, .block, .blockBytes)"
			merged = queryFrozen(t, merged, fmt.Sprintf(".topKeys |= .[:%v]", listed))
			holdsFrozen(t, "", merged, queryFrozen(t, saved, lasting))
			expectFrozen(t, merged, "[.records, .keys, (.topKeys[:2][] | [.key, .records])]", counts)
		})
	}
}

// Only the block has the keys after the first three.
func TestFrozenProfileHasEveryKey(t *testing.T) {
	merged := frozenJSON(t, exitOK, "merge", frozenDir+"a2c6dc3e/profile.json")
	expectFrozen(t, merged, ".topKeys[3:] | map([.keyHex // .key, .records, .bytes, .tenant])",
		`[["ff62696e", 4, 44, "zeta"], [null, 3, 30, null], ["", 2, 20, "zeta"], ["\b\f\u2028é", 1, 9, null]]`)
}

// The file says that the key hot has 44 to 50 records, and user-1 has 3 to 5.
func TestFrozenOvercountedProfile(t *testing.T) {
	const name = "a2c6dc3e/profile-overcounted.json"
	merged := frozenJSON(t, exitOK, "merge", frozenDir+name)
	holdsFrozen(t, "", merged,
		queryFrozen(t, readFrozen(t, name), "{records, keys, bytes, recordsError, topTenants, partitions, timeline, sources}"))
	expectFrozen(t, merged, `[.sampling.undercount >= 6, (.topKeys[] | select(.key == "hot" or .key == "user-1") | .records, .bytes)]`,
		"[true, 44, 5000, 3, 55]")
	expectFrozen(t, merged, `.findings | any(.code == "sampled-keys")`, "true")
}

func TestFrozenScansWithEarlierMembers(t *testing.T) {
	const warning = `{"code": "scan-remark", "description": "the selected tenant is missing in 4 records"}`
	for name, want := range map[string]string{
		"08189925/profile-scan.json": `{"findings": [` + warning + `, {"code": "scan-remark",
			"description": "the counts are estimated from a sample of unknown size, whose noise can look like skew"}]}`,
		"a6fa329e/profile-scan.json": `{"sampleWeight": 4, "effectiveWeight": 4,
			"findings": [{"code": "compacted-records", "count": 8, "total": 80}, ` + warning + `]}`,
	} {
		merged := frozenJSON(t, exitOK, "merge", frozenDir+name)
		expectFrozen(t, merged, ".sources[0].scan", want)
		holdsFrozen(t, name, merged, queryFrozen(t, readFrozen(t, name), `{records, keys, bytes, partitions, sources: [{scan:
			(.sources[0].scan | {topic, ranges, client, keyField: (.keyFrom // .keyField), assignment: .layout})}]}`))
	}
}

// Its hashes would pass for keys, and give wrong partitions.
func TestFrozenRedactedProfileIsRefused(t *testing.T) {
	code, _, stderr := runFrozen(t, "merge", frozenDir+"a2c6dc3e/profile-redacted.json")
	assert.Assert(t, code != exitOK && strings.Contains(stderr, "only the hashes of its keys") &&
		strings.Contains(stderr, "from the real keys, without --redact"), stderr)
}

func TestFrozenSparkSummaries(t *testing.T) {
	// This is a summary in the terms of a profile. The first job worded the gaps in the offsets itself, as warnings.
	const asProfile = `{
		records, bytes, partitions, keys: .distinctKeys, sources: [{records, scan: (.scan | del(.warnings))}],
		recordsError: ([.keys[].extraRecords // 0] | add),
		timeline: {bucketSeconds, start: (.buckets[0].second | todate), records: [.buckets[].records], bytes: [.buckets[].bytes]}
	} + if .undercount > 0 then {sampling: {undercount}} else {} end`
	const userOfSummary = `(.key // "" | @base64d) as $key | select($key | startswith("user-"))`
	for _, name := range []string{
		"891576fa/spark-topic.json", "891576fa/spark-sampled.json", "51b57908/spark-topic.json", "51b57908/spark-sampled.json",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			saved, merged := readFrozen(t, name), frozenJSON(t, exitOK, "merge", frozenDir+name)
			holdsFrozen(t, "", merged, queryFrozen(t, saved, asProfile))
			holdsFrozen(t, "keys", queryFrozen(t, merged, `.topKeys | map({key: (.key // "null"), value: .}) | from_entries`),
				queryFrozen(t, saved, `.keys | map(`+userOfSummary+` |
					{key: $key, value: {records, bytes}}) | from_entries`))
			expectFrozen(t, merged, `[.records, .keys, .topKeys[0], (.topKeys[] | select(.key == null or .key == "") | .records)]`,
				`[400, 48, {"keyHex": "ff686f74", "records": 100, "bytes": 900}, 1, 1]`)
			expectFrozen(t, merged, `.timeline.hotKeys | map(select(.keyHex) | [.bucket, .records, .bytes])`, "[[0, 50, 450], [1, 50, 450]]")
			expectFrozen(t, merged, ".producer", `{"client": "java", "keyEncoding": "raw", "partitions": 3, "exact": true}`)
			expectFrozen(t, merged, ".sources[0].scan.findings", `[{"code": "compacted-records", "count": 69, "total": 469}]`)
		})
	}
}

func TestFrozenPlans(t *testing.T) {
	for name, want := range map[string]struct {
		input, strategy, rate          string
		partitions, consumers, threads int
		limit                          float64
	}{
		"today":       {"keys", "key-hash", "2000/s", 6, 6, 1, 0.8},
		"consumers":   {"keys", "key-hash", "2000/s", 6, 4, 1, 0.8},
		"threads":     {"keys", "key-hash", "5500/s", 6, 6, 3, 0.8}, // 5000/s, and 10% of growth
		"partitions":  {"keys", "key-hash", "5000/s", 36, 18, 1, 0.8},
		"pinned":      {"keys", "pinned", "4000/s", 6, 6, 1, 0.8},
		"isolated":    {"skewed", "isolated", "2500/s", 6, 6, 1, 0.834},
		"salted":      {"skewed", "salted", "3500/s", 6, 6, 1, 0.8},
		"overflow":    {"skewed", "overflow", "3000/s", 6, 6, 1, 0.8},
		"no-key":      {"skewed", "no-key", "3000/s", 6, 6, 1, 0.8},
		"share-group": {"skewed", "share-group", "3000/s", 6, 18, 1, 0.8},
		"per-tenant":  {"tenants", "per-tenant", "3000/s", 6, 6, 1, 0.8},
		"quota":       {"tenants", "quota", "5000/s", 6, 6, 1, 0.8},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			plan, input := frozenPlans+name+".json", frozenDir+"51b57908/"+want.input+".csv"
			expectFrozen(t, frozenJSON(t, exitOK, "check", plan, input),
				`.verdicts[0] | [.topic, .client, .partitions, (.rules[] | select(.rule == "utilisation") | .limit)]`,
				fmt.Sprintf(`["orders", "java", %d, %v]`, want.partitions, want.limit))
			expectFrozen(t, frozenJSON(t, exitOK, "simulate", plan, input),
				"[.scenario.workload.rate, (.results[] | .strategy, .partitions, .consumers, .threads)]",
				fmt.Sprintf("[%q, %q, %d, %d, %d]", want.rate, want.strategy, want.partitions, want.consumers, want.threads))
		})
	}
	t.Run("slow-share-group", func(t *testing.T) { // With the default locks, its records would be delivered twice.
		t.Parallel()
		plan := frozenPlans + "../9f8fb7cd/slow-share-group.json"
		expectFrozen(t, frozenJSON(t, exitOK, "simulate", plan, frozenDir+"51b57908/skewed.csv"),
			`[.scenario.kafka.broker["group.share.record.lock.duration.ms"], (.results[] | .strategy, .consumers)]`,
			`["210000", "share-group", 36]`)
	})
	t.Run("schedule", func(t *testing.T) { // It starts with 7 consumers and ends with 48, so only its rows have 12.
		t.Parallel()
		expectFrozen(t, frozenJSON(t, exitCheckFailed, "check", frozenDir+"3f4d87e8/schedule.json", "users=50k", "--rate", "1700/s"),
			`.verdicts[0].rules[] | select(.rule == "utilisation") | [.consumers, (.message | contains("later group of 12 "))]`, `[7, true]`)
	})
	t.Run("groups", func(t *testing.T) {
		t.Parallel()
		expectFrozen(t, frozenJSON(t, exitOK, "check", frozenDir+"44d0ab20/groups.json", "users=2000,top-key=0.5%"),
			`[.verdicts[0].rules[] | select(.rule == "utilisation") | [.group, .consumers, .partitions]]`, `[["search", 17, 48], ["billing", 4, 48]]`)
	})
	t.Run("invented", func(t *testing.T) { // The file has the description of its keys.
		t.Parallel()
		expectFrozen(t, frozenJSON(t, exitOK, "simulate", frozenPlans+"invented.json"),
			"[.scenario.workload.profile, .scenario.workload.rate, (.results[] | .strategy, .partitions)]",
			`["keys=1k,top-key=30%", "4000/s", "salted", 6]`)
	})
}

func TestFrozenEarlierPlans(t *testing.T) {
	const dir, input = frozenPlans + "../", frozenDir + "51b57908/skewed.csv"
	for name, want := range map[string]string{
		"6755f69e/split":     `["3500/s", "salted", 6, 6]`,
		"6755f69e/unchanged": `["2000/s", "key-hash", 6, 6]`,
		"a1ee2578/salted":    `["3500/s", "salted", 6, 6]`,
		"e6432d87/overflow":  `["3000/s", "overflow", 6, 6]`,
	} {
		expectFrozen(t, frozenJSON(t, exitOK, "simulate", dir+name+".json", input),
			"[.scenario.workload.rate, (.results[] | .strategy, .partitions, .consumers)]", want)
	}
	// The count of the topic was parameters.from.
	expectFrozen(t, frozenJSON(t, exitOK, "plan", input, "--base", dir+"6755f69e/split.json"), ".parameters.partitions", "6")

	// Only with its salts does the key hot, which has a third of the records, stay within the limit on 5 partitions.
	expectFrozen(t, frozenJSON(t, exitOK, "check", dir+"15e58e8e/salted.json", input),
		`.verdicts[0] | [.partitions, (.rules[] | select(.rule == "maxImbalance") | .limit, .passed)]`, "[5, 1.1429, true]")
	code, _, stderr := runFrozen(t, "simulate", dir+"15e58e8e/salted.json", input) // It has no consumer count.
	assert.Assert(t, code != exitOK && strings.Contains(stderr, "is not a whole plan"), stderr)
}

// The commands would judge these plans as if they hashed every key.
func TestFrozenPlansForProducersOnlyAreRefused(t *testing.T) {
	for name, want := range map[string]string{
		"e6432d87/isolated":       "this earlier form reserved the last partitions",
		"9a3aa07f/two-choices":    "only a producer can run twoChoices",
		"9a3aa07f/tenants-salted": "or salted within dedicated partitions",
	} {
		text, err := json.Marshal(queryFrozen(t, readFrozen(t, "../../"+frozenPlans+"../"+name+".json"),
			`.contract //= {topic: "orders", client, partitions}`))
		assert.NilError(t, err)
		path := filepath.Join(t.TempDir(), "plan.json")
		assert.NilError(t, os.WriteFile(path, text, 0o600))
		code, _, stderr := runFrozen(t, "check", path, frozenKeys)
		assert.Assert(t, code != exitOK && strings.Contains(stderr, want) && strings.Contains(stderr, "regenerate it"), stderr)
	}
}

func TestFrozenContractsWithRemovedRulesAreRefused(t *testing.T) {
	for name, rule := range map[string]string{"6755f69e/contract-workers.yaml": "workers", "a1ee2578/contract-threads.yaml": "threads",
		"a1ee2578/contract-dead-letters.yaml": "deadLetterOf"} {
		code, _, stderr := runFrozen(t, "check", frozenDir+name, frozenKeys)
		want := rule + ": this rule belongs to an earlier version, and nothing checks it now; remove it"
		assert.Assert(t, code != exitOK && strings.Contains(stderr, want), stderr)
	}
}

func TestFrozenContracts(t *testing.T) {
	const rules = `.verdicts | map({key: .topic, value: ({client, partitions, keyEncoding} +
		(.rules | map({key: .rule, value: (.allowed // .limit)}) | from_entries))}) | from_entries`
	const orders = `{"orders": {"client": "java", "partitions": 4, "keyEncoding": "raw", "maxImbalance": 2.5, "maxKeyShare": 0.2,
		"minDistinctKeys": 50, "allowedGrowth": ["8", "16"], "allowedClients": ["franz-go", "kafkajs"]}}`
	const first, released = frozenDir + "67c23214/contracts.yaml", frozenDir + "51b57908/contracts.yaml"
	dir := t.TempDir()
	write := func(name, text string) string {
		assert.NilError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
		return filepath.Join(dir, name)
	}

	expectFrozen(t, frozenJSON(t, exitOK, "check", first, frozenKeys, "--topic", "orders"), rules, orders)
	expectFrozen(t, frozenJSON(t, exitOK, "check", first, write("ids.csv", "key,count\n1,9\n2,9\n3,9\n4,9\n5,9\n"), "--topic", "2024"),
		rules, `{"2024": {"client": "librdkafka", "partitions": 3, "keyEncoding": "int64", "maxKeyShare": 0.25}}`)

	result := frozenJSON(t, exitOK, "check", released, frozenKeys)
	expectFrozen(t, result, rules, orders)
	expectFrozen(t, result, rules, `{"orders": {"maxReorderedShare": 0.001, "coPartitionedWith": 1}, "payments": {"offsetAsVersion": 0}}`)

	// The topic balances is compacted, so it may grow only as it acknowledges for its own cluster.
	for to, passes := range map[string]bool{"6": true, "8": false, "10": false} {
		result := frozenJSON(t, exitOK, "check", released, frozenKeys, "--topic", "balances", "--to", to, "--warn-only")
		expectFrozen(t, result, `.verdicts[0].rules[] | select(.rule == "change") | .passed`, fmt.Sprint(passes))
	}
	// The topic carts may be deleted, but no other.
	for topic, passes := range map[string]bool{"carts": true, "stock": false} {
		base := write("base.yaml", "topic: "+topic+"\nclient: java\npartitions: 12\n")
		expectFrozen(t, frozenJSON(t, exitOK, "check", released, frozenKeys, "--base", base, "--warn-only"), ".passed", fmt.Sprint(passes))
	}
}

// The expected values are the file's own, in today's names.
func TestFrozenScenarios(t *testing.T) {
	const replay = `{"workload": {"replay": {"trace": "trace.csv", "speed": 2}}, "topic": {"partitions": [2, 4]}}`
	const profile = `{"name": "profile", "workload": {"duration": "2s", "rate": "100/s", "arrivals": "poisson", "profile": "keys.csv"}}`
	for name, want := range map[string]string{
		"a42925a3/scenario-replay.yaml":  replay,
		"51b57908/scenario-replay.yaml":  replay,
		"a42925a3/scenario-profile.yaml": profile,
		"51b57908/scenario-profile.yaml": strings.Replace(profile, `"profile":`, `"coverage": 1, "profile":`, 1),

		"44d0ab20/surge.yaml": `{"workload": {"rate": "100/s", "topKeyRate": "40/s", "topTenantRate": "60/s"}}`,

		"a42925a3/scenario.yaml": `{"name": "keys", "question": "Which strategy helps?", "seed": 42,
			"workload": {"duration": "4s", "rate": "200/s", "arrivals": {"bursts": {"onShare": 0.25, "period": "2s"}},
				"users": {"count": 100, "distribution": "zipf:0.7"}, "hot": [{"key": "user-8", "rate": "50/s", "from": "1s", "to": "3s"}],
				"producers": 2, "sizes": {"uniform": {"min": "100B", "max": "1kB"}}, "nullShare": 0.01, "warmup": "1s"},
			"topic": {"partitions": [6], "client": "java", "keyEncoding": "raw"},
			"consumers": {"count": 3, "parallelPartitions": null, "assignor": "round-robin",
				"service": {"rate": "500/s", "distribution": "exponential"}},
			"strategies": ["key-hash", "round-robin", "sticky",
				{"salted": {"above": "30/s", "detect": "online", "window": "2s", "salts": 4, "choose": "record"}},
				{"salted": {"keys": ["user-8"], "salts": 3, "choose": "round-robin"}},
				{"isolated": {"top": 1, "topic": "hot", "partitions": 2, "consumers": 2, "topicSalts": 4}},
				"two-choices", {"w-choices": {"head": "known"}}, {"d-choices": {"head": "detected"}}],
			"assert": ["key-hash: reorderedShare <= 0", "imbalance <= 8"]}`,

		"a42925a3/scenario-tenants.yaml": `{"seed": 7, "noisyTenants": ["tenant-0"],
			"workload": {"arrivals": {"diurnal": {"amplitude": 0.5, "day": "4s", "start": "1s"}}, "users": {"count": 200},
				"tenants": {"count": 10, "distribution": "hotset:10%,30%"}, "key": "tenant", "order": "user", "sizes": {"fixed": "200B"}},
			"consumers": {"count": 6, "service": {"rate": "100kB/s"}},
			"strategies": [{"quota": {"rate": "80/s", "burst": "200ms", "over": "reject", "at": "producers"}}, "fair-queue",
				{"dedicated": {"top": 1, "partitions": 2, "consumers": 1}},
				{"per-tenant": {"pools": [{"tenants": ["tenant-1"], "partitions": 1}, {"tenants": ["tenant-2"], "partitions": 1}]}},
				{"per-tenant": {"pools": [{"top": 1, "partitions": 2}, {"tenants": ["tenant-3"], "partitions": 1}], "fair": true}},
				{"shuffle-shard": {"partitions": 2, "quota": {"rate": "80/s",
					"tenants": [{"tenant": "tenant-0", "rate": "90/s"}, {"tenant": "tenant-1", "rate": "90/s"}]}}}]}`,

		"a42925a3/scenario-changes.yaml": `{
			"workload": {"arrivals": "constant", "users": {"distribution": "lognormal:0,1"},
				"groups": {"count": 4, "distribution": "pareto:1.5", "name": "region"},
				"key": "session", "order": "user", "sessions": {"records": 5}},
			"topic": {"partitions": [4], "client": "librdkafka"},
			"consumers": {"count": 3, "parallelPartitions": true, "service": {"quantiles": {"0.5": "1ms", "0.99": "5ms", "1": "10ms"}},
				"changes": [{"at": "1s", "consumer": 0, "speed": 0.5, "until": "2s"},
					{"at": "1s", "consumer": 1, "stop": true, "until": "3s", "sessionTimeout": "1s"}]},
			"changes": [{"at": "4s", "partitions": 8}, {"at": "5s", "consumers": 4}],
			"migrations": ["at-once", "drain-first", "new-topic"]}`,

		"c3bb1c07/scenario.yaml": `{"kafka": {"producer": {"batch.size": "8192", "linger.ms": "2"}},
			"strategies": [{"threads": {"count": 4, "buffer": 500}}, {"share-group": {"consumers": 8}},
				{"salted": {"table": [{"key": "user-0", "partitions": [0, 2]}]}}, {"salted": {"above": "30/s", "detect": "online", "salts": 4}},
				{"isolated": {"top": 2, "partitions": 2, "topic": "hot", "consumers": 2}},
				{"dedicated": {"top": 1, "partitions": 2, "consumers": 1}}],
			"assert": ["threads: imbalance <= 6"]}`,

		"51b57908/scenario.yaml": `{"name": "keys", "question": "Which strategy helps?", "seed": 42,
			"workload": {"duration": "4s", "rate": "200/s", "arrivals": {"bursts": {"onShare": 0.25, "period": "2s"}},
				"users": {"count": 100, "distribution": "zipf:0.7"},
				"hot": [{"key": "user-8", "rate": "50/s", "from": "1s", "to": "3s", "rise": "500ms", "fade": "500ms"}],
				"trends": {"every": "2s", "duration": "1s", "rate": "20/s"},
				"producers": 2, "sizes": {"uniform": {"min": "100B", "max": "1kB"}}, "nullShare": 0.01, "warmup": "1s", "peak": "1s"},
			"topic": {"partitions": [6], "partitionsToday": 3, "client": "java", "keyEncoding": "raw"},
			"consumers": {"model": "kafka", "count": 3, "threads": 1, "assignor": "cooperative-sticky",
				"service": {"rate": "500/s", "distribution": "constant"}},
			"kafka": {"producer": {"linger.ms": "10"}, "consumer": {"max.poll.records": "100"},
				"broker": {"group.consumer.heartbeat.interval.ms": "6000"}, "transportDelay": "3ms"},
			"strategies": ["key-hash", "no-key", "round-robin", "sticky",
				{"salted": {"above": "30/s", "detect": "online", "window": "2s", "salts": 4, "choose": "record"}},
				{"salted": {"top": 2, "chosen": true, "choose": "round-robin"}},
				{"salted": {"keys": ["user-8"], "salts": 3, "choose": "random"}},
				{"salted": {"table": [{"key": "user-0", "keyHex": "757365722d30", "partitions": [0, 2]}]}},
				{"pinned": {"top": 2}}, {"pinned": {"table": [{"key": "user-0", "partitions": [1]}]}},
				{"isolated": {"above": "10%", "detect": "known", "partitions": 1}},
				{"isolated": {"keys": ["user-8"], "partitions": 2, "topic": "hot", "consumers": 2, "topicSalts": 4}},
				{"isolated": {"table": [{"key": "user-0", "partitions": [1]}]}},
				{"overflow": {"keyRate": 5, "partitionRate": 60, "topic": "spill", "partitions": 2, "consumers": 1, "decay": "1s"}},
				{"overflow": {"keyRate": 5000, "partitionRate": 60000, "byBytes": true}},
				"two-choices", {"w-choices": {"head": "known"}}, {"d-choices": {"head": "detected"}},
				{"threads": {"count": 4, "buffer": 500}}, {"share-group": {"consumers": 8}}],
			"assert": ["key-hash: reorderedShare <= 0", "imbalance <= 6"]}`,

		"51b57908/scenario-tenants.yaml": `{"noisyTenants": ["tenant-0"],
			"workload": {"arrivals": {"diurnal": {"amplitude": 0.5, "day": "4s", "start": "1s"}}, "users": {"count": 200}, "topKey": 0.05,
				"tenants": {"count": 10}, "topTenant": 0.3, "others": "equal", "key": "{tenant}:{user%8}", "order": "user",
				"sizes": {"fixed": "200B"}},
			"consumers": {"service": {"rate": "100kB/s"}},
			"strategies": [
				{"quota": {"rate": "80/s", "tenants": [{"tenant": "tenant-0", "rate": "90/s"}], "burst": "200ms",
					"over": "reject", "at": "producers"}},
				{"fair-queue": {"buffer": 500, "quota": {"rate": "80/s", "over": "delay", "at": "consumers"}}},
				{"dedicated": {"top": 1, "partitions": 2, "consumers": 1, "salted": {"top": 1, "salts": 2}, "quota": {"rate": "80/s"},
					"fair": true, "buffer": 500}},
				{"dedicated": {"tenants": ["tenant-1"]}},
				{"per-tenant": {"pools": [{"top": 1, "partitions": 2}, {"tenants": ["tenant-3"], "partitions": 1}], "fair": true}},
				{"shuffle-shard": {"partitions": 2, "quota": {"rate": "80/s"}}}]}`,

		"51b57908/scenario-changes.yaml": `{
			"workload": {"arrivals": "constant", "users": {"distribution": "lognormal:0,1"},
				"tenants": {"count": 5, "distribution": "hotset:20%,50%"},
				"groups": {"count": 4, "distribution": "pareto:1.5", "name": "region"},
				"key": "session", "order": "group", "sessions": {"records": 5}},
			"topic": {"partitions": [4], "client": "librdkafka"},
			"consumers": {"model": "fifo", "count": 3, "parallelPartitions": true,
				"service": {"quantiles": {"0.5": "1ms", "0.99": "5ms", "1": "10ms"}},
				"changes": [{"at": "1s", "consumer": 0, "speed": 0.5, "until": "2s"},
					{"at": "1s", "consumer": 1, "stop": true, "until": "3s", "restart": true, "sessionTimeout": "1s"}]},
			"changes": [{"at": "4s", "partitions": 8}, {"at": "5s", "consumers": 4}],
			"migrations": ["at-once", "drain-first", "new-topic"]}`,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			result := frozenJSON(t, exitOK, "simulate", frozenDir+name)
			expectFrozen(t, result, ".scenario", want)
			expectFrozen(t, result, ".results | length > 0 and all(.records > 0)", "true")
		})
	}
}

// The simulator has lost what these files ask for. To leave it out would answer another question.
func TestFrozenScenariosWithRemovedFeaturesAreRefused(t *testing.T) {
	for name, fields := range map[string][]string{
		"a42925a3/scenario-removed.yaml": {
			"bursts.exponential", "sessions.duration", "sizes.lognormal", "topic.producer", "consumers.resequencer", "victims",
			"changes[0].assignor", "sticky.until",
		},
		"a42925a3/scenario-removed-replay.yaml": {"replay.repeat"},
	} {
		code, _, stderr := runFrozen(t, "simulate", frozenDir+name)
		assert.Assert(t, code != exitOK, stderr)
		for _, field := range fields {
			assert.Check(t, regexp.MustCompile(regexp.QuoteMeta(field)+`: .* belongs to an earlier version; \w`).MatchString(stderr), field)
		}
	}
}
