package main

import (
	"io"

	"github.com/urfave/cli/v2"

	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
)

// maxLoads is the largest partition count whose loads spread lists one by one;
// it is five times what a cluster holds.
const maxLoads = 1_000_000

// maxResults is how many results spread makes; each takes a kilobyte or more.
const maxResults = 200_000

func spreadCommand() *cli.Command {
	return &cli.Command{
		Name:      "spread",
		Usage:     "how balanced are these keys over these partition counts?",
		ArgsUsage: "FILE",
		Description: `Reads keys with their weights and says what each partition would receive. ` + sourceHelp + `.
What has partitions and no keys (kafka-get-offsets, kafka-consumer-groups,
kafka-log-dirs, Prometheus) gets a verdict on its loads as they are.
If the records have partitions, their loads are measured, and the defaults of
--client, --key-encoding and --partitions are detected from them.

  keyspread spread keys.csv -p 12
  keyspread spread example:flights --client java,librdkafka -p 6,12,24
  keyspread spread example:npm -p 12 --figures out --format json
  keyspread spread example:npm -p 1..1000 --figures out
  keyspread spread keys.csv -p 12 --by bytes

More than 64 counts are a sweep: the most and the least even of each range of
counts, in CSV and JSON all of them, without loads. Where the keys have tenants,
the heaviest are listed with how many partitions they reach, but not in a sweep.`,
		Flags: []cli.Flag{
			withDefault(clientFlag, "java"), withDefault(partitionsFlag, "12"), keyEncodingFlag, nullMarkerFlag,
			inputFormatFlag, columnsFlag,
			skipBadFlag, memoryFlag,
			randomSeedFlag, byFlag,
			formatFlag("text, markdown, csv, json or bench (Go benchmark format, for benchstat)"), outputFlag,
			&cli.StringFlag{Name: "figures", Usage: "write a figure of each result, or one of more than 16 counts, to `DIR`, as SVG and PNG"},
		},
		Action: spread,
	}
}

// byFlag says what spread weighs keys by.
var byFlag = &cli.StringFlag{
	Name: "by", Value: string(placement.Records),
	Usage: "measure the load of a partition in `UNIT`: records, bytes or lag",
}

func spread(c *cli.Context) error {
	f, err := format(c)
	if err != nil {
		return err
	}
	chosen, err := clients(c.String("client"))
	if err != nil {
		return err
	}
	partitions, err := counts(c, "partitions", maxLoads)
	if err != nil {
		return err
	}
	if len(chosen)*len(partitions) > maxResults {
		return usagef("--client and --partitions name %d clients at %d counts: want up to %d results", len(chosen), len(partitions), maxResults)
	}
	encoding, err := keyEncoding(c)
	if err != nil {
		return err
	}
	if chosen, err = withinLimits(c, chosen, partitions); err != nil {
		return err
	}
	by, err := placement.ParseWeight(c.String(byFlag.Name))
	if err != nil {
		return usagef("--by: %w", err)
	}
	path, err := oneSource(c)
	if err != nil {
		return err
	}
	in, err := readInput(c, path, statedSettings(c, chosen, encoding, partitions), readKeysOrLoads)
	if err != nil {
		return err
	}
	keys, chosen, encoding := in.keys, in.topic.Clients, in.topic.Encoding
	if !c.IsSet(partitionsFlag.Name) && in.topic.Partitions > 0 {
		partitions = []int{in.topic.Partitions}
		if chosen, err = withinLimits(c, chosen, partitions); err != nil {
			return err
		}
	}
	var results []*placement.Spread
	if keys == nil {
		if results, err = observedSpreads(c, in.loads); err != nil {
			return err
		}
		if err := nothingPlaced(c, path, results...); err != nil {
			return err
		}
		chosen = nil
	} else if chosen, err = replayable(c, path, keys, chosen, encoding); err != nil {
		return err
	} else if err := checkWeight(by, keys, path); err != nil {
		return err
	}
	for _, client := range chosen {
		spreader := placement.NewSpreader(keys, client, encoding)
		spreader.WeighBy(by)
		bar := newProgress(c, client.Name+": partition counts", len(partitions))
		spreader.Progress, spreader.Topic = bar.step, in.topic
		spreads, err := spreader.Spreads(c.Context, partitions, c.Uint64(randomSeedFlag.Name))
		bar.close()
		if err != nil {
			return err
		}
		results = append(results, spreads...)
	}
	for _, r := range results {
		if r.Input == "" { // a topic has its own name
			r.Input = inputName(path)
		}
	}
	redactor(c).Spreads(results)
	if f == reports.CSV || f == reports.JSON || f == reports.Bench { // a reader of text sees them below the table
		said := map[string]bool{} // most are the same at every count
		for _, r := range results {
			for _, warning := range r.Warnings {
				if warning = r.Client + ": " + warning; !said[warning] {
					said[warning] = true
					notes(c)(warning)
				}
			}
		}
	}
	for _, r := range results {
		r.Warnings = append(r.Warnings, in.topic.Warnings...)
	}
	if _, err := saveFigures(c, figures.Spreads(results)); err != nil {
		return err
	}
	return writeOutput(c, func(w io.Writer) error { return reports.Spreads(w, f, results) })
}

// withDefault returns the flag as a command uses it that works without it.
func withDefault(f *cli.StringFlag, value string) *cli.StringFlag {
	optional := *f
	optional.Value = value
	return &optional
}
