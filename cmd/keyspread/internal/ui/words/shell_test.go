package words

import "testing"

func TestShellQuote(t *testing.T) {
	for word, want := range map[string]string{
		"key=order_id": "key=order_id", "count=count(*)": "'count=count(*)'", `key="a, b"`: `'key="a, b"'`, "it's": `'it'\''s'`, "": "''",
	} {
		if got := ShellQuote(word); got != want {
			t.Errorf("%s: %s, want %s", word, got, want)
		}
	}
}
