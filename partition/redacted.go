package partition

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// Redacted describes a [KeyTable] that stores hashes instead of keys. Any client that uses one of
// these hashes can still place the keys at any partition count. Null and empty keys are never
// redacted.
//
// Redaction prevents accidental disclosure, but does not stop an attacker. A 4-byte key can be
// computed directly from its murmur2 or crc32 hash. An 8-byte key can be recovered from both in at
// most 2^32 steps. Longer keys can be found by hashing guesses.
type Redacted struct {
	// Hashes lists the stored hash functions and must not be empty. A hash that this version does
	// not implement has only Name and Bits.
	Hashes []Hash

	// Encoding is the key encoding that was applied before hashing.
	Encoding KeyEncoding

	// These properties of the original keys determine whether a client accepts them.
	UTF8     bool // every key is valid UTF-8
	RunesMax int  // maximum length in characters; 0 if no key is redacted
	Size     int  // common length in bytes; 0 if lengths differ

	// Names holds optional display names by key index.
	Names map[int]string
}

// HashNamed looks up a hash by its own name or by a client name, for keys in encoding e. The error
// lists the valid hash names.
func HashNamed(name string, e KeyEncoding) (Hash, error) {
	if c, err := Lookup(name); err == nil && !c.IgnoresKey() {
		return c.ForEncoding(e).Hash, nil
	}
	var names []string
	for _, c := range Clients() {
		h := c.ForEncoding(e).Hash
		if c.IgnoresKey() || slices.Contains(names, h.Name) {
			continue
		}
		if h.Name == name {
			return h, nil
		}
		names = append(names, h.Name)
	}
	return Hash{}, fmt.Errorf("unknown hash %q: want %s, or a client preset that hashes the key",
		name, strings.Join(names, ", "))
}

func (h Hash) bytes() int { return (h.Bits + 7) / 8 }

// Len returns the size of one redacted key in bytes.
func (h *Redacted) Len() int {
	n := 0
	for _, hash := range h.Hashes {
		n += hash.bytes()
	}
	return n
}

// AppendDigests appends the redacted form of a non-empty key to dst: one big-endian digest for
// each of Hashes. It also updates UTF8, RunesMax and Size. Every hash must have a Sum function.
func (h *Redacted) AppendDigests(dst, key []byte) []byte {
	h.mergeProperties(&Redacted{UTF8: utf8.Valid(key), RunesMax: utf8.RuneCount(key), Size: len(key)})
	var word [16]byte
	for _, hash := range h.Hashes {
		d := hash.Sum(key)
		binary.BigEndian.PutUint64(word[:8], d.Hi)
		binary.BigEndian.PutUint64(word[8:], d.Lo)
		dst = append(dst, word[16-hash.bytes():]...)
	}
	return dst
}

func (h *Redacted) mergeProperties(other *Redacted) {
	switch {
	case other.RunesMax == 0:
		return
	case h.RunesMax == 0:
		h.UTF8, h.RunesMax, h.Size = other.UTF8, other.RunesMax, other.Size
		return
	}
	h.UTF8 = h.UTF8 && other.UTF8
	h.RunesMax = max(h.RunesMax, other.RunesMax)
	if h.Size != other.Size {
		h.Size = 0
	}
}

// Common describes the union of two redacted tables with the same encoding. It keeps the hashes
// that both have, in h's order, and drops Names.
func (h *Redacted) Common(other *Redacted) *Redacted {
	common := &Redacted{Encoding: h.Encoding, UTF8: h.UTF8, RunesMax: h.RunesMax, Size: h.Size}
	common.mergeProperties(other)
	for _, hash := range h.Hashes {
		if other.find(hash.Name) >= 0 {
			common.Hashes = append(common.Hashes, hash)
		}
	}
	return common
}

// Project appends a redacted key to dst, keeping only the digests that other.Hashes lists. All of
// those hashes must also be in h.Hashes.
func (h *Redacted) Project(dst, digests []byte, other *Redacted) []byte {
	for _, hash := range other.Hashes {
		from, bytes := h.span(h.find(hash.Name))
		dst = append(dst, digests[from:from+bytes]...)
	}
	return dst
}

// find returns the index of the named hash, or -1.
func (h *Redacted) find(name string) int {
	return slices.IndexFunc(h.Hashes, func(hash Hash) bool { return hash.Name == name })
}

// span returns the offset and length of digest i within a redacted key.
func (h *Redacted) span(i int) (from, bytes int) {
	for _, hash := range h.Hashes[:i] {
		from += hash.bytes()
	}
	return from, h.Hashes[i].bytes()
}

