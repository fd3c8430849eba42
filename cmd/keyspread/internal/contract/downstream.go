package contract

import (
	"fmt"
	"slices"
	"strings"

	"github.com/keyspread/keyspread/bench/units"
	"github.com/keyspread/keyspread/partition"
)

// coPartitionedWith requires joined topics to have the same partition count and key placement.
func (k *checker) coPartitionedWith() *RuleResult {
	if len(k.CoPartitionedWith) == 0 {
		return nil
	}
	r := k.result(RuleCoPartitionedWith, Share)
	all := 1.0
	r.Limit = &all
	r.Observed = &all
	r.Passed = true
	var problems, compared []string
	for _, topic := range k.CoPartitionedWith {
		other := k.other(topic)
		if other == nil {
			problems = append(problems, unknownTopic(topic))
			r.Observed = nil
			continue
		}
		if !k.knowsCount(RuleCoPartitionedWith, other) {
			continue
		}
		compared = append(compared, topic)
		if !tablesAgree(k.Contract, other) {
			problem := fmt.Sprintf("A plan puts keys on other partitions than in %s.", topic)
			problems = append(problems, problem)
			r.Observed = nil
			continue
		}
		from, to := k.checked, k.topicOf(other)
		if from.Partitions == to.Partitions && (partition.Change{From: from, To: to}).CleanSplit() {
			continue
		}
		problem := fmt.Sprintf("Topic %s has %s", topic, differences(to, from))
		moved, format := k.movedShare(from, to)
		if moved == nil {
			r.Observed = nil
		} else {
			problem += fmt.Sprintf(", so %s are co-located", format(1-*moved))
			if r.Observed != nil {
				r.Observed = new(min(1-*moved, *r.Observed))
			}
		}
		problems = append(problems, problem+".")
	}
	if len(problems) > 0 {
		r.Passed = false
		r.Message = strings.Join(problems, " ") + " Joins need the same count, client and key encoding."
		return r
	}
	if compared == nil {
		return nil
	}
	r.Message = fmt.Sprintf("Keys are on the same partitions as in %s.", join(compared, "and"))
	return r
}

// differences describes how two configurations differ, such as "1 partition instead of 6".
func differences(has, instead partition.Topic) string {
	var list []string
	if has.Partitions != instead.Partitions {
		list = append(list,
			fmt.Sprintf("%s instead of %s", units.Plural(has.Partitions, has.Client.Unit), count(instead.Partitions)))
	}
	if has.Client != instead.Client {
		list = append(list, fmt.Sprintf("client %s instead of %s", has.Client.Name, instead.Client.Name))
	}
	if has.Encoding != instead.Encoding {
		list = append(list, fmt.Sprintf("key encoding %s instead of %s", has.Encoding, instead.Encoding))
	}
	if len(list) == 0 { // Identical configurations fail only if the client ignores keys.
		return fmt.Sprintf("client %s, which ignores keys", has.Client.Name)
	}
	return strings.Join(list, ", ")
}

// deadLetterOf requires at least as many partitions as the source topic. By default, Spring Kafka
// sends a failed record to the same partition number. See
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
	if !k.knowsCount(RuleDeadLetterOf, source) {
		return nil
	}
	n := k.checked.Partitions
	r.Limit = new(float64(source.Partitions))
	r.Observed = new(float64(n))
	r.Passed = n >= source.Partitions
	r.Message = fmt.Sprintf("The topic has %s, and its source %s has %s.",
		units.Plural(n, k.checked.Client.Unit), source.Topic, count(source.Partitions))
	if !r.Passed {
		r.Message += " Add partitions so that failed records can keep their partition number."
	}
	return r
}

func unknownTopic(topic string) string {
	return fmt.Sprintf("Topic %s has no contract in the given files.", topic)
}

// A ThreadPool is the threads of one consumer. It assigns records to threads by key hash.
type ThreadPool struct {
	Count int      `json:"count" jsonschema:"minimum=1,maximum=100000,example=8"`
	Hash  HashName `json:"hash,omitempty"` // defaults to the hash of the topic's client
}

// A HashName names the hash function of a Kafka client preset, such as murmur2.
type HashName string

// clientWithHash returns the first Kafka preset that uses the named hash, or nil.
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

