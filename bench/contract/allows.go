package contract

import (
	"cmp"
	"fmt"

	"github.com/keyspread/keyspread/partition"
)

// Allows returns an error if a client that the contract, one that it is compared with
// or somebody who proposes another names cannot have one of the partition counts that a
// check looks at. Ask before [Contract.Check].
func (c *Contract) Allows(o Options) error {
	now := cmp.Or(o.Client, c.Client)
	counts := append([]int{c.Partitions, cmp.Or(o.Partitions, c.Partitions)}, c.AllowedGrowth...)
	for _, client := range append([]*partition.Client{c.Client, now}, c.AllowedClients...) {
		for _, n := range counts {
			if err := client.Allows(n); err != nil {
				return err
			}
		}
	}
	others := c.related()
	if o.Baseline != nil && o.Baseline.Contract != nil {
		others = append(others, o.Baseline.Contract)
	}
	for _, other := range others {
		if err := other.Client.Allows(other.Partitions); err != nil {
			return fmt.Errorf("%s: %w", other.Name, err)
		}
	}
	return nil
}
