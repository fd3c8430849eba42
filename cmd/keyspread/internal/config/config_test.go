package config_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

type limits struct {
	Rate  int     `json:"rate"`
	Share float64 `json:"share,omitempty"`
	Seed  uint64  `json:"seed,omitempty"`
}

type target struct {
	Name   string   `json:"name"`
	On     bool     `json:"on,omitempty"`
	Limits *limits  `json:"limits,omitempty"`
	List   []int    `json:"list,omitempty"`
	Items  []limits `json:"items,omitempty"`
	Kind   kind     `json:"kind,omitempty"`
	Color  color    `json:"color,omitempty"`
	Size   size     `json:"size,omitempty"`
}

type color string

func (color) Names() []string { return []string{"red", "green"} }

type size string

func (s *size) UnmarshalText(text []byte) error {
	if !strings.HasSuffix(string(text), "kg") {
		return finding.Invalid("", "use 5kg", "%s has no unit", config.Quote(string(text)))
	}
	*s = size(text)
	return nil
}

type kind struct {
	name string
	at   *weight
}

type weight struct {
	Rate int `json:"rate,omitempty" jsonschema:"minimum=1,maximum=9,example=7"`
}

func (k *kind) Names() []string { return []string{"plain", "heavy"} }
func (k *kind) Choose(name string) any {
	k.name, k.at = name, &weight{7}
	if name == "plain" {
		return &struct{}{}
	}
	return k.at
}

func decode(text string, set ...string) (*target, error) {
	v, _, err := config.Load(strings.NewReader(text), "t.yaml", target{}, config.Overrides(set))
	return v, err
}

