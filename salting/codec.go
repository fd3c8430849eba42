package salting

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
)

// A Codec writes a salt into the bytes of a key and takes it out again:
// "user-8831" with salt 7 is "user-8831#7". It is for producers that split keys by
// writing other ones, and for the consumers of their topic; producers that use the
// package partition/deploy leave the key as it is and need none.
//
// Every key comes back, whatever bytes it has, also from a topic in which some
// records are salted and others are not, if all producers that write to the topic
// use the codec for all keys: [Codec.Append] for those with a salt and
// [Codec.AppendPlain] for the others. AppendPlain changes only keys that could be
// mistaken for salted ones, that is those that end in the separator and a number,
// perhaps with separators after that: it appends one more separator, so the
// plain key "user#7" becomes "user#7#". All others are the same bytes with and
// without the codec.
//
// So every string of bytes stands for exactly one key with or without a salt, in
// both directions:
//
//	ends in             stands for
//	#NUMBER             the key before the last #, salted with NUMBER
//	#NUMBER##…#         the plain key without the last #
//	anything else       the plain key itself
//
// A NUMBER is decimal, 0 to [MaxSalt], without leading zeros or sign.
type Codec struct {
	// Separator stands between key and salt; 0 is '#'. A digit cannot separate.
	Separator byte
}

// MaxSalt is the largest salt of a [Codec].
const MaxSalt = math.MaxInt32

// Append appends to dst the key with a salt from 0 to [MaxSalt]. It panics if
// there is no such salt or the separator is a digit.
func (c Codec) Append(dst, key []byte, salt int) []byte {
	if salt < 0 || salt > MaxSalt {
		panic(fmt.Sprintf("salting: salt %d must be from 0 to %d", salt, MaxSalt))
	}
	dst = append(dst, key...)
	dst = append(dst, c.separator())
	return strconv.AppendInt(dst, int64(salt), 10)
}

// AppendPlain appends to dst the key without a salt.
func (c Codec) AppendPlain(dst, key []byte) []byte {
	dst = append(dst, key...)
	if c.looksSalted(key) {
		dst = append(dst, c.separator())
	}
	return dst
}

// Split returns the key that was given to [Codec.Append] or [Codec.AppendPlain],
// a part of the bytes passed to it. For a salted key ok is true; else salt is 0. A
// nil key is nil.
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

// split takes a salted key apart.
func (c Codec) split(encoded []byte) (key []byte, salt int, ok bool) {
	at := bytes.LastIndexByte(encoded, c.separator())
	if at < 0 {
		return nil, 0, false
	}
	digits := encoded[at+1:]
	if len(digits) == 0 || len(digits) > len("2147483647") || digits[0] == '0' && len(digits) > 1 {
		return nil, 0, false
	}
	number := int64(0)
	for _, d := range digits {
		if d < '0' || d > '9' {
			return nil, 0, false
		}
		number = 10*number + int64(d-'0')
	}
	if number > MaxSalt {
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
