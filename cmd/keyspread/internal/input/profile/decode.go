package profile

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// Decode parses a profile file and verifies its keys, summary and checksum. If the keys exceed limit, it samples
// them as [traffic.Counter.Shrink] does, and cannot verify the summary. JSON of another kind
// or version causes a [*SchemaError].
func Decode(text []byte, limit int64) (*Profile, *File, error) {
	f, err := parseHead(text)
	if err != nil {
		return nil, nil, err
	}
	p := &Profile{Partitions: f.Partitions, Producer: f.Producer, Sources: f.Sources}
	if f.Timeline != nil {
		if p.Timeline, err = f.Timeline.Timeline(); err != nil {
			return nil, nil, err
		}
		if e, ok := errors.AsType[*finding.FieldError](p.Timeline.Validate(f.Records, f.Bytes)); ok {
			renamed := map[string]string{"Width": "bucketSeconds", "First": "start"}
			return nil, nil, fmt.Errorf("timeline.%s %s", cmp.Or(renamed[e.Field], strings.ToLower(e.Field)), e.Problem)
		}
	}
	shrunk, err := f.readKeys(p, limit)
	if err != nil {
		return nil, nil, err
	}
	if err := f.verify(text, p, shrunk); err != nil {
		return nil, nil, err
	}
	return p, f, nil
}

func (f *File) readKeys(p *Profile, limit int64) (shrunk bool, err error) {
	c := traffic.NewCounter()
	sampling := f.Sampling
	if f.overcounted() {
		sampling = &keytable.Sampling{Keys: f.Keys, Undercount: f.RecordsError}
	}
	c.Include(sampling, true)
	var positions []int32 // of the counter's keys among the keys of the block
	var previous blockRow
	read := 0
	shrink := func() {
		for i, to := range c.Shrink(limit) {
			if to >= 0 {
				positions[to] = positions[i]
			}
		}
		positions = positions[:c.Len()]
	}
	err = readBlock(f.Block, f.BlockBytes, f.shape(), func(r *blockRow) error {
		sameKey := (r.key == nil) == (previous.key == nil) && bytes.Equal(r.key, previous.key)
		nextTenant := read > 0 && sameKey && r.tenant != previous.tenant
		previous = *r
		if !nextTenant {
			shrink()
		}
		i, err := c.Put(r.key, r.records, r.bytes, []byte(r.tenant), r.extra)
		if err != nil || nextTenant {
			return err
		}
		if i < len(positions) {
			return fmt.Errorf("key %d of the block is a duplicate", read+1)
		}
		positions = append(positions, int32(read))
		read++
		return nil
	})
	shrink()
	p.Keys = c.Table()
	if s := p.Keys.Sampling(); s != nil {
		s.Keys = f.Keys
		p.Keys.MarkSampled(s)
	}
	p.Timeline = p.Timeline.Renumber(func(position int) int {
		if i, kept := slices.BinarySearch(positions, int32(position)); kept {
			return i
		}
		return -1
	})
	return c.Len() < read, err
}

// verify checks the checksum. It also compares the summary with the keys, because an editor can
// recompute the checksum.
func (f *File) verify(text []byte, p *Profile, shrunk bool) error {
	if sum, err := checksumOf(text, f.Block); err != nil || sum != f.Checksum {
		return cmp.Or(err, errors.New("the checksum does not match"))
	}
	want := *f
	want.RecordsError = 0
	want.summarise(p, len(f.TopKeys))
	agrees := f.hasSummaryOf
	if f.overcounted() { // Its top keys are ranked and shown with their overcounts.
		agrees = f.hasTotalsOf
	}
	if !shrunk && !agrees(&want) {
		return errors.New("the summary does not match the block")
	}
	return nil
}

// hasSummaryOf names the figures that it compares, because a saved profile lacks any that a summary gains later.
func (f *File) hasSummaryOf(want *File) bool {
	sameKey := func(a, b Key) bool {
		return reflect.DeepEqual(a.Key, b.Key) && a.KeyHex == b.KeyHex && a.Tenant == b.Tenant &&
			a.Records == b.Records && a.RecordsError == b.RecordsError && a.Bytes == b.Bytes && a.Share == b.Share
	}
	sameTenant := func(a, b Tenant) bool {
		return a.Tenant == b.Tenant && a.Keys == b.Keys && a.Records == b.Records && a.Bytes == b.Bytes && a.Share == b.Share
	}
	a, b := f.Tail, want.Tail
	return f.hasTotalsOf(want) &&
		a.Keys == b.Keys && a.Records == b.Records && a.Bytes == b.Bytes && a.RecordsMax == b.RecordsMax &&
		slices.EqualFunc(f.TopKeys, want.TopKeys, sameKey) && slices.EqualFunc(f.TopTenants, want.TopTenants, sameTenant)
}

