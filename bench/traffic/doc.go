// Package traffic describes the workload of a topic: which keys its records have, and when those records are sent. A [Traffic]
// is that description. Packages bench, placement and plan take one, and report what it does to the partitions and the
// consumers.
//
// Start with one of these:
//
//   - [Traffic] describes generated traffic, such as a Zipf workload with tenants and hot keys.
//   - [FromRecords] makes a Traffic from your own records.
//   - [Counter] collects your own keys, if you have only a count for each.
//
// # Generated traffic
//
// This is a Zipf workload of 100,000 users, who together send 5,000 records/s for one minute. The key of a record is its user,
// and the records arrive as a Poisson process:
//
//	t := &traffic.Traffic{
//		Users:    traffic.Population{Count: 100_000, Distribution: traffic.Zipf{S: 1.05}},
//		Rate:     5000,
//		Duration: time.Minute,
//	}
//
// To simulate it, set the field Traffic of a bench.Experiment to t, and call bench.Run. Further fields of [Traffic] add
// tenants, hot keys, bursts and record sizes, or choose another key. If you know the share of your largest key but no Zipf
// exponent, set [Population.Top] instead of Distribution. [ParseKeySpace] reads the descriptions that the command accepts,
// such as "keys=5M,top-key=0.3%".
//
// # Recorded traffic
//
// [FromRecords] takes your own keys. If the records have times, a simulation replays them as they were recorded:
//
//	t, err := traffic.FromRecords(slices.Values([]traffic.Record{
//		{Key: []byte("alice"), Time: start},
//		{Key: []byte("bob"), Time: start.Add(time.Second)},
//		{Key: []byte("alice"), Time: start.Add(3 * time.Second)},
//	}))
//
// If you have only a count for each key, use a [Counter], and state a rate and a duration. A simulation then draws the keys in
// proportion to their counts:
//
//	counter := traffic.NewCounter()
//	for key, records := range map[string]int64{"alice": 900, "bob": 100} {
//		if err := counter.Add([]byte(key), records, 0, ""); err != nil {
//			return err
//		}
//	}
//	t := &traffic.Traffic{Keys: counter.Table(), Rate: 5000, Duration: time.Minute}
//
// # The names of generated keys
//
// Do not write code that looks for a generated key by a name such as "user-0". Select keys by their rates instead, as
// Producer.LargestKeys in package strategy does, or give a key a name of your own in [Traffic.Hot].
//
// The generator calls the users user-0, user-1 and so on, from the busiest to the quietest. Tenants, groups and trends are
// numbered too, starting with tenant-0, country-0 and trend-0. A [Stream] and bench.Generate return these names.
//
// But generated keys only represent your real keys, whose hashes are unknown, and the hash decides the partition. A result for
// these very names would be one arbitrary outcome. So bench.Run and the packages placement and plan repeat the placement for
// up to 1,001 key sets, and report the median. A key set is one random renaming of the generated keys, which replaces the
// first number in a key: user-7 becomes, say, user-402917383, and tenant-2:5 becomes tenant-318204471:5.
//
// A strategy or a partitioner can therefore see one user under many names during a single call. It sees the original names too,
// because it is first tried with those, and because the smallest keys are not always renamed. The field KeepNames of
// bench.Runner turns the renaming off.
//
// These keys are never renamed:
//
//   - All keys of recorded traffic, even if Traffic.Key adds a generated tenant or group to them.
//   - A key that [HotKey.Key] names. If Traffic.Key is a template, this applies to the one key that gets all the extra
//     records. If those are spread over up to 256 keys, it applies to the ones that contain the name. Keys with a session or a
//     time bucket can be renamed nevertheless.
//   - A key that a strategy of package strategy lists by name, while that strategy runs.
//   - Keys that contain no generated name, such as the keys 0 to 7 of the template "{user%8}".
//
// Tenants keep names such as tenant-2, except within a key. But the hash of such a name is just as arbitrary. So when
// bench.Run renames the keys, a strategy that routes by tenant also hashes a renamed form of each generated tenant; see
// TenantInfo.Alias in package strategy. Recorded tenants, and tenants that HotKey.Key names, are hashed under their own names.
//
// # Reading the records
//
// You need the records themselves only to send or analyse them yourself. [Traffic.Open] returns a [Stream], which generates
// them in batches:
//
//	stream, err := t.Open(42) // 42 is the random seed.
//	if err != nil {
//		return err
//	}
//	var batch routers.Batch
//	for stream.Next(&batch) {
//		for i, key := range batch.Key {
//			if key != routers.NullKey {
//				fmt.Printf("%v %s\n", time.Duration(batch.Time[i]), stream.Keys().Key(int(key)))
//			}
//		}
//	}
//
// The records depend only on the Traffic and the seed, and not on the batch size or the number of CPUs. This package has its
// own random samplers, so that they do not depend on the version of a library either.
//
// # Terms
//
// A run is the simulated period, from time 0 to [Traffic.Length]. The base traffic is all records except the extra ones that a
// [HotKey] or [Trends] add. A share is a fraction from 0 to 1. A key index is the position of a key in a [keytable.Table],
// which stores each distinct key once.
package traffic

// The files of this package fit together as follows:
//
//   - Describing traffic: traffic.go has the type Traffic and its validation, and parse.go reads a KeySpace from text.
//     distribution.go and shares.go give each key and tenant its share of the records.
//   - Generating records, for simulations: stream.go combines the users (users.go), keys (keys.go), times (arrivals.go or
//     replay.go), sizes (sizes.go) and hot keys (hotkeys.go), and component.go merges the records in time order. rates.go gives
//     their expected rates. fields.go and derived.go apply a key template, and relation.go says which records must stay in order.
//   - Drawing a count for each key without generating records, for calculations: keyspace.go and expected.go.
//   - Recording real traffic: counter.go counts keys, find.go looks them up on several cores, and sampling.go limits the memory.
//     trace.go, timeline.go and bucketkeys.go keep the times. observed.go checks whether a client would have put the records on
//     the partitions that they were read from.
//   - Random sampling: alias.go and buckets.go pick keys, binomial.go and multinomial.go draw counts, and random.go draws the gaps
//     between records.
