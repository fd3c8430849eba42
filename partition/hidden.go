package partition

import (
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"
)

// Redacted says what is known of keys whose bytes are not known: a table with hidden
// keys (see [KeyTable.Hide]) holds of each its digests, so that every client that
// uses one of the hashes can be replayed at any partition count. The null key and
// the empty key are never hidden.
//
// That hides a key from readers, and not from somebody who wants to know it. The
// hashes are public functions that can be computed backwards:
//
//   - A key whose length is known and which has no more bits than its digests can be
//     computed from these: one of 4 bytes from murmur2 or from crc32 alone, in no time,
//     and one of up to 8 bytes from both, in 2^32 steps at most. That is every int32
//     and int64. Of shorter and of text keys even fewer steps are needed, and Size and
//     RunesMax tell the length.
//   - A longer key is found by whoever has it among candidates and hashes them.
type Redacted struct {
	// Hashes are those of which a key's digests are, at least one. Of a hash that this
	// version does not know, only Name and Bits are set.
	Hashes []Hash

	// Encoding is how the texts of the keys became the bytes that were hashed.
	Encoding KeyEncoding

	// What the rules of some clients depend on.
	UTF8     bool // every key is valid UTF-8
	RunesMax int  // the longest key in characters, 0 if no key is hidden
	Size     int  // the length of every key in bytes, 0 if they differ

	// Names are what is shown of some keys, by their index in the table.
	Names map[int]string
}

// HashNamed returns the hash that a client uses for keys of an encoding, by the
// name of the hash or of the client. The error lists the names of hashes.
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
	return Hash{}, fmt.Errorf("unknown hash %q: want %s, or a client preset that hashes the key", name, strings.Join(names, ", "))
}

// bytes is the length of a digest of the hash, as a hidden key holds it.
func (h Hash) bytes() int { return (h.Bits + 7) / 8 }

// Len is the length of the digests of one key in bytes.
func (h *Redacted) Len() int {
	n := 0
	for _, hash := range h.Hashes {
		n += hash.bytes()
	}
	return n
}

// AppendDigests appends the digests of a key, neither null nor empty, to dst, as a
// table of hidden keys holds them: in the order of the hashes, big-endian, each in
// as many bytes as its bits need. It takes the key into account in UTF8, RunesMax
// and Size, which begin as true, 0 and 0. Every hash must be a known one.
func (h *Redacted) AppendDigests(dst, key []byte) []byte {
	h.note(&Redacted{UTF8: utf8.Valid(key), RunesMax: utf8.RuneCount(key), Size: len(key)})
	var word [16]byte
	for _, hash := range h.Hashes {
		d := hash.Sum(key)
		binary.BigEndian.PutUint64(word[:8], d.Hi)
		binary.BigEndian.PutUint64(word[8:], d.Lo)
		dst = append(dst, word[16-hash.bytes():]...)
	}
	return dst
}

