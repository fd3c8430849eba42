package partition

import "strings"

// A Library describes a Kafka client library. A [Client] is one of its partitioners.
type Library struct {
	Name string
}

// The libraries. They are shared, and must not be modified.
var (
	Java         = &Library{Name: "java"}
	KafkaStreams = &Library{Name: "kafka-streams"}
	Librdkafka   = &Library{Name: "librdkafka"}
	Sarama       = &Library{Name: "sarama"}
	FranzGo      = &Library{Name: "franz-go"}
	KafkaGo      = &Library{Name: "kafka-go"}
	KafkaJS      = &Library{Name: "kafkajs"}
)

// Library returns the library that has the partitioner, or nil if it is none of ours.
func (c *Client) Library() *Library {
	for _, l := range []*Library{Java, Librdkafka, Sarama, FranzGo, KafkaGo, KafkaJS} {
		if strings.HasPrefix(c.Name, l.Name) {
			return l
		}
	}
	return nil
}
