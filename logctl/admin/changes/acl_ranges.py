"""The warning for ACLs with a range of addresses that a cluster stores, but does not match."""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Resource, Snapshot
from logctl.client.admin.acls import is_range

RANGES: Final = Resource("acl", "ranges")
"""Looking at it shows the cluster's `RangeSupport` as a mapping."""


def unmatched_ranges(hosts: Iterable[str], snapshot: Snapshot) -> list[str]:
    """Return a warning for each range among the hosts, if the snapshot shows that the brokers match no ranges."""
    support = snapshot.states.get(RANGES)
    ranges = [] if support is None or support["matched"] else sorted(set(filter(is_range, hosts)))
    return [f"ACLs for the host {host} have no effect: brokers before Kafka 4.4 match no ranges" for host in ranges]


def with_range_warnings(undo: Plan, snapshot: Snapshot) -> Plan:
    """Return the plan of an undo, with the warnings for the ACLs that it restores."""
    hosts = [rule["host"] for step in undo.steps if step.action == "acl.grant" for rule in step.arguments["rules"]]
    return undo._replace(warnings=(*undo.warnings, *unmatched_ranges(hosts, snapshot)))
