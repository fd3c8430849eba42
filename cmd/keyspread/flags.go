package main

import (
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

// Flags that several commands share.
var (
	clientFlag = &cli.StringFlag{
		Name: "client", Aliases: []string{"c"},
		Usage: "`NAME[,NAME…]` of client presets, all of them, or a custom mapping such as jump or ring:100 (keyspread map --clients lists them)",
	}
	partitionsFlag = &cli.StringFlag{
		Name: "partitions", Aliases: []string{"p"},
		Usage: "partition count `N[,N…]`; a range N..M has all counts from N to M",
	}
	keyEncodingFlag = &cli.StringFlag{
		Name: "key-encoding", Value: "raw",
		Usage: "`ENCODING` that turns the text of a key into the bytes that are hashed:\n\t  " +
			strings.ReplaceAll(partition.KeyEncodingHelp, "\n", "\n\t  "),
	}
	nullMarkerFlag = &cli.StringFlag{
		Name:  "null-marker",
		Usage: "a key spelled `TEXT` is the null key",
	}
	inputFormatFlag = &cli.StringFlag{
		Name: "input-format", Value: string(ingest.Auto),
		Usage: "`FORMAT` of the input: auto, or one of " + strings.ReplaceAll(ingest.FormatNames(), "|", ", ") +
			" (kcat-pk is what kcat -f '%p %k\\n' prints, kcat-key: what kcat -K: prints; any separator may stand in the place of its colon)",
	}
	columnsFlag = &cli.StringFlag{
		Name: "columns",
		Usage: "choose columns by name or by position from 1: `ROLE=COLUMN[,…]`, as in key=order_id,count=3; " +
			"roles are key, count, bytes, tenant, time and partition; partition=- ignores that column",
	}
	randomSeedFlag = &cli.Uint64Flag{
		Name: "random-seed", Value: 1,
		Usage: "`SEED` of all that is random: synthetic keys, and the placements that an imbalance is compared with",
	}
	skipBadFlag = &cli.IntFlag{
		Name:  "skip-bad",
		Usage: "leave out up to `N` bad lines, each with a warning",
	}
	memoryFlag = &cli.StringFlag{
		Name: "memory", Value: "2GiB",
		Usage: "stop with an error if the input or a simulation needs more than about `SIZE` of memory",
	}
	outputFlag = &cli.StringFlag{
		Name: "output", Aliases: []string{"o"},
		Usage: "write to `FILE` instead of standard output",
	}
)

func formatFlag(formats string) *cli.StringFlag {
	return &cli.StringFlag{Name: "format", Value: "text", Usage: "output `FORMAT`: " + formats}
}

// format returns the chosen output format.
func format(c *cli.Context) (reports.Format, error) {
	f, err := reports.ParseFormat(c.String("format"))
	if err != nil {
		return "", usagef("--format: %w", err)
	}
	if f == reports.Bench && slices.Contains([]string{"map", "assign"}, c.Command.Name) {
		return "", usagef("--format: %s has no figures for bench: want text, markdown, csv or json", c.Command.Name)
	}
	return f, nil
}

// clients returns the presets named by --client, each once, in the order given.
func clients(list string) ([]*partition.Client, error) {
	if list == "all" {
		return partition.Clients(), nil
	}
	var chosen []*partition.Client
	for _, name := range strings.Split(list, ",") {
		if strings.TrimSpace(name) == "" {
			return nil, usagef("--client: a name in %q is empty", list)
		}
		if strings.TrimSpace(name) == "all" {
			return nil, usagef("--client: all stands alone, not in %q", list)
		}
		client, err := partition.Lookup(strings.TrimSpace(name))
		if err != nil {
			return nil, usagef("--client: %w", err)
		}
		if !slices.Contains(chosen, client) {
			chosen = append(chosen, client)
		}
	}
	return chosen, nil
}

func keyEncoding(c *cli.Context) (partition.KeyEncoding, error) {
	e, err := partition.ParseKeyEncoding(c.String("key-encoding"))
	if err != nil {
		return e, usagef("--key-encoding: %w", err)
	}
	return e, nil
}

// readOptions returns how an input is read, as far as the shared flags say it.
func readOptions(c *cli.Context) (ingest.Options, error) {
	o := ingest.Options{
		NullMarker: c.String(nullMarkerFlag.Name), HasNullMarker: c.IsSet(nullMarkerFlag.Name),
		SkipBad: c.Int(skipBadFlag.Name), Note: notes(c),
	}
	if o.SkipBad < 0 {
		return o, usagef("--skip-bad: %d is negative", o.SkipBad)
	}
	var err error
	if o.Memory, err = memoryLimit(c); err != nil {
		return o, err
	}
	if o.Format, err = ingest.ParseFormat(c.String(inputFormatFlag.Name)); err != nil {
		return o, usagef("--input-format: %w", err)
	}
	if c.IsSet(columnsFlag.Name) {
		if o.Columns, err = ingest.ParseColumns(c.String(columnsFlag.Name)); err == nil {
			err = o.Check()
		}
		if err != nil {
			return o, usagef("--columns: %w", err)
		}
	}
	return o, nil
}

// memoryLimit returns the limit of --memory, which all inputs of a command share.
func memoryLimit(c *cli.Context) (*ingest.MemoryLimit, error) {
	if limit, ok := c.App.Metadata[memoryFlag.Name].(*ingest.MemoryLimit); ok {
		return limit, nil
	}
	size, err := parseBytes(c.String(memoryFlag.Name))
	if err != nil {
		return nil, usagef("--memory: %q: %w", c.String(memoryFlag.Name), err)
	}
	limit := ingest.NewMemoryLimit(int64(size))
	c.App.Metadata[memoryFlag.Name] = limit
	return limit, nil
}
