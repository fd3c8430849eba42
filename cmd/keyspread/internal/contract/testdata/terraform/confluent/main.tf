terraform {
  required_providers {
    confluent = { source = "confluentinc/confluent" }
  }
}

resource "confluent_kafka_topic" "orders" {
  topic_name       = "orders"
  partitions_count = 18
  rest_endpoint    = "https://kafka.example.com:443"
  kafka_cluster { id = "lkc-1" }
  credentials {
    key    = "key"
    secret = "not-for-the-log"
  }
}

# The provider supplies the partition count.
resource "confluent_kafka_topic" "payments" {
  topic_name    = "payments"
  rest_endpoint = "https://kafka.example.com:443"
  kafka_cluster { id = "lkc-1" }
}
