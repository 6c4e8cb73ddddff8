"""The health checks of partitions and their replicas. Pure."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from enum import Enum, auto
from functools import cache
from typing import Final

from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.health.findings import (
    CLUSTER,
    FindingSeverity,
    HealthFinding,
    HealthThresholds,
    finding_of,
    first_ten,
    not_made,
)
from logctl.admin.journal.team_topics import TEAM_TOPICS
from logctl.admin.listings.wording import counted, join_names, with_noun
from logctl.admin.nodes.cluster_view import RIGHTS, ClusterView, missing
from logctl.admin.topics.min_isr import UNREADABLE, tolerance_text
from logctl.client.admin.coordinator_faults import OFFSETS_TOPIC, SHARE_STATE_TOPIC
from logctl.common.advice import Command

_SET_ASIDE: Final = "a log that was damaged, or that the cluster no longer assigns to this broker"
_ORPHANED: Final = "records of partitions that the metadata of a recovered quorum does not assign to this broker"
_UNCONFIRMED: Final = "records that the leader lacks (unacknowledged, unless another node lost data or was restored)"


class SpareCode(Enum):
    """Why a topic cannot lose a broker."""

    ONE_REPLICA = auto()
    ALL_NEEDED = auto()


def offline_partitions(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    hint = f"start the brokers of the offline partitions; run {Command('partition list --offline')} to find them"
    yield from _by_topic(view, lambda _, one: one.leader is None, FindingSeverity.CRITICAL, "without a leader", hint)


def closed_topics(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    for topic in view.closed_topics:
        if refusals := "; ".join(topic.refusals()):
            hint = f"finish the {topic.purpose}, or reopen the topic: {Command('cluster health')} shows the commands"
            yield finding_of(FindingSeverity.CRITICAL, f"topic {topic.name}", refusals, hint)


def stray_folders(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    """Yield a warning for each loss of records, and for each broker a note about its other stray folders."""
    hint = "recover the records that you need (docs/guides/power-cut.md); removing the folder ends this finding"
    others: dict[tuple[int, str], list[str]] = {}
    for stray in view.storage_faults.strays:
        if stray.is_loss and stray.offset < 0:
            others.setdefault((stray.broker, _ORPHANED), []).append(stray.path)
        elif stray.is_loss:
            partition = stray.path.rpartition("/")[2].rpartition(".")[0]
            cause = "the flush journal could not restore" if stray.is_from_journal else "a leader was elected without"
            offsets = f"offsets {stray.offset} to {stray.end_offset - 1}"
            sentence = f"{cause} the records at {offsets}; they are kept in {stray.path}"
            yield finding_of(FindingSeverity.WARNING, f"partition {partition} on broker {stray.broker}", sentence, hint)
        else:
            others.setdefault((stray.broker, _SET_ASIDE if stray.offset < 0 else _UNCONFIRMED), []).append(stray.path)
    for (broker, content), paths in others.items():
        sentence = f"{counted(len(paths), 'stray folder')} with {content}: {join_names(paths, 3)}"
        if content == _ORPHANED:
            again = "if the survivor was the wrong node, recover the quorum again (docs/guides/quorum-recovery.md)"
            yield finding_of(FindingSeverity.WARNING, f"broker {broker}", sentence, f"{again}; otherwise {hint}")
        else:
            yield finding_of(FindingSeverity.INFO, f"broker {broker}", sentence, hint)


def under_replicated(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    hint = f"run {Command('partition list --under-replicated')} to find the lagging brokers"
    yield from _by_topic(
        view,
        lambda name, one: bool(missing(one, _adding(view, name, one))),
        FindingSeverity.WARNING,
        "with a replica that is not in sync",
        hint,
    )
    if view.are_moves_denied:
        gap = not_made("moves", view.unseen["moves"])
        doubt = "with a replica that is not in sync, or that a reassignment is adding"
        for found in _by_topic(view, lambda name, one: (name, one.number) in view.moves, gap.severity, doubt, gap.hint):
            yield gap._replace(subject=found.subject, sentence=found.sentence)


def under_min_isr(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    yield from _by_topic(
        view,
        lambda name, one: len(one.isr) < _must_have(view, name, one),
        FindingSeverity.CRITICAL,
        "with fewer replicas in sync than min.insync.replicas (writes with acks=all fail)",
        "start the brokers that hold the out-of-sync replicas",
    )


def at_min_isr(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    yield from _by_topic(
        view,
        lambda name, one: len(one.isr) == _must_have(view, name, one) and bool(missing(one, _adding(view, name, one))),
        FindingSeverity.WARNING,
        "with only as many replicas in sync as min.insync.replicas",
        "do not restart a broker now: a partition at min.insync.replicas refuses acks=all writes if a replica fails",
    )


def _must_have(view: ClusterView, topic: str, partition: Partition) -> int:
    """How many replicas must be in sync: what is set, but never more than there are. 0: that was not looked at,
    because none is missing."""
    return min(view.min_isr.get(topic, 0), len(partition.replicas))


def _adding(view: ClusterView, topic: str, partition: Partition) -> tuple[int, ...]:
    move = view.moves.get((topic, partition.number))
    return () if move is None else move.adding


def _by_topic(
    view: ClusterView, ill: Callable[[str, Partition], bool], severity: FindingSeverity, sentence: str, hint: str
) -> Iterator[HealthFinding]:
    found: dict[str, list[int]] = {}
    for name, topic in view.topics.items():
        for entry in topic.partitions:
            if (entry.leader is None or len(entry.isr) < len(entry.replicas)) and ill(name, entry):
                found.setdefault(name, []).append(entry.number)
    for name, numbers in sorted(found.items()):
        share = f"{len(numbers)} of {counted(len(view.topics[name].partitions), 'partition')}"
        yield finding_of(severity, f"topic {name}", f"{share} {sentence}: {first_ten(numbers)}", hint, len(numbers))


def preferred_leader(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    wanted: dict[int, list[bool]] = {}
    for topic in view.topics.values():
        for one in topic.partitions:
            if one.replicas and one.leader is not None and one.replicas[0] in one.isr:
                wanted.setdefault(one.replicas[0], []).append(one.leader == one.replicas[0])
    for broker, leads in sorted(wanted.items()):
        if not all(leads):
            sentence = (
                f"the broker leads {sum(leads)} of {counted(len(leads), 'partition')} for which it is the "
                "preferred leader and in sync"
            )
            hint = f"run {Command('partition elect --preferred --all')} to elect the preferred leaders"
            if view.storage_faults.has_weak_disk:
                hint = "leave the leaders where they are while a broker's disk is slow or stalls"
            yield finding_of(FindingSeverity.INFO, f"broker {broker}", sentence, hint)


def internal_topics(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    """Those that were created while brokers were missing, or before they were added. A cluster that is smaller than
    the configured factor cannot have more replicas than brokers."""
    brokers = len(view.brokers.keys() | view.fenced)
    for name, factor in sorted(view.factors.items()):
        wanted = min(factor, brokers)
        found = _with_fewer_replicas(view.topics[name].with_moves(view.moves), wanted)
        if found:
            count = counted(len(view.topics[name].partitions), "partition")
            goal = f"the {factor} configured" if wanted == factor else f"the cluster's {counted(brokers, 'broker')}"
            sentence = f"{len(found)} of {count} with fewer replicas than {goal}: {first_ten(found)}"
            command = f"run {Command(t'topic alter {name} --replication-factor {wanted}')} to add the missing replicas"
            hint = command if len(view.brokers) >= wanted else f"start the missing brokers; then {command}"
            yield finding_of(FindingSeverity.WARNING, f"topic {name}", sentence, hint, len(found))


def wanted_factors(view: ClusterView) -> dict[str, int]:
    """Return the replication factor for each internal topic with fewer replicas than configured, and for each other
    topic that has one replica where the cluster's default is higher."""
    brokers = len(view.brokers.keys() | view.fenced)
    found = {}
    for name, topic in sorted(view.topics.items()):
        wanted = min(view.factors.get(name, view.default_factor), brokers)
        if wanted < 2:
            continue
        topic = topic.with_moves(view.moves)
        is_scarce = _with_fewer_replicas(topic, wanted) if name in view.factors else topic.most_replicas == 1
        if is_scarce:
            found[name] = wanted
    return found


