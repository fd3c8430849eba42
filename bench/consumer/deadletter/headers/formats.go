package headers

// A format describes the dead letters of one library.
type format struct {
	// These are header keys. The key of a header that the library does not write is empty.
	topic, partition, offset, timestamp, group string
	class, message                             []string // The last header with any of these keys counts.

	prefixes []string // They match all headers that the library adds on a failure or a retry.

	binary          bool // Numbers are big-endian and not decimal.
	copiesTimestamp bool // The dead letter has the timestamp of the record that failed.
	oldestTimestamp bool // The timestamp header already accounts for earlier failures.
	lossy           bool // See [Letter.Lossy].
	dedup           bool // The dead letter can have dedup headers and be a [Reference].
}

// formats lists what [Parse] and [Replay] accept. TestKafkaLibraries checks the entries against the libraries.
var formats = []*format{
	{ // the consumer loop
		topic:           ownPrefix + "topic",
		partition:       ownPrefix + "partition",
		offset:          ownPrefix + "offset",
		timestamp:       ownPrefix + "timestamp",
		group:           ownPrefix + "group",
		class:           []string{ownPrefix + "class"},
		message:         []string{ownPrefix + "error"},
		prefixes:        []string{ownPrefix},
		oldestTimestamp: true,
		dedup:           true,
	},
	{ // Kafka Connect
		topic:           "__connect.errors.topic",
		partition:       "__connect.errors.partition",
		offset:          "__connect.errors.offset",
		group:           "__connect.errors.connector.name",
		class:           []string{"__connect.errors.exception.class.name"},
		message:         []string{"__connect.errors.exception.message"},
		prefixes:        []string{"__connect.errors."},
		copiesTimestamp: true,
	},
	// the DeadLetterPublishingRecoverer of Spring Kafka
	spring("kafka_dlt-", []string{"kafka_dlt-", "kafka_deliveryAttempt", "springDeserializerException"}),
	// its @RetryableTopic
	spring("kafka_", []string{"kafka_original-", "kafka_exception-", "kafka_key-exception-", "retry_topic-"}),
}

func spring(stem string, prefixes []string) *format {
	return &format{
		topic:     stem + "original-topic",
		partition: stem + "original-partition",
		offset:    stem + "original-offset",
		timestamp: stem + "original-timestamp",
		group:     "kafka_dlt-original-consumer-group",
		// The cause follows the exception that wraps it.
		class:    []string{stem + "exception-fqcn", stem + "key-exception-fqcn", stem + "exception-cause-fqcn"},
		message:  []string{stem + "exception-message", stem + "key-exception-message"},
		prefixes: prefixes,
		binary:   true,
	}
}

// formatOf maps the header keys that mark a failure to their format. The class counts too, because
// @RetryableTopic writes the topic only for the first failure.
var formatOf = func() map[string]*format {
	index := map[string]*format{}
	for _, f := range formats {
		index[f.topic] = f
		for _, key := range f.class {
			index[key] = f
		}
	}
	return index
}()

func formatPrefixes() (prefixes []string) {
	for _, f := range formats {
		prefixes = append(prefixes, f.prefixes...)
	}
	return prefixes
}
