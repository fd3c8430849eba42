package main

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
)

// chartFlags declares the flags of a command that has charts. It must follow outputFlags.
func (r *runner) chartFlags() {
	r.hasCharts = true
	bind(r, &r.figures, nonEmpty, "figures DIR", "write all charts to DIR as SVG and PNG")
	r.flag("chart NAME", "chart for -o FILE.png, .svg or .pdf (default: the main one)", func(name string) error {
		if !r.writesImage() {
			return errors.New("one chart needs an image file; use -o chart.png, -o chart.svg or -o chart.pdf")
		}
		r.chart = name
		return nil
	})
}

func (r *runner) writesImage() bool { return figures.IsFormat(r.format) }

// writeImage writes the selected chart to the output file, and names the others.
func (r *runner) writeImage(d *reports.Document) error {
	charts := d.AllCharts()
	if d.Blockers() != nil {
		r.printFindings(d.AllFindings())
		return exitError{fmt.Errorf("no reliable answer, so %s was not written", r.output), exitCheckFailed}
	}
	if len(charts) == 0 && d.Checks != nil { // The exit code of a gate must not depend on the format of its output.
		r.notef("this result has no chart, so %s was not written", r.output)
		return nil
	}
	if len(charts) == 0 {
		return usagef("this result has no chart; remove -o %s, or use -o result.html", r.output)
	}
	names := figures.Names(charts)
	i := slices.Index(names, cmp.Or(r.chart, names[0]))
	if i < 0 {
		return usagef("--chart: this result has no chart %q; use one of %s", r.chart, joinNames(names))
	}
	if err := figures.Save(r.output, charts[i], r.format); err != nil {
		return err
	}
	r.notef("wrote the chart %s to %s", names[i], r.output)
	if r.chart == "" && len(names) > 1 {
		r.notef("--chart selects another: %s", joinNames(names[1:]))
	}
	return nil
}

// saveFigures writes every chart to dir, and lists the files. The charts link to those of the first format.
func (r *runner) saveFigures(d *reports.Document, dir string, formats ...reports.Format) error {
	charts := d.AllCharts()
	if d.Blockers() != nil {
		r.note("drawing no figures, because the result is not reliable")
		return nil
	}
	if len(charts) == 0 {
		r.note("this result has no figures")
		return nil
	}
	err := os.MkdirAll(dir, 0o755)
	if err != nil {
		return fmt.Errorf("save figures: %w", err)
	}
	for i, name := range figures.Names(charts) {
		var paths []string
		for _, format := range formats {
			path := filepath.Join(dir, name+"."+string(format))
			if err := figures.Save(path, charts[i], format); err != nil {
				return err
			}
			paths = append(paths, path)
		}
		r.notef("wrote %s", strings.Join(paths, " and "))
		if charts[i].Link, err = relativePath(r.output, paths[0]); err != nil {
			return err
		}
	}
	files, _ := os.ReadDir(dir)
	if older := len(files) - len(formats)*len(charts); r.redact && older > 0 {
		r.notef("%s also has %s that may not be redacted; to remove them, delete the directory and run this again",
			dir, units.Plural(older, "older file"))
	}
	return nil
}

// relativePath returns the path by which a file refers to target, with forward slashes.
func relativePath(file, target string) (string, error) {
	dir, err := filepath.Abs(filepath.Dir(file))
	if err == nil {
		target, err = filepath.Abs(target)
	}
	if relative, err := filepath.Rel(dir, target); err == nil { // It fails across Windows drives.
		target = relative
	}
	return filepath.ToSlash(target), err
}
