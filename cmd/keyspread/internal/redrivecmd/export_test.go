package redrivecmd

import (
	"bytes"
	"context"

	"github.com/keyspread/keyspread/bench/dedup"
)

// OnClaim calls before ahead of each claim of a key.
func (s *Store) OnClaim(key dedup.Key, before func()) {
	s.writable = watchedStore{s.writable, key, before}
}

type watchedStore struct {
	dedup.Store
	key    dedup.Key
	before func()
}

func (s watchedStore) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
	if bytes.Equal(key, s.key) {
		s.before()
	}
	return s.Store.Claim(ctx, key, now)
}

// DiscardWrites prepares the store for a dry run.
func (s *Store) DiscardWrites() { s.discardWrites() }

// RunWith is like Run with a store and a schema that are already open.
func (o *RunRequest) RunWith(ctx context.Context, options RunOptions) (*Result, error) {
	return o.runWith(ctx, options)
}
