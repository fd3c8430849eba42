package ingest

import (
	"bytes"
	"cmp"
	"fmt"
	"regexp"
	"strconv"
)

// dumpLogFormat is the output of kafka-dump-log --print-data-log. The partition comes
// from the directory of each segment. Transaction markers are not counted.
var dumpLogFormat = format{
	name:   DumpLog,
	layout: "lines of kafka-dump-log: partition, key, value size",
	sniff: func(s sample) (string, bool) {
		line := s.firstLine()
		return "because the first line is part of a segment dump", dumpSegment.Match(line) || dumpRecord.Match(line)
	},
	read:    readDumpLog,
	samples: true,
}

var (
	dumpSegment = regexp.MustCompile(`^Dumping (?:.*?([\w.-]+)-(\d+)[/\\]\d+|.*)\.log$`)
	dumpRecord  = regexp.MustCompile(`^\| offset: \d+ .*?Time: (-?\d+) key[sS]ize: (-?\d+) value[sS]ize: (-?\d+) .*?headerKeys: \[.*?\]`)
)

func readDumpLog(src *source, in *collector) error {
	const fix = "run kafka-dump-log with --print-data-log"
	var topic string
	var segment row // holds the partition of the current segment
	in.sum.HasBytes = true
	err := readRows(src, in, func(line []byte, r *row) (bool, *ReadError) {
		if m := dumpSegment.FindSubmatch(line); m != nil {
			if segment = (row{}); m[1] == nil {
				return false, nil
			}
			if topic = cmp.Or(topic, string(m[1])); topic != string(m[1]) {
				in.fatal = &ReadError{Name: in.name, Problem: fmt.Sprintf("segments of topics %s and %s", topic, m[1]), Fix: "dump one topic"}
			}
			return false, segment.setPartition(m[2], m[2])
		}
		if !bytes.HasPrefix(line, []byte("| offset: ")) {
			return false, nil // This is a batch header or part of a multi-line value.
		}
		m := dumpRecord.FindSubmatch(line)
		if m == nil {
			return false, &ReadError{Problem: "the record is incomplete"}
		}
		rest := line[len(m[0]):]
		if bytes.HasPrefix(rest, []byte(" endTxnMarker: ")) || bytes.HasPrefix(rest, []byte(" controlType: ")) {
			return false, nil
		}
		r.observed, r.null = segment.observed, string(m[2]) == "-1"
		r.bytes, _ = parseUint(m[3]) // A tombstone has size -1 and counts as 0.
		if !r.null {
			rest, ok := bytes.CutPrefix(rest, []byte(" key: "))
			if !ok {
				return false, &ReadError{Problem: "the key is not printed", Fix: fix}
			}
			r.key, _, _ = bytes.Cut(rest, []byte(" payload: "))
			decodedNumber := isInteger(r.key) // --key-decoder-class changes the length.
			if hasControl(r.key) || strconv.Itoa(len(r.key)) != string(m[2]) && !decodedNumber {
				return false, binaryKey(r.key)
			}
		}
		return true, in.readMillis(r, m[1], m[1])
	})
	if err == nil && in.sum.Rows == 0 {
		return &ReadError{Name: in.name, Problem: "no records", Fix: fix}
	}
	return err
}
