package textfile

import (
	"io"
	"strings"
	"testing"
	"testing/iotest"
)

func TestNewReader(t *testing.T) {
	for name, c := range map[string]struct{ saved, want string }{
		"UTF-8":                 {"Sø\n", "Sø\n"},
		"UTF-8 with a mark":     {"\xEF\xBB\xBFSø\n", "Sø\n"},
		"UTF-16, little-endian": {"\xFF\xFES\x00\xF8\x00\n\x00", "Sø\n"},
		"UTF-16, big-endian":    {"\xFE\xFF\x00S\x00\xF8\x00\n", "Sø\n"},
		"a code page":           {"S\xF8\n", "S\xF8\n"},
		"binary after a mark":   {"\xEF\xBB\xBF\xFF\x00", "\xFF\x00"},
		"two marks":             {"\xEF\xBB\xBF\xEF\xBB\xBFa", "\ufeffa"},
		"half a mark":           {"\xEF\xBBa", "\xEF\xBBa"},
		"only a mark":           {"\xEF\xBB\xBF", ""},
		"one byte":              {"a", "a"},
	} {
		got, err := io.ReadAll(NewReader(iotest.OneByteReader(strings.NewReader(c.saved))))
		if err != nil || string(got) != c.want {
			t.Errorf("%s: got %q, %v, want %q", name, got, err, c.want)
		}
	}
}
