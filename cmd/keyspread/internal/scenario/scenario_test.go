package scenario_test

import (
	"encoding/json"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/google/go-cmp/cmp"
	validator "github.com/santhosh-tekuri/jsonschema/v6"
	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

// blackFriday is a typical scenario that the tests modify.
const blackFriday = `name: black-friday
seed: 42
workload:
  duration: 10m
  rate: 50000/s
  arrivals: poisson            # constant | poisson | bursts | diurnal
  users:   {count: 1000000, distribution: "zipf:1.05"}
  tenants: {count: 200, distribution: "zipf:1.2"}
  hot: [{key: user-8831, rate: 5000/s, from: 1m, to: 4m}]
  producers: 5                 # each producer keeps its own load counters
topic: {partitions: [12], client: java}
consumers: {count: 12, assignor: cooperative-sticky, service: {rate: 6000/s, distribution: exponential}}
strategies:
  - key-hash
  - salted: {above: 500/s, salts: 8}
  - isolated: {top: 3, partitions: 4}
  - two-choices
changes: [{at: 5m, partitions: 24}]        # a partition count can only grow
assert: ["salted: imbalance <= 1.5", "key-hash: reorderedShare <= 0.001"]   # without a strategy name: every row
`

func read(t testing.TB, text string, set ...string) *scenario.Scenario {
	t.Helper()
	s, err := scenario.Read(strings.NewReader(text), "t.yaml", scenario.Options{Set: set})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestRead(t *testing.T) {
	s := read(t, blackFriday)
	if s.Workload.Rate != 50000 || s.Workload.Hot[0].From.String() != "1m" ||
		s.Consumers.Service.Rate.PerSecond != 6000 || len(s.Strategies) != 4 ||
		s.Strategies[1].Label() != "salted(above=500/s, salts=8)" ||
		s.Strategies[2].Label() != "isolated(top=3, partitions=4)" || s.Changes[0].Partitions != 24 {
		t.Errorf("%+v", s)
	}
}

// Each error must point to the invalid value. The wording is in a golden file.
func TestScenarioErrors(t *testing.T) {
	schema := compiled(t)
	// The editor schema cannot detect these errors.
	notInSchema := []string{
		"1e10/s", "11m", "to: 40m", "warmup: 10m", "keys.csv", "min: 5B, max: 2B", "keyEncoding: utf9",
		"partitions: 6", "at: 15m", "6MB/s", "quantiles: {0.5: 1ms}", "consumer: 40",
		"partitions: 12}", "- key-hash", "salty:", "at: 10m", "2000000", "usr-", "User8831", "[1]", "[12, 30]",
		"{at: 5m, consumers: 24}", "consumers: 12}", "migrations: [new-topic]",
		"zipf:0", "zopf", "key: session", "key: group", "101 %", "above: 0.01", "<=", "imbalance", "replay",
		"name: ' '", "model: fifo", "distribution: constant", "consumer: 4}", "speed: 0.5", "top: 3", "quantiles: {1",
		"over: reject",
	}
	var messages []string
	for _, row := range []struct{ old, new, at, field string }{
		{"rate: 50000/s", "rate: 0/s", `0/s`, "workload.rate"},
		{"rate: 50000/s", "rate: 5/x", `5/x`, "workload.rate"},
		{"rate: 50000/s", "rate: 20MB/s", `20MB`, "workload.rate"},
		{"rate: 50000/s", "rate: 1e10/s", `1e10`, "workload.rate"},
		{"duration: 10m", "duration: 10", `10`, "workload.duration"},
		{"duration: 10m", "duraton: 10m", `duraton`, "workload"},
		{"zipf:1.05", "zipf:0", `"zipf:0`, "workload.users.distribution"},
		{"zipf:1.05", "zopf:1", `"zopf`, "workload.users.distribution"},
		{"count: 1000000", "count: 0", `0,`, "workload.users.count"},
		{"from: 1m, to: 4m", "from: 11m", `11m}`, "workload.hot[0].from"},
		{"from: 1m, to: 4m", "from: 1m, to: 40m", `40m}`, "workload.hot[0].to"},
		{"poisson ", "{bursts: {onShare: 20 %, period: 0s}} ", `0s}`, "workload.arrivals.bursts.period"},
		{"poisson ", "poison ", `poison`, "workload.arrivals"},
		{"producers: 5", "producers: -5", `-5`, "workload.producers"},
		{"producers: 5", "key: session", `workload:`, "workload.sessions"},
		{"producers: 5", "key: group", `workload:`, "workload.groups"},
		{"producers: 5", "nullShare: 1.5", `1.5`, "workload.nullShare"},
		{"producers: 5", "warmup: 10m", `10m`, "workload.warmup"},
		{"users:   {count: 1000000, distribution: \"zipf:1.05\"}", "profile: keys.csv", `keys.csv`, "workload.profile"},
		{"producers: 5", "sizes: {uniform: {min: 5B, max: 2B}}", `2B`, "workload.sizes.uniform.max"},
		{"producers: 5", "sizes: fixed", `fixed`, "workload.sizes"},
		{"producers: 5", "sizes: {fixed: many}", `many`, "workload.sizes.fixed"},
		{"client: java", "client: jova", `jova`, "topic.client"},
		{"client: java", "keyEncoding: utf9", `utf9`, "topic.keyEncoding"},
		{"partitions: [12],", "partitions: [12, 0],", `0],`, "topic.partitions[1]"},
		{"partitions: [12],", "partitions: [],", `partitions`, "topic.partitions"},
		{"partitions: [12],", "partitions: [1],", `4}`, "strategies[2].isolated.partitions"},
		{"partitions: [12],", "partitions: [12, 30],", `24}`, "changes[0].partitions"},
		{"partitions: [12],", "partitions: [12, 12],", `12],`, "topic.partitions[1]"},
		{"partitions: 24", "partitions: 6", `6}`, "changes[0].partitions"},
		{"at: 5m", "at: 15m", `15m`, "changes[0].at"},
		{"rate: 6000/s", "rate: 0/s", `0/s`, "consumers.service.rate"},
		{"rate: 6000/s", "rate: 6MB/s", `6MB`, "consumers.service.rate"},
		{"rate: 6000/s, distribution: exponential", "quantiles: {0.5: 1ms}", `quantiles`, "consumers.service.quantiles"},
		{"rate: 6000/s, distribution: exponential", "distribution: constant", `consumers`, "consumers.service.rate"},
		{"count: 12,", "changes: [{at: 1m, consumer: 40, stop: true, until: 2m}],", `40`, "consumers.changes[0].consumer"},
		{"count: 12,", "count: 12, changes: [{at: 1m, consumer: 4}],", `at: 1m`, "consumers.changes[0]"},
		{"assignor: cooperative-sticky", "parallelPartitions: often", `often`, "consumers.parallelPartitions"},
		{"salts: 8", "salts: 0", `0}`, "strategies[1].salted.salts"},
		{"salts: 8", "salt: 8", `salt:`, "strategies[1].salted"},
		{"above: 500/s", "above: 0.01", `0.01`, "strategies[1].salted.above"},
		{"above: 500/s", "top: 3, above: 500/s", `salted`, "strategies[1].salted"},
		{"above: 500/s", "top: 3, detect: online", `online`, "strategies[1].salted.detect"},
		{"partitions: 4}", "partitions: 12}", `12}`, "strategies[2].isolated.partitions"},
		{"- two-choices", "- three-choices", `three`, "strategies[3]"},
		{"- two-choices", "- key-hash", `key-hash`, "strategies[3]"},
		{"imbalance <=", "imblance <=", `"salted`, "assert[0]"},
		{"salted: imbalance", "salty: imbalance", `"salty`, "assert[0]"},
		{"imbalance <= 1.5", "imbalance about 1.5", `"salted`, "assert[0]"},
		{"imbalance <= 1.5", "imbalance == 1.5", `"salted`, "assert[0]"},
		{"imbalance <= 1.5", "imbalance <= 2s", `"salted`, "assert[0]"},
		{"imbalance <= 1.5", "lagMax <= 500 %", `"salted`, "assert[0]"},
		{"imbalance <= 1.5", "lagMax <= 1s", `"salted`, "assert[0]"},
		{"imbalance <= 1.5", "p95 <= 1s", `"salted`, "assert[0]"},
		{"count: 12,", "count: 0,", `0,`, "consumers.count"},
		{"count: 12,", "count: -1,", `-1,`, "consumers.count"},
		{"count: 12,", "count: 12, changes: [{at: 10m, consumer: 4, stop: true, sessionTimeout: 1s}],",
			`10m`, "consumers.changes[0].at"},
		{"count: 12,", "count: 12, changes: [{at: 9m, consumer: 4, stop: true, until: 11m}],",
			`11m`, "consumers.changes[0].until"},
		{"count: 12,", "count: 12, changes: [{at: 9m, consumer: 4, speed: 0}],", `0}`, "consumers.changes[0].speed"},
		{"count: 12,", "count: 12, changes: [{at: 9m, consumer: 4, speed: 0 %}],", `0 %`, "consumers.changes[0].speed"},
		{"count: 12,", "count: 12, changes: [{at: 9m, consumer: 4, speed: 0.5, stop: true}],",
			`at`, "consumers.changes[0]"},
		{"count: 12,", "count: 12, changes: [{at: 9m, consumer: 4, speed: 0.5, sessionTimeout: 1s}],",
			`1s`, "consumers.changes[0].sessionTimeout"},
		{"rate: 6000/s", "rate: 6000/s, quantiles: {1: 1ms}", `quantiles`, "consumers.service.quantiles"},
		{"rate: 6000/s, distribution: exponential", "quantiles: {}", `{}`, "consumers.service.quantiles"},
		{"producers: 5", "producers: 0", `0`, "workload.producers"},
		{"producers: 5", "nullShare: 101 %", `101`, "workload.nullShare"},
		{"producers: 5", "warmup: 1", `1`, "workload.warmup"},
		{"producers: 5", "replay: {trace: example:flights}", `users`, "workload.users"},
		{"poisson ", "{bursts: {onShare: 0, period: 1s}} ", `0,`, "workload.arrivals.bursts.onShare"},
		{"poisson ", "{diurnal: {amplitude: 0 %}} ", `0 %`, "workload.arrivals.diurnal.amplitude"},
		{"count: 200,", "count: 2000000,", `2000000`, "workload.tenants.count"},
		{"key: user-8831", "key: usr-8831", `usr`, "workload.hot[0].key"},
		{"key: user-8831", "key: User8831", `User`, "workload.hot[0].key"},
		{"key: user-8831", "key: ''", `''`, "workload.hot[0].key"},
		{"from: 1m, to: 4m", "from: 1m, to: 0s", `0s`, "workload.hot[0].to"},
		{"salts: 8", "salts: 70000", `70000`, "strategies[1].salted.salts"},
		{"top: 3,", "top: 0,", `0,`, "strategies[2].isolated.top"},
		{"top: 3,", "keys: [user-1, usr-2],", `usr-2`, "strategies[2].isolated.keys[1]"},
		{"count: 12,", "count: 12, model: fifo, changes: [{at: 9m, consumer: 4, stop: true}],",
			`consumers`, "consumers.changes[0].until"},
		{"top: 3,", "keys: [],", `keys`, "strategies[2].isolated.keys"},
		{"top: 3,", "top: 2, consumers: 0,", `0,`, "strategies[2].isolated.consumers"},
		{"partitions: 24", "partitions: 20000", `20000`, "changes[0].partitions"},
		{"at: 5m", "at: 0s", `0s`, "changes[0].at"},
		{"partitions: 24}]", "partitions: 24}, {at: 5m, consumers: 24}]", `5m, consumers`, "changes[1].at"},
		{"partitions: 24}", "consumers: 12}", `12}`, "changes[0].consumers"},
		{"partitions: 24}", "consumers: 0}", `0}`, "changes[0].consumers"},
		{", partitions: 24}", "}", `at: 5m}`, "changes[0]"},
		{"producers: 5", "producers: 5\nmigrations: [at-one]", `at-one`, "migrations[0]"},
		{"changes: [{at: 5m, partitions: 24}]", "migrations: [new-topic]", `migrations`, "migrations"},
		{"- two-choices", "- quota: {rate: 5/s, at: consumers, over: reject}",
			`reject`, "strategies[3].quota.over"},
		{"name: black-friday", "name: ' '", `' '`, "name"},
		{"name: black-friday", "", ``, "name"},
		{"{key: user-8831, ", "{", `hot`, "workload.hot[0].key"},
	} {
		if strings.Count(blackFriday, row.old) < 1 {
			t.Fatalf("%q is not in the example", row.old)
		}
		text := strings.Replace(blackFriday, row.old, row.new, 1)
		_, err := scenario.Read(strings.NewReader(text), "t.yaml", scenario.Options{})
		invalid := (*config.Error)(nil)
		if !errors.As(err, &invalid) {
			t.Errorf("%s: %v", row.new, err)
			continue
		}
		messages = append(messages, strings.Split(invalid.Error(), "\n")[0])
		if invalid.Field != row.field {
			t.Errorf("%s: error in field %s, want %s", row.new, invalid.Field, row.field)
		}
		var written any
		if err := yaml.Unmarshal([]byte(text), &written); err != nil {
			t.Fatal(err)
		}
		asJSON, err := json.Marshal(written)
		if err != nil {
			t.Fatal(err)
		}
		hidden := row.new == "}" || slices.ContainsFunc(notInSchema, func(part string) bool { return strings.Contains(row.new, part) })
		if err := schema.Validate(tree(t, asJSON)); (err == nil) != hidden {
			t.Errorf("%s: schema validation returned %v for %s", row.new, err, row.field)
		}
		lines := strings.Split(text, "\n")
		line := lines[min(len(lines), invalid.Line)-1]
		at := strings.TrimSpace(line)
		if invalid.Column > 0 {
			at = line[invalid.Column-1:]
		}
		if !strings.HasPrefix(at, row.at) {
			t.Errorf("%s: %s:%d:%d is %s, want %s", row.new, invalid.Name, invalid.Line, invalid.Column, at, row.at)
		}
	}
	golden.Assert(t, strings.Join(messages, "\n")+"\n", t.Name()+".golden")
}

// Valid scenarios must satisfy the schema and survive a JSON round trip.
func TestEmbeddedScenariosAreValid(t *testing.T) {
	schema := compiled(t)
	texts := map[string]string{"black-friday": blackFriday, "x": everything}
	for _, name := range scenario.Examples() {
		content, _, err := scenario.OpenExample(name)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(content)
		if err != nil {
			t.Fatal(err)
		}
		texts[name] = string(text)
	}
	if len(texts) < 9 {
		t.Fatalf("only %d scenarios", len(texts))
	}
	for name, text := range texts {
		s := read(t, text)
		if name != "black-friday" && (s.Name != name || s.Question == "") {
			t.Errorf("%s has name %s and question %q", name, s.Name, s.Question)
		}
		resolved, err := json.Marshal(s)
		if err != nil {
			t.Fatal(err)
		}
		if err := schema.Validate(tree(t, resolved)); err != nil {
			t.Errorf("%s: %v", name, err)
		}
		again, err := json.Marshal(read(t, string(resolved)))
		if err != nil || string(again) != string(resolved) {
			t.Errorf("%s: %v, read again:\n%s", name, err, cmp.Diff(string(resolved), string(again)))
		}
	}
}

func compiled(t *testing.T) *validator.Schema {
	t.Helper()
	c := validator.NewCompiler()
	if err := c.AddResource("scenario.json", tree(t, scenario.Schema())); err != nil {
		t.Fatal(err)
	}
	s, err := c.Compile("scenario.json")
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func tree(t *testing.T, text []byte) any {
	t.Helper()
	v, err := validator.UnmarshalJSON(strings.NewReader(string(text)))
	if err != nil {
		t.Fatalf("%v in %s", err, text)
	}
	return v
}

// everything is a scenario with every kind of field.
const everything = `{"name": "x", "question": "?", "seed": 3, "workload": {"duration": "10s", "rate": "1e3/s",
"arrivals": {"bursts": {"onShare": 0.5, "period": "2s"}}, "users": {"count": 10, "distribution": "zipf:1"},
"tenants": {"count": 2}, "groups": {"count": 2, "name": "g"}, "key": "session", "order": "user", "sessions": {"records": 3},
"hot": [{"key": "user-1", "rate": "5/s", "from": "1s"}], "producers": 2, "sizes": {"uniform": {"min": "1B", "max": "2KiB"}}, "nullShare": "10 %", "warmup": "1s"},
"topic": {"partitions": [3, 4], "client": "java", "keyEncoding": "raw"},
"consumers": {"count": 3, "parallelPartitions": true, "assignor": "range", "service": {"rate": "2MB/s", "distribution": "exponential"},
"changes": [{"at": "1s", "consumer": 1, "speed": 0.5, "until": "2s"}, {"at": "3s", "consumer": 0, "stop": true, "sessionTimeout": "1s"}]},
"strategies": ["key-hash", {"salted": {"above": "1 %", "salts": 4, "choose": "round-robin", "chosen": true}}, {"isolated": {"keys": ["user-1/s0"], "partitions": 2, "topic": "hot"}}, "sticky",
{"overflow": {"keyRate": "30/s", "partitionRate": 0, "decay": "2s", "topic": "excess"}}],
"changes": [{"at": "5s", "partitions": 8}, {"at": "6s", "consumers": 5}], "migrations": ["at-once", "drain-first"], "noisyTenants": ["tenant-1"], "assert": ["imbalance <= 9"]}`

// No field name may be a YAML 1.1 boolean.
func TestFieldNames(t *testing.T) {
	for _, boolean := range []string{"y", "n", "yes", "no", "on", "off", "true", "false"} {
		if strings.Contains(strings.ToLower(string(scenario.Schema())), `"`+boolean+`":`) {
			t.Errorf("field name %s is a boolean in YAML 1.1", boolean)
		}
	}
}

// Independent errors must be reported together.
func TestIndependentErrors(t *testing.T) {
	text := strings.NewReplacer("duration: 10m", "duraton: 10m", "rate: 6000/s", "rate: fast", "salts: 8",
		"salts: 0", "partitions: [12],", "partitions: [0, 3],").Replace(blackFriday)
	_, err := scenario.Read(strings.NewReader(text), "t.yaml", scenario.Options{})
	var several config.Errors
	if !errors.As(err, &several) || len(several) != 4 {
		t.Fatalf("%v", err)
	}
	for i, want := range []string{`unknown field "duraton"`, `"fast" is not a rate`, "0 must be at least 1",
		"0 must be at least 1"} {
		if got := several[[]int{0, 2, 3, 1}[i]]; !strings.HasPrefix(got.Problem, want) {
			t.Errorf("%v, want %s", got, want)
		}
	}
	text = strings.NewReplacer("at: 5m", "at: 15m", "partitions: 4}", "partitions: 12}", "salted: imbalance",
		"salty: imbalance").Replace(blackFriday)
	if _, err = scenario.Read(strings.NewReader(text), "t.yaml", scenario.Options{}); !errors.As(err, &several) ||
		len(several) != 3 {
		t.Errorf("%v", err)
	}
}

// Assertions about excluded strategies are skipped with a note, but misspelled names are still
// errors.
func TestOnlySomeStrategies(t *testing.T) {
	o := scenario.Options{Strategies: []string{"key-hash"}}
	s, err := scenario.Read(strings.NewReader(blackFriday), "t.yaml", o)
	if err != nil {
		t.Fatal(err)
	}
	if f := s.Findings(); len(f) != 1 || f[0].Code != scenario.AssertionSkipped || !strings.HasPrefix(f[0].Description, "salted:") {
		t.Errorf("findings %v", f)
	}
	if _, err := scenario.Read(strings.NewReader(strings.Replace(blackFriday, "salted: imb", "salty: imb", 1)),
		"t.yaml", o); err == nil {
		t.Error("the unknown strategy salty was accepted")
	}
}
