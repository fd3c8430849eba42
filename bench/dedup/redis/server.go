package redis

import (
	"cmp"
	"context"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
)

// Server implements [dedup.Notebook]. It describes all primaries of a cluster together, and nothing without the right
// to run INFO.
func (n notebook) Server(ctx context.Context) (server dedup.Server, _ error) {
	client, err := connected(n.store.client)
	if err != nil {
		return server, explain("connect", err)
	}
	lose := func(until dedup.Time, cause string) {
		if until > server.Lost {
			server.Lost, server.Cause = until, cause
		}
	}
	var runs []string
	for address, node := range client.Nodes() {
		info, err := readInfo(ctx, node)
		switch {
		case isForbidden(err):
			return dedup.Server{}, nil
		case err != nil:
			return dedup.Server{}, explain("check "+address, err)
		case info["role"] == "slave":
			continue
		}
		runs = append(runs, info["run_id"])
		microseconds, _ := strconv.ParseInt(info["server_time_usec"], 10, 64)
		server.Now = cmp.Or(dedup.Time(microseconds*int64(time.Microsecond)), dedup.Now())

		// Even an append-only file does not help, because it repeats the evictions and does not count them.
		uptime, _ := strconv.Atoi(info["uptime_in_seconds"])
		started := server.Now.Truncate(time.Second).Add(time.Duration(1-uptime) * time.Second) // the end of that second
		lose(started, "Redis has started since, and does not know what it had lost or evicted before")
		if cmp.Or(info["evicted_keys"], "0") != "0" {
			lose(dedup.MaxTime, "Redis has evicted keys")
		}
		if cmp.Or(info["second_repl_offset"], "-1") != "-1" { // It has been a replica, and does not say until when.
			server.Promoted = server.Now
		}
	}
	if len(runs) == 0 {
		lose(dedup.MaxTime, "the server is a replica, which can lack the latest writes")
	}
	slices.Sort(runs)
	server.Lineage = strings.Join(runs, ",")
	return server, nil
}
