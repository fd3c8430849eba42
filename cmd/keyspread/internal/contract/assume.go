package contract

import (
	"fmt"

	"github.com/keyspread/keyspread/partition"
)

// Assume adds what the user says of a topic to its contract. The encoding may be nil, and is an error if the file names another.
// The keys of a compacted or joined topic must not move.
func (c *Contract) Assume(encoding *partition.KeyEncoding, compacted, joined bool) error {
	if compacted {
		c.cleanup = compacts
	}
	c.joined = c.joined || joined
	switch {
	case encoding == nil:
	case c.statesEncoding() && !c.KeyEncoding.Equal(*encoding):
		return fmt.Errorf("%s already names the key encoding %v; remove --key-encoding", c.Name, c.KeyEncoding)
	default:
		c.KeyEncoding = *encoding
	}
	return nil
}
