package main

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/keyspread/keyspread/bench/ingest"
	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/reports"
	"github.com/keyspread/keyspread/reports/views"
)

var mergeCommand = command{
	name:    "merge",
	args:    "INPUT...",
	summary: "Combine inputs into one compact profile",
	help: inputHelp + `

Every command that reads keys also reads a profile. It has time windows instead of timestamps.
With --redact, the profile stores partitioner hashes instead of keys. This is not encryption:
keys of up to 8 bytes can be computed from the hashes, and longer keys can be guessed.

Examples:
  keyspread merge example:flights -o flights.json
  keyspread merge example:flights --redact -o redacted.json`,
	define: defineMerge,
}

func defineMerge(r *runner) action {
	var stated ingest.Settings
	var hashes []string
	top := profile.DefaultTopKeys
	bind(r, &top, intRange(0, profile.MaxTopKeys), "top N", "number of top keys to list in readable form")
	bind(r, &r.input.Bucket, positiveDuration, "bucket TIME", "width of a time bucket (default: fits 2,000 buckets)")
	bind(r, &hashes, listOf(nonEmpty), "hashes NAME,...", "hashes or clients to keep with --redact").def("murmur2,crc32")
	r.encodingFlag(&stated)
	r.inputFlags()
	r.seedFlag()
	r.format = reports.JSON
	r.outputFlags()
	r.redactFlags()
	return func() (*reports.Document, error) {
		if r.format == reports.CSV {
			return nil, usagef("--format csv would list only the top keys; use --format json")
		}
		redaction, err := newRedaction(r, hashes, *cmp.Or(stated.Encoding, &partition.Raw), top)
		if err != nil {
			return nil, err
		}
		merged, err := mergeInputs(r, stated, redaction)
		if err != nil {
			return nil, err
		}
		file, err := merged.File(top)
		if err != nil {
			return nil, err
		}
		return views.Profile(file)
	}
}

// newRedaction returns nil without --redact.
func newRedaction(r *runner, hashes []string, encoding partition.KeyEncoding, top int) (*profile.Redaction, error) {
	if r.redactor == nil {
		if r.isSet("hashes", "key-encoding") {
			return nil, usagef("--hashes and --key-encoding need --redact; other profiles store the keys unchanged")
		}
		return nil, nil
	}
	redaction := &profile.Redaction{
		Key: r.redactor.Name, Tenant: r.redactor.Tenant, Member: r.redactor.Member, Named: top, Secret: r.redactor.Name(""),
	}
	seen := map[string]bool{}
	for _, name := range hashes {
		hash, err := partition.HashNamed(name, encoding)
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

func mergeInputs(r *runner, stated ingest.Settings, redaction *profile.Redaction) (*profile.Profile, error) {
	if i := slices.Index(r.args, "-"); i >= 0 && slices.Contains(r.args[i+1:], "-") {
		return nil, usagef("- is given twice, but standard input can be read only once")
	}
	merger, err := profile.NewMerger(r.input.Bucket)
	if err != nil {
		return nil, usagef("--bucket: %w", err)
	}
	merger.Limit = r.input.Memory.ForKeys()
	for _, path := range r.distinctArguments() {
		p, err := readPart(r, path, stated, redaction)
		if err != nil {
			return nil, err
		}
		if err := merger.Add(p); errors.Is(err, profile.ErrMixedRedaction) {
			return nil, usagef("%s: %w; set $%s to the secret of the redacted profiles", path, err, secretVariable)
		} else if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
	}
	merged, warnings, err := merger.Profile()
	r.notes(warnings)
	return merged, err
}

func readPart(r *runner, path string, stated ingest.Settings, redaction *profile.Redaction) (*profile.Profile, error) {
	in, err := r.readEncoded(path, *cmp.Or(stated.Encoding, &partition.Raw), stated, readProfile)
	if err != nil {
		return nil, err
	}
	p := in.profile
	if p == nil { // synthetic keys
		records, _ := in.keys.Total()
		p = &profile.Profile{Keys: in.keys, Sources: []profile.Source{{Name: path, Records: records}}}
	}
	if redaction == nil {
		return p, nil
	}
	return redactProfile(r, in, *p, redaction)
}

func redactProfile(
	r *runner, in *input, p profile.Profile, redaction *profile.Redaction,
) (_ *profile.Profile, err error) {
	path := in.name
	if existing := p.Keys.Redacted(); existing == nil {
		// The hashes must be computed from the real key bytes.
		if p.Keys, err = in.topic.Encode(p.Keys); err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		p.Encoding = in.topic.Encoding
		if _, schema := p.Encoding.Schema(); in.topic.Serialized && (schema || p.Encoding == partition.Hex) &&
			!r.isSet("key-encoding") {
			p.Encoding = partition.Raw // Reading the profile must not need the schema.
		}
	} else if !existing.Encoding.Equal(in.topic.Encoding) {
		return nil, usagef("%s was redacted with another key encoding; use --key-encoding %v", path, existing.Encoding)
	}
	redacted, warnings, err := p.Redact(*redaction)
	for _, w := range warnings {
		r.notef("%s: %s", path, w)
	}
	return redacted, err
}
