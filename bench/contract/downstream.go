package contract

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// Rules about two topics, whose contracts are linked.

// coPartitionedWith asks of every topic that is joined with this one whether it has
// the same partition count and the same mapping of the same bytes.
func (k *checker) coPartitionedWith() *RuleResult {
	if len(k.CoPartitionedWith) == 0 {
		return nil
	}
	r := k.result(RuleCoPartitionedWith, Share)
	all := 1.0
	r.Limit, r.Observed, r.Passed = &all, &all, true
	var problems []string
	for _, topic := range k.CoPartitionedWith {
		other := k.other(topic)
		if other == nil {
			problems, r.Observed = append(problems, unknownTopic(topic)), nil
			continue
		}
		from, to := k.proposed(), k.sideOf(other)
		if from.Partitions == to.Partitions && (partition.Change{From: from, To: to}).CleanSplit() {
			continue
		}
		problem := fmt.Sprintf("%s has %s", topic, differences(to, from))
		moved, format := k.movedShare(from, to)
		if moved == nil {
			r.Observed = nil
		} else {
			problem += fmt.Sprintf(" (%s meet)", format(1-*moved))
			if r.Observed != nil {
				r.Observed = new(min(1-*moved, *r.Observed))
			}
		}
		problems = append(problems, problem+": a join needs the same count, client and key encoding")
	}
	if len(problems) > 0 {
		r.Passed, r.Message = false, strings.Join(problems, "; ")
		return r
	}
	r.Message = fmt.Sprintf("keys are on the same partitions as in %s", join(k.CoPartitionedWith, "and"))
	return r
}

// differences says what one side has that another has not: "1 partition instead of 6,
// client sarama instead of java".
func differences(has, instead partition.Side) string {
	var list []string
	if has.Partitions != instead.Partitions {
		list = append(list, fmt.Sprintf("%s instead of %s", units.Plural(has.Partitions, has.Client.Unit), count(instead.Partitions)))
	}
	if has.Client != instead.Client {
		list = append(list, fmt.Sprintf("client %s instead of %s", has.Client.Name, instead.Client.Name))
	}
	if has.Encoding != instead.Encoding {
		list = append(list, fmt.Sprintf("keys written as %s instead of %s", has.Encoding, instead.Encoding))
	}
	if len(list) == 0 { // only that the client ignores keys
		return fmt.Sprintf("client %s, which ignores the key, as this topic has", has.Client.Name)
	}
	return strings.Join(list, ", ")
}

// deadLetterOf is broken by fewer partitions than the source has: publishers that
// keep the number of the partition, as Spring Kafka's does unless told otherwise,
// have nowhere to send what failed on the last ones. See
// https://github.com/spring-projects/spring-kafka/issues/1700
func (k *checker) deadLetterOf() *RuleResult {
	if k.DeadLetterOf == "" {
		return nil
	}
	r := k.result(RuleDeadLetterOf, Partitions)
	source := k.other(k.DeadLetterOf)
	if source == nil {
		r.Message = unknownTopic(k.DeadLetterOf)
		return r
	}
	n := k.checked.Partitions
	r.Limit, r.Observed, r.Passed = new(float64(source.Partitions)), new(float64(n)), n >= source.Partitions
	if r.Passed {
		r.Message = fmt.Sprintf("%s ≥ %s of %s: a record that failed can keep its partition number", units.Plural(n, k.client.Unit), count(source.Partitions), source.Topic)
		return r
	}
	lost := fmt.Sprintf("%d to %d", n, source.Partitions-1)
	if n == source.Partitions-1 {
		lost = fmt.Sprint(n)
	}
	r.Message = fmt.Sprintf("%s < %s of %s: publishers that keep the partition number have nowhere to send what fails on %s; have %s or more",
		units.Plural(n, k.client.Unit), count(source.Partitions), source.Topic, lost, count(source.Partitions))
	return r
}

func unknownTopic(topic string) string {
	return fmt.Sprintf("there is no contract of %s to compare with: name its file, too", topic)
}

// Workers describes a consumer's thread pool, which assigns records to threads by key hash.
type Workers struct {
	Count int      `json:"count" jsonschema:"minimum=1,maximum=100000,example=8"`
	Hash  HashName `json:"hash,omitempty"` // defaults to the hash of the topic's client
}

// A HashName names the hash function of a Kafka client preset, such as murmur2.
type HashName string

// clientWithHash returns the first preset of Kafka that has a hash, nil if none has.
func clientWithHash(name string) *partition.Client {
	for _, c := range partition.Clients() {
		if c.System == "Kafka" && c.Hash.Name == name && !c.IgnoresKey() {
			return c
		}
	}
	return nil
}

// Names implements config.Enum.
func (HashName) Names() (names []string) {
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
	if other := clientWithHash(string(w.Hash)); other != nil && other.Hash.Name != own.Hash.Name {
		by = other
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

// offsetAsVersion is broken by growth, of the past revision, proposed or allowed:
// offsets of a new partition begin at 0, so that whoever keeps the highest version
// drops the updates and deletes of each key that moved there until the offset has
// caught up. See https://www.slideshare.net/Dainius/dont-change-the-partition-count-for-kafka-topics
func (k *checker) offsetAsVersion() *RuleResult {
	if !k.OffsetAsVersion {
		return nil
	}
	r := k.result(RuleOffsetAsVersion, Share)
	from, to := k.side(), k.proposed()
	if k.baseline != nil && k.baseline.Contract != nil {
		from = k.sideOf(k.baseline.Contract)
	}
	change := "change"
	if from == to && len(k.AllowedGrowth) > 0 && slices.Max(k.AllowedGrowth) > from.Partitions {
		to.Partitions, change = slices.Max(k.AllowedGrowth), "allowed growth"
	}
	none := 0.0
	r.Limit, r.Observed, r.Passed = &none, &none, true
	if from == to {
		r.Message = "the partition count stays, and so do the offsets that consumers take for versions"
		return r
	}
	share, format := k.movedShare(from, to)
	if r.Observed = share; share != nil && *share == 0 {
		r.Message = "no key moves, and offsets stay versions"
		return r
	}
	r.Passed = false
	moved := "keys"
	if share != nil {
		moved = format(*share)
	}
	r.Message = fmt.Sprintf("the %s from %s to %s moves %s to other offsets, which consumers take for versions: updates and deletes are lost; take the version from the record",
		change, count(from.Partitions), count(to.Partitions), moved)
	return r
}
