terraform {
  required_providers {
    kafka = { source = "Mongey/kafka" }
  }
}

variable "eu" { type = string }
variable "us" { type = string }

variable "password" {
  default   = "not-for-the-log"
  sensitive = true
}

# The defaults are applied first. Each plan changes some of them.
variable "topics" {
  type    = map(number)
  default = { orders = 12, payments = 12, refunds = 6 }
}
variable "clicks" {
  type    = map(number)
  default = { eu = 6, us = 4 }
}
variable "audit" { default = "audit" }
variable "private" {
  type    = number
  default = 3
}
variable "computed" { default = "" }

provider "kafka" {
  bootstrap_servers = [var.eu]
  tls_enabled       = false
}

provider "kafka" {
  alias             = "us"
  bootstrap_servers = [var.us]
  tls_enabled       = false
}

# Its output is unknown until apply if the input changes.
resource "terraform_data" "later" {
  input = { name = "late${var.computed}", partitions = 3, password = var.password }
}

resource "kafka_topic" "shop" {
  for_each           = var.topics
  name               = each.key
  partitions         = each.value
  replication_factor = 1
}

resource "kafka_topic" "audit" {
  name               = var.computed == "name" ? terraform_data.later.output.name : var.audit
  partitions         = var.computed == "partitions" ? terraform_data.later.output.partitions : 3
  replication_factor = 1
}

resource "kafka_topic" "private" {
  name               = var.password
  partitions         = [var.private, sensitive(7919)][var.computed == "sensitive" ? 1 : 0]
  replication_factor = 1
}

module "eu" {
  source     = "./region"
  partitions = var.clicks.eu
}

module "us" {
  source     = "./region"
  partitions = var.clicks.us
  providers  = { kafka = kafka.us }
}

output "valid" {
  value = true
  precondition {
    condition     = kafka_topic.audit.partitions > 0 && var.computed != "error"
    error_message = "Planning fails on purpose."
  }
}
