package testserver

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
)

// find returns the path of a program: from PATH, else from a folder of Debian,
// Homebrew or the PostgreSQL project, the highest version first.
func find(program string) (string, error) {
	if path, err := exec.LookPath(program); err == nil {
		return filepath.Abs(path)
	}
	folders := []string{"/usr/bin", "/usr/local/bin", "/opt/homebrew/bin"}
	for _, pattern := range []string{
		"/usr/lib/postgresql/*/bin", "/usr/pgsql-*/bin", "/opt/homebrew/opt/postgresql@*/bin", "/usr/local/opt/postgresql@*/bin",
	} {
		matches, err := filepath.Glob(pattern)
		if err != nil {
			return "", err
		}
		slices.SortFunc(matches, func(a, b string) int { return version(b) - version(a) })
		folders = append(folders, matches...)
	}
	for _, folder := range folders {
		path := filepath.Join(folder, program)
		if info, err := os.Stat(path); err == nil && info.Mode().IsRegular() && info.Mode()&0o111 != 0 {
			return path, nil
		}
	}
	return "", fmt.Errorf("%s not found: neither in PATH nor where distributions install it", program)
}

// besides returns the path of a program of the same installation as another, which
// may be a link into it.
func besides(path, program string) (string, error) {
	if real, err := filepath.EvalSymlinks(path); err == nil {
		beside := filepath.Join(filepath.Dir(real), program)
		if _, err := os.Stat(beside); err == nil {
			return beside, nil
		}
	}
	return find(program)
}

// version reads the number in a folder's name, 0 if there is none.
func version(folder string) int {
	name := filepath.Base(filepath.Dir(folder))
	start := 0
	for start < len(name) && (name[start] < '0' || name[start] > '9') {
		start++
	}
	end := start
	for end < len(name) && name[end] >= '0' && name[end] <= '9' {
		end++
	}
	n, err := strconv.Atoi(name[start:end])
	if err != nil {
		return 0
	}
	return n
}
