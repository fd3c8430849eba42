package dedup

import (
	"context"
	"fmt"
)

// outside is set in the token of a claim that was made in the other tier than [Claims]
// says, because that one was down. The two tiers count on their own, and equal numbers
// mean nothing: a claim is completed and given back where it was made, and a token of
// the hot tier never passes for one of the durable tier. What the tiers give out by
// themselves is below it: a tier that counts from 1, or from a time before 2116.
const outside Token = 1 << 62

// insideOnly reports a claim whose token could be taken for one of the other tier.
func (t *tier) insideOnly(claim Claim) error {
	if claim.Outcome == Claimed && claim.Token >= outside {
		return fmt.Errorf("%s tier: its next token is %d, and two tiers take those below %d: begin with smaller tokens, or empty the tier if it is a cache", t.name, claim.Token, outside)
	}
	return nil
}

// lift gives a claim of the hot tier a token above a floor. The next tokens of that tier
// follow.
func (t *TwoTier) lift(ctx context.Context, key Key, claim *Claim, floor Token, now Time) error {
	token := floor + claim.Token
	err := t.remember(ctx, key, Record{Outcome: InProgress, Token: token, Expires: claim.Expires, Written: now}, now)
	if err == nil {
		claim.Token = token
	}
	return err
}

// seen is a record of the durable tier as callers see it: with ClaimsHot, what is in
// progress there was claimed while the hot tier was down.
func (t *TwoTier) seen(record Record) Record {
	if t.options.Claims == ClaimsHot && record.Outcome == InProgress {
		record.Token |= outside
	}
	return record
}

// answer is what a claim gets that met a record.
func (r Record) answer() Claim {
	return Claim{
		Outcome: r.Outcome, Token: r.Token, Expires: r.Expires, Written: r.doneAt(),
		Result: r.Result, HasResult: r.HasResult,
	}
}

// record is the record that a claim met.
func (c Claim) record() Record {
	return Record{Outcome: c.Outcome, Token: c.Token, Expires: c.Expires, Written: c.Written, Result: c.Result, HasResult: c.HasResult}
}
