package dedupsim

import (
	"context"
	"fmt"

	"github.com/keyspread/keyspread/bench/consumer/dedup"
)

// A probe wraps a tier to count its calls and to fail them during an outage.
type probe struct {
	dedup.Cache
	tier  string
	stats TierStats
	down  bool
}

// call counts a call and returns an error if the tier is down.
func (p *probe) call() error {
	if p.down {
		p.stats.Errors++
		return fmt.Errorf("the %s tier is down", p.tier)
	}
	p.stats.Calls++
	return nil
}

func (p *probe) Claim(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Claim, error) {
	if err := p.call(); err != nil {
		return dedup.Claim{}, err
	}
	p.stats.Claims++
	claim, err := p.Cache.Claim(ctx, key, now)
	switch claim.Outcome {
	case dedup.Claimed:
		p.stats.Writes++
	case dedup.InProgress, dedup.Done:
		p.stats.Hits++
	}
	return claim, err
}

func (p *probe) Complete(ctx context.Context, key dedup.Key, token dedup.Token, result []byte, now dedup.Time) error {
	if err := p.call(); err != nil {
		return err
	}
	p.stats.Writes++
	return p.Cache.Complete(ctx, key, token, result, now)
}

func (p *probe) Release(ctx context.Context, key dedup.Key, token dedup.Token, now dedup.Time) error {
	if err := p.call(); err != nil {
		return err
	}
	p.stats.Writes++
	return p.Cache.Release(ctx, key, token, now)
}

func (p *probe) Peek(ctx context.Context, key dedup.Key, now dedup.Time) (dedup.Record, bool, error) {
	if err := p.call(); err != nil {
		return dedup.Record{}, false, err
	}
	p.stats.Reads++
	record, found, err := p.Cache.Peek(ctx, key, now)
	if found {
		p.stats.Hits++
	}
	return record, found, err
}

func (p *probe) Remember(ctx context.Context, key dedup.Key, record dedup.Record, now dedup.Time) error {
	if err := p.call(); err != nil {
		return err
	}
	p.stats.Writes++
	return p.Cache.Remember(ctx, key, record, now)
}

func (p *probe) Forget(ctx context.Context, key dedup.Key) error {
	if err := p.call(); err != nil {
		return err
	}
	p.stats.Writes++
	return p.Cache.Forget(ctx, key)
}
