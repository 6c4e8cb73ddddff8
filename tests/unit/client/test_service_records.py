"""The formats of services, with records that Apache's Connect 4.3.1 and logctl's own services write."""

from __future__ import annotations

import random

import pytest

from logctl.client.service_records import format_of
from logctl.services.mirror.model.mirror_maker_records import checkpoint_record, heartbeat_record
from logctl.services.registry.model.records import BARRIER, Key
from logctl.services.sql.model.definitions import retirement_record
from logctl.wire.records import Record

SAMPLES = {
    "config": [
        (b"connector-files", b'{"properties":{"connector.class":"a.B"}}'),
        (b"task-files-0", b'{"properties":{"task.class":"a.C"}}'),
        (b"commit-files", b'{"tasks":1}'),
        (b"task-files-1", None),
    ],
    "offset": [(b'["files",{"filename":"a"}]', b'{"position":3}')],
    "status": [(b"status-task-files-0", b'{"state":"RUNNING","trace":null,"worker_id":"w:8083","generation":2}')],
    "schemas": [(BARRIER.encode(), None), (Key("CONFIG").encode(), b'{"compatibilityLevel":"NONE"}')],
    "heartbeats": [heartbeat_record("a", "b", 5)[:2]],
    "checkpoints": [checkpoint_record("g", "t", 3, 10, 7, "")[:2]],
}


def role(pairs: list[tuple], topic: str = "renamed", partitions: int = 1) -> str | None:
    content = format_of([Record(0, 0, key, value, ()) for key, value in pairs], topic, partitions)
    return content and content.role


@pytest.mark.parametrize("expected", SAMPLES)
def test_a_format_is_recognised_under_any_name_unless_another_record_is_among_them(expected: str) -> None:
    assert role(SAMPLES[expected]) == expected
    assert role(SAMPLES[expected], partitions=5) == (expected if expected in ("offset", "status") else None)
    assert role([*SAMPLES[expected], (b"device-1", b'{"state":"up"}')]) is None


@pytest.mark.parametrize(
    "pair",
    [
        (b"task-build-1", b'{"properties":{"owner":"bob"}}'),
        (b"connector-7", b'{"properties":{"kw":22}}'),
        (b"commit-4f2a", b'{"tasks":["lint"]}'),
        (b"target-state-door", b'{"state":"open"}'),
        (b"status-task-build-1", b'{"state":"done","worker_id":"w1"}'),
    ],
)
def test_connects_keys_need_connects_values(pair: tuple) -> None:
    assert role([pair]) is None


def test_weak_evidence_needs_the_customary_name() -> None:
    for pairs, topic, expected in (
        ([retirement_record("q")], "_logctl_sql_definitions", "sql definitions"),
        ([(b"task-17-1", None)], "connect-configs", "config"),
    ):
        assert (role(pairs, topic), role(pairs)) == (expected, None)


@pytest.mark.parametrize("topic", ["heartbeats", "_schemas", "vpn-connect-status", "stripe-connect-config"])
def test_an_applications_records_are_no_services_whatever_the_name(topic: str) -> None:
    chance = random.Random(topic)
    keys = [None, b"", b"task-17-1", b"status-connector-7", b"[" * 100_000, b'{"id":1}', b"[1,2]"]
    for _ in range(300):
        key = chance.choice([*keys, chance.randbytes(chance.randrange(12))])
        value = chance.choice([b'{"state":"up"}', b"up", b"[]", chance.randbytes(chance.randrange(20))])
        assert role([(key, value)], topic) is None
