package serde

import (
	"fmt"

	"github.com/twmb/avro"
)

// compileAvro compiles the last text. Each text can refer to the types of earlier ones.
func compileAvro(texts ...string) (s schema, err error) {
	var cache avro.SchemaCache
	for _, text := range texts {
		if s.avro, err = cache.Parse(text); err != nil {
			return s, err
		}
	}
	if fields := s.avro.Root().Fields; len(fields) == 1 {
		s.field = fields[0].Name
	}
	return s, nil
}

type avroFormat struct{ *avro.Schema }

func (f avroFormat) toJSON(payload []byte) ([]byte, error) {
	var value any
	rest, err := f.Decode(payload, &value)
	if err != nil {
		return nil, err
	}
	if len(rest) > 0 {
		return nil, fmt.Errorf("the value ends after %d of %d bytes", len(payload)-len(rest), len(payload))
	}
	return f.EncodeJSON(value)
}

func (f avroFormat) appendPayload(dst, document []byte) ([]byte, error) {
	var value any
	if err := f.DecodeJSON(document, &value, avro.RejectUnknownKeys(), avro.TaggedUnions()); err != nil {
		return nil, err
	}
	return f.AppendEncode(dst, value)
}
