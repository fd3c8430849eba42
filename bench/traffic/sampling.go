package traffic

import (
	"math"
	"math/rand/v2"
	"slices"

	"github.com/axiomhq/hyperloglog"

	"github.com/keyspread/keyspread/bench/finding"
	"github.com/keyspread/keyspread/partition"
	"github.com/keyspread/keyspread/partition/keytable"
)

// This file keeps a [Counter] within a memory limit. Dropping the light keys would not do: together they can have most
// of the records, and the heavy keys would then look hotter than they are. Instead, some light keys carry the load of
// the others, so the totals stay exact and the loads of partitions stay unbiased.

const (
	// entryBytes is an estimate of the memory for a key or tenant, without its text. Memory is accounted and not
	// measured, so that the same input and limit always give the same sample. A higher value shrinks the table sooner.
	entryBytes = 48
	// minKeys is the size of a table that never shrinks, however low the limit is. Such a table needs little memory,
	// and a smaller sample would say little about the partitions.
	minKeys = 2048
	// strata is the number of tenants whose totals stay exact. Further tenants share their groups with earlier ones.
	// Each stratum keeps at least one key, so the number must be well below minKeys.
	strata = 256
)

// moduli are multiples of common partition counts. Each divides the next.
//
// Keys with the same hash modulo 2,400 also share a partition among 12, 50 or 200, so moving load between them changes
// no partition's load. Without the moduli, the imbalance of 50 million equally busy keys on 200 partitions was 5.7% too
// high. A later modulus is exact for more partition counts, but needs more keys. Because each divides the next, the
// counts that were exact under one modulus stay exact under a later one.
var moduli = []int{1, 12, 120, 2400, 28_800, 288_000}

// Shrink keeps the counter's memory bounded. If the counter needs more than limit bytes, Shrink drops about half of the keys.
// It then returns a slice with the new index of each key, or -1 for a dropped key. It does nothing and returns nil if the
// counter fits, if limit is 0, or if there are at most 2,048 keys. The result is deterministic.
//
// The totals stay exact, because some of the remaining keys take over the load of the dropped ones. Keys with many records or
// bytes do not change, nor do the null key and the empty key. The others are put into groups by tenant. One key of each group
// is drawn in proportion to its load, and gets the load of the whole group. This is a batch form of Unbiased Space Saving
// (Ting, "Data Sketches for Disaggregated Subset Sum and Frequent Item Estimation", SIGMOD 2018).
//
// The keys of a group also have the same murmur2 hash modulo some number M, such as 120 or 2,400, which grows with the number
// of keys per tenant. For the Java client, the load of each partition therefore stays exact if the partition count divides M.
func (c *Counter) Shrink(limit int64) []int32 {
	if limit == 0 || c.size <= limit || c.Len() <= minKeys {
		return nil
	}
	return c.halve()
}

// halve omits the keys that draw has not chosen, and repairs everything that refers to a key by its index. It returns
// the new index of each key, or -1.
func (c *Counter) halve() []int32 {
	c.shrinking.Lock()
	defer c.shrinking.Unlock()
	c.epoch++
	c.startSampling()
	c.padExtra()
	// lost is the most records of its own that any key loses in this round. An omitted key also enters the sketch, so
	// that it still counts as a distinct key.
	t, index, lost := c.table, c.draw(), int64(0)
	for i, to := range index {
		if int(to) != i {
			c.sketch.Insert(t.Key(i))
			lost = max(lost, t.Records(i)-c.extra[i].Records)
			c.extra[to].Records += t.Records(i)
			c.extra[to].Bytes += t.Bytes(i)
		}
	}
	c.undercount += lost // The same key can be omitted every time.
	// Combine overwrites index with the new positions. Tenants may vanish too, so the memory is accounted afresh.
	c.names = t.Combine(index)
	c.size = 0
	clear(c.tenants)
	for number, name := range c.names {
		c.tenants[name] = number
		c.size += entryBytes + int64(len(name))
	}
	for i, to := range index {
		if to >= 0 {
			c.extra[to] = c.extra[i]
			c.size += int64(len(t.Key(int(to))))
			for range t.Tenants(int(to)) {
				c.size += entryBytes
			}
		}
	}
	c.extra = c.extra[:t.Len()]
	if c.null >= 0 {
		c.null = int(index[c.null])
	}
	// The slots of omitted keys become free. That breaks the chains of linear probing, so the index is rebuilt.
	for at, s := range c.slots {
		if s.index() >= 0 {
			c.slots[at] = newSlot(s.hash(), int(index[s.index()]))
		}
	}
	c.rehash(len(c.slots))
	return index
}

