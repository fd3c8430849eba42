package redrivecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
)

// DeadLetters says how to load a dead-letter topic.
type DeadLetters struct {
	Journal string // its file; "" means that there are no decisions
	Load    LoadOptions
	Tail    journal.Tail // set for a journal that was only read
}

// With loads a dead-letter topic and its journal for the duration of use. With write, it locks the journal.
func (o *DeadLetters) With(
	ctx context.Context, r *input.Reader, address, name string, write bool, use func(*Topic) error,
) error {
	return withCluster(ctx, r, address, func(c *kafka.Client) error {
		if _, err := c.Topic(ctx, name); err != nil { // A misspelled topic must not leave a journal behind.
			return err
		}
		queue, err := o.openJournal(ctx, r, write)
		if err != nil {
			return err
		}
		defer queue.Close()
		bar := r.Console.Progress("reading "+name, ui.ShareSteps)
		o.Load.Progress = bar.Reach
		topic, err := Load(ctx, c, name, queue, o.Load)
		bar.Close()
		if err != nil {
			return err
		}
		return use(topic)
	})
}

func (o *DeadLetters) openJournal(ctx context.Context, r *input.Reader, write bool) (*journal.Queue, error) {
	if o.Journal == "" {
		return journal.New(journal.IdempotencyFirst)
	}
	if write && IsMissing(o.Journal) {
		path, _ := filepath.Abs(o.Journal)
		r.Console.Notef("creating the journal %q; if this topic has a journal elsewhere, its decisions do not apply", path)
	}
	defer r.Console.Progress("reading the journal", 0).Close()
	if write {
		return journal.Open(o.Journal, journal.IdempotencyFirst)
	}
	return input.ReadFile(ctx, r, o.Journal, o.readJournal)
}

// withCluster is like [input.Reader.WithCluster], but its demo has the dead-letter topic instead of the traffic.
func withCluster(ctx context.Context, r *input.Reader, address string, use func(*kafka.Client) error) error {
	if address != input.DemoAddress {
		return r.WithCluster(ctx, address, use)
	}
	demo, err := StartDemo(ctx)
	if err != nil {
		return err
	}
	defer demo.Close()
	client, err := kafka.Connect(ctx, new(kafka.Config), demo.ListenAddrs()[0], r.Connection.Timeout)
	if err != nil {
		return err
	}
	defer client.Close()
	return use(client)
}

func (o *DeadLetters) readJournal(file io.Reader, name string) (queue *journal.Queue, err error) {
	queue, o.Tail, err = journal.Read(file, name)
	if err == nil && queue == nil {
		err = fmt.Errorf("%s: the journal is empty", name)
	}
	return queue, err
}

// IsMissing reports whether a path is given, and does not exist.
func IsMissing(path string) bool {
	_, err := os.Stat(path)
	return path != "" && errors.Is(err, fs.ErrNotExist)
}
