package redis

import (
	"cmp"
	"context"
	"fmt"
	"hash/crc32"
	"strconv"
	"strings"
	"time"

	"github.com/redis/rueidis"

	"github.com/keyspread/keyspread/bench/dedup"
)

// Options configures [New].
type Options struct {
	// Lifetimes are rounded up to milliseconds. With a TTL of 0, memory use grows without bound.
	Lifetimes dedup.Lifetimes
	// Prefix starts every key and defaults to [DefaultPrefix].
	Prefix string
}

// DefaultPrefix is the prefix if none is given.
const DefaultPrefix = "dedup"

// hashTags is the number of hash tags, which limits how many cluster slots the keys use.
const hashTags = 256

// Store is a [dedup.Store] in Redis. It uses the server's clock.
type Store struct {
	client rueidis.Client
	prefix string
	lease  string // in milliseconds
	ttl    string // in milliseconds; empty for no expiry

	lifetimes dedup.Lifetimes
}

var (
	_ dedup.BatchStore = (*Store)(nil)
	_ dedup.Cache      = (*Store)(nil)
)

// New returns a store that sends its commands through client.
func New(client rueidis.Client, options Options) (*Store, error) {
	if err := options.Lifetimes.Validate(); err != nil {
		return nil, fmt.Errorf("redis dedup store: %w", err)
	}
	l := options.Lifetimes
	if l.Lease < time.Millisecond || !l.Forever() && l.TTL < time.Millisecond {
		return nil, fmt.Errorf("redis dedup store: lease %s, ttl %s: Redis counts milliseconds, so use at least 1ms",
			l.Lease, l.TTL)
	}
	s := &Store{client: client, prefix: options.Prefix, lease: milliseconds(l.Lease), lifetimes: l}
	s.prefix = cmp.Or(s.prefix, DefaultPrefix)
	if strings.ContainsAny(s.prefix, "{}") {
		return nil, fmt.Errorf("redis dedup store: prefix %q: braces would change the hash tag: remove them", s.prefix)
	}
	if !l.Forever() {
		s.ttl = milliseconds(l.TTL)
	}
	return s, nil
}

// Lifetimes returns the configured lifetimes.
func (s *Store) Lifetimes() dedup.Lifetimes { return s.lifetimes }

// milliseconds rounds up, so that a record never expires early.
func milliseconds(d time.Duration) string {
	ms := d / time.Millisecond
	if d%time.Millisecond != 0 {
		ms++
	}
	return strconv.FormatInt(int64(ms), 10)
}

// names returns the Redis keys of a record and its token counter.
func (s *Store) names(key dedup.Key) []string {
	const digits = "0123456789abcdef"
	tag := crc32.ChecksumIEEE(key) % hashTags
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
	claim, err := s.claimed(claimScript.run(ctx, s.client, s.names(key), s.lease))
	return claim, explain("claim", err)
}

// claimed decodes a claim reply. It sets Lease, because Expires is on the server's clock.
func (s *Store) claimed(reply rueidis.RedisResult) (dedup.Claim, error) {
	claim, err := readClaim(reply)
	if claim.Outcome == dedup.Claimed {
		claim.Lease = s.lifetimes.Lease
	}
	return claim, err
}

// ClaimBatch implements [dedup.BatchStore] with one pipeline. The batch is not atomic.
func (s *Store) ClaimBatch(ctx context.Context, keys []dedup.Key, _ dedup.Time, claims []dedup.Claim) error {
	clear(claims)
	if err := dedup.CheckBatch(keys, claims); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	client, err := connected(s.client)
	if err != nil {
		return explain("connect", err)
	}
	first := make(map[string]int, len(keys)) // index of each key's first occurrence
	var calls []call
	var at []int
	for i, key := range keys {
		if _, seen := first[string(key)]; seen {
			continue
		}
		first[string(key)] = i
		calls = append(calls, call{s.names(key), []string{s.lease}})
		at = append(at, i)
	}
	var firstErr error
	failed := 0
	for n, reply := range claimScript.runAll(ctx, client, calls) {
		claim, err := s.claimed(reply)
		if err != nil {
			failed++
			if failed == 1 {
				firstErr = err
			}
			continue
		}
		claims[at[n]] = claim
	}
	for i, key := range keys {
		if j := first[string(key)]; j != i {
			claims[i] = repeated(claims[j])
		}
	}
	if failed > 0 {
		return explain(fmt.Sprintf("claim %d keys in a batch, of which %d failed", len(calls), failed), firstErr)
	}
	return nil
}

