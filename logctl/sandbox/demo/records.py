"""The topics of `logctl dash --demo`, and their records: the events of a small web shop."""

from __future__ import annotations

import json
import random
from collections.abc import Callable, Mapping
from typing import Any, Final, NamedTuple

from logctl.wire.records import NewRecord

POISON_HEADER: Final = ("schema-version", b"0")
"""Marks the payment that the group `fraud` cannot parse."""

_PRODUCTS: Final = {
    "espresso-beans-1kg": 24.9, "hand-grinder": 69.0, "milk-jug": 14.5, "paper-filters": 4.2, "gooseneck-kettle": 54.0,
    "scale": 39.9, "cups-set-of-4": 28.0, "descaler": 8.75,
}  # fmt: skip
_CITIES: Final = (("Lisbon", "PT"), ("Köln", "DE"), ("Lyon", "FR"), ("Austin", "US"), ("東京", "JP"), ("Leeds", "GB"))
_PAGES: Final = ("/", "/search", "/cart", "/checkout", *(f"/products/{sku}" for sku in _PRODUCTS))
_CUSTOMERS: Final = 400
_to_json: Final = json.JSONEncoder(ensure_ascii=False).encode

Event = tuple[str, Mapping[str, Any]]
"""The key and the value of a record."""


def _customer() -> str:
    return f"customer-{random.randrange(_CUSTOMERS):04}"


def _order(number: int) -> Event:
    skus = random.sample(list(_PRODUCTS), random.randint(1, 3))
    quantities = {sku: random.randint(1, 3) for sku in skus}
    city, country = random.choice(_CITIES)
    return f"order-{100_000 + number}", {
        "id": 100_000 + number,
        "customer": _customer(),
        "status": random.choices(("placed", "paid", "cancelled"), (6, 12, 1))[0],
        "total": round(sum(_PRODUCTS[sku] * quantity for sku, quantity in quantities.items()), 2),
        "items": [{"sku": sku, "quantity": quantity} for sku, quantity in quantities.items()],
        "shipping": {"city": city, "country": country, "express": random.random() < 0.2},
    }


def _payment(number: int) -> Event:
    return f"order-{100_000 + number}", {
        "order": 100_000 + number,
        "amount": round(random.uniform(4, 240), 2),
        "currency": random.choice(("EUR", "EUR", "USD", "GBP")),
        "card": f"4242 42** **** {random.randrange(10_000):04}",
        "result": random.choices(("authorized", "declined"), (24, 1))[0],
    }


def _click(number: int) -> Event:
    device = random.choice(("phone", "phone", "desktop", "tablet"))
    return _customer(), {"page": random.choice(_PAGES), "device": device, "load_ms": int(random.lognormvariate(5, 0.6))}


def _stock(number: int) -> Event:
    sku, warehouse = random.choice(list(_PRODUCTS)), random.choice(("north", "south"))
    return f"{sku}@{warehouse}", {"sku": sku, "warehouse": warehouse, "in_stock": random.randrange(500)}


def _invoice(number: int) -> Event:
    return f"invoice-{number:05}", {"order": _order(number)[1], "signature": random.randbytes(320).hex()}


def _posting(number: int) -> Event:
    account = random.choice(("sales", "refunds", "fees", "tax"))
    return account, {"posting": number, "account": account, "amount": round(random.uniform(-80, 240), 2)}


def _request(number: int) -> Event:
    status = random.choices((200, 304, 404, 500), (80, 15, 4, 1))[0]
    return _customer(), {"path": random.choice(_PAGES), "status": status, "cookie": random.randbytes(500).hex()}


def _shipment(number: int) -> Event:
    state = random.choice(("packed", "shipped", "delivered"))
    return f"order-{100_000 + number}", {"order": 100_000 + number, "city": random.choice(_CITIES)[0], "state": state}


