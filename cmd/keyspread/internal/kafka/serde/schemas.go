// Package serde reads and writes Avro and Protobuf in the Confluent wire format, selects fields of records, and
// checks payloads against a consumer's schema.
//
// The wire format is a zero byte, a 4-byte schema ID, the message indexes for Protobuf, and the payload. See
// https://docs.confluent.io/platform/current/schema-registry/fundamentals/serdes-develop/.
package serde

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/bufbuild/protocompile"
	"github.com/twmb/franz-go/pkg/sr"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/textfile"
	"github.com/keyspread/keyspread/partition"
)

// Schemas finds schemas by ID. It is safe for concurrent use. A nil *Schemas knows no schema.
type Schemas struct {
	fetch  func(id int) (schema, error)
	client *sr.Client // nil for a file, for which fetch returns the same schema for every ID

	byID sync.Map // from an ID to a func() (schema, error) that fetches only once
}

// A schema has one field set, or none for JSON Schema.
type schema struct {
	avro  *avroFormat
	field string // the name of the field, if avro is a record that has only one
	proto *protoFile
}

func openText(path string) (io.ReadCloser, error) {
	text, err := textfile.ReadFile(path)
	return io.NopCloser(bytes.NewReader(text)), err
}

// Open reads a Protobuf schema from a file named *.proto, or an Avro schema from any other file. The schema
// stands for every ID. Protobuf imports are relative to the file's directory or to the working directory.
func Open(path string) (*Schemas, error) {
	text, err := textfile.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var only schema
	if filepath.Ext(path) == ".proto" {
		files := &protocompile.SourceResolver{ImportPaths: []string{filepath.Dir(path), "."}, Accessor: openText}
		only, err = compileProto(filepath.Base(path), files)
	} else {
		only, err = compileAvro(string(text))
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w; give a complete .avsc or .proto file", path, err)
	}
	return &Schemas{fetch: func(int) (schema, error) { return only, nil }}, nil
}

var errUnknownID = errors.New("the Schema Registry has no such schema; use the registry of the topic's producers")

// Registry returns the schemas of a Schema Registry. Each is fetched once, when it is first needed, with a
// timeout of 10 seconds. A failure is not retried. Cancelling ctx fails all later fetches.
func Registry(ctx context.Context, options ...sr.ClientOpt) (*Schemas, error) {
	client, err := sr.NewClient(options...)
	if err != nil {
		return nil, err
	}
	return &Schemas{client: client, fetch: func(id int) (schema, error) {
		ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
		defer cancel()
		root, err := client.SchemaByID(ctx, id)
		if err != nil {
			return schema{}, registryError(err)
		}
		return compile(ctx, client, root)
	}}, nil
}

func registryError(err error) error {
	response, ok := errors.AsType[*sr.ResponseError](err)
	switch {
	case !ok:
		return fmt.Errorf("cannot read from the Schema Registry: %w; check --schema-registry", err)
	case response.StatusCode == http.StatusNotFound:
		return errUnknownID
	case response.StatusCode == http.StatusUnauthorized, response.StatusCode == http.StatusForbidden:
		return errors.New("the Schema Registry denied access; set basic.auth.user.info in --command-config")
	}
	return fmt.Errorf("the Schema Registry returned HTTP status %d; check --schema-registry", response.StatusCode)
}

// compile fetches the references of a registered schema, and compiles it.
func compile(ctx context.Context, client *sr.Client, root sr.Schema) (schema, error) {
	if root.Type == sr.TypeJSON {
		return schema{}, nil
	}
	ordered, byName, err := withReferences(ctx, client, root)
	if err != nil {
		return schema{}, err
	}
	if root.Type == sr.TypeAvro {
		return compileAvro(ordered...)
	}
	return compileProto(rootName, &protocompile.SourceResolver{Accessor: protocompile.SourceAccessorFromMap(byName)})
}

const rootName = "registered schema"

