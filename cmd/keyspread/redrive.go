package main

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"os/user"
	"path/filepath"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/reports"
)

const storeVariable = "KEYSPREAD_DEDUP_STORE"

var redriveCommand = command{
	name:        "redrive",
	summary:     "Inspect and replay a dead-letter topic",
	help:        `Start with status, then approve and run. See "keyspread guide consume".`,
	subcommands: []command{redriveStatus, redriveApprove, redriveRun, redriveArchive},
}

var redriveStatus = command{
	name:    "status",
	args:    "TOPIC",
	summary: "Show the depth, age and failure classes of a dead-letter topic",
	help: `Reads the headers of keyspread's consumer, Spring Kafka, Spring Cloud Stream, Kafka Streams,
Kafka Connect and SmallRye. It changes nothing. TOPIC has the form kafka://HOST:PORT/NAME.
--format csv lists the IDs of the records. With --journal, it also verifies the journal, counts
the records by state, and lists the dedup keys of the unsafe records. With the consumer's store
too, it shows how many replays were applied.

Examples:
  keyspread redrive status kafka://demo/payments.dlt
  keyspread redrive status kafka://demo/payments.dlt -o dlt.prom`,
	define: defineRedriveStatus,
}

var redriveApprove = command{
	name:    "approve",
	args:    "TOPIC [ID...]",
	summary: "Approve dead letters for a replay",
	help: `Approves the selected records that are quarantined now. It sends nothing, and creates the
journal if it is missing. By ID, it also reopens records that are already done.

Examples:
  keyspread redrive approve kafka://demo/payments.dlt --journal demo.journal \
    --class dependency-down --reason "the bank is up again"`,
	define: defineRedriveApprove,
}

var redriveRun = command{
	name:    "run",
	args:    "TOPIC [ID...]",
	summary: "Check approved dead letters and replay them",
	help: `This is a dry run unless you give --execute. A record is sent to its original partition only if
the consumer has not processed it and the current schema can read it. A processed record is
archived. If any record stays unresolved, the exit code is 3. After a crash, repeat the command.

Examples:
  keyspread redrive approve kafka://demo/payments.dlt --journal demo.journal --all --reason fixed
  keyspread redrive run kafka://demo/payments.dlt --journal demo.journal \
    --transform '{id, cents: (.euros | tonumber * 100 | round)}'`,
	define: defineRedriveRun,
}

var redriveArchive = command{
	name:    "archive",
	args:    "TOPIC [ID...]",
	summary: "Archive dead letters without a replay",
	help: `Archiving only stops replays. A reset of the offsets, or a new record with the same ID, still
reaches the handler. To prevent that for a record that you have settled by hand, add --settled,
which also works on a record that was archived earlier. Neither can be undone. The records stay
in the topic. After a crash, repeat the command.

Examples:
  keyspread redrive archive kafka://demo/payments.dlt payments.dlt/0/17 \
    --journal demo.journal --settled --reason "booked in ticket 4711"`,
	define: defineRedriveArchive,
}

// deadLetterOptions holds the flags that the commands on a dead-letter topic share.
type deadLetterOptions struct {
	redrivecmd.DeadLetters
	filter redrivecmd.Filter
	reason string
}

func (r *runner) journalFlag(o *deadLetterOptions) *option {
	return bind(r, &o.Journal, nonEmpty, "journal FILE", "the record of all decisions on this topic")
}

// operator returns the name that the journal records for a decision. A container often has only a user ID.
func operator() string {
	if current, err := user.Current(); err == nil && current.Username != "" {
		return current.Username
	}
	return fmt.Sprint("user ", os.Getuid())
}

var filterFlags = []string{"source", "group", "class", "since", "until"}

func (r *runner) filterFlags(f *redrivecmd.Filter) {
	now := time.Now()
	parseTime := func(text string) (time.Time, error) {
		if r.onDemo() {
			now = time.Unix(0, int64(redrivecmd.DemoNow()))
		}
		return parseTime(text, now)
	}
	r.group = "Selection"
	bind(r, &f.Topic, nonEmpty, "source TOPIC", "select this original topic")
	bind(r, &f.Group, nonEmpty, "group NAME", "select this consumer group or connector")
	bind(r, (*string)(&f.Class), nonEmpty, "class CLASS", "select this failure class, as status shows it")
	bind(r, &f.Since, parseTime, "since TIME", "start at this time, such as 1h (ago) or 2026-01-05T12:00:00Z")
	bind(r, &f.Until, parseTime, "until TIME", "end before this time")
}

