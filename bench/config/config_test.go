package config_test

import (
	"errors"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/keyspread/keyspread/bench/config"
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
		return config.Problemf("write 5kg", "%s has no unit", config.Quote(string(text)))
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
	lookup := func(name string) (string, bool) {
		value, ok := map[string]string{"N": "12", "WHO": "me: too", "EMPTY": ""}[name]
		return value, ok
	}
	v, _, err := config.Load(strings.NewReader(text), "t.yaml", target{}, config.Overrides(set), config.Variables(lookup))
	return v, err
}

// TestMissing asserts that what is missing is shown as it could be written.
func TestMissing(t *testing.T) {
	var v struct {
		Rate   int      `json:"rate" jsonschema:"example=7"`
		Keys   []string `json:"keys" jsonschema:"minItems=1,example=a"`
		Limits *limits  `json:"limits"`
		Name   string   `json:"name"`
	}
	_, _, err := config.Load(strings.NewReader("{}"), "t.yaml", v)
	for _, want := range []string{
		"rate: is missing; write for example rate: 7\n", "keys: is missing; write for example keys: [a]\n",
		"limits: is missing; write it with fields below it, such as rate\n", "name: is missing\n",
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error %v, want %q", err, want)
		}
	}
}

// TestErrors asserts place, problem and fix of each kind of mistake.
func TestErrors(t *testing.T) {
	for _, row := range []struct{ text, want string }{
		{"name: a\nnam: b", `t.yaml:2:1: unknown field "nam"; did you mean name?`},
		{"name: a\nzzzzzzzz: b", `t.yaml:2:1: unknown field "zzzzzzzz"; there are name, on, limits`},
		{"name: a\nname: b", `t.yaml:2:1: name: given on line 1 already; keep one of them`},
		{"on: true", `t.yaml:1: name: is missing`},
		{"name: a\nlimits:\n  share: 1", `t.yaml:2: limits.rate: is missing`},
		{"name: 2024", `t.yaml:1:7: name: 2024 is not a text; put it in quotes`},
		{"name:", `t.yaml:1:7: name: has no value; write one, or leave the field out`},
		{"name: [a]", `t.yaml:1:7: name: a list is not a text`},
		{"name: a\non: yes", `t.yaml:2:5: on: "yes" is neither true nor false`},
		{"name: a\nlimits: {rate: '5'}", `t.yaml:2:16: limits.rate: "5" is not a number; write a number, without quotes`},
		{"name: a\nlimits: {rate: 1.5}", `t.yaml:2:16: limits.rate: 1.5 is not a whole number; write 2`},
		{"name: a\nlimits: {rate: 0x10}", `t.yaml:2:16: limits.rate: 0x10 is not a finite number in plain digits`},
		{"name: a\nlimits: {rate: 012}", `t.yaml:2:16: limits.rate: 012 is not a finite number in plain digits`},
		{"name: a\nlimits: {rate: 1, share: .nan}", `t.yaml:2:26: limits.share: .nan is not a finite number`},
		{"name: a\nlimits: {rate: 1, seed: -1}", `t.yaml:2:25: limits.seed: -1 is out of range`},
		{"name: a\nlimits: 5", `t.yaml:2:9: limits: 5 is not a mapping of fields; write fields below it, such as rate`},
		{"name: a\nlist: 5", `t.yaml:2:7: list: 5 is not a list; write it in brackets`},
		{"name: a\nlist: [1, x]", `t.yaml:2:11: list[1]: "x" is not a number`},
		{"name: a\nitems: [{rate: 1}, {rat: 1}]", `t.yaml:2:21: items[1]: unknown field "rat"; did you mean rate?`},
		{"name: a\nkind: heav", `t.yaml:2:7: kind: unknown "heav"; did you mean heavy?`},
		{"name: a\nkind: {heavy: {rate: 1}, plain: {}}", `t.yaml:2:8: kind: 2 names where one is chosen`},
		{"name: a\nkind: {heavy: {rat: 1}}", `t.yaml:2:16: kind.heavy: unknown field "rat"; did you mean rate?`},
		{"name: a\ncolor: rad", `t.yaml:2:8: color: unknown "rad"; did you mean red?`},
		{"name: a\nsize: 5", `t.yaml:2:7: size: "5" has no unit; write 5kg`},
		{"name: a\nsize: $M", `t.yaml:2:7: size: $M is not set; set it in the environment, or write $$ for a dollar`},
		{"name: a$", `t.yaml:1:7: name: "a$" has a $ without a name`},
		{"name: &x a\nsize: *x", `t.yaml:1:7: a YAML anchor, which is not read; write the value itself`},
		{"name: !!str a", `t.yaml:1:7: a YAML tag, which is not read`},
		{"name: a\n<<: {on: true}", `t.yaml:2:1: the name of a field is mergekey`},
		{"name: [a", `t.yaml:1:7: not YAML: `},
		{"name: a\nlimits:\n  \trate: 1\n  \tshare: 1", `t.yaml:4:3: not YAML: the line is indented with a tab; indent with spaces`},
		{"name: a\n\tb: c", `t.yaml:2:1: not YAML: the line is indented with a tab`},
		{"limits:\n  rate: 1\n    share: 1", `t.yaml:2:9: not YAML: mapping value is not allowed in this context; indent the fields of one level alike`},
		{"name: a\nkind: {heavy: {rate: 0}}", `t.yaml:2:22: kind.heavy.rate: 0 is not from 1 to 9; write for example 7`},
		{"- a", `t.yaml:1:1: a list is not a mapping of fields`},
	} {
		_, err := decode(row.text)
		if err == nil || !strings.HasPrefix(err.Error(), row.want) {
			t.Errorf("%q:\n got %v\nwant %s", row.text, err, row.want)
		}
		if e := (*config.Error)(nil); err != nil && (!errors.As(err, &e) || e.Line > 0 && !strings.Contains(e.Excerpt, ">")) {
			t.Errorf("%q: no excerpt in %v", row.text, err)
		}
	}
}

