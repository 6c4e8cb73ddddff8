"""Health checks: each has a name and is a pure function over one `ClusterView`.

Theory of operation
-------------------
A check answers findings. `critical`: something does not work now, or data is about to be lost; `warning`: it works, and
the next fault may end that; `info`: worth knowing, and no fault. Partitions of a topic that suffer from the same are
one finding, so that a broker that is down does not give hundreds of findings.

A check that cannot be made is a finding instead of a pass: a warning when a fault prevents it (a broker that does not
answer), an info when the cluster does not offer the API or the user lacks the right. A right that is missing for
some topics gives such an info for each of them, and the other topics are checked.

`judge` returns all findings of a view; `find` fetches what the named checks need and returns the `serious` findings
and the checks that were not permitted. The executor's gates call `find`: a step may begin when it returns nothing.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Final, NamedTuple

from logctl.admin.health import broker_checks, build_checks, partition_checks, quorum_checks
from logctl.admin.health.findings import (
    FindingSeverity,
    HealthFinding,
    HealthThresholds,
    not_made,
)
from logctl.admin.nodes.cluster_view import ClusterView, look
from logctl.admin.nodes.refused_advice import usable_hint
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster, NeedsKRaft
from logctl.common.errors import UsageError


class Check(NamedTuple):
    """`needs`: the parts of a view without which the check cannot run; `uses`: parts that improve its findings."""

    needs: tuple[str, ...]
    make: Callable[[ClusterView, HealthThresholds], Iterator[HealthFinding]]
    uses: tuple[str, ...] = ()


CHECKS: Final[dict[str, Check]] = {
    "offline-partitions": Check(("topics",), partition_checks.offline_partitions),
    "under-replicated": Check(("topics",), partition_checks.under_replicated, ("moves",)),
    "under-min-isr": Check(("topics", "min_isr"), partition_checks.under_min_isr),
    "at-min-isr": Check(("topics", "min_isr"), partition_checks.at_min_isr, ("moves",)),
    "internal-topics": Check(("topics", "factors"), partition_checks.internal_topics, ("moves", "fenced")),
    "group-coordinators": Check(("topics", "coordinators"), partition_checks.group_coordinators, ("min_isr",)),
    "no-preferred-leader": Check(("topics",), partition_checks.preferred_leader, ("damage",)),
    "controller": Check((), quorum_checks.active_controller, ("quorum",)),
    "lagging-quorum": Check(("quorum",), quorum_checks.lagging_quorum),
    "quorum-voters": Check(("quorum",), quorum_checks.quorum_voters),
    "missing-brokers": Check(("topics",), broker_checks.missing_brokers, ("fenced", "log_dirs", "damage")),
    "full-log-dirs": Check(("log_dirs",), broker_checks.full_log_dirs),
    "offline-log-dirs": Check(("log_dirs",), broker_checks.offline_log_dirs, ("fenced", "damage")),
    "stuck-moves": Check(("moves",), broker_checks.stuck_moves, ("topics", "log_dirs", "throttles")),
    "forgotten-throttles": Check(("topics", "moves", "throttles"), broker_checks.forgotten_throttles),
    "open-listeners": Check(("listeners",), broker_checks.open_listeners),
    "expiring-certificates": Check(("certificates",), broker_checks.expiring_certificates),
    "uncompacted-logs": Check(("compaction",), broker_checks.uncompacted_logs),
    "open-transactions": Check(("topics", "transactions"), broker_checks.open_transactions),
    "rack-spread": Check(("topics",), partition_checks.rack_spread, ("moves", "log_dirs")),
    "differing-settings": Check(("settings",), broker_checks.differing_settings),
    "damaged-logs": Check(("damage",), broker_checks.damaged_logs, ("topics", "log_dirs")),
    "stray-folders": Check(("damage",), partition_checks.stray_folders, ("topics", "log_dirs")),
    "mixed-builds": Check(("builds",), build_checks.mixed_builds, ("quorum", "fenced")),
    "unequal-replicas": Check(("topics",), partition_checks.unequal_replicas, ("moves",)),
    "closed-topics": Check(("topics", "closed"), partition_checks.closed_topics),
    "slow-log-dirs": Check(("damage",), broker_checks.slow_log_dirs),
    "single-replicas": Check(("topics",), partition_checks.single_replicas, ("factors", "moves", "fenced")),
    "no-spare-replica": Check(
        ("topics",), partition_checks.no_spare_replica, ("minimums", "factors", "moves", "fenced")
    ),
}


def parts_of(names: Iterable[str]) -> frozenset[str]:
    """The parts of a view that these checks look at."""
    chosen = [CHECKS[name] for name in names]
    return frozenset(part for check in chosen for part in (*check.needs, *check.uses))


def known(names: Iterable[str]) -> list[str]:
    """The names of checks, all of them when none is given. Raises UsageError for one that there is not."""
    chosen = list(dict.fromkeys(names)) or list(CHECKS)
    for name in chosen:
        if name not in CHECKS:
            raise UsageError(f"there is no health check {name!r}", f"valid checks: {', '.join(CHECKS)}")
    return chosen


def find(
    cluster: Cluster,
    names: Iterable[str],
    deadline: Deadline,
    limits: HealthThresholds = HealthThresholds(),  # noqa: B008 - immutable
) -> list[HealthFinding]:
    """Fetch the state of the cluster once and make the named checks (all when none is): the findings that close
    a gate, worst first.

    Raises UsageError for an unknown name, Unreachable when no broker answers.
    """
    chosen = known(names)
    findings = judge(look(cluster, deadline, parts_of(chosen)), chosen, limits)
    return [finding for finding in findings if finding.serious or finding.missing_right]


def judge(
    view: ClusterView,
    names: Iterable[str] = (),
    limits: HealthThresholds = HealthThresholds(),  # noqa: B008 - immutable
) -> list[HealthFinding]:
    """The findings of the checks named in a view, the worst first. Pure."""
    findings = [
        finding._replace(check=name, hint=usable_hint(finding.hint, view.refused_commands))
        for name in known(names)
        for finding in _made(CHECKS[name], view, limits)
    ]
    order = list(FindingSeverity)
    return sorted(findings, key=lambda finding: order.index(finding.severity))


def _made(check: Check, view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    hindered = [part for part in check.needs if part in view.unseen]
    if not hindered:
        yield from check.make(view, limits)
        for part in check.needs:
            for topic, error in sorted(view.denied_topics(part).items()):
                yield not_made(part, error)._replace(subject=f"topic {topic}")
    elif not isinstance(view.unseen[hindered[0]], NeedsKRaft):
        yield not_made(hindered[0], view.unseen[hindered[0]])
