package bench

import (
	"cmp"
	"context"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/bench/internal/keysets"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/partition/fault"
)

// Resizes returns the share of the keys that change their partition under key hashing if the topic grows. There is one element
// for each partition count above e.PartitionsToday, up to and including last. The result is nil if there is no such count, or
// if the client hashes no key.
//
// At e.Topic.Partitions, and at the first three multiples of today's count, the share is the same that [Run] reports. If there
// are very many keys, the other shares are estimated from a sample, with a standard error of up to 1.1 percentage points.
//
// Resizes returns a [*finding.FieldError] if the client does not allow last as a partition count. Its other errors are those
// of Run.
func Resizes(ctx context.Context, e *Experiment, last int) ([]metrics.Resize, error) {
	return Runner{}.Resizes(ctx, e, last)
}

// Resizes is like the function [Resizes], but uses the Runner's settings, so that its shares agree with those of [Runner.Run].
func (o Runner) Resizes(ctx context.Context, e *Experiment, last int) (_ []metrics.Resize, err error) {
	defer fault.Recover(&err)
	if err := e.Validate(); err != nil {
		return nil, err
	}
	e = e.withDefaults()
	if err := e.Topic.Client.Allows(last); err != nil {
		return nil, finding.Invalid("", "", "the last count: %v", err)
	}
	stream, err := openStream(e, e.Seed, e.maxPartitions())
	if err = cmp.Or(err, ctx.Err()); err != nil {
		return nil, err
	}
	stream.maxKeySets = o.MaxKeySets
	load := stream.load(e, nil)
	renames := stream.renames(replicationSpec{Experiment: e, keepNames: o.KeepNames}) && len(load.Large) > 0
	g := keysets.Growth{From: e.PartitionsToday, Last: last, Planned: e.Topic.Partitions, Sets: func(n int) *keysets.Sets {
		if !renames || !stream.keySets(e, nil).Accepted(n) {
			return nil
		}
		return stream.keySets(e, nil)
	}}
	resizes := keysets.Resizes(load, g)
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return resizes, nil
}
