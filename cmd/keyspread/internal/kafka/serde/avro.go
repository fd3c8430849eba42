package serde

import (
	"encoding/binary"
	"fmt"

	"github.com/twmb/avro"
)

// compileAvro compiles the last text. Each text can refer to the types of earlier ones.
func compileAvro(texts ...string) (s schema, err error) {
	l := lenientAvro{shapes: map[string]string{}, byMeaning: map[string]*avroDefault{}}
	for _, text := range texts {
		if err := l.add(text); err != nil {
			return s, err
		}
	}
	parsed, err := l.parse()
	if err != nil {
		return s, err
	}
	s.avro = &avroFormat{Schema: parsed, lostDefault: l.lostDefault, lostAlias: l.lostAlias}
	if fields := s.avro.Root().Fields; len(fields) == 1 {
		s.field = fields[0].Name
	}
	s.avro.bytes = s.avro.Root().Type == "bytes"
	return s, nil
}

type avroFormat struct {
	*avro.Schema
	bytes bool // Confluent's serialisers write the schema "bytes" without its length.

	lostDefault, lostAlias bool // see [lenientAvro]
}

func (f avroFormat) decode(payload []byte) (value any, err error) {
	if f.bytes {
		payload = append(binary.AppendVarint(nil, int64(len(payload))), payload...)
	}
	rest, err := f.Decode(payload, &value)
	if err != nil {
		return nil, err
	}
	if len(rest) > 0 {
		return nil, fmt.Errorf("the value ends after %d of %d bytes", len(payload)-len(rest), len(payload))
	}
	return value, nil
}

func (f avroFormat) toJSON(payload []byte) ([]byte, error) {
	value, err := f.decode(payload)
	if err != nil {
		return nil, err
	}
	return f.EncodeJSON(value)
}

func (f avroFormat) appendPayload(dst, document []byte) ([]byte, error) {
	var value any
	if err := f.DecodeJSON(document, &value, avro.RejectUnknownKeys(), avro.TaggedUnions()); err != nil {
		return nil, err
	}
	payload, err := f.Encode(value)
	if _, n := binary.Varint(payload); f.bytes {
		payload = payload[n:]
	}
	return append(dst, payload...), err
}
