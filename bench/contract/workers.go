package contract

import (
	"fmt"

	"github.com/keyspread/keyspread/bench/config"
	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// Workers are threads that a consumer spreads the records of a partition over by a
// hash of the key, so that records of a key stay in order.
type Workers struct {
	Count int    // 1…[MaxWorkers]
	Hash  string // name of a hash of some preset; that of the topic's client unless stated

	client *partition.Client // has the hash; nil: the topic's
}

// MaxWorkers is how many workers a consumer may have.
const MaxWorkers = 100_000

func (f *contractFile) workers(c *Contract, field string, v *config.Node) (err error) {
	const fix = "write for example {count: 8, hash: murmur2}"
	if v.Kind != config.Map {
		return f.ErrorAtNode(v, field, v.Shown()+" does not say by which hash", fix)
	}
	c.Workers = new(Workers)
	for _, entry := range v.Fields {
		path := config.Join(field, entry.Name)
		switch entry.Name {
		case "count":
			c.Workers.Count, err = f.whole(path, entry.Value, MaxWorkers)
		case "hash":
			if c.Workers.Hash, err = f.name(path, entry.Value, "a hash", "murmur2"); err == nil {
				if c.Workers.client = clientWithHash(c.Workers.Hash); c.Workers.client == nil {
					err = f.ErrorAtNode(entry.Value, path, "unknown hash "+entry.Value.Shown(), config.Suggest(c.Workers.Hash, hashNames()))
				}
			}
		default:
			err = f.ErrorAtNode(entry.Key(), field, "unknown field "+config.Quote(entry.Name), config.Suggest(entry.Name, []string{"count", "hash"}))
		}
		if err != nil {
			return err
		}
	}
	if c.Workers.Count == 0 {
		return f.ErrorAtNode(v, field, "count is missing", fix)
	}
	return nil
}

// clientWithHash returns the first preset of Kafka that has a hash, nil if none has.
func clientWithHash(name string) *partition.Client {
	for _, c := range partition.Clients() {
		if c.System == "Kafka" && c.Hash.Name == name && !c.IgnoresKey() {
			return c
		}
	}
	return nil
}

func hashNames() (names []string) {
	for _, c := range partition.Clients() {
		if clientWithHash(c.Hash.Name) == c {
			names = append(names, c.Hash.Name)
		}
	}
	return names
}

// workers is broken where the hash that chose the partition chooses the worker, too:
// the keys of partition p of P have hash ≡ p (mod P), so that of T workers only
// T/gcd(P, T) get any of them.
func (k *checker) workers() *RuleResult {
	w := k.Workers
	if w == nil {
		return nil
	}
	r := k.result(RuleWorkers, Threads)
	own := k.client.ForEncoding(k.KeyEncoding)
	by, reached := own, w.Count
	if w.client != nil && w.client.Hash.Name != own.Hash.Name {
		by = w.client
	} else if !own.Custom && own.System == "Kafka" { // partitions and workers are remainders of one hash
		reached /= gcd(k.checked.Partitions, w.Count)
	}
	if by.IgnoresKey() {
		r.Limit, r.Message = new(float64(w.Count)), fmt.Sprintf("%s has no hash of the key: say by which one workers are picked, as in {count: %d, hash: murmur2}", by.Name, w.Count)
		return r
	}
	r.Limit, r.Observed, r.Passed = new(float64(w.Count)), new(float64(reached)), reached == w.Count
	workers, partitions := units.Plural(w.Count, "worker"), units.Plural(k.checked.Partitions, k.client.Unit)
	seen := ""
	if k.sample.keys > 0 && k.keys.Replays(by, k.KeyEncoding) == nil {
		seen = fmt.Sprintf(" (%s on these keys)", count(k.busyWorkers(by)))
	}
	if r.Passed {
		r.Message = fmt.Sprintf("%s, and workers by %s: each %s can keep all %s busy%s", partitions, by.Hash.Name, k.client.Unit, workers, seen)
		return r
	}
	r.Message = fmt.Sprintf("%s picks both the %s and the worker: with %s only %s of %s get work from each%s; pick workers by another hash, or have %s",
		by.Hash.Name, k.client.Unit, partitions, count(reached), workers, seen, count(coprime(w.Count, k.checked.Partitions)))
	return r
}

// busyWorkers returns how many workers the keys of one partition reach at most.
func (k *checker) busyWorkers(by *partition.Client) (upper int) {
	partitions, workers := make([]partition.Placement, k.keys.Len()), make([]partition.Placement, k.keys.Len())
	partition.NewDigests(k.keys, k.client.ForEncoding(k.KeyEncoding)).Place(partitions, k.checked.Partitions)
	partition.NewDigests(k.keys, by).Place(workers, k.Workers.Count)
	reached := map[partition.Placement]map[partition.Placement]bool{}
	for i, p := range partitions {
		if !p.Decided() || !workers[i].Decided() || k.keys.Records(i) == 0 {
			continue
		}
		if reached[p] == nil {
			reached[p] = map[partition.Placement]bool{}
		}
		reached[p][workers[i]] = true
		upper = max(upper, len(reached[p]))
	}
	return upper
}

// coprime returns the first count from n on that has no divisor with another one in
// common.
func coprime(n, other int) int {
	for gcd(n, other) > 1 {
		n++
	}
	return n
}

func gcd(a, b int) int {
	for b != 0 {
		a, b = b, a%b
	}
	return a
}
