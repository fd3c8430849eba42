package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/bench/scenario"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
)

func mergeCommand() *cli.Command {
	format := formatFlag("json (the profile), text or markdown")
	format.Value = string(reports.JSON)
	return &cli.Command{
		Name:      "merge",
		Usage:     "one profile from several sources of keys, or partial profiles",
		ArgsUsage: "FILE…",
		Description: `Reduces key sources to one profile, which every command takes where it takes keys
and gives the same results for, in a fraction of the size. Each ` + sourceHelp + `.
Equal keys are one key, whose counts add up. Columns or fields named
time, timestamp or ts and partition make a timeline and totals per partition.

  keyspread merge orders.csv.gz -o orders.json
  keyspread spread orders.json -p 12,24
  keyspread merge monday.json tuesday.json --format text
  keyspread merge trace.parquet --bucket 1m -o trace.json

A profile holds the texts of all keys, unless it is redacted: then it holds a keyed
hash in the place of the heaviest keys and of tenants, and of each key the hashes
that clients use, from which their partitions follow. These are public functions:
keys of up to 8 bytes, and so all int32 and int64 ones, can be computed from them,
and longer ones are found by whoever can guess them. Redact keeps keys from
readers' eyes, not from somebody who wants them.

  keyspread merge orders.csv --redact -o contracts/orders.json
  keyspread check contracts/orders.yaml contracts/orders.json`,
		Flags: []cli.Flag{
			&cli.IntFlag{Name: "top", Value: profile.DefaultTopKeys, Usage: "list the `N` heaviest keys for readers"},
			&cli.DurationFlag{Name: "bucket", Usage: "`WIDTH` of the timeline's buckets, as in 1m; by default as narrow as 2,000 of them allow"},
			&cli.StringFlag{
				Name: "hashes", Value: "murmur2,crc32",
				Usage: "with --redact: the hashes to keep, `NAME[,NAME…]` of hashes or of client presets that use them",
			},
			keyEncodingFlag, nullMarkerFlag, inputFormatFlag, columnsFlag, skipBadFlag, memoryFlag, keySeedFlag,
			format, outputFlag,
		},
		Action: merge,
	}
}

func merge(c *cli.Context) error {
	f, err := reports.ParseFormat(c.String("format"))
	if err != nil {
		return usagef("--format: %w", err)
	}
	if f == reports.CSV || f == reports.Bench {
		return usagef("--format: merge has no %s: want json, text or markdown", f)
	}
	if c.NArg() == 0 {
		return usagef("merge takes FILEs: key sources or profiles (- for standard input)")
	}
	for i, path := range c.Args().Slice() {
		if path == "-" && givenBefore(c, i) {
			return usagef("merge: - is given twice: standard input can be read once")
		}
	}
	redaction, err := mergeRedaction(c)
	if err != nil {
		return err
	}
	merger, err := profile.NewMerger(c.Duration("bucket"))
	if err != nil {
		return usagef("--bucket: %w", err)
	}
	for i, path := range c.Args().Slice() {
		if err := c.Context.Err(); err != nil {
			return err
		}
		if givenBefore(c, i) {
			notes(c)(path + " is given twice: it is counted once")
			continue
		}
		p, err := readProfile(c, path, redaction)
		if err != nil {
			return err
		}
		switch err := merger.Add(p); {
		case errors.Is(err, profile.ErrMixedRedaction):
			return usagef("%s cannot be merged with what is before it: %w; give --redact-secret with the secret of the redacted ones, so that the others are redacted alike", path, err)
		case err != nil:
			return fmt.Errorf("%s: %w", path, err)
		}
	}
	p, warnings, err := merger.Profile()
	if err != nil {
		return err
	}
	for _, warning := range warnings {
		notes(c)(warning)
	}
	file, err := p.File(c.Int("top"))
	if err != nil {
		return err
	}
	return writeOutput(c, func(w io.Writer) error { return reports.Profile(w, f, file) })
}

