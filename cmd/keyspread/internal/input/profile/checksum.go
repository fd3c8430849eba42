package profile

import (
	"bytes"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
)

// The checksum is the SHA-256 of the file's JSON in a canonical form, a newline, and the raw block. In that form, the
// checksum is "", the block is null, there is no white space, and each object has the members below in their order.
// A file can therefore be reformatted, sorted or given other members, and no Go type has a say in its checksum.

// summedMembers lists the members of each object by its path. An item of an array has the path of the array.
//
// Saved checksums depend on this table, so never remove, rename or reorder a member. A new one can go anywhere, because
// a member that a file lacks is left out.
var summedMembers = map[string]string{
	"": "schema basis records keys bytes recordsError tenants redacted topKeys tail topTenants partitions timeline " +
		"sources producer sampling checksum blockBytes block",
	".topKeys":          "key keyHex records recordsError bytes share tenant",
	".tail":             "keys records bytes recordsMax",
	".topTenants":       "tenant keys records bytes share",
	".partitions":       "partition records keys bytes",
	".timeline":         "start bucketSeconds records bytes hotKeys",
	".timeline.hotKeys": "bucket key keyHex index records bytes",
	".producer":         "client keyEncoding partitions exact misplaced grownFrom",
	".sampling":         "keys atLeast undercount sketch",

	".sources":          "name records scan keyedBy template keyBucketMillis findings",
	".sources.findings": findingMembers,
	".sources.scan": "cluster topic topicId partitions ranges tombstones since until nullKeys emptyKeys sampled sampleWeight " +
		"effectiveWeight partial commonStart keyFrom keyField keyEncoding client layout assignment group warnings findings",
	".sources.scan.layout":                "topic brokers partitions compacted",
	".sources.scan.layout.partitions":     "leader replicas isr adding",
	".sources.scan.ranges":                "partition start end",
	".sources.scan.assignment":            "topic brokers partitions compacted",
	".sources.scan.assignment.partitions": "leader replicas isr adding",
	".sources.scan.group":                 "name state members partitions",
	".sources.scan.group.partitions":      "member lag",
	".sources.scan.findings":              findingMembers,
}

const findingMembers = "code severity count total value limit partition partitions duration time name subject other " +
	"column variant description with without"

// sum returns the checksum that f has as a file.
func (f *File) sum() (string, error) {
	head := *f
	head.Block = nil
	text, err := json.Marshal(&head)
	if err != nil {
		return "", err
	}
	return checksumOf(text, f.Block)
}

// checksumOf returns the checksum of a file, which is a JSON object, and its decoded block.
func checksumOf(text, block []byte) (string, error) {
	decoder := json.NewDecoder(withoutBlock(text, block))
	decoder.UseNumber()
	var file map[string]any
	if err := decoder.Decode(&file); err != nil {
		return "", err
	}
	file["checksum"], file["block"] = "", nil
	canonical, err := appendCanonical(nil, "", file)
	if err != nil {
		return "", err
	}
	h := sha256.New()
	h.Write(append(canonical, '\n'))
	h.Write(block)
	return fmt.Sprintf("sha256:%x", h.Sum(nil)), nil
}

// withoutBlock empties the string that has the block. It can have gigabytes, which a decoder would copy twice.
func withoutBlock(text, block []byte) io.Reader {
	// 48 compressed bytes occur in no other string, and their base64 has no padding.
	const telling = 48
	if len(block) >= telling {
		if at := bytes.Index(text, base64.StdEncoding.AppendEncode([]byte(`"`), block[:telling])); at >= 0 {
			rest := text[at+1:]
			return io.MultiReader(bytes.NewReader(text[:at+1]), bytes.NewReader(rest[max(0, bytes.IndexByte(rest, '"')):]))
		}
	}
	return bytes.NewReader(text)
}

func appendCanonical(to []byte, path string, value any) (_ []byte, err error) {
	switch v := value.(type) {
	case map[string]any:
		return appendMembers(to, path, v)
	case []any:
		to = append(to, '[')
		for _, item := range v {
			if to, err = appendCanonical(to, path, item); err != nil {
				return nil, err
			}
			to = append(to, ',')
		}
		return append(bytes.TrimSuffix(to, []byte(",")), ']'), nil
	case json.Number:
		if strings.ContainsAny(v.String(), ".eE") { // jq writes 1e-07 for 1e-7. An integer may not fit a float64.
			if value, err = v.Float64(); err != nil {
				return nil, err
			}
		}
	}
	text, err := json.Marshal(value)
	return append(to, text...), err
}

func appendMembers(to []byte, path string, object map[string]any) (_ []byte, err error) {
	names := strings.Fields(summedMembers[path])
	for name := range object {
		// Package json would read such a member in place of the one that the checksum covers.
		if slices.ContainsFunc(names, func(known string) bool { return known != name && strings.EqualFold(known, name) }) {
			return nil, fmt.Errorf("the member %q has the wrong case", name)
		}
	}
	to = append(to, '{')
	for _, name := range names {
		if value, present := object[name]; present {
			if to, err = appendCanonical(append(to, `"`+name+`":`...), path+"."+name, value); err != nil {
				return nil, err
			}
			to = append(to, ',')
		}
	}
	return append(bytes.TrimSuffix(to, []byte(",")), '}'), nil
}
