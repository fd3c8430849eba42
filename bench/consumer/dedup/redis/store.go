package redis

import (
	"context"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// Options are the parameters of [New].
type Options struct {
	// Lifetimes of claims and completions, rounded up to whole milliseconds. A TTL
	// of 0 keeps completions for ever, which fills the memory.
	Lifetimes dedup.Lifetimes
	// Prefix of the keys; empty for [DefaultPrefix]. Each byte costs one per entry.
	Prefix string
}

// DefaultPrefix is the prefix if none is given.
const DefaultPrefix = "dedup"

// Tags is the number of hash tags that keys are spread over, and so of the parts
// that a cluster can distribute.
const Tags = 256

// Store is a [dedup.Store] in Redis. It has a clock of its own.
type Store struct {
	client  rueidis.Client
	prefix  string
	lease   string // in milliseconds
	ttl     string // in milliseconds; empty for ever
	sliding string // the TTL if it slides, else empty

	lifetimes dedup.Lifetimes
}

var (
	_ dedup.BatchStore = (*Store)(nil)
	_ dedup.Cache      = (*Store)(nil)
)

// DefaultTimeout is how long a client of [Dial] waits for a connection, and for the
// answer to a command, unless its URL says otherwise.
const DefaultTimeout = time.Second

// Dial connects to the server of a URL such as redis://localhost:6379/0, without a
// cache in the client: a cached record could be one that is over. Close the client
// after use.
//
// A server that hangs, or a network that swallows packets, costs a call
// [DefaultTimeout] and, as the connection is made anew, the next one another. That is
// far below max.poll.interval.ms of a consumer (5 minutes by default) unless hundreds
// of messages wait one after the other. The URL's dial_timeout and write_timeout, which
// is that of answers, set others: ?dial_timeout=500ms&write_timeout=500ms. To bound
// all that a call does, use [dedup.WithTimeout] or the timeouts of two tiers.
func Dial(url string) (rueidis.Client, error) {
	option, err := rueidis.ParseURL(url)
	if err != nil {
		return nil, fmt.Errorf("redis url: %w", err)
	}
	option.DisableCache = true
	if option.Dialer.Timeout == 0 {
		option.Dialer.Timeout = DefaultTimeout
	}
	if option.ConnWriteTimeout == 0 {
		option.ConnWriteTimeout = DefaultTimeout
	}
	client, err := rueidis.NewClient(option)
	if err != nil {
		return nil, fmt.Errorf("redis: connect: %w", err)
	}
	return client, nil
}

// New returns a store that sends its commands through client.
func New(client rueidis.Client, options Options) (*Store, error) {
	if err := options.Lifetimes.Validate(); err != nil {
		return nil, fmt.Errorf("redis dedup store: %w", err)
	}
	l := options.Lifetimes
	if l.Lease < time.Millisecond || !l.Forever() && l.TTL < time.Millisecond {
		return nil, fmt.Errorf("redis dedup store: lease %s, ttl %s: Redis counts milliseconds, give at least one", l.Lease, l.TTL)
	}
	s := &Store{client: client, prefix: options.Prefix, lease: milliseconds(l.Lease), lifetimes: l}
	if s.prefix == "" {
		s.prefix = DefaultPrefix
	}
	if strings.ContainsAny(s.prefix, "{}") {
		return nil, fmt.Errorf("redis dedup store: prefix %q: braces would change the hash tag: leave them out", s.prefix)
	}
	if !l.Forever() {
		s.ttl = milliseconds(l.TTL)
	}
	if l.Sliding {
		s.sliding = s.ttl
	}
	return s, nil
}

// Lifetimes returns those the store was made with.
func (s *Store) Lifetimes() dedup.Lifetimes { return s.lifetimes }

// milliseconds rounds up: a record must not end before its lifetime does.
func milliseconds(d time.Duration) string {
	ms := d / time.Millisecond
	if d%time.Millisecond != 0 {
		ms++
	}
	return strconv.FormatInt(int64(ms), 10)
}

// names returns the Redis keys of a record and of its counter of tokens.
func (s *Store) names(key dedup.Key) []string {
	const digits = "0123456789abcdef"
	tag := crc32.ChecksumIEEE(key) % Tags
	name := make([]byte, 0, len(s.prefix)+len(":{00}:")+len(key))
	name = append(name, s.prefix...)
	name = append(name, ':', '{', digits[tag>>4], digits[tag&15], '}')
	counter := string(name)
	name = append(append(name, ':'), key...)
	return []string{string(name), counter}
}

// Claim implements [dedup.Store].
func (s *Store) Claim(ctx context.Context, key dedup.Key, _ dedup.Time) (dedup.Claim, error) {
	if err := dedup.CheckKey(key); err != nil {
		return dedup.Claim{}, err
	}
	claim, err := s.claimed(claimScript.run(ctx, s.client, s.names(key), s.lease, s.sliding))
	return claim, explain("claim", err)
}

// claimed reads the reply to a claim. Whoever won knows how long the lease is; when it
// ends by the server's clock says nothing about the caller's.
func (s *Store) claimed(reply rueidis.RedisResult) (dedup.Claim, error) {
	claim, err := readClaim(reply)
	if claim.Outcome == dedup.Claimed {
		claim.Lease = s.lifetimes.Lease
	}
	return claim, err
}

// ClaimBatch implements [dedup.BatchStore]: all claims travel together. Each is a
// step of its own, so that a batch may be claimed in part.
func (s *Store) ClaimBatch(ctx context.Context, keys []dedup.Key, _ dedup.Time, claims []dedup.Claim) error {
	if err := dedup.CheckBatch(keys, claims); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	clear(claims)
	first := make(map[string]int, len(keys)) // where each key is met first
	var calls []call
	var at []int
	for i, key := range keys {
		if _, met := first[string(key)]; met {
			continue
		}
		first[string(key)] = i
		calls, at = append(calls, call{s.names(key), []string{s.lease, s.sliding}}), append(at, i)
	}
	var why error
	failed := 0
	for n, reply := range claimScript.runAll(ctx, s.client, calls) {
		claim, err := s.claimed(reply)
		if err != nil {
			if failed++; failed == 1 {
				why = err
			}
			continue
		}
		claims[at[n]] = claim
	}
	for i, key := range keys {
		if j := first[string(key)]; j != i {
			claims[i] = again(claims[j])
		}
	}
	if failed > 0 {
		return explain(fmt.Sprintf("claim %d keys in a batch, of which %d failed", len(calls), failed), why)
	}
	return nil
}

// again is what the second claim of a key meets in a batch.
func again(first dedup.Claim) dedup.Claim {
	if first.Outcome == dedup.Claimed {
		first.Outcome, first.Lease = dedup.InProgress, 0
	}
	first.Result = append([]byte(nil), first.Result...)
	return first
}

// Complete implements [dedup.Store].
func (s *Store) Complete(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, _ dedup.Time) error {
	if err := checkCompletion(key, token, result); err != nil {
		return err
	}
	value := value(dedup.Record{Outcome: dedup.Done, Token: token, Result: result, HasResult: len(result) > 0})
	return s.fenced("complete", completeScript.run(ctx, s.client, s.names(key), decimal(token), value, s.ttl))
}

// Release implements [dedup.Store].
func (s *Store) Release(ctx context.Context, key dedup.Key, token dedup.Token, _ dedup.Time) error {
	if err := checkCompletion(key, token, nil); err != nil {
		return err
	}
	return s.fenced("release", releaseScript.run(ctx, s.client, s.names(key)[:1], decimal(token)))
}

// fenced reads the reply of a script that compares tokens.
func (s *Store) fenced(verb string, reply rueidis.RedisResult) error {
	lost, err := reply.AsInt64()
	switch {
	case err != nil:
		return explain(verb, err)
	case lost != 0:
		return dedup.ErrLost
	}
	return nil
}

// Peek implements [dedup.Store].
func (s *Store) Peek(ctx context.Context, key dedup.Key, _ dedup.Time) (dedup.Record, bool, error) {
	if err := dedup.CheckKey(key); err != nil {
		return dedup.Record{}, false, err
	}
	claim, err := readClaim(peekScript.run(ctx, s.client, s.names(key)[:1]))
	switch {
	case rueidis.IsRedisNil(err):
		return dedup.Record{}, false, nil
	case err != nil:
		return dedup.Record{}, false, explain("peek", err)
	}
	return dedup.Record{
		Outcome: claim.Outcome, Token: claim.Token, Expires: claim.Expires, Result: claim.Result, HasResult: claim.HasResult,
	}, true, nil
}

// Remember implements [dedup.Cache]. The record's last valid instant is cut to whole
// milliseconds: a copy may be forgotten a little early.
func (s *Store) Remember(ctx context.Context, key dedup.Key, record dedup.Record, _ dedup.Time) error {
	if err := checkCompletion(key, record.Token, record.Result); err != nil {
		return err
	}
	until := ""
	if record.Expires != dedup.MaxTime {
		until = strconv.FormatInt(int64(record.Expires)/int64(time.Millisecond), 10)
	}
	return explain("remember", rememberScript.run(ctx, s.client, s.names(key), decimal(record.Token), value(record), until).Error())
}

// Forget implements [dedup.Cache].
func (s *Store) Forget(ctx context.Context, key dedup.Key) error {
	if err := dedup.CheckKey(key); err != nil {
		return err
	}
	return explain("forget", s.client.Do(ctx, s.client.B().Del().Key(s.names(key)[0]).Build()).Error())
}
