package redis

import (
	"context"
	"crypto/rand"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/rueidis"

	"github.com/keyspread/keyspread/bench/dedup"
)

// Risks returns the unsafe settings of every known server, sorted by server and setting. It cannot
// check appendfsync on servers that forbid CONFIG GET.
func (s *Store) Risks(ctx context.Context) ([]dedup.Risk, error) {
	client, err := connected(s.client)
	if err != nil {
		return nil, explain("connect", err)
	}
	var risks []dedup.Risk
	for address, node := range client.Nodes() {
		found, err := check(ctx, node)
		if err != nil {
			return nil, explain("check "+address, err)
		}
		for _, risk := range found {
			risk.Server = address
			risks = append(risks, risk)
		}
	}
	slices.SortFunc(risks, func(a, b dedup.Risk) int {
		return strings.Compare(a.Server+a.Setting, b.Server+b.Setting)
	})
	return risks, nil
}

// Identity returns the ID of the records under the store's prefix; see [dedup.Identity]. It is kept in the key
// PREFIX:identity.
func (s *Store) Identity(ctx context.Context) (string, error) {
	// Read first, because a server whose memory is full refuses SET.
	if id, err := s.PeekIdentity(ctx); id != "" || err != nil {
		return id, err
	}
	client, err := connected(s.client)
	if err != nil {
		return "", explain("connect", err)
	}
	create := client.B().Setnx().Key(s.prefix + ":identity").Value(rand.Text()).Build()
	if err := client.Do(ctx, create).Error(); err != nil {
		return "", explain("create the identity", err)
	}
	return s.PeekIdentity(ctx)
}

// PeekIdentity is like [Store.Identity], but writes nothing. It returns "" if the prefix has no ID yet.
func (s *Store) PeekIdentity(ctx context.Context) (string, error) {
	client, err := connected(s.client)
	if err != nil {
		return "", explain("connect", err)
	}
	id, err := client.Do(ctx, client.B().Get().Key(s.prefix+":identity").Build()).ToString()
	if rueidis.IsRedisNil(err) {
		return "", nil
	}
	if err != nil {
		return "", explain("read the identity", err)
	}
	return "redis:" + id, nil
}

// Used reports whether any key was ever claimed with the store's prefix.
func (s *Store) Used(ctx context.Context) (used bool, _ error) {
	client, err := connected(s.client)
	if err != nil {
		return false, explain("connect", err)
	}
	var counters rueidis.Commands
	for tag := range hashTags {
		counters = append(counters, client.B().Exists().Key(fmt.Sprintf("%s:{%02x}", s.prefix, tag)).Build())
	}
	for _, reply := range client.DoMulti(ctx, counters...) {
		exists, err := reply.AsBool()
		if err != nil {
			return false, explain("exists", err)
		}
		used = used || exists
	}
	return used, nil
}

func readInfo(ctx context.Context, node rueidis.Client) (map[string]string, error) {
	text, err := node.Do(ctx, node.B().Info().Build()).ToString()
	if err != nil {
		return nil, err
	}
	info := make(map[string]string)
	for line := range strings.Lines(text) {
		if name, value, found := strings.Cut(strings.TrimSpace(line), ":"); found {
			info[name] = value
		}
	}
	return info, nil
}

func check(ctx context.Context, node rueidis.Client) ([]dedup.Risk, error) {
	info, err := readInfo(ctx, node)
	if err != nil {
		return nil, err
	}
	var risks []dedup.Risk
	add := func(setting, value, advice string) {
		risks = append(risks, dedup.Risk{Setting: setting, Value: value, Advice: advice})
	}

	version := info["redis_version"]
	major, _, _ := strings.Cut(version, ".")
	if n, err := strconv.Atoi(major); err == nil && n < 7 {
		add("redis_version", version, "the scripts of this store need Redis 7.0")
	}
	if policy := info["maxmemory_policy"]; policy != "noeviction" {
		risk := "evicts completions when memory is full, and their messages are applied again"
		switch {
		case strings.HasPrefix(policy, "allkeys-"):
			risk += "; evicts the counters, so tokens may be reused"
		case policy == "volatile-ttl":
			risk = "evicts claims in progress first when memory is full, so two consumers may apply one message"
		}
		if info["maxmemory"] == "0" {
			risk = "as soon as maxmemory is set: " + risk
		}
		add("maxmemory-policy", policy, risk+": set noeviction")
	}
	if evicted := info["evicted_keys"]; evicted != "" && evicted != "0" {
		add("evicted_keys", evicted, "the server has evicted keys, possibly dedup records")
	}
	if info["aof_enabled"] != "1" {
		add("appendonly", "no", "a restart loses all writes since the last snapshot: set appendonly yes")
	} else if sync, known := setting(ctx, node, "appendfsync"); known && sync != "always" {
		add("appendfsync", sync, "a machine crash can lose a second or more of writes: set always")
	}
	if replicas := info["connected_slaves"]; replicas != "" && replicas != "0" {
		add("replicas", replicas, "replication is asynchronous, so a failover can lose recent writes")
	}
	return risks, nil
}

// setting reads a configuration value. Managed servers often forbid this.
func setting(ctx context.Context, node rueidis.Client, name string) (value string, known bool) {
	values, err := node.Do(ctx, node.B().ConfigGet().Parameter(name).Build()).AsStrMap()
	if err != nil {
		return "", false
	}
	value, known = values[name]
	return value, known
}
