package workload

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/keyspread/keyspread/partition"
)

// ProfileSchema names the form of profiles in files.
const ProfileSchema = "keyspread/profile/v1"

// profileVersion is the newest version that is read.
const profileVersion = 1

// DefaultTopKeys is how many keys a [ProfileFile] lists unless told otherwise.
const DefaultTopKeys = 100

// MaxTopKeys is how many keys a [ProfileFile] lists at most.
const MaxTopKeys = 1_000_000

// Limits of a file.
const (
	maxProfile = 4 << 30 // bytes of JSON
	topTenants = 100
)

// A ProfileFile is a [Profile] as a file has it: JSON of what a reader wants to see,
// and a block of all keys. What it lists beside the block follows from the block and
// must agree with it; the checksum binds all the rest to it, so that a file that was
// edited by hand is refused. It is no signature: whoever makes files can make any.
type ProfileFile struct {
	Schema       string `json:"schema"`       // ProfileSchema
	Basis        string `json:"basis"`        // measured
	Records      int64  `json:"records"`      // of all keys
	Keys         int    `json:"keys"`         // distinct
	Bytes        int64  `json:"bytes"`        // of all records, 0 if the source does not say
	RecordsError int64  `json:"recordsError"` // so many of the records may not have been there; 0 if all counts are exact
	Tenants      int    `json:"tenants"`      // distinct; 0 if the source does not say

	Redacted *RedactedFile `json:"redacted"` // null if the texts of keys are there

	TopKeys    []ProfileKey     `json:"topKeys"`    // heaviest first
	Tail       ProfileTail      `json:"tail"`       // the other keys
	TopTenants []ProfileTenant  `json:"topTenants"` // heaviest first, up to 100, keys without one as one without a name
	Partitions []PartitionTotal `json:"partitions"` // in rising order, as far as they are known
	Timeline   *TimelineFile    `json:"timeline"`   // null if no time is known
	Sources    []Source         `json:"sources"`

	Producer *Producer `json:"producer,omitempty"` // detected from the partitions

	Checksum   string `json:"checksum"`   // of all other fields, see [ProfileFile.sum]
	BlockBytes int64  `json:"blockBytes"` // of the block before compression
	Block      []byte `json:"block"`      // every key, see profile_block.go
}

// A RedactedFile says what a redacted profile holds of its keys, see
// [partition.Hidden].
type RedactedFile struct {
	KeyEncoding string     `json:"keyEncoding"` // with which texts became bytes, before they were hashed
	Hashes      []HashFile `json:"hashes"`      // in the order of the block
	UTF8        bool       `json:"utf8"`        // every key is valid UTF-8
	RunesMax    int        `json:"runesMax"`    // longest key in characters
	Size        int        `json:"size"`        // bytes of every key, 0 if they differ
	Secret      string     `json:"secret"`      // the same for names that were redacted with the same secret
}

// A HashFile is a hash of a redacted profile.
type HashFile struct {
	Name string `json:"name"`
	Bits int    `json:"bits"`
}

// A ProfileKey is one of the heaviest keys.
type ProfileKey struct {
	partition.KeyText
	Records      int64   `json:"records"`
	RecordsError int64   `json:"recordsError"` // records may be up to so many too high
	Bytes        int64   `json:"bytes"`
	Share        float64 `json:"share"` // of all records
	Tenant       string  `json:"tenant,omitempty"`
}

// A ProfileTail is the keys that are not listed.
type ProfileTail struct {
	Keys       int   `json:"keys"`
	Records    int64 `json:"records"`
	Bytes      int64 `json:"bytes"`
	RecordsMax int64 `json:"recordsMax"` // of the heaviest of them
}

// A ProfileTenant is one of the heaviest tenants.
type ProfileTenant struct {
	Tenant  string  `json:"tenant"` // valid UTF-8
	Keys    int     `json:"keys"`
	Records int64   `json:"records"`
	Bytes   int64   `json:"bytes"`
	Share   float64 `json:"share"` // of all records
}

// A TimelineFile is a [Timeline] as a file has it.
type TimelineFile struct {
	Start         string  `json:"start"` // of the first bucket, RFC 3339
	BucketSeconds int64   `json:"bucketSeconds"`
	Records       []int64 `json:"records"` // of each bucket
	Bytes         []int64 `json:"bytes"`   // of each bucket
}

