package scenario

import (
	"bytes"
	"embed"
	"fmt"
	"io"
	"io/fs"
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

// ExamplePrefix marks an embedded input where a file name is expected, as in example:flights.
const ExamplePrefix = "example:"

//go:embed examples
var embedded embed.FS

var examples, _ = fs.Sub(embedded, "examples")

// exampleInputs maps the name of an embedded input to its file.
var exampleInputs = map[string]string{
	// The first 100,000 US domestic flights of 2001, counted by origin airport. The source is that of "flights".
	"airports": "airports-2001.csv.zst",
	// The first 25,000 US domestic flights of 2001, in order of departure. The key is the route, the
	// tenant is the origin airport, and the distance in miles serves as the record size. Source: US
	// Bureau of Transportation Statistics on-time data (public US government data), from the npm
	// package vega-datasets 3.2.1.
	"flights": "flights-2001.csv.zst",
	// Monthly downloads of the 5,000 most downloaded npm packages. The key is the package and the
	// tenant is its scope. Source: npm registry download counts, autumn 2026.
	"npm": "npm-downloads.csv.zst",
	// A sample of 39,244 Wikipedia edits on 12 September 2015, in which bots start and stop. The key is the editor,
	// replaced by a number, and the tenant is the wiki. Source: the wikiticker sample in the Maven artifact
	// org.apache.druid:druid-sql:28.0.0:tests (Apache-2.0).
	"wikipedia": "wikipedia-edits.csv.zst",
}

// Examples returns the names of the embedded scenarios in alphabetical order.
func Examples() []string { return config.Library{Files: examples}.Names() }

// OpenExample returns the YAML and file name of an embedded scenario. [ExamplePrefix] is optional.
func OpenExample(name string) (content io.Reader, file string, err error) {
	return config.Library{Files: examples}.Open(strings.TrimPrefix(name, ExamplePrefix))
}

// OpenInput returns the zstd-compressed CSV and file name of an embedded input. [ExamplePrefix] is optional.
func OpenInput(name string) (content io.Reader, file string, err error) {
	file, ok := exampleInputs[strings.TrimPrefix(name, ExamplePrefix)]
	if !ok {
		const known = "example:airports, example:flights, example:npm or example:wikipedia"
		return nil, "", fmt.Errorf("no embedded input %q; use %s", name, known)
	}
	data, err := fs.ReadFile(examples, file)
	return bytes.NewReader(data), file, err
}
