package dedup

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"sync"
)

// Reference is a simple in-memory [Store] that defines the expected behaviour. Other stores are
// tested against it, and simulations use it as their durable tier.
type Reference struct {
	lifetimes Lifetimes

	mu      sync.Mutex
	records map[string]Record
	last    Token

	notes MemoryNotebook
}

var (
	_ BatchStore = (*Reference)(nil)
	_ Cache      = (*Reference)(nil)
)

// NewReference returns an empty store.
func NewReference(lifetimes Lifetimes) (*Reference, error) {
	if err := lifetimes.Validate(); err != nil {
		return nil, err
	}
	return &Reference{lifetimes: lifetimes, records: make(map[string]Record)}, nil
}

// Claim implements [Store].
func (r *Reference) Claim(ctx context.Context, key Key, now Time) (Claim, error) {
	if err := cmp.Or(ctx.Err(), CheckKey(key), CheckTime(now)); err != nil {
		return Claim{}, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.claim(key, now)
}

// ClaimBatch implements [BatchStore].
func (r *Reference) ClaimBatch(ctx context.Context, keys []Key, now Time, claims []Claim) (err error) {
	clear(claims)
	if err := cmp.Or(ctx.Err(), CheckBatch(keys, claims), CheckTime(now)); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, key := range keys {
		if claims[i], err = r.claim(key, now); err != nil {
			return err
		}
	}
	return nil
}

func (r *Reference) claim(key Key, now Time) (Claim, error) {
	record, found := r.records[string(key)]
	if found && !Expired(record.Expires, now) {
		record.Result = bytes.Clone(record.Result)
		return record.asClaim(), nil
	}
	if r.last == math.MaxUint64 {
		return Claim{}, errors.New("the tokens are used up: a record has the maximum token; use only tokens from Claim")
	}
	r.last++
	claimed := Record{Outcome: InProgress, Token: r.last, Expires: r.lifetimes.LeaseEnd(now), Written: now}
	r.records[string(key)] = claimed
	return Claim{
		Outcome: Claimed, Token: claimed.Token, Expires: claimed.Expires,
		TookOver: found && record.Outcome == InProgress,
	}, nil
}

// Complete implements [Store].
func (r *Reference) Complete(ctx context.Context, key Key, token Token, result []byte, now Time) error {
	if err := cmp.Or(ctx.Err(), CheckCompletion(key, token, result), CheckTime(now)); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	record, found := r.records[string(key)]
	if found && !Expired(record.Expires, now) {
		switch {
		case record.Token != token:
			return ErrLost
		case record.Outcome == Done:
			return nil
		}
	}
	r.last = max(r.last, token)
	r.records[string(key)] = Record{
		Outcome: Done, Token: token, Expires: r.lifetimes.TTLEnd(now), Written: now,
		Result: cloneResult(result), HasResult: len(result) > 0,
	}
	return nil
}

// Lifetimes returns the configured lifetimes.
func (r *Reference) Lifetimes() Lifetimes { return r.lifetimes }

func (r Record) doneAt() Time {
	if r.Outcome == Done {
		return r.Written
	}
	return 0
}

func cloneResult(result []byte) []byte { return append([]byte(nil), result...) }

// Release implements [Store].
func (r *Reference) Release(ctx context.Context, key Key, token Token, now Time) error {
	if err := cmp.Or(ctx.Err(), CheckCompletion(key, token, nil), CheckTime(now)); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	record, found := r.records[string(key)]
	switch {
	case !found || Expired(record.Expires, now):
		return nil
	case record.Token != token || record.Outcome == Done:
		return ErrLost
	}
	delete(r.records, string(key))
	return nil
}

// Peek implements [Store].
func (r *Reference) Peek(ctx context.Context, key Key, now Time) (Record, bool, error) {
	if err := cmp.Or(ctx.Err(), CheckTime(now)); err != nil {
		return Record{}, false, err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	record, found := r.records[string(key)]
	if !found || Expired(record.Expires, now) {
		return Record{}, false, nil
	}
	record.Result = bytes.Clone(record.Result)
	return record, true, nil
}

// Remember implements [Cache].
func (r *Reference) Remember(ctx context.Context, key Key, record Record, now Time) error {
	if err := cmp.Or(ctx.Err(), CheckCompletion(key, record.Token, record.Result), CheckTime(now)); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	own, found := r.records[string(key)]
	if found && !Expired(own.Expires, now) && (own.Token > record.Token || own.Outcome == Done) {
		return nil
	}
	r.last = max(r.last, record.Token)
	record.Result = cloneResult(record.Result)
	r.records[string(key)] = record
	return nil
}

// Forget implements [Cache].
func (r *Reference) Forget(ctx context.Context, key Key) error {
	if err := ctx.Err(); err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.records, string(key))
	return nil
}

// Len returns the number of records, including expired records that have not been swept.
func (r *Reference) Len() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return len(r.records)
}

// Sweep deletes the [Lifetimes.Sweepable] records and returns their number.
func (r *Reference) Sweep(_ context.Context, now Time) (deleted int, err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	before := len(r.records)
	maps.DeleteFunc(r.records, func(_ string, record Record) bool { return r.lifetimes.Sweepable(record, now) })
	return before - len(r.records), nil
}

// Flush deletes all records and notes.
func (r *Reference) Flush() {
	r.mu.Lock()
	defer r.mu.Unlock()
	clear(r.records)
	r.notes.clear()
}

// Notebook returns the notes of the store; see [NotebookOf].
func (r *Reference) Notebook() Notebook { return &r.notes }

// Local marks the store for [IsLocal].
func (*Reference) Local() {}