// repeated returns the response for a key's later occurrences in a batch.
func repeated(first dedup.Claim) dedup.Claim {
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
	return s.replyError("complete", completeScript.run(ctx, s.client, s.names(key), decimal(token), value, s.ttl))
}

// Release implements [dedup.Store].
func (s *Store) Release(ctx context.Context, key dedup.Key, token dedup.Token, _ dedup.Time) error {
	if err := checkCompletion(key, token, nil); err != nil {
		return err
	}
	return s.replyError("release", releaseScript.run(ctx, s.client, s.names(key)[:1], decimal(token)))
}

// Renew starts the TTL of a completed key again; see [dedup.Renew].
func (s *Store) Renew(ctx context.Context, key dedup.Key, _ dedup.Time) error {
	if s.lifetimes.Forever() {
		return nil
	}
	return s.replyError("renew", renewScript.run(ctx, s.client, s.names(key)[:1], s.ttl))
}

// replyError converts the reply of completeScript or releaseScript to an error. A non-zero reply
// means ErrLost.
func (s *Store) replyError(verb string, reply rueidis.RedisResult) error {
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

// Remember implements [dedup.Cache]. It rounds the expiry down to a millisecond.
func (s *Store) Remember(ctx context.Context, key dedup.Key, record dedup.Record, _ dedup.Time) error {
	if err := checkCompletion(key, record.Token, record.Result); err != nil {
		return err
	}
	until := ""
	if record.Expires != dedup.MaxTime {
		until = strconv.FormatInt(int64(record.Expires)/int64(time.Millisecond), 10)
	}
	return explain("remember", rememberScript.run(ctx, s.client, s.names(key), decimal(record.Token), value(record),
		until).Error())
}

// Forget implements [dedup.Cache].
func (s *Store) Forget(ctx context.Context, key dedup.Key) error {
	if err := dedup.CheckKey(key); err != nil {
		return err
	}
	client, err := connected(s.client)
	if err != nil {
		return explain("connect", err)
	}
	return explain("forget", client.Do(ctx, client.B().Del().Key(s.names(key)[0]).Build()).Error())
}

// advice maps Redis error prefixes to suggested fixes.
var advice = map[string]string{
	"NOAUTH":      "add the password to the URL",
	"NOPERM":      "the user may not run scripts (EVALSHA, EVAL) on these keys",
	"READONLY":    "this is a replica: connect to the primary",
	"WRONGTYPE":   "a key is used by another program: choose another prefix",
	"MISCONF":     "the server cannot save to disk and refuses writes",
	"CLUSTERDOWN": "the cluster has no node for this key",
	"BUSY":        "a script on the server takes too long",
}

// explain wraps a non-nil err with the operation and a suggested fix.
func explain(verb string, err error) error {
	if err == nil {
		return nil
	}
	server, is := rueidis.IsRedisErr(err)
	if !is {
		return fmt.Errorf("redis: %s: %w", verb, err)
	}
	code, _, _ := strings.Cut(server.Error(), " ")
	switch {
	case code == "OOM":
		return fmt.Errorf("redis: %s: %w: %w (maxmemory is reached: raise it, or shorten the TTL)", verb, dedup.ErrFull, err)
	case advice[code] != "":
		return fmt.Errorf("redis: %s: %w (%s)", verb, err, advice[code])
	case strings.Contains(server.Error(), "shebang") || strings.Contains(server.Error(), "unknown command"):
		return fmt.Errorf("redis: %s: %w (the server is older than Redis 7.0)", verb, err)
	}
	return fmt.Errorf("redis: %s: %w", verb, err)
}
