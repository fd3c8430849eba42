// Package git runs the git command, for the checks that compare the work tree with an earlier revision.
// Nothing in this package changes a repository.
package git

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
)

// Run runs git in dir and returns its standard output. An error has the first line of git's own message.
func Run(ctx context.Context, dir string, args ...string) ([]byte, error) {
	return output(command(ctx, dir, args...))
}

// Pipe is like [Run], but writes stdin to the standard input of git.
func Pipe(ctx context.Context, dir, stdin string, args ...string) ([]byte, error) {
	cmd := command(ctx, dir, args...)
	cmd.Stdin = strings.NewReader(stdin)
	return output(cmd)
}

// Commit returns the full hash of the commit that a revision such as "main" or "HEAD^" names in the repository that
// holds dir. It fails if there is no such commit.
func Commit(ctx context.Context, dir, revision string) (string, error) {
	hash, err := Run(ctx, dir, "rev-parse", "--verify", "--quiet", "--end-of-options", revision+"^{commit}")
	return strings.TrimSpace(string(hash)), err
}

// Export writes the files of a commit to the new directory target, which must be an absolute path. The root is the top
// directory of the repository. Submodules become empty directories. Export also leaves the file target+".index".
func Export(ctx context.Context, root, commit, target string) error {
	// A private index leaves no trace in the repository, even if the process is killed, which "git worktree" would.
	// And "git archive" would omit the files that are marked export-ignore, which often include the tests.
	for _, args := range [][]string{
		{"read-tree", commit},
		{"checkout-index", "--all", "--prefix=" + target + "/"},
	} {
		cmd := command(ctx, root, args...)
		cmd.Env = append(cmd.Env, "GIT_INDEX_FILE="+target+".index")
		if _, err := output(cmd); err != nil {
			return err
		}
	}
	return nil
}

// ChangedSinceExport returns the files in which the work tree differs from the commit that [Export] has written to target.
// It includes new files unless git ignores them. The paths are relative to root, with slashes, and may repeat.
func ChangedSinceExport(ctx context.Context, root, commit, target string) ([]string, error) {
	// "git diff" would write to the repository's index. Against the private index, git compares the contents of all files.
	cmd := command(ctx, root, "ls-files", "-z", "--modified", "--deleted", "--others", "--exclude-standard")
	cmd.Env = append(cmd.Env, "GIT_INDEX_FILE="+target+".index")
	onDisk, err := output(cmd)
	if err != nil {
		return nil, err
	}
	// That leaves out a new file that was added although it is ignored.
	added, err := Run(ctx, root, "diff-index", "-z", "--cached", "--name-only", "--diff-filter=A", commit, "--")
	if err != nil {
		return nil, err
	}
	return strings.FieldsFunc(string(onDisk)+string(added), func(r rune) bool { return r == 0 }), nil
}

func command(ctx context.Context, dir string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "git", args...)
	cmd.Dir = dir
	cmd.Env = cmd.Environ()
	// A hook in a linked work tree gets GIT_DIR alone. With that, git would take any directory for the top one.
	if os.Getenv("GIT_WORK_TREE") == "" {
		cmd.Env = slices.DeleteFunc(cmd.Env, func(variable string) bool { return strings.HasPrefix(variable, "GIT_DIR=") })
	}
	return cmd
}

func output(cmd *exec.Cmd) ([]byte, error) {
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	if err == nil {
		return stdout, nil
	}
	if message, _, _ := strings.Cut(strings.TrimSpace(stderr.String()), "\n"); message != "" {
		err = errors.New(message)
	}
	return nil, fmt.Errorf("git %s: %w", cmd.Args[1], err)
}
