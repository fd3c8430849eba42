package main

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

	"github.com/urfave/cli/v2"

	"github.com/keyspread/keyspread/bench/contract"
)

// fromFlag names what contracts are compared with.
var fromFlag = &cli.StringFlag{
	Name:  "from",
	Usage: "compare with the contracts of `OLD`: a file, or a git revision such as main or HEAD~1 of each CONTRACT",
}

// A revision holds the contracts of another time, by the path that they have today.
type revision struct {
	name      string
	contracts map[string][]*contract.Contract
}

// readRevision reads what --from names, nil if it is not given.
func readRevision(c *cli.Context, paths []string) (*revision, error) {
	if !c.IsSet(fromFlag.Name) {
		return nil, nil
	}
	r := &revision{c.String(fromFlag.Name), map[string][]*contract.Contract{}}
	if r.name == "" {
		return nil, usagef("--from is empty: name a file or a git revision")
	}
	for _, path := range paths {
		var text []byte
		var err error
		name := r.name
		if isFile(r.name) {
			if err := notInput(c, r.name); err != nil {
				return nil, err
			}
			text, err = os.ReadFile(r.name)
		} else {
			text, err = gitFile(c.Context, r.name, path)
			name += ":" + path
		}
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, usagef("--from %s: %w", r.name, err)
		}
		if r.contracts[path], err = contract.Parse(bytes.NewReader(text), name); err != nil {
			return nil, usageError{err}
		}
	}
	return r, nil
}

// former returns what a contract was in the revision, or nil without a revision. Contracts
// are matched by topic name. The contract's own file comes first, since a repository may
// define the same topic for several clusters.
func (r *revision) former(c *cli.Context, ct *contract.Contract) (*contract.Baseline, error) {
	if r == nil {
		return nil, nil
	}
	if old := ofTopic(r.contracts[ct.Name], ct.Topic); old != nil || isFile(r.name) {
		return &contract.Baseline{Name: r.name, Contract: old}, nil
	}
	found, err := r.search(c, ct)
	if err != nil {
		return nil, usagef("--from %s: %w", r.name, err)
	}
	if len(found) == 0 {
		return &contract.Baseline{Name: r.name}, nil
	}
	old := found[0]
	for _, other := range found[1:] {
		if other.Partitions != old.Partitions || other.Client.Name != old.Client.Name ||
			other.KeyEncoding != old.KeyEncoding || !slices.Equal(other.AllowedGrowth, old.AllowedGrowth) {
			return nil, usagef("%s:%d: topic %s differs between %s and %s: "+
				"save the right one with git show, and pass that file to --from",
				ct.Name, ct.Line, ct.Topic, old.Name, other.Name)
		}
	}
	notes(c)(fmt.Sprintf("topic %s is compared with %s", ct.Topic, old.Name))
	return &contract.Baseline{Name: r.name, Contract: old}, nil
}

func ofTopic(contracts []*contract.Contract, topic string) *contract.Contract {
	for _, ct := range contracts {
		if ct.Topic == topic {
			return ct
		}
	}
	return nil
}

