package main

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
)

// maxSweep is the largest count that a sweep looks at: each costs a pass over the
// keys.
const maxSweep = 10_000

func churnCommand() *cli.Command {
	one := func(name, usage string) *cli.StringFlag { return &cli.StringFlag{Name: name, Usage: usage} }
	return &cli.Command{
		Name:      "churn",
		Usage:     "what moves when I go from N to M partitions, from client A to B, from one key encoding to another?",
		ArgsUsage: "FILE",
		Description: `Reads keys with their weights as spread does, and compares where they are now
with where a change puts them: keys, records, bytes and tenants that move, beside
what theory expects and the least that any method must move.

  keyspread churn keys.csv --from 12 --to 18,24
  keyspread churn keys.csv --from 12 --sweep 100
  keyspread churn keys.csv --from 12 --to 13 --client java,jump,rendezvous,ring,maglev
  keyspread churn keys.csv --from 12 --from-client kafkajs-legacy --to-client kafkajs
  keyspread churn keys.csv --from 12 --from-key-encoding avro:1 --to-key-encoding avro:2
  keyspread churn example:flights --from 12 --to 24 --lag 120000 --rate 2000/s \
      --state-bytes 10GB --restore-rate 50MB/s --co-partitioned 12,24 --figures out
  keyspread churn keys.csv --from 12 --to 24 --lag 120000 --rate 2000/s --scenario grow.yaml
  keyspread simulate grow.yaml

--scenario writes the change as a scenario, of which simulate says how much order is
lost while records wait, and what it costs to keep it.`,
		Flags: []cli.Flag{
			one("from", "partition count `N` now"),
			one("to", "partition counts `M[,M…]` after the change; the same as --from unless given"),
			&cli.StringFlag{Name: "client", Aliases: []string{"c"}, Value: "java", Usage: "client preset or custom mapping `NAME[,NAME…]` on both sides; of a list each is a change of its own"},
			one("from-client", "client preset `NAME` now"),
			one("to-client", "client preset `NAME` after the change"),
			keyEncodingFlag,
			one("from-key-encoding", "key `ENCODING` now"),
			one("to-key-encoding", "key `ENCODING` after the change"),
			one("sweep", "list the counts up to `MAX` that --from can grow to, least movement first"),
			one("lag", "`RECORDS` that wait on the fullest old partition when the change is made"),
			one("rate", "records a second, as in `2000/s`, that the consumer of one partition handles"),
			one("state-bytes", "size of all state kept by key, as in `10GB`"),
			one("restore-rate", "rate at which state is rebuilt, as in `50MB/s` (which is the default)"),
			one("co-partitioned", "partition counts `N[,N…]` of other topics that are joined with this one"),
			scenarioFlag,
			nullMarkerFlag,
			inputFormatFlag, columnsFlag,
			skipBadFlag, memoryFlag, keySeedFlag,
			&cli.StringFlag{Name: "partitions", Aliases: []string{"p"}, Hidden: true}, // of other commands: see newChurnPlan
			formatFlag("text, markdown, csv, json or bench (Go benchmark format, for benchstat)"), outputFlag,
			&cli.StringFlag{Name: "figures", Usage: "draw the flow of each change to `DIR`, as SVG and PNG"},
		},
		Action: churn,
	}
}

// keySeedFlag is --random-seed of commands in which only synthetic keys are random.
var keySeedFlag = &cli.Uint64Flag{
	Name: randomSeedFlag.Name, Value: randomSeedFlag.Value,
	Usage: "`SEED` from which synthetic keys are drawn, where FILE is a distribution such as zipf:1.05,keys=1e6; keys that are read need none",
}

// A churnPlan is what the flags ask for.
type churnPlan struct {
	format     reports.Format
	sides      []churnSides // that are compared with one another
	counts     []int        // after the change
	sweep      int          // largest count of the sweep, for which there is one pair of sides; 0 for none
	parameters placement.EffectParameters
}

