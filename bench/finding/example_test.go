package finding_test

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/finding"
)

// A program selects findings by their code, and does not act on a result that has a blocker.
func Example() {
	findings := []finding.Finding{ // as in the Findings field of a result
		{Code: finding.PartialScan},
		{Code: finding.WrongClient, Severity: finding.Blocker, Subject: "java", Other: "librdkafka"},
	}
	if f, ok := finding.Find(findings, finding.WrongClient); ok {
		fmt.Println("the records were written by", f.Other)
	}
	fmt.Println("blocked:", finding.Blocked(findings))
	// Output:
	// the records were written by librdkafka
	// blocked: true
}
