package partition_test

import (
	"fmt"
	"math"
	"strconv"
	"strings"
	"testing"

	"gonum.org/v1/gonum/floats/scalar"

	"github.com/keyspread/keyspread/partition"
)

func lookup(t testing.TB, name string) *partition.Client {
	t.Helper()
	c, err := partition.Lookup(name)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// hash returns the client's signed 32-bit hash of a key.
func hash(t *testing.T, client, key string) int32 {
	t.Helper()
	d, rule := lookup(t, client).Digest([]byte(key))
	if rule != partition.Hashed {
		t.Fatalf("%s does not hash %q: %v", client, key, rule)
	}
	return int32(d.Lo)
}

func signed(hexadecimal uint32) int32 { return int32(hexadecimal) }

func TestPublishedHashes(t *testing.T) {
	for _, row := range []struct {
		client, key string
		want        int32
		source      string
	}{
		{"java", "21", -973932308, "Kafka, UtilsTest"},
		{"java", "foobar", -790332482, "Kafka, UtilsTest"},
		{"java", "a-little-bit-long-string", -985981536, "Kafka, UtilsTest"},
		{"java", "a-little-bit-longer-string", -1486304829, "Kafka, UtilsTest"},
		{"java", "lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8", -58897971, "Kafka, UtilsTest"},
		{"java", "abc", 479470107, "Kafka, UtilsTest"},
		{"java", "kafka", signed(0xd067cf64), "librdkafka, rdmurmur2.c"},
		{"java", "giberish123456789", signed(0x8f552b0c), "librdkafka, rdmurmur2.c"},
		{"java", "1234", signed(0x9fc97b14), "librdkafka, rdmurmur2.c"},
		{"java", "234", signed(0xe7c009ca), "librdkafka, rdmurmur2.c"},
		{"java", "34", signed(0x873930da), "librdkafka, rdmurmur2.c"},
		{"java", "", 275646681, "https://github.com/apache/kafka/pull/1069"},
		{"java", "100:48069", 1009543857, "https://github.com/tulios/kafkajs/issues/357"},
		{"kafkajs-legacy", "100:48069", 1713501762, "https://github.com/tulios/kafkajs/issues/357"},
		{"kafkajs-legacy", "", 275646684, "KafkaJS 1.16.0"},
		{"sarama", "1468509572224", math.MinInt32, "https://github.com/IBM/sarama/pull/709"},

		// KafkaJS labels these values murmur2, but they match only its legacy hash.
		{"kafkajs-legacy", "0", 272173970, "KafkaJS, legacy murmur2.spec.js"},
		{"kafkajs-legacy", "1", 1311020360, "KafkaJS, legacy murmur2.spec.js"},
		{"kafkajs-legacy", "128", 2053105854, "KafkaJS, legacy murmur2.spec.js"},
		{"kafkajs-legacy", "16384", 204404061, "KafkaJS, legacy murmur2.spec.js"},
		{"java", "0", 971027396, "the same keys in Java"},
		{"java", "1", -1993445489, "the same keys in Java"},
		{"java", "128", -326012175, "the same keys in Java"},
		{"java", "16384", -325739742, "the same keys in Java"},
	} {
		if got := hash(t, row.client, row.key); got != row.want {
			t.Errorf("%s %q: got %d, want %d (%s)", row.client, row.key, got, row.want, row.source)
		}
	}
}

func TestPublishedPlacements(t *testing.T) {
	const structKey = `Struct{documentKey={"_id": "638d1b94ce8def06be68b439"}}`
	const rms = "UFJPRDAuQVNTRVQuMzEwMQ.002.AC000HN.01_RMSVel"
	for _, row := range []struct {
		client, key string
		n, want     int
		source      string
	}{
		{"java", "100:48069", 12, 9, "https://github.com/tulios/kafkajs/issues/357"},
		{"kafkajs-legacy", "100:48069", 12, 6, "https://github.com/tulios/kafkajs/issues/357"},
		{"java", "TT0124", 15, 10, "https://github.com/tulios/kafkajs/issues/1154"},
		{"librdkafka", "TT0124", 15, 9, "https://github.com/tulios/kafkajs/issues/1154"},
		{"java", "wu", 10, 0, "https://github.com/nodefluent/node-sinek/issues/39"},
		{"java", "thingäöüÄÖÜ", 10, 2, "https://github.com/nodefluent/node-sinek/issues/40"},
		{"java", "fd7af248-ce5c-46a5-93d7-1c0c9005b99d", 32, 26, "https://github.com/Blizzard/node-rdkafka/issues/817"},
		{"java", "354afe16-939a-4ea8-8e17-8bb0840b6886", 10, 4, "https://github.com/Blizzard/node-rdkafka/issues/616"},
		{"librdkafka", "354afe16-939a-4ea8-8e17-8bb0840b6886", 10, 9, "https://github.com/Blizzard/node-rdkafka/issues/616"},
		{"java", "f562ac3b-2224-4e25-a0ab-56094e10c239", 10, 5, "https://github.com/Blizzard/node-rdkafka/issues/616"},
		{"librdkafka", "f562ac3b-2224-4e25-a0ab-56094e10c239", 10, 6, "https://github.com/Blizzard/node-rdkafka/issues/616"},
		{"java", structKey, 50, 40, "https://github.com/confluentinc/confluent-kafka-python/issues/1481"},
		{"librdkafka", structKey, 50, 36, "https://github.com/confluentinc/confluent-kafka-python/issues/1481"},
		{"librdkafka", "test", 840, 76, "https://github.com/twmb/franz-go/issues/669"},
		{"librdkafka", "593b1335-381e-4281-b339-6c85cf06266a", 9, 5, "https://github.com/IBM/sarama/issues/1213"},
		{"librdkafka", "53aaab45-67b3-468a-a9a7-b74c46868bd1", 9, 0, "https://github.com/IBM/sarama/issues/1213"},
		{"librdkafka", "f63d51ca-e9c9-4703-987b-8d83c1efdf20", 9, 7, "https://github.com/IBM/sarama/issues/1213"},
		{"librdkafka", "d4279299-34c6-40a4-8796-ac6ece9385cb", 9, 8, "https://github.com/IBM/sarama/issues/1213"},
		{"librdkafka", "66b91fdb-f1a0-458b-a8c6-cde77465c4f3", 9, 4, "https://github.com/IBM/sarama/issues/1213"},
		{"librdkafka", "d4eeeb1b-8c45-4250-9c2c-131b38208ee8", 9, 5, "https://github.com/IBM/sarama/issues/1213"},

		// The issue reports partition 12 for Murmur2Random. That is the crc32 result, so the
		// setting had not taken effect.
		{"librdkafka-murmur2-random", rms, 30, 13, "https://github.com/confluentinc/confluent-kafka-dotnet/issues/1729"},
		{"java", rms, 30, 13, "https://github.com/confluentinc/confluent-kafka-dotnet/issues/1729"},
		{"librdkafka", rms, 30, 12, "https://github.com/confluentinc/confluent-kafka-dotnet/issues/1729"},
	} {
		if got := lookup(t, row.client).Place([]byte(row.key), row.n); got != partition.Placement(row.want) {
			t.Errorf("%s %q, n=%d: got %v, want %d (%s)", row.client, row.key, row.n, got, row.want, row.source)
		}
	}
}

// TestJavaMisconceptions refutes two common descriptions of Java's partitioner.
func TestJavaMisconceptions(t *testing.T) {
	java, unmasked := lookup(t, "java"), lookup(t, "unmasked-murmur2")

	// node-sinek issue 39 fixes the seed but omits the sign mask. Its example has a positive hash,
	// which hides the bug.
	if a, b := java.Place([]byte("wu"), 10), unmasked.Place([]byte("wu"), 10); a != b {
		t.Errorf("wu, n=10: java %v, unmasked %v; the published example agrees", a, b)
	}
	if a, b := java.Place([]byte("21"), 10), unmasked.Place([]byte("21"), 10); a == b {
		t.Errorf("21, n=10: java and unmasked both give %v, but its hash is negative", a)
	}

	// Java does not use abs(hash) % n, as claimed in librdkafka pull request 1816 and sarama 1114.
	negative, agree := 0, 0
	for i := range 1000 {
		key := "user-" + strconv.Itoa(i)
		h := int64(hash(t, "java", key))
		abs := partition.Placement(max(h, -h) % 12)
		got := java.Place([]byte(key), 12)
		switch {
		case h >= 0 && got != abs:
			t.Errorf("%s: java gives %v for a positive hash, the absolute value %v", key, got, abs)
		case h < 0:
			negative++
			if got == abs {
				agree++
			}
		}
	}
	if negative < 400 || agree > negative/4 {
		t.Errorf("absolute value agrees with java for %d of %d negative hashes, which is more than chance", agree, negative)
	}
}

// TestAgreementOfClients checks that clients agree only by chance unless they share a hash.
func TestAgreementOfClients(t *testing.T) {
	const keys = 20000
	for _, row := range []struct {
		a, b string
		n    int
		want float64
	}{
		{"java", "librdkafka", 12, 0.0853},
		{"java", "sarama", 12, 0.0878},
		{"java", "sarama-reference", 12, 0.0865},
		{"java", "kafkajs-legacy", 12, 0.0842},
		{"java", "unmasked-murmur2", 12, 0.4991},
		{"java", "unmasked-murmur2", 16, 1.0000},
		{"java", "kafkajs", 12, 1.0000},
		{"sarama", "sarama-reference", 6, 0.6737},
		{"sarama", "sarama-reference", 12, 0.5917},
		{"sarama", "sarama-reference", 50, 0.5281},
	} {
		// The reference values are rounded to four decimal places.
		if got := agreement(t, row.a, row.b, row.n, keys); !scalar.EqualWithinAbs(got, row.want, .00005+1e-9) {
			t.Errorf("%s and %s, n=%d: agree for %.5f of keys, want %.4f", row.a, row.b, row.n, got, row.want)
		}
	}
	for _, other := range []string{"librdkafka", "sarama", "sarama-reference", "kafkajs-legacy"} {
		got := math.Round(agreement(t, "java", other, 16, keys)*1e4) / 1e4
		if got < .0607 || got > .0649 {
			t.Errorf("java and %s, n=16: agree for %.4f of keys, want .0607 to .0649", other, got)
		}
	}
}

// agreement returns the fraction of keys that two clients place on the same partition.
func agreement(t *testing.T, a, b string, n, keys int) float64 {
	t.Helper()
	first, second := lookup(t, a), lookup(t, b)
	same := 0
	for i := range keys {
		key := []byte("user-" + strconv.Itoa(i))
		if first.Place(key, n) == second.Place(key, n) {
			same++
		}
	}
	return float64(same) / float64(keys)
}

// placeAll formats the placements of keys among n partitions, as in "6 8 1 any".
func placeAll(t *testing.T, client string, n int, keys ...string) string {
	t.Helper()
	c := lookup(t, client)
	var list []string
	for _, key := range keys {
		p := c.Place([]byte(key), n)
		if !p.Decided() {
			list = append(list, "any")
			continue
		}
		list = append(list, p.String())
	}
	return strings.Join(list, " ")
}

// A publicCase is a set of placements from a published issue or article.
type publicCase struct {
	url  string
	n    int
	keys []string
	want map[string]string // client → partitions
}

var publicCases = []publicCase{
	{
		"https://www.confluent.io/blog/standardized-hashing-across-java-and-non-java-producers/", 6,
		[]string{"my_key_1", "my_key_2", "my_key_3", "my_key_4"},
		map[string]string{"java": "0 4 5 2", "librdkafka": "2 2 2 5", "sarama": "1 2 3 2"},
	},
	{
		"https://github.com/tulios/kafkajs/issues/1154", 15,
		[]string{"TT0124"},
		map[string]string{"java": "10", "kafkajs": "10", "librdkafka": "9", "unmasked-murmur2": "3", "sarama": "2"},
	},
	{
		"https://github.com/nodefluent/node-sinek/issues/39", 10,
		[]string{"wu"},
		map[string]string{"java": "0"}, // a client without Kafka's seed gave 5
	},
	{
		"https://github.com/Blizzard/node-rdkafka/issues/616", 10,
		[]string{"354afe16-939a-4ea8-8e17-8bb0840b6886", "f562ac3b-2224-4e25-a0ab-56094e10c239"},
		map[string]string{"java": "4 5", "node-rdkafka": "9 6"},
	},
	{
		"https://github.com/Blizzard/node-rdkafka/issues/817", 32,
		[]string{"fd7af248-ce5c-46a5-93d7-1c0c9005b99d"},
		// 32 is a power of two, which hides a missing sign mask.
		map[string]string{"java": "26", "node-rdkafka": "23", "unmasked-murmur2": "26"},
	},
	{
		"https://github.com/tulios/kafkajs/issues/357", 12,
		[]string{"100:48069"},
		// crc32 agrees with the old KafkaJS here by accident.
		map[string]string{"java": "9", "kafkajs-legacy": "6", "librdkafka": "6"},
	},
	{
		"https://github.com/confluentinc/librdkafka/blob/master/tests/0048-partitioner.c", 17,
		[]string{"", "23456", "this is another string with more length to it perhaps", "hejsan"},
		map[string]string{
			"librdkafka-murmur2": "11 9 11 5", "librdkafka-murmur2-random": "11 9 11 5",
			"librdkafka-consistent": "0 7 15 14", "librdkafka": "any 7 15 14",
			"librdkafka-fnv1a": "0 6 0 4", "librdkafka-fnv1a-random": "0 6 0 4",
		},
	},
	{
		"https://github.com/confluentinc/librdkafka/blob/master/tests/0048-partitioner.c", 7,
		[]string{"", "23456", "this is another string with more length to it perhaps", "hejsan"},
		map[string]string{
			"librdkafka-murmur2": "2 5 1 6", "librdkafka-murmur2-random": "2 5 1 6",
			"librdkafka-consistent": "0 5 6 3", "librdkafka": "any 5 6 3",
			"librdkafka-fnv1a": "2 5 6 3", "librdkafka-fnv1a-random": "2 5 6 3",
		},
	},
	{
		"https://github.com/tednaleid/kotlin-scripts/blob/master/scripts/kafkapartition.main.kts", 10,
		[]string{"1000", "1001", "1002", "1003", "1004"},
		map[string]string{"java": "6 8 1 3 2"},
	},
	{
		"https://github.com/confluentinc/kafka-rest/issues/610", 3,
		[]string{"A", "B", "C"},
		map[string]string{"java": "1 1 1"},
	},
	{
		"https://github.com/confluentinc/kafka-rest/issues/610", 3,
		[]string{`"A"`, `"B"`, `"C"`},
		map[string]string{"java": "2 2 1"},
	},
	{
		"https://github.com/spring-cloud/spring-cloud-stream/issues/2467", 12,
		[]string{"foo1", "bar1", "qux1", "foo2", "bar2", "qux2", "foo3", "bar3", "qux3", "foo4", "bar4", "qux4"},
		map[string]string{"spring-hashcode": "7 10 9 8 11 10 9 0 11 10 1 0", "java": "7 3 3 0 2 3 6 5 6 0 2 1"},
	},
}

func TestPublicCases(t *testing.T) {
	for _, c := range publicCases {
		for client, want := range c.want {
			if got := placeAll(t, client, c.n, c.keys...); got != want {
				t.Errorf("%s: %s at %d: got %s, want %s", c.url, client, c.n, got, want)
			}
		}
	}
}

// TestLibrdkafkaNullKey uses the expected values from
// https://github.com/confluentinc/librdkafka/blob/master/tests/0048-partitioner.c.
func TestLibrdkafkaNullKey(t *testing.T) {
	for _, row := range []struct {
		client  string
		n       int
		want    partition.Placement
		decided bool
	}{
		{"librdkafka-murmur2", 17, 11, true}, {"librdkafka-murmur2", 7, 2, true},
		{"librdkafka-consistent", 17, 0, true}, {"librdkafka-consistent", 7, 0, true},
		{"librdkafka-fnv1a", 17, 0, true}, {"librdkafka-fnv1a", 7, 2, true},
		{"librdkafka", 17, 0, false}, {"librdkafka-murmur2-random", 17, 0, false}, {"librdkafka-fnv1a-random", 17, 0, false},
	} {
		c := lookup(t, row.client)
		got := c.Place(nil, row.n)
		if got.Decided() != row.decided || row.decided && got != row.want {
			t.Errorf("%s, null key at %d: got %v", row.client, row.n, got)
		}
	}
}

// TestEmptyKey checks that switching librdkafka to murmur2_random sends all empty keys to one
// partition. See https://github.com/confluentinc/librdkafka/issues/4510.
func TestEmptyKey(t *testing.T) {
	for n, want := range map[int]string{7: "2", 10: "1", 17: "11"} {
		for client, want := range map[string]string{
			"librdkafka-murmur2-random": want, "java": want, "franz-go": want, "sarama-murmur2": want,
			"librdkafka": "any", "kafka-go-crc32": "any",
		} {
			if got := placeAll(t, client, n, ""); got != want {
				t.Errorf("%s, empty key at %d: got %s, want %s", client, n, got, want)
			}
		}
	}
}

// TestKafkaVectors uses the expected values from
// https://github.com/apache/kafka/blob/trunk/clients/src/test/java/org/apache/kafka/common/utils/UtilsTest.java.
func TestKafkaVectors(t *testing.T) {
	checkMurmur2(t, map[string]int32{
		"21": -973932308, "foobar": -790332482, "a-little-bit-long-string": -985981536,
		"a-little-bit-longer-string":                       -1486304829,
		"lkjh234lh9fiuh90y23oiuhsafujhadof229phr9h19h89h8": -58897971,
		"abc": 479470107,
	})
}

// TestKafkaJSVectors uses the Java-compatible and legacy test vectors from
// https://github.com/tulios/kafkajs.
func TestKafkaJSVectors(t *testing.T) {
	checkMurmur2(t, map[string]int32{
		"0": 971027396, "1": -1993445489, "128": -326012175, "2187": -1508407203,
		"16384": -325739742, "78125": -1654490814, "279936": 1462227128, "823543": -2014198330,
	})
	legacy := lookup(t, "kafkajs-legacy")
	if d, _ := legacy.Digest([]byte("0")); int32(d.Lo) != 272173970 {
		t.Errorf("kafkajs-legacy of 0: got %d, want 272173970", int32(d.Lo))
	}
}

func checkMurmur2(t *testing.T, vectors map[string]int32) {
	t.Helper()
	for key, want := range vectors {
		if got := int32(partition.Murmur2([]byte(key))); got != want {
			t.Errorf("murmur2 of %q: got %d, want %d", key, got, want)
		}
	}
}

func TestMurmur2UserKeys(t *testing.T) {
	checkMurmur2(t, map[string]int32{
		"user-1042": -507326824, "user-8831": 951251751, "user-2207": -116701837, "user-77519": 1141152774,
	})
	users := []string{"user-1042", "user-8831", "user-2207", "user-77519"}
	for n, want := range map[int]string{6: "4 3 1 0", 12: "4 3 7 6"} {
		if got := placeAll(t, "java", n, users...); got != want {
			t.Errorf("at %d: got %s, want %s", n, got, want)
		}
	}
}

// CRC-32 places keys differently from murmur2.
func TestCRC32AndSaltedKeys(t *testing.T) {
	if got, want := placeAll(t, "librdkafka", 6, "user-1042", "user-8831", "user-2207", "user-77519"), "3 4 4 0"; got != want {
		t.Errorf("crc32: got %s, want %s", got, want)
	}
	var salted []string
	for i := range 12 {
		salted = append(salted, fmt.Sprintf("user-8831#%d", i))
	}
	for client, want := range map[string]string{
		"librdkafka": "4 4 0 4 5 5 5 1 4 4 5 5",
		"java":       "3 4 1 5 1 5 3 2 5 1 2 1",
	} {
		if got := placeAll(t, client, 6, salted...); got != want {
			t.Errorf("%s: got %s, want %s", client, got, want)
		}
	}
}