// mergeRedaction returns how profiles are redacted, nil if they are not to be.
func mergeRedaction(c *cli.Context) (*profile.Redaction, error) {
	if n := c.Int("top"); n < 0 || n > profile.MaxTopKeys {
		return nil, usagef("--top: %d is not a number of keys to list: want 0 to %d", n, profile.MaxTopKeys)
	}
	r := redactor(c)
	if r == nil {
		for _, flag := range []string{"hashes", keyEncodingFlag.Name} {
			if c.IsSet(flag) {
				return nil, usagef("--%s goes with --redact: a profile holds the texts of keys otherwise, which whoever reads it encodes and hashes", flag)
			}
		}
		return nil, nil
	}
	encoding, err := keyEncoding(c)
	if err != nil {
		return nil, err
	}
	redaction := &profile.Redaction{Key: r.Name, Tenant: r.Tenant, Named: c.Int("top"), Secret: r.Name("")}
	seen := map[string]bool{}
	for _, name := range strings.Split(c.String("hashes"), ",") {
		hash, err := partition.HashNamed(strings.TrimSpace(name), encoding)
		if err != nil {
			return nil, usagef("--hashes: %w", err)
		}
		if !seen[hash.Name] {
			redaction.Hashes = append(redaction.Hashes, hash)
		}
		seen[hash.Name] = true
	}
	return redaction, nil
}

// readProfile reads a source, and redacts it if there is a redaction.
func readProfile(c *cli.Context, path string, redaction *profile.Redaction) (*profile.Profile, error) {
	encoding, err := keyEncoding(c)
	if err != nil {
		return nil, err
	}
	in, err := readEncoded(c, path, encoding, statedSettings(c, nil, encoding, nil), profileReader(c.Duration("bucket")))
	if err != nil {
		return nil, err
	}
	p := cmp.Or(in.profile, &profile.Profile{Keys: in.keys})
	if in.profile == nil || strings.HasPrefix(path, scenario.ExamplePrefix) {
		records, _ := p.Keys.Total()
		p.Sources = []profile.Source{{Name: path, Records: records}}
	}
	if encoding = in.topic.Encoding; redaction != nil && p.Keys.Hidden() == nil { // The hashes must be of the real key bytes.
		if p.Keys, err = in.topic.Encode(p.Keys); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		p.Encoding = encoding
	}
	if h := p.Keys.Hidden(); redaction != nil && h != nil && h.Encoding != encoding {
		return nil, usagef("%s: its keys were hashed with key encoding %v: give --key-encoding %[2]v", path, h.Encoding)
	}
	if redaction == nil {
		return p, nil
	}
	redacted, warnings, err := p.Redact(*redaction)
	for _, warning := range warnings {
		notes(c)(path + ": " + warning)
	}
	return redacted, err
}

// replays returns an error of use if what is known of keys does not tell where a
// client puts them.
func replays(c *cli.Context, path string, keys *partition.KeyTable, client *partition.Client, encoding partition.KeyEncoding) error {
	if err := keys.Replays(client, encoding); err != nil {
		return usagef("%s: %s is a redacted profile: %w", c.Command.Name, path, err)
	}
	return nil
}

// replayable refuses a chosen client that cannot be replayed with the keys. Of all
// clients it leaves such ones out and says so.
func replayable(c *cli.Context, path string, keys *partition.KeyTable, chosen []*partition.Client, encoding partition.KeyEncoding) ([]*partition.Client, error) {
	var within []*partition.Client
	for _, client := range chosen {
		err := replays(c, path, keys, client, encoding)
		switch {
		case err == nil:
			within = append(within, client)
		case c.String(clientFlag.Name) != "all":
			return nil, err
		default:
			notes(c)(fmt.Sprintf("left out %s: %v", client.Name, errors.Unwrap(errors.Unwrap(err))))
		}
	}
	if len(within) == 0 {
		return nil, replays(c, path, keys, chosen[0], encoding)
	}
	return within, nil
}
