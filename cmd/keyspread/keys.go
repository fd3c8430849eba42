package main

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/placement"
	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/bench/workload"
	"github.com/keyspread/keyspread/partition"
)

// maxSyntheticKeys is how many keys a distribution may have on the command line.
const maxSyntheticKeys = 100_000_000

// syntheticKeyBytes is the approximate memory use of one synthetic key.
const syntheticKeyBytes = 50

// sourceHelp is what a FILE may be, for the help of commands.
const sourceHelp = `FILE
is a list of key,count[,bytes][,tenant], a trace time,key[,tenant][,bytes], bare keys
one a line, what sort | uniq -c, kcat -J, rpk, kafka-console-consumer or
kafka-dump-log print, or a profile of merge (kcat -f '%p %k\n' needs
--input-format kcat-pk); CSV, TSV, NDJSON and Parquet, whose columns --columns can name,
.gz and .zst are read directly, - is standard input, example:npm and example:flights
are real inputs that come with keyspread, and zipf:1.05,keys=1e6,records=1e9
(uniform, zipf:S, lognormal:MU,SIGMA, pareto:A or hotset:20,80) are synthetic keys`

// oneSource returns the only argument of a command that reads one key source.
func oneSource(c *cli.Context) (string, error) {
	if c.NArg() != 1 {
		return "", usagef("%s takes one FILE (- for standard input, %snpm for an embedded one), not %d", c.Command.Name, scenario.ExamplePrefix, c.NArg())
	}
	return c.Args().First(), nil
}

// An input holds the keys of a source or, if it has none, its partition loads.
type input struct {
	keys    *partition.KeyTable
	topic   *ingest.Topic
	profile *profile.Profile // only from profileReader
	loads   []ingest.PartitionLoads
}

// An inputReader fills an input from an open source.
type inputReader func(in *input, r io.Reader, name string, o ingest.Options) (ingest.Summary, error)

func readKeys(in *input, r io.Reader, name string, o ingest.Options) (sum ingest.Summary, err error) {
	in.keys, sum, err = ingest.Read(r, name, o)
	return sum, err
}

func readKeysOrLoads(in *input, r io.Reader, name string, o ingest.Options) (sum ingest.Summary, err error) {
	in.keys, in.loads, sum, err = ingest.ReadEither(r, name, o)
	return sum, err
}

// profileReader also reads times, in buckets of the given width.
func profileReader(bucket time.Duration) inputReader {
	return func(in *input, r io.Reader, name string, o ingest.Options) (sum ingest.Summary, err error) {
		o.Bucket = bucket
		if in.profile, sum, err = ingest.ReadProfile(r, name, o); err == nil {
			in.keys = in.profile.Keys
		}
		return sum, err
	}
}

// statedSettings returns the values of those flags that the user has set.
func statedSettings(c *cli.Context, clients []*partition.Client, encoding partition.KeyEncoding, partitions []int) (s ingest.Settings) {
	if c.IsSet(clientFlag.Name) {
		s.Clients = clients
	}
	if c.IsSet(keyEncodingFlag.Name) {
		s.Encoding = &encoding
	}
	if c.IsSet(partitionsFlag.Name) {
		s.Partitions = partitions
	}
	return s
}

// readInput reads a file, standard input, an example or a distribution, and encodes its
// keys. Settings that are not stated are detected from the partitions in the input.
func readInput(c *cli.Context, path string, stated ingest.Settings, read inputReader) (*input, error) {
	in, err := readEncoded(c, path, *cmp.Or(stated.Encoding, &partition.Raw), stated, read)
	if err != nil {
		return nil, err
	}
	if in.keys, err = in.topic.Encode(in.keys); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return in, nil
}

// readEncoded is like readInput, but the keys have the given encoding whatever the topic's is.
func readEncoded(c *cli.Context, path string, encoding partition.KeyEncoding, stated ingest.Settings, read inputReader) (*input, error) {
	in := new(input)
	if workload.IsKeySpace(path) {
		keys, err := synthetic(c, path, encoding)
		return &input{keys: keys, topic: ingest.ResolveTopic(nil, stated)}, err
	}
	options, err := readOptions(c)
	if err != nil {
		return nil, err
	}
	options.Encoding = encoding
	r, name, err := open(c, path)
	if err != nil {
		return nil, err
	}
	defer r.Close()
	summary, err := read(in, r, name, options)
	for _, warning := range summary.Warnings {
		notes(c)(warning)
	}
	if err != nil {
		return nil, err
	}
	in.topic = ingest.ResolveTopic(summary.Observed, stated)
	if c.Command.Name != "merge" { // Its inputs are parts. Commands that read the profile check the whole.
		in.topic.Notify(name, notes(c))
	}
	if summary.Format == ingest.LoadTable && len(stated.Partitions) == 1 {
		in.addEmptyPartitions(stated.Partitions[0], notes(c))
	}
	if summary.IntegerKeys && encoding == partition.Raw && in.topic.Detected == "" {
		tellIntegerKeys(c, name)
	}
	return in, nil
}

