"""Sends each line of standard input as a key, as the guide shows. The line "null" is a record without a key.

The producer first connects and reports "ready", so that the test can add partitions that it does not know.
"""

import sys
import time

import confluent_kafka
import keyspread

brokers, topic, plan = sys.argv[1:]
config = {"bootstrap.servers": brokers}
producer = confluent_kafka.Producer(config)
errors = []
producer.produce(topic, "v", "early", on_delivery=lambda error, _: errors.append(error))
assert producer.flush(120) == 0
print("ready", flush=True)

keys = [None if line == "null" else line for line in sys.stdin.read().splitlines()]
router = keyspread.Router(plan, topic, producer, config) if plan else None
start = int(time.time() * 1000)
for i, key in enumerate(keys):
    partition = router.partition(key) if router else -1
    # The timestamps show 5,000 records per second, even if the machine stalls.
    producer.produce(topic, "v", key, partition=partition, timestamp=start + i // 5,
                     on_delivery=lambda error, _: errors.append(error))
assert producer.flush(120) == 0
assert not any(errors), set(map(str, errors))
