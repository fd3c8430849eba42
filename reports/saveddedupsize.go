package reports

import (
	"errors"
	"fmt"
	"math"

	"github.com/keyspread/keyspread/bench/study/dedupsim"
)

// checkDedupSize returns what is wrong with sizes, beginning with the field. What is
// arithmetic is computed again from the parameters.
func checkDedupSize(r *dedupsim.SizeResult) error {
	if err := checkModelled(r.Basis); err != nil {
		return err
	}
	want, err := dedupsim.Size(r.Parameters)
	if err != nil {
		return prefix("parameters: ", err)
	}
	if len(r.Estimates) != len(want.Estimates) {
		return fmt.Errorf("readings has %d entries: want %d", len(r.Estimates), len(want.Estimates))
	}
	sizes := []sameAmount{{"keys", r.Keys, want.Keys}, {"bytes", r.Bytes, want.Bytes}}
	units := inUnits("", r.Bytes, &r.GB, &r.GiB)
	for i, reading := range r.Estimates {
		path := fmt.Sprintf("readings[%d].", i)
		units = first(units, inUnits(path, reading.Bytes, &reading.GB, &reading.GiB))
		sizes = append(sizes, sameAmount{path + "entryBytes", reading.EntryBytes, want.Estimates[i].EntryBytes}, sameAmount{path + "bytes", reading.Bytes, want.Estimates[i].Bytes})
	}
	sizes = append(sizes,
		sameAmount{"sweep.rows", r.Sweep.Rows, want.Sweep.Rows}, sameAmount{"sweep.retainedRows", r.Sweep.RetainedRows, want.Sweep.RetainedRows},
		sameAmount{"sweep.peakRows", r.Sweep.PeakRows, want.Sweep.PeakRows}, sameAmount{"sweep.rowsPerSweep", r.Sweep.RowsPerSweep, want.Sweep.RowsPerSweep},
		sameAmount{"sweep.batches", r.Sweep.Batches, want.Sweep.Batches}, sameAmount{"ttl.requiredSeconds", int64(r.TTL.Required), int64(want.TTL.Required)},
	)
	if (r.Partitions == nil) != (want.Partitions == nil) {
		return errors.New("partitions does not match parameters.partitions: it is null if and only if that is 0")
	}
	if p := r.Partitions; p != nil {
		sizes = append(sizes,
			sameAmount{"partitions.count", int64(p.Count), int64(want.Partitions.Count)},
			sameAmount{"partitions.meanKeys", p.MeanKeys, want.Partitions.MeanKeys}, sameAmount{"partitions.meanBytes", p.MeanBytes, want.Partitions.MeanBytes},
			sameAmount{"partitions.hottestKeys", p.HottestKeys, want.Partitions.HottestKeys}, sameAmount{"partitions.hottestBytes", p.HottestBytes, want.Partitions.HottestBytes})
		if err := first(
			follows(figure{"partitions.hottestShare", &p.HottestShare}, want.Partitions.HottestShare, "parameters"),
			follows(figure{"partitions.hottestRate", &p.HottestRate}, want.Partitions.HottestRate, "parameters"),
			inUnit("partitions.meanGb", &p.MeanGB, p.MeanBytes, gigabyte, "meanBytes"), inUnit("partitions.hottestGb", &p.HottestGB, p.HottestBytes, gigabyte, "hottestBytes"),
		); err != nil {
			return err
		}
	}
	for _, s := range sizes {
		if s.value != s.want {
			return fmt.Errorf("%s is %d, but from parameters follows %d", s.name, s.value, s.want)
		}
	}
	return first(
		units,
		follows(figure{"sweep.deletesPerSec", &r.Sweep.DeletesPerSec}, want.Sweep.DeletesPerSec, "parameters"),
		follows(figure{"sweep.overRetention", &r.Sweep.OverRetention}, want.Sweep.OverRetention, "parameters"),
		checkDedupStores(r), checkDedupFilters(r), checkDedupWaysOut(r),
	)
}

// A sameAmount is a named number that another must equal.
type sameAmount struct {
	name        string
	value, want int64
}

const (
	megabyte = 1e6
	gigabyte = 1e9
	gibibyte = 1 << 30
)

// inUnit checks that a figure is so many bytes in a unit.
func inUnit(name string, value *float64, bytes int64, unit float64, from string) error {
	return follows(figure{name, value}, float64(bytes)/unit, from)
}

// inUnits checks the figures beside bytes.
func inUnits(path string, bytes int64, gb, gib *float64) error {
	return first(inUnit(path+"gb", gb, bytes, gigabyte, "bytes"), inUnit(path+"gib", gib, bytes, gibibyte, "bytes"))
}

// nodesFor returns how many nodes of so much memory hold the bytes.
func nodesFor(bytes, memory int64) int64 { return (bytes-1)/memory + 1 }

