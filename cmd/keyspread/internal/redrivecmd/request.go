package redrivecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/user"
	"time"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/serde"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/redrivecmd/journal"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/remedy"
)

// Values says how to read the records in a dead-letter topic. Every field is optional.
type Values struct {
	Key         *serde.Selector    // the dedup key, if no header has it
	Schema      *serde.ValueSchema // the consumer's current schema
	RegistryURL string
}

// dedupKey returns nil without a Key.
func (v *Values) dedupKey(registry *serde.Schemas, flags remedy.Flags) serde.Field {
	if v.Key == nil {
		return nil
	}
	return v.Schema.Decoding(v.Key.Bind(registry, registry, flags))
}

// checkLookup returns an error if a lookup comes with the options of the dedup store that it replaces.
func (o StoreOptions) checkLookup() error {
	switch {
	case o.Lookup != "" && o.Name != "":
		return exit.Conflict("lookup", "store-name")
	case o.Lookup != "" && o.Lost != "":
		return exit.Conflict("lookup", "lost-store")
	}
	return nil
}

// A StatusRequest asks for the state of a dead-letter topic. With a store, it also asks which replays were applied.
type StatusRequest struct {
	DeadLetters
	Values Values
	Store  StoreOptions
	TTL    time.Duration // as in [RunOptions]; 0 if it is unknown
}

// Run reads the topic and the journal, and changes neither.
func (o *StatusRequest) Run(ctx context.Context) (status *Status, _ error) {
	if err := o.protectJournal(); err != nil {
		return nil, err
	}
	if isMissing(o.Journal) { // Monitoring starts before the first decision.
		o.Source.Console.Notef("the journal %q does not exist yet, so all records count as unresolved", o.Journal)
		o.Journal = ""
	}
	registry, err := o.Source.Registry(ctx, o.Values.RegistryURL)
	if err := cmp.Or(err, o.Store.checkLookup()); err != nil {
		return nil, err
	}
	o.load.Errors = true
	err = o.with(ctx, false, func(t *Topic) error {
		status, err = o.inspect(ctx, t, registry)
		return err
	})
	return status, err
}

func (o *StatusRequest) inspect(ctx context.Context, t *Topic, registry *serde.Schemas) (*Status, error) {
	status := t.Status(t.Now(), time.Hour)
	if r := status.Retention; r.Setting != "" {
		r.Command = t.alterCommand(r.Setting, o.Source.Options().Topics.Connection.ConfigFile)
	}
	if err := t.FindKeys(ctx, status, o.Values.dedupKey(registry, o.Source.Options().Flags)); err != nil {
		return nil, err
	}
	if o.storeURL(o.Store) != "" || o.Store != (StoreOptions{}) || o.TTL != 0 {
		store, err := o.openStore(ctx, o.Store, "the check of the replays")
		if err != nil {
			return nil, err
		}
		defer store.Close()
		key := o.Values.dedupKey(registry, o.Source.Options().Flags)
		if status.Replays, err = t.CheckReplays(ctx, store, key, o.TTL); err != nil {
			return nil, err
		}
	}
	status.Journal = o.Journal
	status.Chain = o.tail.Chain
	status.TornBytes = o.tail.Torn
	return status, nil
}

// A Decision is what an operator decides about the selected records, or else about all.
type Decision struct {
	DeadLetters
	All    bool
	Reason string // for the journal
}

// decide checks that the decision is complete, and makes it. Without write, that is a dry run.
func (o *Decision) decide(ctx context.Context, write bool, record func(*Topic) (*Result, error)) (*Result, error) {
	switch {
	case o.All == o.selects():
		return nil, exit.Usagef("select records with IDs or with flags such as --class and --since, or else with --all")
	case o.Reason == "":
		return nil, exit.Usagef(`--reason is required, for example --reason "incident 4711"`)
	}
	return o.change(ctx, write, record)
}