// withReferences returns the texts of root and of all that it refers to, with references first and by name.
func withReferences(ctx context.Context, client *sr.Client, root sr.Schema) ([]string, map[string]string, error) {
	// A referenced version can be soft-deleted while its records are still in the topic.
	ctx = sr.WithParams(ctx, sr.ShowDeleted)
	var ordered []string
	byName := map[string]string{}
	var visit func(string, sr.Schema) error
	visit = func(name string, s sr.Schema) error {
		byName[name] = s.Schema
		for _, r := range s.References {
			if _, seen := byName[r.Name]; seen {
				continue
			}
			referenced, err := client.SchemaByVersion(ctx, r.Subject, r.Version)
			if err != nil {
				return fmt.Errorf("reference %q: %v", r.Subject, registryError(err))
			}
			if err := visit(r.Name, referenced.Schema); err != nil {
				return err
			}
		}
		ordered = append(ordered, s.Schema)
		return nil
	}
	err := visit(rootName, root)
	return ordered, byName, err
}

func (s *Schemas) schema(id int) (schema, error) {
	get, known := s.byID.Load(id)
	if !known {
		get, _ = s.byID.LoadOrStore(id, sync.OnceValues(func() (schema, error) { return s.fetch(id) }))
	}
	return get.(func() (schema, error))()
}

// Resolve adds the codec to an encoding such as avro:7. It returns e unchanged if e needs no schema or s is
// nil. It fails if the schema cannot be fetched, has another format, or lacks the Protobuf message.
func (s *Schemas) Resolve(e partition.KeyEncoding) (partition.KeyEncoding, error) {
	name, ok := e.Schema()
	if !ok || s == nil {
		return e, nil
	}
	found, err := s.schema(name.ID)
	var index []int
	if err == nil && found.proto != nil {
		index, err = messageIndex(found.proto, name.Message)
	}
	var c codec
	if err == nil {
		c, err = found.codec(name.ID, index)
	}
	switch {
	case err != nil:
		return e, fmt.Errorf("key encoding %v: %w", e, err)
	case c.format == nil:
		return e, fmt.Errorf("key encoding %v: this is a JSON Schema; give the key's bytes, with encoding hex", e)
	case c.name.Format != name.Format:
		return e, fmt.Errorf("key encoding %v: the schema has another format; use %v", e, c.name.WithCodec(c))
	case found.avro != nil && strings.Contains(string(found.avro.Canonical()), `"type":"map"`):
		return e, fmt.Errorf("key encoding %v: a map has no fixed order; give the key's bytes, with encoding hex", e)
	}
	return c.name.WithCodec(c), nil
}

// Encoding returns the encoding of a serialised key. It returns [partition.Raw] if s is nil or the key is not
// Avro or Protobuf in the wire format. It fails if the schema cannot be fetched or does not fit the key.
// Keys of the same schema have encodings that are equal under ==.
//
// The text of a key is JSON, or the bare value for a primitive type or a record of one field. A key that its
// text would not reproduce is its own text. AppendKey rejects serialised keys of other schemas.
func (s *Schemas) Encoding(key []byte) (partition.KeyEncoding, error) {
	if s == nil || schemaID(key) == 0 {
		return partition.Raw, nil
	}
	c, _, err := s.decode(key)
	if (len(key) == 8 || len(key) == 16) && s.client != nil &&
		(errors.Is(err, errUnknownID) || errors.Is(err, errMismatch)) {
		return partition.Raw, nil // A long or a binary UUID can also start with a zero byte.
	}
	if err != nil || c.format == nil {
		return partition.Raw, err
	}
	return c.name.WithCodec(c), nil
}

var errMismatch = errors.New("the data does not fit the schema; use the schema that it was written with")

// decode converts data in the wire format to JSON.
func (s *Schemas) decode(data []byte) (c codec, document []byte, err error) {
	id, payload, _ := header.DecodeID(data)
	found, err := s.schema(id)
	if err != nil {
		return c, nil, fmt.Errorf("schema %d: %w", id, err)
	}
	var index []int
	if found.proto != nil {
		index, payload, err = header.DecodeIndex(payload, len(data))
	}
	if err == nil {
		c, err = found.codec(id, index)
	}
	if err == nil && c.format != nil {
		payload, err = c.format.toJSON(payload)
	}
	if err != nil {
		return c, nil, fmt.Errorf("schema %d: %q: %w", id, err, errMismatch) // The cause can contain data.
	}
	return c, payload, nil
}