// withDeadLetters loads the topic that the first argument names. Only a command that writes locks the journal.
func (r *runner) withDeadLetters(o *deadLetterOptions, write bool, use func(*redrivecmd.Topic) error) error {
	address, name, err := input.ParseTopicURL(r.args[0])
	if err != nil {
		return err
	}
	if err := r.protectJournal(o.Journal); err != nil {
		return err
	}
	if !o.filter.Until.IsZero() && !o.filter.Since.Before(o.filter.Until) {
		return exit.Usagef("--since must be earlier than --until, as in --since 2h --until 1h")
	}
	o.filter.IDs = r.args[1:]
	limitHeap(1e9) // A million dead letters fit. More make the garbage collector work harder.
	return o.With(r.ctx, &r.source, address, name, write, use)
}

// onDemo reports whether the first argument names a topic of the demo.
func (r *runner) onDemo() bool {
	address, _ := input.SplitTopicURL(r.args[0])
	return address == input.DemoAddress
}

// protectJournal returns an error if --output would replace the journal, which may not exist yet.
func (r *runner) protectJournal(path string) error {
	journal, _ := filepath.Abs(path)
	if output, _ := filepath.Abs(r.out.Path); path != "" && journal == output {
		return exit.Usagef("--output %s would overwrite the journal; choose another file", r.out.Path)
	}
	return r.source.Protect(path)
}

// valueOptions holds the flags that say how to read the records in a dead-letter topic.
type valueOptions struct {
	key         *serde.Selector
	schema      *serde.ValueSchema
	registryURL string
}

func (r *runner) dedupKeyFlag(o *valueOptions) {
	bind(r, &o.key, optional(serde.ParseSelector), "key FIELD", "dedup key if no header has it, such as value:id")
}

func (r *runner) valueSchemaFlags(o *valueOptions) {
	bind(r, &o.schema, serde.OpenValueSchema, "value-schema FILE",
		"the consumer's .proto[:MESSAGE], .avsc or JSON Schema")
	bind(r, &o.registryURL, nonEmpty, "schema-registry URL", "Schema Registry; see keyspread guide inputs")
}

// dedupKey returns nil without --key.
func (o *valueOptions) dedupKey(registry *serde.Schemas) serde.Field {
	if o.key == nil {
		return nil
	}
	return o.schema.Decoding(o.key.Bind(registry, registry))
}

func (r *runner) storeFlags(o *redrivecmd.StoreOptions) {
	bind(r, &o.URL, nonEmpty, "store URL", "the consumer's Postgres or Redis; or set $"+storeVariable)
	bind(r, &o.Name, nonEmpty, "store-name NAME", "its table (default dedup_claims) or key prefix (default dedup)")
}

func (r *runner) lookupFlags(o *redrivecmd.StoreOptions, ttl *time.Duration) {
	bind(r, &o.Lookup, nonEmpty, "lookup QUERY", "your own check: SQL with $1, or a Redis key with {key}")
	bind(r, ttl, parseTTL, "ttl TIME", "how long processed keys are kept, such as 7d or forever")
}

// storeURL returns the value of --store or else of its variable. The demo ignores the variable, which names a real store.
func (r *runner) storeURL(o redrivecmd.StoreOptions) string {
	if r.onDemo() {
		return o.URL
	}
	return cmp.Or(o.URL, os.Getenv(storeVariable))
}

// openStore opens the store that the flags name, or else that of the demo. User names what needs it, for an error.
func (r *runner) openStore(o redrivecmd.StoreOptions, user string) (*redrivecmd.Store, error) {
	o.URL = r.storeURL(o)
	o.Timeout = r.source.Connection.Timeout
	switch {
	case o.URL != "":
		return redrivecmd.OpenStore(r.ctx, o)
	case r.onDemo() && o.Lookup == "":
		return redrivecmd.DemoStore(r.ctx)
	}
	return nil, exit.Usagef("%s needs the consumer's dedup store; "+
		"add --store postgres://USER@HOST/DATABASE or --store redis://HOST:6379/0", user)
}

func defineRedriveStatus(r *runner) action {
	var o deadLetterOptions
	o.Load.Errors = true
	var values valueOptions
	var storeOptions redrivecmd.StoreOptions
	var ttl time.Duration
	r.journalFlag(&o)
	r.storeFlags(&storeOptions)
	r.lookupFlags(&storeOptions, &ttl)
	r.dedupKeyFlag(&values)
	r.valueSchemaFlags(&values)
	r.connectionFlags()
	r.outputFlags(reports.Prometheus)
	return func() (d *reports.Document, err error) {
		if redrivecmd.IsMissing(o.Journal) { // Monitoring starts before the first decision.
			r.console.Notef("the journal %q does not exist yet, so all records count as unresolved", o.Journal)
			o.Journal = ""
		}
		registry, err := r.source.Registry(r.ctx, values.registryURL)
		if err := cmp.Or(err, r.conflict("lookup", "store-name")); err != nil {
			return nil, err
		}
		err = r.withDeadLetters(&o, false, func(t *redrivecmd.Topic) error {
			status := t.Status(t.Now(), time.Hour)
			if err := t.FindKeys(r.ctx, status, values.dedupKey(registry)); err != nil {
				return err
			}
			if r.storeURL(storeOptions) != "" || r.isSet("store-name", "lookup", "ttl") {
				store, err := r.openStore(storeOptions, "the check of the replays")
				if err != nil {
					return err
				}
				defer store.Close()
				if status.Replays, err = t.CheckReplays(r.ctx, store, values.dedupKey(registry), ttl); err != nil {
					return err
				}
			}
			status.Journal = o.Journal
			status.Chain = o.Tail.Chain
			status.TornBytes = o.Tail.Torn
			d = redrivecmd.StatusView(status)
			return nil
		})
		return d, err
	}
}

