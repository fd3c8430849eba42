package contract

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// A Revision holds earlier versions of contracts, read from a file or a git revision.
type Revision struct {
	name      string
	contracts map[string][]*Contract // indexed by the path of the current file
	note      func(string)
}

// ReadRevision reads the earlier versions of the files that define the current contracts. The name
// is a file or a git revision such as "main". It calls note for topics that have moved or disappeared.
func ReadRevision(ctx context.Context, name string, current []*Contract, note func(string)) (*Revision, error) {
	if name == "" {
		return nil, errors.New("--base is empty; pass a file or a git revision")
	}
	r := &Revision{name, map[string][]*Contract{}, note}
	var removed []*Contract
	for _, c := range current {
		if r.contracts[c.Name] != nil || !c.hasFile() {
			continue
		}
		source := name
		text, err := os.ReadFile(name)
		if !isFile(name) {
			source += ":" + c.Name
			text, err = gitFile(ctx, name, c.Name)
		}
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, fmt.Errorf("--base %s: %w", name, err)
		}
		if r.contracts[c.Name], err = Parse(bytes.NewReader(text), source); err != nil {
			return nil, err
		}
		for _, old := range r.contracts[c.Name] {
			if findTopic(current, old.Topic) == nil && findTopic(removed, old.Topic) == nil {
				removed = append(removed, old)
				note(fmt.Sprintf("topic %s exists only in %s and is not checked", old.Topic, old.Name))
			}
		}
	}
	return r, nil
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && !info.IsDir()
}

// Baseline returns the earlier version of a contract, matched by topic name. It returns nil if r is
// nil, unless a Terraform plan gives the earlier version.
func (r *Revision) Baseline(ctx context.Context, c *Contract) (b *Baseline, err error) {
	if r != nil && !c.planOnly() {
		b, err = r.find(ctx, c)
	}
	if c.resource != nil && err == nil {
		b = c.terraformBaseline(b)
	}
	return b, err
}

// find looks in the contract's own file first, because a repository may define a topic for several
// clusters.
func (r *Revision) find(ctx context.Context, c *Contract) (*Baseline, error) {
	if old := findTopic(r.contracts[c.Name], c.Topic); old != nil || isFile(r.name) {
		return &Baseline{Name: r.name, Contract: old}, nil
	}
	found, err := r.search(ctx, c)
	if err != nil {
		return nil, fmt.Errorf("--base %s: %w", r.name, err)
	}
	if len(found) == 0 {
		return &Baseline{Name: r.name}, nil
	}
	old := found[0]
	for _, other := range found[1:] {
		if other.Partitions != old.Partitions || other.Client.Name != old.Client.Name ||
			other.KeyEncoding != old.KeyEncoding || !slices.Equal(other.AllowedGrowth, old.AllowedGrowth) {
			return nil, fmt.Errorf("%s:%d: topic %s differs between %s and %s: "+
				"save the right one with git show, and pass that file to --base",
				c.Name, c.Line, c.Topic, old.Name, other.Name)
		}
	}
	r.note(fmt.Sprintf("topic %s is compared with %s", c.Topic, old.Name))
	return &Baseline{Name: r.name, Contract: old}, nil
}

func findTopic(contracts []*Contract, topic string) *Contract {
	for _, c := range contracts {
		if c.Topic == topic {
			return c
		}
	}
	return nil
}

// search finds a topic in all files of the git revision. It prefers files that no longer define
// the topic, because the topic has probably moved from there.
func (r *Revision) search(ctx context.Context, c *Contract) ([]*Contract, error) {
	top, err := runGit(ctx, filepath.Dir(c.Name), "rev-parse", "--show-toplevel")
	if err != nil {
		return nil, err
	}
	root := strings.TrimSuffix(string(top), "\n")
	names, err := runGit(ctx, root, "grep", "--no-color", "-lzIF", "--all-match", "-e", c.Topic,
		"-e", "partitions", r.name, "--", ":(icase)*.yaml", ":(icase)*.yml", "*.json", "*"+filepath.Ext(c.Name))
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && exit.ExitCode() == 1 { // no match
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var all, moved []*Contract
	for name := range strings.SplitSeq(strings.TrimSuffix(string(names), "\x00"), "\x00") {
		text, err := runGit(ctx, root, "show", "--no-textconv", name)
		if err != nil {
			return nil, err
		}
		// Treat a missing or invalid working copy as empty.
		working, _ := os.ReadFile(filepath.Join(root, strings.TrimPrefix(name, r.name+":")))
		current, _ := Parse(bytes.NewReader(working), name)
		contracts, err := Parse(bytes.NewReader(text), name)
		if err != nil && !bytes.Contains(working, []byte(c.Topic)) {
			r.note(fmt.Sprintf("%s mentions %s, but is not a valid contract and is not compared", name, c.Topic))
		}
		if old := findTopic(contracts, c.Topic); old != nil {
			all = append(all, old)
			if findTopic(current, c.Topic) == nil {
				moved = append(moved, old)
			}
		}
	}
	if len(moved) > 0 {
		return moved, nil
	}
	return all, nil
}

// gitFile returns a file's content at a revision, following renames. It returns fs.ErrNotExist for
// a new file.
func gitFile(ctx context.Context, revision, path string) ([]byte, error) {
	if strings.HasPrefix(revision, "-") {
		return nil, errors.New("neither a file nor a git revision")
	}
	if _, err := exec.LookPath("git"); err != nil {
		return nil, errors.New("no such file, and git is not installed")
	}
	dir, name := filepath.Split(path)
	git := func(args ...string) ([]byte, error) { return runGit(ctx, dir, args...) }
	if _, err := git("rev-parse", "--git-dir"); err != nil {
		return nil, fmt.Errorf("no such file, and %s is not in a git repository: %w", path, err)
	}
	if _, err := git("rev-parse", "--verify", "--quiet", revision+"^{commit}"); err != nil {
		return nil, errors.New("no such file or git revision; in a shallow clone, fetch it first (fetch-depth: 0)")
	}
	if listed, err := git("ls-tree", revision, "--", name); err != nil || len(listed) > 0 {
		if err != nil {
			return nil, err
		}
		return git("show", "--no-textconv", revision+":./"+name)
	}
	// The file did not exist under this name, so look for a rename.
	working, err := git("ls-files", "--full-name", "-z", "--", name)
	if err != nil {
		return nil, err
	}
	renames, err := git("diff", "--find-renames", "--diff-filter=R", "--name-status", "-z", revision)
	if err != nil {
		return nil, err
	}
	fields := strings.Split(string(renames), "\x00") // triples of similarity, old path and new path
	for i := 0; i+2 < len(fields); i += 3 {
		if fields[i+2]+"\x00" == string(working) {
			return git("show", "--no-textconv", revision+":"+fields[i+1])
		}
	}
	return nil, fs.ErrNotExist
}

// runGit runs git in dir and returns its standard output.
func runGit(ctx context.Context, dir string, args ...string) ([]byte, error) {
	var stdout, stderr bytes.Buffer
	command := exec.CommandContext(ctx, "git", args...)
	command.Dir = dir
	command.Stdout = &stdout
	command.Stderr = &stderr
	if err := command.Run(); err != nil {
		if message, _, _ := strings.Cut(strings.TrimSpace(stderr.String()), "\n"); message != "" {
			err = errors.New(message)
		}
		return nil, fmt.Errorf("git %s: %w", args[0], err)
	}
	return stdout.Bytes(), nil
}
