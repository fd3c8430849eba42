// Package textfile turns the bytes of a user's file into UTF-8. It is the only place that decodes text.
//
// Excel and Notepad start UTF-8 with a byte order mark, and Windows PowerShell 5 redirects output as UTF-16 with one. Text
// with such a mark is decoded, and loses it. All other bytes pass unchanged, because a guessed code page would change the
// hashes of keys without a word.
package textfile

import (
	"io"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// NewReader returns the text of r.
func NewReader(r io.Reader) io.Reader {
	return transform.NewReader(r, unicode.BOMOverride(transform.Nop))
}