// changeDeadLetters is like withDeadLetters for a command that has a [redrive.Result].
func (r *runner) changeDeadLetters(
	o *deadLetterOptions, write bool, change func(*redrivecmd.Topic) (*redrivecmd.Result, error),
) (d *reports.Document, _ error) {
	err := r.withDeadLetters(o, write, func(t *redrivecmd.Topic) error {
		result, err := change(t)
		if err == nil {
			d = redrivecmd.ResultView(result)
		}
		return err
	})
	return d, err
}

// A decision is [redrive.Topic.Approve] or [redrive.Topic.Archive].
type decision func(t *redrivecmd.Topic, f redrivecmd.Filter, by, reason string) (*redrivecmd.Result, error)

// defineDecision declares the flags that approve and archive share, and returns their action.
func defineDecision(r *runner, o *deadLetterOptions, decide decision) action {
	var all bool
	r.journalFlag(o).required("dlt.journal")
	bind(r, &o.reason, nonEmpty, "reason TEXT", "the reason, for the journal")
	r.filterFlags(&o.filter)
	r.boolFlag(&all, "all", "select all records")
	r.connectionFlags()
	r.outputFlags()
	return func() (*reports.Document, error) {
		switch {
		case all == (len(r.args) > 1 || r.isSet(filterFlags...)):
			return nil, exit.Usagef("select records with IDs or with flags such as --class and --since, or else with --all")
		case o.reason == "":
			return nil, exit.Usagef(`--reason is required, for example --reason "incident 4711"`)
		}
		return r.changeDeadLetters(o, true, func(t *redrivecmd.Topic) (*redrivecmd.Result, error) {
			return decide(t, o.filter, operator(), o.reason)
		})
	}
}

func defineRedriveArchive(r *runner) action {
	var settled bool
	var storeOptions redrivecmd.StoreOptions
	var values valueOptions
	r.boolFlag(&settled, "settled", "also use up the IDs in the consumer's dedup store")
	r.storeFlags(&storeOptions)
	bind(r, &storeOptions.Lost, nonEmpty, "lost-store ID", "it replaces this store, which the dead letters name")
	r.dedupKeyFlag(&values)
	r.valueSchemaFlags(&values)
	var store *redrivecmd.Store
	var key serde.Field
	archive := defineDecision(r, new(deadLetterOptions),
		func(t *redrivecmd.Topic, f redrivecmd.Filter, by, reason string) (*redrivecmd.Result, error) {
			if settled {
				return t.Settle(r.ctx, store, key, f, by, reason)
			}
			return t.Archive(f, by, reason)
		})
	return func() (*reports.Document, error) {
		if !settled && r.isSet("store", "store-name", "lost-store", "key", "value-schema", "schema-registry") {
			return nil, exit.Usagef("archive uses the store and the dedup key only to use up IDs; add --settled, or remove their flags")
		}
		if !settled {
			return archive()
		}
		registry, err := r.source.Registry(r.ctx, values.registryURL)
		if err != nil {
			return nil, err
		}
		key = values.dedupKey(registry)
		if store, err = r.openStore(storeOptions, "--settled"); err != nil {
			return nil, err
		}
		defer store.Close()
		return archive()
	}
}

func defineRedriveApprove(r *runner) action {
	var o deadLetterOptions
	var policyFile string
	var unsafe bool
	bind(r, &policyFile, nonEmpty, "policy FILE", "approve what a policy selects; see keyspread guide redrive")
	r.boolFlag(&unsafe, "unsafe", "allow a policy that selects records by age alone (olderThan)").requires("policy")
	manually := defineDecision(r, &o, (*redrivecmd.Topic).Approve)
	return func() (*reports.Document, error) {
		if policyFile == "" {
			return manually()
		}
		if err := r.conflict("policy", append(filterFlags, "all", "reason")...); err != nil {
			return nil, err
		} else if len(r.args) > 1 {
			return nil, exit.Usagef("--policy cannot be combined with IDs; remove %q", r.args[1])
		}
		policy, err := r.readPolicy(policyFile, unsafe)
		if err != nil {
			return nil, err
		}
		return r.changeDeadLetters(&o, true, func(t *redrivecmd.Topic) (*redrivecmd.Result, error) { return t.ApproveBy(policy) })
	}
}

