"""Moves to brokers whose log directories are on one volume."""

from __future__ import annotations

import pytest

from logctl.admin.changes.snapshot import Partition, Snapshot, Topic
from logctl.admin.moves.facts import DISKS, facts_of
from logctl.admin.moves.gates import closed_gates, move_of
from logctl.admin.moves.held import every_partition
from logctl.admin.moves.outlook import disk_consequences
from logctl.client.admin.log_dirs import BrokerLogDir
from logctl.client.connection.link import Address
from logctl.client.routing import ClusterBroker

MIB = 1 << 20
PLACE = ("a", 0)


def snapshot(hosts: str, size_mib: int = 57) -> Snapshot:
    """Return three brokers that each report 104 of 200 MiB free. `hosts`: a letter for each broker."""
    brokers = {node: ClusterBroker(node, Address(host, 9090 + node), None) for node, host in enumerate(hosts, 1)}
    log_dirs = tuple(BrokerLogDir(node, f"/data/{node}", 200 * MIB, 104 * MIB, False, ()) for node in brokers)
    topics = {"a": Topic("a", bytes(16), False, (Partition(0, 1, 0, (1,), (1,), ()),))}
    return Snapshot("c", brokers, topics, states={DISKS: {"log_dirs": log_dirs, "sizes": {PLACE: size_mib * MIB}}})


@pytest.mark.parametrize(
    ("hosts", "size_mib", "gates"), [("xxx", 57, ["disk"]), ("xyy", 57, ["disk"]), ("xxx", 42, []), ("xyz", 57, [])]
)
def test_the_gate_adds_up_the_replicas_for_one_volume(hosts, size_mib, gates):
    closed = closed_gates([{PLACE: (1, 2, 3)}], snapshot(hosts, size_mib))
    assert [entry.kind for entry in closed] == gates
    assert all("2, 3 share a volume" in entry.message for entry in closed)


@pytest.mark.parametrize(
    ("hosts", "text"),
    [("xxx", "the volume of brokers 1, 2, 3, 48% -> 105% full"), ("xyz", "broker 3, 48% -> 76% full")],
)
def test_the_preview_adds_up_the_replicas_for_one_volume(hosts, text):
    seen = snapshot(hosts)
    facts = facts_of(seen)
    [disk] = disk_consequences([move_of(every_partition(seen)[0], (1, 2, 3), facts)], facts)
    assert disk.message.endswith(text)
