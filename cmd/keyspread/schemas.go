package main

import (
	"cmp"
	"fmt"
	"sync"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
	"github.com/keyspread/keyspread/partition"
)

// schemaFlags declares the flags that supply Avro and Protobuf schemas, and sets r.schemas.
// A file takes precedence over the registry.
func (r *runner) schemaFlags() {
	var url string
	var keys, values *serde.Schemas
	bind(r, &url, nonEmpty, "schema-registry URL", "Schema Registry; see keyspread guide inputs")
	bind(r, &keys, serde.Open, "key-schema FILE", "schema of the keys, as .avsc or .proto")
	bind(r, &values, serde.Open, "value-schema FILE", "schema of the values, as .avsc or .proto")
	registry := sync.OnceValues(func() (*serde.Schemas, error) { return r.registry(url) })
	r.schemas = func() (_, _ *serde.Schemas, _ error) {
		remote, err := registry()
		return cmp.Or(keys, remote), cmp.Or(values, remote), err
	}
	r.input.Resolve = r.resolveEncoding
	r.input.KeySchema = func(key []byte) (partition.KeyEncoding, error) {
		schemas, _, err := r.schemas()
		if err != nil || schemas == nil {
			return partition.Hex, err
		}
		return schemas.Encoding(key)
	}
}

// registry returns nil unless url or the client properties name a Schema Registry.
func (r *runner) registry(url string) (*serde.Schemas, error) {
	var overrides []string
	if url != "" {
		overrides = []string{"schema.registry.url=" + url}
	}
	config, err := r.kafkaConfig(overrides...)
	if err != nil {
		return nil, err
	}
	options, err := config.Registry()
	if err != nil || options == nil {
		return nil, err
	}
	return serde.Registry(r.ctx, options...)
}

// resolveEncoding adds the schema to a key encoding that needs one.
func (r *runner) resolveEncoding(e partition.KeyEncoding) (partition.KeyEncoding, error) {
	schema, needed := e.Schema()
	if !needed {
		return e, nil
	}
	keys, _, err := r.schemas()
	if keys == nil && err == nil {
		err = fmt.Errorf("key encoding %v needs its schema; add --key-schema FILE or --schema-registry URL", e)
		if schema.Format == "avro" {
			err = fmt.Errorf("%w, or use avro-string:%d if the key is a plain string", err, schema.ID)
		}
	}
	if err != nil {
		return e, err
	}
	return keys.Resolve(e)
}

func (r *runner) parseEncoding(name string) (partition.KeyEncoding, error) {
	e, err := partition.ParseKeyEncoding(name)
	if err != nil {
		return e, err
	}
	return r.resolveEncoding(e)
}
