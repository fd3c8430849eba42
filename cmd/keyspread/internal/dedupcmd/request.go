package dedupcmd

import (
	"context"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/dedup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/limits"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
)

// A SizeRequest asks how large a dedup store must be.
type SizeRequest struct {
	Source     *input.Reader
	Parameters SizeParameters
	Benchmark  string // a file with the results of storetest.Benchmark; may be empty
}

// Run calculates the size. An invalid parameter is a usage error.
func (o SizeRequest) Run(ctx context.Context) (_ *SizeResult, err error) {
	p := o.Parameters
	if p.TTL == 0 && p.LongestRedelivery == 0 {
		return nil, exit.Usagef("--ttl or --redelivery is required, for example --ttl 24h")
	}
	if p.KeyBytes != 0 && p.EntryBytes != 0 {
		return nil, exit.Usagef("--entry-size already includes the key; " +
			"give only --key-size for each store's own size, or only --entry-size for the plain product")
	}
	if o.Benchmark != "" {
		if p.Benchmarked, err = input.ReadFile(ctx, o.Source, o.Benchmark, readBenchmark); err != nil {
			return nil, err
		}
	}
	result, err := calculateSize(p)
	if err != nil {
		return nil, exit.UsageError(err)
	}
	return result, nil
}

// A SimulateRequest asks for one run of a scenario with every combination of its lists. No list may be empty.
type SimulateRequest struct {
	Console  *ui.Console
	Scenario Scenario

	Keys      []string
	Tiers     []Tiers
	TTLs      []Duration
	StatedTTL bool // TTLs is not the default
	Policies  []dedup.FailurePolicy
}

// NewSimulateRequest returns the defaults, which are a day with one payment per second. The caller sets Console.
func NewSimulateRequest() *SimulateRequest {
	const hour = Duration(time.Hour)
	return &SimulateRequest{
		Scenario: Scenario{
			Messages: 86_400, Rate: 1, Redelivered: 0.01, Seed: 1,
			Delay: Delay{Kind: "exponential", Values: []Duration{hour}},
		},
		Keys:     []string{"payment_id"},
		Tiers:    []Tiers{BothTiers},
		TTLs:     []Duration{hour},
		Policies: []dedup.FailurePolicy{0}, // There is no default, and only an outage needs a policy.
	}
}

// Run simulates the combinations. An invalid parameter is a usage error.
func (o *SimulateRequest) Run(ctx context.Context) (*SimulateResult, error) {
	if n := len(o.Keys) * len(o.Tiers) * len(o.TTLs) * len(o.Policies); n > limits.DedupRuns {
		return nil, exit.Usagef("the lists give %d combinations, and the limit is %d; use shorter lists", n, limits.DedupRuns)
	}
	if n := float64(len(o.setups())) * float64(o.Scenario.Messages); n > limits.DedupWork && o.Scenario.Messages <= limits.DedupMessages {
		return nil, exit.Usagef("all combinations together have %s; use shorter lists, or fewer --messages",
			limits.Over(n, "messages", limits.DedupWork))
	}
	if (o.StatedTTL || len(o.Scenario.Flushes) > 0) && slices.Equal(o.Tiers, []Tiers{DurableTier}) {
		return nil, exit.Usagef("--ttl and --flush apply to the hot tier; use --tiers hot or --tiers both")
	}
	bar := o.Console.Progress("messages", ui.ShareSteps)
	defer bar.Close()
	result, err := simulateSetups(ctx, o.Scenario, o.setups(), bar.Reach)
	if err != nil {
		return nil, exit.UsageError(err)
	}
	return result, nil
}

// setups returns every combination of the lists.
func (o *SimulateRequest) setups() (setups []Setup) {
	for _, key := range o.Keys {
		for _, tier := range o.Tiers {
			for _, ttl := range o.TTLs {
				for _, policy := range o.Policies {
					setups = append(setups, Setup{Key: key, Tiers: tier, TTL: ttl, FailurePolicy: policy})
				}
			}
		}
	}
	return setups
}