// operator returns the name that the journal records for a decision. A container often has only a user ID.
func operator() string {
	if current, err := user.Current(); err == nil && current.Username != "" {
		return current.Username
	}
	return fmt.Sprint("user ", os.Getuid())
}

// An ApproveRequest approves dead letters for a replay.
type ApproveRequest struct {
	Decision
	Policy string // a file that selects the records and gives the reason instead; may be empty
	Unsafe bool   // the policy may select records by their age alone
}

// Run records the approvals in the journal, which it creates if necessary. It sends nothing.
func (o *ApproveRequest) Run(ctx context.Context) (*Result, error) {
	if o.Policy == "" {
		return o.decide(ctx, true, func(t *Topic) (*Result, error) { return t.Approve(o.Filter, operator(), o.Reason) })
	}
	if len(o.Filter.IDs) > 0 {
		return nil, exit.Usagef("--policy cannot be combined with IDs; remove %q", o.Filter.IDs[0])
	}
	policies, err := input.ReadFile(ctx, o.Source, o.Policy, o.readPolicies)
	if err != nil {
		return nil, err
	}
	return o.change(ctx, true, func(t *Topic) (*Result, error) { return t.ApproveBy(policies...) })
}

func (o *ApproveRequest) readPolicies(file io.Reader, name string) ([]*journal.Policy, error) {
	policies, err := ReadPolicies(file, name, o.Unsafe)
	if err != nil {
		return nil, exit.UsageError(err)
	}
	return policies, nil
}

// An ArchiveRequest archives dead letters without a replay.
type ArchiveRequest struct {
	Decision
	Execute bool // without it, neither the journal nor the store is written
	Settled bool // also use up the IDs in the consumer's store; see [Topic.Settle] and [Topic.SettleWaiting]

	// These apply only with Settled.
	Store  StoreOptions
	Values Values
}

// Run makes the decision. With Execute, it records that in the journal, which it creates if necessary.
func (o *ArchiveRequest) Run(ctx context.Context) (*Result, error) {
	o.load.Errors = !o.Execute
	switch {
	case o.Settled:
		return o.settle(ctx)
	case o.Store != StoreOptions{} || o.Values != Values{}:
		return nil, exit.Usagef("archive uses the store and the dedup key only to use up IDs; " +
			"add --settled, or remove their flags")
	}
	return o.decide(ctx, o.Execute, func(t *Topic) (*Result, error) { return t.Archive(o.Filter, operator(), o.Reason) })
}

func (o *ArchiveRequest) settle(ctx context.Context) (*Result, error) {
	if err := o.Filter.requireIDs("settled"); err != nil {
		return nil, err
	}
	registry, err := o.Source.Registry(ctx, o.Values.RegistryURL)
	if err != nil {
		return nil, err
	}
	key := o.Values.dedupKey(registry, o.Source.Options().Flags)
	store, err := o.openStore(ctx, o.Store, "--settled")
	if err != nil {
		return nil, err
	}
	defer store.Close()
	if !o.Execute {
		store.discardWrites()
	}
	return o.decide(ctx, o.Execute, func(t *Topic) (*Result, error) {
		if !t.namesWaiting(o.Filter) {
			return t.Settle(ctx, store, key, o.Filter, operator(), o.Reason)
		}
		defer o.Source.Console.Progress("waiting for the consumer's call to end", 0).Close()
		return t.SettleWaiting(ctx, store, o.Filter, operator(), o.Reason)
	})
}

// A RunRequest checks the approved dead letters, and replays those that pass.
type RunRequest struct {
	DeadLetters
	Values     Values
	Store      StoreOptions
	Subject    string // its latest version in the Schema Registry is the consumer's schema, instead of Values.Schema
	NotApplied string // if set, the evidence that the unsafe records with the IDs of Filter were not applied

	// These are as in [RunOptions].
	Execute       bool
	Rate          float64
	OriginalTopic string
	TTL           time.Duration
	Transform     *Transform
	OtherGroups   Groups
}

