"""confluent-kafka's unmodified client, serializers and deserializers, against a registry process."""

from __future__ import annotations

import json
from collections.abc import Iterator

import pytest
from confluent_kafka.schema_registry import (
    Schema,
    SchemaReference,
    SchemaRegistryClient,
    SchemaRegistryError,
    header_schema_id_serializer,
)
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from google.protobuf import descriptor_pool, message_factory, text_format, timestamp_pb2
from google.protobuf.descriptor_pb2 import FileDescriptorProto
from support.clusters.engines import Node
from support.clusters.registry import avro_record
from support.clusters.registry_process import RegistryProcess

CUSTOMER = {"name": "Ada", "home": {"zip": 1010}}
PROTO_FILES = (
    """name: "shop/address.proto" package: "shop" syntax: "proto3"
    message_type { name: "Address" field { name: "zip" number: 1 type: TYPE_INT32 label: LABEL_OPTIONAL } }""",
    """name: "shop/customer.proto" package: "shop" syntax: "proto3"
    dependency: "shop/address.proto" dependency: "google/protobuf/timestamp.proto"
    message_type { name: "Unused" }
    message_type {
      name: "Customer"
      field { name: "name" number: 1 type: TYPE_STRING label: LABEL_OPTIONAL }
      field { name: "home" number: 2 type: TYPE_MESSAGE type_name: ".shop.Address" label: LABEL_OPTIONAL }
      field { name: "since" number: 3 type: TYPE_MESSAGE type_name: ".google.protobuf.Timestamp" label: LABEL_OPTIONAL }
    }""",
)
MODES = pytest.mark.parametrize(
    "options",
    [{}, {"auto.register.schemas": False}, {"auto.register.schemas": False, "use.latest.version": True}],
    ids=["registers", "looks-up", "uses-latest"],
)


@pytest.fixture(scope="module")
def registry(node: Node, tmp_path_factory: pytest.TempPathFactory) -> Iterator[RegistryProcess]:
    with RegistryProcess(tmp_path_factory.mktemp("registry"), node.address, "--session-timeout", "60s") as process:
        yield process


@pytest.fixture
def clients(registry: RegistryProcess) -> Iterator[list[SchemaRegistryClient]]:
    """Three, so that no step is answered from a client's cache."""
    made = [SchemaRegistryClient({"url": registry.url, "timeout": 90}) for _ in range(3)]
    with made[0], made[1], made[2]:
        yield made


@MODES
def test_avro_with_a_reference(clients: list, topic: str, options: dict) -> None:
    context = SerializationContext(topic, MessageField.VALUE)
    clients[0].register_schema("avro-address", Schema(avro_record("zip", name="Address")))
    fields = [{"name": "name", "type": "string"}, {"name": "home", "type": "Address"}]
    text = json.dumps({"type": "record", "name": "Customer", "fields": fields})
    schema = Schema(text, "AVRO", [SchemaReference("Address", "avro-address", 1)])
    AvroSerializer(clients[0], schema)(CUSTOMER, context)
    data = AvroSerializer(clients[1], schema, conf=options)(CUSTOMER, context)
    assert AvroDeserializer(clients[2])(data, context) == CUSTOMER
    assert clients[2].get_versions(f"{topic}-value") == [1]


@MODES
def test_json_schema_with_a_reference(clients: list, topic: str, options: dict) -> None:
    context = SerializationContext(topic, MessageField.VALUE)
    address = {"type": "object", "properties": {"zip": {"type": "integer"}}}
    clients[0].register_schema("json-address", Schema(json.dumps(address), "JSON"))
    text = json.dumps({"title": "Customer", "type": "object", "properties": {"home": {"$ref": "address.json"}}})
    schema = Schema(text, "JSON", [SchemaReference("address.json", "json-address", 1)])
    JSONSerializer(schema, clients[0])(CUSTOMER, context)
    data = JSONSerializer(schema, clients[1], conf=options)(CUSTOMER, context)
    assert JSONDeserializer(None, schema_registry_client=clients[2])(data, context) == CUSTOMER
    assert clients[2].get_versions(f"{topic}-value") == [1]


@MODES
def test_protobuf_with_imports(clients: list, topic: str, options: dict) -> None:
    context, pool = SerializationContext(topic, MessageField.VALUE), descriptor_pool.DescriptorPool()
    pool.AddSerializedFile(timestamp_pb2.DESCRIPTOR.serialized_pb)
    for text in PROTO_FILES:
        pool.AddSerializedFile(text_format.Parse(text, FileDescriptorProto()).SerializeToString())
    message_class = message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Customer"))
    customer = message_class(**CUSTOMER, since={"seconds": 5})
    first = ProtobufSerializer(message_class, clients[0])(customer, context)
    data = ProtobufSerializer(message_class, clients[1], options)(customer, context)
    assert ProtobufDeserializer(message_class, {}, clients[2])(data, context) == customer
    assert ProtobufDeserializer(message_class, {}, clients[0])(first, context) == customer
    [version] = clients[2].get_versions(f"{topic}-value")
    assert "message Customer" in clients[2].get_version(f"{topic}-value", version).schema.schema_str


def test_a_guid_in_a_header_finds_the_schema(clients: list, topic: str) -> None:
    context = SerializationContext(topic, MessageField.VALUE, [])
    serializer = AvroSerializer(
        clients[0], avro_record(*"abcdef"), conf={"schema.id.serializer": header_schema_id_serializer}
    )
    order = dict.fromkeys("abcdef", 1)  # the deserializer refuses fewer than six bytes
    data = serializer(order, context)
    assert (data, AvroDeserializer(clients[1])(data, context)) == (b"\x02" * 6, order)


def test_the_clients_administration_calls(clients: list, topic: str) -> None:
    client, schema, other = clients[0], Schema(avro_record(name="Administered")), Schema('"string"')
    schema_id = client.register_schema(topic, schema, normalize_schemas=True)
    assert topic in client.get_subjects()
    assert client.get_subjects_by_schema_id(schema_id) == [topic]
    assert [found.version for found in client.get_schema_versions(schema_id)] == [1]
    assert client.get_referenced_by(topic, 1) == []
    assert [client.test_compatibility(topic, other), client.test_compatibility_all_versions(topic, schema)] == [
        False,
        True,
    ]
    with pytest.raises(SchemaRegistryError) as refusal:
        client.register_schema(topic, other)
    assert refusal.value.http_status_code == 409
    client.set_compatibility(topic, "full")
    assert (client.get_compatibility(topic), client.update_mode(topic, "READONLY")) == ("FULL", "READONLY")
    assert (client.delete_mode(topic), client.get_global_mode(), client.get_contexts()) == (
        "READONLY",
        "READWRITE",
        ["."],
    )
    assert [client.delete_subject(topic), client.delete_subject(topic, permanent=True)] == [[1], [1]]
