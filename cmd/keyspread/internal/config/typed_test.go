package config_test

import (
	"encoding/binary"
	"strings"
	"testing"
	"unicode/utf16"

	"gotest.tools/v3/assert"
	"gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

func TestAsPeopleSaveAndType(t *testing.T) {
	const clean = "name: Søren\non: true\nlimits:\n  rate: 1000\n  share: 0.5\nlist: [1, 2]\n"
	want := &target{Name: "Søren", On: true, Limits: &limits{Rate: 1000, Share: 0.5}, List: []int{1, 2}}
	wide := func(order binary.ByteOrder) string {
		text, _ := binary.Append(nil, order, utf16.Encode([]rune("\ufeff"+strings.ReplaceAll(clean, "\n", "\r\n"))))
		return string(text)
	}
	for name, text := range map[string]string{
		"a byte order mark":        "\ufeff" + clean,
		"UTF-16":                   wide(binary.LittleEndian),
		"UTF-16, big-endian":       wide(binary.BigEndian),
		"CR":                       strings.ReplaceAll(clean, "\n", "\r"),
		"non-breaking spaces":      strings.ReplaceAll(clean, " ", "\u00a0"),
		"those at the line's end":  strings.ReplaceAll(clean, "\n", "\u00a0\n"),
		"zero-width spaces":        strings.ReplaceAll(clean, "\n", "\u200b\n\ufeff"),
		"tabs after colons":        strings.ReplaceAll(clean, ": ", ":\t"),
		"curly quotes":             strings.Replace(clean, "name: Søren", "“name”: ‘Søren’", 1),
		"a capital":                strings.Replace(clean, "true", "True", 1),
		"thousands":                strings.Replace(clean, "1000", "1,000", 1),
		"a last separator":         clean + "---\n",
		"a code page in a comment": "# S\xf8ren\n" + clean,
	} {
		got, err := decode(text)
		assert.NilError(t, err, name)
		assert.Check(t, cmp.Equal(describe(got), describe(want)), name)
	}
}

func describe(v *target) string {
	text, _ := config.Marshal(v) // A target can be encoded.
	return string(text)
}

// A key can hold any character.
func TestNamesKeepTheirCharacters(t *testing.T) {
	for written, want := range map[string]string{
		"\"“a”:\u00a0\"": "“a”:\u00a0", "'\u00a0a'": "\u00a0a", "Acme\u00a0Inc": "Acme\u00a0Inc", "“a” or “b”": "“a” or “b”",
	} {
		got, err := decode("name: " + written)
		assert.NilError(t, err)
		assert.Equal(t, got.Name, want)
	}
}

func TestAmbiguousText(t *testing.T) {
	for _, c := range []struct{ text, want, fixed string }{
		{"name: S\xf8ren", `t.yaml:1:7: name: "S�ren" is not UTF-8; save the file as UTF-8`, "name: Søren"},
		{"n\x00a\x00", "it has zero bytes; save the file as UTF-8", "name: a"},
		{"```yaml\nname: a\n```", "t.yaml:1:1: invalid YAML: the line is Markdown", "name: a"},
		{"name: a\non:true\nlist: []", "t.yaml:2:1: invalid YAML: no space follows the colon", "name: a\non: true\nlist: []"},
		{"name: a\nlimits: {rate: 1 000}", `"1 000" is not one number; remove the spaces`, "name: a\nlimits: {rate: 1000}"},
		{"{name: “a, b”}", `t.yaml:1:8: "“a" starts with a curly quote`, `{name: "a, b"}`},
		{"name: a\nlimits: {rate: 1,000}", `t.yaml:2:16: rate: within braces, the comma divides "1,000"`, "name: a\nlimits: {rate: '1,000'}"},
		{"name: a\nlimits:\n  rate: 1\n  share: 1,500", `t.yaml:4:10: limits.share: the comma in "1,500"`, "name: a\nlimits: {rate: 1, share: 1.5}"},
	} {
		_, err := decode(c.text)
		assert.Check(t, cmp.ErrorContains(err, c.want))
		_, err = decode(c.fixed)
		assert.Check(t, err)
	}
	// As 1500, this limit on an imbalance would never fail.
	assert.ErrorContains(t, new(config.Factor).UnmarshalText([]byte("1,500")), "can separate decimals")
}

func TestValuesInAnyCase(t *testing.T) {
	got, err := decode("name: Red\ncolor: Red\nkind: HEAVY")
	assert.NilError(t, err)
	assert.Check(t, got.Name == "Red" && got.Color == "red" && got.Kind.name == "heavy", "%+v", got)
}
