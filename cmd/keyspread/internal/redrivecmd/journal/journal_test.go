package journal_test

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"gotest.tools/v3/golden"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
)

// written returns a journal with single-line and multi-line batches. after maps the file size
// after each batch to the records at that point.
func written(t testing.TB) (text []byte, after map[int][]journal.Record) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "journal")
	queue, err := journal.Open(path, journal.SchemaFirst)
	if err != nil {
		t.Fatal(err)
	}
	after = map[int][]journal.Record{}
	note := func() {
		if text, err = os.ReadFile(path); err != nil {
			t.Fatal(err)
		}
		after[len(text)] = slices.Collect(queue.All())
	}
	note()
	for _, e := range []journal.Entry{
		step("a", journal.Start, journal.Quarantined, journal.SchemaFirst),
		step("b \xe2\x80\xa8<\"\\n", journal.Start, journal.Quarantined, journal.SchemaFirst),
	} {
		e.Failure.Service = "not UTF-8: \xff" + strings.Repeat("é", 10)
		move(t, queue, e)
		note()
	}
	if err := queue.Approve([]string{"a", "b \xe2\x80\xa8<\"\\n"}, "on-call", "fixed", 7); err != nil {
		t.Fatal(err)
	}
	note()
	move(t, queue, step("a", journal.SchemaCheck, journal.Archived, journal.SchemaFirst))
	note()
	if err := queue.Close(); err != nil {
		t.Fatal(err)
	}
	return text, after
}

// A journal truncated at any byte must keep its complete batches and accept new entries.
func TestTornJournal(t *testing.T) {
	text, after := written(t)
	whole := 0
	for size := range len(text) + 1 {
		if _, ok := after[size]; ok {
			whole = size
		}
		queue, tail, err := journal.Read(bytes.NewReader(text[:size]), "torn")
		if err != nil || tail.Bytes != int64(whole) || tail.Torn != int64(size-whole) {
			t.Fatalf("after %d bytes: %+v, %v", size, tail, err)
		}
		if queue != nil && !slices.Equal(slices.Collect(queue.All()), after[whole]) {
			t.Fatalf("after %d bytes: %+v\nwant %+v", size, slices.Collect(queue.All()), after[whole])
		}
		if size%97 == 0 || size-whole < 2 {
			continueTorn(t, text[:size], after[whole])
		}
	}
}

// continueTorn opens a truncated journal and appends an entry.
func continueTorn(t *testing.T, text []byte, want []journal.Record) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "torn")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	queue, err := journal.Open(path, journal.SchemaFirst)
	if err != nil {
		t.Fatalf("after %d bytes: %v", len(text), err)
	}
	if got := slices.Collect(queue.All()); !slices.Equal(got, want) {
		t.Fatalf("after %d bytes: %+v\nwant %+v", len(text), got, want)
	}
	move(t, queue, step("next", journal.Start, journal.Quarantined, journal.SchemaFirst))
	if err := queue.Close(); err != nil {
		t.Fatal(err)
	}
	again, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if _, tail, err := journal.Read(bytes.NewReader(again), path); err != nil || tail.Torn != 0 ||
		tail.Bytes != int64(len(again)) {
		t.Fatalf("after %d bytes and one more step: %+v, %v", len(text), tail, err)
	}
}

// Changing any byte must give an error that names the line.
func TestChangedJournal(t *testing.T) {
	text, _ := written(t)
	for at := range len(text) - 1 { // Skip the final newline: changing it looks like a truncated write.
		changed := slices.Clone(text)
		changed[at] ^= 1
		_, _, err := journal.Read(bytes.NewReader(changed), "orders.journal")
		var journalErr *journal.JournalError
		line := 1 + bytes.Count(text[:at], []byte("\n"))
		if !errors.As(err, &journalErr) || journalErr.Line != line || line > 1 && !errors.Is(err, journal.ErrChain) {
			t.Fatalf("byte %d changed in line %d: %v", at, line, err)
		}
	}
}

// Removing or swapping journal lines must break the hash chain.
func TestMissingLines(t *testing.T) {
	text, _ := written(t)
	lines := bytes.SplitAfter(text, []byte("\n"))
	for at := range len(lines) - 2 { // removing the last line is undetectable
		without := slices.Delete(slices.Clone(lines), at, at+1)
		swapped := slices.Clone(lines)
		swapped[at], swapped[at+1] = swapped[at+1], swapped[at]
		for _, changed := range [][][]byte{without, swapped} {
			_, _, err := journal.Read(bytes.NewReader(bytes.Join(changed, nil)), "orders.journal")
			if journalErr := (*journal.JournalError)(nil); !errors.As(err, &journalErr) || journalErr.Line != at+1 {
				t.Errorf("line %d: %v", at+1, err)
			}
		}
	}
}

// Both a second Open and an external write must be detected.
func TestSecondWriter(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	queue, err := journal.Open(path, journal.SchemaFirst)
	if err != nil {
		t.Fatal(err)
	}
	defer queue.Close()
	if _, err := journal.Open(path, journal.SchemaFirst); err == nil {
		t.Error("second Open succeeded, want a lock error")
	}
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if err := queue.Move(step("a", journal.Start, journal.Quarantined, journal.SchemaFirst)); err == nil {
			t.Error("write to a modified journal succeeded, want an error")
		}
	}
	if len(slices.Collect(queue.All())) != 0 {
		t.Error("an unwritten entry took effect")
	}
	if err := queue.Close(); err != nil {
		t.Error(err)
	}
	if err := queue.Move(step("a", journal.Start, journal.Quarantined, journal.SchemaFirst)); !errors.Is(err,
		os.ErrClosed) {
		t.Errorf("transition on a closed queue: %v", err)
	}
}

