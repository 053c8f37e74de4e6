"""Registers a schema, or reads it in four ways: mirror_schemas.py write|read URL"""
import sys

from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
from confluent_kafka.schema_registry.error import SchemaRegistryError

client = SchemaRegistryClient({"url": sys.argv[2]})
if sys.argv[1] == "write":
    print("before:", client.get_subjects())
    print("registered:", client.register_schema("shop/orders-value", Schema('"string"', "AVRO")))
    sys.exit()
print("by id:", client.get_schema(1).schema_str)
print("latest:", client.get_latest_version("shop/orders-value").version)
print("subjects:", client.get_subjects())
try:
    client.get_latest_version("none")
except SchemaRegistryError as e:
    print("absent:", e.error_code)
