package dedup

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Fields names the fields of a message that together stand for one effect, such as
// payment_id, or email_id+recipient where one e-mail goes to several people. A field
// too few merges effects that are different, and the second of them never happens;
// a field too many tells deliveries of one effect apart, and it happens twice.
type Fields struct {
	written []string // as the user wrote them
	names   []string // sorted, so that the order in which they are written is no matter
}

// ParseFields reads field names joined by plus signs. It refuses a name that stands
// for a delivery or a place in a broker rather than for an effect, unless an
// exclamation mark follows it (message_id!), which says that in these messages it
// means something else.
func ParseFields(text string) (Fields, error) { return parseFields(text, false) }

// ParseFieldsForced reads field names as [ParseFields] does and refuses none, for
// those who want to see what a wrong key does.
func ParseFieldsForced(text string) (Fields, error) { return parseFields(text, true) }

func parseFields(text string, forceAll bool) (Fields, error) {
	if strings.TrimSpace(text) == "" {
		return Fields{}, errors.New("no key fields: name those that stand for one effect, such as payment_id or email_id+recipient")
	}
	var f Fields
	for part := range strings.SplitSeq(text, "+") {
		name, forced := strings.CutSuffix(strings.TrimSpace(part), "!")
		switch {
		case name == "":
			return Fields{}, fmt.Errorf("key fields %q: a name is missing beside a +", text)
		case strings.ContainsFunc(name, unprintable):
			return Fields{}, fmt.Errorf("key fields %q: the name %q has a character that names do not have: join names by +", text, name)
		case slices.Contains(f.names, name):
			return Fields{}, fmt.Errorf("key fields %q: %s is there twice", text, name)
		}
		if why := deliveryField(name); why != "" && !forced && !forceAll {
			return Fields{}, fmt.Errorf("key fields %q: %s %s: use the identifier of the effect itself, or write %s! if this field is that", text, name, why, name)
		}
		f.written = append(f.written, strings.TrimSpace(part))
		f.names = append(f.names, name)
	}
	slices.Sort(f.names)
	return f, nil
}

func unprintable(r rune) bool { return r <= ' ' || r == 0x7f || r == '!' || r == '\ufffd' }

// String returns the names as they were written.
func (f Fields) String() string { return strings.Join(f.written, "+") }

// Names returns the names in the order in which a key has their values.
func (f Fields) Names() []string { return slices.Clone(f.names) }

// Key makes the key of a message whose fields value returns; ok is false where the
// message lacks one.
func (f Fields) Key(value func(name string) (text string, ok bool)) (Key, error) {
	key, err := f.AppendKey(nil, value)
	return key, err
}

// AppendKey appends the key to dst, which it returns as it was on an error. A key is
// the value of each field in the order of their names, each preceded by its length as
// a varint: values of different messages never run together into the same key. Values
// are bytes: the same number in another spelling is another key.
//
// The names are not in the key. Effects of different kinds belong in stores, tables or
// prefixes of their own.
func (f Fields) AppendKey(dst []byte, value func(name string) (text string, ok bool)) ([]byte, error) {
	if len(f.names) == 0 {
		return dst, errors.New("no key fields: make them with ParseFields")
	}
	key := dst
	for _, name := range f.names {
		text, ok := value(name)
		switch {
		case !ok:
			return dst, fmt.Errorf("the message has no field %s, which is part of its dedup key: without it different effects would be one", name)
		case text == "":
			return dst, fmt.Errorf("field %s is empty, and part of the dedup key: different effects would be one", name)
		case len(text) > MaxKeyBytes:
			return dst, fmt.Errorf("field %s of %d bytes: a dedup key has %d at most: use the identifier of the effect, not its content", name, len(text), MaxKeyBytes)
		}
		key = binary.AppendUvarint(key, uint64(len(text)))
		key = append(key, text...)
	}
	if err := CheckKey(key[len(dst):]); err != nil {
		return dst, fmt.Errorf("key fields %s: %w", f, err)
	}
	return key, nil
}
