package serde

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/bufbuild/protocompile"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"
)

// A protoFile is a compiled schema.
type protoFile struct {
	protoreflect.FileDescriptor
	types protoTypes
}

func compileProto(name string, files *protocompile.SourceResolver) (schema, error) {
	compiler := protocompile.Compiler{Resolver: asRegistry(files)}
	compiled, err := compiler.Compile(context.Background(), name)
	if err != nil {
		return schema{}, err
	}
	types, err := typesOf(compiled[0])
	return schema{proto: &protoFile{compiled[0], types}}, err
}

// messageIndex returns the message indexes for a name, with or without its package.
func messageIndex(file protoreflect.FileDescriptor, name string) (index []int, err error) {
	if name == "" {
		return []int{0}, nil
	}
	messages := file.Messages()
	for part := range strings.SplitSeq(strings.TrimPrefix(name, string(file.Package())+"."), ".") {
		message := messages.ByName(protoreflect.Name(part))
		if message == nil {
			return nil, fmt.Errorf("the schema has no message %q; name one that it declares", name)
		}
		index = append(index, message.Index())
		messages = message.Messages()
	}
	return index, nil
}

func messageAt(file protoreflect.FileDescriptor, index []int) (message protoreflect.MessageDescriptor, err error) {
	messages := file.Messages()
	for _, i := range index {
		if i < 0 || i >= messages.Len() {
			return nil, fmt.Errorf("the schema has no message at index %v", index)
		}
		message = messages.Get(i)
		messages = message.Messages()
	}
	return message, nil
}

type protoFormat struct {
	protoreflect.MessageDescriptor
	types protoTypes
}

func (f protoFormat) toJSON(payload []byte) ([]byte, error) {
	m := dynamicpb.NewMessage(f.MessageDescriptor)
	if err := proto.Unmarshal(payload, m); err != nil {
		return nil, err
	}
	return f.types.marshalJSON(protojson.MarshalOptions{UseProtoNames: true, EmitDefaultValues: true}, m)
}

func (f protoFormat) appendPayload(dst, document []byte) ([]byte, error) {
	m := dynamicpb.NewMessage(f.MessageDescriptor)
	if err := (protojson.UnmarshalOptions{Resolver: f.types}).Unmarshal(document, m); err != nil {
		return nil, err
	}
	payload, err := proto.MarshalOptions{Deterministic: true}.Marshal(m)
	return f.appendSorted(dst, payload, f), err
}

// appendSorted appends a valid message with its fields in numerical order, as Java and Python write it.
// Go writes the fields of a oneof last, which changes the hash.
func (f protoFormat) appendSorted(dst, payload []byte, message protoreflect.MessageDescriptor) []byte {
	fields := map[protowire.Number][]byte{}
	for len(payload) > 0 {
		number, _, size := protowire.ConsumeField(payload)
		field := payload[:size]
		if d := message.Fields().ByNumber(number); d != nil && d.Kind() == protoreflect.MessageKind {
			nested, _ := protowire.ConsumeBytes(field[protowire.SizeTag(number):])
			copy(nested, f.appendSorted(nil, nested, d.Message()))
		}
		fields[number] = append(fields[number], field...)
		payload = payload[size:]
	}
	if message.FullName() == anyName && fields[anyTypeURL] != nil && fields[anyValue] != nil {
		url, _ := protowire.ConsumeString(fields[anyTypeURL][protowire.SizeTag(anyTypeURL):])
		nested, _ := protowire.ConsumeBytes(fields[anyValue][protowire.SizeTag(anyValue):])
		if held, err := f.types.FindMessageByURL(url); err == nil {
			copy(nested, f.appendSorted(nil, nested, held.Descriptor()))
		}
	}
	for _, number := range slices.Sorted(maps.Keys(fields)) {
		dst = append(dst, fields[number]...)
	}
	return dst
}