// churnSides are both sides of a change, without the count after it.
type churnSides struct {
	from partition.Side
	to   partition.Mapping
}

func churn(c *cli.Context) error {
	plan, err := newChurnPlan(c)
	if err != nil {
		return err
	}
	path, err := oneSource(c)
	if err != nil {
		return err
	}
	keys, err := plan.read(c, path)
	if err != nil {
		return err
	}
	if _, bytes := keys.Total(); bytes == 0 && c.IsSet("restore-rate") && !c.IsSet("state-bytes") {
		return usagef("--restore-rate: how much state there is cannot be told from %s, which says nothing of bytes: give --state-bytes, too", path)
	}
	bar := newProgress(c, "partition counts", len(plan.sides)*len(plan.counts)+max(0, plan.sweep-plan.sides[0].from.Partitions))
	defer bar.close()
	var changes []*placement.Churn
	var sweep *placement.ChurnSweep
	for _, sides := range plan.sides {
		for _, m := range []partition.Mapping{sides.from.Mapping, sides.to} {
			if err := replays(c, path, keys, m.Client, m.Encoding); err != nil {
				return err
			}
		}
		churner, err := placement.NewChurner(keys, sides.from, sides.to)
		if err != nil {
			return encodingFix(err)
		}
		churner.Parameters, churner.Progress = plan.parameters, bar.step
		for _, m := range plan.counts {
			if err := c.Context.Err(); err != nil {
				return err
			}
			changes = append(changes, churner.Churn(m))
			bar.step()
		}
		if plan.sweep > 0 {
			if sweep, err = churner.Sweep(plan.sweep, c.Context.Err); err != nil {
				return err
			}
		}
	}
	bar.close()
	for _, r := range changes {
		r.Input = inputName(path)
	}
	if sweep != nil {
		sweep.Input = inputName(path)
	}
	redactor(c).Churns(changes)
	if plan.format == reports.CSV || plan.format == reports.JSON || plan.format == reports.Bench { // a reader of text sees them below the table
		for _, r := range changes {
			for _, warning := range r.Warnings {
				notes(c)(fmt.Sprintf("%s to %s: %s", sideName(r.From), sideName(r.To), warning))
			}
		}
	}
	if err := writeChurnScenario(c, path, changes); err != nil {
		return err
	}
	if _, err := saveFigures(c, figures.Churns(changes)); err != nil {
		return err
	}
	return writeOutput(c, func(w io.Writer) error { return reports.Churns(w, plan.format, changes, sweep) })
}

// read returns the texts of the keys, which each side encodes itself. It applies the
// detected client and key encoding to every side for which no flag sets them.
func (p *churnPlan) read(c *cli.Context, path string) (*partition.KeyTable, error) {
	isSet := func(side, flag string) bool { return c.IsSet(ownFlag(c, side, flag)) }
	from := p.sides[0].from
	stated := ingest.Settings{Partitions: []int{from.Partitions}}
	if isSet("from", "key-encoding") {
		stated.Encoding = &from.Encoding
	}
	if isSet("from", "client") {
		for _, s := range p.sides {
			stated.Clients = append(stated.Clients, s.from.Client)
		}
	}
	in, err := readEncoded(c, path, partition.Raw, stated, readKeys)
	if err != nil {
		return nil, err
	}
	for i := range p.sides {
		for side, m := range map[string]*partition.Mapping{"from": &p.sides[i].from.Mapping, "to": &p.sides[i].to} {
			if stated.Clients == nil && !isSet(side, "client") {
				m.Client = in.topic.Clients[0]
			}
			if stated.Encoding == nil && !isSet(side, "key-encoding") {
				m.Encoding = in.topic.Encoding
			}
		}
	}
	if p.sweep == 0 && !c.IsSet("to") && p.sides[0].from.Mapping == p.sides[0].to {
		return nil, errNoChange
	}
	return in.keys, nil
}

var errNoChange = usagef("churn: nothing changes: give --to M, another --to-client or --to-key-encoding, or --sweep MAX")

