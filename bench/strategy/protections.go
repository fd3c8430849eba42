package strategy

import (
	"maps"
	"math"
	"slices"
	"time"

	"gonum.org/v1/gonum/floats"

	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/routers"
)

// Protections returns the strategies that keep a lasting surge of one tenant from delaying the other tenants: [Quota],
// [Dedicated] and, if the topic has more than one partition, [PerTenant]. Each chooses its parameters from the traffic.
//
// [FairQueue] is left out because it absorbs only a short burst, and [ShuffleShard] because it protects only some of the
// tenants.
func Protections(partitions int) []Strategy {
	list := []Strategy{&Quota{}, &Dedicated{}}
	if partitions > 1 {
		list = append(list, &PerTenant{})
	}
	return list
}

// TenantRoom is the headroom with which [Dedicated] and [PerTenant] size a tenant's own partitions: the tenant can send 1.2
// times its peak rate before its consumers exceed the target. With less, the next busy day would exceed the target. More
// would take further consumers.
const TenantRoom = 1.2

// TenantPeaks holds the peak rate of each tenant, from which [Dedicated] and [PerTenant] work out how many consumers a tenant
// needs. It has no exported fields or methods, because only those strategies read it.
type TenantPeaks struct {
	// Rates are per second, in the unit of StreamInfo.Throughput.
	rates    []float64         // by tenant, each in its own busiest period
	total    float64           // in the topic's busiest period
	atTotal  map[int32]float64 // by tenant, in that period
	capacity float64           // of one consumer
	limit    float64           // the part of that capacity which the target allows

	// These amounts are for the whole run. Maps for all keys would take longer than the simulation does.
	owned  []float64           // by key, if that has one tenant
	shared []map[int32]float64 // by tenant and any other key

	partitions, consumers int
}

// MeasureTenants reads a stream to its end, and returns the peak rates of its tenants. bench.Run calls it to provide
// [StreamInfo.TenantPeaks]. info.Tenants must not be nil.
//
// Rates are averaged over the window, or over a tenth of the stream if that is shorter. Steady traffic, without bursts, is
// averaged over the whole stream. owners[i] is the index of the consumer that reads partition i, counted from 0.
func MeasureTenants(info StreamInfo, stream *traffic.Stream, window time.Duration, owners []int) *TenantPeaks {
	p := &TenantPeaks{
		rates:      make([]float64, len(info.Tenants.Names)),
		owned:      make([]float64, info.Keys.Len()),
		capacity:   info.Throughput.PerSecond * float64(max(1, info.ThreadsEach)),
		partitions: len(owners), consumers: slices.Max(owners) + 1,
	}
	p.limit = info.target() * p.capacity
	for range p.rates {
		p.shared = append(p.shared, map[int32]float64{})
	}
	length := stream.Duration() + 1 // The busiest part of steady traffic would be only chance.
	if !info.Rates.Steady() {
		const fewestPeriods = 10 // Fewer would average away a burst in a short run, and more would have too few records.
		length = min(int64(window), length/fewestPeriods+1)
	}
	period, rates := int64(0), map[int32]float64{}
	for b := new(routers.Batch); stream.Next(b); {
		for i, tenant := range b.Tenant {
			if index := b.Time[i] / length; index != period {
				p.add(rates)
				period, rates = index, map[int32]float64{}
			}
			rate := 1e9 / float64(length)
			if info.Throughput.Bytes {
				rate *= float64(b.Bytes[i])
			}
			if key := b.Key[i]; info.Tenants.owns(tenant, key) {
				p.owned[key] += rate
			} else {
				p.shared[tenant][key] += rate
			}
			rates[tenant] += rate
		}
	}
	p.add(rates)
	return p
}

// owns reports whether only one tenant has a key.
func (f *TenantInfo) owns(tenant, key int32) bool {
	if key == routers.NullKey || f.Owner == nil {
		return false
	}
	owner, ok := f.Owner(int(key))
	return ok && owner == tenant
}

