//go:build unix && !linux

package servertest

import (
	"fmt"
	"os/exec"
	"strings"
)

// children returns the IDs of a process's children.
func children(parent int) []int {
	out, err := exec.Command("ps", "-A", "-o", "pid=,ppid=").Output()
	if err != nil {
		return nil
	}
	var found []int
	for line := range strings.Lines(string(out)) {
		var pid, of int
		if _, err := fmt.Sscan(line, &pid, &of); err == nil && of == parent {
			found = append(found, pid)
		}
	}
	return found
}