def single_replicas(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    """Yield the topics with one replica where the cluster's default is higher. That is only a note, because a topic may
    have one replica on purpose, and such a cluster must pass the gates of scripts."""
    for name, wanted in wanted_factors(view).items():
        if name not in view.factors:
            sentence = f"one replica, although the cluster's default is {view.default_factor}"
            hint = f"run {Command(t'topic alter {name} --replication-factor {wanted}')} to add replicas"
            yield finding_of(FindingSeverity.INFO, f"topic {name}", sentence, hint)


def no_spare_replica(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    """Yield the topics that cannot lose a broker even with all replicas in sync, except those that `single-replicas`
    or `internal-topics` names. These are notes, because no wait ends them, and gates must still open."""
    named = wanted_factors(view)
    for name in sorted((view.minimums.keys() & view.topics.keys()) - named.keys()):
        factor, minimum = view.topics[name].with_moves(view.moves).replication_factor, view.minimums[name]
        if factor and (factor == 1 or factor <= minimum):
            numbers = "one replica" if factor == 1 else f"{factor} replicas and min.insync.replicas={minimum}"
            sentence = f"with {numbers}, {tolerance_text(factor, factor)}"
            if factor == 1:
                wanted = min(max(minimum, 1) + 1, len(view.brokers))
                hint = f"run {Command(t'topic alter {name} --replication-factor {wanted}')} to add replicas"
            else:
                hint = f"add replicas, or run {Command(t'config set --topic {name} min.insync.replicas={factor - 1}')}"
            code = SpareCode.ONE_REPLICA if factor == 1 else SpareCode.ALL_NEEDED
            yield finding_of(FindingSeverity.INFO, f"topic {name}", sentence, hint, code=code)
    hidden = [name for name, minimum in view.minimums.items() if minimum == UNREADABLE and name not in TEAM_TOPICS]
    if hidden or "minimums" in view.unseen:
        topics = with_noun("topic", sorted(hidden)) if hidden else "the topics"
        sentence = f"whether {topics} can lose a broker is unknown: min.insync.replicas could not be read"
        hint = f"the health check needs {RIGHTS['minimums']}" if hidden else view.unseen["minimums"].message
        yield finding_of(FindingSeverity.INFO, CLUSTER, sentence, hint)


def unequal_replicas(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    """Yield the topics whose partitions have different replica counts. That is a warning only for a partition with a
    single replica, and not during a reassignment, because a replication factor changes in waves."""
    for name in sorted(view.topics.keys() - view.factors.keys()):
        topic = view.topics[name].with_moves(view.moves)
        if not topic.leaving and len({len(partition.replicas) for partition in topic.partitions}) == 1:
            continue
        if numbers := _with_fewer_replicas(topic, most := topic.most_replicas):
            share = f"{len(numbers)} of {counted(len(topic.partitions), 'partition')}"
            sentence = f"{share} with fewer than {most} replicas: {first_ten(numbers)}"
            hint = f"run {Command(t'topic alter {name} --replication-factor {most}')} to add the missing replicas"
            is_at_risk = not view.moves and _with_fewer_replicas(topic, 2)
            severity = FindingSeverity.WARNING if is_at_risk else FindingSeverity.INFO
            yield finding_of(severity, f"topic {name}", sentence, hint, len(numbers))


def _with_fewer_replicas(topic: Topic, count: int) -> list[int]:
    return [partition.number for partition in topic.partitions if topic.replica_count(partition) < count]


def rack_spread(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    hint = f"run {Command('reassign execute --repair-racks')}, so that a rack failure affects fewer replicas"
    for name, numbers in crowded_partitions(view):
        sentence = f"{counted(len(numbers), 'partition')} in fewer racks than possible: {first_ten(numbers)}"
        yield finding_of(FindingSeverity.WARNING, f"topic {name}", sentence, hint, len(numbers))


def group_coordinators(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    for fault, numbers in view.coordinator_faults.items():
        severity = FindingSeverity.WARNING if fault.is_loading else FindingSeverity.CRITICAL
        count = counted(len(numbers), "partition")
        sentence = f"{count} {fault} (some groups have no coordinator): {first_ten(numbers)}"
        hint = f"check the server log of the {OFFSETS_TOPIC} leaders; the affected groups can neither join nor commit"
        yield finding_of(severity, f"topic {OFFSETS_TOPIC}", sentence, hint)
    state = view.topics.get(SHARE_STATE_TOPIC)
    unwritable = [
        entry.number
        for entry in (state.partitions if state else ())
        if entry.leader is None or len(entry.isr) < _must_have(view, SHARE_STATE_TOPIC, entry)
    ]
    if unwritable:
        count = counted(len(unwritable), "partition")
        sentence = f"{count} cannot be written (some share groups cannot acknowledge records): {first_ten(unwritable)}"
        hint = f"start the brokers that hold the replicas of {SHARE_STATE_TOPIC}"
        yield finding_of(FindingSeverity.CRITICAL, f"topic {SHARE_STATE_TOPIC}", sentence, hint)


def crowded_partitions(view: ClusterView) -> Iterator[tuple[str, list[int]]]:
    """Yield, by topic, the partitions whose replicas are in fewer racks than the cluster allows.

    A rack is available if it has a running broker that is not cordoned. Partitions that are moving, or
    have a replica on a broker that is down or has no rack, are not judged."""
    racks = {broker.node_id: broker.rack for broker in view.brokers.values() if broker.rack is not None}
    cordoned = {broker for broker, log_dirs in view.log_dirs.items() if all(entry.cordoned for entry in log_dirs)}
    available = {rack for broker, rack in racks.items() if broker not in cordoned}

    @cache
    def is_crowded(replicas: tuple[int, ...]) -> bool:
        used = {racks.get(broker) for broker in replicas}
        return None not in used and len(used) < len(replicas) and not available <= used

    for name, topic in sorted(view.topics.items()) if len(available) > 1 else ():
        crowded = (partition.number for partition in topic.partitions if is_crowded(partition.replicas))
        if numbers := [number for number in crowded if (name, number) not in view.moves]:
            yield name, numbers
