package deadletter_test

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
	"github.com/keyspread/keyspread/bench/internal/testseed"
)

// killedJournal names the journal of a child process that is to be killed.
const killedJournal = "KEYSPREAD_KILLED_JOURNAL"

// TestKilledWriter kills a process while it writes, again and again on a journal: every
// step that was told to be taken is there, and of the last ones all or none.
func TestKilledWriter(t *testing.T) {
	kills := 3
	if os.Getenv("KEYSPREAD_LONG") == "1" {
		kills = 100
	}
	const together = 4 // on a journal, which is read again after each
	dir, torn, records := t.TempDir(), 0, 0
	rng := rand.New(rand.NewPCG(testseed.Get(t), 0))
	for kill := range kills {
		path := filepath.Join(dir, fmt.Sprint("journal-", kill/together))
		acknowledged := killWriter(t, path, time.Duration(rng.IntN(5000))*time.Microsecond)
		file, err := os.Open(path)
		if err != nil {
			t.Fatal(err)
		}
		_, tail, err := deadletter.Read(file, path)
		if err != nil {
			t.Fatal(err)
		}
		file.Close()
		if tail.Torn > 0 {
			torn++
		}
		queue, err := deadletter.Open(path, deadletter.SchemaFirst)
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
		if last := all[records-1]; last.Failure.Message != last.ID {
			t.Fatalf("the journal ends with record %s of steps that go to %s", last.ID, last.Failure.Message)
		}
	}
	t.Logf("%d kills, %d of them within a write; %d records in the last journal", kills, torn, records)
}

// killWriter starts a writer, kills it once its journal grows beyond what it said last,
// and returns how many records it said are safe.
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
			t.Fatalf("the writer says %q", lines.Text())
		}
		if acknowledged == 0 {
			go killInWrite(ctx, child.Process, path, delay)
		}
		acknowledged = n
	}
	_ = child.Wait() // it was killed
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

// TestWriterProcess is the child: it adds records, some at a time, and prints how many
// there are once they are safe.
func TestWriterProcess(t *testing.T) {
	path := os.Getenv(killedJournal)
	if path == "" {
		t.Skip("only as a child of TestKilledWriter")
	}
	queue, err := deadletter.Open(path, deadletter.SchemaFirst)
	if err != nil {
		t.Fatal(err)
	}
	next := 1 + len(slices.Collect(queue.All()))
	rng := rand.New(rand.NewPCG(testseed.Get(t), uint64(next)))
	for until := time.Now().Add(10 * time.Second); time.Now().Before(until); {
		last := next + rng.IntN(2)*rng.IntN(5_000)
		var entries []deadletter.Entry
		for ; next <= last; next++ {
			entries = append(entries, deadletter.Arrival(strconv.Itoa(next), 1, "writer", deadletter.Failure{
				Class: deadletter.DependencyDown, Message: strconv.Itoa(last),
			}))
		}
		if err := queue.Move(entries...); err != nil {
			t.Fatal(err)
		}
		fmt.Println(last)
	}
}
