//go:build kafka || spark

package testmode

// Without this, a test that needs Postgres beside Kafka would be skipped, although its build tag has asked for it.
const serverTag = true
