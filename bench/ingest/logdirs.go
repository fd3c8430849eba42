package ingest

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"regexp"
)

// logDirsFormat is the output of kafka-log-dirs --describe: status lines, then a JSON object with
// replica sizes.
var logDirsFormat = format{
	name:      LogDirs,
	layout:    "kafka-log-dirs JSON: topic, partition, bytes",
	sniff:     sniffLogDirs,
	read:      readLogDirs,
	loadsOnly: true,
}

// sniffLogDirs accepts any member order, because the tool serialises a hash map.
func sniffLogDirs(s sample) (reason string, ok bool) {
	text := s.text
	for len(text) > 0 && text[0] != '{' {
		line, rest, _ := bytes.Cut(text, newlineByte)
		if !isLogDirsMessage(line) {
			return "", false
		}
		text = rest
	}
	brokers := bytes.Contains(text[:min(len(text), 1024)], []byte(`"logDirs"`)) && bytes.Contains(text, []byte(`"brokers"`))
	return "because it is a JSON object of brokers and their logDirs", brokers
}

func isLogDirsMessage(line []byte) bool {
	return len(dropCR(line)) == 0 || bytes.HasPrefix(line, []byte("Querying brokers ")) || bytes.HasPrefix(line, []byte("Received log directory "))
}

type replica struct {
	Partition string `json:"partition"` // topic-partition
	Size      int64  `json:"size"`      // bytes
	IsFuture  bool   `json:"isFuture"`  // the target of a move between log directories
}

func readLogDirs(src *source, in *collector) error {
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
		readErr := &ReadError{Problem: err.Error(), Fix: "pass the unmodified output of kafka-log-dirs --describe"}
		if err == io.ErrUnexpectedEOF {
			readErr = truncatedJSON()
		}
		readErr.Name, readErr.Line, readErr.Err = src.name, line+1, err
		return readErr
	}
	for _, broker := range cluster.Brokers {
		for _, dir := range broker.LogDirs {
			for _, r := range dir.Partitions {
				readErr := in.addReplica(r)
				if readErr != nil {
					readErr.Name, readErr.Line = src.name, line+1
				}
				if err := in.tolerate(readErr); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

func (in *collector) addReplica(r replica) *ReadError {
	name := []byte(r.Partition)
	dash := bytes.LastIndexByte(name, '-')
	n, readErr := parsePartition(name[dash+1:])
	switch {
	case r.IsFuture:
		return nil
	case readErr != nil || dash < 0:
		return &ReadError{Field: partitionColumn, Text: quote(name), Problem: "want topic-partition"}
	case r.Size < 0:
		return &ReadError{Field: "size", Text: fmt.Sprint(r.Size), Problem: "must not be negative"}
	}
	return in.maxLoad(loadKey{topic: r.Partition[:dash]}, n, sizeBytes, r.Size)
}
