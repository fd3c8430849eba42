package input

import (
	"cmp"
	"context"
	"time"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/kafka/scan"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/lag"
	"github.com/keyspread/keyspread/cmd/keyspread/internal/ui"
)

// Groups selects live consumer groups, and says how long to watch them.
type Groups struct {
	Group   string        // "" selects all
	Observe time.Duration // the shortest watch; 0 takes one reading
}

// Collect watches the offsets of the groups. It completes the options, and shows a progress bar.
func (o Groups) Collect(
	ctx context.Context, r *Reader, c Cluster, options scan.WatchOptions,
) ([]*lag.History, error) {
	options.Group, options.Period, options.Clock = o.Group, o.Observe, c.Clock
	const label = "watching consumers"
	bar := r.Console.Timer(label)
	defer func() { bar.Close() }()
	var extended time.Duration
	options.Progress = func(elapsed, limit time.Duration) {
		switch {
		case options.Clock != nil: // The demo's time passes at once.
		case elapsed > o.Observe+time.Second && extended == 0:
			extended = limit
			bar.Close()
			r.Console.Notef("the evidence is not clear yet; watching for up to %v in all", units.Duration(limit))
			bar = r.Console.Timer(label)
		case elapsed > ui.BarDelay && !bar.Visible():
			r.Console.Notef("watching the consumer groups for %v", units.Duration(o.Observe))
		}
		bar.Reach(min(1, elapsed.Seconds()/cmp.Or(extended, o.Observe).Seconds()))
	}
	return scan.Watch(ctx, c.Client, options)
}
