package config_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

type patchedGroup struct {
	Count   int `json:"count,omitempty"`
	Threads int `json:"threads,omitempty"`
}

type patched struct {
	Name   string         `json:"name"`
	Main   patchedGroup   `json:"main"`
	Others []patchedGroup `json:"others,omitempty"`
}

func TestPatchChangesOnlyWhatItNames(t *testing.T) {
	others := []patchedGroup{{1, 2}, {3, 4}}
	for edit, want := range map[string]patched{
		"main.count=9":        {"a", patchedGroup{9, 8}, others},
		"main={count: 9}":     {"a", patchedGroup{9, 0}, others},
		"others[1].threads=9": {"a", patchedGroup{4, 8}, []patchedGroup{{1, 2}, {3, 9}}},
		"others[2].count=9":   {"a", patchedGroup{4, 8}, []patchedGroup{{1, 2}, {3, 4}, {9, 0}}},
	} {
		got := patched{"a", patchedGroup{4, 8}, others}
		_, err := config.Patch(&got, "test", config.Overrides([]string{edit}))
		assert.NilError(t, err, edit)
		assert.DeepEqual(t, got, want)
		assert.DeepEqual(t, others, []patchedGroup{{1, 2}, {3, 4}}) // The copies of a sweep share this list.
	}
}

func TestPatchNamesAMistake(t *testing.T) {
	for edit, want := range map[string]string{"main.cuont=9": "count", "main.count=many": "many", "others[1].count=9": "length 0"} {
		_, err := config.Patch(new(patched), "test", config.Overrides([]string{edit}))
		assert.ErrorContains(t, err, want, edit)
	}
}
