// Package claims compares the in-memory dedup table with otter and xsync. It belongs to the module of peers, so that
// keyspread depends on neither. Run it with go test -C bench/results/peers -bench . -cpu 1 -benchtime 2000000x ./claims.
package claims
