package dedupsim

import (
	"context"
	"fmt"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A probe wraps a tier to count its calls and to fail them during an outage.
type probe struct {
	dedup.Cache
	tier string
	use  TierUse
	down bool
}

// call counts a call and returns an error if the tier is down.
func (p *probe) ask() error {
	if p.down {
		p.use.Errors++
		return fmt.Errorf("the %s tier is down", p.tier)
	}
	p.use.Calls++
	return nil
}

func (p *probe) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
	if err := p.ask(); err != nil {
		return dedup.Claim{}, err
	}
	p.use.Claims++
	claim, err := p.Cache.Claim(ctx, key, now)
	switch claim.Outcome {
	case dedup.Claimed:
		p.use.Writes++
	case dedup.InProgress, dedup.Done:
		p.use.Hits++
	}
	return claim, err
}

func (p *probe) Complete(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
	if err := p.ask(); err != nil {
		return err
	}
	p.use.Writes++
	return p.Cache.Complete(ctx, key, token, result, now)
}

func (p *probe) Release(ctx context.Context, key dedup.Key, token dedup.Token, now dedup.Time) error {
	if err := p.ask(); err != nil {
		return err
	}
	p.use.Writes++
	return p.Cache.Release(ctx, key, token, now)
}

func (p *probe) Peek(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Record, bool, error) {
	if err := p.ask(); err != nil {
		return dedup.Record{}, false, err
	}
	p.use.Reads++
	record, there, err := p.Cache.Peek(ctx, key, now)
	if there {
		p.use.Hits++
	}
	return record, there, err
}

func (p *probe) Remember(ctx context.Context, key dedup.Key, record dedup.Record, now dedup.Time) error {
	if err := p.ask(); err != nil {
		return err
	}
	p.use.Writes++
	return p.Cache.Remember(ctx, key, record, now)
}

func (p *probe) Forget(ctx context.Context, key dedup.Key) error {
	if err := p.ask(); err != nil {
		return err
	}
	p.use.Writes++
	return p.Cache.Forget(ctx, key)
}
