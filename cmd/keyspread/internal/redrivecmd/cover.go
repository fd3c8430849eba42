package redrivecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/keyspread/keyspread/bench/consumer"
	"github.com/keyspread/keyspread/bench/consumer/coverage"
	"github.com/keyspread/keyspread/bench/consumer/outcome"
	"github.com/keyspread/keyspread/bench/dedup"
)

// A reader is a consumer of one topic.
type reader struct{ scope, topic string }

// A cover says which records of a reader the store covers; see package coverage.
type cover struct {
	*coverage.Scope
	// evidence is the worst of any partition. Unless it is intact, the consumer has yet to note until when the store has
	// lost writes, so no record is covered.
	evidence coverage.Evidence
}

func recordOf(l *letter) coverage.Record {
	return coverage.Record{Partition: coverage.Partition{Topic: l.topic}, Offset: -1, Origin: min(l.produced, l.timestamp)}
}

// doubt returns why the store does not cover a record, or "" if it does.
func (c *cover) doubt(r coverage.Record) string {
	reason, _ := errors.AsType[coverage.Uncovered](cmp.Or(c.Lost(r), c.Expired(r, 0)))
	return cmp.Or(string(reason), c.evidence.Cause())
}

// isOfAnotherTopic reports whether the event that has used up the ID of a dead letter is not that letter's event.
func (c *cover) isOfAnotherTopic(l *letter, f fate) bool {
	topic, known := c.Topics[l.topic]
	_, elsewhere := c.CompletedElsewhere(l.topic, f.Tag)
	return f.Kind == outcome.Applied && known && !topic.SharedIDs && elsewhere
}

// coverOf returns what the store covers now for the writer of a dead letter.
func (t *Topic) coverOf(ctx context.Context, s *Store, w *writer) (*cover, error) {
	if c := s.covers[reader{w.scope, w.topic}]; c != nil {
		server, err := s.server(ctx)
		if err != nil {
			return nil, err
		}
		if server.Run == c.Server.Run && server.Lineage == c.Server.Lineage {
			c.Server = server // Redis may have evicted keys since.
			return c, nil
		}
		clear(s.covers)
	}
	return t.knownCover(ctx, s, w)
}

// knownCover is like coverOf, but asks the store only the first time.
func (t *Topic) knownCover(ctx context.Context, s *Store, w *writer) (c *cover, err error) {
	if c = s.covers[reader{w.scope, w.topic}]; c != nil {
		return c, nil
	}
	if s.Lookup != "" || w.scope == "" || s.notebook == nil { // There are no notes.
		c = &cover{Scope: new(coverage.Scope)}
		c.Server, err = s.server(ctx)
	} else {
		c, err = t.readCover(ctx, s, w)
	}
	if err != nil {
		return nil, err
	}
	if s.covers == nil {
		s.covers = map[reader]*cover{}
	}
	s.covers[reader{w.scope, w.topic}] = c
	return c, nil
}

// readCover holds the store's notes against the commits of the consumer's group, as the consumer does.
func (t *Topic) readCover(ctx context.Context, s *Store, w *writer) (*cover, error) {
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	scope, err := coverage.Read(ctx, s.notebook, s.identity, w.scope)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", dedup.ErrStoreDown, err)
	}
	topics := slices.AppendSeq([]string{w.topic}, maps.Keys(scope.Topics))
	topics = slices.DeleteFunc(topics, func(name string) bool { return name != w.topic && !scope.Topics[w.topic].SharedIDs })
	group := cmp.Or(scope.Topics[w.topic].Group, w.group) // The group may have been renamed since the dead letter.
	commits, err := consumer.ReadCommits(ctx, t.client.Client, group, topics...)
	if errors.Is(err, kerr.GroupAuthorizationFailed) {
		return nil, fmt.Errorf("only the commits of group %q show whether its store has lost writes; add the Describe ACL on that group", group)
	}
	if err != nil {
		return nil, err
	}
	for _, later := range s.readers { // The store may have lost a rename too.
		others, err := consumer.ReadCommits(ctx, t.client.Client, later, topics...)
		if err != nil && !errors.Is(err, kerr.GroupAuthorizationFailed) {
			return nil, err
		}
		for p, other := range others {
			if other.Stamp.Store == scope.Store && other.Stamp.Version > commits[p].Stamp.Version {
				commits[p] = other
			}
		}
	}
	c := new(cover)
	if c.Scope, err = scope.Reread(ctx); err != nil { // The commits must come first.
		return nil, fmt.Errorf("%w: %w", dedup.ErrStoreDown, err)
	}
	for _, evidence := range c.Compare(topics, commits) {
		c.evidence = max(c.evidence, evidence)
	}
	return c, nil
}

// server describes the store's server. Its error wraps [dedup.ErrStoreDown].
func (s *Store) server(ctx context.Context) (dedup.Server, error) {
	if s.notebook == nil {
		return dedup.Server{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, s.Timeout)
	defer cancel()
	server, err := s.notebook.Server(ctx)
	if err != nil {
		return server, fmt.Errorf("%w: %w", dedup.ErrStoreDown, err)
	}
	return server, nil
}
