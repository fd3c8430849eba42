// Package kafka connects to a cluster with the properties of the Java client or librdkafka.
package kafka

import (
	"cmp"
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
)

// A Client is connected to a cluster. It never creates topics.
type Client struct {
	*kgo.Client
	Timeout time.Duration // the limit for one operation, including retries
}

// Connect returns a client once a broker answers. An empty bootstrap selects bootstrap.servers.
func Connect(ctx context.Context, c *Config, bootstrap string, timeout time.Duration,
	opts ...kgo.Opt) (*Client, error) {
	seeds := strings.Split(cmp.Or(bootstrap, c.Get("bootstrap.servers")), ",")
	client, err := kgo.NewClient(append(opts, kgo.SeedBrokers(seeds...))...)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	if err := client.Ping(ctx); err != nil {
		client.Close()
		return nil, err
	}
	return &Client{client, timeout}, nil
}

// Topic returns the current metadata of one topic.
func (c *Client) Topic(ctx context.Context, name string) (kadm.Metadata, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	m, err := kadm.NewClient(c.Client).Metadata(kadm.WithAuthorizedOps(ctx), name)
	return m, c.Explain(cmp.Or(err, m.Topics[name].Err), name)
}

// Explain adds the topic to the error of a request.
func (c *Client) Explain(err error, topic string) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("topic %q: %w", topic, err)
}
