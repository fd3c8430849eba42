// Package claims compares the hot dedup table with otter and xsync. It belongs to the module of peers, so that
// keyspread depends on neither. Run it with make speed or make bench-dedup.
package claims
