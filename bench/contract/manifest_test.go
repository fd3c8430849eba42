package contract_test

import (
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/contract"
)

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
