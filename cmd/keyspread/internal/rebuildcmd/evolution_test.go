package rebuildcmd

import (
	"maps"
	"slices"
	"testing"

	"gotest.tools/v3/assert"
)

// The comparison states what a schema change costs on each side. These small models check it.

type record map[string]any

// A schema maps each field to its default, or to nil if it has none.
type schema map[string]any

func (s schema) reads(written map[string]any) bool {
	for field, value := range s {
		if _, present := written[field]; !present && value == nil {
			return false
		}
	}
	return true
}

// A replay reads events of every version, so compatibility with only the previous version is not enough without upcasters.
func TestUpcasting(t *testing.T) {
	versions := []schema{{"id": nil}, {"id": nil, "amount": 0}, {"id": nil, "amount": nil}}
	latest := versions[2]
	assert.Assert(t, latest.reads(versions[1]), "BACKWARD accepts version 3")
	assert.Assert(t, !latest.reads(versions[0]), "BACKWARD_TRANSITIVE rejects it")

	// replay reads 500, 300 and 200 events of the three versions. upcasters[v] converts version v+1.
	replay := func(upcasters ...func(record)) (steps, unreadable int) {
		for version, events := range []int{500, 300, 200} {
			for range events {
				e := record{}
				for field := range versions[version] {
					e[field] = 1
				}
				for v := version; v < len(upcasters) && upcasters[v] != nil; v++ {
					upcasters[v](e)
					steps++
				}
				if !latest.reads(e) {
					unreadable++
				}
			}
		}
		return steps, unreadable
	}
	addAmount := func(e record) { e["amount"] = versions[1]["amount"] }
	keep := func(record) {}
	steps, unreadable := replay(addAmount, keep)
	assert.Equal(t, [2]int{steps, unreadable}, [2]int{1300, 0})
	_, unreadable = replay(nil, keep)
	assert.Equal(t, unreadable, 500)
}

// Consumers of CDC map columns by name and type, so only a nullable addition is safe.
func TestSchemaChangesBreakCDC(t *testing.T) {
	mapsRow := func(row record) bool {
		_, hasBalance := row["balance"].(int)
		_, hasAddress := row["address"].(string)
		return hasBalance && hasAddress
	}
	consumers := slices.Repeat([]func(record) bool{mapsRow}, ledger(t).ReadModels.Count)
	original := record{"balance": 5, "address": "1 High Street"}
	for _, change := range []struct {
		name, drop string
		add        record
		broken     int
	}{
		{"nullable addition", "", record{"country": nil}, 0},
		{"rename", "address", record{"street": "1 High Street"}, 3},
		{"type change", "", record{"balance": "5.00"}, 3},
		{"move to another table", "address", record{"address_id": 7}, 3},
	} {
		row := maps.Clone(original)
		delete(row, change.drop)
		maps.Copy(row, change.add)
		broken := 0
		for _, reads := range consumers {
			if !reads(row) {
				broken++
			}
		}
		assert.Equal(t, broken, change.broken, change.name)
	}
}
