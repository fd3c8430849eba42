package serde

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
)

// A ValueSchema is a consumer's schema in a local file.
type ValueSchema struct {
	Validate Validator

	flags  remedy.Flags
	format format // nil for JSON Schema
	// body checks a value, and returns it without the prefix of the wire format.
	body func(value []byte) ([]byte, error)
}

// OpenValueSchema reads a Protobuf schema from a file named *.proto, an Avro schema from *.avsc, and a JSON Schema from
// any other file. A Protobuf file with several messages needs the name of one, as in shop.proto:shop.Payment.
//
// Values can be plain, or JSON or Protobuf in the wire format. Avro in the wire format cannot be checked, because only
// the registry has the writer's schema. Protobuf must have no field or enum value that the schema lacks. The flags
// are those of the command, for the remedies in errors about values.
func OpenValueSchema(spec string, flags remedy.Flags) (*ValueSchema, error) {
	path, message, named := strings.Cut(spec, ".proto:")
	if named {
		path += ".proto"
	}
	if extension := filepath.Ext(path); extension != ".proto" && extension != ".avsc" {
		validate, err := jsonSchemaValidator(path)
		return &ValueSchema{Validate: validate}, err
	}
	schemas, err := Open(path)
	if err != nil {
		return nil, err
	}
	found, _ := schemas.schema(0) // A file has the same schema for every ID.
	s := &ValueSchema{flags: flags}
	if found.avro != nil {
		s.format = found.avro
		s.body = func(value []byte) ([]byte, error) { return found.avro.plainBody(value, flags) }
	} else if err := s.useMessage(found.proto, path, message); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	finding := fmt.Sprintf("valid against %q", filepath.Base(spec))
	s.Validate = func(value []byte) (string, error) {
		if value == nil {
			return tombstone, nil
		}
		if _, err := s.body(value); err != nil {
			return "", err
		}
		return finding, nil
	}
	return s, nil
}

// Decoding lets a field read the values of the schema. A nil s returns field.
func (s *ValueSchema) Decoding(field Field) Field {
	if s == nil || s.format == nil {
		return field
	}
	return func(r *kgo.Record) ([]byte, error) {
		// A wrong schema must not give a wrong field, so only a valid value is decoded.
		body, invalid := s.body(r.Value)
		decoded := *r
		if invalid == nil {
			if document, err := s.format.toJSON(body); err == nil {
				decoded.Value = document
			}
		}
		text, err := field(&decoded) // The field may be a header, which needs no schema.
		if err != nil && invalid != nil {
			return nil, invalid
		}
		return text, err
	}
}

// plainBody relies on the length, because Avro has no tags. A plain value can begin with a zero byte too.
func (f avroFormat) plainBody(value []byte, flags remedy.Flags) ([]byte, error) {
	if _, err := f.decode(value); err == nil {
		return value, nil
	}
	if schemaID(value) != 0 {
		return nil, flags.Fix(errors.New("the value is not plain Avro of the schema"),
			remedy.Remedy{Text: "if it is in the wire format, use --subject", Flag: "subject"})
	}
	return nil, fmt.Errorf("%w: not Avro of the schema", ErrIncompatible)
}

func (s *ValueSchema) useMessage(file *protoFile, path, name string) error {
	if all := file.Messages(); name == "" && all.Len() > 1 {
		return fmt.Errorf("the file has %d messages; name one, as in %s:%s", all.Len(), path, all.Get(0).FullName())
	}
	index, err := messageIndex(file, name)
	if err != nil {
		return err
	}
	message, err := messageAt(file, index)
	if err != nil {
		return err
	}
	s.format = protoFormat{message, file.types}
	s.body = func(value []byte) ([]byte, error) {
		// No plain message begins with a zero byte, because field numbers start at 1.
		if _, rest, err := header.DecodeID(value); err == nil {
			written, body, err := header.DecodeIndex(rest, len(rest))
			if err != nil || !slices.Equal(written, index) {
				return nil, s.flags.Fix(fmt.Errorf("the value names another message than %s", message.Name()),
					remedy.Remedy{Text: "name that"}, remedy.Remedy{Text: "use --subject", Flag: "subject", Or: true})
			}
			value = body
		}
		return value, checkProto(message, file.types, value)
	}
	return nil
}

// checkProto is stricter than a consumer. Protobuf skips a field with an unknown number or another wire type, so almost
// any message parses with almost any schema. Only schemas with the same numbers and wire types cannot be told apart.
func checkProto(message protoreflect.MessageDescriptor, types protoTypes, payload []byte) error {
	fail := func(problem string) error {
		return fmt.Errorf("%w: not a %s, because %s", ErrIncompatible, message.FullName(), problem)
	}
	m := dynamicpb.NewMessage(message)
	switch {
	case len(payload) == 0:
		return fail("it is empty")
	case proto.Unmarshal(payload, m) != nil:
		return fail("it is malformed or lacks a required field")
	}
	var field protoreflect.FieldDescriptor // The elements of a list or a map follow their field.
	return protorange.Options{Resolver: types}.Range(m, func(path protopath.Values) error {
		last := path.Index(-1)
		if last.Step.Kind() == protopath.UnknownAccessStep {
			return fail("it has a field of another number or type")
		}
		if d := last.Step.FieldDescriptor(); d != nil && d.IsMap() {
			field = d.MapValue()
		} else if d != nil {
			field = d
		}
		number, isEnum := last.Value.Interface().(protoreflect.EnumNumber)
		if isEnum && field.Enum().Values().ByNumber(number) == nil {
			return fail(fmt.Sprintf("%s has an undeclared value", field.FullName()))
		}
		return nil
	}, nil)
}