func (r *runner) readPolicy(path string, unsafe bool) (*journal.Policy, error) {
	return input.ReadFile(r.ctx, &r.source, path, func(file io.Reader, name string) (*journal.Policy, error) {
		policy, err := redrivecmd.ReadPolicy(file, name, unsafe)
		if err != nil {
			return nil, exit.UsageError(err)
		}
		return policy, nil
	})
}

func defineRedriveRun(r *runner) action {
	var o deadLetterOptions
	var run redrivecmd.RunOptions
	var store redrivecmd.StoreOptions
	var subject string
	var values valueOptions
	r.journalFlag(&o).required("dlt.journal")
	r.boolFlag(&run.Execute, "execute", "send the records and write the journal")
	bind(r, &run.Rate, positive(units.ParseRecordRate), "max-rate RATE", "send at most this fast").def("100/s")
	bind(r, &run.OriginalTopic, nonEmpty, "original-topic TOPIC", "replay to this topic if no header names one")
	r.group = "Idempotency check"
	r.storeFlags(&store)
	bind(r, &store.Lost, nonEmpty, "lost-store ID", "it replaces this store, whose dead letters are then unsafe")
	r.lookupFlags(&store, &run.TTL)
	r.dedupKeyFlag(&values)
	bind(r, &o.reason, nonEmpty, "not-applied TEXT", "replay the selected unsafe records instead; TEXT is the evidence")
	r.group = "Schema check"
	r.valueSchemaFlags(&values)
	bind(r, &subject, nonEmpty, "subject NAME", "use the latest version of this Schema Registry subject")
	bind(r, &run.Transform, parseTransform, "transform JQ", "convert JSON that fails the check: a program or a .jq file")
	r.filterFlags(&o.filter)
	r.connectionFlags()
	r.outputFlags()
	return func() (*reports.Document, error) {
		registry, err := r.source.Registry(r.ctx, values.registryURL)
		err = cmp.Or(err, r.conflict("value-schema", "subject"), r.conflict("lookup", "store-name", "lost-store"))
		switch {
		case err != nil:
		case redrivecmd.IsMissing(o.Journal):
			err = exit.Usagef("the journal %q does not exist; check the path, or run keyspread redrive approve first", o.Journal)
		case o.reason != "" && len(r.args) == 1 && !r.isSet(filterFlags...):
			err = exit.Usagef("select the records that --not-applied is about, with IDs or with flags such as --class")
		case store.Lookup != "" && run.TTL == 0:
			err = exit.Usagef("--lookup needs to know how long processed keys are kept; add --ttl 7d or --ttl forever")
		case values.schema != nil:
			run.Schema = values.schema.Validate
		case subject == "" && r.onDemo():
			run.Schema, err = redrivecmd.DemoSchema()
		case subject == "" || registry == nil:
			err = exit.Usagef("the schema check needs the consumer's schema; " +
				"add --value-schema FILE, or --subject NAME with --schema-registry URL")
		default:
			run.Schema, run.SchemaID, err = registry.Validator(r.ctx, subject)
		}
		if err != nil {
			return nil, err
		}
		if o.reason != "" {
			run.NotApplied = &journal.Decision{By: operator(), Reason: o.reason}
		}
		run.Key = values.dedupKey(registry)
		if run.Store, err = r.openStore(store, "the idempotency check"); err != nil {
			return nil, err
		}
		defer run.Store.Close()
		return r.changeDeadLetters(&o, run.Execute, func(t *redrivecmd.Topic) (*redrivecmd.Result, error) {
			bar := r.console.Progress("reading the original topic", 0)
			defer func() { bar.Close() }()
			run.Filter = o.filter
			checking := false
			run.Progress = func(done float64) {
				if !checking { // The time until now must not enter the estimate.
					checking = true
					bar.Close()
					bar = r.console.Progress("checking records", ui.ShareSteps)
				}
				bar.Reach(done)
			}
			return t.Run(r.ctx, run)
		})
	}
}

func parseTransform(text string) (*redrivecmd.Transform, error) {
	if filepath.Ext(text) != ".jq" {
		return redrivecmd.ParseTransform(text)
	}
	program, err := os.ReadFile(text)
	if err != nil {
		return nil, err
	}
	return redrivecmd.ParseTransform(string(program))
}

func parseTTL(text string) (time.Duration, error) {
	if text == "forever" {
		return dedup.Forever, nil
	}
	return positiveDuration(text)
}
