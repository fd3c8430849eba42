package redrive

import (
	"embed"
	"errors"
	"io"

	"github.com/keyspread/keyspread/bench/config"
)

//go:embed *.yaml
var embedded embed.FS

var library = config.Library{Files: embedded}

// Names lists the embedded scenarios in alphabetical order.
func Names() []string { return library.Names() }

// Embedded returns the YAML and file name of an embedded scenario.
func Embedded(name string) (content io.Reader, file string, err error) { return library.Open(name) }

// Read parses and validates a YAML scenario. name is the file name for errors, which wrap
// [*config.Error]. unsafe sets [Scenario.Unsafe].
func Read(r io.Reader, name string, unsafe bool) (*Scenario, error) {
	s, doc, err := config.Load(r, name, Scenario{Unsafe: unsafe})
	if err != nil {
		return nil, err
	}
	if invalid := (*fieldError)(nil); errors.As(s.Validate(), &invalid) {
		e := doc.ErrorAt(invalid.Field, invalid.Problem, invalid.Fix)
		e.Err = invalid.Err
		return nil, e
	}
	return s, nil
}