// encodingFix adds to the error of a key that has no form in an encoding what to
// do about it.
func encodingFix(err error) error {
	if wrong := (*placement.EncodingError)(nil); errors.As(err, &wrong) {
		return fmt.Errorf("%w: choose another key encoding, or leave such keys out of the input", err)
	}
	return err
}

// newChurnPlan reads the flags.
func newChurnPlan(c *cli.Context) (p churnPlan, err error) {
	if p.format, err = format(c); err != nil {
		return p, err
	}
	if p.sides, err = churnMappings(c); err != nil {
		return p, err
	}
	if n := c.String("partitions"); n != "" {
		return p, usagef("churn: a change has a partition count now and one after it: give --from and --to, as in --from %s --to 24, instead of -p", n)
	}
	if !c.IsSet("from") {
		return p, usagef("churn: --from is missing: give the partition count now, as in --from 12")
	}
	from, err := counts(c, "from", maxLoads)
	if err != nil {
		return p, err
	}
	if len(from) != 1 {
		return p, usagef("--from: want one partition count, not %d", len(from))
	}
	for i := range p.sides {
		p.sides[i].from.Partitions = from[0]
	}
	if p.counts, p.sweep, err = churnTargets(c, p); err != nil {
		return p, err
	}
	if len(p.sides) > 1 && len(p.sides)*len(p.counts) > maxResults {
		return p, usagef("--client and --to name %d clients and %d counts: want up to %d results", len(p.sides), len(p.counts), maxResults)
	}
	for _, sides := range p.sides {
		if err := sides.from.Client.Allows(from[0]); err != nil {
			return p, usagef("--from: %w", err)
		}
		for _, m := range append([]int{max(p.sweep, 1)}, p.counts...) {
			if err := sides.to.Client.Allows(m); err != nil {
				return p, usagef("churn: after the change: %w", err)
			}
		}
	}
	if p.parameters, err = effectParameters(c); err != nil {
		return p, err
	}
	if c.IsSet(scenarioFlag.Name) {
		switch file := c.String(scenarioFlag.Name); {
		case file == "" || file == "-" || filepath.Clean(file) == filepath.Clean(c.String(outputFlag.Name)):
			return p, usagef("--scenario: %q is no file of its own: name one, as in grow.yaml", file)
		case len(p.sides)*len(p.counts) != 1:
			return p, usagef("--scenario: it holds one change: give one client and one count with --to")
		case p.parameters.Lag == 0:
			return p, usagef("--scenario: it takes --lag and --rate: without records that wait no order is lost")
		}
	}
	return p, nil
}

// churnMappings returns the mappings that the flags compare: those of both sides, or
// each of a list of clients with itself.
func churnMappings(c *cli.Context) ([]churnSides, error) {
	if !strings.ContainsRune(c.String("client"), ',') || c.IsSet("from-client") && c.IsSet("to-client") {
		from, err := churnSide(c, "from")
		if err != nil {
			return nil, err
		}
		to, err := churnSide(c, "to")
		return []churnSides{{partition.Side{Mapping: from}, to}}, err
	}
	if c.IsSet("from-client") || c.IsSet("to-client") {
		return nil, usagef("--client: churn compares one client with one other: give --from-client and --to-client, or a list of clients that stay")
	}
	if c.IsSet("sweep") {
		return nil, usagef("--client: --sweep lists the counts of one client: leave out the others, or give --to")
	}
	chosen, err := clients(c.String("client"))
	if err != nil {
		return nil, err
	}
	var list []churnSides
	for _, client := range chosen {
		from, err := churnEncoding(c, "from")
		if err != nil {
			return nil, err
		}
		to, err := churnEncoding(c, "to")
		if err != nil {
			return nil, err
		}
		list = append(list, churnSides{
			from: partition.Side{Mapping: partition.Mapping{Client: client, Encoding: from}},
			to:   partition.Mapping{Client: client, Encoding: to},
		})
	}
	return list, nil
}

