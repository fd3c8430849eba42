package partition

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/xrash/smetrics"
)

const (
	kafkaSource      = "https://github.com/apache/kafka/blob/trunk/clients/src/main/java/org/apache/kafka/clients/producer/internals/BuiltInPartitioner.java"
	librdkafkaSource = "https://github.com/confluentinc/librdkafka/blob/master/src/rdkafka_msg.c"
	franzSource      = "https://github.com/twmb/franz-go/blob/master/pkg/kgo/partitioner.go"
	saramaSource     = "https://github.com/IBM/sarama/blob/main/partitioner.go"
	kafkaGoSource    = "https://github.com/segmentio/kafka-go/blob/main/balancer.go"
	kafkaJSSource    = "https://github.com/tulios/kafkajs/tree/master/src/producer/partitioners"
)

// Notes that several presets share.
const (
	lingerNote = "Null keys stay on a random partition for sticky.partitioning.linger.ms. Unless that setting is 0, " +
		"they bypass a custom partitioner."
	indexNote = "This balancer returns a list index, which equals the partition ID only if the IDs are 0 to n-1 " +
		"(kafka-go issue 581)."
)

// registry holds every preset in display order. To add a client, add an entry here and generate
// its test vectors (see testdata/clients).
var registry = []Client{
	{
		Name: "java", Aliases: []string{"kafka-streams", "ksqldb", "spring-kafka"},
		hash: murmur2Hash, reduction: mask, Null: Sticky,
		Default: true, Checked: VerifiedByRunning, Version: "4.4.0", Source: kafkaSource,
		Notes: []string{
			"An explicit partition, partitioner.class or partitioner.ignore.keys=true overrides the key hash. " +
				"RoundRobinPartitioner and UniformStickyPartitioner ignore keys.",
			"Null keys use round robin up to 2.3. They change partition with each batch in 2.4 to 3.2 (KIP-480), " +
				"and every batch.size bytes from 3.3 (KIP-794).",
			"Kafka Streams partitions windowed keys by the inner key only.",
		},
	},
	{
		Name: "librdkafka",
		Aliases: []string{"confluent-python", "confluent-kafka-python", "confluent-go", "confluent-kafka-go",
			"confluent-dotnet", "confluent-kafka-dotnet", "node-rdkafka", "karafka", "rust-rdkafka", "php-rdkafka"},
		hash: crc32Hash, reduction: unsigned, Null: StickyRandom, Empty: StickyRandom,
		Default: true, Option: "partitioner=consistent_random", Checked: VerifiedByRunning, Version: "2.0.2, 2.16.0",
		Source: librdkafkaSource,
		Notes: []string{
			"Empty keys are treated as null keys.",
			lingerNote,
			"Some wrappers ignore the partitioner setting outside the topic configuration. " +
				"The rust-rdkafka and php-rdkafka wrappers were not verified.",
		},
	},
	{
		Name: "librdkafka-consistent", hash: crc32Hash, reduction: unsigned, Null: PartitionZero, Empty: PartitionZero,
		Option: "partitioner=consistent", Checked: VerifiedByRunning, Version: "2.0.2, 2.16.0", Source: librdkafkaSource,
	},
	{
		Name: "librdkafka-murmur2", hash: murmur2Hash, reduction: mask, Null: Hashed,
		Option: "partitioner=murmur2", Checked: VerifiedByRunning, Version: "2.0.2, 2.16.0", Source: librdkafkaSource,
		Caveats: []string{"All null keys go to one partition. Use murmur2_random to match Java."},
	},
	{
		Name: "librdkafka-murmur2-random", hash: murmur2Hash, reduction: mask, Null: StickyRandom,
		Option: "partitioner=murmur2_random", Checked: VerifiedByRunning, Version: "2.0.2, 2.16.0", Source: librdkafkaSource,
		Notes: []string{
			"Compatible with Java. Unlike the default, it sends all empty keys to one partition (librdkafka issue 4510).",
			lingerNote,
		},
	},
	{
		Name: "librdkafka-fnv1a", hash: fnv1aHash, reduction: absBefore, Null: Hashed,
		Option: "partitioner=fnv1a", Checked: VerifiedByRunning, Version: "2.0.2, 2.16.0", Source: librdkafkaSource,
	},
	{
		Name: "librdkafka-fnv1a-random", hash: fnv1aHash, reduction: absBefore, Null: StickyRandom,
		Option: "partitioner=fnv1a_random", Checked: VerifiedByRunning, Version: "2.0.2, 2.16.0", Source: librdkafkaSource,
		Notes: []string{lingerNote},
	},
	{
		Name: "franz-go", hash: murmur2Hash, reduction: mask, Null: Sticky,
		Default: true, Option: "UniformBytesPartitioner", Checked: VerifiedByRunning, Version: "1.22.6", Source: franzSource,
		Notes: []string{"Null keys change partition every 64 KiB, preferring partitions with a short queue."},
	},
	{
		Name: "franz-go-sarama-hasher", hash: fnv1aHash, reduction: unsigned, Null: Sticky,
		Option: "StickyKeyPartitioner(SaramaHasher(fnv))", Checked: VerifiedByRunning, Version: "1.22.6",
		Source: franzSource,
		Caveats: []string{"SaramaHasher does not match sarama; SaramaCompatHasher does. " +
			"These results apply to 64-bit platforms only."},
	},
	{
		Name: "sarama", hash: fnv1aHash, reduction: absAfter, Null: Random,
		Default: true, Option: "NewHashPartitioner", Checked: VerifiedByRunning, Version: "1.63.0", Source: saramaSource,
		Notes: []string{
			"ByteEncoder(nil) and StringEncoder(\"\") are hashed as empty keys, not treated as null.",
			"NewCustomHashPartitioner(crc32.NewIEEE) does not match librdkafka for negative hashes.",
		},
	},
	{
		Name: "sarama-reference", hash: fnv1aHash, reduction: mask, Null: Random,
		Option: "NewReferenceHashPartitioner", Checked: VerifiedByRunning, Version: "1.63.0", Source: saramaSource,
		Caveats: []string{"Does not match the Java client, because it hashes with FNV-1a."},
	},
	{
		Name: "sarama-crc32", hash: crc32Hash, reduction: unsigned, Null: Random, Empty: PartitionZero,
		Option: "NewConsistentCRCHashPartitioner", Checked: VerifiedByRunning, Version: "1.63.0", Source: saramaSource,
	},
	{
		Name: "sarama-murmur2", hash: murmur2Hash, reduction: mask, Null: Random,
		Option: "NewMurmur2Partitioner", Checked: VerifiedByRunning, Version: "1.63.0", Source: saramaSource,
	},
	{
		Name: "kafka-go", hash: hasher{Name: "none"}, reduction: reduction{Name: "none", Formula: "the key is not used"},
		Null: RoundRobin, Empty: RoundRobin, Keyed: RoundRobin,
		Default: true, Option: "RoundRobin", Checked: VerifiedByRunning, Version: "0.4.51", Source: kafkaGoSource,
		Caveats: []string{"The default balancer ignores the key. Load is even, but per-key ordering is lost."},
	},
	{
		Name: "kafka-go-hash", hash: fnv1aHash, reduction: absAfter, Null: RoundRobin,
		Option: "Hash", Checked: VerifiedByRunning, Version: "0.4.51", Source: kafkaGoSource, Caveats: []string{indexNote},
	},
	{
		Name: "kafka-go-reference", hash: fnv1aHash, reduction: mask, Null: Random,
		Option: "ReferenceHash", Checked: VerifiedByRunning, Version: "0.4.51", Source: kafkaGoSource,
		Caveats: []string{indexNote},
	},
	{
		Name: "kafka-go-crc32", hash: crc32Hash, reduction: unsigned, Null: Random, Empty: Random,
		Option: "CRC32Balancer{}", Checked: VerifiedByRunning, Version: "0.4.51", Source: kafkaGoSource,
	},
	{
		Name: "kafka-go-crc32-consistent", hash: crc32Hash, reduction: unsigned, Null: PartitionZero, Empty: PartitionZero,
		Option: "CRC32Balancer{Consistent: true}", Checked: VerifiedByRunning, Version: "0.4.51", Source: kafkaGoSource,
	},
	{
		Name: "kafka-go-murmur2", hash: murmur2Hash, reduction: mask, Null: Random,
		Option: "Murmur2Balancer{}", Checked: VerifiedByRunning, Version: "0.4.51", Source: kafkaGoSource,
	},
	{
		Name: "kafka-go-murmur2-consistent", hash: murmur2Hash, reduction: mask, Null: Hashed,
		Option: "Murmur2Balancer{Consistent: true}", Checked: VerifiedByRunning, Version: "0.4.51", Source: kafkaGoSource,
	},
	{
		Name: "kafka-python", hash: murmur2Hash, reduction: mask, Null: RandomAvailable,
		Default: true, Checked: VerifiedByRunning, Version: "3.0.13",
		Source: "https://github.com/dpkp/kafka-python/blob/master/kafka/partitioner/default.py",
	},
	{
		Name: "aiokafka", hash: murmur2Hash, reduction: mask, Null: RandomAvailable,
		Default: true, Checked: VerifiedByRunning, Version: "0.15.0",
		Source: "https://github.com/aio-libs/aiokafka/blob/master/aiokafka/partitioner.py",
	},
	{
		Name: "kafkajs", hash: murmur2Hash, reduction: mask, Null: RoundRobin,
		Default: true, Option: "DefaultPartitioner (2.x), JavaCompatiblePartitioner (1.x)", Checked: VerifiedByRunning,
		Version: "2.2.4", Source: kafkaJSSource,
	},
	{
		Name: "kafkajs-legacy", hash: newHash32("kafkajs-float", 32, kafkaJSFloat), reduction: mask, Null: RoundRobin,
		Option: "DefaultPartitioner (1.x), LegacyPartitioner (2.x)", Checked: VerifiedByRunning,
		Version: "1.16.0, 2.2.4", Source: kafkaJSSource,
		Notes: []string{"The default in KafkaJS 1.x. Upgrading to 2.x without LegacyPartitioner moves almost every key."},
	},
	{
		Name: "ruby-kafka", hash: crc32Hash, reduction: unsigned, Null: Random, Empty: PartitionZero,
		Default: true, Checked: VerifiedByRunning, Version: "1.5.0 on Ruby 3.1.2",
		Source: "https://github.com/zendesk/ruby-kafka/blob/master/lib/kafka/partitioner.rb",
		Notes:  []string{"With hash_function: :murmur2, it matches the java preset."},
	},
	{
		Name: "spring-hashcode", hash: newHashCode("javahash", javaStringHash), reduction: zeroMinAbs, Null: Refused,
		Text: true, Explicit: true,
		Option: "Spring Cloud Stream with a partition key expression", Checked: VerifiedByRunning, Version: "5.0.6",
		Source: "https://github.com/spring-cloud/spring-cloud-stream/blob/main/core/spring-cloud-stream/src/main/java/org/springframework/cloud/stream/binder/PartitionHandler.java",
		Notes: []string{
			"The default up to 5.0 when a partition key expression is set. A null partition key is an error.",
			"From 5.1, the default is murmur2 of the key's text. It matches the java preset for string keys, " +
				"so an upgrade moves most keys.",
		},
	},
	{
		Name: "unmasked-murmur2", hash: murmur2Hash, reduction: unsigned, Null: Random,
		Option: "none (a common bug)", Checked: VerifiedByRunning,
		Source: "https://github.com/confluentinc/librdkafka/pull/1816",
		Caveats: []string{"Omits Java's sign mask, a bug found in several clients. " +
			"Half of all keys differ from Java unless the partition count is a power of two."},
	},
	{
		Name: "pulsar-java", System: "Pulsar", hash: newHashCode("javahash", javaStringHash), reduction: mask,
		Null: RoundRobin, Text: true,
		Default: true, Option: "JavaStringHash", Checked: VerifiedByRunning, Version: "5.0.2",
		Source: "https://github.com/apache/pulsar/blob/master/pulsar-client/src/main/java/org/apache/pulsar/client/impl/JavaStringHash.java",
		Notes: []string{"Binary keys (int32, int64 and uuid-binary) are hashed as Base64 text.",
			"The C++ and Python clients default to a different hash. All clients agree with Murmur3Hash."},
	},
	{
		Name: "pulsar-go", System: "Pulsar", hash: newHashCode("javahash-utf8", pulsarGoHash), reduction: unsigned,
		Null: RoundRobin, Empty: RoundRobin,
		Default: true, Option: "JavaStringHash", Checked: VerifiedByRunning, Version: "0.21.0",
		Source: "https://github.com/apache/pulsar-client-go/blob/master/pulsar/internal/hash.go",
		Caveats: []string{"Differs from pulsar-java for non-ASCII keys. Negative hashes also differ, " +
			"unless the partition count is a power of two."},
	},
	{
		Name: "flink", System: "Flink", Unit: "subtask", MaxCount: flinkMaxKeyGroups,
		hash: newFlinkHash("javahash", javaStringHash), reduction: flinkSubtask, Null: Refused, Text: true,
		Default: true, Checked: VerifiedByRunning, Version: "2.3.0",
		Source: "https://github.com/apache/flink/blob/master/flink-runtime/src/main/java/org/apache/flink/runtime/state/KeyGroupRangeAssignment.java",
		Caveats: []string{"The partition count is the parallelism, with the default maximum parallelism. " +
			"A job that is restored from a savepoint keeps its old maximum, so fewer keys may move. " +
			"Set the key encoding for Long, Integer or UUID keys."},
	},
	{
		Name: "kinesis", System: "Kinesis", Unit: "shard", hash: md5Hash, reduction: evenRanges, Null: Refused,
		Empty: Refused, Text: true, MaxRunes: 256,
		Default: true, Checked: VerifiedByDocs,
		Source:  "https://docs.aws.amazon.com/kinesis/latest/APIReference/API_PutRecordsRequestEntry.html",
		Caveats: []string{"Assumes equal shards (no splits or merges) and no explicit hash keys."},
	},
}

