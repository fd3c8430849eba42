package partition

import (
	"encoding/hex"
	"fmt"
	"strings"
	"unicode/utf8"
)

// A KeyText is the JSON representation of a key. Result types embed it:
//
//	null key         {"key": null}
//	valid UTF-8      {"key": "user-8831"}
//	any other bytes  {"key": "\ufffd(", "keyHex": "c328"}
type KeyText struct {
	// Key is the text, or nil for the null key. Invalid UTF-8 is replaced by U+FFFD.
	Key *string `json:"key"`
	// KeyHex holds the exact bytes in hexadecimal if the key is not valid UTF-8.
	KeyHex string `json:"keyHex,omitempty"`
}

// TextOf returns the KeyText for a non-null key.
func TextOf(text string) KeyText {
	if utf8.ValidString(text) {
		return KeyText{Key: &text}
	}
	readable := strings.ToValidUTF8(text, "\uFFFD")
	return KeyText{Key: &readable, KeyHex: hex.EncodeToString([]byte(text))}
}

// Bytes returns the exact bytes of the text, or nil for the null key. It fails if KeyHex is not
// hexadecimal.
func (k KeyText) Bytes() ([]byte, error) {
	switch {
	case k.KeyHex != "":
		b, err := hex.DecodeString(k.KeyHex)
		if err != nil {
			return nil, fmt.Errorf("keyHex %q: %w", k.KeyHex, err)
		}
		return b, nil
	case k.Key == nil:
		return nil, nil
	default:
		return []byte(*k.Key), nil
	}
}

// nameRunes is the length at which [KeyText.Name] truncates keys.
const nameRunes = 64

// Name formats the key for a message. It quotes ambiguous keys, shows binary keys in hexadecimal
// and truncates long keys. The result is valid UTF-8, but is not escaped.
func (k KeyText) Name() string {
	switch {
	case k.Key == nil:
		return "null"
	case k.KeyHex != "":
		return truncate("0x" + k.KeyHex)
	case *k.Key == "" || *k.Key == "null" || strings.ContainsAny(*k.Key, " \t\""):
		return `"` + truncate(*k.Key) + `"`
	}
	return truncate(*k.Key)
}

func truncate(text string) string {
	if utf8.RuneCountInString(text) <= nameRunes {
		return text
	}
	return string([]rune(text)[:nameRunes]) + "…"
}
