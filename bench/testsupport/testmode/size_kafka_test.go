//go:build kafka

package testmode

import "testing"

// If the tag went unnoticed, make test-kafka would skip every test that needs a server, and pass.
func TestKafkaTagAsksForTheLongSize(t *testing.T) {
	t.Setenv("KEYSPREAD_LONG", "0")
	t.Setenv("KEYSPREAD_NIGHTLY", "0")
	if !longAskedFor() {
		t.Error("the size is quick in spite of the build tag kafka")
	}
}
