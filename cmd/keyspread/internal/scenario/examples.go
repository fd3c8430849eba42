package scenario

import (
	"bytes"
	"embed"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/keyspread/keyspread/bench/traces"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

// ExamplePrefix marks an embedded input where a file name is expected, as in example:flights.
const ExamplePrefix = "example:"

//go:embed examples
var embedded embed.FS

var examples, _ = fs.Sub(embedded, "examples")

// Examples returns the names of the embedded scenarios in alphabetical order.
func Examples() []string { return config.Library{Files: examples}.Names() }

// OpenExample returns the YAML and file name of an embedded scenario. [ExamplePrefix] is optional.
func OpenExample(name string) (content io.Reader, file string, err error) {
	return config.Library{Files: examples}.Open(strings.TrimPrefix(name, ExamplePrefix))
}

// OpenInput returns the zstd-compressed CSV and file name of an embedded input. [ExamplePrefix] is optional.
func OpenInput(name string) (content io.Reader, file string, err error) {
	data, file, ok := traces.Lookup(strings.TrimPrefix(name, ExamplePrefix))
	if !ok {
		const known = "example:airports, example:flights, example:npm or example:wikipedia"
		return nil, "", fmt.Errorf("no embedded input %q; use %s", name, known)
	}
	return bytes.NewReader(data), file, nil
}
