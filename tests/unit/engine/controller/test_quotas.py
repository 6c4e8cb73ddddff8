"""Changing quotas: what is checked, and what becomes records. The same as in Apache Kafka 4.3."""

from __future__ import annotations

from typing import Any

import pytest
from support.fakes.controller import Cluster

from logctl.engine.controller.quotas import alter_client_quotas
from logctl.wire import errors
from logctl.wire.messages.alter_client_quotas import AlterClientQuotasRequest, AlterClientQuotasRequestEntryData, OpData
from logctl.wire.stored.client_quota_record import EntityData

ANN = {"user": "ann"}
RATE = "producer_byte_rate"


def entry(entity: dict[str, str | None] | list[tuple[str, str | None]], **limits: float | None) -> Any:
    """Limits that are None are removed."""
    parts = entity.items() if isinstance(entity, dict) else entity
    return AlterClientQuotasRequestEntryData(
        [EntityData(kind, name) for kind, name in parts],
        [OpData(key, value or 0.0, value is None) for key, value in limits.items()],
    )


def alter(cluster: Cluster, *entries: Any, validate_only: bool = False) -> list[int]:
    request = AlterClientQuotasRequest(entries=list(entries), validate_only=validate_only)
    return [one.error_code for one in cluster.decide(alter_client_quotas, request).entries]


def test_limits_are_set_changed_and_removed() -> None:
    cluster = Cluster()
    both = {"user": "ann", "client-id": None}
    assert alter(cluster, entry(ANN, producer_byte_rate=5.0, request_percentage=12.5), entry(both, **{RATE: 7.0})) == [
        errors.NONE,
        errors.NONE,
    ]
    assert cluster.image.quotas == {
        (("user", "ann"),): {RATE: 5.0, "request_percentage": 12.5},
        (("client-id", None), ("user", "ann")): {RATE: 7.0},
    }
    alter(cluster, entry(ANN, producer_byte_rate=None, request_percentage=20.0))
    alter(cluster, entry([("client-id", None), ("user", "ann")], producer_byte_rate=None))
    assert cluster.image.quotas == {(("user", "ann"),): {"request_percentage": 20.0}}


def test_what_is_so_already_makes_no_record() -> None:
    cluster = Cluster()
    alter(cluster, entry(ANN, producer_byte_rate=5.0))
    before = len(cluster.log)
    assert alter(cluster, entry(ANN, producer_byte_rate=5.0, consumer_byte_rate=None)) == [errors.NONE]
    assert alter(cluster, entry(ANN, producer_byte_rate=6.0), validate_only=True) == [errors.NONE]
    assert len(cluster.log) == before


@pytest.mark.parametrize(
    "refused",
    [
        entry({}, producer_byte_rate=5.0),
        entry({"planet": "mars"}, producer_byte_rate=5.0),
        entry({"user": ""}, producer_byte_rate=5.0),
        entry([("user", "a"), ("user", "b")], producer_byte_rate=5.0),
        entry({"user": "ann", "ip": "10.0.0.1"}, connection_creation_rate=5.0),
        entry({"ip": "no address"}, connection_creation_rate=5.0),
        entry({"ip": "10.0.0.1"}, producer_byte_rate=5.0),
        entry({"ip": "10.0.0.1"}, connection_creation_rate=2.0**31),
        entry({"user": "bob"}, connection_creation_rate=5.0),
        entry({"user": "bob"}, producer_byte_rate=0.0),
        entry({"user": "bob"}, producer_byte_rate=5.5),
        entry({"user": "bob"}, producer_byte_rate=float("nan")),
        entry({"user": "bob"}, request_percentage=50.0, producer_byte_rate=-1.0),
        entry({"user": "bob"}, nonsense=5.0),
    ],
    ids=lambda one: f"{one.entity}-{[(op.key, op.value) for op in one.ops]}",
)
def test_what_is_refused_changes_nothing_and_stops_no_other_entity(refused: Any) -> None:
    cluster = Cluster()
    codes = alter(cluster, refused, entry(ANN, producer_byte_rate=5.0))
    assert codes == [errors.INVALID_REQUEST, errors.NONE]
    assert cluster.image.quotas == {(("user", "ann"),): {RATE: 5.0}}


def test_an_entity_or_a_limit_named_twice_is_refused() -> None:
    cluster = Cluster()
    assert alter(cluster, entry(ANN, producer_byte_rate=5.0), entry(ANN, producer_byte_rate=6.0)) == [
        errors.INVALID_REQUEST
    ]
    assert not cluster.image.quotas
    twice = entry({"user": "bob"}, producer_byte_rate=5.0)
    twice.ops *= 2
    assert alter(cluster, twice) == [errors.INVALID_REQUEST]
    assert not cluster.image.quotas
