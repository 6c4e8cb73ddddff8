"""The assignor's data in the members of a classic group, of older versions and damaged."""

from __future__ import annotations

import struct
from types import SimpleNamespace

import pytest

from logctl.admin.groups.streams_applications import has_stream_threads
from logctl.admin.streams.instances import instances_of
from logctl.client.admin.group_kinds import CLASSIC, NOWHERE, Group, Member


def group(user_data: bytes | None, assignor: str = "stream", client_id: str = "shop-StreamThread-1-consumer") -> Group:
    assignment = b"" if user_data is None else struct.pack(">hii", 0, 0, len(user_data)) + user_data
    entry = SimpleNamespace(member_metadata=b"", member_assignment=assignment)
    member = Member("id", None, client_id, "/10.0.0.1", {}, entry=entry)
    return Group("shop", CLASSIC, "Stable", "consumer", assignor, NOWHERE, (member,))


def numbers(*values: int) -> bytes:
    return struct.pack(f">{len(values)}i", *values)


THREAD = {"name": "StreamThread-1", "member": "id", "active_tasks": None, "standby_tasks": None}
VERSION_7 = numbers(7, 7, 3, 10, 0, 2, 1, 2, 1) + numbers(1, 0, 4, 1) + b"\0\1t" + numbers(4)


def test_tasks_without_topology_names_are_read_once_each():
    [instance] = instances_of(group(VERSION_7))
    assert instance["threads"] == [THREAD | {"active_tasks": ["2_1", "10_0"], "standby_tasks": ["0_4"]}]


@pytest.mark.parametrize("user_data", [None, b"", VERSION_7[:-1], numbers(99, 99, 0, 0), numbers(11, 11, -1, 0, 0, -1)])
def test_unreadable_tasks_are_not_reported(user_data):
    [instance] = instances_of(group(user_data))
    assert instance == {"process_id": None, "client_id": "shop", "host": "10.0.0.1", "threads": [THREAD]}


def test_a_rebalancing_application_is_recognised_by_its_client_ids():
    assert has_stream_threads(group(None, assignor=""))
    assert not has_stream_threads(group(None, assignor="", client_id="rdkafka"))
    assert not has_stream_threads(group(None, assignor="range"))
