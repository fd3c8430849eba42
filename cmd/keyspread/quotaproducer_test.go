package main

import (
	"path/filepath"
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition/deploy/examples/producer"
)

// A producer ignores unknown fields at the top of a saved plan, so the rest of the file must give a misspelling away.
func TestProducerRefusesAMisspeltSavedPlan(t *testing.T) {
	for _, choice := range []string{"quota", "per-tenant"} {
		dir := t.TempDir()
		quickShell(t, dir, "keyspread plan example:npm -p 12 --rate 20k/s --consumer-rate 2500/s --topic npm -o plan.json --choice "+choice)
		path := filepath.Join(dir, "plan.json")
		p, err := producer.New(path, "npm", 1, time.Minute)
		assert.NilError(t, err)
		assert.NilError(t, p.Close(t.Context()))

		saved := readText(t, path)
		for _, field := range []string{"tenants", "otherTenants", "quotaBy"} {
			const topLevel = "\n  \""
			writeFile(t, path, strings.Replace(saved, topLevel+field, topLevel+"x"+field, 1))
			_, err := producer.New(path, "npm", 1, time.Minute)
			assert.ErrorContains(t, err, field, choice)
		}
	}
}
