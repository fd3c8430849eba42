package finding_test

import (
	"encoding/json"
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
	fmt.Println(findings)
	text, err := json.Marshal(findings[1])
	if err != nil {
		panic(err)
	}
	fmt.Println(string(text))
	// Output:
	// the records were written by librdkafka
	// blocked: true
	// [warning: partial-scan blocker: wrong-client (subject=java, other=librdkafka)]
	// {"code":"wrong-client","severity":"blocker","subject":"java","other":"librdkafka"}
}
