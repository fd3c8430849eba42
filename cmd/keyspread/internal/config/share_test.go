package config

import (
	"encoding/json"
	"fmt"
	"testing"

	"gotest.tools/v3/assert"
)

func TestSharesInJSON(t *testing.T) {
	var got struct {
		Shares  []Share
		Factors []Factor
	}
	assert.NilError(t, json.Unmarshal([]byte(`{"shares": ["80%", 1e-5], "factors": ["150%", 2]}`), &got))
	assert.Equal(t, fmt.Sprint(got.Shares, got.Factors), "[0.8 0.00001] [1.5 2]")
	assert.ErrorContains(t, json.Unmarshal([]byte(`{"shares": ["150%"]}`), &got), "not a share")
}
