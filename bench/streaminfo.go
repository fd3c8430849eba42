package bench

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/strategy"
	"github.com/keyspread/keyspread/bench/traffic"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition/routers"
)

// streamInfo returns what a strategy may know in advance about the traffic, the topic and the consumers. It lacks the
// quotas, which only a [quotaModel] can add, because they depend on the routing.
func streamInfo(spec replicationSpec, stream *sharedStream) strategy.StreamInfo {
	e := spec.Experiment
	info := strategy.StreamInfo{
		Topic:       e.Topic.Resized(e.maxPartitions()),
		Unkeyed:     *e.Unkeyed,
		Keys:        stream.keys,
		Rates:       stream.rates,
		Window:      e.Peak,
		Tenants:     stream.tenants,
		Producers:   e.Traffic.Producers,
		Seed:        stream.seed,
		Target:      e.target(),
		RecordBytes: e.Traffic.MeanSize(),
		Throughput:  units.Rate{PerSecond: e.threadRate(), Bytes: e.Group.Service.PerByte},
	}
	if info.Tenants != nil {
		info.Tenants = new(*info.Tenants)
		info.Tenants.Noisy = indexesOf[int32](info.Tenants.Names, stream.noisyTenants(spec))
	}
	info.ThreadsEach = e.Group.Threads
	info.Owners = func(n int) []int { return e.groupOn(routers.Layout{{Partitions: n}}, e.consumersOn(n)).Owners }
	info.Peaks = func() *traffic.Peaks { return stream.peaks(e) }
	if !e.Group.ParallelPartitions {
		info.Threads = e.Group.Consumers * max(1, e.Group.Threads)
	}
	info.Unkeyed.Seed = stream.seed
	info.TenantPeaks = func() *strategy.TenantPeaks { return stream.tenantPeaks(e, info) }
	return info
}

// sized returns a strategy with the sizes that follow from the traffic.
func sized(s strategy.Strategy, info strategy.StreamInfo) (strategy.Strategy, error) {
	sizer, ok := s.(strategy.Sizer)
	if !ok {
		return s, nil
	}
	s, err := sizer.Sized(info)
	if err == nil && isNil(s) {
		return nil, fmt.Errorf("%T.Sized returned a nil strategy and no error", sizer)
	}
	return s, err
}