func init() {
	for i := range registry {
		c := &registry[i]
		c.preset = c.Name
		c.System = cmp.Or(c.System, "Kafka")
		c.Unit = cmp.Or(c.Unit, "partition")
	}
}

// Clients returns a new slice of all presets, with Kafka clients first. The clients are shared and
// must not be modified.
func Clients() []*Client {
	all := make([]*Client, len(registry))
	for i := range registry {
		all[i] = &registry[i]
	}
	return all
}

// Lookup returns the client for a preset name, an alias or "jump". [Clients] lists the presets with their aliases.
// The error for an unknown name suggests similar names.
func Lookup(name string) (*Client, error) {
	if c, ok := byName[name]; ok {
		return c, nil
	}
	if c, ok := byName[strings.ToLower(name)]; ok {
		return nil, fmt.Errorf("unknown client %q: names are lower case, want %q", name, c.Name)
	}
	switch mapping, _, _ := strings.Cut(name, ":"); mapping {
	case "ring", "rendezvous", "maglev", "bounded", "cassandra", "redis-cluster": // Stored files can name these.
		return nil, fmt.Errorf("unknown client %q: this mapping belongs to an earlier version: use your producers' client, "+
			"or jump for consistent hashing", name)
	}
	return nil, fmt.Errorf("unknown client %q: %s", name, suggestion(strings.ToLower(name)))
}

var byName = func() map[string]*Client {
	names := map[string]*Client{jumpClient.Name: jumpClient}
	for i := range registry {
		c := &registry[i]
		names[c.Name] = c
		for _, alias := range c.Aliases {
			names[alias] = c
		}
	}
	return names
}()

func suggestion(name string) string {
	type candidate struct {
		name     string
		distance int
	}
	var near []candidate
	head := name[:min(len(name), 64)] // bounds the cost of the edit distance
	for known := range byName {
		d := smetrics.WagnerFischer(head, known, 1, 1, 1)
		if strings.HasPrefix(known, name) || strings.HasPrefix(name, known) {
			d = min(d, 1)
		}
		if d <= 1+len(name)/3 {
			near = append(near, candidate{known, d})
		}
	}
	if len(near) == 0 {
		return "the most common are java, librdkafka, sarama, franz-go and kafkajs"
	}
	slices.SortFunc(near, func(a, b candidate) int {
		return cmp.Or(a.distance-b.distance, strings.Compare(a.name, b.name))
	})
	var nearest []string
	for _, c := range near[:min(len(near), 4)] {
		nearest = append(nearest, c.name)
	}
	return "did you mean " + strings.Join(nearest, ", ") + "?"
}