// nothingPlaced refuses --client and --partitions for a source without keys, unless
// --partitions only repeats the observed count.
func nothingPlaced(c *cli.Context, path string, observed ...*placement.Spread) error {
	repeated := len(observed) > 0 && !slices.ContainsFunc(observed, func(r *placement.Spread) bool {
		return strconv.Itoa(r.Partitions) != c.String(partitionsFlag.Name)
	})
	if c.IsSet(clientFlag.Name) || c.IsSet(partitionsFlag.Name) && !repeated {
		return usagef("%s: %s has partitions and no keys, so there is nothing to place: leave --client and --partitions out", c.Command.Name, path)
	}
	return nil
}

// addEmptyPartitions extends the loads to n partitions, because GROUP BY leaves out empty ones.
func (in *input) addEmptyPartitions(n int, note func(string)) {
	for i, l := range in.loads {
		if next := l.Partitions[len(l.Partitions)-1].Partition + 1; next < n {
			note(fmt.Sprintf("partitions %d to %d are not in the table and count as empty", next, n-1))
			in.loads[i].Partitions = append(l.Partitions, ingest.PartitionLoad{Partition: n - 1})
		}
	}
}

// tellIntegerKeys says that integers are not the bytes that most producers write
// for them, unless the user has chosen how they become bytes.
func tellIntegerKeys(c *cli.Context, name string) {
	choice := "in the contract keyEncoding: int64 or int32"
	for _, flag := range c.Command.Flags {
		for _, known := range flag.Names() {
			if !strings.HasSuffix(known, keyEncodingFlag.Name) {
				continue
			}
			if c.IsSet(known) {
				return
			}
			choice = "--key-encoding int64 or int32"
		}
	}
	notes(c)(fmt.Sprintf("%s: the keys are integers, and are taken as their decimal text; if the producer serializes them as long or int, say %s", name, choice))
}

// synthetic draws the keys of a distribution.
func synthetic(c *cli.Context, text string, encoding partition.KeyEncoding) (*partition.KeyTable, error) {
	d, err := workload.ParseKeySpace(text)
	if err != nil {
		return nil, usagef("%s: %w", c.Command.Name, err)
	}
	if c.IsSet(columnsFlag.Name) {
		return nil, usagef("%s: synthetic keys have no columns: leave --columns out", c.Command.Name)
	}
	if encoding != partition.Raw {
		return nil, usagef("%s: synthetic keys are texts such as user-0, which --key-encoding %v does not change", c.Command.Name, encoding)
	}
	if d.KeyCount > maxSyntheticKeys {
		return nil, usagef("%s: %v has %d keys: up to %d are drawn, which takes 5 GB", c.Command.Name, text, d.KeyCount, maxSyntheticKeys)
	}
	limit, err := memoryLimit(c)
	if err != nil {
		return nil, err
	}
	if err := limit.Fits(int64(d.KeyCount) * syntheticKeyBytes); err != nil {
		return nil, fmt.Errorf("%s: %w", text, err)
	}
	seed := c.Uint64(randomSeedFlag.Name)
	notes(c)(fmt.Sprintf("drawing %v with random seed %d", d, seed))
	return d.Keys(seed)
}

// checkWeight returns an error if the keys cannot be weighted as --by asks.
func checkWeight(by placement.Weight, keys *partition.KeyTable, path string) error {
	if by == placement.Lag {
		return usagef("--by lag: %s has no lag; use the output of kafka-consumer-groups --describe", path)
	}
	if _, bytes := keys.Total(); by == placement.Bytes && bytes == 0 {
		return usagef("--by bytes: %s says nothing of bytes: want a column bytes, as in key,count,bytes", path)
	}
	return nil
}

// observedSpreads judges loads that were counted, one topic after another: by what
// --by says, or else by the records if they are known.
func observedSpreads(c *cli.Context, loads []ingest.PartitionLoads) ([]*placement.Spread, error) {
	if !c.IsSet(byFlag.Name) {
		return placement.ObservedSpreads(loads, "")
	}
	return placement.ObservedSpreads(loads, placement.Weight(c.String(byFlag.Name)))
}
