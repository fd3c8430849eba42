package serde

import (
	"errors"
	"sync"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protopath"
	"google.golang.org/protobuf/reflect/protorange"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/descriptorpb"
	"google.golang.org/protobuf/types/dynamicpb"
)

// A google.protobuf.Any holds the name and the bytes of any message, which the schema need not import.
const (
	anyName              protoreflect.FullName    = "google.protobuf.Any"
	anyTypeURL, anyValue protoreflect.FieldNumber = 1, 2
)

// protoTypes finds the types that an Any can name: those of a schema and its imports, and the well-known ones.
type protoTypes struct{ *dynamicpb.Types }

func typesOf(root protoreflect.FileDescriptor) (protoTypes, error) {
	files := new(protoregistry.Files)
	for queue := []protoreflect.FileDescriptor{root}; len(queue) > 0; queue = queue[1:] {
		file := queue[0]
		if _, err := files.FindFileByPath(file.Path()); err == nil {
			continue
		}
		if err := files.RegisterFile(file); err != nil {
			return protoTypes{}, err
		}
		for i := range file.Imports().Len() {
			queue = append(queue, file.Imports().Get(i).FileDescriptor)
		}
	}
	return protoTypes{dynamicpb.NewTypes(files)}, nil
}

func (t protoTypes) FindMessageByURL(url string) (protoreflect.MessageType, error) {
	found, err := t.Types.FindMessageByURL(url)
	if err != nil {
		return protoregistry.GlobalTypes.FindMessageByURL(url)
	}
	return found, nil
}

// undecodedField has the bytes of an Any in JSON, if the type is not known.
const undecodedField = "undecoded_bytes"

var errUndecoded = errors.New("it is inside an Any whose type the schema does not import")

// marshalJSON is like protojson, but an Any of an unknown type is no error. It can change m.
func (t protoTypes) marshalJSON(options protojson.MarshalOptions, m proto.Message) ([]byte, error) {
	options.Resolver = t
	if document, err := options.Marshal(m); err == nil {
		return document, nil
	}
	err := protorange.Options{Resolver: t}.Range(m.ProtoReflect(), func(path protopath.Values) error {
		held, ok := path.Index(-1).Value.Interface().(protoreflect.Message)
		if !ok || held.Descriptor().FullName() != anyName {
			return nil
		}
		url, value := held.Descriptor().Fields().ByNumber(anyTypeURL), held.Descriptor().Fields().ByNumber(anyValue)
		if _, err := t.FindMessageByURL(held.Get(url).String()); err != nil && held.Has(url) {
			wrapped := protowire.AppendBytes(protowire.AppendTag(nil, 1, protowire.BytesType), held.Get(value).Bytes())
			held.Set(value, protoreflect.ValueOfBytes(wrapped))
		}
		return nil
	}, nil)
	if err != nil {
		return nil, err
	}
	options.Resolver = orUndecoded{t}
	return options.Marshal(m)
}

// orUndecoded has a message with only [undecodedField] in place of each unknown type.
type orUndecoded struct{ protoTypes }

func (t orUndecoded) FindMessageByURL(url string) (protoreflect.MessageType, error) {
	if found, err := t.protoTypes.FindMessageByURL(url); err == nil {
		return found, nil
	}
	file, err := undecodedFile()
	if err != nil {
		return nil, err
	}
	return dynamicpb.NewMessageType(file.Messages().Get(0)), nil
}

var undecodedFile = sync.OnceValues(func() (protoreflect.FileDescriptor, error) {
	field := &descriptorpb.FieldDescriptorProto{
		Name: new(undecodedField), Number: new(int32(1)), Type: descriptorpb.FieldDescriptorProto_TYPE_BYTES.Enum(),
	}
	message := &descriptorpb.DescriptorProto{Name: new("Undecoded"), Field: []*descriptorpb.FieldDescriptorProto{field}}
	return protodesc.NewFile(&descriptorpb.FileDescriptorProto{
		Name: new("undecoded.proto"), MessageType: []*descriptorpb.DescriptorProto{message},
	}, nil)
})
