package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
)

// TestAction runs the script of the composite action as a GitHub runner does.
func TestAction(t *testing.T) {
	if testing.Short() {
		t.Skip("needs bash, and builds the command; runs in make test-long")
	}
	path := absolute(t, "../../.github/actions/check")
	var action struct {
		Inputs map[string]struct{ Default string }
		Runs   struct {
			Steps []struct {
				Shell, Run string
				Env, With  map[string]string
			}
		}
	}
	if err := yaml.Unmarshal([]byte(readText(t, path+"/action.yml")), &action); err != nil {
		t.Fatal(err)
	}
	setup, step := action.Runs.Steps[0], action.Runs.Steps[1]
	readText(t, strings.Replace(setup.With["go-version-file"], "${{ github.action_path }}", path, 1))
	if step.Shell != "bash" || strings.Contains(step.Run, "${{") {
		t.Fatalf("want a bash script without expressions, got %s:\n%s", step.Shell, step.Run)
	}

	workspace, temp := t.TempDir(), t.TempDir()
	for name, text := range map[string]string{
		"orders.yaml":          "topic: orders\nclient: java\npartitions: 12\n",
		"my orders.yaml":       "topic: orders\nclient: java\npartitions: 18\n",
		"-$(exit 9); old.yaml": "topic: orders\nclient: java\npartitions: 9\n",
		"my keys.csv":          readText(t, inputs+"/flights-sample.csv"),
		"my plan.json":         readText(t, "internal/contract/testdata/terraform/double.json"),
	} {
		writeFile(t, filepath.Join(workspace, name), text)
	}
	type with = map[string]string
	for _, test := range []struct {
		name            string
		with            with
		code            int
		output, summary string
	}{
		{"pass", with{"files": "orders.yaml", "base": "orders.yaml"}, 0, "1 check passed", "1 check passed"},
		{"failure", with{"files": "my orders.yaml", "base": "orders.yaml"},
			3, "::error file=my orders.yaml,line=3,", "Topic orders fails"},
		{"warn only", with{"files": "my orders.yaml", "base": "orders.yaml", "warn-only": "true"},
			0, "::warning file=my orders.yaml,line=3,", "Topic orders fails"},
		{"spaces and patterns", with{"files": "my plan.json\n\no*.yaml\n", "sample": "my keys.csv"},
			0, "from 12 to 24", "distinct keys for 24 partitions"},
		{"shell syntax", with{"files": "-$(exit 9); old.yaml", "base": "-$(exit 9); old.yaml"},
			0, "still has 9 partitions", "1 check passed"},
		{"topic", with{"files": "my plan.json", "topic": "payments", "sample": "my keys.csv"},
			0, "checks passed for payments.", "distinct keys for 12 partitions"},
		{"no match", with{"files": "topics/*.yaml"}, 2, "topics/*.yaml", ""},
		{"no files", with{}, 2, "CONTRACT", ""},
		{"invalid boolean", with{"files": "orders.yaml", "warn-only": "perhaps"}, 2, "warn-only", ""},
	} {
		t.Run(test.name, func(t *testing.T) {
			expressions := []string{"${{ github.action_path }}", path}
			for name, input := range action.Inputs {
				value, ok := test.with[name]
				if !ok {
					value = input.Default
				}
				expressions = append(expressions, "${{ inputs."+name+" }}", value)
			}
			summary := filepath.Join(t.TempDir(), "summary")
			writeFile(t, summary, "")
			cmd := exec.CommandContext(t.Context(), "bash", "--noprofile", "--norc", "-eo", "pipefail", "-c", step.Run)
			cmd.Dir, cmd.Env = workspace, append(os.Environ(), "RUNNER_TEMP="+temp, "GITHUB_STEP_SUMMARY="+summary)
			for name, value := range step.Env {
				cmd.Env = append(cmd.Env, name+"="+strings.NewReplacer(expressions...).Replace(value))
			}
			output, err := cmd.CombinedOutput()
			if cmd.ProcessState.ExitCode() != test.code || !strings.Contains(string(output), test.output) {
				t.Errorf("got %v, want exit code %d and %q in:\n%s", err, test.code, test.output, output)
			}
			if got := readText(t, summary); !strings.Contains(got, test.summary) {
				t.Errorf("want %q in the summary:\n%s", test.summary, got)
			}
		})
	}
}