// draw returns the index of the key that takes the load of each key.
//
// A key that is drawn with the probability weight/total and then takes the total keeps its expected load. That is why
// the sample is unbiased.
func (c *Counter) draw() []int32 {
	t := c.table
	records, bytes := t.Total()
	perByte := float64(records) / float64(max(1, bytes)) // Records and bytes get the same total weight.
	// A key without records still weighs 1, because a group's weight of 0 means that the group is not open. The
	// conversion around the product forbids a fused multiply-add, which would round differently on some CPUs.
	weight := func(i int) float64 { return float64(max(1, t.Records(i))) + float64(float64(t.Bytes(i))*perByte) }
	// A key at or above the threshold stays as it is, and lighter keys form groups of about that weight. Each pass
	// lowers the threshold towards the one that keeps half of the keys. Stopping after fewer passes leaves the
	// threshold too high, which omits more keys than necessary but causes no bias.
	const passes = 4
	threshold := math.Inf(1)
	for range passes {
		light, groups := 0.0, t.Len()/2
		for i := range t.Len() {
			if w := weight(i); w < threshold {
				light += w
			} else {
				groups--
			}
		}
		threshold = light / float64(max(1, groups))
	}
	// Each combination of a stratum and a remainder of the hash ends with an unfinished group, which keeps a key
	// however light it is. The modulus is the largest for which those groups keep at most one key in keysPerOpenGroup.
	// A lower value would make more partition counts exact, but free less memory.
	const keysPerOpenGroup = 16
	tenants, modulus := min(len(c.names), strata), 1
	for _, m := range moduli {
		if keysPerOpenGroup*tenants*m <= t.Len() {
			modulus = m
		}
	}
	open := make([]struct {
		first  int
		weight float64
	}, tenants*modulus)
	// The seed comes from the counts, so it differs from round to round but not between two runs on the same input.
	random := rand.New(rand.NewPCG(uint64(records), uint64(t.Len())))
	// Until the last loop, the first key of a group points to the drawn key, and the others point to the first.
	into, stratum, tenant := make([]int32, t.Len()), 0, c.names[0]
	for i := range into {
		w := weight(i)
		into[i] = int32(i)
		// Some clients do not hash the null key or the empty key, so these must not exchange load with other keys.
		if w >= threshold || len(t.Key(i)) == 0 {
			continue
		}
		if name := t.Tenant(i); name != tenant {
			stratum = int(c.tenants[name]) % strata
			tenant = name
		}
		// The Java client also clears the sign bit of the hash before it takes the remainder.
		g := &open[stratum*modulus+int(partition.Murmur2(t.Key(i))&math.MaxInt32)%modulus]
		if g.weight == 0 || g.weight >= threshold {
			g.first = i
			g.weight = 0
		}
		into[i] = int32(g.first)
		g.weight += w
		// This is weighted reservoir sampling with one place. Replacing the drawn key with the probability w/g.weight
		// leaves each key so far drawn in proportion to its weight, in one pass.
		if random.Float64()*g.weight < w {
			into[g.first] = int32(i)
		}
	}
	for i, first := range into {
		if int(first) < i {
			into[i] = into[first]
		}
	}
	return into
}

// startSampling creates the HyperLogLog sketch, which estimates the number of distinct keys once the table no longer
// has them all. A count of the omitted keys would not do, because a key can be omitted and come back many times.
func (c *Counter) startSampling() {
	if c.sketch == nil {
		c.sketch = hyperloglog.NewNoSparse() // 16 KiB, with a standard error of 0.8%
	}
}

// Include tells the counter that the keys being added come from a sampled table, whose [keytable.Table.Sampling] is s. The
// counter's own table then also counts as sampled. Include does nothing if s is nil.
//
// Set sameKeys if the keys are added with the same bytes, and not in another encoding. Only then can the sketch in s be used
// to estimate the number of distinct keys.
func (c *Counter) Include(s *keytable.Sampling, sameKeys bool) {
	if s == nil {
		return
	}
	c.startSampling()
	c.undercount += s.Undercount
	c.distinct = max(c.distinct, s.Keys)
	c.atLeast = c.atLeast || s.AtLeast
	// A sketch holds hashes of the keys' bytes. After another encoding, the same key would count twice.
	var sketch hyperloglog.Sketch
	if !sameKeys || sketch.UnmarshalBinary(s.Sketch) != nil || c.sketch.Merge(&sketch) != nil {
		c.unsketched = true
	}
}

// MarkMerged tells the counter that it holds the keys of several tables. Call it after [Counter.Include]. Unless every sampled
// table had a usable sketch, it is unknown how many keys they share, so the number of distinct keys is reported as a lower
// bound.
func (c *Counter) MarkMerged() { c.atLeast = c.unsketched }

// sampling returns nil if no key was omitted.
func (c *Counter) sampling() *keytable.Sampling {
	if c.sketch == nil {
		return nil
	}
	for i := range c.Len() {
		c.sketch.Insert(c.table.Key(i))
	}
	c.padExtra()
	s := &keytable.Sampling{AtLeast: c.atLeast, Undercount: c.undercount, Extra: c.extra}
	records, _ := c.table.Total()
	// The estimate can err in either direction, so it is held to what is certain: there are no fewer keys than this
	// table or an included one has, and the estimate cannot exceed the records.
	s.Keys = max(c.Len(), c.distinct, int(min(int64(c.sketch.Estimate()), records)))
	if !c.unsketched {
		s.Sketch, _ = c.sketch.MarshalBinary() // It cannot fail.
	}
	return s
}

// KeyFindings returns the findings to put into [Traffic.Findings] for a table of keys: one if the table is only a sample of
// the keys, and one if some keys have several tenants. [FromRecords] calls it for you.
func KeyFindings(keys *keytable.Table) (list []finding.Finding) {
	if s := keys.Sampling(); s != nil && (s.Undercount > 0 || !keys.HasRemainder()) {
		list = append(list, finding.Finding{Code: finding.SampledKeys, Count: s.Undercount, Total: int64(s.Keys)})
	}
	if n := keys.SharedKeys(); n > 0 {
		tenants := slices.DeleteFunc(slices.Clone(keys.TenantNames()), func(name string) bool { return name == "" })
		list = append(list, finding.Finding{Code: finding.SharedKeys, Count: int64(n), Total: int64(len(tenants))})
	}
	return list
}
