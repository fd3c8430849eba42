package simulatecmd

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sync/errgroup"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/cell"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/layout"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/document"
	"github.com/keyspread/keyspread/reports/figures"
	"github.com/keyspread/keyspread/reports/html"
	"github.com/keyspread/keyspread/reports/wording"
)

// A Destination is the folder or the file to which the command plot writes.
type Destination struct {
	path   string
	format document.Format // empty for a folder
}

// DefaultFolder takes the charts unless the user names another place.
const DefaultFolder = "plots"

const indexName = "index.html"

// folderFormats are those in which a folder has each chart.
var folderFormats = []document.Format{document.SVG, document.PNG}

// Folder returns the destination that gets each chart as SVG and PNG, with a page that shows them all.
func Folder(path string) Destination { return Destination{path: path} }

// ParseDestination reads the value of --output. A name without an extension is a folder, and so is any existing one.
func ParseDestination(path string) (Destination, error) {
	info, err := os.Stat(path)
	format, extension := ui.FormatOf(path), filepath.Ext(path)
	switch {
	case path == "" || path == "-":
		return Destination{}, errors.New("charts need a folder or a file, such as plots or review.pdf")
	case err == nil && info.IsDir(), extension == "":
		return Folder(path), nil
	case slices.Contains([]document.Format{document.PNG, document.SVG, document.PDF, document.HTML}, format):
		return Destination{path, format}, nil
	}
	return Destination{}, fmt.Errorf("cannot write a %s file; end the name in .png, .svg, .pdf or .html, or in / for a folder", extension)
}

// String returns the path.
func (d Destination) String() string { return d.path }

// Select returns the charts to draw, given those that the user has named. One image has room for one chart.
func (d Destination) Select(named []reports.ChartName) ([]reports.ChartName, error) {
	switch {
	case d.format != document.PNG && d.format != document.SVG, len(named) == 1:
		return named, nil
	case named == nil:
		return []reports.ChartName{reports.Load}, nil
	}
	return nil, exit.Usagef("%s has room for one chart, and --chart names %d; use a folder or a PDF, as in -o review.pdf", d.path, len(named))
}

// Check returns an error if the charts could not be written, so that the command fails before its simulations. It changes nothing.
func (d Destination) Check() error {
	folder := d.path
	if d.format != "" {
		folder = filepath.Dir(d.path)
	}
	for { // Missing folders will be made within the nearest that exists.
		info, err := os.Stat(folder)
		if err == nil && !info.IsDir() {
			return fmt.Errorf("cannot write to %s, because %s is a file; name another place, as in -o charts", d.path, folder)
		}
		if err == nil || filepath.Dir(folder) == folder {
			break
		}
		folder = filepath.Dir(folder)
	}
	if err := ui.CheckWritable(folder); err != nil {
		return fmt.Errorf("%w; name another place with -o", err)
	}
	index := filepath.Join(d.path, indexName)
	if page, err := os.ReadFile(index); d.format == "" && err == nil && !html.IsOurs(page) {
		return fmt.Errorf("%s was not written by keyspread, and would be replaced; name another folder, as in -o %s",
			index, words.ShellQuote(filepath.Join(d.path, DefaultFolder)))
	}
	return nil
}

// Save writes the charts of a gallery, and returns the screen that lists them. It draws everything before it writes anything.
func (d Destination) Save(g *Gallery, redacted bool) (*document.Document, error) {
	screen := &document.Document{Findings: g.Findings, Assumptions: g.Assumptions, Method: document.Simulated}
	labels := d.labels(g)
	files, err := d.draw(g, labels.StandIns)
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(filepath.Dir(files[0].Path), 0o755); err != nil {
		return nil, fmt.Errorf("%w; name another place with -o", err)
	}
	if err := ui.WriteFiles(files...); err != nil {
		return nil, err
	}
	if d.format != "" {
		if err := labels.Save(); err != nil {
			return nil, err
		}
	}
	screen.Summary = append([]string{d.summary(g)}, g.Premises...)
	if labels.Legend() != nil {
		screen.Summarize("%s The names are in %s.", ui.StandInsExplained, labels.Path)
	}
	for i, chart := range g.Charts {
		label := chart.Name
		switch d.format {
		case "":
			label += ".png"
		case document.PDF:
			label = fmt.Sprintf("%d. %s", i+1, chart.Name)
		}
		screen.Facts = append(screen.Facts, document.Fact{Label: label, Text: chart.Title + "."})
	}
	screen.Notes = append(g.leftOut(), d.olderCharts(g, redacted)...)
	return screen, nil
}

// labels returns the stand-ins for the names that PNG and PDF cannot show. A folder has their legend on its page.
func (d Destination) labels(g *Gallery) ui.LabelFile {
	if d.format == "" {
		return ui.LabelFile{StandIns: figures.NewStandIns(indexName, g.Charts...), Path: filepath.Join(d.path, indexName)}
	}
	return ui.LabelsBeside(d.path, d.format, g.Charts...)
}