// Timeline returns the timeline. The error says what is wrong with its start or its
// buckets.
func (t *TimelineFile) Timeline() (*Timeline, error) {
	if t.BucketSeconds < 1 {
		return nil, fmt.Errorf("timeline.bucketSeconds is %d: want 1 or more", t.BucketSeconds)
	}
	start, err := time.Parse(time.RFC3339, t.Start)
	if err != nil || start.Unix()%t.BucketSeconds != 0 || t.Start != timeText(start.Unix()) {
		return nil, fmt.Errorf("timeline.start is %s: want a multiple of bucketSeconds %d since 1970, as in 2026-12-01T13:00:00Z", quote([]byte(t.Start)), t.BucketSeconds)
	}
	return &Timeline{Width: t.BucketSeconds, First: start.Unix() / t.BucketSeconds, Records: t.Records, Bytes: t.Bytes}, nil
}

// File returns the profile in the form that files have, with so many of the heaviest
// keys listed, up to 1,000,000. The texts of keys must not be encoded unless they
// are hidden.
func (p *Profile) File(topKeys int) (*ProfileFile, error) {
	records, size := p.Keys.Total()
	f := &ProfileFile{
		Schema: ProfileSchema, Basis: "measured", Records: records, Keys: p.Keys.Len(), Bytes: size, Producer: p.Producer,
		Partitions: append([]PartitionTotal{}, p.Partitions...), Sources: append([]Source{}, p.Sources...),
	}
	for i := range f.Sources {
		f.Sources[i].Name = validText(f.Sources[i].Name)
	}
	switch h := p.Keys.Hidden(); {
	case topKeys < 0 || topKeys > MaxTopKeys:
		return nil, fmt.Errorf("%d top keys: want 0 to %d", topKeys, MaxTopKeys)
	case h != nil:
		f.Redacted = &RedactedFile{KeyEncoding: h.Encoding.String(), UTF8: h.UTF8, RunesMax: h.RunesMax, Size: h.Size, Secret: p.Secret}
		for _, hash := range h.Hashes {
			f.Redacted.Hashes = append(f.Redacted.Hashes, HashFile{hash.Name, hash.Bits})
		}
	case p.Encoding != partition.Raw:
		return nil, fmt.Errorf("the keys were read with key encoding %v: a profile holds their texts, so read them with %v", p.Encoding, partition.Raw)
	}
	for _, n := range p.Errors {
		f.RecordsError += n
	}
	if t := p.Timeline; t != nil {
		f.Timeline = &TimelineFile{Start: timeText(t.First * t.Width), BucketSeconds: t.Width, Records: t.Records, Bytes: t.Bytes}
	}

	x := newExcerpt(topKeys)
	for i := range p.Keys.Len() {
		row := blockRow{key: p.Keys.Key(i), records: p.Keys.Records(i), bytes: p.Keys.Bytes(i), tenant: []byte(p.Keys.Tenant(i))}
		if p.Errors != nil {
			row.errors = p.Errors[i]
		}
		row.number = x.number(string(row.tenant))
		x.take(&row)
	}
	f.Tenants = x.named()
	f.TopKeys, f.Tail, f.TopTenants = x.list(f, func(e topEntry) partition.KeyText { return p.Keys.Text(e.index, partition.Raw) })

	var err error
	if f.Block, f.BlockBytes, err = appendBlock(p, f.shape()); err != nil {
		return nil, err
	}
	f.Checksum, err = f.sum()
	return f, err
}

// sum returns the checksum of the file: SHA-256 of its fields as encoding/json writes
// them, in their order, with an empty checksum and without the block, of a line end
// and of the block before base64. It does not depend on how the JSON is laid out,
// nor on fields that this version does not know.
func (f *ProfileFile) sum() (string, error) {
	rest := *f
	rest.Checksum, rest.Block = "", nil
	h := sha256.New()
	if err := json.NewEncoder(h).Encode(&rest); err != nil {
		return "", err
	}
	h.Write(f.Block)
	return "sha256:" + hex.EncodeToString(h.Sum(nil)), nil
}

// shape says what there is in the block.
func (f *ProfileFile) shape() blockShape {
	return blockShape{bytes: f.Bytes > 0, errors: f.RecordsError > 0, tenants: f.Tenants > 0}
}

