package ingest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
)

// logDirsFormat is what kafka-log-dirs --describe prints: one JSON object with the
// sizes of all replicas, after lines that do not begin with a brace.
var logDirsFormat = format{
	name:      LogDirs,
	layout:    "JSON of kafka-log-dirs: topic, partition, bytes",
	sniff:     sniffLogDirs,
	read:      readLogDirs,
	loadsOnly: true,
}

// sniffLogDirs recognises the object by its members, in whatever order: the tool
// takes them out of a hash map.
func sniffLogDirs(s sample) (why string, ok bool) {
	text := s.text
	for len(text) > 0 && text[0] != '{' {
		line, rest, _ := bytes.Cut(text, newlineByte)
		if !logDirsRemark(line) {
			return "", false
		}
		text = rest
	}
	brokers := bytes.Contains(text[:min(len(text), 1024)], []byte(`"logDirs"`)) && bytes.Contains(text, []byte(`"brokers"`))
	return "because it is a JSON object of brokers and their logDirs", brokers
}

// logDirsRemark reports whether a line is what the tool says before the object.
func logDirsRemark(line []byte) bool {
	return len(dropCR(line)) == 0 || bytes.HasPrefix(line, []byte("Querying brokers ")) || bytes.HasPrefix(line, []byte("Received log directory "))
}

// A replica is an element of the arrays named partitions.
type replica struct {
	Partition string `json:"partition"` // topic-partition
	Size      int64  `json:"size"`      // bytes
	IsFuture  bool   `json:"isFuture"`  // a copy that is still being made
}

func readLogDirs(src *source, in *intake) error {
	in.announce()
	text, err := src.readAll()
	start := regexp.MustCompile(`(?m)^\{`).FindIndex(text)
	if err != nil || start == nil {
		return err
	}
	line, _ := position(text, start[0])
	var cluster struct {
		Brokers []struct {
			LogDirs []struct{ Partitions []replica }
		}
	}
	if err := json.NewDecoder(bytes.NewReader(text[start[0]:])).Decode(&cluster); err != nil {
		wrong := &ReadError{Problem: err.Error(), Fix: "pass the unmodified output of kafka-log-dirs --describe"}
		if err == io.ErrUnexpectedEOF {
			wrong = truncatedJSON()
		}
		wrong.Name, wrong.Line, wrong.Err = src.name, line+1, err
		return wrong
	}
	for _, broker := range cluster.Brokers {
		for _, dir := range broker.LogDirs {
			for _, r := range dir.Partitions {
				wrong := in.addReplica(r)
				if wrong != nil {
					wrong.Name, wrong.Line = src.name, line+1
				}
				if err := in.tolerate(wrong); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (in *intake) addReplica(r replica) *ReadError {
	name := []byte(r.Partition)
	dash := bytes.LastIndexByte(name, '-')
	n, wrong := parsePartition(name[dash+1:])
	switch {
	case r.IsFuture:
		return nil
	case wrong != nil || dash < 0:
		return &ReadError{Field: partitionColumn, Text: quote(name), Problem: "want topic-partition"}
	case r.Size < 0:
		return &ReadError{Field: "size", Text: fmt.Sprint(r.Size), Problem: "must not be negative"}
	}
	return in.maxLoad(loadKey{topic: r.Partition[:dash]}, n, sizeBytes, r.Size)
}
