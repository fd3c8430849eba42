package reports

import (
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"unicode/utf8"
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
