package serde

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"

	"github.com/keyspread/keyspread/partition"
)

var header sr.ConfluentHeader

// schemaID returns the schema ID of data in the wire format, and otherwise 0, which no schema has.
func schemaID(data []byte) int {
	id, _, _ := header.DecodeID(data)
	return id
}

// A format converts between a payload and JSON.
type format interface {
	toJSON(payload []byte) ([]byte, error)
	appendPayload(dst, document []byte) ([]byte, error)
}

// A codec implements [partition.KeyCodec].
type codec struct {
	name   partition.KeySchema
	prefix string // the bytes before the payload
	format format // nil for JSON Schema
	field  string // the name of the field, if the key is a record that has only one
}

func (s schema) codec(id int, index []int) (codec, error) {
	prefix, _ := header.AppendEncode(nil, id, index)
	c := codec{name: partition.KeySchema{ID: id}, prefix: string(prefix), field: s.field}
	switch {
	case s.avro != nil:
		c.name.Format, c.format = "avro", s.avro
	case s.proto != nil:
		message, err := messageAt(s.proto, index)
		if err != nil {
			return c, err
		}
		c.name.Format, c.format = "protobuf", protoFormat{message, s.proto.types}
		if !slices.Equal(index, []int{0}) {
			c.name.Message = string(message.FullName())
		}
		if fields := message.Fields(); fields.Len() == 1 {
			c.field = string(fields.Get(0).Name())
		}
	}
	return c, nil
}

func (c codec) AppendKey(dst []byte, text string) ([]byte, error) {
	if strings.HasPrefix(text, c.prefix) {
		return append(dst, text...), nil
	}
	if id := schemaID([]byte(text)); id != 0 {
		return nil, fmt.Errorf("already serialised with schema %d: use --key-encoding raw", id)
	}
	quoted, err := jsontext.AppendQuote(nil, text)
	if err != nil {
		return nil, errors.New("not valid UTF-8: use --key-encoding hex for binary keys")
	}
	// A bare value is a string if the schema allows one.
	documents := [][]byte{quoted, []byte(text)}
	if strings.HasPrefix(text, "{") && c.field != "" {
		documents = documents[1:]
	} else if c.field != "" {
		for i, value := range documents {
			documents[i] = fmt.Appendf(nil, "{%q:%s}", c.field, value)
		}
	}
	for _, document := range documents {
		var key []byte
		if key, err = c.format.appendPayload(append(dst, c.prefix...), document); err == nil {
			return key, nil
		}
	}
	// The cause is quoted because it can contain the key. Package protojson varies its spaces on purpose.
	cause := strings.Join(strings.Fields(err.Error()), " ")
	return nil, fmt.Errorf("does not fit schema %d (%q): write the key as JSON of that schema", c.name.ID, cause)
}

func (c codec) Text(key []byte) string {
	payload, ok := bytes.CutPrefix(key, []byte(c.prefix))
	document, err := c.format.toJSON(payload)
	if !ok || err != nil || (*jsontext.Value)(&document).Compact() != nil {
		return string(key)
	}
	texts := [][]byte{document}
	if c.field != "" || document[0] == '"' {
		bare, _ := FieldText(document, strings.Fields(c.field))
		texts = [][]byte{bare, document}
	}
	for _, text := range texts {
		if again, _ := c.AppendKey(nil, string(text)); bytes.Equal(again, key) {
			return string(text)
		}
	}
	return string(key)
}
