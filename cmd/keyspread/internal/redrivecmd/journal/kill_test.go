package journal_test

import (
	"bufio"
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/deadletter"
	"github.com/keyspread/keyspread/bench/testsupport/testmode"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
)

// killedJournal is the environment variable that passes the journal path to the child process.
const killedJournal = "KEYSPREAD_KILLED_JOURNAL"

// After a writer is killed, the journal must hold every acknowledged entry and no partial batch.
func TestKilledWriter(t *testing.T) {
	kills := 3
	if !testmode.Quick() {
		kills = 100
	}
	const killsPerJournal = 4
	dir, torn, records := t.TempDir(), 0, 0
	rng := rand.New(rand.NewPCG(testmode.Seed(t), 0))
	for kill := range kills {
		path := filepath.Join(dir, fmt.Sprint("journal-", kill/killsPerJournal))
		acknowledged := killWriter(t, path, time.Duration(rng.IntN(5000))*time.Microsecond)
		file, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		_, tail, err := journal.Read(file, path)
		if err != nil {
			t.Fatal(err)
		}
		file.Close()
		if tail.Torn > 0 {
			torn++
		}
		queue, err := journal.Open(path, journal.SchemaFirst)
		if err != nil {
			t.Fatal(err)
		}
		all := slices.Collect(queue.All())
		if err := queue.Close(); err != nil {
			t.Fatal(err)
		}
		if records = len(all); records < acknowledged {
			t.Fatalf("%d records after %d were acknowledged", records, acknowledged)
		}
		if last := all[records-1]; last.Failure.Service != last.ID {
			t.Fatalf("the journal ends at record %s, inside a batch that ends at %s", last.ID, last.Failure.Service)
		}
	}
	t.Logf("%d kills, %d of them within a write; %d records in the last journal", kills, torn, records)
}

// killWriter starts a writer, kills it during a write and returns the number of acknowledged
// records.
func killWriter(t *testing.T, path string, delay time.Duration) (acknowledged int) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	child := exec.CommandContext(ctx, os.Args[0], "-test.run", "^TestWriterProcess$")
	child.Env = append(os.Environ(), killedJournal+"="+path)
	child.Stderr = os.Stderr
	out, err := child.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	for lines.Scan() {
		n, err := strconv.Atoi(lines.Text())
		if err != nil {
			t.Fatalf("unexpected writer output %q", lines.Text())
		}
		if acknowledged == 0 {
			go killInWrite(ctx, child.Process, path, delay)
		}
		acknowledged = n
	}
	_ = child.Wait() // an error is expected, because the child was killed
	if acknowledged == 0 {
		t.Fatal("the writer wrote nothing")
	}
	return acknowledged
}

// killInWrite waits until a file grows, and kills the process that writes it.
func killInWrite(ctx context.Context, writer *os.Process, path string, delay time.Duration) {
	time.Sleep(delay)
	before, err := os.Stat(path)
	for err == nil && ctx.Err() == nil {
		var now os.FileInfo
		if now, err = os.Stat(path); err == nil && now.Size() > before.Size() {
			break
		}
		time.Sleep(50 * time.Microsecond) // a write takes some milliseconds
	}
	_ = writer.Kill()
}

// TestWriterProcess is the child of TestKilledWriter. It appends batches and prints the record
// count after each.
func TestWriterProcess(t *testing.T) {
	path := os.Getenv(killedJournal)
	if path == "" {
		return
	}
	queue, err := journal.Open(path, journal.SchemaFirst)
	if err != nil {
		t.Fatal(err)
	}
	next := 1 + len(slices.Collect(queue.All()))
	rng := rand.New(rand.NewPCG(testmode.Seed(t), uint64(next)))
	for until := time.Now().Add(10 * time.Second); time.Now().Before(until); {
		last := next + rng.IntN(2)*rng.IntN(5_000)
		var entries []journal.Entry
		for ; next <= last; next++ {
			entries = append(entries, journal.Arrival(strconv.Itoa(next), 1, "writer", journal.Failure{
				Class: deadletter.DependencyDown, Service: strconv.Itoa(last), // marks the end of the batch
			}))
		}
		if err := queue.Move(entries...); err != nil {
			t.Fatal(err)
		}
		fmt.Println(last)
	}
}
