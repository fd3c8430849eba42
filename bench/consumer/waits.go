package consumer

import (
	"bytes"
	"context"
	"crypto/aes"
	"crypto/cipher"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A Wait is a record that is held up, as a [Commit] lists it.
//
// Suppose that a payment fails with [Temporary] for ever. It has no dead letter, and only the consumer knows its dedup
// key and its store. So the commit names both, and an operator's tool can use up the ID. The next try then finds a
// duplicate, and the group goes on with all its progress.
type Wait struct {
	Offset int64
	// Since is when the record began to wait, to the second. It is zero while the record is only slow, and its call has
	// not outlasted Config.Timeout.
	Since time.Time
	// Round is the last round in which the record can run; see package outcome.
	Round int
	// Overdue means that a call of the handler ignores Config.Timeout, so that it can outlast its claim.
	Overdue bool

	unclaimed bool      // see ErrUnclaimed
	key       dedup.Key // with its scope; only the consumer has it
	sealed    []byte    // the key in a commit
}

// The errors of [Wait.Key].
var (
	// ErrUnclaimed means that an entry of another process cannot keep the consumer from calling its handler. The store
	// is in memory or in a file, or has [dedup.ClaimsHot], or the policy is [dedup.FailOpen].
	ErrUnclaimed = errors.New("the consumer does not claim every call in a shared store")
	// ErrNoKey means that Config.DedupKey has not succeeded for the record, or that the store has not given its identity.
	ErrNoKey = errors.New("the consumer has not reported the dedup key")
	// ErrOtherStore means that the identity is not that of the consumer's store.
	ErrOtherStore = errors.New("the consumer claims in another store")
)

// Key returns the dedup key of the record, as [dedup.Scoped] returns it. Store is the [dedup.Identity] of the store in
// which the consumer claims. The error is [ErrUnclaimed], [ErrNoKey] or [ErrOtherStore].
func (w Wait) Key(store string) (dedup.Key, error) {
	switch {
	case w.unclaimed:
		return nil, ErrUnclaimed
	case len(w.sealed) == 0:
		return nil, ErrNoKey
	}
	key, err := cipherOf(store).Open(nil, nil, w.sealed, nil)
	if err != nil {
		return nil, ErrOtherStore
	}
	return key, nil
}

// cipherOf returns the cipher for the dedup keys in a commit. A key can be personal data, and every monitoring tool may
// read commits. The identity of the store is random, and appears only in the store and in the dead letters, which
// have the keys anyway. A key that can be decrypted also proves that the reader has the right store.
func cipherOf(store string) cipher.AEAD {
	secret := sha256.Sum256([]byte(store))
	block, _ := aes.NewCipher(secret[:]) // Neither call fails for AES-256.
	aead, _ := cipher.NewGCMWithRandomNonce(block)
	return aead
}

// The flags of an encoded Wait.
const (
	flagOverdue = 1 << iota
	flagUnclaimed
)

// encode returns the offset, the Unix time, the round, the flags and the length of the sealed key as varints, and then
// that key. Without the identity of the store, the key is left out.
func (w Wait) encode(store string) []byte {
	if w.key == nil || store == "" {
		return w.encodeWith(nil)
	}
	return w.encodeWith(cipherOf(store).Seal(nil, nil, w.key, nil))
}

func (w Wait) encodeWith(sealed []byte) (data []byte) {
	var flags int64
	if w.Overdue {
		flags |= flagOverdue
	}
	if w.unclaimed {
		flags |= flagUnclaimed
	}
	for _, field := range []int64{w.Offset, w.Since.Unix(), int64(w.Round), flags, int64(len(sealed))} {
		data = binary.AppendVarint(data, field)
	}
	return append(data, sealed...)
}

// parseWaits reads a sequence of encoded waits.
func parseWaits(data []byte) (waits []Wait, _ error) {
	for fields := bytes.NewBuffer(data); fields.Len() > 0; {
		var offset, since, round, flags, length int64
		if err := readVarints(fields, &offset, &since, &round, &flags, &length); err != nil {
			return nil, err
		}
		if length < 0 || length > int64(fields.Len()) {
			return nil, errMetadata
		}
		waits = append(waits, Wait{
			Offset: offset, Since: time.Unix(since, 0), Round: int(round),
			Overdue: flags&flagOverdue != 0, unclaimed: flags&flagUnclaimed != 0,
			sealed: fields.Next(int(length)),
		})
	}
	return waits, nil
}

// waitAt returns the entry for an offset, or nil.
func waitAt(waits []Wait, offset int64) *Wait {
	if i := slices.IndexFunc(waits, func(w Wait) bool { return w.Offset == offset }); i >= 0 {
		return &waits[i]
	}
	return nil
}

// listWait has the next commits list a record of a job. Since is zero for a record that is only slow.
func (c *consumer) listWait(j *job, r Record, since time.Time, overdue bool) {
	wait := Wait{
		Offset: r.Offset, Since: since, Round: c.roundOf(r.Record),
		Overdue:   overdue && c.Handler.guarantee != exactlyOnce, // A late transaction is rolled back.
		unclaimed: c.Handler.failOpen || !dedup.SharesClaims(c.Handler.store),
	}
	if !wait.unclaimed && r.DedupKey != nil {
		wait.key = slices.Concat(c.scopePrefix, r.DedupKey)
		select {
		case c.keyListed <- struct{}{}:
		default:
		}
	}
	c.scheduler.listWait(j, wait)
}

// trackStore reads the identity of the store while records wait, until ctx ends. The identity changes if the store is
// emptied. A commit does not read it, because commits must go on while the store hangs.
func (c *consumer) trackStore(ctx context.Context) {
	every(ctx, time.Second, func() { // In an outage, one more read per second is a small part of the retries.
		select {
		case <-ctx.Done():
			return
		case <-c.keyListed:
		}
		bounded, cancel := context.WithTimeout(ctx, storeTimeout)
		defer cancel()
		if identity, err := dedup.Identity(bounded, c.Handler.store); err == nil { // The waiting records log an outage.
			c.scheduler.setStore(identity)
		}
	})
}

// setStore notes the identity of the store, and has the waits committed again if it is new.
func (s *scheduler) setStore(identity string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, q := range s.assigned {
		if identity != s.store && q.assignment.unfinished.Len() > 0 {
			q.assignment.changes++
		}
	}
	s.store = identity
}

// listWait sets the wait of a job's task.
func (s *scheduler) listWait(j *job, wait Wait) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, t := range j.tasks {
		if t.record.Offset == wait.Offset && j.assignment == j.queue.assignment {
			j.setWait(t, wait)
		}
	}
}

// setWait sets the wait of a task, which keeps its start. A wait that only goes on needs no commit.
func (a *assignment) setWait(t *task, wait Wait) {
	if old := t.wait; old != nil {
		if !old.Since.IsZero() {
			wait.Since = old.Since
		}
		if bytes.Equal(wait.key, old.key) && bytes.Equal(wait.encode(""), old.encode("")) {
			return
		}
	}
	t.wait = &wait
	a.changes++
}
