package dedup

import (
	"context"
	"crypto/rand"
	"errors"
	"maps"
	"sync"
)

// A Notebook keeps a few notes beside the records of a store, and describes the server that holds both. Package
// consumer/coverage uses the notes to tell an ID that is new from one that the store has lost or forgotten.
//
// Notes never expire, and share the fate of the records. So a copy of the store that has a note also has every record
// that was written before that note.
type Notebook interface {
	// Server describes the server that answers now. It writes nothing.
	Server(ctx context.Context) (Server, error)
	// Changes counts how often a claim or a call of Server has met another [Server.Run] than the one before. It does not
	// contact the server, so a consumer can call it between a claim and its effect.
	Changes() uint64

	// Read returns the notes of a folder by their names. Both names are short, and a folder has no slash.
	Read(ctx context.Context, folder string) (map[string]Note, error)
	// Write stores each note, unless the folder has one of that name with the same or a higher version. If the server has
	// a Run other than that of on, Write stores nothing and returns [ErrServerChanged].
	Write(ctx context.Context, folder string, notes map[string]Note, on Server) error

	// UsedScopes returns those of the scopes under which the store has records; see [Scoped].
	UsedScopes(ctx context.Context, scopes []string) ([]string, error)
}

// A Note is an entry of a [Notebook].
type Note struct {
	Version int64 // positive
	Text    string
}

// ErrServerChanged means that a write was meant for another run of the server.
var ErrServerChanged = errors.New("the store's server has been restarted or replaced")

// A Server is what a store's server says about itself.
type Server struct {
	// Run changes when the server is restarted or replaced. It is 0 if the store does not watch for that.
	Run int64
	// Changes is the count of [Notebook.Changes] that includes this answer.
	Changes uint64

	// Lineage changes when a copy takes the place of the store, as in a failover. The copy may lack the latest writes.
	Lineage string
	// Promoted is a time by which the last such copy had taken over, or 0 if the server shows no sign of one.
	Promoted Time

	// Lost is the time until which the server may lack records, whatever its notes say. It is 0 if there is no such
	// time, and [MaxTime] if records can still be missing. Cause then gives the reason.
	Lost  Time
	Cause string

	// Now is the time of the clock by which records expire, or 0 if that is the caller's clock.
	Now Time
}

// NotebookOf returns the notebook of a store, or of the durable tier of a [TwoTier]. It returns nil if the store has
// none. All stores of this module have one.
func NotebookOf(store Store) Notebook {
	if s, ok := capability[interface{ Notebook() Notebook }](DurableTier(store)); ok {
		return s.Notebook()
	}
	return nil
}

// A MemoryNotebook is the [Notebook] of a store in memory. The zero value is empty, and has a lineage of its own.
type MemoryNotebook struct {
	mu      sync.Mutex
	lineage string
	folders map[string]map[string]Note
}

// Server implements [Notebook].
func (n *MemoryNotebook) Server(context.Context) (Server, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.lineage == "" {
		n.lineage = rand.Text()
	}
	return Server{Lineage: n.lineage}, nil
}

// Changes implements [Notebook].
func (*MemoryNotebook) Changes() uint64 { return 0 }

// Read implements [Notebook].
func (n *MemoryNotebook) Read(_ context.Context, folder string) (map[string]Note, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.folders[folder]), nil
}

// Write implements [Notebook].
func (n *MemoryNotebook) Write(_ context.Context, folder string, notes map[string]Note, _ Server) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.folders == nil {
		n.folders = map[string]map[string]Note{}
	}
	if n.folders[folder] == nil {
		n.folders[folder] = map[string]Note{}
	}
	for name, note := range notes {
		if note.Version > n.folders[folder][name].Version {
			n.folders[folder][name] = note
		}
	}
	return nil
}

// UsedScopes implements [Notebook]. It returns none, because no consumer has used a store in memory without a note.
func (*MemoryNotebook) UsedScopes(context.Context, []string) ([]string, error) { return nil, nil }

func (n *MemoryNotebook) clear() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.lineage, n.folders = "", nil
}
