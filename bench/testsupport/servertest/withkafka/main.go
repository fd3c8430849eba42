// Command withkafka runs a command while a Kafka broker is up. All tests in that command that call
// [servertest.SharedKafka] use this broker, which saves each package the ten seconds that a broker needs to start.
//
//	go run ./bench/testsupport/servertest/withkafka go test -tags kafka -run '^TestKafka' ./...
package main

import (
	"flag"
	"os"
	"os/exec"
	"testing"

	"github.com/keyspread/keyspread/bench/testsupport/servertest"
)

func main() {
	// Package servertest ties a server to a test, and removes the server even after a crash. So this program is one test.
	matchAll := func(_, _ string) (bool, error) { return true, nil }
	testing.Main(matchAll, []testing.InternalTest{{Name: "WithKafka", F: run}}, nil, nil)
}

func run(t *testing.T) {
	if flag.NArg() == 0 {
		t.Fatal("usage: withkafka COMMAND [ARGUMENT...]")
	}
	broker := servertest.SharedKafka(t)
	cmd := exec.CommandContext(t.Context(), flag.Arg(0), flag.Args()[1:]...)
	cmd.Env = append(os.Environ(), servertest.SharedKafkaVariable+"="+broker.Addr)
	cmd.Stdout = os.Stdout
	cmd.Stderr = os.Stderr
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
}
