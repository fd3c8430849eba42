package deadletter

import (
	"context"
	"fmt"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
)

// An unsafeError says why an effect may have been applied although the store has no completion.
type unsafeError string

func (e unsafeError) Error() string { return string(e) }

// provenAbsent returns nil if a successful claim proves that the effect was never applied.
// It must be called after the claim, because a record can expire or be swept until then.
func (p *Replayer) provenAbsent(r *Record, tookOver bool) error {
	retention := min(r.Failure.Retention, p.retention)
	age := time.Duration(p.o.Clock() - min(r.Failure.Origin, r.Quarantined))
	switch {
	case tookOver:
		return unsafeError("an earlier claim expired with an unknown outcome")
	case p.retention <= 0:
		return unsafeError("the dedup store can lose records (see dedup.Guard.Retention)")
	case retention <= 0:
		return unsafeError("the consumer fails open or did not set Failure.Retention")
	case retention == dedup.Forever:
		return nil
	case r.Failure.Origin <= 0:
		return unsafeError("dedup records expire and the consumer did not set Failure.Origin")
	case age > retention:
		return unsafeError(fmt.Sprintf("the message is %s old and dedup records are kept for %s", age, retention))
	}
	return nil
}

// A Decision is a person's finding about an [Unsafe] record. Both fields are required and are journaled.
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
// [ErrMoved] if the record is not unsafe.
func (p *Replayer) ReplayUnsafe(ctx context.Context, id string, d Decision, m Message, h Handler) (Disposition, error) {
	return p.replay(id, m, &d, p.handling(ctx, m.Key, h))
}

// ResendUnsafe is like [Replayer.ReplayUnsafe], but sends the message as [Replayer.Resend] does.
func (p *Replayer) ResendUnsafe(ctx context.Context, id string, d Decision, m Message, s Sender) (Disposition, error) {
	return p.replay(id, m, &d, p.sending(ctx, m.Key, s))
}

// ConfirmApplied changes an [Unsafe] record to [AlreadyDone] after a person has confirmed that its effect
// was applied. It does not write to the dedup store. Errors are those of [Queue.Move].
func (q *Queue) ConfirmApplied(id string, d Decision, now Time) error {
	return q.decide(id, d, now, Entry{
		To: Archived, Disposition: AlreadyDone,
		Check: &Check{Of: IdempotencyCheck, Found: d.By + " confirmed that the effect was applied"},
	})
}

// decide reopens an unsafe record and takes the next step in the same journal write.
func (q *Queue) decide(id string, d Decision, now Time, next Entry) error {
	next.Time, next.ID, next.From, next.Actor, next.Reason = now, id, UnderReview, d.By, d.Reason
	return q.Move(Entry{Time: now, ID: id, From: Archived, To: UnderReview, Actor: d.By, Reason: d.Reason}, next)
}
