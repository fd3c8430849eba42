package dedup

import (
	"bytes"
	"net/url"
	"slices"
)

// Scoped returns the key under which a store holds key for the consumers of one scope, such as a consumer group.
// It is the query-escaped scope, a colon and key, so the keys of different scopes never collide. The prefix counts
// towards [MaxKeyBytes]. For the empty scope, Scoped returns key itself, which can equal a key of another scope.
func Scoped(scope string, key Key) Key {
	if scope == "" {
		return key
	}
	return slices.Concat(Key(url.QueryEscape(scope)), Key(":"), key)
}

// Unscoped returns the key that [Scoped] was given, for a scope that is not empty.
func Unscoped(scoped Key) Key {
	_, key, _ := bytes.Cut(scoped, []byte(":"))
	return key
}
