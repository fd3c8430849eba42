// Package limits holds the command's limits on size, nesting and the amount of work. The guide "limits" is generated from them.
//
// Each limit is far above what users bring, and turns a wrong file or a mistyped number into an error before it takes minutes
// or all memory. A higher value would let such a mistake cost that much more.
package limits

// These are sizes of files, in bytes.
const (
	// Document is for a file that is parsed whole, such as a scenario. The manifests of 10,000 Strimzi topics fit.
	Document = 16 << 20
	// Report is for what a program writes about a whole project: a Terraform plan, a saved result, or the output of go test -bench.
	Report = 256 << 20
)

// These limit the shape of a YAML file.
const (
	// Depth limits nesting, because the parser's memory is quadratic in it.
	Depth = 100
)

// Guide ends the statement of a limit in an error.
const Guide = "(see keyspread guide limits)"