func TestDecode(t *testing.T) {
	v, err := decode("# comment\n---\nname: \"$WHO$$\"\nlimits: {rate: $N, share: 1_000.5, seed: 18446744073709551615}\nlist: [1e3, 2_000]\nkind: heavy\nsize: ${N}kg\n---\n# end\n")
	if err == nil {
		if v.Name != "me: too$" || v.Limits.Rate != 12 || v.Limits.Share != 1000.5 || v.Limits.Seed != 1<<64-1 || v.List[0] != 1000 || v.List[1] != 2000 || v.kindRate() != 7 || v.Size != "12kg" {
			err = errors.New("wrong values")
		}
	}
	if err != nil {
		t.Errorf("%v: %+v", err, v)
	}
}

func (v target) kindRate() int { return v.Kind.at.Rate }

// TestSet changes and adds values by their path; what is wrong names the flag.
func TestSet(t *testing.T) {
	const text = "name: a\nkind: heavy\nitems: [{rate: 1}]\n"
	v, err := decode(text, "limits.rate=5", "kind.heavy.rate=9", "items[0].rate=2", "items[1].rate=3", "list=[4, 5]", "name=b c", "on=true")
	if err != nil || v.Limits.Rate != 5 || v.kindRate() != 9 || v.Items[0].Rate != 2 || v.Items[1].Rate != 3 || v.List[1] != 5 || v.Name != "b c" || !v.On {
		t.Errorf("%v: %+v", err, v)
	}
	for set, want := range map[string]string{
		"limits.rat=5":    `--set limits.rat=5: limits: unknown field "rat"; did you mean rate?`,
		"name=5":          `--set name=5: name: 5 is not a text`,
		"items[3].rate=5": `--set items[3].rate=5: there is no items[3]: the list has 1 item, [0]`,
		"items[x].rate=5": `--set items[x].rate=5: the path "items[x].rate" has no number in its brackets`,
		"name.x=5":        `--set name.x=5: there is no name.x: what is around it is "a"`,
		".x=5":            `--set .x=5: the path ".x" has an empty name`,
		"name=[":          `--set name=[: not YAML`,
		"on=":             `--set on=: on: has no value`,
	} {
		if _, err := decode(text, set); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("--set %s: %v, want %s", set, err, want)
		}
	}
}

// FuzzDecode asserts that no text makes the parser panic, and that errors point
// into the file.
func FuzzDecode(f *testing.F) {
	for _, text := range []string{"name: a\nlimits: {rate: 1}\n", "- a\n- b: [c]", "a: |\n  x\n", "---\n...\n", "a: &b c\nd: *b", "? a\n: b", "{", "name: $N${N}$$"} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		_, err := decode(text)
		e := (*config.Error)(nil)
		if err != nil && !errors.As(err, &e) {
			t.Fatalf("%v, which is no Error", err)
		}
		if err != nil && e.Line > strings.Count(text, "\n")+strings.Count(text, "\r")+1 {
			t.Errorf("line %d of %q: %v", e.Line, text, err)
		}
		if err != nil && (!utf8.ValidString(err.Error()) || strings.ContainsAny(err.Error(), "\x1b\r\x00")) {
			t.Errorf("message %q", err)
		}
	})
}
