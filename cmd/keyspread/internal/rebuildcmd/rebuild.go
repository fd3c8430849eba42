// Package rebuildcmd answers the rebuild command: whether read models should be built from an event log (event sourcing)
// or from the row changes of a database (change data capture, CDC), and how long a rebuild takes. Call [Request.Run], and
// pass its result to [View].
//
// Everything is arithmetic on expected values. Nothing is replayed or timed, and there is no seed. The read model's
// database is assumed to keep up with all workers.
package rebuildcmd

import (
	"context"
	"embed"
	"io"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
)

//go:embed *.yaml
var embedded embed.FS

var library = config.Library{Files: embedded}

// DefaultScenario is the built-in scenario for a user who names none.
const DefaultScenario = "ledger"

// Names lists the built-in scenarios, in alphabetical order.
func Names() []string { return library.Names() }

// A Request says which scenario to evaluate.
type Request struct {
	Source *input.Reader
	Path   string   // a file, or one of [Names]
	Set    []string // overrides such as cdc.retention=7y
}

// Run reads the scenario, and evaluates it.
func (o *Request) Run(ctx context.Context) (*Result, error) {
	file, name, err := o.open(ctx)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	s, err := readScenario(file, name, o.Set)
	if err != nil {
		return nil, input.ConfigError(err)
	}
	return s.estimate()
}

// Show writes the scenario file unchanged.
func (o *Request) Show(ctx context.Context, out *ui.Writer) error {
	file, _, err := o.open(ctx)
	if err != nil {
		return err
	}
	defer file.Close()
	return out.Write(ui.CopyFrom(file))
}

func (o *Request) open(ctx context.Context) (file io.ReadCloser, name string, err error) {
	return o.Source.OpenScenario(ctx, input.Library{Names: Names(), Open: library.Open}, o.Path)
}
