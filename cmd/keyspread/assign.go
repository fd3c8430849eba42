package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/assignor"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/figures"
)

// Limits of assign, beyond any real group: it would take minutes.
const (
	maxMembers         = 10_000
	maxGroupPartitions = 100_000
	maxAssignments     = 10_000
)

func assignCommand() *cli.Command {
	var known []string
	for _, a := range assignor.All() {
		known = append(known, string(a))
	}
	return &cli.Command{
		Name:      "assign",
		Usage:     "which consumer carries which load under each assignor?",
		ArgsUsage: "FILE…",
		Description: `Shares out the partitions of one or more topics to the members of a consumer group
as Kafka's assignors do, and says what each member carries, how many members are
worth having, and what moves when members join or leave. ` + sourceHelp + `.
Each FILE is a topic. What has partitions and no keys (kafka-get-offsets,
kafka-consumer-groups, kafka-log-dirs, Prometheus) is taken with its loads as they are.

  keyspread assign keys.csv -p 12 --members 5
  keyspread assign orders.csv payments.csv -p 12,6 --members 4,3,4
  keyspread assign --topic orders=12 --topic payments=3 --members 4 --assignor range,sticky

by-load is no assignor of Kafka's: it gives the heaviest partition first, each to the
member with the least load, and shows what one could do that knows the loads.`,
		Flags: []cli.Flag{
			&cli.StringFlag{Name: "members", Aliases: []string{"m"}, Usage: "number of members `M[,M…]`; of several the group has one after another, members joining or leaving"},
			&cli.StringFlag{Name: "assignor", Value: strings.Join(known, ","), Usage: "`NAME[,NAME…]` of assignors"},
			&cli.StringSliceFlag{Name: "topic", Usage: "a topic `NAME=PARTITIONS` of which nothing else is known; may be repeated, and stands in the place of FILE"},
			&cli.StringFlag{Name: clientFlag.Name, Aliases: clientFlag.Aliases, Value: "java", Usage: "client preset or custom mapping `NAME` that places the keys"},
			&cli.StringFlag{Name: partitionsFlag.Name, Aliases: partitionsFlag.Aliases, Value: "12", Usage: "partition count `N[,N…]`, one for all topics or one for each FILE"},
			keyEncodingFlag, nullMarkerFlag, inputFormatFlag, columnsFlag, skipBadFlag, memoryFlag, keySeedFlag, byFlag,
			formatFlag("text, markdown, csv or json"), outputFlag,
			&cli.StringFlag{Name: "figures", Usage: "draw the load of each member to `DIR`, as SVG and PNG"},
		},
		Action: assign,
	}
}

func assign(c *cli.Context) error {
	f, err := format(c)
	if err != nil {
		return err
	}
	if !c.IsSet("members") {
		return usagef("assign: --members is missing: give their number, as in --members 4")
	}
	members, err := series(c, "members", "number of members", maxMembers)
	if err != nil {
		return err
	}
	assignors, err := assignorList(c.String("assignor"))
	if err != nil {
		return err
	}
	if len(members)*len(assignors) > maxAssignments {
		return usagef("--members and --assignor name %d numbers and %d assignors: want up to %d results", len(members), len(assignors), maxAssignments)
	}
	group, err := groupTopics(c)
	if err != nil {
		return err
	}
	result, err := placement.Assign(c.Context, group.topics, group.by, assignors, members)
	if err != nil {
		return err
	}
	result.Warnings = append(result.Warnings, group.warnings...)
	if f == reports.CSV || f == reports.JSON { // a reader of text sees them below the table
		for _, warning := range result.Warnings {
			notes(c)(warning)
		}
	}
	if _, err := saveFigures(c, figures.Assignments(result)); err != nil {
		return err
	}
	return writeOutput(c, func(w io.Writer) error { return reports.Assignments(w, f, result) })
}

// assignorList returns the assignors of a list, each once.
func assignorList(list string) ([]assignor.Assignor, error) {
	var chosen []assignor.Assignor
	for _, name := range strings.Split(list, ",") {
		a, err := assignor.Parse(strings.TrimSpace(name))
		if err != nil {
			return nil, usagef("--assignor: %w", err)
		}
		if !slices.Contains(chosen, a) {
			chosen = append(chosen, a)
		}
	}
	return chosen, nil
}

// A group is what the members read, with the loads of the partitions.
type group struct {
	topics   []placement.GroupTopic
	by       placement.Weight
	warnings []string
}

