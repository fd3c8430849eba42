package headers

// A format describes the dead letters of one library.
type format struct {
	// These are header keys. The key of a header that the library does not write is empty.
	topic, partition, offset, timestamp, group string
	class, message                             []string // The last header with any of these keys counts.

	prefixes []string // They match all headers that the library adds on a failure or a retry.

	clock clock

	binary          bool // Numbers are big-endian and not decimal.
	commonKeys      bool // Hand-written producers use the same topic key, so only the class marks the format.
	prepends        bool // A failure's headers go before the existing ones, and end with the offset.
	retryTopics     bool // Only the oldest of the prepended locations is in the main topic.
	oldestTimestamp bool // The timestamp header already accounts for earlier failures.
	preferred       bool // Its failure counts as newer than one with prepended headers.
	lossy           bool // See [Letter.Lossy].
	dedup           bool // The dead letter can have dedup headers and be a [Reference].
}

// A clock says which timestamp a library gives to its dead letters.
type clock int

const (
	failureTime clock = iota
	recordTime        // It is that of the record that failed.
	eventTime         // The application chooses it, so it can be later than the record's.
)

// formats lists what [Parse] and [Replay] accept. TestJavaLibraries checks the entries against the libraries.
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
		preferred:       true,
		dedup:           true,
	},
	{ // Kafka Connect
		topic:     "__connect.errors.topic",
		partition: "__connect.errors.partition",
		offset:    "__connect.errors.offset",
		group:     "__connect.errors.connector.name",
		class:     []string{"__connect.errors.exception.class.name"},
		message:   []string{"__connect.errors.exception.message"},
		prefixes:  []string{"__connect.errors."},
		clock:     recordTime,
	},
	// the DeadLetterPublishingRecoverer of Spring Kafka
	spring("kafka_dlt-", []string{"kafka_dlt-", "kafka_deliveryAttempt", "springDeserializerException"}),
	// its @RetryableTopic
	spring("kafka_", []string{"kafka_original-", "kafka_exception-", "kafka_key-exception-", "retry_topic-"}),
	{ // the Kafka binder of Spring Cloud Stream
		topic:     "x-original-topic",
		partition: "x-original-partition",
		offset:    "x-original-offset",
		timestamp: "x-original-timestamp",
		class:     []string{"x-exception-fqcn"},
		message:   []string{"x-exception-message"},
		// Shorter prefixes would match headers of the application, such as x-original-url.
		prefixes: []string{
			"x-original-topic", "x-original-partition", "x-original-offset", "x-original-timestamp",
			"x-exception-fqcn", "x-exception-message", "x-exception-stacktrace",
		},
		binary:     true,
		commonKeys: true,
	},
	{ // Kafka Streams
		topic:     "__streams.errors.topic",
		partition: "__streams.errors.partition",
		offset:    "__streams.errors.offset",
		class:     []string{"__streams.errors.exception"},
		message:   []string{"__streams.errors.message"},
		prefixes:  []string{"__streams.errors."},
		clock:     eventTime,
		lossy:     true, // Key and value are null once the record has reached a sink.
	},
	{ // the dead-letter-queue strategy of SmallRye Reactive Messaging
		topic:      "dead-letter-topic",
		partition:  "dead-letter-partition",
		offset:     "dead-letter-offset",
		class:      []string{"dead-letter-exception-class-name"},
		message:    []string{"dead-letter-reason"},
		prefixes:   []string{"dead-letter-", "deserialization-failure-"},
		commonKeys: true,
		prepends:   true,
		lossy:      true, // It serializes key and value again, and an invalid key replaces the value.
	},
	{ // its delayed-retry-topic strategy
		topic:       "delayed-retry-topic",
		partition:   "delayed-retry-partition",
		offset:      "delayed-retry-offset",
		timestamp:   "delayed-retry-original-timestamp",
		class:       []string{"delayed-retry-exception-class-name"},
		message:     []string{"delayed-retry-reason"},
		prefixes:    []string{"delayed-retry-"},
		prepends:    true,
		retryTopics: true,
		lossy:       true,
	},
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
		if !f.commonKeys {
			index[f.topic] = f
		}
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
