package redrivecmd_test

import (
	"strings"
	"testing"
	"time"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
)

const toCents = `.cents = (.euros | tonumber * 100 | round) | del(.euros)`

func (f *fixture) transform(program string) {
	var err error
	f.options.Transform, err = redrivecmd.ParseTransform(program)
	assert.NilError(f, err)
}

// A transform converts the three records that have an old schema.
func TestIncidentWithTransform(t *testing.T) {
	f := newFixture(t)
	f.incident(0, 12, 13, 14)
	f.transform(toCents)
	f.approveAll()
	result, err := f.dryRun()
	assert.NilError(t, err)
	assert.DeepEqual(t, result.Examples[0], redrivecmd.Example{
		ID: id(12), Before: []byte(`{"id":"12","euros":"1.00"}`), After: []byte(`{"cents":100,"id":"12"}`),
	})
	f.states(f.run())
	assert.DeepEqual(t, f.status(time.Now()).States,
		map[string]int64{"already-done": 12, "replayed": 185, "transformed": 3})
	assert.Equal(t, len(f.replayed()), 188)
	assert.Assert(t, is.Contains(string(f.readJournal()), `"transform":"`+toCents+`"`))
}

func TestTransform(t *testing.T) {
	const old = `{"id":"p-1","euros":"19.99"}`
	for name, row := range map[string]struct {
		value, program, dedupKey, keyField string
		state, want                        string // want is the replayed value, or a part of the reason
	}{
		"converted":     {old, toCents, "p-1", "", "transformed", `{"cents":1999,"id":"p-1"}`},
		"valid already": {`{"id":"p-1", "cents":5}`, `error`, "p-1", "", "replayed", `{"id":"p-1", "cents":5}`},
		"large number": {
			`{"id":"p-1","c":9007199254740993}`, `{id, cents: .c}`, "p-1", "",
			"transformed", `{"cents":9007199254740993,"id":"p-1"}`,
		},
		"wire format": {
			"\x00\x00\x00\x00\x01" + old, toCents, "p-1", "",
			"transformed", "\x00\x00\x00\x00\x02" + `{"cents":1999,"id":"p-1"}`,
		},
		"not JSON":          {`p-1;19.99`, toCents, "p-1", "", "incompatible", "not JSON"},
		"still invalid":     {old, `.`, "p-1", "", "not-checked", "after the transform"},
		"error":             {old, `.id | tonumber`, "p-1", "", "not-checked", "fails"},
		"no output":         {old, `empty`, "p-1", "", "not-checked", "exactly one"},
		"two outputs":       {old, toCents + ` | ., .`, "p-1", "", "not-checked", "exactly one"},
		"changed key":       {old, toCents + ` | .id += "x"`, "p-1", "", "not-checked", "changes the dedup key"},
		"changed key field": {old, toCents + ` | .id += "x"`, "", "value:id", "not-checked", "changes the dedup key"},
		"wrong key field":   {old, toCents + ` | .id += "x"`, "p-1", "key:/(.*)/", "not-checked", "changes the dedup key"},
		"moved key":         {`{"ref":"p-1"}`, `{id: .ref, cents: 1}`, "p-1", "", "not-checked", "--key"},
		"moved key with its field": {
			`{"ref":"p-1"}`, `{id: .ref, cents: 1}`, "p-1", "value:id", "transformed", `{"cents":1,"id":"p-1"}`,
		},
		"derived key":                {old, toCents, "pay/p-1", "", "not-checked", "--key"},
		"derived key with its field": {old, toCents, "pay/p-1", "value:id", "transformed", `{"cents":1999,"id":"p-1"}`},
		"hashed key":                 {old, toCents, "9f86d0", "value:id", "not-checked", "may change the dedup key"},
		"changed part of a key":      {old, toCents, "p-1/19.99", "value:id", "not-checked", "changes the dedup key"},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			f.fail(row.dedupKey, value(row.value))
			f.transform(row.program)
			f.options.SchemaID = 2
			if row.keyField != "" {
				f.selectKey(row.keyField)
			}
			f.approveAll()
			result, err := f.run()
			assert.Equal(t, f.states(result, err), row.state)
			if replays := f.replayed(); len(replays) > 0 {
				assert.Equal(t, string(replays[0].Value), row.want)
			} else {
				assert.Assert(t, is.Contains(result.Records[0].Reason, row.want))
			}
			assert.Assert(t, !strings.Contains(result.Records[0].Reason+string(f.readJournal()), "p-1"))
		})
	}
}

func TestIncompatibleRecordStaysUnresolved(t *testing.T) {
	f := newFixture(t)
	f.fail("a", value(`{"id":"a","euros":"1"}`))
	f.approveAll()
	journal := f.readJournal()
	assert.Equal(t, f.states(f.run()), "incompatible")
	assert.DeepEqual(t, f.readJournal(), journal)
	f.transform(toCents)
	assert.Equal(t, f.states(f.run()), "transformed")
}

func TestDoneRecordIsReopenedByID(t *testing.T) {
	f := newFixture(t)
	f.fail("a")
	f.complete("a")
	f.approveAll()
	assert.Equal(t, f.states(f.run()), "already-done")
	f.options.Store = redrivecmd.NewStore(newStore(t))
	f.approveAll()
	f.options.IDs = []string{id(0)}
	_, err := f.run()
	assert.ErrorContains(t, err, "approve it by its ID")
	assert.Equal(t, f.states(f.approve(redrivecmd.Filter{IDs: []string{id(0)}})), "approved")
	assert.Equal(t, f.states(f.run()), "replayed")
}