// An excerpt collects from all keys what a file lists of them.
type excerpt struct {
	listed  int
	top     *topList // one more than are listed
	index   int
	numbers map[string]int // of tenants
	tenants []tenantTotal
}

type tenantTotal struct {
	name           string
	keys           int
	records, bytes int64
}

func newExcerpt(topKeys int) *excerpt {
	return &excerpt{listed: topKeys, top: newTopList(topKeys + 1), numbers: map[string]int{}}
}

// number returns the number of a tenant in the order of first occurrence.
func (x *excerpt) number(name string) int {
	number, known := x.numbers[name]
	if !known {
		number = len(x.numbers)
		x.numbers[name] = number
	}
	return number
}

func (x *excerpt) take(row *blockRow) {
	if x.top.takes(row.records) {
		x.top.add(topEntry{index: x.index, records: row.records, bytes: row.bytes, errors: row.errors, key: bytes.Clone(row.key), tenant: string(row.tenant)})
	}
	x.index++
	if row.number == len(x.tenants) {
		x.tenants = append(x.tenants, tenantTotal{name: string(row.tenant)})
	}
	if row.number < len(x.tenants) {
		t := &x.tenants[row.number]
		t.keys++
		t.records += row.records
		t.bytes += row.bytes
	}
}

// named returns how many tenants have a name; keys without a tenant have the empty
// one.
func (x *excerpt) named() int {
	n := len(x.tenants)
	if slices.ContainsFunc(x.tenants, func(t tenantTotal) bool { return t.name == "" }) {
		n--
	}
	return n
}

// list returns what a file lists.
func (x *excerpt) list(f *ProfileFile, text func(topEntry) partition.KeyText) ([]ProfileKey, ProfileTail, []ProfileTenant) {
	share := func(records int64) float64 {
		if f.Records == 0 {
			return 0
		}
		return float64(records) / float64(f.Records)
	}
	keys, tail, tenants := []ProfileKey{}, ProfileTail{Keys: f.Keys, Records: f.Records, Bytes: f.Bytes}, []ProfileTenant{}
	for i, e := range x.top.sorted() {
		if i == x.listed {
			tail.RecordsMax = e.records
			break
		}
		tail.Keys--
		tail.Records -= e.records
		tail.Bytes -= e.bytes
		keys = append(keys, ProfileKey{
			KeyText: text(e), Records: e.records, RecordsError: e.errors, Bytes: e.bytes, Share: share(e.records),
			Tenant: validText(e.tenant),
		})
	}
	if f.Tenants > 0 {
		top := newTopList(topTenants)
		for i, t := range x.tenants {
			if top.takes(t.records) {
				top.add(topEntry{index: i, records: t.records})
			}
		}
		for _, e := range top.sorted() {
			t := x.tenants[e.index]
			tenants = append(tenants, ProfileTenant{Tenant: validText(t.name), Keys: t.keys, Records: t.records, Bytes: t.bytes, Share: share(t.records)})
		}
	}
	return keys, tail, tenants
}

func validText(text string) string { return strings.ToValidUTF8(text, "\uFFFD") }

// ParseProfile reads a profile's JSON, and checks that all it says adds up and is
// what its block has, as [Read] does. The error says what does not.
func ParseProfile(text []byte) (*ProfileFile, error) {
	timeline, err := NewTimeline(0)
	if err != nil {
		return nil, err
	}
	in := newIntake("profile", Options{})
	in.collect = &collector{timeline: timeline}
	return in.profile(text)
}

// profile takes in the keys of a profile. An error of a [ReadError] or of in.stopped
// is about the intake, any other about the file.
func (in *intake) profile(text []byte) (*ProfileFile, error) {
	f, err := parseHead(text)
	if err != nil {
		return nil, err
	}
	in.layout = fmt.Sprintf("a profile of %s", plural(f.Keys, "key"))
	if f.Redacted != nil {
		in.layout = fmt.Sprintf("a redacted profile of %s", plural(f.Keys, "key"))
	}
	in.announce()
	p := &profileReader{ProfileFile: f, in: in, excerpt: newExcerpt(len(f.TopKeys))}
	if err := p.read(); err != nil {
		return nil, err
	}
	return f, nil
}

