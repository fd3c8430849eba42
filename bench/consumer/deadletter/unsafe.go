package deadletter

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// atMostOnce calls Guard.DoAtMostOnce with one extra condition: the message must be no older than
// the dedup retention recorded with its failure, which may be shorter than the current retention.
func (p *Replayer) atMostOnce(ctx context.Context, key dedup.Key, f *attempt, e dedup.Effect) (dedup.Verdict, error) {
	r := f.record
	origin, retention := min(r.Failure.Origin, r.Quarantined), cmp.Or(r.Failure.Retention, p.o.Retention)
	var refusal error
	verdict, _, err := p.guard.DoAtMostOnce(ctx, key, origin, func(ctx context.Context, t dedup.Token) ([]byte, error) {
		var cause string
		switch age := time.Duration(p.o.Clock() - origin); {
		case retention <= 0:
			cause = "the consumer fails open or did not set Failure.Retention"
		case retention != dedup.Forever && origin <= 0:
			cause = "dedup entries expire and the age of the message is unknown"
		case age > retention:
			cause = fmt.Sprintf("the message is %s old and dedup entries were kept for %s",
				age.Round(time.Millisecond), retention)
		case r.Failure.Class == UnknownOutcome:
			cause = "an attempt of the consumer ended without a result"
		case f.maybeApplied != "":
			cause = f.maybeApplied
		default:
			return e(ctx, t)
		}
		refusal = fmt.Errorf("%w: %s", dedup.ErrUnknownOutcome, cause)
		return nil, refusal
	})
	return verdict, cmp.Or(refusal, err) // The guard adds the dedup key, which must stay out of the journal.
}

// A Decision records who verified whether the effect of an [Unsafe] record was applied. Both
// fields are required and are journaled. Verify only after the last attempt with that dedup key,
// including attempts for other records.
type Decision struct {
	By     string // the person
	Reason string // the evidence, such as "the provider lists no charge for p-17"
}

// ReplayUnsafe replays an [Unsafe] record after a person has confirmed that its effect was not applied.
// The schema check still applies, and a completion in the store still gives [AlreadyDone].
//
// The decision is journaled before the handler runs and covers only this call. After a crash or a bounce,
// [Replayer.Replay] checks the record again. After [ErrBusy] the record is still unsafe; wait for the lease
// to end and confirm again. Errors are those of Replay, [ErrEvidence] if the decision is incomplete, and
// [ErrStateChanged] if the record is not unsafe.
func (p *Replayer) ReplayUnsafe(ctx context.Context, id string, d Decision, m Message, h Handler) (Disposition, error) {
	return p.replay(ctx, id, m, &d, p.handling(ctx, m.Key, h))
}

// ResendUnsafe is like [Replayer.ReplayUnsafe], but sends the message as [Replayer.Resend] does. The consumer does
// not know the decision, so one that calls [dedup.Guard.DoAtMostOnce] refuses the message again.
func (p *Replayer) ResendUnsafe(ctx context.Context, id string, d Decision, m Message, s Sender) (Disposition, error) {
	return p.replay(ctx, id, m, &d, p.sending(ctx, m.Key, s))
}

// ConfirmApplied changes an [Unsafe] record to [AlreadyDone] after a person has confirmed that its effect
// was applied. It first stores a completion with an empty result, so consumers skip duplicates for one TTL.
//
// After [ErrBusy], or an error of the store or the journal, the record is still unsafe and the call can be
// repeated. The other errors are [ErrNotFound], [ErrEvidence] and [ErrStateChanged], as for [Replayer.ReplayUnsafe].
func (p *Replayer) ConfirmApplied(ctx context.Context, id string, d Decision, key dedup.Key) error {
	if err := p.begin(id); err != nil {
		return err
	}
	defer p.end(id)
	if _, err := p.eligible(id, &d); err != nil {
		return err
	}
	noEffect := func(context.Context, dedup.Token) ([]byte, error) { return nil, nil }
	if _, _, err := p.guard.Do(ctx, key, noEffect); err != nil {
		return p.unfinished(ctx, id, key, err)
	}
	return p.queue.decide(id, d, p.o.Clock(), Entry{
		To: Archived, Disposition: AlreadyDone,
		Check: &Check{Of: IdempotencyCheck, Finding: d.By + " confirmed that the effect was applied"},
	})
}

// decide moves an unsafe record back to UnderReview and applies the transition next in the same
// journal write.
func (q *Queue) decide(id string, d Decision, now Time, next Entry) error {
	next.Time, next.ID, next.From, next.Actor, next.Reason = now, id, UnderReview, d.By, d.Reason
	return q.Move(Entry{Time: now, ID: id, From: Archived, To: UnderReview, Actor: d.By, Reason: d.Reason}, next)
}
