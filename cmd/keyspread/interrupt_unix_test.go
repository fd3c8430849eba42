//go:build unix

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"
)

// TestInterrupt sends real signals to commands that wait for input or compute:
// each stops promptly, fails, and leaves no file behind.
func TestInterrupt(t *testing.T) {
	fifo := filepath.Join(t.TempDir(), "fifo")
	if err := syscall.Mkfifo(fifo, 0o600); err != nil {
		t.Fatal(err)
	}
	for line, sig := range map[string]os.Signal{
		"map --client java -p 12":                   os.Interrupt,
		"map --client java -p 12 -o %s":             syscall.SIGTERM,
		"spread - -o %s":                            syscall.SIGTERM,
		"spread " + fifo + " -o %s":                 os.Interrupt,
		"map --detect " + fifo + " -o %s":           os.Interrupt,
		"spread example:npm -p 900000 --client all": syscall.SIGTERM,
		"map --client java -p 12 key -o " + fifo:    os.Interrupt,
		"dedup simulate --rate 1000/s --messages 2e6 --redelivered 10% --ttl 1h,2h,3h,4h -o %s": os.Interrupt,
	} {
		dir := t.TempDir()
		args := strings.Fields(strings.Replace(line, "%s", filepath.Join(dir, "out"), 1))
		code, took := interrupt(t, args, sig)
		if code != exitFailure || took > hung {
			t.Errorf("keyspread %s: exit code %d after %v", line, code, took)
		}
		if left, err := os.ReadDir(dir); err != nil || len(left) > 0 {
			t.Errorf("keyspread %s: left %v behind (%v)", line, left, err)
		}
	}
}

// hung is longer than any command takes that stops: it is a second at most on an
// idle machine, but a loaded one may leave a process waiting for several, so that
// only a command that does not stop at all is beyond this.
const hung = 10 * time.Second

// interrupt starts the command, lets it begin, sends the signal and returns its
// exit code and how long it took to stop. On a busy machine the signal may come
// before the command listens, which kills it: then once more, with more time.
func interrupt(t *testing.T, args []string, sig os.Signal) (code int, took time.Duration) {
	t.Helper()
	for wait := 200 * time.Millisecond; ; wait *= 2 {
		cmd := exec.Command("keyspread", args...)
		stdin, err := cmd.StdinPipe() // never written to
		if err != nil {
			t.Fatal(err)
		}
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(wait)
		begun := time.Now()
		if err := cmd.Process.Signal(sig); err != nil {
			t.Fatal(err)
		}
		stuck := time.AfterFunc(2*hung, func() { cmd.Process.Kill() }) // else the test would wait forever
		cmd.Wait()
		stuck.Stop()
		took = time.Since(begun)
		stdin.Close()
		if status := cmd.ProcessState.Sys().(syscall.WaitStatus); !status.Signaled() || took > hung || wait > 5*time.Second {
			return cmd.ProcessState.ExitCode(), took
		}
	}
}
