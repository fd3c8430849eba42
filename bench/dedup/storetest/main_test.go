package storetest_test

import (
	"flag"
	"log"
	"testing"

	_ "github.com/keyspread/keyspread/bench/testsupport/testmode"
)

// The parallel tests mostly wait, so by default more of them run at once than there are cores.
func TestMain(m *testing.M) {
	if err := flag.Set("test.parallel", "8"); err != nil {
		log.Fatal(err)
	}
	m.Run() // parses the command line, which can override the setting
}
