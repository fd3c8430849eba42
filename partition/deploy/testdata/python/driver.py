"""Runs the cases of python_test.go through keyspread.py, with a stand-in for the producer and the clock."""

import itertools, json, logging, pathlib, sys, types

import keyspread

keyspread.time = types.SimpleNamespace(monotonic=itertools.count(step=100).__next__)  # Every record counts again.
warnings = []
logging.getLogger("keyspread").addFilter(warnings.append)


class Producer:
    def list_topics(self, topic, timeout):
        if not self.count:
            raise TimeoutError("no broker")
        metadata = types.SimpleNamespace(error=None, partitions=range(self.count))
        return types.SimpleNamespace(topics={topic: metadata})


def run(case):
    path = pathlib.Path(sys.argv[1], "plan.json")
    path.write_text(case["Plan"], encoding=case["Encoding"] or "utf-8")
    producer = Producer()
    producer.count = case["Records"][0]["Partitions"]
    config = {"partitioner": case["Partitioner"]} if case["Partitioner"] else {}
    warnings.clear()
    partitions = []
    try:
        router = keyspread.Router(path, "orders", producer, config)
        for i, record in enumerate(case["Records"]):
            producer.count = record["Partitions"]
            key = None if record["Key"] is None else bytes.fromhex(record["Key"])
            if i % 2 and key is not None:  # Every other key is a str, if it can be one.
                try:
                    key = key.decode()
                except UnicodeDecodeError:
                    pass
            tenant = record["Tenant"]
            if i % 3 == 0 and tenant is not None:  # A tenant from a header is bytes.
                tenant = tenant.encode()
            partitions.append(router.partition(key, tenant))
    except ValueError as error:
        return {"Error": str(error)}
    return {"Partitions": partitions, "Warnings": len(warnings)}


json.dump([run(case) for case in json.load(sys.stdin.buffer)], sys.stdout)