// A journal cannot be reopened with a different check order.
func TestJournalCheckOrder(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	for i, order := range []journal.Order{journal.SchemaFirst, journal.IdempotencyFirst, journal.SchemaFirst,
		0} {
		queue, err := journal.Open(path, order)
		if (err == nil) != (i%2 == 0) {
			t.Errorf("%s: %v", order, err)
		}
		if err == nil {
			queue.Close()
		}
	}
}

// rechain is an independent implementation of the hash chain.
func rechain(bodies [][]byte) []byte {
	var text, chain []byte
	for _, body := range bodies {
		sum := sha256.Sum256(append(slices.Clone(chain), body...))
		chain = sum[:]
		text = append(append(append(text, body...), `,"chain":"`...), hex.EncodeToString(chain)...)
		text = append(text, "\"}\n"...)
	}
	return text
}

// bodies returns each line without its chain field.
func bodies(text []byte) (list [][]byte) {
	for line := range bytes.Lines(text) {
		list = append(list, line[:bytes.LastIndex(line, []byte(`,"chain":`))])
	}
	return list
}

func TestHashChain(t *testing.T) {
	text, _ := written(t)
	if again := rechain(bodies(text)); !bytes.Equal(text, again) {
		t.Errorf("%s\nwant %s", text, again)
	}
}

// FuzzRead checks that no accepted journal contains an unchecked replay. It also repairs the hash
// chain, to reach the state machine.
func FuzzRead(f *testing.F) {
	text, _ := written(f)
	f.Add(text)
	f.Add(text[:len(text)-10])
	f.Add(bytes.Join(bodies(text), []byte("\n")))
	f.Add([]byte("{\"schema\":\"keyspread/journal/v1\",\"order\":\"idempotency-first\"\n{}"))
	f.Fuzz(func(t *testing.T, text []byte) {
		for _, text := range [][]byte{text, rechain(bytes.Split(text, []byte("\n")))} {
			queue, tail, err := journal.Read(bytes.NewReader(text), "fuzz")
			if err != nil {
				continue
			}
			if tail.Bytes+tail.Torn != int64(len(text)) {
				t.Errorf("%+v of %d bytes", tail, len(text))
			}
			if queue == nil {
				continue
			}
			for r := range queue.All() {
				if r.State == journal.Replayed && (!r.Passed(journal.SchemaCheck) || !r.Passed(journal.IdempotencyCheck)) {
					t.Errorf("%+v was replayed unchecked", r)
				}
			}
		}
	})
}

// Entries with the longest possible strings must fit in a line.
func TestLongStrings(t *testing.T) {
	path := filepath.Join(t.TempDir(), "journal")
	queue, err := journal.Open(path, journal.SchemaFirst)
	if err != nil {
		t.Fatal(err)
	}
	defer queue.Close()
	id := strings.Repeat("\x01", 2<<10)
	long := strings.Repeat("\x01", 1<<20)
	move(t, queue, step("parent", journal.Start, journal.Quarantined, journal.SchemaFirst))
	move(t, queue, journal.Entry{
		ID: id, To: journal.Quarantined, Actor: long, Reason: long, Note: long,
		Failure: &journal.Failure{Class: deadletter.Class(long), Service: long},
	})
	if err := queue.Move(step(id+"a", journal.Start, journal.Quarantined, journal.SchemaFirst)); err == nil {
		t.Error("accepted an oversized ID")
	}
	if err := queue.Move(step("\xff", journal.Start, journal.Quarantined, journal.SchemaFirst)); err == nil {
		t.Error("accepted an ID with invalid UTF-8")
	}
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	again, _, err := journal.Read(bytes.NewReader(text), path)
	if err != nil || !slices.Equal(slices.Collect(again.All()), slices.Collect(queue.All())) {
		t.Errorf("read again: %v", err)
	}
}

// Open must not modify a file that is not a journal.
func TestNotAJournal(t *testing.T) {
	for _, text := range []string{"key", "key,count\n",
		"{\"schema\":\"keyspread/journal/v1\",\"order\":\"schema-first\"}\n", "{\"schema\":\"keyspread/spread/v1\""} {
		path := filepath.Join(t.TempDir(), "other")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := journal.Open(path, journal.SchemaFirst); err == nil {
			t.Errorf("%q was opened", text)
		}
		if after, err := os.ReadFile(path); err != nil || string(after) != text {
			t.Errorf("%q became %q, %v", text, after, err)
		}
	}
}

// CRLF line endings get a specific error.
func TestConvertedJournal(t *testing.T) {
	text, _ := written(t)
	converted := bytes.ReplaceAll(text, []byte("\n"), []byte("\r\n"))
	_, _, err := journal.Read(bytes.NewReader(converted), "journal")
	if journalErr := (*journal.JournalError)(nil); !errors.As(err, &journalErr) || journalErr.Line != 1 ||
		!strings.Contains(err.Error(), "CRLF") {
		t.Errorf("error %v", err)
	}
	if _, _, err := journal.Read(strings.NewReader("something else\r\n"), "text"); err == nil ||
		strings.Contains(err.Error(), "CRLF") {
		t.Errorf("error %v", err)
	}
}

// The journal format must stay stable, so that existing journals remain readable.
func TestJournalFormat(t *testing.T) {
	path := filepath.Join(t.TempDir(), "payments.journal")
	if err := paymentsOutage(path); err != nil {
		t.Fatal(err)
	}
	got, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	golden.Assert(t, string(got), "payments.journal")
}
