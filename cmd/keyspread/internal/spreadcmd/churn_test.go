package spreadcmd

import (
	"io"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/partition"
)

func runChurn(t *testing.T, o ChurnRequest) (*ChurnResults, error) {
	o.Source = &input.Reader{Console: ui.NewConsole(io.Discard, "")}
	return o.Run(t.Context(), "uniform,keys=20")
}

func TestEachCountIsAChange(t *testing.T) {
	got, err := runChurn(t, ChurnRequest{From: 4, To: []int{6, 8}})
	assert.NilError(t, err)
	assert.Equal(t, len(got.Changes), 2)
	assert.Assert(t, !got.Changes[0].CleanSplit && got.Changes[1].CleanSplit)
}

func TestNewClientKeepsTheCount(t *testing.T) {
	client, err := partition.Lookup("librdkafka")
	assert.NilError(t, err)
	got, err := runChurn(t, ChurnRequest{From: 4, ToClient: client})
	assert.NilError(t, err)
	assert.Equal(t, got.Changes[0].To.Partitions, 4)
	assert.Assert(t, got.Changes[0].KeysMoved > 0)
}

func TestIncompleteChurn(t *testing.T) {
	for fix, o := range map[string]ChurnRequest{"-p 12": {To: []int{8}}, "--to,": {From: 4}, "--sweep 4": {From: 4, Sweep: 4}} {
		_, err := runChurn(t, o)
		assert.ErrorContains(t, err, fix)
		assert.Equal(t, exit.Code(err), exit.Usage)
	}
}
