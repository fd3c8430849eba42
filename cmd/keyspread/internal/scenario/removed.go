package scenario

import (
	"strings"

	"github.com/keyspread/keyspread/cmd/keyspread/internal/config"
)

// removedFeatures are those of earlier versions that the simulator has lost. Each name is that of a field and its parent, or
// of a field and its value.
var removedFeatures = []struct{ names, feature, fix string }{
	{".victims", "the threshold for victims", "list the tenants in noisyTenants, and read delayedTenants in the results"},
	{"changes.assignor", "a change of the assignor during a run", "run once for each consumers.assignor"},
	{"consumers.resequencer", "the bounded resequencer", "remove it: the results show what an unbounded one needs"},
	{"topic.producer", "this batching of producers", "remove it, and set batch.size and linger.ms in kafka.producer"},
	{"replay.repeat", "a repeated trace", "remove it, and use a longer trace"},
	{"bursts.exponential", "a burst of random length", "remove it, or replay a trace"},
	{"sessions.duration", "a session that ends by time", "set sessions.records"},
	{"sizes.lognormal sizes.quantiles", "this distribution of sizes", "use fixed or uniform, or a profile with sizes"},

	{"strategies.greedy-d strategies.round-robin-head", "this strategy", "use d-choices or w-choices"},
	{"strategies.lag-choices strategies.least-loaded", "this strategy", "use two-choices or round-robin"},
	{"strategies.load-aware", "this strategy", "use pinned, or salted with chosen: true"},
	{"strategies.shared fair-queue.salted", "salting with a quota or fairness on shared partitions", "list them as two strategies"},
	{"sticky.until sticky.batch sticky.linger", "batching for one strategy", "set batch.size and linger.ms in kafka.producer"},
	{"salted.cool isolated.cool", "cooling at another share than 80%", "remove it"},
	{"salted.place", "placing salts on consecutive partitions", "use chosen: true"},
	{"isolated.place isolated.salts", "isolation on the last partitions, or with a choice of place,",
		"set topic and remove place, or isolate in place in a file that has only today's names"},
	{"w-choices.above w-choices.window d-choices.above d-choices.window", "tuning the detection of frequent keys", "remove it"},
	{"overflow.producers", "overflow that is set up for the wrong number of producers", "remove it"},
	{"quota.window over.throttle", "throttling by brokers", "use over: delay, without window"},
	{"fair-queue.weights dedicated.weights per-tenant.weights shuffle-shard.weights", "weighting tenants", "remove it, or set quotas"},
	{"pools.topic", "a topic for a tier", "use dedicated, which gives each tenant a topic"},
}

// refuseRemoved is the last edit, so that a command line can still set a value or select other strategies.
func refuseRemoved(d *config.Document) error {
	var errs config.Errors
	var visit func(n *config.Node, path, parent string)
	report := func(path, name string) bool {
		for _, removed := range removedFeatures {
			if strings.Contains(" "+removed.names+" ", " "+name+" ") {
				errs.Add(d.ErrorAt(path, removed.feature+" belongs to an earlier version", removed.fix))
				return true
			}
		}
		return false
	}
	visit = func(n *config.Node, path, parent string) {
		if n.Kind == config.String && (parent == "strategies" || parent == "over") {
			report(path, parent+"."+n.Text)
		}
		for i, item := range n.Items {
			visit(item, config.Item(path, i), parent)
		}
		for _, f := range n.Fields {
			if at := strings.TrimPrefix(path+"."+f.Name, "."); !report(at, parent+"."+f.Name) {
				visit(f.Value, at, f.Name)
			}
		}
	}
	visit(d.Root, "", "")
	return errs.Err()
}