func (f *File) hasTotalsOf(want *File) bool {
	return f.Keys == want.Keys && f.Records == want.Records && f.RecordsError == want.RecordsError &&
		f.Bytes == want.Bytes && f.Tenants == want.Tenants
}

// parseHead parses and validates everything except the timeline and the block.
func parseHead(text []byte) (*File, error) {
	f := &File{}
	err := json.Unmarshal(text, f)
	if _, ok := errors.AsType[*json.SyntaxError](err); ok {
		return nil, err
	}
	// Check the schema before reporting type errors, because another version may use other types.
	if wrongType, ok := errors.AsType[*json.UnmarshalTypeError](err); ok && f.Schema == "" && wrongType.Field == "schema" {
		return nil, &SchemaError{fmt.Sprintf("schema is a %s, not a string", wrongType.Value), schemaFix}
	}
	if err := cmp.Or(checkSchema(f.Schema), err); err != nil {
		return nil, err
	}
	if f.Redacted != nil && string(f.Redacted) != "null" {
		return nil, &SchemaError{"the profile is redacted, and has only the hashes of its keys",
			"create it again from the real keys, without --redact"}
	}
	if f.Keys < 1 {
		return nil, fmt.Errorf("keys is %d: want 1 or more", f.Keys)
	}
	return f, f.CheckPartitions()
}

// A SchemaError reports JSON that is not a profile of a supported version.
type SchemaError struct{ Problem, Fix string }

func (e *SchemaError) Error() string { return e.Problem + ": " + e.Fix }

const schemaFix = "want " + Schema + ": recreate the profile with keyspread merge or, for bare keys, use --input-format keys"

const schemaPrefix = "keyspread/"

func checkSchema(schema string) error {
	kind, version, ok := strings.Cut(strings.TrimPrefix(schema, schemaPrefix), "/v")
	n, err := strconv.ParseUint(version, 10, 31)
	switch {
	case schema == "":
		return &SchemaError{"schema is missing", schemaFix}
	case !ok || err != nil || n == 0 || version != strconv.FormatUint(n, 10) || !strings.HasPrefix(schema, schemaPrefix):
		return &SchemaError{fmt.Sprintf("schema %.60q is not a keyspread schema", schema), schemaFix}
	case kind != "profile":
		return &SchemaError{fmt.Sprintf("schema %.60q is a result, not keys", schema), "pass the original input"}
	case n > profileVersion:
		return &SchemaError{fmt.Sprintf("schema %.60q is newer than this keyspread, which reads up to v%d", schema,
			profileVersion), "upgrade keyspread"}
	}
	return nil
}

// CheckPartitions returns an error if the producer, the partition totals or the sources are invalid.
func (f *File) CheckPartitions() error {
	if f.Producer != nil {
		if _, err := f.Producer.Topic(); err != nil {
			return fmt.Errorf("producer: %w", err)
		}
	}
	records, size := f.Records, f.Bytes
	for i, p := range f.Partitions {
		switch {
		case p.Partition < 0 || p.Partition >= partition.MaxPartitions || i > 0 && p.Partition <= f.Partitions[i-1].Partition:
			return fmt.Errorf("partitions[%d].partition is %d: want 0 or more, in ascending order", i, p.Partition)
		case p.Records < 0 || p.Records > records || p.Bytes < 0 || p.Bytes > size:
			return fmt.Errorf("partitions[%d] has %d records and %d bytes: want non-negative values that total at most %d and %d",
				i, p.Records, p.Bytes, f.Records, f.Bytes)
		}
		records, size = records-p.Records, size-p.Bytes
	}
	for i, s := range f.Sources {
		if s.Records < 0 {
			return fmt.Errorf("sources[%d].records is %d: want 0 or more", i, s.Records)
		}
	}
	return nil
}
