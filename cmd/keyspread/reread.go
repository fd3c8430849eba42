package main

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/gob"
	"io"
	"os"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/profile"
)

// An inputCopy is a temporary file that stands in for an input, so that every pass over it sees the same records.
type inputCopy struct {
	file *os.File
	name string // of the input, for messages

	// These are set only for a topic.
	scan   *profile.Scan
	fields []*field
}

// A copiedRecord holds the values of all fields. They have a prefix, because gob does not tell nil from empty.
type copiedRecord struct {
	input.Record
	Values [][]byte
}

// copyInput makes standard input, a pipe or the given fields of a topic readable more than once.
func (r *runner) copyInput(path string, fields []*field) error {
	info, err := os.Stat(path)
	isPipe := err == nil && !info.Mode().IsRegular()
	isLive := isTopic(path) && fields != nil
	if !isPipe && !isLive && path != "-" {
		return nil
	}
	source, name, err := r.open(path)
	if err != nil {
		return err
	}
	defer source.Close()
	file, err := os.CreateTemp("", "keyspread-*")
	if err != nil {
		return err
	}
	c := &inputCopy{file: file, name: name, fields: fields}
	r.copies[path] = c
	if records, ok := source.(input.Records); ok {
		return c.copyTopic(r, records)
	}
	_, err = io.Copy(file, source)
	return err
}

func (r *runner) removeCopies() {
	for _, c := range r.copies {
		c.file.Close()
		os.Remove(c.file.Name())
	}
}

// copyTopic scans a topic whose selected key is the first field.
func (c *inputCopy) copyTopic(r *runner, records input.Records) error {
	keys, values, err := r.schemas()
	if err != nil {
		return err
	}
	r.kafka.Fields = nil
	for i, f := range c.fields {
		flag := "key"
		if i == len(r.keys) {
			flag = "ordered-by"
		}
		selector, err := selectField(flag, f.name, keys, values)
		if err != nil {
			return err
		}
		r.kafka.Fields = append(r.kafka.Fields, selector)
		f.today = true
	}
	copied := copiedRecord{Values: make([][]byte, len(c.fields))}
	r.kafka.Visit = func(key []byte, tombstone bool, values [][]byte) {
		for i, value := range values {
			if !tombstone && !bytes.Equal(value, key) { // A tombstone has no fields.
				c.fields[i].today = false
			}
			copied.Values[i] = nil
			if value != nil {
				copied.Values[i] = append([]byte{0}, value...)
			}
		}
	}
	w := bufio.NewWriter(c.file)
	encoder := gob.NewEncoder(w)
	c.scan, err = records(func(record *input.Record) error {
		copied.Record = *record
		copied.Key = nil
		return encoder.Encode(&copied)
	})
	return cmp.Or(err, w.Flush())
}

// open returns the copy. The key must be one of the fields of a topic.
func (c *inputCopy) open(key string) (io.ReadCloser, error) {
	if c.scan == nil {
		return input.Open(c.file.Name(), nil)
	}
	i := slices.IndexFunc(c.fields, func(f *field) bool { return f.name == key })
	described := *c.scan
	if i > 0 { // The scan describes the first field.
		described.KeyField = key
		described.Findings = slices.DeleteFunc(slices.Clone(described.Findings), func(f finding.Finding) bool {
			return f.Code == scan.MissingField && f.Subject == "key"
		})
	}
	_, err := c.file.Seek(0, io.SeekStart)
	return input.Records(func(add func(*input.Record) error) (*profile.Scan, error) {
		decoder := gob.NewDecoder(c.file)
		for {
			var copied copiedRecord
			if err := decoder.Decode(&copied); err == io.EOF {
				return &described, nil
			} else if err != nil {
				return nil, err
			}
			if value := copied.Values[i]; len(value) > 0 {
				copied.Key = value[1:]
			}
			if key != "" {
				copied.Partition = -1
			}
			if err := add(&copied.Record); err != nil {
				return nil, err
			}
		}
	}), err
}