// Run checks the request, then finds the schema, then opens the store, and only then reads the journal and the topic.
func (o *RunRequest) Run(ctx context.Context) (*Result, error) {
	registry, err := o.Source.Registry(ctx, o.Values.RegistryURL)
	if err != nil {
		return nil, err
	}
	if err := o.validate(); err != nil {
		return nil, err
	}
	options := RunOptions{
		Filter: o.Filter, Execute: o.Execute, Rate: o.Rate, OriginalTopic: o.OriginalTopic, TTL: o.TTL, Transform: o.Transform,
		OtherGroups: o.OtherGroups,
	}
	if options.Schema, options.SchemaID, err = o.schema(ctx, registry); err != nil {
		return nil, err
	}
	if o.NotApplied != "" {
		options.NotApplied = &journal.Decision{By: operator(), Reason: o.NotApplied}
		o.load.Errors = !o.Execute
	}
	options.Key = o.Values.dedupKey(registry, o.Source.Options().Flags)
	if options.Store, err = o.openStore(ctx, o.Store, "the idempotency check"); err != nil {
		return nil, err
	}
	defer options.Store.Close()
	return o.runWith(ctx, options)
}

func (o *RunRequest) runWith(ctx context.Context, options RunOptions) (*Result, error) {
	if options.Execute {
		if err := o.rehearse(ctx, options); err != nil {
			return nil, err
		}
	}
	return o.change(ctx, options.Execute, func(t *Topic) (*Result, error) { return o.runWithProgress(ctx, t, options) })
}

// rehearse returns the [Refusal] of a run before anything is journaled. The run itself would first journal new dead
// letters, and the records that it need not send.
func (o *RunRequest) rehearse(ctx context.Context, options RunOptions) error {
	options.Execute = false
	options.rehearsal = true
	err := o.with(ctx, false, func(t *Topic) error {
		_, err := o.runWithProgress(ctx, t, options)
		return err
	})
	if errors.Is(err, errEmptyJournal) { // It has approved nothing.
		return nil
	}
	return err
}

func (o *RunRequest) validate() error {
	if o.Values.Schema != nil && o.Subject != "" {
		return exit.Conflict("value-schema", "subject")
	}
	if err := o.Store.checkLookup(); err != nil {
		return err
	}
	switch {
	case isMissing(o.Journal):
		return exit.Usagef("the journal %q does not exist; check the path, or run keyspread redrive approve first", o.Journal)
	case o.Store.Lookup != "" && o.TTL == 0:
		return exit.Usagef("--lookup needs to know how long processed keys are kept; add --ttl 7d or --ttl forever")
	case o.NotApplied != "":
		return o.Filter.requireIDs("not-applied")
	}
	return nil
}

// schema returns the consumer's current schema, and its ID if it is from the registry, which may be nil.
func (o *RunRequest) schema(ctx context.Context, registry *serde.Schemas) (_ serde.Validator, id int, _ error) {
	switch {
	case o.Values.Schema != nil:
		return o.Values.Schema.Validate, 0, nil
	case o.Subject == "" && isDemo(o.URL):
		schema, err := DemoSchema()
		return schema, 0, err
	case o.Subject == "" || registry == nil:
		return nil, 0, exit.Usagef("the schema check needs the consumer's schema; " +
			"add --value-schema FILE, or --subject NAME with --schema-registry URL")
	}
	return registry.Validator(ctx, o.Subject)
}

func (o *RunRequest) runWithProgress(ctx context.Context, t *Topic, options RunOptions) (*Result, error) {
	bar := o.Source.Console.Progress("reading the original topic", 0)
	defer func() { bar.Close() }()
	checking := false
	options.Progress = func(done float64) {
		if !checking { // The time until now must not enter the estimate.
			checking = true
			bar.Close()
			bar = o.Source.Console.Progress("checking records", ui.ShareSteps)
		}
		bar.Reach(done)
	}
	return t.Run(ctx, options)
}
