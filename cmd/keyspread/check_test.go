package main

import (
	"bytes"
	"context"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestCheckExitCodes asserts that a pipeline can tell a broken contract from bad
// data and from wrong use.
func TestCheckExitCodes(t *testing.T) {
	dir := t.TempDir()
	write := func(name, text string) string {
		path := filepath.Join(dir, name)
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		return path
	}
	const topic = "topic: orders\nclient: java\npartitions: 2\n"
	replacer := strings.NewReplacer(
		"KEPT", write("kept.yaml", topic+"maxKeyShare: 50 %\nallowedGrowth: [4]\n"),
		"STRICT", write("strict.yaml", topic+"maxKeyShare: 10 %\n"),
		"WRONG", write("wrong.yaml", topic+"maxKeyShare: 10\n"),
		"LONGS", write("longs.yaml", topic+"keyEncoding: int64\n"),
		"BOTH", write("both.yaml", "topic: other\nclient: java\npartitions: 3\n---\n"+topic+"maxKeyShare: 10 %\n"),
		"MIXED", write("mixed.yaml", "topic: other\nclient: java\npartitions: 3\n---\n"+topic+"keyEncoding: json\n"),
	)
	t.Setenv("GITHUB_STEP_SUMMARY", filepath.Join(dir, "missing", "summary.md"))
	for line, want := range map[string]int{
		"check KEPT -":                            exitOK,
		"check KEPT - -p 4":                       exitOK,
		"check KEPT - -p 3":                       exitCheckFailed,
		"check KEPT - -p 3 --warn-only":           exitOK,
		"check KEPT - --client sarama":            exitCheckFailed,
		"check STRICT -":                          exitCheckFailed,
		"check STRICT - --format json":            exitCheckFailed,
		"check STRICT - --warn-only":              exitOK,
		"check BOTH -":                            exitCheckFailed,
		"check BOTH - --topic other":              exitOK,
		"check KEPT missing.csv":                  exitFailure,
		"check LONGS -":                           exitFailure, // a is no number
		"check KEPT - -o " + dir + "/missing/out": exitFailure,
		"check KEPT - --github":                   exitFailure, // nowhere to append
		"check missing.yaml -":                    exitUsage,
		"check WRONG -":                           exitUsage,
		"check - -":                               exitUsage,
		"check KEPT":                              exitUsage,
		"check KEPT - -":                          exitUsage,
		"check KEPT - -p 0":                       exitUsage,
		"check KEPT - -p 4,8":                     exitUsage,
		"check KEPT - --client nobody":            exitUsage,
		"check KEPT - --topic payments":           exitUsage,
		"check MIXED -":                           exitUsage,
		"check KEPT - --format xml":               exitUsage,
		"check KEPT - -o KEPT":                    exitUsage,
		"spread - --format junit":                 exitUsage,
	} {
		var stderr bytes.Buffer
		got := run(context.Background(), strings.Fields(replacer.Replace(line)), strings.NewReader("a\nb\nc\nd\n"), io.Discard, &stderr)
		if got != want {
			t.Errorf("keyspread %s: exit code %d, want %d (%s)", line, got, want, stderr.String())
		}
		if got != exitOK && stderr.Len() == 0 {
			t.Errorf("keyspread %s: failed without a word", line)
		}
	}
	if _, err := os.Stat(filepath.Join(dir, "kept.yaml")); err != nil {
		t.Error(err)
	}
}

// TestFromWithoutGit asserts that a revision is an error that says what is missing, and a
// former file is none.
func TestFromWithoutGit(t *testing.T) {
	t.Chdir(t.TempDir())
	t.Setenv("PATH", "")
	if err := os.WriteFile("orders.yaml", []byte("topic: orders\nclient: java\npartitions: 2\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for from, want := range map[string]string{"main": "keyspread: --base main: no such file, and git is not installed\n", "orders.yaml": ""} {
		var stderr bytes.Buffer
		code := run(context.Background(), []string{"check", "--base", from, "orders.yaml"}, nil, io.Discard, &stderr)
		if (code == exitOK) != (want == "") || stderr.String() != want {
			t.Errorf("--base %s: exit code %d: %s", from, code, stderr.String())
		}
	}
}

// TestJobSummary asserts that Markdown is appended to what other steps wrote.
func TestJobSummary(t *testing.T) {
	dir := t.TempDir()
	summary, contract := filepath.Join(dir, "summary.md"), filepath.Join(dir, "orders.yaml")
	if err := os.WriteFile(summary, []byte("# Before\n\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(contract, []byte("topic: orders\nclient: java\npartitions: 4\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	t.Setenv("GITHUB_STEP_SUMMARY", summary)
	var stdout, stderr bytes.Buffer
	for range 2 {
		if code := run(context.Background(), []string{"check", contract, "-", "--github", "--format", "csv"}, strings.NewReader("a\nb\nc\n"), &stdout, &stderr); code != exitCheckFailed {
			t.Errorf("exit code %d: %s", code, stderr.String())
		}
	}
	text, err := os.ReadFile(summary)
	const heading = "## Contract check\n\nTopic orders fails"
	if err != nil || !strings.HasPrefix(string(text), "# Before\n\n"+heading) || strings.Count(string(text), "\n\n"+heading) != 2 {
		t.Errorf("summary %v:\n%s", err, text)
	}
	if strings.Contains(stdout.String(), "::error") || !strings.Contains(stderr.String(), "\n::error file=") {
		t.Errorf("annotations on standard output, or none:\n%s\n%s", stdout.String(), stderr.String())
	}
}
