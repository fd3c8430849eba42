package placement

import (
	"slices"

	"github.com/keyspread/keyspread/bench/metrics"
	"github.com/keyspread/keyspread/bench/profile"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// observe replaces the simulated loads of r with those observed in the input.
func (s *Spreader) observe(r *Spread) {
	observed := s.Topic.Observed
	explained := s.Topic.Explains(s.client)
	r.Basis, r.Undecided, r.Warnings, r.HotKey = "measured", []Undecided{}, []string{}, nil
	for p := range r.Load {
		r.Load[p] = Load{Partition: p}
	}
	for _, t := range observed.Totals {
		r.Load[t.Partition].Records, r.Load[t.Partition].Bytes = t.Records, t.Bytes
	}
	load, _ := r.loads()
	busiest := heaviest(load)

	var parts []profile.PartitionTotal
	var hot profile.PartitionTotal // the largest key's load on the busiest partition
	hotIndex := -1
	for i := range s.keys.Len() {
		parts = observed.AppendKey(parts[:0], i)
		if p, ok := s.placements[i].Partition(); ok && explained && !observed.HasKeys() {
			parts = append(parts, profile.PartitionTotal{Partition: p, Records: s.keys.Records(i), Bytes: s.keys.Bytes(i)})
		}
		for _, part := range parts {
			r.Load[part.Partition].Keys++
			if part.Partition == busiest && s.keys.Key(i) != nil && r.Of(part.Records, part.Bytes) > r.Of(hot.Records, hot.Bytes) {
				hot, hotIndex = part, i
			}
		}
		if s.keys.Key(i) == nil && s.keys.Records(i) > 0 {
			r.Warnings = append(r.Warnings, "the loads include "+units.Plural(s.keys.Records(i), "record")+" without a key")
		}
		if len(parts) > 0 {
			s.placements[i] = partition.Placement(parts[0].Partition)
		}
		if rank := slices.Index(s.top, i); rank >= 0 {
			r.TopKeys[rank].Partition = nil
			if len(parts) == 1 {
				r.TopKeys[rank].Partition = new(parts[0].Partition)
			}
		}
	}

	_, keys := r.loads()
	r.measure(&s.meter, load, keys, r.bytes())
	r.TenantCount, r.Tenants = s.tenants.count, s.tenants.spread(s.placements, r.Partitions)
	if !explained {
		r.Client = "observed"
	}
	if !explained || len(s.undecided) > 0 { // These metrics assume that every record is placed by a hash of its key.
		r.Floor, r.CVExpected, r.Occupancy = nil, nil, nil
	}
	if hotIndex >= 0 {
		weight, total := r.Of(hot.Records, hot.Bytes), float64(sum(load))
		r.HotKey = &HotKey{
			TopKey: TopKey{
				KeyText: s.keys.Text(hotIndex, s.encoding), Records: hot.Records, Bytes: hot.Bytes,
				Share: float64(weight) / total, Partition: &busiest,
			},
			ExcessShare: finite(metrics.ExcessShare(weight, load[busiest], total/float64(r.Partitions), r.Partitions)),
		}
	}
}
