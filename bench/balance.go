package bench

import (
	"cmp"
	"slices"

	"github.com/keyspread/keyspread/bench/internal/collect"
	"github.com/keyspread/keyspread/bench/internal/keyload"
	"github.com/keyspread/keyspread/bench/internal/sizing"
	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/routers"
	"github.com/keyspread/keyspread/salting"
)

// A balanceCollector measures the load of each partition, and finds the keys that cause it.
type balanceCollector struct {
	stream    *sharedStream
	load      *keyload.Traffic
	producers *producers
	createdAt []int64 // creation time of each slot, which is a partition of any topic
	ofPeak    float64 // see Experiment.ofPeak
	loads     *collect.Loads
	keyLoads  *collect.KeyLoads
}

func newBalanceCollector(d *deployment, createdAt []int64) *balanceCollector {
	return &balanceCollector{
		stream:    d.stream,
		load:      d.stream.load(d.experiment, nil),
		producers: d.producers,
		createdAt: createdAt,
		ofPeak:    cmp.Or(d.experiment.ofPeak, 1),
		loads:     collect.NewLoads(len(createdAt)),
		keyLoads:  collect.NewKeyLoads(d.stream.watch, len(createdAt)),
	}
}

// fill sets the load of each partition and the imbalance, which is the highest ratio of a partition's load to its even
// load. The busiest partition limits a topic, so the maximum says more than a variance would.
func (c *balanceCollector) fill(r *Result, layout routers.Layout) {
	var imbalance, bytesImbalance float64
	var heaviest int
	bytes, existing := c.loads.Bytes(), c.slotsPerPhase()
	for slot, records := range c.loads.Records() {
		topic, number := layout.At(slot)
		even, evenBytes := c.evenLoad(slot, existing)
		r.Load = append(r.Load, SlotLoad{
			Topic: partition.TenantName(layout[topic].Name),
			Load:  traffic.Load{Partition: number, Records: records, Bytes: bytes[slot]},
			Even:  even,
		})
		r.Records += records
		r.Bytes += bytes[slot]
		if even > 0 && float64(records)/even > imbalance {
			imbalance = float64(records) / even
			heaviest = slot
		}
		if evenBytes > 0 {
			bytesImbalance = max(bytesImbalance, float64(bytes[slot])/evenBytes)
		}
	}
	if r.Bytes > 0 {
		r.BytesImbalance = &bytesImbalance
	}
	if r.Records > 0 {
		r.Imbalance = &imbalance
		r.Heaviest = c.describe(heaviest)
	}
	r.HeavyKeys = c.heavyKeys()
	r.ImbalanceFloor = c.imbalanceLowerBound(r)
}

// imbalanceLowerBound returns max(1, N·p/d), where the largest key has share p and uses d of N
// partitions. It returns nil if the partition count changes.
//
// At best, the key puts p/d of the traffic on each of its partitions, where the mean is 1/N. For example, an unsalted
// key with 25% of the traffic on 12 partitions gives at least 3, whatever the hash function.
func (c *balanceCollector) imbalanceLowerBound(r *Result) *float64 {
	records, slots := c.keyLoads.Heaviest()
	if slots == 0 || len(c.producers.phases) > 1 {
		return nil
	}
	return finite(max(1, metrics.OverMean(float64(records)/float64(slots), float64(r.Records)/c.ofPeak, len(r.Load))))
}

// evenLoad returns the load that a partition would receive if traffic were always spread evenly
// over the partitions that exist at the time. existing holds the partition count of each phase.
//
// The plain mean would make a topic look unbalanced just because some of its partitions were added late.
func (c *balanceCollector) evenLoad(slot int, existing []int) (records, bytes float64) {
	for i, p := range c.producers.phases {
		if c.createdAt[slot] > p.from {
			continue
		}
		records += float64(p.records) / float64(existing[i])
		bytes += float64(p.bytes) / float64(existing[i])
	}
	return records / c.ofPeak, bytes / c.ofPeak
}

// slotsPerPhase counts the partitions of all topics in each phase. phase.partitions covers only the main topic.
func (c *balanceCollector) slotsPerPhase() []int {
	counts := make([]int, len(c.producers.phases))
	for i, p := range c.producers.phases {
		for _, since := range c.createdAt {
			if since <= p.from {
				counts[i]++
			}
		}
	}
	return counts
}

// describe returns a slot with its largest key.
func (c *balanceCollector) describe(slot int) *Heaviest {
	h := &Heaviest{Slot: slot}
	if key, records, ok := c.keyLoads.Top(slot); ok {
		h.TopKey = &KeyLoad{Key: c.stream.keyName(int(key)), Records: records}
	}
	return h
}

// heavyKeys lists the dominant keys and how the strategy salts them.
func (c *balanceCollector) heavyKeys() []HeavyKey {
	phases := c.producers.phases
	halfMeanLoad := sizing.HotLoad / float64(phases[len(phases)-1].partitions)
	list := []HeavyKey{}
	shares := c.peakShares()
	for _, key := range traffic.Largest(maxHeavyKeys, c.stream.keys.Len(), shares) {
		if shares(key) < halfMeanLoad {
			break
		}
		h := HeavyKey{Key: c.stream.keyName(key), PeakShare: shares(key), Salting: []KeySalting{}}
		for _, p := range phases {
			slots, available := salting.Parts(p.router, key)
			if len(slots) == 0 {
				continue
			}
			s := KeySalting{Partitions: p.partitions, Parts: len(slots), Possible: min(len(slots), available)}
			// Salted keys are hashed like any other, so two salts can land on one partition.
			slices.Sort(slots)
			s.Reached = len(slices.Compact(slots))
			h.Salting = append(h.Salting, s)
		}
		list = append(list, h)
	}
	return list
}

const maxHeavyKeys = 5 // maximum length of Result.HeavyKeys; it shortens the list and changes no metric

// peakShares returns the highest share of the traffic that a key has in any window of the run. In the counts of the whole
// run, a short burst would disappear.
func (c *balanceCollector) peakShares() func(key int) float64 {
	if c.stream.rates.Steady() {
		return c.stream.shares()
	}
	shares := map[int]float64{}
	for _, k := range c.load.Top {
		key := streamKey(c.load, k.Key)
		for i, w := range c.load.Windows {
			if k.Rates[i] > 0 {
				shares[key] = max(shares[key], k.Rates[i]/w.Total())
			}
		}
	}
	return func(key int) float64 { return shares[key] }
}
