package ingest

import (
	"io"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
)

func TestDamagedSparkSummary(t *testing.T) {
	file, err := Open("testdata/spark-sampled.json.gz", nil)
	assert.NilError(t, err)
	defer file.Close()
	data, err := io.ReadAll(file)
	assert.NilError(t, err)
	text := string(data)
	keys, _, err := loadKeys(strings.NewReader(text), "summary", Options{})
	assert.NilError(t, err)
	assert.Equal(t, keys.Distinct(), 1504)
	damaged := []string{text[:30], text[:len(text)/2], text[:len(text)-1], text + text}
	for _, member := range []string{`"records":`, `"extraRecords":`, `"partition":`, `"second":`} {
		damaged = append(damaged, strings.Replace(text, member, member+"-1", 1))
	}
	for _, text := range damaged {
		_, _, err := loadKeys(strings.NewReader(text), "summary", Options{SkipBad: 1})
		assert.ErrorContains(t, err, "truncated or damaged")
	}
}
