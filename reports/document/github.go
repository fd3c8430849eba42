package document

import (
	"fmt"
	"io"
	"strings"
)

// encodeGitHub writes a GitHub Actions workflow command for each check that has not passed.
func encodeGitHub(w io.Writer, d *Document) error {
	message := func(s string) string { return strings.ReplaceAll(EscapeText(s), "%", "%25") }
	property := func(s string) string { return strings.NewReplacer(":", "%3A", ",", "%2C").Replace(message(s)) }
	for _, f := range d.checks() {
		switch f.Status {
		case Passed:
			continue
		case Warning, Skipped:
			fmt.Fprint(w, "::warning ")
		case Failed:
			fmt.Fprint(w, "::error ")
		}
		if f.File != "" {
			fmt.Fprintf(w, "file=%s,line=%d,", property(f.File), max(f.Line, 1))
		}
		fmt.Fprintf(w, "title=%s::%s\n", property(f.Subject+": "+f.Rule), message(f.Message))
	}
	return nil
}
