package serde

import (
	"encoding/binary"
	"fmt"

	"github.com/twmb/avro"
)

// compileAvro compiles the last text. Each text can refer to the types of earlier ones.
func compileAvro(texts ...string) (s schema, err error) {
	var cache avro.SchemaCache
	s.avro = new(avroFormat)
	for _, text := range texts {
		if s.avro.Schema, err = cache.Parse(text); err != nil {
			return s, err
		}
	}
	if fields := s.avro.Root().Fields; len(fields) == 1 {
		s.field = fields[0].Name
	}
	s.avro.bytes = s.avro.Root().Type == "bytes"
	return s, nil
}

type avroFormat struct {
	*avro.Schema
	bytes bool // Confluent's serialisers write the schema "bytes" without its length.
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