// parseHead reads a profile's JSON without looking into its block, and checks that
// what it says of itself adds up.
func parseHead(text []byte) (*ProfileFile, error) {
	if err := checkDocument(text); err != nil {
		return nil, err
	}
	f := &ProfileFile{}
	err := json.Unmarshal(text, f)
	if syntax := (*json.SyntaxError)(nil); errors.As(err, &syntax) {
		return nil, err
	}
	// What does not fit in here may fit in the version that the schema names.
	if wrongType := (*json.UnmarshalTypeError)(nil); f.Schema == "" && errors.As(err, &wrongType) && wrongType.Field == "schema" {
		return nil, &schemaError{fmt.Sprintf("schema is a %s and not a text", escaped(wrongType.Value)), schemaFix}
	}
	if err := checkSchema(f.Schema); err != nil {
		return nil, err
	}
	if err != nil {
		return nil, err
	}
	return f, f.check()
}

// A schemaError says that an input is no profile of this version, and what to do.
type schemaError struct{ problem, fix string }

func (e *schemaError) Error() string { return e.problem + ": " + e.fix }

// schemaFix is what can be done about an input without a schema of keyspread.
const schemaFix = "want " + ProfileSchema + ": make the profile again with keyspread merge, or, if every line is a key, say --input-format keys"

// checkDocument returns an error unless a text begins as a profile does.
func checkDocument(text []byte) error {
	if isWideText(text) {
		return &schemaError{"JSON as UTF-16 text", "the > of Windows PowerShell writes it: save with -o FILE, or convert it to UTF-8: iconv -f UTF-16 -t UTF-8"}
	}
	text = bytes.TrimLeft(text, jsonSpace)
	if len(text) > 0 && text[0] == '{' {
		return nil
	}
	return &schemaError{"schema is missing, and the { of a profile before it", fmt.Sprintf("the first line is %s: %s", quote(firstLine(text)), schemaFix)}
}

// jsonSpace is what JSON has between values.
const jsonSpace = " \t\r\n"

func firstLine(text []byte) []byte {
	line, _, _ := bytes.Cut(text, newlineByte)
	return bytes.TrimRight(line, jsonSpace)
}

// isWideText reports whether a text is JSON in UTF-16, of either order, with or
// without a byte-order mark: a bracket first and ASCII alone at the beginning.
func isWideText(text []byte) bool {
	const looked = 2 // characters
	text = bytes.TrimPrefix(bytes.TrimPrefix(text, []byte(utf16LittleEndian)), []byte(utf16BigEndian))
	for low := range 2 {
		var characters []byte
		for at := 0; at+1 < len(text) && len(characters) < looked; at += 2 {
			c, high := text[at+low], text[at+1-low]
			if high != 0 || c == 0 || c > '~' {
				break
			}
			if len(characters) > 0 || !bytes.ContainsRune([]byte(jsonSpace), rune(c)) {
				characters = append(characters, c)
			}
		}
		if len(characters) == looked && (characters[0] == '{' || characters[0] == '[') {
			return true
		}
	}
	return false
}

// schemaPrefix begins the schema of what keyspread saves.
const schemaPrefix = "keyspread/"

// checkSchema returns an error unless a schema is that of a profile of this version.
func checkSchema(schema string) error {
	kind, version, ok := strings.Cut(strings.TrimPrefix(schema, schemaPrefix), "/v")
	n, err := strconv.ParseUint(version, 10, 31)
	switch {
	case schema == "":
		return &schemaError{"schema is missing", schemaFix}
	case !ok || err != nil || n == 0 || version != strconv.FormatUint(n, 10) || !strings.HasPrefix(schema, schemaPrefix):
		return &schemaError{fmt.Sprintf("schema %s is not one of keyspread", quote([]byte(schema))), schemaFix}
	case kind != "profile":
		return &schemaError{fmt.Sprintf("schema %s is a result, not keys", quote([]byte(schema))), "render it with keyspread report, and give this command the keys that it was made from"}
	case n > profileVersion:
		return &schemaError{fmt.Sprintf("schema %s is newer than this keyspread, which reads up to v%d", quote([]byte(schema)), profileVersion), "update it"}
	}
	return nil
}

