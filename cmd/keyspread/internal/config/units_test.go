package config

import (
	"encoding/json"
	"testing"

	"gotest.tools/v3/assert"
)

func TestUnitsInJSON(t *testing.T) {
	var got struct {
		Size Size
		Rate RecordRate
	}
	assert.NilError(t, json.Unmarshal([]byte(`{"Size": "2.5GiB", "Rate": "7200/h"}`), &got))
	written, err := json.Marshal(got)
	assert.NilError(t, err)
	assert.Equal(t, string(written), `{"Size":"2560MiB","Rate":"2/s"}`)
	assert.ErrorContains(t, json.Unmarshal([]byte(`{"Size": "512"}`), &got), "has no unit")
	assert.ErrorContains(t, json.Unmarshal([]byte(`{"Rate": "20MB/s"}`), &got), "not a record rate")
}
