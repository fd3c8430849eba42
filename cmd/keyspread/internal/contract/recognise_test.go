package contract_test

import (
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
)

// besideATopic checks a directory with one valid topic and another file, and says what becomes of that file.
func besideATopic(t *testing.T, name, text string, paths ...string) string {
	t.Chdir(t.TempDir())
	writeFile(t, "a.yaml", manifest("a", "partitions: 6"))
	writeFile(t, name, text)
	s := contract.Sources{Paths: append(paths, "."), ReadFile: readSource}
	changes, err := s.Changes(t.Context())
	if err != nil {
		assert.ErrorContains(t, err, name)
		return "error"
	}
	for _, c := range changes {
		if finding.Has(c.Check(nil, contract.Options{}).Findings, contract.UnreadableFile) {
			return "warning"
		}
	}
	assert.Equal(t, len(changes), 1)
	return "skipped"
}

func TestOtherFilesInADirectory(t *testing.T) {
	for want, texts := range map[string][]string{
		"skipped": {
			"meta:\n  replicas: 3\nimage: db\n",
			"meta: {name: shop}\nspec: {replicas: 3}\n",
			"topic: orders\nimage: db\nstrategy: rolling\n",
			"topics:\n  - orders\nclients:\n  - shop\n",
			"name: peak\ntopic: {partitions: 12, client: java}\nworkload: {rate: 1/s}\n",
			"# kind: KafkaTopic\nimage: &image db\n",
			"wait:\n  - kind: KafkaTopic\n",
			"{{- if .Values.on }}\nkind: ConfigMap\ndata:\n  topic: {{ .Values.topic }}\n{{- end }}\n",
			"- hosts: all\n  tasks: []\n",
		},
		"warning": {
			"topic: orders\npartitions: 6\nimage: db\n",
			"topic: orders\n",
			"{{- range .Values.topics }}\n" + strings.Replace(kafkaTopic, "12", "{{ .n }}", 1) + "{{- end }}\n",
			"extraObjects:\n  - apiVersion: kafka.strimzi.io/v1\n    kind: KafkaTopic\n",
			strings.Replace(topicctl, "meta:", "metadata:", 1),
		},
		"error": {
			"topic: b\npartitions: 6\n",
			"topci: b\nclient: java\npartitions: 6\n",
			"  topic: b\n  client: jvaa\n  partitions: 6\n  owner: me\n",
			"\ufefftopic: b\r\nmaxImbalance: 2\r\nowner: me\r\n",
			"- topic: b\n  client: java\n  partitions: 6\n",
			`{"client": "java", "topic": "b", "partitions": 0}`,
			"topic: b\nacknowledged: {from: 1}\n",
			kafkaTopic + "  [\n",
			"meta: {name: b}\nspec: {partitons: 6}\n",
			strings.Replace(kafkaTopic, "KafkaTopic", "Kafkatopic", 1),
			strings.Replace(kafkaTopic, "kind:", "knd:", 1),
			strings.Replace(kafkaTopic, "apiVersion:", "version:", 1),
			strings.Replace(topicctl, "name:", "nam:", 1),
			strings.Replace(topicctl, "partitions: 9", "partitions: nine", 1),
		},
	} {
		for _, text := range texts {
			assert.Check(t, besideATopic(t, "b.yaml", text) == want, "want %s:\n%s", want, text)
		}
	}
	assert.Equal(t, besideATopic(t, "values.yaml", "topic: b\npartitions: 6\n"), "warning")
	assert.Equal(t, besideATopic(t, "values.yaml", "meta:\n  replicas: 3\n", "values.yaml"), "error")
}
