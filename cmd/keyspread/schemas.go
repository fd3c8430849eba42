package main

import (
	"cmp"
	"fmt"

	"github.com/keyspread/keyspread/bench/kafka"
	"github.com/keyspread/keyspread/bench/kafka/serde"
	"github.com/keyspread/keyspread/partition"
)

// schemaFlags declares the flags that supply Avro and Protobuf schemas, and sets r.schemas.
// A file takes precedence over the registry.
func (r *runner) schemaFlags() {
	var url string
	var keys, values, registry *serde.Schemas
	bind(r, &url, nonEmpty, "schema-registry URL", "Schema Registry for Avro and Protobuf; see keyspread guide key-formats")
	bind(r, &keys, serde.Open, "key-schema FILE", "schema of the keys, as .avsc or .proto")
	bind(r, &values, serde.Open, "value-schema FILE", "schema of the values, as .avsc or .proto")
	r.schemas = func() (_, _ *serde.Schemas, err error) {
		if registry == nil && url != "" {
			config, err := kafka.LoadConfig("", []string{"schema.registry.url=" + url}, nil)
			if err != nil {
				return nil, nil, err
			}
			options, err := config.Registry()
			if err == nil {
				registry, err = serde.Registry(r.ctx, options...)
			}
			if err != nil {
				return nil, nil, err
			}
		}
		return cmp.Or(keys, registry), cmp.Or(values, registry), err
	}
	r.input.Resolve = r.resolveEncoding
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
