"""Does with librdkafka what Members.java does."""
import os
import sys
import threading

import confluent_kafka


def consume(consumer, restarted):
    consumer.subscribe(sys.argv[1:])
    while not restarted.is_set():
        message = consumer.poll(0.1)
        if message is not None and message.error():
            print(message.error(), file=sys.stderr)
    consumer.close()


running = {}
for line in sys.stdin:
    name, *settings = line.split()
    consumer = confluent_kafka.Consumer(dict(setting.split("=", 1) for setting in settings))
    if name in running:
        running[name].set()
    running[name] = threading.Event()
    threading.Thread(target=consume, args=[consumer, running[name]], daemon=True).start()
os._exit(0)
