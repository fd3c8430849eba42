package dedup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
)

// ErrMismatch: a key that is done came again with other parameters. One of the two
// callers has the wrong key; applying or skipping would both be wrong.
var ErrMismatch = errors.New("the same dedup key was used for other parameters")

// digestBytes is how much of a result [Guard.DoMatching] uses for the parameters.
const digestBytes = 16

// DoMatching does what [Guard.Do] does and compares parameters: what a caller asks for
// under a key, written in one way only, such as amount and currency of a payment. If the
// effect was applied with other ones the verdict is Wait and the error wraps
// [ErrMismatch]; such a message belongs in quarantine.
//
// A digest of the parameters is kept before the result, so the store has to keep
// results, and all who use a key must use DoMatching. While an effect is in progress its
// parameters are not known and the second caller waits. Like Do, DoMatching is at-least-once.
func (g *Guard) DoMatching(ctx context.Context, key Key, parameters []byte, effect Effect) (Verdict, []byte, error) {
	sum := sha256.Sum256(parameters)
	digest := sum[:digestBytes]
	var own []byte // the result of this delivery's effect
	var tooLong error
	verdict, kept, err := g.Do(ctx, key, func(ctx context.Context, token Token) ([]byte, error) {
		result, err := effect(ctx, token)
		if err != nil {
			return nil, err
		}
		own = result
		if len(result) > MaxResultBytes-digestBytes {
			tooLong = fmt.Errorf("applied %x: its result of %d bytes is not kept, the longest is %d here: keep a reference to it", shortKey(key), len(result), MaxResultBytes-digestBytes)
			result = nil
		}
		return append(bytes.Clone(digest), result...), nil
	})
	switch {
	case verdict != Skipped:
		return verdict, own, errors.Join(err, tooLong)
	case len(kept) < digestBytes:
		return Wait, nil, fmt.Errorf("key %x: it is done, and the store has no digest of its parameters to compare: use a store that keeps results, and DoMatching for every claim of a key", shortKey(key))
	case !bytes.Equal(kept[:digestBytes], digest):
		return Wait, nil, fmt.Errorf("key %x: %w", shortKey(key), ErrMismatch)
	case len(kept) == digestBytes:
		return Skipped, nil, err
	}
	return Skipped, kept[digestBytes:], err
}