// groupTopics returns the topics of the arguments.
func groupTopics(c *cli.Context) (*group, error) {
	g := new(group)
	var err error
	switch topics := c.StringSlice("topic"); {
	case c.NArg() > 0 && len(topics) > 0:
		return nil, usagef("assign: of a --topic no load is known, of a FILE it is: give all topics in one way")
	case c.NArg() == 0 && len(topics) == 0:
		return nil, usagef("assign takes a FILE for each topic (- for standard input, example:npm for an embedded one), or --topic NAME=PARTITIONS")
	case len(topics) > 0:
		err = g.evenTopics(c, topics)
	default:
		err = g.loadedTopics(c)
	}
	if err != nil {
		return nil, err
	}
	partitions, seen := 0, map[string]bool{}
	for _, t := range g.topics {
		if seen[t.Topic] {
			return nil, usagef("assign: topic %q is there twice: a group reads it once", t.Topic)
		}
		seen[t.Topic] = true
		partitions += len(t.Load)
	}
	if partitions > maxGroupPartitions {
		return nil, usagef("assign: the topics have %d partitions: want up to %d", partitions, maxGroupPartitions)
	}
	return g, nil
}

// evenTopics adds topics of which only the number of partitions is known.
func (g *group) evenTopics(c *cli.Context, list []string) error {
	if err := nothingPlaced(c, "--topic"); err != nil {
		return err
	}
	if c.IsSet(byFlag.Name) {
		return usagef("--by: of a --topic no load is known: leave --by out, or give a FILE")
	}
	g.by = placement.Partitions
	for _, text := range list {
		name, number, _ := strings.Cut(text, "=")
		n, err := strconv.Atoi(number)
		if err != nil || name == "" || n < 1 || n > maxGroupPartitions {
			return usagef("--topic: %q is not NAME=PARTITIONS: want a name and 1 to %d, as in orders=12", text, maxGroupPartitions)
		}
		g.topics = append(g.topics, placement.EvenTopic(name, n))
	}
	return nil
}

// loadedTopics adds the topics of all files.
func (g *group) loadedTopics(c *cli.Context) error {
	client, err := partition.Lookup(c.String(clientFlag.Name))
	if err != nil {
		return usagef("--client: %w", err)
	}
	encoding, err := keyEncoding(c)
	if err != nil {
		return err
	}
	by, err := placement.ParseWeight(c.String(byFlag.Name))
	if err != nil {
		return usagef("--by: %w", err)
	}
	partitions, err := series(c, partitionsFlag.Name, "partition count", maxGroupPartitions)
	if err != nil {
		return err
	}
	placed := 0 // files whose keys were placed
	for _, path := range c.Args().Slice() {
		n := partitions[min(placed, len(partitions)-1)]
		in, err := readInput(c, path, statedSettings(c, []*partition.Client{client}, encoding, []int{n}), readKeysOrLoads)
		if err != nil {
			return err
		}
		var spreads []*placement.Spread
		if in.keys != nil {
			keys, client, encoding := in.keys, in.topic.Clients[0], in.topic.Encoding
			if err := replays(c, path, keys, client, encoding); err != nil {
				return err
			}
			if err := checkWeight(by, keys, path); err != nil {
				return err
			}
			if !c.IsSet(partitionsFlag.Name) {
				n = cmp.Or(in.topic.Partitions, n)
			}
			if err := client.Allows(n); err != nil {
				return usagef("assign: %w", err)
			}
			spreader := placement.NewSpreader(keys, client, encoding)
			spreader.WeighBy(by)
			spreader.Topic = in.topic
			spreads = []*placement.Spread{spreader.Spread(n)}
			placed++
		} else if spreads, err = observedSpreads(c, in.loads); err != nil {
			return err
		} else if c.NArg() == 1 {
			if err := nothingPlaced(c, path, spreads...); err != nil {
				return err
			}
		}
		for _, s := range spreads {
			if err := g.add(s, path); err != nil {
				return err
			}
		}
	}
	if len(partitions) > 1 && len(partitions) != placed {
		return usagef("--partitions: %s has %d counts for %s with keys: want one for all or one for each", c.String(partitionsFlag.Name), len(partitions), metrics.Plural(int64(placed), "topic"))
	}
	return nil
}

// add adds a topic with the loads of a spread.
func (g *group) add(s *placement.Spread, path string) error {
	name, _, _ := strings.Cut(s.Input, " (") // a topic in the input, without the groups that read it
	if name == "" {
		name = inputName(path)
	}
	if name == "" {
		name = "stdin"
	}
	if len(g.topics) > 0 && g.by != s.By {
		return usagef("assign: the load of %s is in %s, that of the topics before it in %s: say --by records or --by bytes", name, s.By, g.by)
	}
	g.by = s.By
	g.topics = append(g.topics, placement.GroupTopicOf(name, s))
	for _, warning := range s.Warnings {
		if warning == metrics.LoadsWarning || warning == metrics.BytesWarning {
			continue // of a verdict that is not shown here
		}
		g.warnings = append(g.warnings, fmt.Sprintf("%s: %s", name, warning))
	}
	return nil
}