func (d Destination) summary(g *Gallery) string {
	charts := units.Plural(len(g.Charts), "chart")
	switch d.format {
	case "":
		return fmt.Sprintf("Wrote %s to %s, as PNG and SVG. Open %s to see them together.", charts, d.path, filepath.Join(d.path, indexName))
	case document.PDF:
		return fmt.Sprintf("Wrote %s to %s.", units.Plural(len(g.Charts), "slide"), d.path)
	}
	return fmt.Sprintf("Wrote %s to %s.", charts, d.path)
}

// leftOut returns a note for each reason for which charts were left out.
func (g *Gallery) leftOut() (notes []string) {
	for _, same := range layout.GroupBy(g.LeftOut, func(l LeftOut) string { return l.Reason }) {
		var names []string
		for _, l := range same {
			names = append(names, strconv.Quote(string(l.Chart)))
		}
		notes = append(notes, fmt.Sprintf("There is no chart for %s. %s", wording.Series(names, "or"), same[0].Reason))
	}
	return notes
}

// olderCharts warns of the charts in a folder that this run has not replaced, because they may be for another input.
func (d Destination) olderCharts(g *Gallery, redacted bool) []string {
	var older []string
	for _, name := range reports.ChartNames() {
		drawn := slices.ContainsFunc(g.Charts, func(c *document.Chart) bool { return c.Name == string(name) })
		for _, format := range folderFormats {
			file := string(name) + "." + string(format)
			if _, err := os.Lstat(filepath.Join(d.path, file)); d.format == "" && !drawn && err == nil {
				older = append(older, file)
			}
		}
	}
	switch {
	case older == nil:
		return nil
	case redacted:
		return []string{fmt.Sprintf("%s also has files from an earlier run, which may not be redacted: %s.", d.path, strings.Join(older, ", "))}
	}
	return []string{fmt.Sprintf("%s also has files from an earlier run, which may be for another input: %s.", d.path, strings.Join(older, ", "))}
}

// draw returns the content of every file.
func (d Destination) draw(g *Gallery, standIns *figures.StandIns) ([]ui.File, error) {
	var files []ui.File
	var work errgroup.Group
	work.SetLimit(min(4, runtime.GOMAXPROCS(0))) // Each picture takes tens of megabytes.
	var contents []*[]byte
	add := func(path string, draw func() ([]byte, error)) {
		content := new([]byte)
		files, contents = append(files, ui.File{Path: path}), append(contents, content)
		work.Go(func() (err error) {
			*content, err = draw()
			return err
		})
	}
	switch d.format {
	case "":
		for _, chart := range g.Charts {
			for _, format := range folderFormats {
				add(filepath.Join(d.path, chart.Name+"."+string(format)), func() ([]byte, error) { return standIns.Render(chart, format) })
			}
		}
		add(filepath.Join(d.path, indexName), func() ([]byte, error) { return g.page(true, standIns.Legend()) })
	case document.HTML:
		add(d.path, func() ([]byte, error) { return g.page(false, nil) })
	case document.PDF:
		add(d.path, func() ([]byte, error) { return standIns.Slides(g.Charts...) })
	default:
		add(d.path, func() ([]byte, error) { return standIns.Render(g.Charts[0], d.format) })
	}
	err := work.Wait()
	for i := range files {
		files[i].Content = *contents[i]
	}
	return files, err
}

// page has each chart below its question. The charts are inline, so that the page works by itself.
func (g *Gallery) page(withFiles bool, labels []document.Term) ([]byte, error) {
	d := &document.Document{Title: g.Title, Findings: g.Findings}
	d.Summary = append([]string{g.Charts[0].Title + "."}, g.Premises...)
	for _, chart := range g.Charts {
		section := &document.Document{Title: reports.ChartName(chart.Name).Question(), Charts: []*document.Chart{chart}}
		if withFiles {
			section.Basis = fmt.Sprintf("For a slide, this folder has %s.png and %[1]s.svg.", chart.Name)
		}
		d.Sections = append(d.Sections, section)
	}
	if labels != nil {
		section := &document.Document{Title: "Labels in the PNG files", Summary: []string{ui.StandInsExplained}}
		table := section.Table("")
		for _, term := range labels {
			table.Add(cell.Text("Label", term.Name), cell.Text("Stands for", term.Meaning))
		}
		d.Sections = append(d.Sections, section)
	}
	if notes := g.leftOut(); notes != nil {
		d.Sections = append(d.Sections, &document.Document{Title: "Charts that do not apply", Notes: notes})
	}
	if slices.ContainsFunc(g.Assumptions, func(a document.Assumption) bool { return !a.Minor }) {
		d.Sections = append(d.Sections, &document.Document{Title: "Assumptions", Assumptions: g.Assumptions, Method: document.Simulated})
	}
	var page bytes.Buffer
	err := html.Encode(&page, d)
	return page.Bytes(), err
}

// Missing returns an error if a chart that was asked for does not apply.
func (g *Gallery) Missing(asked []reports.ChartName) error {
	if asked == nil || g.LeftOut == nil {
		return nil
	}
	return exit.Usagef("the chart %s does not apply, so nothing was written. %s", g.LeftOut[0].Chart, g.LeftOut[0].Reason)
}
