"""Helpers of the files test_export.py in unit/services/registry/admin and integration/services/registry/admin."""

from __future__ import annotations

import pytest
from support.clusters.registry import avro_record, running_registry
from support.clusters.subjects import ADDRESS, CUSTOMER, logctl


@pytest.fixture(scope="module")
def source():
    """Gaps in ids and versions, references against the order of names, soft deletions, levels and modes."""
    with running_registry("FULL") as running:
        for field in "abc":
            running.register("orders", avro_record(field))
        running.call("DELETE", "/subjects/orders/versions/1")
        running.call("DELETE", "/subjects/orders/versions/2")
        running.call("DELETE", "/subjects/orders/versions/2?permanent=true")
        running.register("orders", avro_record("a"))
        running.register("z/../address", ADDRESS)
        running.register("Orders", CUSTOMER, references=[("Address", "z/../address", 1)])
        running.register("old address", ADDRESS)
        running.register("gone", CUSTOMER, references=[("Address", "old address", 1)])
        running.call("DELETE", "/subjects/gone")
        running.call("DELETE", "/subjects/old%20address")
        running.register("id.proto", 'syntax = "proto3"; message Id { string text = 1; }', "PROTOBUF")
        event = 'syntax = "proto3"; import "id.proto"; message Event { Id id = 1; }'
        running.register("events", event, "PROTOBUF", [("id.proto", "id.proto", 1)])
        running.register("prices", '{"type": "number", "title": "Größe", "multipleOf": 0.10}', "JSON")
        running.call("PUT", "/config/orders", {"compatibility": "NONE"})
        running.call("PUT", "/mode/orders", {"mode": "READONLY"})
        yield running


@pytest.fixture
def folder(source, tmp_path):
    logctl("schema", "export", tmp_path / "export", "--registry", source.url)
    return tmp_path / "export"


def is_registration(method: str, path: str, subject: str) -> bool:
    return (method, path) == ("POST", f"/subjects/{subject}/versions")
