package dedup_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
)

// A namedStore has an identity and one risk.
type namedStore struct {
	*dedup.Reference
	name     string
	sweepErr error
}

func (s namedStore) Identity(context.Context) (string, error) { return s.name, nil }

func (s namedStore) Risks(context.Context) ([]dedup.Risk, error) {
	return []dedup.Risk{{Server: s.name}}, nil
}

func (s namedStore) Sweep(ctx context.Context, now dedup.Time) (int, error) {
	if s.sweepErr != nil {
		return 0, s.sweepErr
	}
	return s.Reference.Sweep(ctx, now)
}

// The optional methods are found through wrappers and in the right tier.
func TestOptionalMethods(t *testing.T) {
	ctx := t.Context()
	short, long := dedup.Lifetimes{Lease: 3, TTL: 10}, dedup.Lifetimes{Lease: 5, TTL: 100}
	mixed := dedup.Lifetimes{Lease: short.Lease, TTL: long.TTL}
	wrap := func(store dedup.Store) dedup.Store {
		wrapped, err := dedup.WithTimeout(store, time.Minute)
		if err != nil {
			t.Fatal(err)
		}
		return wrapped
	}
	durable := func() dedup.Store { return wrap(namedStore{Reference: newReference(t, long), name: "durable"}) }
	twoTier := func(claims dedup.Claims, durable dedup.Store, hotErr error) dedup.Store {
		hot := namedStore{newReference(t, short), "hot", hotErr}
		return wrap(tiers(t, hot, durable, dedup.TwoTierOptions{Claims: claims, HotTTL: short.TTL}))
	}
	plain := func() dedup.Store { return struct{ dedup.Store }{durable()} }
	down := errors.New("down")
	for name, row := range map[string]struct {
		store     dedup.Store
		lifetimes dedup.Lifetimes
		identity  string
		swept     int
		sweepErr  error
	}{
		"no methods":         {plain(), dedup.Lifetimes{}, "", 0, nil},
		"in memory":          {newTable(t, short), short, "", 1, nil},
		"wrapped":            {durable(), long, "durable", 1, nil},
		"durable claims":     {twoTier(dedup.ClaimsDurable, durable(), nil), long, "durable", 2, nil},
		"hot claims":         {twoTier(dedup.ClaimsHot, durable(), nil), mixed, "durable", 2, nil},
		"plain durable tier": {twoTier(dedup.ClaimsHot, plain(), nil), dedup.Lifetimes{}, "", 1, nil},
		"hot tier fails":     {twoTier(dedup.ClaimsDurable, durable(), down), long, "durable", 1, down},
	} {
		t.Run(name, func(t *testing.T) {
			if got, ok := dedup.LifetimesOf(row.store); got != row.lifetimes || ok != (got.Lease > 0) {
				t.Errorf("lifetimes %+v, %v, want %+v", got, ok, row.lifetimes)
			}
			if got, err := dedup.Identity(ctx, row.store); got != row.identity || err != nil {
				t.Errorf("identity %q, %v, want %q", got, err, row.identity)
			}
			risks, err := dedup.Risks(ctx, row.store)
			servers := ""
			for _, risk := range risks {
				servers += risk.Server
			}
			if servers != row.identity || err != nil {
				t.Errorf("risks %v, %v, want those of %q", risks, err, row.identity)
			}
			claim, err := row.store.Claim(ctx, dedup.Key("k"), 1)
			if err != nil {
				t.Fatal(err)
			}
			if err := row.store.Complete(ctx, dedup.Key("k"), claim.Token, nil, 1); err != nil {
				t.Fatal(err)
			}
			if n, err := dedup.Sweep(ctx, row.store, 1000); n != row.swept || !errors.Is(err, row.sweepErr) {
				t.Errorf("swept %d, %v, want %d, %v", n, err, row.swept, row.sweepErr)
			}
		})
	}
}
