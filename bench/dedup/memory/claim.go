package memory

import (
	"context"
	"fmt"

	"github.com/keyspread/keyspread/bench/dedup"
)

// Claim implements [dedup.Store]. It allocates only when the table grows. Finding a live record
// takes no lock.
func (t *Table) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (claim dedup.Claim, err error) {
	if err := ctx.Err(); err != nil {
		return dedup.Claim{}, err
	}
	if err := dedup.CheckKey(key); err != nil {
		return dedup.Claim{}, err
	}
	in, err := t.instant(now)
	if err != nil {
		return dedup.Claim{}, err
	}
	err = t.claim(t.secret.fingerprint(key), in, &claim)
	return claim, err
}

// batch is the number of keys that ClaimBatch prefetches at a time.
const batch = 16

// ClaimBatch implements [dedup.BatchStore]. It overlaps cache misses, so it is faster than Claim
// on large tables.
func (t *Table) ClaimBatch(ctx context.Context, keys []dedup.Key, now dedup.Time, claims []dedup.Claim) error {
	clear(claims)
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := dedup.CheckBatch(keys, claims); err != nil {
		return err
	}
	in, err := t.instant(now)
	if err != nil {
		return err
	}
	var fingerprints [batch]fingerprint
	for len(keys) > 0 {
		n := min(len(keys), batch)
		for i, key := range keys[:n] {
			fingerprints[i] = t.secret.fingerprint(key)
		}
		d := t.directory.Load()
		for i := range n {
			d.segment(fingerprints[i].hi).prefetch(fingerprints[i])
		}
		for i := range n {
			if err := t.claim(fingerprints[i], in, &claims[i]); err != nil {
				return err
			}
		}
		keys, claims = keys[n:], claims[n:]
	}
	return nil
}

// claim implements Claim for a key that has already been hashed.
func (t *Table) claim(f fingerprint, in instant, claim *dedup.Claim) error {
	s := t.directory.Load().segment(f.hi)
	v := s.version.Load()
	if v&(locked|dead) == 0 {
		p, found := s.find(f)
		if found {
			w, token := p.state(), p.token()
			if !expired(w, in.at) && s.version.Load() == v {
				*claim = t.claimFor(w, token)
				return nil
			}
		}
		// If the version is unchanged, the lookup is still valid under the lock.
		if s.version.CompareAndSwap(v, v|locked) {
			if done, err := t.claimLocked(s, v, p, found, f, in, claim); done || err != nil {
				return err
			}
		}
	}
	for {
		s, v := t.lock(f.hi)
		p, found := s.find(f)
		if done, err := t.claimLocked(s, v, p, found, f, in, claim); done || err != nil {
			return err
		}
	}
}

// claimLocked finishes a claim, given the result of s.find, and unlocks s. It returns false if the
// caller must retry.
func (t *Table) claimLocked(
	s *segment, v uint64, p slotRef, found bool, f fingerprint, in instant, claim *dedup.Claim,
) (bool, error) {
	tookOver := false
	if found {
		w := p.state()
		if !expired(w, in.at) {
			*claim = t.claimFor(w, p.token())
			s.unlockUnchanged(v)
			return true, nil
		}
		tookOver = w&statusMask == statusInProgress
	}
	expires := t.lifetimes.LeaseEnd(in.now)
	token, ok, err := t.write(s, v, p, found, f, statusInProgress|t.encodeExpiry(expires), 0, in)
	if ok {
		*claim = dedup.Claim{Outcome: dedup.Claimed, Token: dedup.Token(token), Expires: expires, TookOver: tookOver}
	}
	return ok, err
}

// read looks up a live record without locking. If it returns false, the caller must repeat the
// lookup under the lock.
func (t *Table) read(f fingerprint, at uint64) (w, token uint64, ok bool) {
	s := t.directory.Load().segment(f.hi)
	v := s.version.Load()
	if v&(locked|dead) != 0 {
		return 0, 0, false
	}
	p, found := s.find(f)
	if !found {
		return 0, 0, false
	}
	w = p.state()
	token = p.token()
	return w, token, !expired(w, at) && s.version.Load() == v
}

// claimFor converts the state word w and token of an unexpired record to the response that Claim
// returns.
func (t *Table) claimFor(w, token uint64) dedup.Claim {
	return dedup.Claim{
		Outcome: dedup.Outcome(w&statusMask>>statusShift) + 1,
		Token:   dedup.Token(token), Expires: t.expires(w), HasResult: w&resultBit != 0,
	}
}

// write stores a record in a locked segment and unlocks it. If token is 0, it allocates one. It
// returns false if it had to make room and the caller must retry.
func (t *Table) write(
	s *segment, v uint64, p slotRef, found bool, f fingerprint, w, token uint64, in instant,
) (uint64, bool, error) {
	if !found {
		if !t.capacity.reserve() {
			s.unlockUnchanged(v)
			if !t.reclaim(in.at) {
				return 0, false, dedup.ErrFull
			}
			return 0, false, nil
		}
		var empty, ok bool
		p, empty, ok = s.findSlot(f, in.at)
		if empty {
			s.used++
		} else {
			t.capacity.release(1)
		}
		if !ok {
			err := t.grow(s, v, in.at)
			if err != nil {
				s.unlockUnchanged(v)
			}
			return 0, false, err
		}
	}
	if token == 0 {
		token = t.token.Add(1)
	}
	p.put(f, w, token)
	t.capacity.noteExpiry(w & endMask)
	if !s.needsGrowth(in.at) || t.grow(s, v, in.at) != nil {
		s.unlock(v)
	}
	return token, true, nil
}

