package contract_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"gotest.tools/v3/assert"
	is "gotest.tools/v3/assert/cmp"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/contract"
)

// topics returns a contract for each pair of a name and a partition count.
func topics(pairs ...any) (text string) {
	for i := 0; i < len(pairs); i += 2 {
		text += fmt.Sprintf("---\n{topic: %s, client: java, partitions: %d}\n", pairs[i], pairs[i+1])
	}
	return text
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	assert.NilError(t, os.MkdirAll(filepath.Dir(path), 0o755))
	assert.NilError(t, os.WriteFile(path, []byte(text), 0o644))
}

func git(t *testing.T, args ...string) {
	t.Helper()
	args = append([]string{"-c", "user.name=Test", "-c", "user.email=test@example.com"}, args...)
	output, err := exec.Command("git", args...).CombinedOutput()
	assert.NilError(t, err, string(output))
}

// commit changes to a new repository with the given files on branch main.
func commit(t *testing.T, files map[string]string) {
	t.Helper()
	if testing.Short() {
		t.Skip("needs git; runs in make test-long")
	}
	t.Chdir(t.TempDir())
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	t.Setenv("GIT_CONFIG_NOSYSTEM", "1")
	for path, text := range files {
		writeFile(t, path, text)
	}
	git(t, "init", "-q", "-b", "main")
	git(t, "add", ".")
	git(t, "commit", "-q", "-m", "topics")
}

// baselines writes a file, and returns the notes and then the error or each topic's earlier partition count.
func baselines(t *testing.T, revision, path, text string) string {
	t.Helper()
	writeFile(t, path, text)
	contracts, err := contract.Parse(strings.NewReader(text), path)
	assert.NilError(t, err)
	var lines []string
	r, err := contract.ReadRevision(t.Context(), revision, contracts, func(note string) { lines = append(lines, note) })
	if err != nil {
		return err.Error()
	}
	for _, c := range contracts {
		switch b, err := r.Baseline(t.Context(), c); {
		case err != nil:
			return err.Error()
		case b.Contract == nil:
			lines = append(lines, c.Topic+" is new")
		default:
			lines = append(lines, fmt.Sprintf("%s had %d", c.Topic, b.Contract.Partitions))
		}
	}
	return strings.Join(lines, "; ")
}

func TestGitRevision(t *testing.T) {
	const strimzi = "apiVersion: kafka.strimzi.io/v1beta2\nkind: KafkaTopic\nmetadata: {name: orders}\nspec: {partitions: %d}\n"
	const topicctl = "meta:\n  name: payments\nspec:\n  replicationFactor: 3\n  partitions: %d\n"
	commit(t, map[string]string{
		"topics/orders.yaml": fmt.Sprintf(strimzi, 12), "topics/payments.yaml": fmt.Sprintf(topicctl, 6),
	})
	grown := fmt.Sprintf(strimzi, 24)
	assert.Equal(t, baselines(t, "main", "topics/orders.yaml", grown), "orders had 12")
	assert.Equal(t, baselines(t, "main", "topics/new.yaml", topics("users", 3)), "users is new")
	assert.Equal(t, baselines(t, "main", "topics/orders.yaml", topics("users", 3)),
		"topic orders exists only in main:topics/orders.yaml and is not checked; users is new")

	git(t, "mv", "topics/payments.yaml", "payments.yaml")
	assert.Equal(t, baselines(t, "main", "payments.yaml", fmt.Sprintf(topicctl, 9)), "payments had 6")

	t.Chdir("topics")
	absolute, err := filepath.Abs("orders.yaml")
	assert.NilError(t, err)
	assert.Equal(t, baselines(t, "main", "orders.yaml", grown), "orders had 12")
	assert.Equal(t, baselines(t, "main", absolute, grown), "orders had 12")

	assert.Check(t, is.Contains(baselines(t, "nobody", "orders.yaml", grown), "nobody: no such file or git revision"))
	assert.Check(t, is.Contains(baselines(t, "--all", "orders.yaml", grown), "--all: neither a file nor a git revision"))
	t.Chdir(t.TempDir())
	assert.Check(t, is.Contains(baselines(t, "main", "orders.yaml", grown), "orders.yaml is not in a git repository"))
}

// Contracts are matched by topic name, whichever file they were in.
func TestMovedTopics(t *testing.T) {
	commit(t, map[string]string{
		"old/prod.yml": topics("orders", 18), "old/dev.yaml": topics("orders", 1),
		"old/two.yaml": topics("users", 4, "payments", 8),
	})
	assert.Check(t, is.Contains(baselines(t, "HEAD", "new/renamed.yaml", topics("orders", 5)),
		"new/renamed.yaml:2: topic orders differs between HEAD:old/dev.yaml and HEAD:old/prod.yml"))

	assert.NilError(t, os.Remove("old/prod.yml"))
	assert.Equal(t, baselines(t, "HEAD", "new/renamed.yaml", topics("orders", 5)),
		"topic orders is compared with HEAD:old/prod.yml; orders had 18")

	assert.NilError(t, os.Remove("old/two.yaml"))
	t.Chdir("old")
	assert.Equal(t, baselines(t, "HEAD", "dev.yaml", topics("orders", 1, "payments", 2, "pay", 2)),
		"orders had 1; topic payments is compared with HEAD:old/two.yaml; payments had 8; pay is new")
}