// check returns what is wrong with the parts of a file beside the block.
func (f *ProfileFile) check() error {
	if f.Keys == 0 {
		return errors.New("keys is 0: a profile has some")
	}
	for _, n := range []struct {
		name string
		n    int64
		most int64
	}{
		{"records", f.Records, math.MaxInt64}, {"keys", int64(f.Keys), partition.MaxKeys}, {"bytes", f.Bytes, math.MaxInt64},
		{"recordsError", f.RecordsError, f.Records}, {"tenants", int64(f.Tenants), int64(f.Keys)},
		{"topKeys", int64(len(f.TopKeys)), int64(min(f.Keys, MaxTopKeys))}, {"topTenants", int64(len(f.TopTenants)), int64(min(f.Tenants+1, topTenants))},
		{"partitions", int64(len(f.Partitions)), maxLoads}, {"tail.recordsMax", f.Tail.RecordsMax, f.Records},
	} {
		if n.n < 0 || n.n > n.most {
			return fmt.Errorf("%s is %d: want 0 to %d", n.name, n.n, n.most)
		}
	}
	if err := f.checkKeys(); err != nil {
		return err
	}
	if err := f.checkPartitions(); err != nil {
		return err
	}
	if f.Timeline != nil {
		t, err := f.Timeline.Timeline()
		if err != nil {
			return err
		}
		if err := t.check(f.Records, f.Bytes); err != nil {
			return fmt.Errorf("timeline.%w", err)
		}
	}
	if f.Redacted != nil {
		_, err := f.Redacted.hidden()
		return err
	}
	return nil
}

// checkKeys checks that the listed keys and the tail are all there is.
func (f *ProfileFile) checkKeys() error {
	records, size, errs := f.Records, f.Bytes, f.RecordsError
	for i, k := range f.TopKeys {
		switch {
		case k.Records < 0 || k.Records > records || i > 0 && k.Records > f.TopKeys[i-1].Records:
			return fmt.Errorf("topKeys[%d].records is %d: want 0 or more, falling, and up to %d together", i, k.Records, f.Records)
		case k.Bytes < 0 || k.Bytes > size:
			return fmt.Errorf("topKeys[%d].bytes is %d: want 0 or more, and up to %d together", i, k.Bytes, f.Bytes)
		case k.RecordsError < 0 || k.RecordsError > min(errs, k.Records):
			return fmt.Errorf("topKeys[%d].recordsError is %d: want 0 to its records, and up to %d together", i, k.RecordsError, f.RecordsError)
		case !(k.Share >= 0 && k.Share <= 1):
			return fmt.Errorf("topKeys[%d].share is %g: want 0 to 1", i, k.Share)
		}
		if _, err := k.KeyText.Bytes(); err != nil {
			return fmt.Errorf("topKeys[%d].%w", i, err)
		}
		records, size, errs = records-k.Records, size-k.Bytes, errs-k.RecordsError
	}
	if t := f.Tail; t.Keys != f.Keys-len(f.TopKeys) || t.Records != records || t.Bytes != size {
		return fmt.Errorf("tail has %d keys, %d records and %d bytes, but what topKeys leaves is %d, %d and %d", t.Keys, t.Records, t.Bytes, f.Keys-len(f.TopKeys), records, size)
	}
	left, size := f.Records, f.Bytes
	for i, t := range f.TopTenants {
		if t.Keys < 1 || t.Keys > f.Keys || t.Records < 0 || t.Records > left || t.Bytes < 0 || t.Bytes > size || !(t.Share >= 0 && t.Share <= 1) {
			return fmt.Errorf("topTenants[%d] has %d keys, %d records, %d bytes and a share of %g: want 1 or more, 0 or more, and up to the profile's together", i, t.Keys, t.Records, t.Bytes, t.Share)
		}
		left, size = left-t.Records, size-t.Bytes
	}
	return nil
}