// threads fails if one hash selects both the partition and the thread and leaves threads idle.
// Keys on partition p of P have hash ≡ p (mod P), so they reach only T/gcd(P, T) of T threads.
func (k *checker) threads() *RuleResult {
	w := k.Threads
	if w == nil {
		return nil
	}
	r := k.result(RuleThreads, Threads)
	own := k.checked.Client.ForEncoding(k.KeyEncoding)
	by, reached := own, w.Count
	if other := clientWithHash(string(w.Hash)); other != nil && other.Hash.Name != own.Hash.Name {
		by = other
	} else if !own.Custom && own.System == "Kafka" { // One hash selects both the partition and the thread.
		reached /= gcd(k.checked.Partitions, w.Count)
	}
	if by.IgnoresKey() {
		r.Limit = new(float64(w.Count))
		r.Message = fmt.Sprintf(
			"Client %s does not hash keys. Name the threads' hash, as in {count: %d, hash: murmur2}.", by.Name, w.Count)
		return r
	}
	r.Limit = new(float64(w.Count))
	r.Observed = new(float64(reached))
	r.Passed = reached == w.Count
	threads, partitions := units.Plural(w.Count, "thread"), units.Plural(k.checked.Partitions, k.checked.Client.Unit)
	seen := ""
	if k.sample.keys > 0 {
		seen = fmt.Sprintf(" (%s in the sample)", count(k.busyThreads(by)))
	}
	if r.Passed {
		r.Message = fmt.Sprintf("With %s and thread hash %s, each %s can use all %s%s.",
			partitions, by.Hash.Name, k.checked.Client.Unit, threads, seen)
		return r
	}
	r.Message = fmt.Sprintf(
		"Hash %s selects both %s and thread, so each of %s uses only %s of %s%s. Use another hash or %s threads.",
		by.Hash.Name, k.checked.Client.Unit, partitions, count(reached), threads, seen,
		count(coprime(w.Count, k.checked.Partitions)))
	return r
}

// busyThreads returns the largest number of threads that receive sampled keys from any one partition.
func (k *checker) busyThreads(by *partition.Client) (upper int) {
	partitions, threads := make([]partition.Placement, k.keys.Len()), make([]partition.Placement, k.keys.Len())
	partition.NewDigests(k.keys, k.checked.Client.ForEncoding(k.KeyEncoding)).Place(partitions, k.checked.Partitions)
	partition.NewDigests(k.keys, by).Place(threads, k.Threads.Count)
	reached := map[partition.Placement]map[partition.Placement]bool{}
	for i, p := range partitions {
		if !p.Decided() || !threads[i].Decided() || k.keys.Records(i) == 0 {
			continue
		}
		if reached[p] == nil {
			reached[p] = map[partition.Placement]bool{}
		}
		reached[p][threads[i]] = true
		upper = max(upper, len(reached[p]))
	}
	return upper
}

// coprime returns the smallest integer from n upwards that is coprime with other.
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

// offsetAsVersion fails if an actual, proposed or allowed change moves keys. Offsets on a new
// partition start at 0, so a consumer that keeps the highest offset discards updates to moved
// keys. See https://www.slideshare.net/Dainius/dont-change-the-partition-count-for-kafka-topics
func (k *checker) offsetAsVersion() *RuleResult {
	if !k.OffsetAsVersion {
		return nil
	}
	r := k.result(RuleOffsetAsVersion, Share)
	if k.splitsKeys() {
		r.Message = "The plan sends a key to several partitions, so its updates can be lost. Store a version in the record."
		return r
	}
	from, to := k.declared(), k.checked
	if k.baseline != nil && k.baseline.Contract != nil {
		from = k.topicOf(k.baseline.Contract)
	}
	change := "change"
	if from == to && len(k.AllowedGrowth) > 0 && slices.Max(k.AllowedGrowth) > from.Partitions {
		to.Partitions = slices.Max(k.AllowedGrowth)
		change = "allowed growth"
	}
	none := 0.0
	r.Limit = &none
	r.Observed = &none
	r.Passed = true
	if from == to {
		r.Message = "The partition count is fixed, so offsets are valid versions."
		return r
	}
	share, format := k.movedShare(from, to)
	r.Observed = share
	if share != nil && *share == 0 {
		r.Message = "No keys move, so offsets are valid versions."
		return r
	}
	r.Passed = false
	moved := "keys"
	if share != nil {
		moved = format(*share)
	}
	r.Message = fmt.Sprintf("The %s from %s to %s moves %s, so their updates can be lost. Store a version in the record.",
		change, count(from.Partitions), count(to.Partitions), moved)
	return r
}