def _review(number: int) -> Event:
    sku = random.choice(list(_PRODUCTS))
    return sku, {"sku": sku, "customer": _customer(), "stars": random.randint(2, 5), "verified": random.random() < 0.8}


def _profile(number: int) -> Event:
    city, country = random.choice(_CITIES)
    return f"customer-{number:04}", {"id": f"customer-{number:04}", "city": city, "country": country}


class DemoTopic(NamedTuple):
    """`rate`: records a second, about. `history`: records that the topic has from the start."""

    name: str
    partitions: int
    replicas: int
    rate: float
    history: int
    event: Callable[[int], Event]
    settings: Mapping[str, str]

    def record(self, number: int, timestamp_ms: int) -> NewRecord:
        key, value = self.event(number)
        headers = (("content-type", b"application/json"), ("trace-id", random.randbytes(8).hex().encode()))
        return NewRecord(key.encode(), _to_json(value).encode(), headers, timestamp_ms)


_BOUNDED: Final = {"segment.bytes": "4MiB", "retention.bytes": "16MiB"}
"""A demo that is left running must not fill the disk."""
_COMPACTED: Final = {"cleanup.policy": "compact", "min.cleanable.dirty.ratio": "1", "max.compaction.lag.ms": "1h"}
"""The charts need the timestamps of the recent records, so only a trigger compacts sooner than once an hour."""
CLICKS: Final = DemoTopic("clicks", 6, 3, 10, 0, _click, {"retention.ms": "6h", **_BOUNDED})
PAYMENTS: Final = DemoTopic("payments", 3, 3, 12, 0, _payment, {"retention.ms": "30d", **_BOUNDED})
ARCHIVE: Final = DemoTopic("archive", 1, 2, 0, 1200, _invoice, {"retention.ms": "-1"})
ACCESS_LOG: Final = DemoTopic("access-log", 1, 3, 2, 0, _request, {"segment.bytes": "1MiB"})
TOPICS: Final = (
    DemoTopic("orders", 3, 3, 5, 0, _order, {"retention.ms": "7d", **_BOUNDED}),
    PAYMENTS,
    CLICKS,
    DemoTopic("inventory", 3, 3, 2, 0, _stock, _COMPACTED),
    ACCESS_LOG,
    ARCHIVE,
)
LEDGER: Final = DemoTopic("ledger", 2, 3, 2, 20, _posting, _BOUNDED)
SHIPMENTS: Final = DemoTopic("shipments", 2, 1, 3, 20, _shipment, _BOUNDED)
"""The topic of the second cluster."""

_REVIEW_FIELDS: Final = (
    {"name": "sku", "type": "string"},
    {"name": "customer", "type": "string"},
    {"name": "stars", "type": "int"},
    {"name": "verified", "type": "boolean", "default": False},
)
_REVIEW_VERSIONS: Final = tuple(
    json.dumps({"type": "record", "name": "Review", "namespace": "shop", "fields": fields})
    for fields in (_REVIEW_FIELDS[:-1], _REVIEW_FIELDS)
)
_CUSTOMER_SCHEMA: Final = """syntax = "proto3";
package shop;

message Customer {
  string id = 1;
  string city = 2;
  string country = 3;
}
"""
SCHEMAS: Final = (
    (DemoTopic("reviews", 1, 3, 0, 60, _review, {}), "review.avsc", _REVIEW_VERSIONS),
    (
        DemoTopic("customers", 1, 3, 0, 100, _profile, {"cleanup.policy": "compact"}),
        "customer.proto",
        (_CUSTOMER_SCHEMA,),
    ),
)
"""Topics whose values have a schema, each with a file name for the schema's format, and the schema's versions."""


def poison_payment(timestamp_ms: int) -> NewRecord:
    """A payment from an outdated client, with a decimal comma and without a currency."""
    value = {"order": 99_041, "amount": "49,90", "currency": None, "card": "4242 42** **** 0341"}
    return NewRecord(b"order-99041", _to_json(value).encode(), (POISON_HEADER,), timestamp_ms)
