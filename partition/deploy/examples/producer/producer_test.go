package producer

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/tenancy"
)

const (
	quotas = `,"tenants":{"slow":{"rate":1e-6,"burst":1}},"otherTenants":{"rate":1000,"burst":1},"quotaBy":"records"`
	plan   = `{"schema":"keyspread/plan/v1","topic":"orders","client":"java","partitions":3` + quotas + `}`
)

func save(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "plan.json")
	assert.NilError(t, os.WriteFile(path, []byte(text), 0o644))
	return path
}

func TestBadPlanStopsTheStart(t *testing.T) {
	for _, row := range []struct{ old, new, want string }{
		{plan, ``, "unexpected end"},
		{`"records"}`, `"rec`, "unexpected end"},
		{`"tenants"`, `"tenant"`, `unknown field "tenant"`},
		{`"otherTenants"`, `"others"`, `unknown field "others"`},
		{`"rate"`, `"rat"`, `unknown field "rat"`},
		{`"rate":1e-6,"burst":1`, ``, `tenant "slow": quota of 0/s`},
		{`"rate":1000,"burst":1`, ``, "otherTenants has no rate"},
		{quotas, ``, "otherTenants has no rate"},
		{`"orders"`, `"audit"`, `the topic is "audit", and not "orders"`},
	} {
		_, err := New(save(t, strings.Replace(plan, row.old, row.new, 1)), "orders", 1, time.Minute)
		assert.ErrorContains(t, err, row.want)
	}
	_, err := New("missing.json", "orders", 1, time.Minute)
	assert.ErrorIs(t, err, fs.ErrNotExist)
	_, err = New(save(t, plan), "orders", 0, time.Minute)
	assert.ErrorContains(t, err, "among 0 producers")
}

func TestEveryRecordHasAResult(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(3, "orders"))
	assert.NilError(t, err)
	defer cluster.Close()
	p, err := New(save(t, plan), "orders", 1, time.Minute, kgo.SeedBrokers(cluster.ListenAddrs()...))
	assert.NilError(t, err)
	results := make(chan error, 100)
	send := func(tenant string) error {
		return p.Send(tenant, []byte("key"), nil, func(_ *kgo.Record, err error) { results <- err })
	}

	assert.NilError(t, send("slow"))
	assert.NilError(t, <-results)
	waiting := 0
	for range cap(results) {
		if !errors.Is(send("slow"), tenancy.ErrOverQuota) {
			waiting++
		}
	}
	assert.Assert(t, waiting > 0 && waiting <= 50, "%d records wait", waiting)
	for _, tenant := range []string{"other", "other", ""} {
		assert.NilError(t, send(tenant))
		assert.NilError(t, <-results)
	}

	ended, cancel := context.WithCancel(t.Context())
	cancel()
	assert.ErrorIs(t, p.Close(ended), context.Canceled)
	assert.Equal(t, len(results), waiting)
	for range waiting {
		assert.ErrorIs(t, <-results, tenancy.ErrClosed)
	}
}

// A full buffer of the client must not fail a record that Send has accepted, and must not keep Close waiting.
func TestAcceptedRecordsWaitForTheBrokers(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(3, "orders"))
	assert.NilError(t, err)
	defer cluster.Close()
	atOnce := strings.Replace(plan, `"rate":1000,"burst":1`, `"rate":1000,"burst":100`, 1)
	p, err := New(save(t, atOnce), "orders", 1, time.Minute, kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.MaxBufferedRecords(1))
	assert.NilError(t, err)
	results := make(chan error, 20)
	sendAll := func() {
		for range cap(results) {
			assert.NilError(t, p.Send("other", []byte("key"), nil, func(_ *kgo.Record, err error) { results <- err }))
		}
	}
	sendAll()
	for range cap(results) {
		assert.NilError(t, <-results)
	}

	cluster.Close()
	sendAll()
	soon, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	assert.ErrorIs(t, p.Close(soon), context.DeadlineExceeded)
	assert.Equal(t, len(results), cap(results)) // The process may exit now.
	for range cap(results) {
		assert.Check(t, <-results != nil)
	}
}
