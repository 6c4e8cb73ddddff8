"""The health checks of brokers, log directories, moves and transactions. Pure."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from typing import Final

from logctl.admin.health.findings import (
    CLUSTER,
    FindingSeverity,
    HealthFinding,
    HealthThresholds,
    finding_of,
    first_ten,
    not_made,
)
from logctl.admin.listings.wording import counted, with_noun
from logctl.admin.moves.throttles import Throttles
from logctl.admin.nodes.cluster_view import ClusterView, unanswered
from logctl.admin.topics.disk_room import has_ample_room
from logctl.admin.transactions.blocking import BlockingTransaction
from logctl.client.admin.log_dirs import BrokerLogDir
from logctl.common.advice import Command

_USUAL_TRANSACTION_MS: Final = 60_000


def missing_brokers(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    partitions = (partition for topic in view.topics.values() for partition in topic.partitions)
    holding = Counter(broker for partition in partitions for broker in partition.replicas)
    for broker in sorted((holding.keys() | view.fenced) - view.brokers.keys()):
        state = "the broker is fenced" if broker in view.fenced else "the broker is offline"
        holds = f", and holds {counted(holding[broker], 'replica')}" if broker in holding else ""
        hint = f"start the broker, or remove it permanently with {Command(t'node decommission {broker} --drain')}"
        if broker in view.storage_faults.running_fenced:
            state, hint = "the broker runs, but is fenced", "read the broker's log for the reason"
        if stall := view.storage_faults.stall_of(broker):
            state, hint = "the broker runs, but is fenced", stall.hint
        yield finding_of(FindingSeverity.WARNING, f"broker {broker}", f"{state}{holds}", hint)
    for broker, error in sorted(view.silent.items()):
        if unanswered(error) and not view.storage_faults.stall_of(broker):
            sentence = f"the broker is listed by the cluster but does not answer: {error.message}"
            yield finding_of(
                FindingSeverity.WARNING,
                f"broker {broker}",
                sentence,
                "check that the broker's advertised address is reachable from this machine",
            )


def full_log_dirs(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    yield from _not_looked_at(view)
    unreported = False
    for _, directories in sorted(view.log_dirs.items()):
        for one in directories:
            share = one.used_share
            unreported = unreported or (share is None and one.error is None)
            if share is not None and share >= limits.full_share:
                yield _full(view, one, share, limits)
    if unreported:
        sentence = "not every broker reports how full its disk volumes are; Apache Kafka does so since version 3.3"
        yield finding_of(FindingSeverity.INFO, CLUSTER, sentence)


def _full(view: ClusterView, one: BrokerLogDir, share: float, limits: HealthThresholds) -> HealthFinding:
    subject, sentence = f"broker {one.broker}", f"the volume of {one.path} is {share:.0%} full"
    if has_ample_room(one, view.log_dirs, limits.full_share):
        return finding_of(
            FindingSeverity.INFO, subject, f"{sentence}, but has ample room for the cluster's data", log_dir=one.path
        )
    severity = FindingSeverity.CRITICAL if share >= limits.critical_share else FindingSeverity.WARNING
    hint = "a full volume accepts no records: shorten retention, move replicas, or enlarge the volume"
    return finding_of(severity, subject, sentence, hint, log_dir=one.path)


def offline_log_dirs(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    yield from _not_looked_at(view)
    for stall in view.storage_faults.stalls:
        severity = FindingSeverity.WARNING if stall.is_on_probation else FindingSeverity.CRITICAL
        yield finding_of(severity, f"node {stall.node_id}", stall.sentence, stall.hint)
    faults = {(fault.broker, fault.path): fault for fault in view.storage_faults.log_dirs}
    for fault in faults.values():
        finding = finding_of(FindingSeverity.CRITICAL, f"broker {fault.broker}", fault.sentence, fault.hint)
        yield finding._replace(log_dir=fault.path) if fault.is_full else finding
    for broker, directories in sorted(view.log_dirs.items()):
        for one in directories:
            if one.error is not None and (broker, one.path) not in faults:
                sentence = f"log directory {one.path} is offline ({one.error}), and so are its replicas"
                hint = "check the disk of the offline log directory, then restart the broker"
                yield finding_of(FindingSeverity.CRITICAL, f"broker {broker}", sentence, hint)


def slow_log_dirs(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    slow_flushes = view.storage_faults.slow_flushes
    slow_brokers = {broker for broker, _ in slow_flushes}
    for (broker, path), flush_ms in slow_flushes.items():
        sentence = (
            f"a flush of log directory {path} takes {flush_ms / 1000:.1f} s, and writes with acks=all wait for it"
        )
        hint = "check the volume's limits of IOPS and throughput, its other load, and the kernel log"
        if slow_brokers == {broker} and len(view.brokers) > 1:
            can_drain = all(topic.most_replicas < len(view.brokers) for topic in view.topics.values())
            hint += (
                ". Writes also wait for a follower, so moving leaders does not help. If the other brokers have enough "
                f"replicas in sync, stop broker {broker}, repair or replace its disk, and only then start it again. "
                "The stop can take minutes on that disk. "
                "Meanwhile health cannot see the disk: it reports the broker as down, and its advice to start the "
                "broker must wait for the repair"
            ) + (". To keep all replicas in sync instead, drain the broker" if can_drain else "")
        yield finding_of(FindingSeverity.WARNING, f"broker {broker}", sentence, hint)


def _not_looked_at(view: ClusterView) -> Iterator[HealthFinding]:
    for broker, error in sorted(view.silent.items()):
        sentence = f"the broker's log directories could not be checked: {error.message}"
        yield not_made("log_dirs", error)._replace(subject=f"broker {broker}", sentence=sentence)


def stuck_moves(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    """Report the moves that cannot finish or make no progress, and note the moves whose progress is not known yet."""
    unwatched, progress = [], view.move_progress
    obstacles = {move.rest.place: move.stuck for move in progress.moves if move.stuck} if progress else {}
    starved = {move.rest.place: move.starved for move in progress.moves} if progress else {}
    for (topic, number), move in sorted(view.moves.items()):
        gone = [broker for broker in move.adding if broker not in view.brokers]
        subject = f"partition {topic}-{number}"
        if gone:
            sentence = f"the reassignment cannot finish: it needs the offline or unknown {_brokers(gone)}"
            hint = f"start the reassignment's offline brokers, or run {Command(t'reassign cancel {topic}:{number}')}"
            yield finding_of(FindingSeverity.WARNING, subject, sentence, hint)
        elif obstacle := obstacles.get((topic, number)):
            hint = f"repair that fault, or run {Command(t'reassign cancel {topic}:{number}')}"
            yield finding_of(FindingSeverity.WARNING, subject, f"the reassignment cannot finish: {obstacle}", hint)
        elif reason := starved.get((topic, number)):
            yield finding_of(FindingSeverity.WARNING, subject, reason, _what_holds_back(view.throttles, topic))
        elif progress is None or progress.bytes_per_s is None:
            unwatched.append(f"{topic}:{number}")
    if unwatched:
        sentence = f"{counted(len(unwatched), 'partition')} being reassigned: {first_ten(unwatched)}"
        yield finding_of(FindingSeverity.INFO, CLUSTER, sentence, "add --watch 5s to check the reassignment's progress")


def _what_holds_back(throttles: Throttles, topic: str) -> str:
    slowest = throttles.slowest if topic in throttles.topics else None
    if slowest is None:
        return "the reassignment is not throttled: check that the brokers reach each other and have free disk space"
    change = f"run {Command('reassign throttle set RATE')} to raise the throttle"
    return f"the reassignment is throttled to {slowest} bytes/s, which must exceed the produce rate; {change}"


def forgotten_throttles(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    """A throttle belongs to a reassignment. One that is left slows later ones, and brokers that catch up."""
    topics, brokers, every_broker = view.throttles
    if view.moves or view.is_between_waves:
        return
    # A rate without throttled replicas has no effect, nor have these without a rate.
    severity = FindingSeverity.WARNING if topics and (brokers or every_broker) else FindingSeverity.INFO
    hint = f"run {Command('reassign throttle clear --all')} to remove all replication throttles"
    if topics:
        named = f"{counted(len(topics), 'topic')}: {first_ten([*topics])}"
        sentence = f"no reassignment is running, but there are throttled replicas in {named}"
        yield finding_of(severity, CLUSTER, sentence, hint)
    if brokers:
        sentence = f"no reassignment is running, but a replication throttle is set on {_brokers([*brokers])}"
        yield finding_of(severity, CLUSTER, sentence, hint)
    if every_broker:
        sentence = "no reassignment is running, but a replication throttle is set for all brokers"
        yield finding_of(severity, CLUSTER, sentence, hint)


def uncompacted_logs(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    for name, reason in sorted(view.uncompacted.items()):
        hint = f"fix the compaction error, then run {Command('compact trigger')}; the log grows until it is compacted"
        yield finding_of(
            FindingSeverity.WARNING, f"partition {name}", f"the partition cannot be compacted: {reason}", hint
        )


def damaged_logs(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    for one in view.storage_faults.damage:
        hint = one._replace(is_tiered=one.topic in view.tiers).hint
        yield finding_of(
            FindingSeverity.INFO if one.is_replaced else FindingSeverity.CRITICAL, one.subject, one.sentence, hint
        )


def expiring_certificates(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    for broker, days in sorted(view.certificate_days.items()):
        left = counted(int(days), "day") if days >= 2 else counted(max(0, int(days * 24)), "hour")
        hint = (
            f"renew the TLS certificate; if logctl issued it, run {Command('node renew-certificates')} for nodes on "
            "other machines, or `logctl tls init --replace --dir DIR`, where DIR is the folder of the certificates"
        )
        severity = FindingSeverity.WARNING if days < 7 else FindingSeverity.INFO
        severity = FindingSeverity.CRITICAL if days < 1 else severity
        yield finding_of(severity, f"broker {broker}", f"the broker's TLS certificate expires in {left}", hint)


def open_listeners(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    for broker, listeners in sorted(view.open_listeners.items()):
        for one in listeners:
            hint = (
                f"configure the broker with listeners=SASL_SSL://{one.partition('://')[2]}, ssl.keystore.location and "
                "sasl.enabled.mechanisms=SCRAM-SHA-512"
            )
            yield finding_of(
                FindingSeverity.INFO, f"broker {broker}", f"listener {one} accepts clients without authentication", hint
            )


def differing_settings(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    return (
        finding_of(FindingSeverity.WARNING, CLUSTER, setting.sentence, setting.hint)
        for setting in view.differing_settings
    )


def transaction_severity(transaction: BlockingTransaction, limits: HealthThresholds) -> FindingSeverity | None:
    """None for a transaction of a usual age. Some applications commit only every few minutes."""
    if transaction.is_older_than(limits.transaction_ms):
        return FindingSeverity.CRITICAL if transaction.is_hanging else FindingSeverity.WARNING
    return FindingSeverity.INFO if transaction.is_older_than(_USUAL_TRANSACTION_MS) else None


def open_transactions(view: ClusterView, limits: HealthThresholds) -> Iterator[HealthFinding]:
    for transaction in view.transactions:
        if severity := transaction_severity(transaction, limits):
            yield finding_of(severity, transaction.subject, transaction.sentence, transaction.hint)


def _brokers(ids: Sequence[int]) -> str:
    return with_noun("broker", ids, 10)
