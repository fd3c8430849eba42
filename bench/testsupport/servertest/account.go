//go:build unix

package servertest

import (
	"errors"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"syscall"
)

// An account is the user and group that a server runs as.
type account struct{ user, group uint32 }

// unprivileged returns an account for servers that refuse to run as root, or nil if the test is
// not root.
func unprivileged() (*account, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	for _, name := range []string{"postgres", "nobody"} {
		found, err := user.Lookup(name)
		if err != nil {
			continue
		}
		uid, uidErr := strconv.ParseUint(found.Uid, 10, 32)
		gid, gidErr := strconv.ParseUint(found.Gid, 10, 32)
		if uidErr == nil && gidErr == nil && uid != 0 {
			return &account{user: uint32(uid), group: uint32(gid)}, nil
		}
	}
	return nil, errors.New("postgres cannot run as root: create the user postgres or nobody")
}

// maxSocketPath is the portable limit on the length of a Unix socket path.
const maxSocketPath = 103

// newTempDir creates a temporary directory for owner, with a path short enough to hold the socket.
func newTempDir(owner *account, socket string) (string, error) {
	parent := os.TempDir()
	const example = "keyspread-0123456789"
	if len(filepath.Join(parent, example, socket)) > maxSocketPath || owner != nil && !reachable(parent) {
		parent = "/tmp"
	}
	dir, err := os.MkdirTemp(parent, "keyspread-")
	if err != nil {
		return "", err
	}
	if owner != nil {
		if err := os.Chown(dir, int(owner.user), int(owner.group)); err != nil {
			return "", errors.Join(err, os.Remove(dir))
		}
	}
	return dir, nil
}

// reachable reports whether all users can traverse the directory and its parents.
func reachable(dir string) bool {
	for {
		info, err := os.Stat(dir)
		if err != nil || info.Mode()&0o001 == 0 {
			return false
		}
		parent := filepath.Dir(dir)
		if parent == dir {
			return true
		}
		dir = parent
	}
}

// attributes returns settings that run a process as owner in its own process group, out of reach
// of Ctrl-C.
func attributes(owner *account) *syscall.SysProcAttr {
	a := &syscall.SysProcAttr{Setpgid: true}
	if owner != nil {
		a.Credential = &syscall.Credential{Uid: owner.user, Gid: owner.group}
	}
	return a
}
