package plancmd

import (
	"cmp"
	"context"
	"strconv"

	"github.com/keyspread/keyspread/bench/placement/cluster"
	"github.com/keyspread/keyspread/bench/plan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/input/profile"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/setup"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui/exit"
	"github.com/keyspread/keyspread/partition"
)

// This file finds the brokers of a plan: those of --brokers, or those of a live topic.

// readCluster reads --brokers. A described topic also supplies its name, partition count and replication factor.
func (o *Request) readCluster(ctx context.Context) (err error) {
	if o.Brokers == "" {
		return nil
	}
	replication := cmp.Or(o.Replication.V, plan.DefaultReplication)
	if o.cluster, err = o.Reader.ReadAssignment(ctx, o.Brokers, o.Name.V, replication, o.Replication.Stated()); err != nil {
		return err
	}
	described, n := o.cluster, len(o.cluster.Partitions)
	if n == 0 {
		return nil
	}
	o.Replication.Offer(described.Replication(), setup.Observed)
	if described.Compacted {
		o.Compacted.Offer(true, setup.Observed)
	}
	switch {
	case o.Partitions.Stated() && o.Count() == 0: // A new topic replaces the described one, on the same brokers.
		if o.cluster, err = cluster.New(len(described.Brokers), o.Replication.V); err != nil {
			return err
		}
		o.cluster.Brokers = described.Brokers
	case o.Partitions.Stated() && o.Count() != n:
		return exit.Usagef("%s has %d partitions, not %d; remove -p", o.Brokers, n, o.Count())
	default:
		o.Partitions.Offer([]int{n}, setup.Observed)
		o.Name.Offer(described.Topic, setup.Observed)
	}
	return nil
}

// useScan takes the brokers from a scanned topic, and its retention, unless flags set them.
func (o *Request) useScan(ctx context.Context, scan *profile.Scan) (err error) {
	o.decodeHotKeys()
	if r := scan.Retention; r != nil && r.Milliseconds > 0 {
		o.Retention.Offer(float64(r.Milliseconds)/1000, setup.Observed)
	}
	if scan.Assignment == nil || o.cluster != nil {
		return nil
	}
	o.Replication.Offer(scan.Assignment.Replication(), setup.Observed)
	if o.Count() == scan.Partitions && o.Replication.V == scan.Assignment.Replication() {
		o.cluster = scan.Assignment
		return nil
	}
	brokers := strconv.Itoa(len(scan.Assignment.Brokers))
	if o.cluster, err = o.Reader.ReadAssignment(ctx, brokers, o.Name.V, o.Replication.V, false); err != nil {
		return err
	}
	o.cluster.Brokers = scan.Assignment.Brokers
	return nil
}

// decodeHotKeys gives the keys in the causes of lag the same text as the keys of the input.
func (o *Request) decodeHotKeys() {
	for _, g := range o.Live.All {
		for i, c := range g.Causes {
			if !c.Key.IsZero() && o.Input.Scan.KeyField == "" {
				g.Causes[i].Key = partition.KeyName(o.topic.Encoding.Text([]byte(c.Key.Reveal())))
			}
		}
	}
}
