package document

import (
	"encoding/xml"
	"fmt"
	"io"
)

type junitTotals struct {
	Name     string `xml:"name,attr"`
	Tests    int    `xml:"tests,attr"`
	Failures int    `xml:"failures,attr"`
	Errors   int    `xml:"errors,attr"`
}

type junitReport struct {
	XMLName xml.Name `xml:"testsuites"`
	junitTotals
	Suites []*junitSuite `xml:"testsuite"`
}

type junitSuite struct {
	junitTotals
	Skipped int         `xml:"skipped,attr"`
	Cases   []junitCase `xml:"testcase"`
	Output  string      `xml:"system-out,omitempty"`
}

type junitCase struct {
	Name    string        `xml:"name,attr"`
	Class   string        `xml:"classname,attr"`
	Failure *junitFailure `xml:"failure"`
	Skipped *junitSkipped `xml:"skipped"`
	Output  string        `xml:"system-out,omitempty"`
}

type junitSkipped struct {
	Message string `xml:"message,attr"`
}

type junitFailure struct {
	Message string `xml:"message,attr"`
	Type    string `xml:"type,attr"`
	Text    string `xml:",chardata"`
}

// encodeJUnit writes one test suite per subject and one test case per check.
func encodeJUnit(w io.Writer, d *Document) error {
	report := junitReport{junitTotals: junitTotals{Name: "keyspread"}}
	var suite *junitSuite
	for _, f := range d.checks() {
		subject, message := EscapeText(f.Subject), EscapeText(f.Message)
		if suite == nil || suite.Name != subject {
			suite = &junitSuite{junitTotals: junitTotals{Name: subject}}
			report.Suites = append(report.Suites, suite)
		}
		test := junitCase{Name: EscapeText(f.Rule), Class: "keyspread." + subject}
		switch f.Status {
		case Warning:
			suite.Output += message + "\n"
			continue
		case Passed:
			test.Output = message
		case Skipped:
			test.Skipped = &junitSkipped{message}
			suite.Skipped++
		case Failed:
			details := message
			if f.File != "" {
				details = fmt.Sprintf("%s:%d: %s", EscapeText(f.File), f.Line, message)
			}
			test.Failure = &junitFailure{message, test.Name, details}
			suite.Failures++
			report.Failures++
		}
		suite.Cases = append(suite.Cases, test)
		suite.Tests++
		report.Tests++
	}
	text, err := xml.MarshalIndent(report, "", "  ")
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(w, "%s%s\n", xml.Header, text)
	return err
}
