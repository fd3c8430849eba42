package salting

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
)

// A Codec appends a salt to a key and removes it again: "user-8831" with salt 7 is "user-8831#7".
// Producers that use partition/deploy keep their keys unchanged and do not need it.
//
// A Codec works on the text of a key. With a JSON serialiser, salt the text before serialising it, and split the text after
// deserialising it. Keys that are numbers or binary data take no salt (see [TakesSuffix]), so use partition/deploy for those.
//
// Any key can be decoded, provided that producers use [Codec.Append] for salted keys and
// [Codec.AppendPlain] for all others. AppendPlain changes only keys that look salted, by appending
// a separator: "user#7" becomes "user#7#". Such a key then moves to another partition, so choose a Separator that no key
// contains. Deploy the consumers first, so that they can split the first salted key. The encoding is one-to-one:
//
//	suffix          meaning
//	#NUMBER         the key before the last #, with salt NUMBER
//	#NUMBER#…#      an unsalted key, after removing the last #
//	anything else   an unsalted key
//
// NUMBER is a decimal from 0 to 2147483647, without a sign or leading zeros.
type Codec struct {
	// Separator precedes the salt. The default is '#'. It must not be a digit.
	Separator byte
}

// maxSalt is the largest salt of a [Codec].
const maxSalt = math.MaxInt32

// Append appends the salted key to dst. It panics if salt is outside [0, 2^31) or the separator
// is a digit.
func (c Codec) Append(dst, key []byte, salt int) []byte {
	if salt < 0 || salt > maxSalt {
		panic(fmt.Sprintf("salting: salt %d must be from 0 to %d", salt, maxSalt))
	}
	dst = append(dst, key...)
	dst = append(dst, c.separator())
	return strconv.AppendInt(dst, int64(salt), 10)
}

// AppendPlain appends an unsalted key to dst, escaping it if it looks salted. With a nil dst, only the null key gives nil.
func (c Codec) AppendPlain(dst, key []byte) []byte {
	if dst == nil && key != nil {
		dst = []byte{} // An empty key is hashed, and must not become the null key.
	}
	dst = append(dst, key...)
	if c.looksSalted(key) {
		dst = append(dst, c.separator())
	}
	return dst
}

// Split reverses [Codec.Append] and [Codec.AppendPlain]. ok reports whether the key was salted.
// The returned key is a subslice of encoded, or nil if encoded is nil.
func (c Codec) Split(encoded []byte) (key []byte, salt int, ok bool) {
	if key, salt, ok = c.split(encoded); ok {
		return key, salt, true
	}
	if last := len(encoded) - 1; last >= 0 && encoded[last] == c.separator() && c.looksSalted(encoded[:last]) {
		return encoded[:last:last], 0, false
	}
	return encoded, 0, false
}

// looksSalted reports whether a plain key needs a separator appended.
func (c Codec) looksSalted(key []byte) bool {
	for len(key) > 0 && key[len(key)-1] == c.separator() {
		key = key[:len(key)-1]
	}
	_, _, ok := c.split(key)
	return ok
}

func (c Codec) split(encoded []byte) (key []byte, salt int, ok bool) {
	at := bytes.LastIndexByte(encoded, c.separator())
	if at < 0 {
		return nil, 0, false
	}
	digits := encoded[at+1:]
	number, err := strconv.ParseUint(string(digits), 10, 31)
	if err != nil || digits[0] == '0' && len(digits) > 1 {
		return nil, 0, false
	}
	return encoded[:at:at], int(number), true
}

func (c Codec) separator() byte {
	switch {
	case c.Separator == 0:
		return '#'
	case c.Separator >= '0' && c.Separator <= '9':
		panic(fmt.Sprintf("salting: separator %q must not be a digit", c.Separator))
	}
	return c.Separator
}
