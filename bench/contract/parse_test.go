package contract_test

import (
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/contract"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// everyField is a contract that states all there is.
const everyField = `# of the orders team
topic: orders
client: kafka-streams   # an alias of java
partitions: 12
keyEncoding: avro:42
maxImbalance: 1.5
maxKeyShare: 33.3 %
minDistinctKeys: 1000
allowedGrowth: [24, 48]
allowedClients:
  - franz-go
  - kafkajs
`

func parse(t testing.TB, text string) []*contract.Contract {
	t.Helper()
	contracts, err := contract.Parse(strings.NewReader(text), "orders.yaml")
	if err != nil {
		t.Fatal(err)
	}
	return contracts
}

func TestParse(t *testing.T) {
	contracts := parse(t, everyField)
	if len(contracts) != 1 {
		t.Fatalf("%d contracts", len(contracts))
	}
	c := contracts[0]
	if c.Topic != "orders" || c.Client.Name != "java" || c.Partitions != 12 || c.KeyEncoding.String() != "avro:42" ||
		c.MaxImbalance != 1.5 || c.MaxKeyShare != 0.333 || c.MinDistinctKeys != 1000 ||
		len(c.AllowedGrowth) != 2 || c.AllowedGrowth[1] != 48 || len(c.AllowedClients) != 2 || c.AllowedClients[1].Name != "kafkajs" {
		t.Errorf("parsed as %+v", c)
	}
	if c.Name != "orders.yaml" || c.Line != 2 || c.LineOf("maxKeyShare") != 7 || c.LineOf("allowedClients") != 10 {
		t.Errorf("lines %d, %d, %d of %s", c.Line, c.LineOf("maxKeyShare"), c.LineOf("allowedClients"), c.Name)
	}

	lower := parse(t, "{topic: 2024, client: java, partitions: 1}")[0]
	if lower.Topic != "2024" || lower.KeyEncoding != partition.Raw || lower.AllowedGrowth != nil || lower.AllowedClients != nil ||
		lower.MaxImbalance != 0 || lower.MaxKeyShare != 0 || lower.MinDistinctKeys != 0 || lower.LineOf("maxImbalance") != 1 {
		t.Errorf("parsed as %+v", lower)
	}
	for text, want := range map[string]units.Share{
		"0.2": 0.2, "20 %": 0.2, "20%": 0.2, `"20 %"`: 0.2, "1": 1, "100 %": 1, "0.1 %": 0.001, "33.3 %": 0.333, "1.0": 1,
	} {
		if got := parse(t, "{topic: t, client: java, partitions: 1, maxKeyShare: "+text+"}")[0].MaxKeyShare; got != want {
			t.Errorf("maxKeyShare: %s is %v, want %v", text, got, want)
		}
	}
	if windows := parse(t, "\ufeff"+strings.ReplaceAll(everyField, "\n", "\r\n"))[0]; windows.MaxKeyShare != 0.333 || windows.AllowedClients[1].Name != "kafkajs" {
		t.Errorf("parsed as %+v", windows)
	}
	none := parse(t, "{topic: t, client: java, partitions: 1, allowedGrowth: [], allowedClients: []}")[0]
	if none.AllowedGrowth == nil || none.AllowedClients == nil {
		t.Error("an empty list is not stated")
	}
}

// TestParseDocuments has several contracts in one file, beside documents that hold
// nothing.
func TestParseDocuments(t *testing.T) {
	contracts := parse(t, "---\n# nothing here\n---\n\n---\ntopic: a\nclient: java\npartitions: 1\n...\n---\n---\n\ntopic: b # last\nclient: sarama\npartitions: 2\n---\n")
	if len(contracts) != 2 || contracts[0].Topic != "a" || contracts[1].Topic != "b" || contracts[1].Line != 13 || contracts[1].LineOf("partitions") != 15 {
		t.Errorf("parsed as %+v", contracts)
	}
}

// TestParseErrors asserts that every mistake is told with its place and what to
// write instead.
func TestParseErrors(t *testing.T) {
	const start = "topic: t\nclient: java\npartitions: 12\n"
	for text, want := range map[string]string{
		"":                 "orders.yaml: no contract in it; write at least topic, client and partitions",
		"# nothing\n":      "no contract in it",
		"topic: t\n":       "orders.yaml:1: client is missing; a contract states topic, client and partitions",
		"key,count\na,1\n": "orders.yaml:1:1: not a contract; write fields, such as topic: orders; the contract is named before",
		"- topic: t\n":     "not a contract; write several contracts as documents, with --- on a line between them",
		"topic: [\n":       "not YAML: ",
		"%YAML 1.2\n---\n": "not YAML: unexpected directive",

		start + "maxImbalence: 1.5\n":                        `orders.yaml:4:1: unknown field "maxImbalence"; did you mean maxImbalance?`,
		start + "max-key-share: 1\n":                         "did you mean maxKeyShare?",
		start + "AllowedClients: []\n":                       "did you mean allowedClients?",
		start + "retention: 7d\n":                            `unknown field "retention"; there are topic, client, partitions, keyEncoding, by, maxImbalance, maxKeyShare, minDistinctKeys, allowedGrowth, allowedClients, maxReorderedShare, scenario, strategy, coPartitionedWith, deadLetterOf, workers, offsetAsVersion, acknowledged`,
		start + "partitions: 24\n":                           "orders.yaml:4:1: partitions: given on line 3 already",
		start + "maxImbalance:\n":                            "orders.yaml:4:1: maxImbalance: has no value",
		start + "maxImbalance: 0.9\n":                        "orders.yaml:4:15: maxImbalance: 0.9 is below 1; write 1 or more, as in 1.5",
		start + "maxImbalance: high\n":                       `maxImbalance: "high" is not a number in plain digits`,
		start + "maxImbalance: \"1.5\"\n":                    "is not a number in plain digits",
		start + "maxImbalance: .inf\n":                       ".inf is not a number",
		start + "maxImbalance: .nan\n":                       ".nan is not a number",
		start + "maxImbalance: true\n":                       "true is not a number",
		start + "maxImbalance: [1.5]\n":                      "a list is not a number",
		start + "maxImbalance: !!float 2\n":                  "a YAML tag, which is not read; write the value itself",
		start + "maxImbalance: &a 1.5\n":                     "a YAML anchor, which is not read; write the value itself",
		start + "maxKeyShare: 20\n":                          "orders.yaml:4:14: maxKeyShare: 20 is above 1; write 20 %, if that is meant",
		start + "maxKeyShare: 0\n":                           "0 is out of range; write a share above 0, up to 1 or 100 %, as in 0.2 or 20 %",
		start + "maxKeyShare: 120 %\n":                       `"120 %" is above 1`,
		start + "maxKeyShare: -1 %\n":                        "is out of range",
		start + "maxKeyShare: \" %\"\n":                      "is not a share",
		start + "maxKeyShare: half\n":                        `"half" is not a share`,
		start + "minDistinctKeys: 0\n":                       "minDistinctKeys: 0 is below 1; write a whole number from 1 to 2147483647",
		start + "minDistinctKeys: 1e3\n":                     "is not a whole number in plain digits",
		start + "minDistinctKeys: 10.0\n":                    "10.0 is not a whole number in plain digits; write 10",
		start + "minDistinctKeys: '100'\n":                   `"100" is not a whole number in plain digits; write 100, without quotes`,
		start + "minDistinctKeys: 012\n":                     "012 is not a whole number in plain digits",
		start + "minDistinctKeys: 0x10\n":                    "0x10 is not a whole number in plain digits",
		start + "allowedGrowth: 24\n":                        "orders.yaml:4:16: allowedGrowth: 24 is not a list; write a list, as in [24, 48]",
		start + "allowedGrowth: [24, 24]\n":                  "orders.yaml:4:21: allowedGrowth: 24 is listed twice",
		start + "allowedGrowth: [1000001]\n":                 "1000001 is above 1000000",
		start + "allowedClients: java\n":                     `"java" is not a list; write a list, as in [java, franz-go]`,
		start + "allowedClients: [jva]\n":                    `orders.yaml:4:18: allowedClients: unknown client "jva": did you mean java`,
		start + "allowedClients: [7]\n":                      "7 is not the name of a client",
		start + "allowedClients:\n- java\n- kafka-streams\n": `"kafka-streams" is listed twice`,
		start + "keyEncoding: utf8\n":                        `keyEncoding: unknown key encoding "utf8": want one of raw`,
		start + "keyEncoding: 7\n":                           "7 is not a key encoding",
		start + "---\n" + start:                              `orders.yaml:5: topic: "t" has a contract on line 1 already`,
		"topic: ''\n":                                        `"" is not the name of a topic`,
		"topic: [t]\n":                                       "a list is not the name of a topic",
		"topic: t\nclient: Java\n":                           `client: unknown client "Java": names are lower case, want "java"`,
		"topic: t\nclient: java\npartitions: 0":              "partitions: 0 is below 1; write a whole number from 1 to 1000000",
	} {
		_, err := contract.Parse(strings.NewReader(text), "orders.yaml")
		problem := (*config.Error)(nil)
		if !errors.As(err, &problem) {
			t.Errorf("%q: %v, which is no ContractError", text, err)
			continue
		}
		if first, _, _ := strings.Cut(err.Error(), "\n"); !strings.Contains(first, want) {
			t.Errorf("%q:\n%s\ndoes not say\n%s", text, first, want)
		}
	}

	_, err := contract.Parse(strings.NewReader(start+"maxImbalance: 0.9\nmaxKeyShare: 1\n"), "orders.yaml")
	want := "orders.yaml:4:15: maxImbalance: 0.9 is below 1; write 1 or more, as in 1.5: the heaviest partition's load / the mean load\n" +
		"    2 | client: java\n" +
		"    3 | partitions: 12\n" +
		">   4 | maxImbalance: 0.9\n" +
		"                      ^\n" +
		"    5 | maxKeyShare: 1"
	if err == nil || err.Error() != want {
		t.Errorf("error:\n%v\nwant:\n%s", err, want)
	}
	if _, err := contract.Parse(strings.NewReader(strings.Repeat("#", 1<<20+1)), "orders.yaml"); err == nil || !strings.Contains(err.Error(), "larger than 1 MiB") {
		t.Errorf("a large file: %v", err)
	}
	if _, err := contract.Parse(brokenReader{}, "orders.yaml"); !errors.Is(err, errBroken) {
		t.Errorf("a broken reader: %v", err)
	}
}

var errBroken = errors.New("broken")

type brokenReader struct{}

func (brokenReader) Read([]byte) (int, error) { return 0, errBroken }

// forOthers reports whether a contract is in a file that another tool reads, too.
func forOthers(contracts []*contract.Contract) bool {
	return slices.ContainsFunc(contracts, func(c *contract.Contract) bool { return c.ClientAssumed || c.Placement != nil })
}

// FuzzParse asserts that a file never panics, that what was accepted is in its
// range, and that messages can be shown.
func FuzzParse(f *testing.F) {
	f.Add(everyField)
	f.Add("topic: a\nclient: java\npartitions: 1\n---\ntopic: b\nclient: java\npartitions: 1\n")
	f.Add("{topic: t, client: java, partitions: 1, maxKeyShare: 20 %}")
	f.Add("topic: &t !!str |\n  x\nclient: *t\n<<: *t\n")
	f.Add("key,count\na,1\n")
	f.Add(everyRule)
	f.Add(kafkaTopic)
	f.Add(topicctl)
	f.Add(`{"schema": "keyspread/plan/v1", "client": "java", "partitions": 2, "salted": [{"key": "a", "salts": 2}], "contract": {"topic": "t", "client": "java", "partitions": 2}}`)
	f.Add("- topic: [\x1b]\n\t: \xff")
	f.Fuzz(func(t *testing.T, text string) {
		contracts, err := contract.Parse(strings.NewReader(text), "fuzz.yaml")
		if err != nil {
			if problem := (*config.Error)(nil); !errors.As(err, &problem) || contracts != nil {
				t.Fatalf("%v, %v", contracts, err)
			}
			if message := err.Error(); !utf8.ValidString(message) || strings.ContainsAny(message, "\x1b\r\x00") {
				t.Errorf("message %q", message)
			}
			return
		}
		// What the YAML parser drops in silence would be a limit that nobody checks. Of a
		// file for another tool only two fields are read.
		if _, err := contract.Parse(strings.NewReader(text+"\nunknown: 1\n"), "fuzz.yaml"); err == nil && !forOthers(contracts) {
			t.Error("a line behind it was dropped")
		}
		for _, c := range contracts {
			if c.Topic == "" || c.Client == nil || c.Partitions < 1 || c.Partitions > contract.MaxPartitions || c.Line < 1 ||
				c.MaxImbalance != 0 && !(c.MaxImbalance >= 1) || !(c.MaxKeyShare >= 0 && c.MaxKeyShare <= 1) || c.MinDistinctKeys < 0 {
				t.Errorf("accepted %+v", c)
			}
		}
	})
}

const kafkaTopic = `apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata:
  name: orders
  labels:
    strimzi.io/cluster: my-cluster
spec:
  partitions: 12
  replicas: 3
  config:
    retention.ms: 7200000
`

const topicctl = `meta:
  name: payments
  cluster: my-cluster
  environment: stage
  region: us-west-2
  description: |
    What customers paid.
spec:
  partitions: 9
  replicationFactor: 3
  placement:
    strategy: in-zone
`

// TestManifests reads topics as other tools declare them, beside other resources.
func TestManifests(t *testing.T) {
	for _, row := range []struct {
		text, topic      string
		partitions, line int
	}{
		{kafkaTopic, "orders", 12, 8},
		{strings.Replace(kafkaTopic, "  partitions", "  topicName: Orders_v2\n  partitions", 1), "Orders_v2", 12, 9},
		{topicctl, "payments", 9, 9},
		{"apiVersion: v1\nkind: ConfigMap\ndata: {partitions: many}\n---\n" + kafkaTopic, "orders", 12, 12},
	} {
		list := parse(t, row.text)
		c := list[0]
		if len(list) != 1 || c.Topic != row.topic || c.Partitions != row.partitions || c.LineOf("partitions") != row.line || !c.ClientAssumed || c.Client.Name != contract.AssumedClient {
			t.Errorf("%s\nread as %+v", row.text, c)
		}
	}
	for text, want := range map[string]string{
		strings.Replace(kafkaTopic, "partitions: 12", "partitions: 0", 1):        "orders.yaml:8:15: spec.partitions: 0 is below 1",
		strings.Replace(kafkaTopic, "  partitions: 12\n", "", 1):                 "orders.yaml:7: spec.partitions: is missing: the broker's default decides",
		strings.Replace(kafkaTopic, "  name: orders\n", "", 1):                   "metadata.name: is missing",
		strings.Replace(topicctl, "partitions: 9", "partitions: '9'", 1):         `spec.partitions: "9" is not a whole number in plain digits; write 9, without quotes`,
		"apiVersion: v1\nkind: ConfigMap\n":                                      "no contract in it",
		kafkaTopic + "---\n" + kafkaTopic:                                        `"orders" has a contract on line 1 already`,
		`{"schema": "keyspread/plan/v1", "plans": []}`:                           "contract: the plan has none, since none of its plans is feasible",
		`{"schema": "keyspread/plan/v1", "contract": {"topic": "t", "typo": 1}}`: `unknown field "typo"`,
	} {
		if _, err := contract.Parse(strings.NewReader(text), "orders.yaml"); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\n%v\ndoes not say\n%s", text, err, want)
		}
	}
}

