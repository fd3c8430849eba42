package redrivecmd

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
)

const byAge = "name: old\napprovedBy: alice\nolderThan: 1d12h\n"

func TestRead(t *testing.T) {
	got, err := ReadPolicies(strings.NewReader(byAge), "p.yaml", true)
	if err != nil || len(got) != 1 || time.Duration(got[0].OlderThan) != 36*time.Hour {
		t.Fatalf("got %+v, %v", got, err)
	}
	if _, err := ReadPolicies(strings.NewReader(byAge), "p.yaml", false); !errors.Is(err, journal.ErrBroad) {
		t.Errorf("without unsafe: got %v, want ErrBroad", err)
	}
}

func TestErrorPositions(t *testing.T) {
	for text, want := range map[string]string{
		"# nothing":               "p.yaml: the file is empty",
		byAge + "---\n" + byAge:   "p.yaml:5:",
		byAge + "unsafe: true":    "p.yaml:4:",
		byAge + "from: yesterday": "p.yaml:4:",
	} {
		if _, err := ReadPolicies(strings.NewReader(text), "p.yaml", true); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%q: got %v, want an error at %s", text, err, want)
		}
	}
}

// A policy that is accepted must be valid, because it approves the replay of records.
func FuzzReadPolicies(f *testing.F) {
	f.Add("name: a\napprovedBy: b\nservice: c\nclass: dependency-down\nfrom: 2026-03-01T10:00:00Z\nto: 2026-03-01T11:30:00Z\nmax: 500\n")
	f.Add("name: a\n---\nname: a\nmax: -1")
	f.Fuzz(func(t *testing.T, text string) {
		policies, err := ReadPolicies(strings.NewReader(text), "policy.yaml", false)
		if (err == nil) == (len(policies) == 0) {
			t.Fatalf("got %d policies, and %v", len(policies), err)
		}
		for _, p := range policies {
			if p.Unsafe || p.Validate() != nil {
				t.Errorf("accepted %+v", p)
			}
		}
	})
}
