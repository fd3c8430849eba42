package dedup

import (
	"context"
	"fmt"
)

// fallbackBit marks a token issued by the secondary tier during an outage. The tiers count
// independently, so the bit routes Complete and Release to the right tier. Time-based tokens stay
// below it until the year 2116.
const fallbackBit Token = 1 << 62

// checkToken rejects a new token that would be mistaken for a fallback token.
func (t *tier) checkToken(claim Claim) error {
	if claim.Outcome == Claimed && claim.Token >= fallbackBit {
		return fmt.Errorf("%s tier: token %d must be below %d: start with smaller tokens, or flush the tier if it is a cache", t.name, claim.Token, fallbackBit)
	}
	return nil
}

// lift adds floor to a hot claim's token. Later hot tokens continue from there.
func (t *TwoTier) lift(ctx context.Context, key Key, claim *Claim, floor Token, now Time) error {
	token := floor + claim.Token
	err := t.remember(ctx, key, Record{Outcome: InProgress, Token: token, Expires: claim.Expires, Written: now}, now)
	if err == nil {
		claim.Token = token
	}
	return err
}

// markFallback sets fallbackBit on a durable claim under ClaimsHot, where every durable claim is a
// fallback.
func (t *TwoTier) markFallback(record Record) Record {
	if t.options.Claims == ClaimsHot && record.Outcome == InProgress {
		record.Token |= fallbackBit
	}
	return record
}

func (r Record) asClaim() Claim {
	return Claim{
		Outcome: r.Outcome, Token: r.Token, Expires: r.Expires, Written: r.doneAt(),
		Result: r.Result, HasResult: r.HasResult,
	}
}

func (c Claim) asRecord() Record {
	return Record{Outcome: c.Outcome, Token: c.Token, Expires: c.Expires, Written: c.Written, Result: c.Result, HasResult: c.HasResult}
}
