package scenario_test

import (
	"testing"

	"gotest.tools/v3/assert"

	"github.com/keyspread/keyspread/bench"
)

const users = `
name: users
workload: {duration: 5s, rate: 2000/s, users: {count: 5000}}
topic: {partitions: [6], client: java}
consumers: {service: {rate: 400/s, distribution: exponential}}
strategies: [key-hash]
`

// K1, K3: hashing many similar users balances the load and keeps each user in order.
func TestSimilarUsers(t *testing.T) {
	r := run(t, read(t, users), bench.Runner{})[0]
	assert.Check(t, *r.Imbalance < 1.1, "imbalance %g", *r.Imbalance)
	assert.Check(t, r.FanOutMax == 1 && r.ReorderedRecords == 0, "%d partitions, %d reordered",
		r.FanOutMax, r.ReorderedRecords)
}

// K4, K5, K6: a hot user breaks the balance. Salting restores it, but reorders that user's records,
// and restoring their order takes a buffer and time.
func TestHotUser(t *testing.T) {
	results := run(t, read(t, users, "workload.rate=1000/s", "workload.hot=[{key: bot, rate: 1000/s}]",
		"strategies=[key-hash, salted: {above: 500/s, salts: 6, chosen: true}]"), bench.Runner{})
	plain, salted := results[0], results[1]
	assert.Check(t, *plain.Imbalance > 3 && *salted.Imbalance < 1.1, "%g, salted %g", *plain.Imbalance, *salted.Imbalance)
	assert.Check(t, plain.ReorderedRecords == 0 && plain.Highest("resequencerMax") == 0)
	assert.Check(t, salted.FanOutMax == 6 && salted.KeysReordered == 1, "%d partitions, %d keys reordered",
		salted.FanOutMax, salted.KeysReordered)
	assert.Check(t, salted.Highest("resequencerMax") > 0 && salted.Highest("resequencerMaxSeconds") > 0)
}

// K13: a large tenant with users on every partition leaves the load balanced, but delays all others.
func TestBalancedIsNotFair(t *testing.T) {
	r := run(t, read(t, users, `workload.tenants={count: 10, distribution: "hotset:10%,60%"}`, "victims.above=5",
		"consumers.service={rate: 250/s}"), bench.Runner{})[0]
	assert.Check(t, *r.Imbalance < 1.15, "imbalance %g", *r.Imbalance)
	assert.Equal(t, r.Highest("victims"), 9.0)
}

// K14: keys per session balance better than keys per user, but break the order of each user.
func TestWrongGranularity(t *testing.T) {
	const skewed = "workload.users.distribution=zipf:1.2"
	user := run(t, read(t, users, skewed), bench.Runner{})[0]
	session := run(t, read(t, users, skewed, "workload.key=session", "workload.order=user",
		"workload.sessions={records: 10}"), bench.Runner{})[0]
	assert.Check(t, *session.Imbalance < *user.Imbalance, "%g by session, %g by user", *session.Imbalance, *user.Imbalance)
	assert.Check(t, user.ReorderedRecords == 0 && session.ReorderedRecords > 0)
}
