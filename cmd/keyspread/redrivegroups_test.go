package main

import (
	"context"
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench/consumer/deadletter/headers"
	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

// The group "ledger" has failed on five payments, for which the plain group "mailer" has sent an e-mail each.
func TestRedriveWithAnotherGroup(t *testing.T) {
	store := servertest.Postgres(t)
	cluster := kfake.MustCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "payments", "dlt"))
	defer cluster.Close()
	mailer, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.ConsumerGroup("mailer"), kgo.ConsumeTopics("payments"))
	assert.NilError(t, err)
	defer mailer.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	emails := 0
	mailAll := func() int {
		ends, err := kadm.NewClient(mailer).ListEndOffsets(ctx, "payments")
		assert.NilError(t, err)
		for int64(emails) < ends["payments"][0].Offset {
			fetches := mailer.PollFetches(ctx)
			assert.NilError(t, fetches.Err())
			emails += fetches.NumRecords()
		}
		return emails
	}
	for i := range 5 {
		r := &kgo.Record{Topic: "payments", Value: fmt.Appendf(nil, `{"id":"p-%d","cents":100}`, i)}
		assert.NilError(t, mailer.ProduceSync(ctx, r).FirstErr())
		letter := headers.DeadLetter("dlt", r, headers.Letter{Group: "ledger", Class: "defect"})
		assert.NilError(t, mailer.ProduceSync(ctx, letter).FirstErr())
	}
	assert.Equal(t, mailAll(), 5)

	journal := filepath.Join(t.TempDir(), "journal")
	redrive := func(code int, action, flags string) string {
		t.Helper()
		var output strings.Builder
		args := []string{"redrive", action, "kafka://" + cluster.ListenAddrs()[0] + "/dlt", "--journal", journal}
		if action == "run" {
			args = append(args, "--store", store, "--lookup", "SELECT $1::text = 'an earlier payment'")
		}
		assert.Equal(t, run(ctx, append(args, strings.Fields(flags)...), nil, &output, &output), code, output.String())
		return output.String()
	}
	redrive(0, "approve", "--all --reason fixed")
	approved := readText(t, journal)
	assert.NilError(t, mailer.ProduceSync(ctx, &kgo.Record{Topic: "dlt"}).FirstErr()) // A run journals its arrival.

	checks := "--key value:id --ttl forever " +
		"--value-schema ../../bench/consumer/examples/payments/payment.schema.json "
	offeredIn := func(output string) string {
		match := regexp.MustCompile(`(?m)^ +(--other-groups .*)$`).FindStringSubmatch(output)
		assert.Assert(t, match != nil, output)
		return match[1]
	}
	flag := offeredIn(redrive(3, "run", checks))
	assert.Equal(t, offeredIn(redrive(2, "run", checks+"--execute")), flag)
	redrive(2, "run", checks+"--execute --other-groups none")
	redrive(2, "run", checks+"--execute --other-groups=")
	redrive(0, "run", checks+flag)
	assert.Equal(t, mailAll(), 5)
	assert.Equal(t, readText(t, journal), approved)

	redrive(0, "run", checks+"--execute "+flag)
	assert.Equal(t, mailAll(), 10)
	redrive(0, "run", checks+"--execute")
	assert.Equal(t, mailAll(), 10)
}