// add takes the rates of the tenants in one period.
func (p *TenantPeaks) add(rates map[int32]float64) {
	var total float64
	for _, tenant := range slices.Sorted(maps.Keys(rates)) { // The order of a map would change the last bits of the sum.
		total += rates[tenant]
		p.rates[tenant] = max(p.rates[tenant], rates[tenant])
	}
	if total > p.total {
		p.total, p.atTotal = total, rates
	}
}

// usable returns the peak rate that one consumer of a pool may have.
func (p *TenantPeaks) usable() float64 { return p.limit / TenantRoom }

// consumersFor returns the fewest consumers that a tenant needs to itself, if each reads so many consecutive partitions.
func (p *TenantPeaks) consumersFor(info StreamInfo, tenant int32, each int) int {
	keys := slices.Sorted(maps.Keys(p.shared[tenant])) // The order of a map would change the last bits of the sums.
	var amounts []float64
	for _, key := range keys {
		amounts = append(amounts, p.shared[tenant][key])
	}
	for key, amount := range p.owned {
		if amount > 0 && info.Tenants.owns(tenant, int32(key)) {
			keys, amounts = append(keys, int32(key)), append(amounts, amount)
		}
	}
	peak, total := p.rates[tenant], floats.Sum(amounts)
	if total == 0 {
		return 1
	}
	// busiest returns the rate of the busiest of n consumers, and that of the largest key, which no number divides.
	busiest := func(n int) (consumer, largest float64) {
		loads, spread := make([]float64, n), 0.0
		for i, key := range keys {
			var serialised []byte
			if key >= 0 {
				serialised = info.Keys.Key(int(key))
			}
			rate := peak * amounts[i] / total
			if at, hashed := info.Topic.Client.Place(serialised, n*each).Partition(); hashed {
				loads[at/each] += rate
				largest = max(largest, rate)
			} else {
				spread += rate
			}
		}
		return slices.Max(loads) + spread/float64(n), largest
	}
	_, largest := busiest(1)
	aim := max(p.usable(), TenantRoom*largest)
	n := min(int(math.Ceil(peak/aim)), maxPoolPartitions/each)
	// Beyond twice the number for even load, further consumers would be mostly idle. Each step hashes every key, so
	// large pools grow by a sixteenth.
	const stepDivisor = 16
	for most := min(2*n, maxPoolPartitions/each); n < most; n = min(most, n+max(1, n/stepDivisor)) {
		if rate, _ := busiest(n); rate <= aim {
			break
		}
	}
	return n
}

// maxPoolPartitions repeats the maximum in the tags of [Dedicated] and [Pool], so that a scenario can state every size.
const maxPoolPartitions = 10_000

// pools divides the consumers of the topic. The tenants that share the rest keep what they need, so the largest tenant
// may get too small a pool. A further tenant gets a pool only if all of it fits.
func (p *TenantPeaks) pools(info StreamInfo) []Pool {
	pools := []Pool{}
	each := p.partitions / p.consumers // Partitions protect nobody while their consumer also reads shared ones.
	free, shared := p.consumers, p.total
	for _, tenant := range traffic.Largest(p.consumers, len(p.rates), func(i int) float64 { return p.rates[i] }) {
		name := partition.TenantName(info.Tenants.Names[tenant])
		if name.IsZero() || !sizing.NeedsPool(p.rates[tenant], p.limit) {
			continue
		}
		rest := shared - p.atTotal[int32(tenant)]
		spare := free - max(1, int(math.Ceil(rest/p.usable())))
		consumers := p.consumersFor(info, int32(tenant), each)
		if len(pools) == 0 && free > 1 {
			// The others give up their room to grow if that lets the tenant keep up.
			if tight := free - max(1, int(math.Ceil(rest/TenantRoom/p.usable()))); float64(tight)*p.capacity > p.rates[tenant] {
				spare = tight
			}
			consumers = max(1, min(consumers, spare))
		} else if consumers > spare {
			continue
		}
		pools = append(pools, Pool{TenantSelection{Tenants: []partition.Name{name}}, consumers * each})
		free -= consumers
		shared = rest
	}
	return pools
}
