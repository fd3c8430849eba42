import csv, itertools, os, random
from confluent_kafka import Producer

producer = Producer({"bootstrap.servers": os.environ["BROKERS"], "partitioner": "murmur2_random"})
rows = {}
with open("table.csv", newline="", encoding="utf-8") as file:
    for row in csv.DictReader(file):
        rows.setdefault(row["key"], []).append(row)
routes = {key: itertools.cycle(random.sample(r, len(r))) for key, r in rows.items()}

def send(topic, key, value, salted):
    if key not in routes:
        producer.produce(topic, value, key)
    elif salted:
        producer.produce(topic, value, next(routes[key])["salted_key"])
    else:
        producer.produce(topic, value, key, partition=int(next(routes[key])["partition"]))
