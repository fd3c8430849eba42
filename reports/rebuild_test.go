package reports_test

import (
	"context"
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/keyspread/keyspread/bench/study/rebuild"
	"github.com/keyspread/keyspread/reports"
)

// TestLoadRebuild is a round trip of what rebuilds save.
func TestLoadRebuild(t *testing.T) {
	for _, name := range rebuild.Names() {
		content, file, err := rebuild.Embedded(name)
		if err != nil {
			t.Fatal(err)
		}
		s, err := rebuild.Read(content, file, []string{"history.events=20000", "history.entities.count=500"})
		if err != nil {
			t.Fatal(err)
		}
		r, err := rebuild.Simulate(context.Background(), s, nil)
		if err != nil {
			t.Fatal(err)
		}
		a, err := rebuild.Advise(s)
		if err != nil {
			t.Fatal(err)
		}
		for _, write := range []func(io.Writer, reports.Format) error{
			func(w io.Writer, f reports.Format) error { return reports.Rebuild(w, f, r) },
			func(w io.Writer, f reports.Format) error { return reports.RebuildAdvice(w, f, a) },
		} {
			saved := written(t, write, reports.JSON)
			loaded, err := reports.Load(strings.NewReader(saved), "saved.json")
			if err != nil {
				t.Fatal(err)
			}
			for _, f := range []reports.Format{reports.Text, reports.Markdown, reports.CSV} {
				if diff := cmp.Diff(written(t, write, f), written(t, loaded[0].Write, f)); diff != "" {
					t.Errorf("%s as %s (-command +report):\n%s", name, f, diff)
				}
			}
			if _, err := reports.Load(strings.NewReader(strings.Replace(saved, `"modelled"`, `"guessed"`, 1)), "saved.json"); err == nil {
				t.Errorf("%s: a result that is guessed is loaded", name)
			}
		}
	}
}
