package redis

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/redis/rueidis"
)

// A Finding is a setting of a server under which it may forget what it was told.
type Finding struct {
	Server  string // its address
	Setting string
	Value   string
	Risk    string // what may happen, and what to set instead
}

// String is the finding in one line.
func (f Finding) String() string {
	return fmt.Sprintf("%s: %s %s: %s", f.Server, f.Setting, f.Value, f.Risk)
}

// Check reads the settings of every server that the client knows, and returns those
// that let claims or completions be lost, in order of servers and settings. Nothing
// found means that one server, killed, loses nothing that it answered.
func (s *Store) Check(ctx context.Context) ([]Finding, error) {
	var findings []Finding
	for address, node := range s.client.Nodes() {
		found, err := check(ctx, node)
		if err != nil {
			return nil, explain("check "+address, err)
		}
		for _, f := range found {
			f.Server = address
			findings = append(findings, f)
		}
	}
	slices.SortFunc(findings, func(a, b Finding) int {
		return strings.Compare(a.Server+a.Setting, b.Server+b.Setting)
	})
	return findings, nil
}

func check(ctx context.Context, node rueidis.Client) ([]Finding, error) {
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
	var findings []Finding
	add := func(setting, value, risk string) {
		findings = append(findings, Finding{Setting: setting, Value: value, Risk: risk})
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
			risk += "; evicts the counters of tokens, and a zombie's token may be given out again"
		case policy == "volatile-ttl":
			risk = "evicts what expires soonest when memory is full: claims in progress go first, and two consumers apply one message"
		}
		if info["maxmemory"] == "0" {
			risk = "as soon as maxmemory is set: " + risk
		}
		add("maxmemory-policy", policy, risk+": set noeviction")
	}
	if evicted := info["evicted_keys"]; evicted != "" && evicted != "0" {
		add("evicted_keys", evicted, "the server has evicted keys since it started, maybe those of this store")
	}
	if info["aof_enabled"] != "1" {
		add("appendonly", "no", "a restart forgets everything since the last snapshot, if there is one: set appendonly yes")
	} else if sync, known := setting(ctx, node, "appendfsync"); known && sync != "always" {
		add("appendfsync", sync, "a crash of the machine forgets up to a second or more of claims and completions; a crash of the server alone does not: set always if that matters")
	}
	if replicas := info["connected_slaves"]; replicas != "" && replicas != "0" {
		add("replicas", replicas, "replication answers first and copies later: a failover may forget the last claims and completions")
	}
	return findings, nil
}

// setting reads a setting where the server allows that; managed ones often do not.
func setting(ctx context.Context, node rueidis.Client, name string) (value string, known bool) {
	values, err := node.Do(ctx, node.B().ConfigGet().Parameter(name).Build()).AsStrMap()
	if err != nil {
		return "", false
	}
	value, known = values[name]
	return value, known
}