// Errors for missing fields must suggest a value.
func TestMissing(t *testing.T) {
	var v struct {
		Rate   int      `json:"rate" jsonschema:"example=7"`
		Keys   []string `json:"keys" jsonschema:"minItems=1,example=a"`
		Limits *limits  `json:"limits"`
		Name   string   `json:"name"`
	}
	_, _, err := config.Load(strings.NewReader("{}"), "t.yaml", v)
	for _, want := range []string{
		"rate: is missing; use a value such as 7\n", "keys: is missing; use a value such as [a]\n",
		"limits: is missing; add fields such as rate\n", "name: is missing\n",
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}

func TestErrors(t *testing.T) {
	var messages []string
	for _, row := range []struct{ text, want string }{
		{"name: a\nnam: b", "t.yaml:2:1: "},
		{"name: a\nzzzzzzzz: b", "t.yaml:2:1: "},
		{"name: a\nname: b", "t.yaml:2:1: "},
		{"on: true", "t.yaml:1: "},
		{"name: a\nlimits:\n  share: 1", "t.yaml:2: "},
		{"name: true", "t.yaml:1:7: "},
		{"name:", "t.yaml:1:7: "},
		{"name: [a]", "t.yaml:1:7: "},
		{"name: a\non: yes", "t.yaml:2:5: "},
		{"name: a\nlimits: {rate: '5'}", "t.yaml:2:16: "},
		{"name: a\nlimits: {rate: 1.5}", "t.yaml:2:16: "},
		{"name: a\nlimits: {rate: 0x10}", "t.yaml:2:16: "},
		{"name: a\nlimits: {rate: 012}", "t.yaml:2:16: "},
		{"name: a\nlimits: {rate: 1, share: .nan}", "t.yaml:2:26: "},
		{"name: a\nlimits: {rate: 1, seed: -1}", "t.yaml:2:25: "},
		{"name: a\nlimits: 5", "t.yaml:2:9: "},
		{"name: a\nlist: 5", "t.yaml:2:7: "},
		{"name: a\nlist: [1, x]", "t.yaml:2:11: "},
		{"name: a\nitems: [{rate: 1}, {rat: 1}]", "t.yaml:2:21: "},
		{"name: a\nkind: heav", "t.yaml:2:7: "},
		{"name: a\nkind: {heavy: {rate: 1}, plain: {}}", "t.yaml:2:8: "},
		{"name: a\nkind: {heavy: {rat: 1}}", "t.yaml:2:16: "},
		{"name: a\ncolor: rad", "t.yaml:2:8: "},
		{"name: a\nsize: 5", "t.yaml:2:7: "},
		{"name: &x a\nsize: *x", "t.yaml:1:7: "},
		{"name: !!str a", "t.yaml:1:7: "},
		{"name: a\n<<: {on: true}", "t.yaml:2:1: "},
		{"name: [a", "t.yaml:1:7: "},
		{"name: a\nlimits:\n  \trate: 1\n  \tshare: 1", "t.yaml:4:3: "},
		{"name: a\n\tb: c", "t.yaml:2:1: "},
		{"limits:\n  rate: 1\n    share: 1", "t.yaml:2:9: "},
		{"name: a\nkind: {heavy: {rate: 0}}", "t.yaml:2:22: "},
		{"- a", "t.yaml:1:1: "},
	} {
		_, err := decode(row.text)
		message, _, _ := strings.Cut(fmt.Sprint(err), "\n")
		messages = append(messages, message)
		if err == nil || !strings.HasPrefix(err.Error(), row.want) {
			t.Errorf("%q:\n got %v\nwant %s", row.text, err, row.want)
		}
		if e := (*config.Error)(nil); err != nil && (!errors.As(err, &e) || e.Line > 0 && !strings.Contains(e.Excerpt, ">")) {
			t.Errorf("%q: no excerpt in %v", row.text, err)
		}
	}
	golden.Assert(t, strings.Join(messages, "\n")+"\n", t.Name()+".golden")
}

func TestDecode(t *testing.T) {
	v, err := decode(
		"# comment\n---\nname: \"me: too$\"\nlimits: {rate: 12, share: 1_000.5, seed: 18446744073709551615}\nlist: [1e3, 2_000]\nkind: heavy\nsize: 12kg\n---\n# end\n")
	if err == nil {
		if v.Name != "me: too$" || v.Limits.Rate != 12 || v.Limits.Share != 1000.5 || v.Limits.Seed != 1<<64-1 ||
			v.List[0] != 1000 || v.List[1] != 2000 || v.kindRate() != 7 || v.Size != "12kg" {
			err = errors.New("wrong values")
		}
	}
	if err != nil {
		t.Errorf("%v: %+v", err, v)
	}
}

func (v target) kindRate() int { return v.Kind.at.Rate }

// Overrides can add or replace values. Their errors must name the flag.
func TestSet(t *testing.T) {
	const text = "name: a\nkind: heavy\nitems: [{rate: 1}]\n"
	v, err := decode(text, "limits.rate=5", "kind.heavy.rate=9", "items[0].rate=2", "items[1].rate=3",
		"list=[4, 5]", "name=b c", "on=true")
	if err != nil || v.Limits.Rate != 5 || v.kindRate() != 9 || v.Items[0].Rate != 2 || v.Items[1].Rate != 3 ||
		v.List[1] != 5 || v.Name != "b c" || !v.On {
		t.Errorf("%v: %+v", err, v)
	}
	for set, want := range map[string]string{
		"limits.rat=5":    `--set limits.rat=5: limits: unknown field "rat"; did you mean rate?`,
		"name=[5]":        "--set name=[5]: name: a list is not a string",
		"items[3].rate=5": "--set items[3].rate=5: cannot set items[3]",
		"items[x].rate=5": `--set items[x].rate=5: invalid path "items[x].rate"`,
		"name.x=5":        `--set name.x=5: cannot set name.x: its parent is "a"`,
		".x=5":            `--set .x=5: invalid path ".x"`,
		"name=[":          "--set name=[: invalid YAML",
		"on=":             `--set on=: on: has no value`,
	} {
		if _, err := decode(text, set); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("--set %s: %v, want %s", set, err, want)
		}
	}
}

// Load must not panic, and its errors must be printable and point into the file.
func FuzzDecode(f *testing.F) {
	for _, text := range []string{"name: a\nlimits: {rate: 1}\n", "- a\n- b: [c]", "a: |\n  x\n", "---\n...\n",
		"a: &b c\nd: *b", "name:\u00a0“a”\nlimits: {rate: 1,000}", "\xff\xfea\x00", "? a\n: b", "{"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, err := decode(text)
		e := (*config.Error)(nil)
		if err != nil && !errors.As(err, &e) {
			t.Fatalf("got %v, want a *config.Error", err)
		}
		if err != nil && e.Line > strings.Count(text, "\n")+strings.Count(text, "\r")+1 {
			t.Errorf("line %d of %q: %v", e.Line, text, err)
		}
		if err != nil && (!utf8.ValidString(err.Error()) || strings.ContainsAny(err.Error(), "\x1b\r\x00")) {
			t.Errorf("message %q", err)
		}
	})
}
