package ingest

import (
	"bytes"
	"maps"
	"slices"
)

// getOffsetsFormat is what kafka-get-offsets prints: topic:partition:offset.
var getOffsetsFormat = format{
	name:      GetOffsets,
	layout:    "lines of kafka-get-offsets: topic, partition, end offset",
	sniff:     sniffGetOffsets,
	read:      func(src *source, in *intake) error { return readLoadLines(src, in, in.parseGetOffsets) },
	loadsOnly: true,
}

// oddOffsets is how many lines in a hundred may be something else than the tool
// prints: a line that was cut, a message in between. They are errors of their lines
// then, instead of all lines being keys.
const oddOffsets = 10

// sniffGetOffsets recognises the tool's output, sorted or not, by each topic having
// all its partitions from 0 on, each once, with at least two of one topic. Keys such
// as `100:48069` or `user:17:3` do not. An odd line may stand for a partition.
func sniffGetOffsets(s sample) (why string, ok bool) {
	seen := map[string]map[int]bool{} // partitions of each topic
	lines, odd := 0, 0
	for line := range s.lines() {
		if len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		lines++
		topic, partition, offset := cutGetOffsets(line)
		n, wrong := parsePartition(partition)
		if wrong != nil || !isTopic(topic) || !isDigits(offset) || seen[string(topic)][n] {
			odd++
			continue
		}
		if seen[string(topic)] == nil {
			seen[string(topic)] = map[int]bool{}
		}
		seen[string(topic)][n] = true
	}
	var gaps int64
	for _, partitions := range seen {
		last := slices.Max(slices.Collect(maps.Keys(partitions)))
		gaps += int64(last) + 1 - int64(len(partitions))
		ok = ok || len(partitions) > 1
	}
	switch {
	case odd*100 > lines*oddOffsets || gaps > int64(odd):
		return "", false
	case odd > 0:
		return "because nearly every line is a topic, one of its partitions, which count from 0, and an offset", ok
	}
	return "because every line is a topic, one of its partitions, which count from 0, and an offset", ok
}

func cutGetOffsets(line []byte) (topic, partition, offset []byte) {
	topic, rest, _ := bytes.Cut(line, []byte{':'})
	partition, offset, _ = bytes.Cut(rest, []byte{':'})
	return topic, partition, offset
}

func (in *intake) parseGetOffsets(line []byte) *ReadError {
	if len(bytes.TrimSpace(line)) == 0 {
		return nil
	}
	topic, partitionText, end := cutGetOffsets(line)
	if !isTopic(topic) || bytes.Count(line, []byte{':'}) != 2 {
		return &ReadError{Column: 1, Problem: "want topic:partition:offset", Fix: "if these are keys, say --input-format keys"}
	}
	n, wrong := parsePartition(partitionText)
	if wrong != nil {
		return wrong.at(line, partitionText)
	}
	l := noLoad
	if len(end) > 0 { // it is empty where the tool could not find out
		if l.end, wrong = parseCount(end, "offset", "records"); wrong != nil {
			return wrong.at(line, end)
		}
	}
	return in.addLoad(loadKey{topic: string(topic)}, n, l)
}
