package textfile

import (
	"io"
	"io/fs"
	"os"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
)

// A TooLarge error holds the limit, in bytes, that a text exceeds.
type TooLarge int64

func (e TooLarge) Error() string {
	return "larger than " + units.FormatBytes(float64(e)) + ", which is the limit " + limits.Guide
}

// ReadAll returns the text of r. If that has more than most bytes, ReadAll stops after one further byte, and returns what it
// has read with a [TooLarge] error.
func ReadAll(r io.Reader, most int64) ([]byte, error) {
	text, err := io.ReadAll(io.LimitReader(NewReader(r), most+1))
	if err == nil && int64(len(text)) > most {
		err = TooLarge(most)
	}
	return text, err
}

// ReadFile is like [ReadAll] for a file of up to [limits.Document] bytes. Its errors name the file.
func ReadFile(path string) ([]byte, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	text, err := ReadAll(file, limits.Document)
	if len(text) > limits.Document {
		err = &fs.PathError{Op: "read", Path: path, Err: err}
	}
	return text, err
}
