package partition

import (
	"encoding/hex"
	"encoding/json"
	"unicode/utf8"
)

// A Name is a key, a tenant or a group member, as it appears in a result.
//
// Names are other people's data. Package fmt prints only their kind, so a name cannot end up in a message or a log
// by accident. [Name.Reveal] and JSON give the text. Names are comparable, and the zero value is the null key.
type Name struct {
	text    string
	kind    nameKind
	present bool
	rank    int32 // see Name.Generated
}

type nameKind uint8

const (
	keyKind nameKind = iota
	tenantKind
	memberKind
)

// KeyName returns the name of a key that is not null. The text is the key before any [KeyEncoding].
func KeyName(text string) Name { return Name{text: text, kind: keyKind, present: true} }

// TenantName returns the name of a tenant. The empty text stands for no tenant, and gives the zero Name.
func TenantName(text string) Name {
	if text == "" {
		return Name{}
	}
	return Name{text: text, kind: tenantKind, present: true}
}

// MemberName returns the name of a member of a consumer group. The empty text gives the zero Name.
func MemberName(id string) Name {
	if id == "" {
		return Name{}
	}
	return Name{text: id, kind: memberKind, present: true}
}

// IsZero reports whether n is the null key, or stands for no tenant or member.
func (n Name) IsZero() bool { return !n.present }

// Equal reports whether n and other have the same kind and text.
func (n Name) Equal(other Name) bool { return n.Generated(0) == other.Generated(0) }

// Kind returns "key", "tenant" or "member".
func (n Name) Kind() string { return [...]string{"key", "tenant", "member"}[n.kind] }

// Reveal returns the text of n, which need not be valid UTF-8. It returns "" for the zero Name.
func (n Name) Reveal() string { return n.text }

// Replace returns a name of the same kind with another text, such as a pseudonym.
func (n Name) Replace(text string) Name { return Name{text, n.kind, true, n.rank} }

// Generated returns n as the name of a key or tenant that a generator has made up. A reader would look for such a name
// in vain, so output gives the rank instead, which is 1 for the largest.
func (n Name) Generated(rank int) Name {
	n.rank = int32(rank)
	return n
}

// Rank returns the rank of a name from [Name.Generated], and 0 for a real name.
func (n Name) Rank() int { return int(n.rank) }

// String returns the kind in angle brackets, and not the text.
func (n Name) String() string { return "<" + n.Kind() + ">" }

// MarshalJSON writes a string, or null for the zero Name. Text that is not valid UTF-8 becomes {"hex": "c328"}.
func (n Name) MarshalJSON() ([]byte, error) {
	switch {
	case n.IsZero():
		return []byte("null"), nil
	case !utf8.ValidString(n.text):
		return json.Marshal(map[string]string{"hex": hex.EncodeToString([]byte(n.text))})
	}
	return json.Marshal(n.text)
}

// UnmarshalJSON reads what [Name.MarshalJSON] writes, and keeps the kind of n.
func (n *Name) UnmarshalJSON(data []byte) error {
	var binary struct{ Hex *string }
	if json.Unmarshal(data, &binary) == nil && binary.Hex != nil {
		text, err := hex.DecodeString(*binary.Hex)
		*n = n.Replace(string(text))
		return err
	}
	var text *string
	err := json.Unmarshal(data, &text)
	if text != nil {
		*n = n.Replace(*text)
	}
	return err
}

// UnmarshalText sets the text of n, and keeps its kind.
func (n *Name) UnmarshalText(text []byte) error {
	*n = n.Replace(string(text))
	return nil
}
