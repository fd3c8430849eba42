package ui

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"

	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/figures"
)

// StandInsExplained introduces the legend of [figures.StandIns].
const StandInsExplained = "The font of PNG and PDF lacks the characters of some names, so the charts have labels in their place."

// A LabelFile has the legend for images that come without a page. An image is passed on without the terminal's output, and
// standard error must not hold keys.
type LabelFile struct {
	*figures.StandIns
	Path string
}

// LabelsBeside returns the file for the charts of one image file. SVG and HTML show every name, and so have no labels.
func LabelsBeside(image string, format document.Format, charts ...*document.Chart) LabelFile {
	return newLabelFile(image+".labels.txt", format == document.PNG || format == document.PDF, charts)
}

func newLabelFile(path string, needed bool, charts []*document.Chart) LabelFile {
	if !needed {
		charts = nil
	}
	return LabelFile{figures.NewStandIns(filepath.Base(path), charts...), path}
}

// Save writes the legend. Without any labels, it removes the legend of an earlier run, whose names may not be redacted.
func (f LabelFile) Save() error {
	if f.Legend() == nil {
		if old, _ := os.ReadFile(f.Path); bytes.HasPrefix(old, []byte(StandInsExplained)) {
			return os.Remove(f.Path)
		}
		return nil
	}
	text := []byte(StandInsExplained + "\n\n")
	for _, term := range f.Legend() {
		text = fmt.Appendf(text, "%s  %s\n", term.Name, document.EscapeText(term.Meaning))
	}
	return WriteFiles(File{f.Path, text})
}

// saveLabels saves a legend, and says where it is.
func (o *Writer) saveLabels(f LabelFile) error {
	if err := f.Save(); err != nil || f.Legend() == nil {
		return err
	}
	o.Console.Notef("the font lacks the characters of some names; wrote the names for labels such as [A] to %s", f.Path)
	return nil
}