// ownFlag returns the name of a flag for the side that is called from or to: its own,
// or else that of both.
func ownFlag(c *cli.Context, side, flag string) string {
	if own := side + "-" + flag; c.IsSet(own) {
		return own
	}
	return flag
}

// churnSide returns the mapping of a side.
func churnSide(c *cli.Context, side string) (m partition.Mapping, err error) {
	flag := ownFlag(c, side, "client")
	if m.Client, err = partition.Lookup(c.String(flag)); err != nil {
		if strings.ContainsRune(c.String(flag), ',') {
			return m, usagef("--%s: churn compares one client with one other: give --from-client and --to-client", flag)
		}
		return m, usagef("--%s: %w", flag, err)
	}
	m.Encoding, err = churnEncoding(c, side)
	return m, err
}

// churnEncoding returns the key encoding of a side.
func churnEncoding(c *cli.Context, side string) (partition.KeyEncoding, error) {
	flag := ownFlag(c, side, "key-encoding")
	e, err := partition.ParseKeyEncoding(c.String(flag))
	if err != nil {
		return e, usagef("--%s: %w", flag, err)
	}
	return e, nil
}

// churnTargets returns the counts after the change and the largest of a sweep.
func churnTargets(c *cli.Context, p churnPlan) (targets []int, sweep int, err error) {
	if c.IsSet("sweep") {
		largest, err := counts(c, "sweep", maxSweep)
		if err != nil {
			return nil, 0, err
		}
		if sweep = largest[0]; len(largest) != 1 || sweep <= p.sides[0].from.Partitions {
			return nil, 0, usagef("--sweep: %s is not one count above --from %d", c.String("sweep"), p.sides[0].from.Partitions)
		}
	}
	switch {
	case c.IsSet("to"):
		if targets, err = counts(c, "to", maxLoads); err != nil {
			return nil, 0, err
		}
	case sweep == 0 && (p.sides[0].from.Mapping != p.sides[0].to || c.IsSet("to-client") || c.IsSet("to-key-encoding")):
		targets = []int{p.sides[0].from.Partitions}
	case sweep == 0:
		return nil, 0, errNoChange
	}
	if sweep > 0 && len(targets) > 0 && p.format == reports.CSV {
		return nil, 0, usagef("churn: --format csv holds one table: give --to or --sweep")
	}
	return targets, sweep, nil
}

// effectParameters reads what is known of the running systems.
func effectParameters(c *cli.Context) (p placement.EffectParameters, err error) {
	if c.IsSet("lag") {
		if p.Lag, err = strconv.ParseInt(c.String("lag"), 10, 64); err != nil || p.Lag < 0 {
			return p, usagef("--lag: %q is not a number of records: want a whole number as in 120000", c.String("lag"))
		}
	}
	if c.IsSet("lag") != c.IsSet("rate") {
		return p, usagef("churn: --lag and --rate belong together: lag / rate is how long order is at risk")
	}
	var state float64
	for _, flag := range []struct {
		name  string
		parse func(string) (float64, error)
		value *float64
	}{
		{"rate", parseRate, &p.DrainRate}, {"state-bytes", parseBytes, &state}, {"restore-rate", parseByteRate, &p.RestoreRate},
	} {
		if !c.IsSet(flag.name) {
			continue
		}
		if *flag.value, err = flag.parse(c.String(flag.name)); err != nil {
			return p, usagef("--%s: %q: %w", flag.name, c.String(flag.name), err)
		}
	}
	p.StateBytes = int64(state)
	if c.IsSet("co-partitioned") {
		p.CoPartitioned, err = counts(c, "co-partitioned", partition.MaxPartitions)
	}
	return p, err
}

// sideName names a side of a change in notes: java-12, or
// java-12-json where keys are not their texts.
func sideName(s placement.Side) string {
	name := fmt.Sprintf("%s-%d", s.Client, s.Partitions)
	if s.KeyEncoding != partition.Raw.String() {
		name += "-" + s.KeyEncoding
	}
	return name
}
