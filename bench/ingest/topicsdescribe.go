package ingest

import "bytes"

// topicsDescribeFormat is the output of kafka-topics --describe. It lists partitions without their
// loads.
var topicsDescribeFormat = format{
	name:      TopicsDescribe,
	layout:    "lines of kafka-topics: topic, partition",
	sniff:     sniffTopicsDescribe,
	read:      readTopicsDescribe,
	loadsOnly: true,
}

func sniffTopicsDescribe(s sample) (reason string, ok bool) {
	for line := range s.lines() {
		if len(line) == 0 {
			continue
		}
		_, hasTopic := topicsField(line, "Topic:")
		_, count := topicsField(line, "PartitionCount:")
		_, partition := topicsField(line, "Partition:")
		_, leader := topicsField(line, "Leader:")
		return "because the first line describes a topic", hasTopic && (count || partition && leader)
	}
	return "", false
}

// topicsField returns the value after a label. Old versions of the tool omit the space between
// them.
func topicsField(line []byte, name string) (value []byte, ok bool) {
	fields := bytes.Fields(line)
	for i, field := range fields {
		if value, ok := bytes.CutPrefix(field, []byte(name)); ok {
			if len(value) == 0 && i+1 < len(fields) {
				return fields[i+1], true
			}
			return value, len(value) > 0
		}
	}
	return nil, false
}

func readTopicsDescribe(src *source, in *collector) error {
	return forEachLine(src, in, func(line []byte) *ReadError {
		if len(bytes.TrimSpace(line)) == 0 {
			return nil
		}
		topic, ok := topicsField(line, "Topic:")
		if !ok {
			return &ReadError{Problem: "does not name a topic", Fix: "pass the output of kafka-topics --describe"}
		}
		text, ok := topicsField(line, "Partition:")
		if !ok {
			if _, summary := topicsField(line, "PartitionCount:"); summary {
				return nil
			}
			return &ReadError{Problem: "does not name a partition", Fix: "pass the output of kafka-topics --describe"}
		}
		n, readErr := parsePartition(text)
		if readErr != nil {
			return readErr
		}
		return in.addLoad(loadKey{topic: string(topic)}, n, noLoad)
	})
}
