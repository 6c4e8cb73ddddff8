"""Elects leaders for leaderless partitions by comparing the logs that their brokers report (KIP-966).

Theory of operation
-------------------
The *holders* of a partition are its in-sync, eligible and last known eligible replicas. Each had every committed record
when the partition lost its leader. A holder's log is *complete* if its broker has not restarted since, has stopped in
order, or flushes before it confirms, and if no other replica has a high watermark beyond that log. A holder that
reports a loss is removed from the lists.

A folder can be an old copy without any sign of that, so one complete log of a restarted broker is weaker evidence than
two. The first rule that applies decides:

    1  Two logs are complete, or one whose broker has not restarted: the longest complete log leads.
    2  A replica that may report soon has not reported: wait.
    3  One log is complete: that log leads, or a log that extends it. A newer epoch alone does not suffice, because a
       replica outside the holders can have uncommitted records of a newer epoch.
    4  All holders have reported, and may have lost unflushed records: the longest log leads.
    5  The topic allows unclean elections, or all replicas have reported after a recovery of the quorum, at which the
       operator has accepted the loss of the other disks: the longest log leads.

Otherwise the partition waits for more reports, or for the operator. Rules 3 and 4 need a second undamaged replica if
the partition has three or more replicas and cannot commit with one. A damaged node does not count, because as a voter
it may have forgotten that the first replica fell out of sync.
"""

from __future__ import annotations

from collections.abc import Mapping, Set
from typing import TYPE_CHECKING, NamedTuple

from logctl.engine.controller.election_rules import ElectionRules
from logctl.engine.controller.image import PartitionRegistration, TopicImage
from logctl.engine.controller.leader_election import with_leader
from logctl.engine.controller.partition_change_builder import change_record
from logctl.wire.generations import is_recovery_epoch
from logctl.wire.log_ends import LogCondition, extends, lacks_committed, longest

if TYPE_CHECKING:
    from logctl.wire.messages.report_log_ends import LogEnd
    from logctl.wire.stored.partition_change_record import PartitionChangeRecord

Logs = Mapping[int, "LogEnd"]
"""The reports about one partition, by broker."""


class _Winner(NamedTuple):
    broker_id: int
    is_unclean: bool = False


def elect_by_logs(
    rules: ElectionRules, topic: TopicImage, number: int, logs: Logs, awaited: Set[int], *, is_ordered: bool = False
) -> PartitionChangeRecord | None:
    """Return the record that gives a leaderless partition its leader, or None if the partition must wait.

    `awaited`: the brokers that may report soon. `is_ordered`: the operator has asked for an unclean election.
    """
    partition = topic.partitions[number]
    candidates = {
        broker: logs[broker] for broker in partition.replicas if broker in logs and rules.may_lead(partition, broker)
    }
    if not candidates:
        return None
    winner: _Winner | None
    if is_ordered:
        leader = longest(candidates)
        winner = _Winner(leader, is_unclean=leader not in _complete(rules, partition, candidates))
    else:
        winner = _choose(rules, topic, partition, logs, candidates, awaited)
    if winner is None:
        return None
    after = with_leader(rules, topic, partition, winner.broker_id, is_unclean=winner.is_unclean)
    return change_record(rules, topic.topic_id, number, partition, after)


def _choose(
    rules: ElectionRules,
    topic: TopicImage,
    partition: PartitionRegistration,
    logs: Logs,
    candidates: Logs,
    awaited: Set[int],
) -> _Winner | None:
    complete = _complete(rules, partition, candidates)
    if len(complete) > 1 or any(log.condition == LogCondition.CURRENT for log in complete.values()):
        return _Winner(longest(complete))
    if not awaited.isdisjoint(partition.replicas - logs.keys()):
        return None
    if _has_enough_reports(rules, topic, partition, logs):
        if complete:
            (proven,) = complete.values()
            longer = {broker: log for broker, log in candidates.items() if extends(log, proven)}
            return _Winner(longest(longer or complete))
        unflushed = {broker for broker, log in candidates.items() if log.condition == LogCondition.UNFLUSHED}
        if partition.holders and partition.holders <= unflushed:
            leader = longest(candidates)
            return _Winner(leader, is_unclean=leader not in partition.isr)
    is_recovered = is_recovery_epoch(partition.leader_epoch) and len(logs) == len(partition.replicas)
    if rules.allows_unclean_election(topic) or (is_recovered and longest(logs) in candidates):
        return _Winner(longest(candidates), is_unclean=True)
    return None


def _has_enough_reports(rules: ElectionRules, topic: TopicImage, partition: PartitionRegistration, logs: Logs) -> bool:
    """Return whether a second undamaged replica has reported, or the partition does not wait for one."""
    replicas = partition.replicas
    if len(replicas) < 3 or rules.min_isr(topic, replicas) < 2 or len(logs) == len(replicas):
        return True

    def is_damaged(broker_id: int, log: LogEnd) -> bool:
        should_be_complete = broker_id in partition.holders and log.condition == LogCondition.FLUSHED
        is_short = should_be_complete and any(lacks_committed(log, other) for other in logs.values())
        return is_short or log.condition == LogCondition.INCOMPLETE

    return sum(not is_damaged(broker_id, log) for broker_id, log in logs.items()) > 1


def _complete(rules: ElectionRules, partition: PartitionRegistration, logs: Logs) -> Logs:
    """Return the logs that have every committed record, unless their folder is an unrecognised old copy."""
    # With eligible leader replicas, a broker leaves these two lists when it registers after a crash.
    stopped_in_order = (*partition.isr, *partition.elr) if rules.keeps_eligible else ()

    def is_complete(broker_id: int, log: LogEnd) -> bool:
        if broker_id not in partition.holders or log.condition == LogCondition.INCOMPLETE:
            return False
        if log.condition == LogCondition.CURRENT:
            return True
        is_durable = log.condition == LogCondition.FLUSHED or broker_id in stopped_in_order
        return is_durable and not any(lacks_committed(log, other) for other in logs.values())

    return {broker_id: log for broker_id, log in logs.items() if is_complete(broker_id, log)}


def remove_holder(rules: ElectionRules, topic: TopicImage, number: int, broker_id: int) -> PartitionChangeRecord | None:
    """Return the record that takes a replica which has lost records off the lists of holders, if one is needed."""
    before = topic.partitions[number]
    if not rules.compares_logs(before) or before.is_in_sync_with_leader(broker_id):
        return None
    isr, elr, last_known = (
        tuple(holder for holder in holders if holder != broker_id)
        for holders in (before.isr, before.elr, before.last_known_elr)
    )
    after = before._replace(isr=isr, elr=elr, last_known_elr=last_known)
    return change_record(rules, topic.topic_id, number, before, after)
