package redrivecmd

import (
	"cmp"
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
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

// DeadLetters is the part that all requests share. It names a dead-letter topic, its journal and some of its records.
type DeadLetters struct {
	Source  *input.Reader
	URL     string // such as kafka://localhost:9092/payments.dlt
	Journal string // its file; "" means that there are no decisions
	Output  string // the file that the command will write; may be empty

	Filter       Filter
	StatedFilter bool // the user has set a field of Filter other than IDs, even if to its zero value

	DefaultStore string // the URL of the consumer's store if a request has none; may be empty

	load LoadOptions
	tail journal.Tail // set for a journal that was only read
}

// selects reports whether the user has selected records, by their IDs or otherwise.
func (o *DeadLetters) selects() bool { return len(o.Filter.IDs) > 0 || o.StatedFilter }

// change is like with for a command that has a [Result]. Without write, the command is a dry run.
func (o *DeadLetters) change(ctx context.Context, write bool, use func(*Topic) (*Result, error)) (result *Result, err error) {
	err = o.with(ctx, write, func(t *Topic) error {
		result, err = use(t)
		return err
	})
	if err != nil {
		return nil, err
	}
	result.DryRun = !write
	return result, nil
}

// with loads the topic and its journal for the duration of use. With write, it locks the journal.
func (o *DeadLetters) with(ctx context.Context, write bool, use func(*Topic) error) error {
	address, name, err := input.ParseTopicURL(o.URL)
	if err != nil {
		return err
	}
	if err := o.protectJournal(); err != nil {
		return err
	}
	if !o.Filter.Until.IsZero() && !o.Filter.Since.Before(o.Filter.Until) {
		return exit.Usagef("--since must be earlier than --until, as in --since 2h --until 1h")
	}
	return withCluster(ctx, o.Source, address, func(c *kafka.Client) error {
		if _, err := c.Topic(ctx, name); err != nil { // A misspelled topic must not leave a journal behind.
			return err
		}
		queue, err := o.openJournal(ctx, write)
		if err != nil {
			return err
		}
		defer queue.Close()
		bar := o.Source.Console.Progress("reading "+name, ui.ShareSteps)
		o.load.Progress = bar.Reach
		topic, err := Load(ctx, c, name, queue, o.load)
		bar.Close()
		if err != nil {
			return err
		}
		topic.flags = o.Source.Options().Flags
		return use(topic)
	})
}

// protectJournal returns an error if the output would replace the journal, which may not exist yet.
func (o *DeadLetters) protectJournal() error {
	path, _ := filepath.Abs(o.Journal)
	if output, _ := filepath.Abs(o.Output); o.Journal != "" && path == output {
		return exit.Usagef("--output %s would overwrite the journal; choose another file", o.Output)
	}
	return o.Source.Protect(o.Journal)
}

func (o *DeadLetters) openJournal(ctx context.Context, write bool) (*journal.Queue, error) {
	if o.Journal == "" || !write && isMissing(o.Journal) {
		return journal.New(journal.IdempotencyFirst)
	}
	if write && isMissing(o.Journal) {
		path, _ := filepath.Abs(o.Journal)
		o.Source.Console.Notef("creating the journal %q; if this topic has a journal elsewhere, its decisions do not apply", path)
	}
	defer o.Source.Console.Progress("reading the journal", 0).Close()
	if write {
		return journal.Open(o.Journal, journal.IdempotencyFirst)
	}
	return input.ReadFile(ctx, o.Source, o.Journal, o.readJournal)
}

// storeURL returns the URL of a store, or else the default. The demo ignores the default, which names a real store.
func (o *DeadLetters) storeURL(store StoreOptions) string {
	if isDemo(o.URL) {
		return store.URL
	}
	return cmp.Or(store.URL, o.DefaultStore)
}

// openStore opens the consumer's store, or else that of the demo. The purpose names what needs it, for an error.
func (o *DeadLetters) openStore(ctx context.Context, store StoreOptions, purpose string) (*Store, error) {
	store.URL = o.storeURL(store)
	store.Timeout = o.Source.Options().Topics.Connection.Timeout
	switch {
	case store.URL != "":
		return OpenStore(ctx, store, o.Source.Options().Flags)
	case isDemo(o.URL) && store.Lookup == "":
		demo, err := DemoStore(ctx)
		if err != nil {
			return nil, err
		}
		demo.flags = o.Source.Options().Flags
		return demo, nil
	}
	return nil, exit.Usagef("%s needs the consumer's dedup store; "+
		"add --store postgres://USER@HOST/DATABASE or --store redis://HOST:6379/0", purpose)
}

// withCluster is like [input.Reader.WithCluster], but its demo has the dead-letter topic instead of the traffic.
func withCluster(ctx context.Context, r *input.Reader, address string, use func(*kafka.Client) error) error {
	if address != input.DemoAddress {
		return r.WithCluster(ctx, address, func(c input.Cluster) error { return use(c.Client) })
	}
	demo, err := StartDemo(ctx)
	if err != nil {
		return err
	}
	defer demo.Close()
	client, err := kafka.Connect(ctx, new(kafka.Config), demo.ListenAddrs()[0], r.Options().Topics.Connection.Timeout)
	if err != nil {
		return err
	}
	defer client.Close()
	return use(client)
}

var errEmptyJournal = errors.New("the journal is empty")

func (o *DeadLetters) readJournal(file io.Reader, name string) (queue *journal.Queue, err error) {
	queue, o.tail, err = journal.Read(file, name)
	if err == nil && queue == nil {
		err = fmt.Errorf("%s: %w", name, errEmptyJournal)
	}
	return queue, err
}

// isMissing reports whether a path is given, and does not exist.
func isMissing(path string) bool {
	_, err := os.Stat(path)
	return path != "" && errors.Is(err, fs.ErrNotExist)
}
