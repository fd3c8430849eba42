"""Sends each "topic:key" line of its input, as Send.java does, and prints the partition that acknowledged it."""

import sys

import confluent_kafka
import keyspread

brokers, topic, plan = sys.argv[1:]
config = {"bootstrap.servers": brokers, "partitioner": "murmur2_random"}
producer = confluent_kafka.Producer(config)
router = keyspread.Router(plan, topic, producer, config)
for line in sys.stdin.buffer.read().splitlines():
    key = line.split(b":", 1)[1]
    producer.produce(topic, "v", key, partition=router.partition(key),
                     on_delivery=lambda error, record: print(error or record.partition()))
    assert producer.flush(120) == 0
