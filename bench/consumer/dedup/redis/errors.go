package redis

import (
	"fmt"
	"strings"

	"github.com/redis/rueidis"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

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
