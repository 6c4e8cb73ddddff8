"""Views of a cluster as data, and the causes that are found in them."""

from __future__ import annotations

from logctl.admin.changes.registry import find
from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.groups.lag_figures import PartitionLag
from logctl.admin.health.causes.diagnosis import causes_of
from logctl.admin.health.causes.evidence import Backlog, Evidence
from logctl.admin.health.causes.growth import GrowthMeter
from logctl.admin.health.checks import judge
from logctl.admin.lag.verdict import LagVerdict
from logctl.admin.moves.balance.waves import ReplicaMove
from logctl.admin.moves.monitor import RunningMove, RunningMoves
from logctl.admin.nodes.cluster_view import ClusterView
from logctl.client.admin.group_kinds import Member
from logctl.client.admin.log_dirs import BrokerLogDir, LogDirReplica
from logctl.client.admin.quorum import Quorum, QuorumReplica
from logctl.client.connection.link import Address
from logctl.client.routing import ClusterBroker
from logctl.common.node_description import LocalNode

KIB, MIB, GIB, HOUR_MS = 1 << 10, 1 << 20, 1 << 30, 3_600_000
NOW_MS = 1_000 * HOUR_MS
BROKERS = {node: ClusterBroker(node, Address(f"host-{node}", 9092), None) for node in (1, 2, 3)}
MEMBER = Member("m-1", None, "app", "/h", {})
DEAD = LocalNode(2, "id", "/data/node-2", "died")


def topic(name, count=3, isr=(1, 2, 3), replicas=(1, 2, 3)):
    partitions = (Partition(n, isr[n % len(isr)] if isr else None, 0, replicas, isr, ()) for n in range(count))
    return {name: Topic(name, b"", False, tuple(partitions))}


def quorum(*behind_ms):
    return Quorum(1, 1, 9, tuple(QuorumReplica(n, None, 9, 77, 77, 0, ms) for n, ms in enumerate(behind_ms, 1)), (), {})


def directory(broker, sizes, free=50 * GIB, total=100 * GIB):
    """`sizes`: by topic and partition."""
    replicas = tuple(LogDirReplica(name, number, size, 0, False) for (name, number), size in sizes.items())
    return (BrokerLogDir(broker, f"/data/{broker}", total, free, False, replicas),)


SOUND = ClusterView("id", 1, BROKERS, topic("orders"), quorum=quorum(0, 0, 0))
WITHOUT_2 = SOUND._replace(
    brokers={node: BROKERS[node] for node in (1, 3)},
    topics={name: topic(name, isr=(1, 3))[name] for name in (f"topic-{number:02}" for number in range(26))},
    min_isr={"topic-00": 2},
    fenced=frozenset({2}),
    quorum=quorum(0, 60_000, 0),
)


def causes(view=SOUND, **evidence):
    """Also checks that each remedy is a change that the registry accepts."""
    found = causes_of(Evidence(view, judge(view), NOW_MS, **evidence))
    assert len({cause["name"] for cause in found}) == len(found)
    for remedy in (remedy for cause in found for remedy in cause["remedies"] if remedy["change"]):
        if remedy["change"] == "audit undo":
            assert remedy["command"] == f"logctl audit undo {remedy['arguments']['plan_id']}"
        else:
            find(*remedy["change"].split(" ", 1)).operation(remedy["arguments"]).check()
    return found


def titles(view=SOUND, **evidence):
    return [cause["title"] for cause in causes(view, **evidence)]


def commands(cause):
    return [remedy["command"].removeprefix("logctl ") for remedy in cause["remedies"]]


def labels(cause):
    return [remedy["label"] for remedy in cause["remedies"]]


def sampled(*samples, every_s=5.0):
    """Each sample of broker 1 is (bytes of orders, free bytes); an idle topic is larger."""
    meter = GrowthMeter()
    for number, (size, free) in enumerate(samples):
        log_dirs = {1: directory(1, {("orders", 0): size, ("idle", 0): 30 * GIB}, free)}
        meter.add(number * every_s, log_dirs)
    return {"view": SOUND._replace(log_dirs=log_dirs), "growth": meter.growth}


def sustained(*samples):
    """As `sampled`, after 100 s of growth at the rate of the first interval."""
    (size, free), (later_size, _) = samples[:2]
    step = later_size - size
    return sampled(*((size - count * step, free + count * step) for count in range(20, 0, -1)), *samples)


def growing(step, count=4, free=50 * GIB):
    return [(10 * GIB + number * step, free - number * step) for number in range(count)]


def backlog(word, *, name="fraud", member=MEMBER, age_ms=100_000, start=0, rates=(0.0, 4.0), offset=5078, **verdict):
    entry = PartitionLag("orders", 1, 5078, -1, "", start, 6078, 6078, member)
    entry = entry._replace(oldest_ms=NOW_MS - age_ms, oldest_offset=offset)
    return Backlog(name, int(member is not None), ((entry, LagVerdict(word, "", *rates, **verdict)),))


def starved_move(number):
    return RunningMoves([RunningMove(ReplicaMove(("orders", number), (1,), (2,), 1), starved="no data was copied")])


def joined(first, *others):
    """Return one backlog with the partitions of all."""
    return first._replace(partitions=tuple(judged for one in (first, *others) for judged in one.partitions))


def with_entry(group, **fields):
    """Return the backlog with these fields in each partition."""
    return group._replace(partitions=tuple((entry._replace(**fields), verdict) for entry, verdict in group.partitions))
