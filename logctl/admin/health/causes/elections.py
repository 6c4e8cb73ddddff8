"""Partitions that wait for a broker, or for the operator's decision to elect a replica that may lack records."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.health.causes.evidence import Evidence, Unexplained, outside_recovered_quorum
from logctl.admin.health.causes.model import Cause, brokers_text, cause, change_remedy
from logctl.admin.listings.wording import counted
from logctl.admin.nodes.leaderless import why_leaderless

_NAMED_MAX: Final = 5
_EXPLAINED: Final = ("offline-partitions", "under-min-isr", "under-replicated", "at-min-isr", "group-coordinators")


def election_causes(evidence: Evidence, unexplained: Unexplained) -> Iterator[Cause]:
    """Yield one cause for all leaderless partitions whose running replicas have described their logs. The election
    is no remedy while the process of an awaited broker is known to run."""
    waiting = evidence.view.storage_faults.leaderless
    if not waiting or not any(finding.check == "offline-partitions" for finding in evidence.findings):
        return
    topics = {partition.topic for partition in waiting}
    unexplained.take(lambda finding: finding.check in _EXPLAINED and finding.name in topics)
    absent = {broker for partition in waiting for broker in partition.absent}
    first = "every replica runs, so"
    if outside := absent & outside_recovered_quorum(evidence.view):
        first = f"to lose nothing, let {brokers_text(outside)} join the recovered quorum. If that is not possible,"
    elif absent:
        first = f"to lose nothing, start {brokers_text(absent)} with all data intact. If that is not possible,"
    elif any(partition.incomplete for partition in waiting):
        first = "if the lost log directory still exists, put it back and restart its node. Then"
    effects = [partition.sentence for partition in waiting[:_NAMED_MAX]]
    label = "elect the longest running replicas"
    if len(waiting) > _NAMED_MAX:
        effects.append(f"and {counted(len(waiting) - _NAMED_MAX, 'more partition')}")
        elect = change_remedy(label, "partition elect", unclean=True, everywhere=True)
    else:
        places = [partition.place for partition in waiting]
        elect = change_remedy(label, "partition elect", unclean=True, partitions=places)
    is_returning = any(node.is_running for broker, node in evidence.local.items() if broker in absent)
    yield cause(
        "other",
        "critical",
        "cluster",
        f"{counted(len(waiting), 'partition')} without a leader",
        why_leaderless(waiting),
        hint=f"{first} elect the longest running replicas: records beyond their ends are then lost, if there were any",
        effects=effects,
        remedies=[] if is_returning or outside else [elect],
        variant="election",
        extent=len(waiting),
    )
