package scenarios

import (
	"embed"
	"io"
	"strings"

	"github.com/keyspread/keyspread/bench/config"
)

//go:embed *.yaml
var files embed.FS

var library = config.Library{Files: files}

// Names lists the embedded scenarios, in alphabetical order.
func Names() []string { return library.Names() }

// Scenario returns the YAML of the embedded scenario with a name and its file name.
// An unknown name is an error that lists the known ones.
func Scenario(name string) (content io.Reader, file string, err error) {
	return library.Open(strings.TrimPrefix(name, Prefix))
}