// search returns the contracts of a topic in all files of the git revision. If the topic has
// left some of these files since, it has moved, and only those count.
func (r *revision) search(c *cli.Context, ct *contract.Contract) ([]*contract.Contract, error) {
	top, err := runGit(c.Context, filepath.Dir(ct.Name), "rev-parse", "--show-toplevel")
	if err != nil {
		return nil, err
	}
	root := strings.TrimSuffix(string(top), "\n")
	names, err := runGit(c.Context, root, "grep", "--no-color", "-lzIF", "--all-match", "-e", ct.Topic,
		"-e", "partitions", r.name, "--", ":(icase)*.yaml", ":(icase)*.yml", "*.json", "*"+filepath.Ext(ct.Name))
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && exit.ExitCode() == 1 { // no match
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	var all, moved []*contract.Contract
	for name := range strings.SplitSeq(strings.TrimSuffix(string(names), "\x00"), "\x00") {
		text, err := runGit(c.Context, root, "show", "--no-textconv", name)
		if err != nil {
			return nil, err
		}
		// A file that cannot be read or parsed today defines no topic.
		today, _ := os.ReadFile(filepath.Join(root, strings.TrimPrefix(name, r.name+":")))
		current, _ := contract.Parse(bytes.NewReader(today), name)
		contracts, err := contract.Parse(bytes.NewReader(text), name)
		if err != nil && !bytes.Contains(today, []byte(ct.Topic)) {
			notes(c)(fmt.Sprintf("%s mentions %s, but is not a valid contract and is not compared", name, ct.Topic))
		}
		if old := ofTopic(contracts, ct.Topic); old != nil {
			if all = append(all, old); ofTopic(current, ct.Topic) == nil {
				moved = append(moved, old)
			}
		}
	}
	if len(moved) > 0 {
		return moved, nil
	}
	return all, nil
}

// tellGone tells of topics that the revision has and today's files have not.
func (r *revision) tellGone(c *cli.Context, contracts []*contract.Contract) {
	if r == nil {
		return
	}
	told := map[string]bool{}
	for _, ct := range contracts {
		told[ct.Topic] = true
	}
	for _, ct := range contracts {
		for _, old := range r.contracts[ct.Name] {
			if !told[old.Topic] {
				told[old.Topic] = true
				notes(c)(fmt.Sprintf("%s has topic %s, and the files here have not: nothing is compared", old.Name, old.Topic))
			}
		}
	}
}

// gitFile returns a file as it was in a revision of the repository it is in; the
// error is fs.ErrNotExist if it was not there yet.
func gitFile(ctx context.Context, revision, path string) ([]byte, error) {
	if strings.HasPrefix(revision, "-") {
		return nil, errors.New("neither a file nor a git revision")
	}
	if _, err := exec.LookPath("git"); err != nil {
		return nil, errors.New("there is no such file, and no git to read it as a revision")
	}
	folder, name := filepath.Split(path)
	git := func(args ...string) ([]byte, error) { return runGit(ctx, folder, args...) }
	if _, err := git("rev-parse", "--git-dir"); err != nil {
		return nil, fmt.Errorf("there is no such file, and %s is in no git repository: %w", path, err)
	}
	if _, err := git("rev-parse", "--verify", "--quiet", revision+"^{commit}"); err != nil {
		return nil, errors.New("neither a file nor a git revision that is here; a shallow clone has few: fetch it, in GitHub Actions with fetch-depth: 0 of actions/checkout")
	}
	if listed, err := git("ls-tree", revision, "--", name); err != nil || len(listed) > 0 {
		if err != nil {
			return nil, err
		}
		return git("show", "--no-textconv", revision+":./"+name)
	}
	// A rename tells which of several files with the same topic this one was.
	today, err := git("ls-files", "--full-name", "-z", "--", name)
	if err != nil {
		return nil, err
	}
	renames, err := git("diff", "--find-renames", "--diff-filter=R", "--name-status", "-z", revision)
	if err != nil {
		return nil, err
	}
	fields := strings.Split(string(renames), "\x00") // how alike, before, after, …
	for i := 0; i+2 < len(fields); i += 3 {
		if fields[i+2]+"\x00" == string(today) {
			return git("show", "--no-textconv", revision+":"+fields[i+1])
		}
	}
	return nil, fs.ErrNotExist
}

// runGit runs git in a folder and returns its standard output.
func runGit(ctx context.Context, folder string, args ...string) ([]byte, error) {
	var stdout, stderr bytes.Buffer
	command := exec.CommandContext(ctx, "git", args...)
	command.Dir, command.Stdout, command.Stderr = folder, &stdout, &stderr
	if err := command.Run(); err != nil {
		if said, _, _ := strings.Cut(strings.TrimSpace(stderr.String()), "\n"); said != "" {
			err = errors.New(said)
		}
		return nil, fmt.Errorf("git %s: %w", args[0], err)
	}
	return stdout.Bytes(), nil
}
