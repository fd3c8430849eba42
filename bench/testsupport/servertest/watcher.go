//go:build unix

package servertest

import (
	"fmt"
	"io"
	"os/exec"
	"syscall"
)

// watchScript reads "pid signal" lines. At EOF, which occurs however the test binary exits, it
// kills the last process and removes the directory.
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

func newWatcher(dir string) (*watcher, error) {
	shell := exec.Command("/bin/sh", "-c", watchScript, "sh", dir)
	shell.Dir = "/"
	// A separate process group lets the watcher survive Ctrl-C.
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	input, err := shell.StdinPipe()
	if err != nil {
		return nil, err
	}
	if err := shell.Start(); err != nil {
		return nil, fmt.Errorf("start the cleanup shell: %w", err)
	}
	return &watcher{shell: shell, input: input}, nil
}

// watch sets the process to terminate, or none if process is 0.
func (w *watcher) watch(process int, signal syscall.Signal) {
	fmt.Fprintf(w.input, "%d %d\n", process, signal)
}

// close triggers the cleanup and waits for it.
func (w *watcher) close() {
	w.input.Close()
	w.shell.Wait()
}
