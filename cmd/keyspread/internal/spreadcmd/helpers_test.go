package spreadcmd

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/partition"
)

const (
	fourKeys = "key,count,bytes,tenant\nuser-1042,80,800,acme\nuser-8831,10,900,acme\nuser-2207,6,500,bolt\nuser-3,4,400,bolt\n"
	twoKeys  = "key,count\nuser-1042,60\nuser-8831,40\n"
	offsets  = "live:0:100\nlive:1:10\nlive:2:40\n"

	groupHeader = "GROUP TOPIC PARTITION CURRENT-OFFSET LOG-END-OFFSET LAG CONSUMER-ID HOST CLIENT-ID\n"
)

func presets(t *testing.T, names ...string) (clients []*partition.Client) {
	for _, name := range names {
		client, err := partition.Lookup(name)
		assert.NilError(t, err)
		clients = append(clients, client)
	}
	return clients
}

func encoding(t *testing.T, name string) *partition.KeyEncoding {
	e, err := partition.ParseKeyEncoding(name)
	assert.NilError(t, err)
	return &e
}

func counts(from, to int) (list []int) {
	for n := from; n <= to; n++ {
		list = append(list, n)
	}
	return list
}

// lines returns one line for each number below n.
func lines(n int, line func(i int) string) string {
	var b strings.Builder
	for i := range n {
		fmt.Fprintln(&b, line(i))
	}
	return b.String()
}

// inFolder changes to a new directory with some files, so that their names are the same in every run.
// It returns a function that changes back, because the golden files are relative to the package.
func inFolder(t *testing.T, files map[string]string) (leave func()) {
	home, err := os.Getwd()
	assert.NilError(t, err)
	t.Chdir(t.TempDir())
	for name, text := range files {
		assert.NilError(t, os.WriteFile(name, []byte(text), 0o644))
	}
	return func() { t.Chdir(home) }
}