// NeverBlocks tells a [dedup.Guard] that calls need no timeout.
func (*Table) NeverBlocks() {}

// Complete implements [dedup.Store]. It stores only whether the result was non-empty.
func (t *Table) Complete(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := dedup.CheckCompletion(key, token, result); err != nil {
		return err
	}
	in, err := t.instant(now)
	if err != nil {
		return err
	}
	done := statusDone | t.encodeExpiry(t.lifetimes.TTLEnd(now))
	if len(result) > 0 {
		done |= resultBit
	}
	f := t.secret.fingerprint(key)
	for {
		s, v := t.lock(f.hi)
		p, found := s.find(f)
		if found {
			if w := p.state(); !expired(w, in.at) {
				switch {
				case p.token() != uint64(token):
					s.unlockUnchanged(v)
					return dedup.ErrLost
				case w&statusMask == statusDone:
					s.unlockUnchanged(v)
					return nil
				}
				p.setState(f.lo&tagMask | done)
				t.capacity.noteExpiry(done & endMask)
				s.unlock(v)
				return nil
			}
		}
		t.raiseToken(uint64(token))
		if _, ok, err := t.write(s, v, p, found, f, done, uint64(token), in); ok || err != nil {
			return err
		}
	}
}

// Release implements [dedup.Store].
func (t *Table) Release(ctx context.Context, key dedup.Key, token dedup.Token, now dedup.Time) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := dedup.CheckCompletion(key, token, nil); err != nil {
		return err
	}
	in, err := t.instant(now)
	if err != nil {
		return err
	}
	f := t.secret.fingerprint(key)
	s, v := t.lock(f.hi)
	p, found := s.find(f)
	switch {
	case !found || expired(p.state(), in.at):
		s.unlockUnchanged(v)
		return nil
	case p.token() != uint64(token) || p.state()&statusMask == statusDone:
		s.unlockUnchanged(v)
		return dedup.ErrLost
	}
	t.drop(s, v, p)
	return nil
}

// drop empties a slot of a locked segment and unlocks it.
func (t *Table) drop(s *segment, v uint64, p slotRef) {
	p.setState(0)
	s.used--
	s.unlock(v)
	t.capacity.release(1)
}

// Peek implements [dedup.Store].
func (t *Table) Peek(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Record, bool, error) {
	if err := ctx.Err(); err != nil {
		return dedup.Record{}, false, err
	}
	if err := dedup.CheckKey(key); err != nil {
		return dedup.Record{}, false, err
	}
	in, err := t.instant(now)
	if err != nil {
		return dedup.Record{}, false, err
	}
	f := t.secret.fingerprint(key)
	w, token, ok := t.read(f, in.at)
	if !ok {
		s, v := t.lock(f.hi)
		p, found := s.find(f)
		if found {
			w = p.state()
			token = p.token()
		}
		s.unlockUnchanged(v)
		if !found || expired(w, in.at) {
			return dedup.Record{}, false, nil
		}
	}
	existing := t.claimFor(w, token)
	return dedup.Record{Outcome: existing.Outcome, Token: existing.Token, Expires: existing.Expires,
		HasResult: existing.HasResult}, true, nil
}

// Remember implements [dedup.Cache].
func (t *Table) Remember(ctx context.Context, key dedup.Key, record dedup.Record, now dedup.Time) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := dedup.CheckCompletion(key, record.Token, record.Result); err != nil {
		return err
	}
	if record.Outcome != dedup.InProgress && record.Outcome != dedup.Done {
		return fmt.Errorf("cannot remember outcome %q: want in progress or done", record.Outcome)
	}
	in, err := t.instant(now)
	if err != nil {
		return err
	}
	w := uint64(record.Outcome-1)<<statusShift | t.encodeExpiry(record.Expires)
	if record.HasResult {
		w |= resultBit
	}
	f := t.secret.fingerprint(key)
	for {
		s, v := t.lock(f.hi)
		p, found := s.find(f)
		if found {
			if own := p.state(); !expired(own, in.at) && (p.token() > uint64(record.Token) || own&statusMask == statusDone) {
				s.unlockUnchanged(v)
				return nil
			}
		}
		t.raiseToken(uint64(record.Token))
		if _, ok, err := t.write(s, v, p, found, f, w, uint64(record.Token), in); ok || err != nil {
			return err
		}
	}
}

// Forget implements [dedup.Cache].
func (t *Table) Forget(ctx context.Context, key dedup.Key) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	if err := dedup.CheckKey(key); err != nil {
		return err
	}
	f := t.secret.fingerprint(key)
	s, v := t.lock(f.hi)
	if p, found := s.find(f); found {
		t.drop(s, v, p)
		return nil
	}
	s.unlockUnchanged(v)
	return nil
}
