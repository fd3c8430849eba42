package views

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/units"
)

// maxProducers returns the size of the fleet that fills a partition's budget with the one record per decay time that
// each producer sends to see the offset. It returns 0 without overflow, or if the size of records is unknown.
func (v planView) maxProducers() int64 {
	if v.Plan == nil || v.Overflow == nil || v.Overflow.ByBytes && v.Demand.RecordBytes == 0 {
		return 0
	}
	records := v.Overflow.PartitionRate * v.Overflow.DecaySeconds
	if v.Overflow.ByBytes {
		records /= float64(v.Demand.RecordBytes)
	}
	return int64(max(1, units.Round(records, 2)))
}

// fleetLimit ends the sentence about what overflow cannot do.
func (c change) fleetLimit() string {
	if c.maxProducers == 0 {
		return "."
	}
	return fmt.Sprintf(", or at this rate with more than about %s.", units.Plural(c.maxProducers, "producer"))
}
