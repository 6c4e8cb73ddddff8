"""Restored records keep the meaning of their schema ids. Confluent's deserializer judges."""

import pytest
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from support.clients.backups import read_topic
from support.clusters.mirrors import cluster_pair
from support.clusters.registry import avro_record
from support.clusters.registry_process import RegistryProcess

from logctl.wire.records import NewRecord

PLACE = SerializationContext("payments", MessageField.VALUE)


@pytest.mark.parametrize("saves_registry_topic", [True, False])
def test_a_point_without_schemas_gives_no_id_away(tmp_path, saves_registry_topic):
    (tmp_path / "store").mkdir()
    store = "--store", str(tmp_path / "store")
    with cluster_pair(tmp_path) as (source, target):
        with (
            RegistryProcess(tmp_path, source.address) as registry,
            SchemaRegistryClient({"url": registry.url}) as client,
        ):
            serialize = AvroSerializer(client, avro_record("amount"))
            source.create("payments")
            source.produce("payments", [NewRecord(None, serialize({"amount": 42}, PLACE))])
        source.logctl("backup", "create", *store, *([] if saves_registry_topic else ["--topic", "payments"]), code=4)

        with RegistryProcess(tmp_path, target.address) as registry:
            restore = "backup", "restore", *store, "--registry", registry.url, "-y"
            if not saves_registry_topic:
                assert "--no-schemas" in target.logctl(*restore, code=5).err
                assert "payments" not in target.topics()
                return
            target.logctl(*restore)
            registry.client.register("stock-value", avro_record("shelf"))
            [(_, value, *_)] = read_topic(target.address, "payments")[0]
            with SchemaRegistryClient({"url": registry.url}) as client:
                assert AvroDeserializer(client)(value, PLACE) == {"amount": 42}
