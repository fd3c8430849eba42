package comparecmd

import "github.com/keyspread/keyspread/cmd/keyspread/internal/ui/words"

func init() { words.Register(wordings) }

var wordings = words.Table{
	MissingBenchmark: {
		Risk:   "{{.Other}} has no results for {{.Subject}}, so it was not compared.",
		Remedy: "Check that it was added or removed on purpose, and does not need a file that git ignores.",
	},
	MissingUnit: {
		Risk: "{{with .Subject}}Benchmark {{.}} reports{{else}}The benchmarks report{{end}} no {{.Other}}, so that " +
			"was not compared.",
		Remedy: `{{if eq .Other "ns/op"}}Report it, or use --allocs-only{{else}}Run the benchmarks with ` +
			"-benchmem{{end}}.",
	},
	NoisyBenchmark: {
		Risk: "{{.Subject}} takes {{ratio .Value}} the time, but the runs are too noisy to be sure (p = {{printf " +
			`"%.2g" .Limit}}).`,
		Remedy: "To confirm this, use more runs or a quieter machine.",
	},
}
