package words

import (
	"testing"

	"github.com/keyspread/keyspread/partition"
)

func TestKeyName(t *testing.T) {
	for key, want := range map[string]string{
		"": "(empty)", "a": "a", `"a"`: `"a"`, "\xc3(": "\xc3(",
		"(null)": `"(null)"`, `"(null)"`: `""(null)""`, "(empty)": `"(empty)"`,
	} {
		if got := NameInCell(partition.KeyName(key)); got != want {
			t.Errorf("inCell(%q) = %q, want %q", key, got, want)
		}
	}
	if got := NameInCell(partition.Name{}); got != "(null)" {
		t.Errorf("the null key is named %q", got)
	}
}