func checkDedupStores(r *dedupsim.SizeResult) error {
	for i, s := range r.Stores {
		path := fmt.Sprintf("stores[%d].", i)
		if err := figures(figure{"bytesPerEntry", &s.BytesPerEntry}, figure{"claimsPerSecond", &s.ClaimsPerSecond}, figure{"load", s.Load},
			figure{"batchClaimsPerSecond", &s.BatchClaimsPerSecond}, figure{"batchLoad", s.BatchLoad}, figure{"bytesPerEntryLeast", &s.BytesPerEntryMin}, figure{"bytesPerEntryMost", &s.BytesPerEntryMax}); err != nil {
			return prefix(path, err)
		}
		var bytes *float64
		if s.Bytes != nil {
			bytes = count(*s.Bytes)
		}
		want := math.NaN()
		if s.BytesPerEntry > 0 {
			want = s.BytesPerEntry * float64(r.Keys)
		}
		load := func(claims float64) float64 {
			if claims == 0 {
				return math.NaN()
			}
			return r.Parameters.Rate / claims
		}
		if bytes != nil && !math.IsNaN(want) && math.Abs(*bytes-want) <= 1 { // rounded up
			want = *bytes
		}
		if err := first(follows(figure{"bytes", bytes}, want, "bytesPerEntry and keys"), follows(figure{"load", s.Load}, load(s.ClaimsPerSecond), "rate and claimsPerSecond"),
			follows(figure{"batchLoad", s.BatchLoad}, load(s.BatchClaimsPerSecond), "rate and batchClaimsPerSecond"),
			together(s.Bytes != nil, "bytes", figure{"gb", s.GB}, figure{"gib", s.GiB})); err != nil {
			return prefix(path, err)
		}
		if s.Bytes != nil {
			if err := inUnits("", *s.Bytes, s.GB, s.GiB); err != nil {
				return prefix(path, err)
			}
		}
		if err := checkNodes(s, r.Parameters.MemoryBytes); err != nil {
			return prefix(path, err)
		}
	}
	return nil
}

func checkNodes(s dedupsim.StoreSize, memory int64) error {
	known := s.Bytes != nil && s.InMemory && memory > 0
	switch {
	case known != (s.Nodes != nil):
		return errors.New("nodes is there if and only if bytes, inMemory and parameters.memoryBytes are")
	case known && *s.Nodes != nodesFor(*s.Bytes, memory):
		return fmt.Errorf("nodes is %d, but from bytes and parameters.memoryBytes follows %d", *s.Nodes, nodesFor(*s.Bytes, memory))
	}
	return nil
}

// largestBlock is the most bytes to which the size of a filter is rounded up.
const largestBlock = 64

func checkDedupFilters(r *dedupsim.SizeResult) error {
	for i, f := range r.Filters {
		err := first(
			shares(figure{"target", &f.Target}, figure{"falsePositive", &f.FalsePositive}),
			figures(figure{"bitsPerKey", &f.BitsPerKey}, figure{"droppedPerTtl", &f.DroppedPerTTL}),
			notNegative(amount{"hashes", int64(f.Hashes)}, amount{"fingerprint", int64(f.Fingerprint)}, amount{"bytes", f.Bytes}, amount{"twoGenerationsBytes", f.TwoGenerationsBytes}),
			upTo(f.TwoGenerationsBytes, amount{"bytes", f.Bytes}),
			within(0, float64(r.Keys), figure{"droppedPerTtl", &f.DroppedPerTTL}),
			inUnit("mb", &f.MB, f.Bytes, megabyte, "bytes"), inUnit("twoGenerationsMb", &f.TwoGenerationsMB, f.TwoGenerationsBytes, megabyte, "twoGenerationsBytes"),
		)
		// A filter is no smaller than its bits, and has at most one block more.
		if bytes := float64(r.Keys) * f.BitsPerKey / 8; err == nil && !(float64(f.Bytes) >= bytes*(1-slack) && float64(f.Bytes) <= (bytes+largestBlock)*(1+slack)) {
			err = fmt.Errorf("bytes is %d, but from keys and bitsPerKey follows %.0f", f.Bytes, math.Ceil(bytes))
		}
		if err != nil {
			return prefix(fmt.Sprintf("filters[%d].", i), err)
		}
	}
	return nil
}

func checkDedupWaysOut(r *dedupsim.SizeResult) error {
	for i, way := range r.Mitigations {
		bytes := float64(way.Keys) * float64(r.Parameters.EntryBytes)
		err := first(
			upTo(r.Keys, amount{"keys", way.Keys}), notNegative(amount{"durableBytes", way.DurableBytes}),
			follows(figure{"bytes", count(way.Bytes)}, bytes, "keys and entryBytes"),
			follows(figure{"saved", &way.Saved}, 1-float64(way.Bytes)/float64(r.Bytes), "bytes"),
			inUnits("", way.Bytes, &way.GB, &way.GiB),
		)
		if err != nil {
			return prefix(fmt.Sprintf("waysOut[%d].", i), err)
		}
	}
	return nil
}
