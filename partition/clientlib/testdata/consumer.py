"""Prints the defaults of librdkafka, and then each record's value. See TestKafkaLibraries.

The arguments are a broker, a topic, and settings as name=value. A later setting replaces an earlier one.
"""
import ctypes
import sys

import confluent_kafka

# The Python package does not expose the defaults, so they come from the C library that it has loaded.
c = ctypes.CDLL(confluent_kafka.cimpl.__file__)


def default(name, kind="conf"):
    new = getattr(c, f"rd_kafka_{kind}_new")
    new.restype = ctypes.c_void_p
    value = ctypes.create_string_buffer(100)
    size = ctypes.c_size_t(len(value))
    assert getattr(c, f"rd_kafka_{kind}_get")(ctypes.c_void_p(new()), name.encode(), value, ctypes.byref(size)) == 0
    return value.value.decode()


refresh = default("topic.metadata.refresh.interval.ms")
latest = default("auto.offset.reset", "topic_conf") in ("largest", "latest", "end")
print(default("partition.assignment.strategy").split(",")[0], str(latest).lower(), refresh, refresh,
      default("max.poll.interval.ms"), flush=True)

broker, topic = sys.argv[1:3]
config = {"group.id": topic}
for setting in sys.argv[3:]:
    config.update([setting.split("=")])
    confluent_kafka.Consumer({**config, "log_level": 0}).close()  # This fails for an unknown name or value.
consumer = confluent_kafka.Consumer({**config, "bootstrap.servers": broker})
consumer.subscribe([topic])
while True:
    message = consumer.poll()
    if not message.error():
        print(message.value().decode(), flush=True)
