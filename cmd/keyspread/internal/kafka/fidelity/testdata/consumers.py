"""Runs a group of librdkafka consumers with default settings, until standard input ends.

The value of a record starts with its processing time in milliseconds.
"""

import os
import sys
import threading
import time

import confluent_kafka

brokers, group, topic, members = sys.argv[1:]


def consume(name):
    consumer = confluent_kafka.Consumer({"bootstrap.servers": brokers, "group.id": group, "client.id": name})
    consumer.subscribe([topic])
    due = 0
    while True:
        message = consumer.poll(1)
        if message is None:
            continue
        if message.error():
            print(message.error(), file=sys.stderr)
            continue
        # The time of a record includes its poll, so that a busy machine keeps the rate. The group always has a backlog,
        # so it waits for more than a second only before the traffic starts.
        due = max(due, time.monotonic() - 1) + int(message.value().split()[0]) / 1000
        time.sleep(max(0, due - time.monotonic()))


for i in range(int(members)):
    threading.Thread(target=consume, args=[f"member-{i}"]).start()
sys.stdin.read()
os._exit(0)
