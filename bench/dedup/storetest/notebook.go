package storetest

import (
	"maps"
	"slices"
	"testing"

	"github.com/keyspread/keyspread/bench/dedup"
)

// notebook checks that notes keep their highest version, stay in their folder, and outlast a sweep and a restart.
func notebook(t *testing.T, subject Subject) {
	lifetimes := dedup.Lifetimes{Lease: subject.units(long), TTL: subject.units(long)}
	s := &tester{T: t, subject: subject, store: subject.Open(t, lifetimes), now: subject.epoch()}
	notes := dedup.NotebookOf(s.store)
	if notes == nil {
		t.Skip("the store has no notebook")
	}
	server, err := notes.Server(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	const large = 1<<62 + 1 // A float cannot tell it from the number before it.
	for _, write := range []struct {
		folder string
		notes  map[string]dedup.Note
	}{
		{"a", map[string]dedup.Note{"x/1": {Version: 9, Text: "old"}, "y": {Version: 2, Text: "first"}, "z": {Version: large - 1}}},
		{"a", map[string]dedup.Note{"x/1": {Version: 10, Text: "1:ü"}, "y": {Version: 2, Text: "second"}, "z": {Version: large}}},
		{"a", map[string]dedup.Note{"x/1": {Version: 3, Text: "late"}}},
		{"ab", map[string]dedup.Note{"y": {Version: 5}}},
	} {
		if err := notes.Write(t.Context(), write.folder, write.notes, server); err != nil {
			t.Fatal(err)
		}
	}
	s.complete("shop:1", s.acquire("shop:1"), nil)
	if changes := notes.Changes(); changes != server.Changes {
		t.Errorf("%d changes of the server after a claim, and %d before it", changes, server.Changes)
	}
	if _, err := dedup.Sweep(t.Context(), s.store, s.now); err != nil {
		t.Fatal(err)
	}
	if subject.Reopen != nil {
		s.store = subject.Reopen(t, s.store, lifetimes)
		notes = dedup.NotebookOf(s.store)
	}
	if _, inMemory := notes.(*dedup.MemoryNotebook); !inMemory {
		if used, err := notes.UsedScopes(t.Context(), []string{"sho", "shop", "shop2"}); err != nil || !slices.Equal(used, []string{"shop"}) {
			t.Errorf("the used scopes are %q (%v), want only shop", used, err)
		}
	}
	for folder, want := range map[string]map[string]dedup.Note{
		"a": {"x/1": {Version: 10, Text: "1:ü"}, "y": {Version: 2, Text: "first"}, "z": {Version: large}},
		"b": nil,
	} {
		if got, err := notes.Read(t.Context(), folder); err != nil || !maps.Equal(got, want) {
			t.Errorf("the folder %s has %v (%v), want %v", folder, got, err, want)
		}
	}
}
