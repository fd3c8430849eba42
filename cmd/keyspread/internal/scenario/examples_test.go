package scenario_test

import (
	"bytes"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/scenario"
)

// The row counts are checked without the input package.
func TestInputs(t *testing.T) {
	rows := map[string]int{"flights": 25000, "npm": 5000, "wikipedia": 39244}
	first := map[string]string{
		"flights": "time,key,tenant,bytes", "npm": "key,count,tenant", "wikipedia": "time,key,tenant",
	}
	for name := range rows {
		content, file, err := scenario.OpenInput(scenario.ExamplePrefix + name)
		if err != nil {
			t.Fatal(err)
		}
		if !strings.HasSuffix(file, ".csv.zst") {
			t.Errorf("%s: file %q", name, file)
		}
		z, err := zstd.NewReader(content)
		if err != nil {
			t.Fatal(err)
		}
		var text bytes.Buffer
		if _, err := text.ReadFrom(z); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		lines := strings.Split(strings.TrimSuffix(text.String(), "\n"), "\n")
		if lines[0] != first[name] || len(lines)-1 != rows[name] {
			t.Errorf("%s: header %q and %d rows, want %q and %d", name, lines[0], len(lines)-1, first[name], rows[name])
		}
		z.Close()
	}
}

func TestUnknownInput(t *testing.T) {
	if _, _, err := scenario.OpenInput("example:nothing"); err == nil ||
		!strings.Contains(err.Error(), "example:npm or example:wikipedia") {
		t.Errorf("got error %v", err)
	}
}

// Every embedded scenario must start with a comment and contain its name and a question.
func TestScenarios(t *testing.T) {
	names := scenario.Examples()
	if len(names) < 8 || !slices.IsSorted(names) {
		t.Errorf("names %q", names)
	}
	for _, name := range names {
		content, file, err := scenario.OpenExample(scenario.ExamplePrefix + name)
		if err != nil || file != name+".yaml" {
			t.Errorf("%s: %s, %v", name, file, err)
			continue
		}
		text, err := io.ReadAll(content)
		if err != nil || !strings.HasPrefix(string(text), "# ") ||
			!strings.Contains(string(text), "\nname: "+name+"\n") || !strings.Contains(string(text), "?\n") {
			t.Errorf("%s: %v\n%.300s", name, err, text)
		}
	}
	if _, _, err := scenario.OpenExample("quiet"); err == nil || !strings.Contains(err.Error(), "quiet-baseline") {
		t.Error(err)
	}
}
