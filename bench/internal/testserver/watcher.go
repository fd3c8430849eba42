//go:build unix

package testserver

import (
	"fmt"
	"io"
	"os/exec"
	"syscall"
)

// watchScript ends what it was told to watch and removes the folder when its input
// ends, which happens with the test binary however that ends.
const watchScript = `
process=0 signal=0
while read -r p s; do process=$p signal=$s; done
if [ "$process" -gt 0 ]; then
	kill -"$signal" "$process"
	tries=0
	while kill -0 "$process" && [ $tries -lt 50 ]; do sleep 0.1; tries=$((tries+1)); done
	kill -9 "$process"
fi
rm -rf "$1"
`

// A watcher is a shell that outlives the test binary to clean up after it.
type watcher struct {
	shell *exec.Cmd
	input io.WriteCloser
}

func newWatcher(folder string) (*watcher, error) {
	shell := exec.Command("/bin/sh", "-c", watchScript, "sh", folder)
	shell.Dir = "/"
	// A group of its own: Ctrl-C must reach the tests, not the one who cleans up.
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	input, err := shell.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := shell.Start(); err != nil {
		return nil, fmt.Errorf("start the shell that ends servers: %w", err)
	}
	return &watcher{shell: shell, input: input}, nil
}

// watch tells which process to end, with which signal; 0 for none.
func (w *watcher) watch(process int, signal syscall.Signal) {
	// A failed write means that the shell is gone; the kernel's signal remains.
	fmt.Fprintf(w.input, "%d %d\n", process, signal)
}

// close lets the shell clean up and waits until it has.
func (w *watcher) close() {
	w.input.Close()
	w.shell.Wait()
}
