package input

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/gob"
	"io"
	"os"
	"slices"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/formats"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
)

// A Field is a part of a record that could be its key.
type Field struct {
	Name  string // "" stands for the input's own key
	Flag  string // the flag that names the field, for messages
	Today bool   // the records were written with this key; [Reader.Copy] sets this for a topic
}

// An inputCopy is a temporary file that stands in for an input, so that every pass over it sees the same records.
type inputCopy struct {
	file *os.File
	name string // of the input, for messages

	// These are set only for a topic.
	scan   *profile.Scan
	fields []*Field
}

// A copiedRecord holds the values of all fields. They have a prefix, because gob does not tell nil from empty.
type copiedRecord struct {
	formats.Record
	Values [][]byte
}

// Copy makes standard input, a pipe or the given fields of a topic readable more than once.
func (r *Reader) Copy(ctx context.Context, path string, fields []*Field) error {
	info, err := os.Stat(path)
	isPipe := err == nil && !info.Mode().IsRegular()
	isLive := IsTopic(path) && fields != nil
	if !isPipe && !isLive && path != "-" {
		return nil
	}
	source, name, err := r.Open(ctx, path)
	if err != nil {
		return err
	}
	defer source.Close()
	file, err := os.CreateTemp("", "keyspread-*")
	if err != nil {
		return err
	}
	c := &inputCopy{file: file, name: name, fields: fields}
	if r.copies == nil {
		r.copies = map[string]*inputCopy{}
	}
	r.copies[path] = c
	if records, ok := source.(formats.Records); ok {
		return c.copyTopic(r, records)
	}
	_, err = io.Copy(file, source)
	return err
}

// RemoveCopies deletes the temporary files of Copy.
func (r *Reader) RemoveCopies() {
	for _, c := range r.copies {
		c.file.Close()
		os.Remove(c.file.Name())
	}
}

// copyTopic scans a topic whose selected key is the first field.
func (c *inputCopy) copyTopic(r *Reader, records formats.Records) error {
	keys, values, err := r.schemas()
	if err != nil {
		return err
	}
	r.Scan.Fields = nil
	for _, f := range c.fields {
		selector, err := r.selectField(f.Flag, f.Name, keys, values)
		if err != nil {
			return err
		}
		r.Scan.Fields = append(r.Scan.Fields, selector)
		f.Today = true
	}
	copied := copiedRecord{Values: make([][]byte, len(c.fields))}
	r.Scan.Visit = func(key []byte, tombstone bool, values [][]byte) {
		for i, value := range values {
			if !tombstone && !bytes.Equal(value, key) { // A tombstone has no fields.
				c.fields[i].Today = false
			}
			copied.Values[i] = nil
			if value != nil {
				copied.Values[i] = append([]byte{0}, value...)
			}
		}
	}
	w := bufio.NewWriter(c.file)
	encoder := gob.NewEncoder(w)
	c.scan, err = records(func(record *formats.Record) error {
		copied.Record = *record
		copied.Key = nil
		return encoder.Encode(&copied)
	})
	return cmp.Or(err, w.Flush())
}

// reopen returns the copy. The key must be one of the fields of a topic.
func (c *inputCopy) reopen(key string) (io.ReadCloser, error) {
	if c.scan == nil {
		return formats.Open(c.file.Name(), nil)
	}
	i := slices.IndexFunc(c.fields, func(f *Field) bool { return f.Name == key })
	described := *c.scan
	if i > 0 { // The scan describes the first field.
		described.KeyField = key
		described.Findings = slices.DeleteFunc(slices.Clone(described.Findings), func(f finding.Finding) bool {
			return f.Code == scan.MissingField && f.Subject == "key"
		})
	}
	_, err := c.file.Seek(0, io.SeekStart)
	return formats.Records(func(add func(*formats.Record) error) (*profile.Scan, error) {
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
