package contract_test

import (
	"bufio"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/keyspread/keyspread/bench/contract"
)

func readPlan(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(filepath.Join("testdata/terraform", name))
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// describePlan returns the notes, and then the error or the change rule of each selected topic.
func describePlan(t *testing.T, plan string) (text string) {
	contracts, err := contract.ParseTerraform(strings.NewReader(plan), "plan", func(note string) { text += note + "\n" })
	if err != nil {
		return text + err.Error()
	}
	if contracts, err = contract.Select(contracts, "", false); err != nil {
		t.Fatal(err)
	}
	for _, c := range contracts {
		baseline, err := (*contract.Revision)(nil).Baseline(t.Context(), c)
		if err != nil {
			t.Fatal(err)
		}
		v := c.Check(nil, contract.Options{Baseline: baseline})
		text += fmt.Sprintf("%s %s %v: %s\n", v.Resource, v.Topic, v.Passed, v.Rules[0].Message)
	}
	return text
}

// These cases edit captured plans, because the providers that were used do not produce them.
func TestEditedTerraformPlans(t *testing.T) {
	for _, test := range []struct {
		name, file string
		edits      []string
		want       string
	}{
		{"unsupported resize", "grow.json", []string{`"type":"kafka_topic"`, `"type":"other_topic"`},
			`kafka_topic.shop["orders"] changes partitions, but type other_topic is not supported`},
		{"unsupported replacement", "replace.json", []string{`"type":"kafka_topic"`, `"type":"other_topic"`},
			"type other_topic is not supported"},
		{"unsupported but unchanged", "unchanged.json", []string{`"type":"kafka_topic"`, `"type":"other_topic"`},
			"contains no topic"},
		{"topic without partitions", "delete.json",
			[]string{`"type":"kafka_topic"`, `"type":"aws_sns_topic"`, `"partitions"`, `"size"`}, "contains no topic"},
		{"unsupported with a count in quotes", "grow.json",
			[]string{`"type":"kafka_topic"`, `"type":"kubernetes_manifest"`, `"partitions":12`, `"partitions":"12"`},
			"type kubernetes_manifest is not supported"},
		{"data source", "grow.json", []string{`"mode":"managed"`, `"mode":"data"`}, "contains no topic"},
		{"create before destroy", "replace.json", []string{`["delete","create"]`, `["create","delete"]`},
			"orders false: Terraform deletes"},
		{"update to an unknown count", "unknown-count.json", []string{`["delete","create"]`, `["update"]`},
			"kafka_topic.audit changes, but partitions is sensitive, unset or unknown"},
		{"shrink in place", "shrink.json", []string{`["delete","create"]`, `["update"]`},
			"orders false: A topic cannot shrink from 12 to 6"},
		{"later format", "grow.json", []string{`"format_version":"1.2"`, `"format_version":"2.0"`},
			"unsupported plan format version"},
	} {
		t.Run(test.name, func(t *testing.T) {
			got := describePlan(t, strings.NewReplacer(test.edits...).Replace(readPlan(t, test.file)))
			if !strings.Contains(got, test.want) {
				t.Errorf("want %q in:\n%s", test.want, got)
			}
		})
	}
}

// No output quotes a secret, even if the file is damaged or is read as a contract.
func TestTerraformSecrets(t *testing.T) {
	secret := regexp.MustCompile(`not-for-the-log|7,?919`)
	paths, _ := filepath.Glob("testdata/terraform/*.json")
	if len(paths) == 0 {
		t.Fatal("no plans")
	}
	for _, path := range paths {
		plan := readPlan(t, filepath.Base(path))
		utf16 := "\xff\xfe" + strings.Join(strings.Split(plan, ""), "\x00") + "\x00"
		for _, text := range []string{plan, plan[:len(plan)/2], "[command]terraform show -json\n" + plan, utf16} {
			if is, err := contract.IsTerraform(bufio.NewReader(strings.NewReader(text)), path); !is || err != nil {
				t.Errorf("%s is not recognised: %v", path, err)
			}
			_, err := contract.Parse(strings.NewReader(text), "plan")
			got := fmt.Sprintln(err) + describePlan(t, text)
			if err == nil || secret.MatchString(got) {
				t.Errorf("%s: want an error from Parse, and no secret:\n%s", path, got)
			}
		}
	}
}
