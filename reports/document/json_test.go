package document

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"unicode/utf8"

	"gotest.tools/v3/assert"
)

func FuzzMarshalJSON(f *testing.F) {
	for _, s := range []string{"", "\xff", "a\xc3(", `\ufffd`, "\ufffd", "\\\xff", "<\u2028\u009b\U000e0041\"\x7f"} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		data, err := MarshalJSON(s, "")
		if !utf8.ValidString(s) {
			if !errors.Is(err, errInvalidUTF8) {
				t.Errorf("MarshalJSON(%+q): got %v, want errInvalidUTF8", s, err)
			}
			return
		}
		if r := invisibleRune(strings.TrimSpace(string(data))); r >= 0 {
			t.Errorf("%+q contains the invisible character %U", data, r)
		}
		var got string
		if err := json.Unmarshal(data, &got); err != nil || got != s {
			t.Errorf("%+q decodes as %+q, %v", s, got, err)
		}
	})
}

func TestJSONHasOneListOfFindings(t *testing.T) {
	encode := func(d *Document) (string, error) {
		var text strings.Builder
		err := Encode(&text, JSON, d)
		return text.String(), err
	}
	own := map[string]any{"findings": []string{"own"}}
	text, err := encode(&Document{Result: own})
	assert.NilError(t, err)
	assert.Check(t, strings.Count(text, `"findings"`) == 1 && strings.Contains(text, `"own"`), text)

	_, err = encode(&Document{Result: own, Findings: []Finding{{Text: "worded"}}})
	assert.ErrorContains(t, err, "findings")

	text, err = encode(&Document{Result: map[string]any{"nested": own}, Findings: []Finding{{Text: "worded"}}})
	assert.NilError(t, err)
	assert.Check(t, strings.Contains(text, `"own"`) && strings.Contains(text, `"worded"`), text)
}