// note takes what is true of other keys into account.
func (h *Redacted) note(other *Redacted) {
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

// Common returns what is known of the keys of both tables together: the hashes
// that both have, in the order of h, and no names. Both have one encoding.
func (h *Redacted) Common(other *Redacted) *Redacted {
	common := &Redacted{Encoding: h.Encoding, UTF8: h.UTF8, RunesMax: h.RunesMax, Size: h.Size}
	common.note(other)
	for _, hash := range h.Hashes {
		if other.find(hash.Name) >= 0 {
			common.Hashes = append(common.Hashes, hash)
		}
	}
	return common
}

// Project appends those digests of a hidden key that other has, too, in the order
// of other, whose hashes are all among those of h.
func (h *Redacted) Project(dst, digests []byte, other *Redacted) []byte {
	for _, hash := range other.Hashes {
		from, bytes := h.place(h.find(hash.Name))
		dst = append(dst, digests[from:from+bytes]...)
	}
	return dst
}

// find returns the index of the hash with the name, or -1.
func (h *Redacted) find(name string) int {
	return slices.IndexFunc(h.Hashes, func(hash Hash) bool { return hash.Name == name })
}

// place returns where the digest of the i'th hash begins, and its length.
func (h *Redacted) place(i int) (from, bytes int) {
	for _, hash := range h.Hashes[:i] {
		from += hash.bytes()
	}
	return from, h.Hashes[i].bytes()
}

// names lists the hashes for a message.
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

// MarkRedacted declares that the keys of the table, but for the null key and the empty
// one, are hidden: what was added is not their bytes but their digests, see
// [Hidden.AppendDigests]. It panics if a key has another length than digests have.
func (t *KeyTable) MarkRedacted(h *Redacted) {
	for i := range t.Len() {
		if n := len(t.Key(i)); n != 0 && n != h.Len() {
			panic(fmt.Sprintf("redacted key %d has %d bytes, want %d", i, n, h.Len()))
		}
	}
	t.redacted = h
}

// Redacted returns what is known of the hidden keys of the table, nil if the bytes
// of all keys are known.
func (t *KeyTable) Redacted() *Redacted { return t.redacted }

// isRedacted reports whether key i is hidden.
func (t *KeyTable) isRedacted(i int) bool { return t.redacted != nil && len(t.Key(i)) > 0 }

// CheckClient returns an error unless it can be said where the client puts every key
// of the table, if the texts of keys became bytes with the given encoding. That can
// be said of all keys whose bytes are known. Ask before [NewDigests], with the client
// as the registry has it.
func (t *KeyTable) CheckClient(c *Client, e KeyEncoding) error {
	h := t.redacted
	switch {
	case h == nil:
		return nil
	case h.Encoding != e:
		return fmt.Errorf("the keys were redacted with key encoding %v, not %v: use --key-encoding %[1]v, or recreate the profile", h.Encoding, e)
	case h.RunesMax == 0:
		return nil
	}
	c = c.ForEncoding(e)
	rule, err := h.rule(c)
	if err != nil || rule != Hashed || h.find(c.Hash.Name) >= 0 {
		return err
	}
	return fmt.Errorf("the redacted profile has only %s hashes, but %s needs %s: recreate it with --hashes %[3]s or without --redact", h.names(), c.Name, c.Hash.Name)
}

// rule returns what the client does with the hidden keys. The error says that it
// depends on what is not known of them.
func (h *Redacted) rule(c *Client) (Rule, error) {
	unknown := func(what string) (Rule, error) {
		return Refused, fmt.Errorf("%s accepts only %s, and some redacted keys do not qualify: recreate the profile without --redact", c.Name, what)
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

// RuleOf returns what the client does with key i, see [Client.RuleOf]. It panics
// if that is not known, see [KeyTable.Replays].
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

// Text returns the text of key i as results hold it, if the keys were read with the
// encoding. Of a hidden key it is its name, or else what [Hidden.Short]
// returns.
func (t *KeyTable) Text(i int, e KeyEncoding) KeyText {
	if !t.isRedacted(i) {
		return NewKeyText(t.Key(i), e)
	}
	if name, ok := t.redacted.Names[i]; ok {
		return TextOf(name)
	}
	return TextOf(t.redacted.Short(t.Key(i)))
}

// Short returns a short form of the digests of a key: the first, as in
// murmur2:1a2b3c4d.
func (h *Redacted) Short(digests []byte) string {
	hash := h.Hashes[0]
	return hash.Name + ":" + hex.EncodeToString(digests[:hash.bytes()])
}

// digests are the digests of a table of hidden keys. It panics if the table does
// not have those of the client.
func (h *Redacted) digests(t *KeyTable, c *Client) *Digests {
	d := &Digests{client: c}
	d.setRules(t)
	at := h.find(c.Hash.Name)
	from, bytes := 0, 0
	if at >= 0 {
		from, bytes = h.place(at)
	}
	sum := func(i int) (digest Digest) {
		key := t.Key(i)
		switch {
		case !d.hashes(i):
			return Digest{}
		case len(key) == 0:
			return c.Hash.Sum(key)
		case at < 0:
			panic("the table has no digests of " + c.Hash.Name)
		}
		for _, b := range key[from : from+bytes] {
			digest.Hi = digest.Hi<<8 | digest.Lo>>56
			digest.Lo = digest.Lo<<8 | uint64(b)
		}
		return digest
	}
	if c.Hash.Sum32 != nil {
		d.narrow = make([]uint32, t.Len())
		for i := range d.narrow {
			d.narrow[i] = uint32(sum(i).Lo)
		}
		return d
	}
	d.wide = make([]Digest, t.Len())
	for i := range d.wide {
		d.wide[i] = sum(i)
	}
	return d
}
