package ingest

import (
	"bytes"
	"maps"
	"slices"
)

// getOffsetsFormat is the output of kafka-get-offsets: topic:partition:offset.
var getOffsetsFormat = format{
	name:      GetOffsets,
	layout:    "lines of kafka-get-offsets: topic, partition, end offset",
	sniff:     sniffGetOffsets,
	read:      func(src *source, in *collector) error { return forEachLine(src, in, in.parseGetOffsets) },
	loadsOnly: true,
}

// maxBadOffsetPercent is the share of malformed lines that detection tolerates. They are then
// reported as errors, instead of making the whole input look like bare keys.
const maxBadOffsetPercent = 10

// sniffGetOffsets requires each topic to list partitions 0 to n-1 once, which keys such as
// user:17:3 do not. At least one topic must have two partitions. Each malformed line may replace
// one partition.
func sniffGetOffsets(s sample) (reason string, ok bool) {
	seen := map[string]map[int]bool{} // partitions of each topic
	lines, malformed := 0, 0
	for line := range s.lines() {
		if len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		lines++
		topic, partition, offset := cutGetOffsets(line)
		n, readErr := parsePartition(partition)
		if readErr != nil || !isTopic(topic) || !isDigits(offset) || seen[string(topic)][n] {
			malformed++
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
	case malformed*100 > lines*maxBadOffsetPercent || gaps > int64(malformed):
		return "", false
	case malformed > 0:
		return "because nearly every line is topic:partition:offset", ok
	}
	return "because every line is topic:partition:offset", ok
}

func cutGetOffsets(line []byte) (topic, partition, offset []byte) {
	topic, rest, _ := bytes.Cut(line, []byte{':'})
	partition, offset, _ = bytes.Cut(rest, []byte{':'})
	return topic, partition, offset
}

func (in *collector) parseGetOffsets(line []byte) *ReadError {
	if len(bytes.TrimSpace(line)) == 0 {
		return nil
	}
	topic, partitionText, end := cutGetOffsets(line)
	if !isTopic(topic) || bytes.Count(line, []byte{':'}) != 2 {
		return &ReadError{Column: 1, Problem: "want topic:partition:offset", Fix: "if these are keys, use --input-format keys"}
	}
	n, readErr := parsePartition(partitionText)
	if readErr != nil {
		return readErr.at(line, partitionText)
	}
	l := noLoad
	if len(end) > 0 { // The tool prints nothing if the offset is unknown.
		if l.end, readErr = parseCount(end, "offset", "records"); readErr != nil {
			return readErr.at(line, end)
		}
	}
	return in.addLoad(loadKey{topic: string(topic)}, n, l)
}
