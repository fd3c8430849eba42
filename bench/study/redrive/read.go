package redrive

import (
	"embed"
	"errors"
	"fmt"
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
	documents, err := config.Parse(r, name)
	if err != nil {
		return nil, err
	}
	if len(documents) != 1 {
		return nil, &config.Error{Name: name, Problem: fmt.Sprintf("%d documents where one scenario is expected", len(documents)), Fix: "look at one that comes with keyspread"}
	}
	s := &Scenario{Unsafe: unsafe}
	if err := documents[0].Decode(s); err != nil {
		return nil, err
	}
	if invalid := (*fieldError)(nil); errors.As(s.Validate(), &invalid) {
		e := documents[0].ErrorAt(invalid.Field, invalid.Problem, invalid.Fix)
		e.Err = invalid.Err
		return nil, e
	}
	return s, nil
}
