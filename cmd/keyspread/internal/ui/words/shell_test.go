package words

import "testing"

func TestShellQuote(t *testing.T) {
	for word, want := range map[string]string{
		"key=order_id": "key=order_id", "count=count(*)": "'count=count(*)'", `key="a, b"`: `'key="a, b"'`, "it's": `'it'\''s'`, "": "''",
		"größe": "'größe'", `kcat:\t`: `'kcat:\t'`,
		"Total\nlogins": `$'Total\nlogins'`, "it's\x1b[2J": `$'it\'s\x1b[2J'`, "a\\\t": `$'a\\\t'`, "gr\xf6\xdfe": `$'gr\xf6\xdfe'`,
		"user\u00a0id": `$'user\xc2\xa0id'`,
	} {
		if got := ShellQuote(word); got != want {
			t.Errorf("%s: %s, want %s", word, got, want)
		}
	}
}
