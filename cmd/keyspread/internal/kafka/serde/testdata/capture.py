"""Writes captured.json: keys and values from Confluent's serialisers, and the responses of a real registry.

    pip install 'confluent-kafka[avro,protobuf,json]==2.16.2' grpcio-tools
    python capture.py http://localhost:8080/apis/ccompat/v6  # an empty Apicurio Registry 2.3.1
"""
import json
import sys
from pathlib import Path
from urllib.request import Request, urlopen

import grpc
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import SerializationContext

responses, keys = {}, []


def call(path, body=None):
    data = body and json.dumps(body).encode()
    return json.load(urlopen(Request(sys.argv[1] + path, data, {"Content-Type": "application/json"})))


def register(subject, kind, schema, *references):
    references = [{"name": name, "subject": name, "version": 1} for name in references]
    number = call(f"/subjects/{subject}/versions", {"schemaType": kind, "schema": schema, "references": references})["id"]
    for path in [f"/schemas/ids/{number}"] + [f"/subjects/{r['name']}/versions/1" for r in references]:
        responses[path] = call(path)
    return number


def client():
    # This registry lacks endpoints that the serialisers call. They use a mock, and add replaces its schema ID.
    return SchemaRegistryClient.new_client({"url": "mock://"})


def add(encoding, number, serializer, value, text):
    key = serializer(value, SerializationContext("orders", "key"))
    key = key[:1] + number.to_bytes(4, "big") + key[5:]
    keys.append({"encoding": encoding.format(number), "text": text, "hex": key.hex()})


def record(title, **fields):
    return {"type": "record", "name": title, "fields": [{"name": n, "type": t} for n, t in fields.items()]}


def avro(subject, schema, values, number=None):
    number = number or register(subject, "AVRO", json.dumps(schema))
    for text, value in values.items():
        add("avro:{}", number, AvroSerializer(client(), json.dumps(schema)), value, text)


BIG = 2**53 + 1
avro("int", record("OrderKey", id="int"), {"2001": {"id": 2001}, "-1": {"id": -1}})
avro("string", {"type": "string"}, {text: text for text in ["2001", "", 'Zoë "Z"', '{"id":1}']})
avro("long", {"type": "long"}, {str(BIG): BIG})
avro("optional", record("Key", id=["null", "string"]),
     {"7": {"id": "7"}, "null": {"id": "null"}, '{"id":null}': {"id": None}, '{"id":"{x"}': {"id": "{x"}})
customer = record("Customer", region="string", since={"type": "int", "logicalType": "date"})
register("Customer", "AVRO", json.dumps(customer))
avro("order", record("Order", order_id="long", customer=["null", customer]), {
    f'{{"order_id":{BIG},"customer":{{"region":"eu","since":9}}}}': {"order_id": BIG, "customer": {"region": "eu", "since": 9}},
    '{"order_id":0,"customer":null}': {"order_id": 0, "customer": None},
}, register("order", "AVRO", json.dumps(record("Order", order_id="long", customer=["null", "Customer"])), "Customer"))
avro("bytes", {"type": "bytes"}, {"abc": b"abc"})

register("customer.proto", "PROTOBUF", Path("customer.proto").read_text())
number = register("order.proto", "PROTOBUF", Path("order.proto").read_text(), "customer.proto")
shop = grpc.protos("order.proto")
for suffix, message, text in [
    ("", shop.OrderKey(order_id=2001), "2001"),
    ("", shop.OrderKey(), "0"),
    (":shop.Order.Line", shop.Order.Line(sku="a-1"), "a-1"),
    (":shop.Order", shop.Order(order_id=BIG, customer={"email": "a@b", "region": "eu"}),
     f'{{"customer":{{"email":"a@b","region":"eu"}},"order_id":"{BIG}"}}'),
]:
    add("protobuf:{}" + suffix, number, ProtobufSerializer(type(message), client()), message, text)

schema = '{"$schema": "http://json-schema.org/draft-07/schema#", "title": "Order", "type": "object"}'
add("raw", register("json", "JSON", schema), JSONSerializer(schema, client()), {"order_id": BIG, "customer": {"region": "eu"}}, "")


def history(subject, kind, schemas, *references):
    """Registers the versions of a subject, and returns their IDs."""
    numbers = [register(subject, kind, schema, *references) for schema in schemas]
    for suffix in ["", "/latest"] + [f"/{i + 1}" for i in range(len(numbers))]:
        responses[f"/subjects/{subject}/versions{suffix}"] = call(f"/subjects/{subject}/versions{suffix}")
    return numbers


def add_value(name, number, serializer, value):
    data = serializer(value, SerializationContext("payments", "value"))
    values[name] = (data[:1] + number.to_bytes(4, "big") + data[5:]).hex()


values = {}
payments = {
    "no amount": (record("Payment", card="string"), {}),
    "string amount": (record("Payment", card="string", amount="string"), {"amount": "4242"}),
    "optional amount": (record("Payment", card="string", amount=["null", "long"]), {"amount": 4242}),
    "int amount": (record("Payment", card="string", amount="int", note="string"), {"amount": 4242, "note": ""}),
    "latest": (record("Payment", card="string", amount="long"), {"amount": 4242}),
}
numbers = history("avro-value", "AVRO", [json.dumps(schema) for schema, _ in payments.values()])
for number, (name, (schema, value)) in zip(numbers, payments.items()):
    add_value("avro " + name, number, AvroSerializer(client(), json.dumps(schema)), {"card": "secret"} | value)

draft = {"$schema": "http://json-schema.org/draft-07/schema#"}
register("money.json", "JSON", json.dumps(draft | {"type": "integer", "maximum": 1000}))
old = draft | {"title": "Payment", "type": "object"}
latest = old | {"required": ["amount"], "properties": {"amount": {"$ref": "money.json"}}, "additionalProperties": {"type": "string"}}
number, _ = history("json-value", "JSON", [json.dumps(old), json.dumps(latest)], "money.json")
for name, value in {"valid": {"amount": 5}, "no amount": {"card": "secret"}, "large": {"amount": 4242, "secret": 1}}.items():
    add_value("json " + name, number, JSONSerializer(json.dumps(old), client()), value)

# The second version adds a field and changes the type of another.
texts = [Path("customer.proto").read_text().replace("shop", "crm")]
texts += [texts[0].replace("int64 phone", "string phone").replace("region = 2;", "region = 2;\n  string name = 4;")]
number, _ = history("protobuf-value", "PROTOBUF", texts)
Customer = grpc.protos("customer.proto").Customer
for name, message in {"email": Customer(email="secret"), "phone": Customer(phone=4242)}.items():
    add_value("protobuf " + name, number, ProtobufSerializer(Customer, client()), message)

Path("captured.json").write_text(json.dumps({"keys": keys, "values": values, "responses": responses}, indent=1) + "\n")
