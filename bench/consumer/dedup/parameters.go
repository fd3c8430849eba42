package dedup

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
)

// ErrMismatch means that a completed key was reused with different parameters.
var ErrMismatch = errors.New("the same dedup key was used for other parameters")

// digestBytes is the length of the parameter digest that prefixes a stored result.
const digestBytes = 16

// DoMatching is like [Guard.Do] but also detects key reuse. parameters is a canonical encoding of
// the request, such as amount and currency. If the key was completed with different parameters,
// DoMatching returns Wait and [ErrMismatch], and the message should be quarantined.
//
// The store must keep results, and all callers must use DoMatching for the key. Like Do, it is
// at-least-once.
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
			tooLong = fmt.Errorf("applied %x, but its result of %d bytes is not kept (limit %d): return a reference instead", shortKey(key), len(result), MaxResultBytes-digestBytes)
			result = nil
		}
		return append(bytes.Clone(digest), result...), nil
	})
	switch {
	case verdict != Skipped:
		return verdict, own, errors.Join(err, tooLong)
	case len(kept) < digestBytes:
		return Wait, nil, fmt.Errorf("key %x is done but has no digest: always use DoMatching, with a store that keeps results", shortKey(key))
	case !bytes.Equal(kept[:digestBytes], digest):
		return Wait, nil, fmt.Errorf("key %x: %w", shortKey(key), ErrMismatch)
	case len(kept) == digestBytes:
		return Skipped, nil, err
	}
	return Skipped, kept[digestBytes:], err
}
