"""A company's producers, and the results that its pipeline must have. Nothing here uses logctl's code."""

from __future__ import annotations

import json
import random
from collections import Counter
from pathlib import Path
from typing import Any, Final

from confluent_kafka import Producer
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import SerializationContext
from google.protobuf import descriptor_pb2, descriptor_pool, message_factory

PATIENCE_S: Final = 120
_REGIONS: Final = ("north", "south", "west")
_ORDER_FIELDS: Final = (("id", "long"), ("customer", "string"), ("amount", "long"), ("note", "string"))


def _order_schema(version: int) -> str:
    """Each version adds a field with a default."""
    fields: list[dict[str, Any]] = [{"name": name, "type": kind} for name, kind in _ORDER_FIELDS]
    fields += [{"name": f"added{number}", "type": "int", "default": 0} for number in range(1, version)]
    return json.dumps({"type": "record", "name": "Order", "fields": fields})


def _customer_class(version: int) -> Any:
    """Each version adds a field."""
    field = descriptor_pb2.FieldDescriptorProto
    file = descriptor_pb2.FileDescriptorProto(name="customer.proto", package="shop", syntax="proto3")
    message = file.message_type.add(name="Customer")
    for number, name in enumerate(["region", *(f"added{number}" for number in range(1, version))], 1):
        message.field.add(name=name, number=number, type=field.TYPE_STRING, label=field.LABEL_OPTIONAL)
    pool = descriptor_pool.DescriptorPool()
    pool.Add(file)
    return message_factory.GetMessageClass(pool.FindMessageTypeByName("shop.Customer"))


class Company:
    """Writes the topics `customers` and `orders` in transactions, and appends refunds to a file."""

    def __init__(self, refunds_path: Path) -> None:
        self.regions: dict[str, str] = {}
        self.orders: list[dict[str, Any]] = []
        self.refunds: list[dict[str, int]] = []
        self._refunds_path = refunds_path
        self._random = random.Random(1)
        refunds_path.touch()

    def trade(self, bootstrap: str, registry_url: str, version: int) -> None:
        """Commit 5 customers and 60 orders, abort 20 orders, and refund 5 orders. `version`: of both schemas."""
        producer = Producer({"bootstrap.servers": bootstrap, "transactional.id": "shop", "batch.num.messages": 5})
        producer.init_transactions(PATIENCE_S)
        with SchemaRegistryClient({"url": registry_url}) as registry:
            self._add_customers(producer, registry, version)
            serialize = AvroSerializer(registry, _order_schema(version))
            for is_committed in (True, False, True, True):
                orders = [self._order(len(self.orders) + number, version) for number in range(20)]
                producer.begin_transaction()
                for order in orders:
                    value = serialize(order, SerializationContext("orders", "value"))
                    producer.produce("orders", value, order["customer"].encode())
                assert producer.flush(PATIENCE_S) == 0
                if is_committed:
                    producer.commit_transaction(PATIENCE_S)
                    self.orders += orders
                else:
                    producer.abort_transaction(PATIENCE_S)
        refunds = [{"id": order["id"], "amount": order["amount"]} for order in self.orders[-5:]]
        self.refunds += refunds
        with self._refunds_path.open("a") as file:
            file.writelines(json.dumps(refund) + "\n" for refund in refunds)

    def _add_customers(self, producer: Producer, registry: SchemaRegistryClient, version: int) -> None:
        customer = _customer_class(version)
        serialize = ProtobufSerializer(customer, registry)
        producer.begin_transaction()
        for _ in range(5):
            name, region = f"c{len(self.regions)}", self._random.choice(_REGIONS)
            value = serialize(customer(region=region), SerializationContext("customers", "value"))
            producer.produce("customers", value, name.encode())
            self.regions[name] = region
        producer.commit_transaction(PATIENCE_S)

    def _order(self, order_id: int, version: int) -> dict[str, Any]:
        """The note makes the order large enough to fill segments."""
        customer, amount = self._random.choice(list(self.regions)), self._random.randint(1, 999)
        added = {f"added{number}": number for number in range(1, version)}
        return {"id": order_id, "customer": customer, "amount": amount, "note": "n" * 800, **added}

    def ledger(self) -> list[tuple[int, int, str]]:
        """Return the id, amount and region of each order, and each refund with a negative amount; sorted."""
        billed = [(order["id"], order["amount"], self.regions[order["customer"]]) for order in self.orders]
        return sorted(billed + [(refund["id"], -refund["amount"], "refund") for refund in self.refunds])

    def takings(self) -> dict[str, int]:
        """Return the sum of the orders by region."""
        totals: Counter[str] = Counter()
        for order in self.orders:
            totals[self.regions[order["customer"]]] += order["amount"]
        return dict(totals)
