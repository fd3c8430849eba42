package bench

import (
	"math"
	"slices"
	"time"

	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// TenantStrategies returns strategies that protect the other tenants of e from the one with the highest peak rate: a
// quota if one would help, fair queuing and, if there are enough partitions, dedicated partitions and shuffle
// sharding. Their parameters are estimates for [Run] to confirm. It returns nil for fewer than two tenants.
//
// It returns a [*finding.FieldError] if the experiment is invalid.
func TenantStrategies(e *Experiment) (list []strategy.Strategy, err error) {
	if err := e.Validate(); err != nil {
		return nil, err
	}
	e = e.withDefaults()
	n := e.Topic.Partitions
	stream, err := openStream(e, e.Seed, n)
	if err != nil || len(stream.noisy) == 0 {
		return nil, err
	}
	periods, err := tenantPeriods(e, stream)
	if err != nil {
		return nil, err
	}
	if quota := quotaFor(periods, stream.noisy[0]); quota != nil {
		list = append(list, &strategy.Shared{Sharing: strategy.Sharing{Quota: quota}})
	}
	list = append(list, &strategy.Shared{Sharing: strategy.Sharing{Fair: true}})
	if n > 1 {
		noisy := strategy.TenantSelection{Top: 1}
		if stream.tenants.ByRate()[0] != stream.noisy[0] {
			noisy = strategy.TenantSelection{Tenants: []partition.Name{stream.tenantName(int(stream.noisy[0]))}}
		}
		list = append(list, &strategy.Dedicated{TenantSelection: noisy, Partitions: dedicatedPartitions(periods, n)})
	}
	// Otherwise every tenant's shard would be the whole topic.
	if n > strategy.DefaultShardSize {
		list = append(list, &strategy.ShuffleShard{})
	}
	return list, nil
}

const (
	// tenantPeriodCount is a judgement. More periods would mistake chance for a peak, and fewer would average a burst
	// away.
	tenantPeriodCount = 10
	// tenantUtilisation is the aim for consumers that other tenants use. It is the planner's default limit. Above it,
	// waiting grows quickly: in an M/M/1 queue, from 4 processing times at 80% to 9 at 90%.
	tenantUtilisation = 0.8
	// quotaMargin keeps the quota above the peak rate of every other tenant, because it applies to them too. A fifth is
	// a judgement, for their bursts within a period. A larger margin lets more of the noisy tenant through.
	quotaMargin = 1.2
)

// A tenantPeriod is the traffic in a part of a run, with key hashing.
type tenantPeriod struct {
	rates         []float64 // records/s by tenant
	noisy, others []float64 // by consumer, the utilisation that the noisy tenant and the others cause
}

// tenantPeriods reads the whole stream. Each consumer has consecutive partitions, as with the range assignor.
func tenantPeriods(e *Experiment, stream *sharedStream) ([]tenantPeriod, error) {
	n := e.Topic.Partitions
	router, err := partition.NewMapping(e.Topic.Client, *e.Unkeyed)(stream.keys, n)
	if err != nil {
		return nil, err
	}
	consumers := min(n, e.Group.Consumers)
	periods := make([]tenantPeriod, tenantPeriodCount)
	for i := range periods {
		periods[i].rates = make([]float64, len(stream.tenants.Names))
		periods[i].noisy = make([]float64, consumers)
		periods[i].others = make([]float64, consumers)
	}
	// The +1 keeps the last record within the last period.
	length := stream.Duration()/tenantPeriodCount + 1
	capacity := float64(length) * float64(max(1, e.Group.Threads))
	works := e.Group.Service.Times(e.Seed)
	var slots []int32
	for b := new(partition.Batch); stream.Next(b); {
		slots = resized(slots, b.Len())
		router.Route(b, slots)
		for i, work := range works(b) {
			p := &periods[b.Time[i]/length]
			p.rates[b.Tenant[i]] += 1 / seconds(length)
			load := p.others
			if b.Tenant[i] == stream.noisy[0] {
				load = p.noisy
			}
			load[int(slots[i])*consumers/n] += float64(work) / capacity
		}
	}
	return periods, nil
}

// quotaFor returns the highest quota that leaves every consumer room for the other tenants, without limiting those.
// It returns nil if that would not limit the noisy tenant either.
func quotaFor(periods []tenantPeriod, noisy int32) *strategy.TenantQuota {
	rate := math.Inf(1)
	var noisyPeak, otherPeak float64
	for _, p := range periods {
		for consumer, load := range p.noisy {
			// A quota scales the noisy tenant's load on every consumer alike, so the consumer with the least room for
			// it decides.
			if room := tenantUtilisation - p.others[consumer]; load > max(0, room) {
				rate = min(rate, p.rates[noisy]*room/load)
			}
		}
		noisyPeak = max(noisyPeak, p.rates[noisy])
		otherPeak = max(otherPeak, slices.Max(slices.Concat(p.rates[:noisy], p.rates[noisy+1:])))
	}
	rate = max(rate, quotaMargin*otherPeak)
	if rate >= noisyPeak {
		return nil
	}
	// The rate is an estimate, so it has two significant digits, and a quota must be a whole number.
	return &strategy.TenantQuota{
		Rate:  units.Rate{PerSecond: math.Ceil(units.Round(rate, 2))},
		Burst: units.Duration(100 * time.Millisecond), // The default would let a backlog of a second through.
	}
}

// dedicatedPartitions returns the noisy tenant's share of n partitions, but leaves the others as many as they need.
func dedicatedPartitions(periods []tenantPeriod, n int) int {
	var noisy, others float64 // peak utilisation, if the load were even
	for _, p := range periods {
		noisy = max(noisy, mean(p.noisy))
		others = max(others, mean(p.others))
	}
	if noisy == 0 {
		return 1
	}
	// The first term loads both sides equally. The second leaves the others enough to stay at tenantUtilisation, and
	// applies when the topic is too small for all. Each side gets at least one partition.
	share := min(noisy/(noisy+others), 1-others/tenantUtilisation)
	return max(1, min(int(share*float64(n)), n-1))
}

func mean(values []float64) (mean float64) {
	for _, value := range values {
		mean += value / float64(len(values))
	}
	return mean
}
