package dedup_test

import (
	"bufio"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"
)

// An event is one step reported by a consumer. Reporting an effect counts as applying it.
type event struct {
	kind   eventKind
	key    string
	token  uint64
	start  int64 // start of the call, in Unix nanoseconds
	at     int64 // end of the call
	holder int   // index of the consumer process
}

type eventKind byte

const (
	ready     eventKind = 'R' // the process has opened its store
	delivered eventKind = 'N' // a message was taken from the queue for the first time
	claimed   eventKind = 'C'
	applied   eventKind = 'E'
	completed eventKind = 'D' // Complete returned, so the completion must be durable
	skipped   eventKind = 'S' // the key was done, so the message was acknowledged
	lost      eventKind = 'L' // Complete returned ErrLost
	corrupt   eventKind = 'W' // a completion had the wrong result
	failed    eventKind = 'X' // a store call failed
)

func (e event) String() string {
	return fmt.Sprintf("!%c %s %d %d %d\n", e.kind, e.key, e.token, e.start, e.at)
}

func parseEvent(line string, holder int) (e event, err error) {
	var kind rune
	_, err = fmt.Sscanf(line, "!%c %s %d %d %d", &kind, &e.key, &e.token, &e.start, &e.at)
	e.kind, e.holder = eventKind(kind), holder
	return e, err
}

// A record collects events and detects four violations: a lost completion, an acknowledgement
// without an effect, two effects within one lease, and a wrong result. Repeating an effect after
// its lease has expired is allowed and is counted separately.
type record struct {
	lease time.Duration
	// inTx means that effects are database rows, which are counted at the end.
	inTx bool

	mu         sync.Mutex
	keys       map[string]*keyRecord
	violations []string
	counts     map[eventKind]int
	repeats    int // effects repeated after a lease expired
}

type keyRecord struct {
	claims      map[uint64]event // by token
	effects     []event          // the claims under which the effect was applied
	completedAt int64
	acked       bool
	last        map[int]eventKind // latest event of each consumer process
}

func newRecord(lease time.Duration) *record {
	return &record{lease: lease, keys: make(map[string]*keyRecord), counts: make(map[eventKind]int)}
}

func (r *record) add(e event) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[e.kind]++
	if e.kind == ready || e.kind == failed {
		return
	}
	k := r.keys[e.key]
	if k == nil {
		k = &keyRecord{claims: make(map[uint64]event), last: make(map[int]eventKind)}
		r.keys[e.key] = k
	}
	if e.kind == delivered {
		return
	}
	k.last[e.holder] = e.kind
	violate := func(format string, args ...any) {
		r.violations = append(r.violations, fmt.Sprintf("key %s, token %d: ", e.key, e.token)+fmt.Sprintf(format, args...))
	}
	switch e.kind {
	case claimed:
		if k.completedAt != 0 && e.start > k.completedAt {
			violate("claimed %s after it was completed", time.Duration(e.start-k.completedAt))
		}
		if _, twice := k.claims[e.token]; twice {
			violate("the token was issued twice")
		}
		k.claims[e.token] = e
	case applied:
		claim, ok := k.claims[e.token]
		if !ok {
			violate("applied without a claim")
		}
		for _, before := range k.effects {
			first, second := before, claim
			if first.start > second.start {
				first, second = second, first
			}
			// The first lease cannot have started before its Claim call.
			if gap := time.Duration(second.at - first.start); gap < r.lease {
				violate("applied again under a claim given %s after token %d was asked for, within its lease", gap, before.token)
			}
		}
		if len(k.effects) > 0 {
			r.repeats++
		}
		k.effects = append(k.effects, claim)
	case completed, skipped:
		if len(k.effects) == 0 && !r.inTx {
			violate("acknowledged but never applied")
		}
		k.acked = true
		if e.kind == completed && k.completedAt == 0 {
			k.completedAt = e.at
		}
	case corrupt:
		violate("found a completion with another's result")
	}
}

// read adds the events of a consumer process until its output ends. Other output is
// returned.
func (r *record) read(output io.Reader, holder int, onReady func()) (other string, err error) {
	var rest strings.Builder
	lines := bufio.NewScanner(output)
	for lines.Scan() {
		if !strings.HasPrefix(lines.Text(), "!") {
			fmt.Fprintln(&rest, lines.Text())
			continue
		}
		e, parseErr := parseEvent(lines.Text(), holder)
		if parseErr != nil {
			err = fmt.Errorf("event %q: %w", lines.Text(), parseErr)
			continue
		}
		r.add(e)
		if e.kind == ready {
			onReady()
		}
	}
	if err == nil {
		err = lines.Err()
	}
	return rest.String(), err
}

// unfinished counts the keys that a killed process had claimed but not applied, and applied but
// not completed.
func (r *record) unfinished(holder int) (notApplied, notCompleted int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, k := range r.keys {
		switch k.last[holder] {
		case claimed:
			notApplied++
		case applied:
			notCompleted++
		}
	}
	return notApplied, notCompleted
}

// split returns the keys that are to be delivered again, and those that are
// acknowledged.
func (r *record) split() (open, acked []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for key, k := range r.keys {
		if k.acked {
			acked = append(acked, key)
		} else {
			open = append(open, key)
		}
	}
	return open, acked
}

func (r *record) check(t *testing.T) {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	for i, v := range r.violations {
		if i == 10 {
			t.Errorf("and %d more", len(r.violations)-i)
			break
		}
		t.Error(v)
	}
}

// This checks that the history checker accepts legal histories and detects each violation.
func TestHistoryChecker(t *testing.T) {
	const lease = 100
	for _, row := range []struct {
		name    string
		events  string
		found   string
		repeats int
	}{
		{"once", "C k 1 0 1, E k 1 0 2, D k 1 3 4, S k 1 5 6", "", 0},
		{"forgotten", "C k 1 0 1, E k 1 0 2, D k 1 3 4, C k 2 200 201", "after it was completed", 0},
		{"late completion after a takeover",
			"C k 1 0 1, E k 1 0 2, C k 2 101 102, E k 2 101 103, L k 1 104 105, D k 2 106 107", "",
			1},
		{"two holders", "C k 1 0 1, E k 1 0 2, C k 2 50 51, E k 2 50 52", "within its lease", 1},
		{"dropped", "C k 1 0 1, S k 1 2 3", "never applied", 0},
		{"no claim", "E k 1 0 1", "without a claim", 0},
		{"same token", "C k 1 0 1, C k 1 200 201", "issued twice", 0},
		{"wrong result", "C k 1 0 1, E k 1 0 2, D k 1 3 4, W k 1 5 6", "another's result", 0},
	} {
		r := newRecord(lease)
		for _, line := range strings.Split(row.events, ", ") {
			e, err := parseEvent("!"+line, 0)
			if err != nil {
				t.Fatal(err)
			}
			if again, err := parseEvent(strings.TrimSpace(e.String()), 0); again != e || err != nil {
				t.Errorf("%v is read as %v: %v", e, again, err)
			}
			r.add(e)
		}
		found := strings.Join(r.violations, "; ")
		if (row.found == "") != (found == "") || !strings.Contains(found, row.found) || r.repeats != row.repeats {
			t.Errorf("%s: found %q and %d repeats, want %q and %d", row.name, found, r.repeats, row.found, row.repeats)
		}
	}
}