func (f *ProfileFile) checkPartitions() error {
	if f.Producer != nil {
		if _, err := f.Producer.side(); err != nil {
			return fmt.Errorf("producer: %w", err)
		}
	}
	records, size := f.Records, f.Bytes
	for i, p := range f.Partitions {
		switch {
		case p.Partition < 0 || p.Partition >= partition.MaxPartitions || i > 0 && p.Partition <= f.Partitions[i-1].Partition:
			return fmt.Errorf("partitions[%d].partition is %d: want 0 or more, rising", i, p.Partition)
		case p.Records < 0 || p.Records > records || p.Bytes < 0 || p.Bytes > size:
			return fmt.Errorf("partitions[%d] has %d records and %d bytes: want 0 or more, and up to %d and %d together", i, p.Records, p.Bytes, f.Records, f.Bytes)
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

// hidden returns what is known of the keys.
func (r *RedactedFile) hidden() (*partition.Hidden, error) {
	e, err := partition.ParseKeyEncoding(r.KeyEncoding)
	if err != nil {
		return nil, fmt.Errorf("redacted.keyEncoding: %w", err)
	}
	if r.RunesMax < 0 || r.RunesMax > MaxLine || r.Size < 0 || r.Size > MaxLine {
		return nil, fmt.Errorf("redacted.runesMax is %d and size %d: want 0 to %d", r.RunesMax, r.Size, MaxLine)
	}
	h := &partition.Hidden{Encoding: e, UTF8: r.UTF8, RunesMax: r.RunesMax, Size: r.Size, Names: map[int]string{}}
	seen := map[string]bool{}
	for i, file := range r.Hashes {
		hash := partition.Hash{Name: file.Name, Bits: file.Bits}
		if known, err := partition.HashNamed(file.Name, e); err == nil && known.Name == file.Name {
			hash = known
		}
		if file.Name == "" || seen[file.Name] || file.Bits < 1 || file.Bits > 128 || hash.Bits != file.Bits {
			return nil, fmt.Errorf("redacted.hashes[%d] is %s with %d bits: want names, each once, with the bits of their hash", i, quote([]byte(file.Name)), file.Bits)
		}
		seen[file.Name] = true
		h.Hashes = append(h.Hashes, hash)
	}
	if len(h.Hashes) == 0 {
		return nil, errors.New("redacted.hashes is empty")
	}
	return h, nil
}

// profileFormat is what keyspread merge writes.
var profileFormat = format{
	name:       ProfileFormat,
	extensions: nil,
	layout:     "a profile of keyspread",
	sniff:      sniffProfile,
	read:       readProfile,
}

// sniffProfile recognises everything that keyspread saves, so that a result is
// refused and not taken for keys, and what is left of a profile that was damaged:
// its keys are not lines, so that every figure would be wrong without a word. So are
// those of an input that is nothing but {}, [] or null, and of JSON in UTF-16.
func sniffProfile(s sample) (why string, ok bool) {
	if isWideText(s.text) {
		return "because it is JSON in UTF-16", true
	}
	text := bytes.Trim(s.text, jsonSpace)
	if s.whole && slices.Contains([]string{"{}", "[]", "null"}, string(text)) {
		return "because it is empty JSON", true
	}
	if len(text) == 0 || text[0] != '{' {
		return "because of its members", hasProfileLine(text)
	}
	members := map[string]bool{}
	length, _ := jsonScanner{text}.object(func(name []byte, from, to int) {
		members[string(name)] = true
		ok = ok || string(name) == "schema" && bytes.HasPrefix(text[from:to], []byte(`"`+schemaPrefix))
	})
	if ok {
		return "because of its schema", true
	}
	if members[keyColumn] {
		return "", false
	}
	own := 0 // members that only profiles have
	for _, name := range profileMembers {
		if members[name] {
			own++
		}
	}
	switch {
	case own > 1, own > 0 && length == 0, hasProfileLine(text):
		return "because of its members", true
	}
	return "because it has a schema", s.whole && length == len(text) && members["schema"]
}

// profileMembers are members of a profile that nothing else has.
var profileMembers = []string{"recordsError", "topKeys", "topTenants", "blockBytes", "block"}

// hasProfileLine reports whether a line begins as one of a profile that merge wrote.
func hasProfileLine(text []byte) bool {
	for _, name := range profileMembers {
		for rest := text; ; {
			at := bytes.Index(rest, []byte(`"`+name+`":`))
			if at < 0 {
				break
			}
			before := bytes.TrimRight(rest[:at], " \t")
			if len(before) == 0 || before[len(before)-1] == '\n' {
				return true
			}
			rest = rest[at+len(name):]
		}
	}
	return false
}

// readProfile reads the keys of a profile into the intake.
func readProfile(src *source, in *intake) error {
	text, err := src.rest(maxProfile)
	if err != nil {
		return err
	}
	_, err = in.profile(text)
	if wrong := (*ReadError)(nil); err == nil || errors.As(err, &wrong) || err == in.stopped {
		return err
	}
	return damagedProfile(in.name, text, err)
}

// rest returns all that is left of the source, up to a number of bytes.
func (s *source) rest(most int64) ([]byte, error) {
	text := bytes.Clone(s.window())
	s.pos = s.end
	if s.err == nil {
		text, s.err = io.ReadAll(io.MultiReader(bytes.NewReader(text), io.LimitReader(s.memory.Reader(s.r), most+1)))
	}
	if err := s.failure(); err != nil {
		return nil, err
	}
	if int64(len(text)) > most {
		return nil, &ReadError{Name: s.name, Problem: fmt.Sprintf("more than %d GiB of JSON", most>>30), Fix: "profile fewer keys, or several parts of them"}
	}
	return text, nil
}

// damagedProfile explains why a profile cannot be read.
func damagedProfile(name string, text []byte, err error) error {
	e := &ReadError{Name: name, Problem: err.Error(), Err: err, Fix: "the file was changed or damaged: make it again with keyspread merge"}
	at := int64(-1)
	if syntax := (*json.SyntaxError)(nil); errors.As(err, &syntax) {
		at, e.Problem = syntax.Offset-1, "not JSON: "+err.Error()
		var value json.RawMessage
		switch d := json.NewDecoder(bytes.NewReader(text)); d.Decode(&value) {
		case nil:
			at, e.Problem = d.InputOffset(), "there is more text behind the JSON of the profile"
			at += int64(len(text[at:]) - len(bytes.TrimLeft(text[at:], jsonSpace)))
			e.Fix = "several profiles are several files, which keyspread merge makes one of; if something was added, make the profile again"
		case io.ErrUnexpectedEOF:
			e.Problem, e.Fix = "the JSON ends in the middle", "the file was cut off: make it again with keyspread merge"
		}
	} else if wrongType := (*json.UnmarshalTypeError)(nil); errors.As(err, &wrongType) {
		at, e.Problem = wrongType.Offset-1, fmt.Sprintf("%s is a %s, which it cannot be", wrongType.Field, escaped(wrongType.Value))
	} else if foreign := (*schemaError)(nil); errors.As(err, &foreign) {
		e.Problem, e.Fix = foreign.problem, foreign.fix
	}
	if at >= 0 {
		line, column := position(text, int(min(at, int64(len(text)))))
		e.Line, e.Column = 1+line, column
	}
	return e
}

// A profileReader reads the block of a profile.
type profileReader struct {
	*ProfileFile
	in      *intake
	hidden  *partition.Hidden
	digests int // bytes of a hidden key
	excerpt *excerpt
	seen    struct {
		keys                   int
		records, bytes, errors int64
	}
}

func (p *profileReader) read() error {
	in := p.in
	in.sum.HasBytes, in.sum.HasTenant = p.Bytes > 0, p.Tenants > 0
	if p.Redacted != nil {
		p.hidden, _ = p.Redacted.hidden() // check has checked it
		in.hidden, p.digests = p.hidden, p.hidden.Len()
	}
	if err := readBlock(p.Block, p.BlockBytes, p.shape(), p.row); err != nil {
		return err
	}
	if s := p.seen; s.keys != p.Keys || s.records != p.Records || s.bytes != p.Bytes || s.errors != p.RecordsError {
		return fmt.Errorf("keys, records, bytes and recordsError are %d, %d, %d and %d, but the block has %d, %d, %d and %d",
			p.Keys, p.Records, p.Bytes, p.RecordsError, s.keys, s.records, s.bytes, s.errors)
	}
	in.queue.flush(in.counter)
	if told := in.Encoding == partition.Raw || in.hidden != nil; told && in.counter.Len() != p.Keys {
		return fmt.Errorf("the block has %d keys, of which only %d are different", p.Keys, in.counter.Len())
	}
	if err := p.compare(); err != nil {
		return err
	}
	switch sum, err := p.sum(); {
	case err != nil:
		return err
	case p.Checksum == "":
		return errors.New("checksum is missing")
	case sum != p.Checksum:
		return errors.New("checksum is not that of the other fields: one was edited by hand or damaged")
	}
	if p.RecordsError > 0 {
		in.warn("counts of keys are upper bounds: up to %d of %d records (%.2g %%) are in doubt", p.RecordsError, p.Records, 100*float64(p.RecordsError)/float64(p.Records))
	}
	in.producer = p.Producer
	for _, t := range p.Partitions {
		in.totals[t.Partition] = t
	}
	if c := in.collect; c != nil {
		return p.collect(c)
	}
	return nil
}

// row counts a key of the block.
func (p *profileReader) row(r *blockRow) error {
	s := &p.seen
	s.keys++
	if r.records > p.Records-s.records || r.bytes > p.Bytes-s.bytes || r.errors > p.RecordsError-s.errors || s.keys > p.Keys {
		return fmt.Errorf("the block has more than %d keys, %d records, %d bytes or a recordsError of %d: key %d", p.Keys, p.Records, p.Bytes, p.RecordsError, s.keys)
	}
	s.records, s.bytes, s.errors = s.records+r.records, s.bytes+r.bytes, s.errors+r.errors
	p.excerpt.take(r)
	if p.hidden != nil && len(r.key) != 0 && len(r.key) != p.digests {
		return fmt.Errorf("the block has %d bytes of digests for key %d: want %d", len(r.key), s.keys, p.digests)
	}
	in := p.in
	if err := in.checkMemory(1, len(r.key)+len(r.tenant)); err != nil {
		return err
	}
	wrong := in.addSoon(row{key: r.key, null: r.key == nil, records: r.records, bytes: r.bytes, tenant: r.tenant})
	if wrong != nil {
		wrong.Name, wrong.Line, wrong.Text = in.name, s.keys, quote(r.key)
	} else if r.errors > 0 && in.collect != nil {
		in.queue.flush(in.counter)
		key, _ := in.keyBytes(row{key: r.key, null: r.key == nil})
		in.collect.doubt(in.counter.index(key), r.errors)
	}
	return in.tolerate(wrong)
}

// compare compares what the file lists with the keys, and takes the names of hidden
// ones from there.
func (p *profileReader) compare() error {
	if n := p.excerpt.named(); n != p.Tenants {
		return fmt.Errorf("tenants is %d, but the block has %d", p.Tenants, n)
	}
	keys, tail, tenants := p.excerpt.list(p.ProfileFile, func(e topEntry) partition.KeyText { return partition.NewKeyText(e.key, partition.Raw) })
	if tail != p.Tail {
		return fmt.Errorf("tail is %v, but the block has %v", p.Tail, tail)
	}
	for i, want := range keys {
		listed := p.TopKeys[i]
		switch {
		case listed.Records != want.Records || listed.Bytes != want.Bytes || listed.RecordsError != want.RecordsError || listed.Tenant != want.Tenant:
			return fmt.Errorf("topKeys[%d] is not what the block has", i)
		case p.hidden == nil || want.Key == nil || *want.Key == "":
			if !sameText(listed.KeyText, want.KeyText) {
				return fmt.Errorf("topKeys[%d].key is not what the block has", i)
			}
		case listed.Key == nil || *listed.Key == "" || listed.KeyHex != "":
			return fmt.Errorf("topKeys[%d].key is null or empty, but the block has one", i)
		case *listed.Key != p.hidden.Short(p.excerpt.top.list[i].key):
			p.hidden.Names[p.excerpt.top.list[i].index] = *listed.Key
		}
	}
	if len(tenants) != len(p.TopTenants) {
		return fmt.Errorf("topTenants has %d, but the block %d", len(p.TopTenants), len(tenants))
	}
	for i, want := range tenants {
		listed := p.TopTenants[i]
		if listed.Tenant != want.Tenant || listed.Keys != want.Keys || listed.Records != want.Records || listed.Bytes != want.Bytes {
			return fmt.Errorf("topTenants[%d] is not what the block has", i)
		}
	}
	return nil
}

func sameText(a, b partition.KeyText) bool {
	return (a.Key == nil) == (b.Key == nil) && (a.Key == nil || *a.Key == *b.Key) && a.KeyHex == b.KeyHex
}

// collect hands over what a profile has beside keys.
func (p *profileReader) collect(c *collector) error {
	c.sources = append([]Source{}, p.Sources...)
	if p.Redacted != nil {
		c.secret = p.Redacted.Secret
	}
	if p.Timeline == nil {
		return nil
	}
	t, err := p.Timeline.Timeline()
	if err != nil {
		return err
	}
	if !c.timeline.Fixed {
		c.timeline = t
		return nil
	}
	if err := c.timeline.Merge(t); err != nil {
		p.in.stopped = fmt.Errorf("%s: %w", p.in.name, err)
	}
	return p.in.stopped
}