func (h *Redacted) names() string {
	list := make([]string, len(h.Hashes))
	for i, hash := range h.Hashes {
		list[i] = hash.Name
	}
	if last := len(list) - 1; last > 0 {
		return strings.Join(list[:last], ", ") + " and " + list[last]
	}
	return list[0]
}

// MarkRedacted declares that the table's non-empty keys came from [Redacted.AppendDigests]. It
// panics if a key has the wrong length.
func (t *KeyTable) MarkRedacted(h *Redacted) {
	for i := range t.Len() {
		if n := len(t.Key(i)); n != 0 && n != h.Len() {
			panic(fmt.Sprintf("redacted key %d has %d bytes, want %d", i, n, h.Len()))
		}
	}
	t.redacted = h
}

// Redacted returns the table's redaction details, or nil if it holds the original keys.
func (t *KeyTable) Redacted() *Redacted { return t.redacted }

func (t *KeyTable) isRedacted(i int) bool { return t.redacted != nil && len(t.Key(i)) > 0 }

// CheckClient returns an error if the table is redacted and lacks the information to place keys
// with client c and encoding e. Call it before [NewDigests].
func (t *KeyTable) CheckClient(c *Client, e KeyEncoding) error {
	h := t.redacted
	switch {
	case h == nil:
		return nil
	case !h.Encoding.Equal(e):
		return fmt.Errorf("the keys were redacted with key encoding %v, not %v: use --key-encoding %[1]v, "+
			"or recreate the profile", h.Encoding, e)
	case h.RunesMax == 0:
		return nil
	}
	c = c.ForEncoding(e)
	rule, err := h.rule(c)
	if err != nil || rule != Hashed || h.find(c.Hash.Name) >= 0 {
		return err
	}
	return fmt.Errorf("the redacted profile has only %s hashes, but %s needs %s: "+
		"recreate it with --hashes %[3]s or without --redact", h.names(), c.Name, c.Hash.Name)
}

// rule returns the rule that c applies to all redacted keys. It fails if c would reject only some
// keys, because the hashes do not reveal which ones.
func (h *Redacted) rule(c *Client) (Rule, error) {
	unknown := func(what string) (Rule, error) {
		return Refused, fmt.Errorf("%s accepts only %s, and some redacted keys do not qualify: "+
			"recreate the profile without --redact", c.Name, what)
	}
	switch {
	case c.Size > 0 && h.Size == 0:
		return unknown(fmt.Sprintf("keys of %d bytes", c.Size))
	case c.Size > 0 && h.Size != c.Size:
		return Refused, nil
	case c.Keyed != Hashed:
		return c.Keyed, nil
	case c.Text && !h.UTF8:
		return unknown("UTF-8 keys")
	case c.MaxRunes > 0 && h.RunesMax > c.MaxRunes:
		return unknown(fmt.Sprintf("keys of up to %d characters", c.MaxRunes))
	}
	return Hashed, nil
}

// RuleOf returns the rule that c applies to key i. It may panic if [KeyTable.CheckClient] would
// fail.
func (t *KeyTable) RuleOf(i int, c *Client) Rule {
	if !t.isRedacted(i) {
		return c.RuleOf(t.Key(i))
	}
	rule, err := t.redacted.rule(c)
	if err != nil {
		panic(err)
	}
	return rule
}

// Text decodes key i for output. A redacted key is shown by its display name, or else by
// [Redacted.Short].
func (t *KeyTable) Text(i int, e KeyEncoding) KeyText {
	if t.Key(i) == nil {
		return KeyText{}
	}
	if !t.isRedacted(i) {
		return TextOf(e.Text(t.Key(i)))
	}
	if name, ok := t.redacted.Names[i]; ok {
		return TextOf(name)
	}
	return TextOf(t.redacted.Short(t.Key(i)))
}

// Short formats the first digest of a redacted key, as in "murmur2:1a2b3c4d".
func (h *Redacted) Short(digests []byte) string {
	hash := h.Hashes[0]
	return hash.Name + ":" + hex.EncodeToString(digests[:hash.bytes()])
}

// storedSum returns a replacement for hash.Sum that reads the digest from a redacted key.
func (h *Redacted) storedSum(hash Hash) func(key []byte) Digest {
	index := h.find(hash.Name)
	return func(key []byte) Digest {
		if len(key) == 0 {
			return hash.Sum(key)
		}
		if index < 0 {
			panic("partition: the table has no " + hash.Name + " digests")
		}
		var b [16]byte
		offset, size := h.span(index)
		copy(b[16-size:], key[offset:])
		return digestOf(b)
	}
}
