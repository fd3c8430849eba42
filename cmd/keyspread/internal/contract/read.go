package contract

import (
	"bufio"
	"errors"
	"io"
	"os"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/textfile"
)

// ReadSource returns the text of a file that may define topics. It stops one byte after the limit for that kind of file, and
// leaves the refusal to the parser, because a large file about something else is no mistake.
func ReadSource(r io.Reader, name string) ([]byte, error) {
	buffered := bufio.NewReader(r)
	most := int64(limits.Document)
	if is, _ := IsTerraform(buffered, name); is {
		most = limits.Report
	}
	text, err := textfile.ReadAll(buffered, most)
	if errors.Is(err, textfile.TooLarge(most)) {
		return text, nil
	}
	return text, err
}

// readSourceFile is [ReadSource] for a path.
func readSourceFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	return ReadSource(file, path)
}
