//go:build unix

package testserver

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

// unprivileged returns an account for servers that refuse to run as root: nil if we
// are not root.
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
	return nil, errors.New("postgres does not run as root, and there is no user postgres or nobody to run it")
}

// socketPathMax is the longest path of a Unix socket on every system, in bytes.
const socketPathMax = 103

// newFolder makes a temporary folder that the account owns and reaches, with a path
// short enough for a socket in it.
func newFolder(owner *account, socket string) (string, error) {
	parent := os.TempDir()
	const example = "keyspread-0123456789"
	if len(filepath.Join(parent, example, socket)) > socketPathMax || owner != nil && !reachable(parent) {
		parent = "/tmp"
	}
	folder, err := os.MkdirTemp(parent, "keyspread-")
	if err != nil {
		return "", err
	}
	if owner != nil {
		if err := os.Chown(folder, int(owner.user), int(owner.group)); err != nil {
			return "", errors.Join(err, os.Remove(folder))
		}
	}
	return folder, nil
}

// reachable tells whether every user may pass through a folder and its parents.
func reachable(folder string) bool {
	for {
		info, err := os.Stat(folder)
		if err != nil || info.Mode()&0o001 == 0 {
			return false
		}
		parent := filepath.Dir(folder)
		if parent == folder {
			return true
		}
		folder = parent
	}
}

// attributes lets a process run as the account and, in a group of its own, out of
// reach of Ctrl-C.
func attributes(owner *account, orphan syscall.Signal) *syscall.SysProcAttr {
	a := &syscall.SysProcAttr{Setpgid: true}
	if owner != nil {
		a.Credential = &syscall.Credential{Uid: owner.user, Gid: owner.group}
	}
	endWithParent(a, orphan)
	return a
}
