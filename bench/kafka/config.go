package kafka

import (
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/sr"
)

// A Config holds client properties.
type Config struct{ values map[string]string }

// LoadConfig reads overrides of the form key=value.
func LoadConfig(file string, overrides, environ []string) (*Config, error) {
	if file != "" {
		return nil, errors.New("properties files are not supported: use -X key=value")
	}
	c := &Config{values: map[string]string{}}
	for _, override := range overrides {
		name, value, _ := strings.Cut(override, "=")
		c.values[name] = value
	}
	return c, nil
}

// Get returns the value of a property, or "" if it is not set.
func (c *Config) Get(name string) string { return c.values[name] }

// Registry returns the options of a Schema Registry client, or nil without schema.registry.url.
func (c *Config) Registry() ([]sr.ClientOpt, error) {
	if c.Get("schema.registry.url") == "" {
		return nil, nil
	}
	return []sr.ClientOpt{sr.URLs(c.Get("schema.registry.url"))}, nil
}
