package redis

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"
)

// DefaultTimeout is the default connection and response timeout of [Dial].
const DefaultTimeout = time.Second

// Dial connects to a URL such as redis://localhost:6379/0. It disables client-side caching, which
// could return expired records. The caller must close the client.
//
// An invalid URL, or a refusal such as that of a wrong password, is an error. A server that is down is not, so a
// consumer can start during an outage. Dial then keeps trying in the background, and every call of a [Store] fails until
// the server has accepted the client. Other commands on such a client go only to the URL's first address.
//
// The URL parameters dial_timeout and write_timeout override [DefaultTimeout] for connections and
// responses. Use [dedup.WithTimeout] to limit the total duration of a call.
func Dial(url string) (rueidis.Client, error) {
	option, err := rueidis.ParseURL(url)
	if err != nil { // The error can quote the password.
		return nil, errors.New("redis url: invalid: write it like redis://USER:PASSWORD@HOST:6379/0, with %-encoded symbols")
	}
	option.DisableCache = true
	option.Dialer.Timeout = cmp.Or(option.Dialer.Timeout, DefaultTimeout)
	option.ConnWriteTimeout = cmp.Or(option.ConnWriteTimeout, DefaultTimeout)
	client, err := rueidis.NewClient(option)
	if isDown(err) {
		return dialLater(option, err), nil
	}
	if err != nil {
		return nil, fmt.Errorf("redis: connect: %w", err)
	}
	return client, nil
}

// isDown tells a server that may come back from one that has refused the client.
func isDown(err error) bool {
	if reply, is := rueidis.IsRedisErr(err); is {
		return reply.IsLoading()
	}
	_, network := errors.AsType[net.Error](err)
	return network || errors.Is(err, io.EOF)
}

// redialInterval is the longest time for which a server that is back stays unused. A shorter one only adds attempts.
const redialInterval = time.Second / 2

// A lateClient is the client of a server that was down at first. Without a connection, rueidis can only make a client
// for a single server. The address may be that of a cluster, so a [Store] waits for a client from the usual handshake.
type lateClient struct {
	rueidis.Client // for the caller's own commands

	last atomic.Pointer[attempt]
	stop context.CancelFunc
}

// An attempt to connect has a client or an error.
type attempt struct {
	client rueidis.Client
	err    error
}

func dialLater(option rueidis.ClientOption, cause error) *lateClient {
	single := option
	single.ForceSingleClient = true
	single.Sentinel = rueidis.SentinelOption{}
	ctx, stop := context.WithCancel(context.Background())
	c := &lateClient{stop: stop}
	c.Client, _ = rueidis.NewClient(single) // With ForceSingleClient, the client is usable despite the error.
	c.last.Store(&attempt{err: cause})
	go c.redial(ctx, option)
	return c
}

func (c *lateClient) redial(ctx context.Context, option rueidis.ClientOption) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(redialInterval):
		}
		client, err := rueidis.NewClient(option)
		c.last.Store(&attempt{client, err})
		if err == nil {
			context.AfterFunc(ctx, client.Close)
			return
		}
	}
}

func (c *lateClient) Close() {
	c.stop()
	c.Client.Close()
}

// connected returns the client to use, or the reason why [Dial] has not connected yet.
func connected(client rueidis.Client) (rueidis.Client, error) {
	late, is := client.(*lateClient)
	if !is {
		return client, nil
	}
	last := late.last.Load()
	return last.client, last.err
}
