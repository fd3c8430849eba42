"""Sends the same records as Capture.java, then prints what the broker holds from both clients."""
import collections, csv, os, sys
from confluent_kafka import Consumer, TopicPartition
from routing_table import producer, send

keys = 6 * open("keys.txt", encoding="utf-8").read().splitlines()
for key in keys:
    send("orders", key, "python explicit", False)
for key in keys:
    send("orders", key, "python salted", True)
producer.flush(60)

consumer = Consumer({"bootstrap.servers": os.environ["BROKERS"], "group.id": "capture", "enable.auto.commit": False})
consumer.assign([TopicPartition("orders", p, 0) for p in range(12)])
records = consumer.consume(4 * len(keys), 60)
counts = collections.Counter((r.value().decode(), r.key().decode(), r.partition()) for r in records)
out = csv.writer(sys.stdout, lineterminator="\n")
out.writerow(["producer", "key", "partition", "records"])
out.writerows((*row, n) for row, n in sorted(counts.items()))