// planFile is what keyspread plan writes, with a placement of hot keys.
const planFile = `{
  "schema": "keyspread/plan/v1",
  "client": "java",
  "keyEncoding": "raw",
  "partitions": 4,
  %s
  "topic": "orders",
  "input": "orders.csv",
  "plans": [{"partitions": 4, "strategy": "salted", "withinCapacity": 1, "withinCapacityInterval": [0.99, 1], "because": ["1e-05 \u2264 1"]}],
  "contract": {
    "topic": "orders",
    "client": "java",
    "partitions": 4,
    "keyEncoding": "raw",
    "maxImbalance": 1.2000000000000002,
    "maxKeyShare": 0.8,
    "minDistinctKeys": 40
  },
  "notes": []
}
`

// TestPlanFile asserts that a plan is held to its limits with hot keys placed as it
// says.
func TestPlanFile(t *testing.T) {
	keys := numbered(t, 4000)
	if _, err := keys.Add([]byte("hot"), 8000, 0, 0); err != nil {
		t.Fatal(err)
	}
	for routing, want := range map[string]float64{
		"": 0.75 * 4, // a quarter of the users beside the hot key
		`"salted": [{"key": "hot", "salts": 4, "place": "placed"}],`: 1,
		`"salted": [{"key": "hot", "salts": 2, "place": "placed"}],`: 5. / 12 * 4,
		`"isolated": {"keys": [{"key": "hot"}], "partitions": 1},`:   8. / 12 * 4,
	} {
		c := parse(t, fmt.Sprintf(planFile, routing))[0]
		if c.Topic != "orders" || c.MinDistinctKeys != 40 || c.LineOf("maxImbalance") == 0 || (c.Placement == nil) != (routing == "") {
			t.Fatalf("read as %+v", c)
		}
		v := c.Check(keys, contract.Options{})
		r := result(t, v, contract.RuleMaxImbalance)
		if math.Abs(*r.Observed-want) > 0.1 || r.Passed != (want < 1.2) {
			t.Errorf("%s: %+v, observed %v, want %v", routing, r, *r.Observed, want)
		}
		if placed := strings.HasSuffix(r.Message, "with hot keys placed as the plan says"); placed != (routing != "") {
			t.Errorf("%s: %s", routing, r.Message)
		}
	}

	few, text := new(partition.KeyTable), strings.Replace(strings.ReplaceAll(planFile, `"partitions": 4`, `"partitions": 3`), "1.2000000000000002", "1.2", 1)
	for key, records := range map[string]int64{"a": 40, "b": 30, "c": 30} {
		if _, err := few.Add([]byte(key), records, 0, 0); err != nil {
			t.Fatal(err)
		}
	}
	alone := fmt.Sprintf(text, `"isolated": {"keys": [{"key": "a"}, {"key": "b"}], "partitions": 2, "place": "turn"},`)
	if r := result(t, parse(t, alone)[0].Check(few, contract.Options{}), contract.RuleMaxImbalance); !r.Passed || *r.Observed != 1.2 {
		t.Errorf("40 of 100 records on one of 3 partitions, limit 1.2: %+v, observed %v", r, *r.Observed)
	}

	chosen := parse(t, fmt.Sprintf(planFile, `"twoChoices": {"seed": 1},`))[0].Check(keys, contract.Options{})
	if r := result(t, chosen, contract.RuleMaxImbalance); r.Passed || len(chosen.Warnings) != 1 || !strings.Contains(chosen.Warnings[0], "judged without it: with two choices") {
		t.Errorf("%+v, %q", r, chosen.Warnings)
	}
	redacted := strings.Replace(fmt.Sprintf(planFile, ""), "\n  \"partitions\": 4,", "", 1)
	if v := parse(t, redacted)[0].Check(keys, contract.Options{}); v.Passed || len(v.Warnings) != 1 || !strings.Contains(v.Warnings[0], "does not name its hot keys") {
		t.Errorf("a redacted plan: %q", v.Warnings)
	}
	if _, err := contract.Parse(strings.NewReader(strings.Replace(redacted, "plan/v1", "plan/v2", 1)), "plan.json"); err == nil || !strings.Contains(err.Error(), `"keyspread/plan/v2" is neither a contract nor a plan that this keyspread reads; give`) {
		t.Errorf("a plan of another version: %v", err)
	}
	if _, err := contract.Parse(strings.NewReader(fmt.Sprintf(planFile, `"salted": [{"key": "hot", "salts": 0}],`)), "plan.json"); err == nil || !strings.Contains(err.Error(), "0 salts: want 1 to 65536; make it again") {
		t.Errorf("a wrong placement: %v", err)
	}
}
