terraform {
  required_providers {
    kafka = { source = "Mongey/kafka" }
  }
}

variable "partitions" { type = number }

resource "kafka_topic" "clicks" {
  name               = "clicks"
  partitions         = var.partitions
  replication_factor = 1
}
