"""Partitions without a leader whose replicas run: the longest running replica, and what electing it would lose."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, NamedTuple

from logctl.admin.changes.snapshot import Partition, Topic
from logctl.admin.listings.wording import with_noun
from logctl.wire.log_ends import LogCondition, lacks_committed, longest

if TYPE_CHECKING:
    from logctl.wire.messages.report_log_ends import LogEnd


class LeaderlessPartition(NamedTuple):
    """`longest`: the broker that an unclean election would choose; its log ends at `end_offset`."""

    topic: str
    number: int
    longest: int
    end_offset: int
    absent: tuple[int, ...]
    """The brokers with a replica that have not described their log."""
    incomplete: tuple[int, ...]
    """The brokers whose replica has lost records."""

    @property
    def place(self) -> str:
        return f"{self.topic}:{self.number}"

    @property
    def sentence(self) -> str:
        longest = f"the longest running replica is on broker {self.longest}"
        return f"{self.place}: {longest} and ends at offset {self.end_offset}"


def leaderless_partitions(responses: Mapping[int, Any], topics: Mapping[str, Topic]) -> list[LeaderlessPartition]:
    """Compare the logs in the brokers' DescribeDamage responses, for the partitions that have an electable replica.

    Internal topics come last.
    """
    reports: dict[tuple[bytes, int], dict[int, LogEnd]] = {}
    for broker, response in responses.items():
        for log in response.leaderless_logs:
            reports.setdefault((log.topic_id, log.partition_index), {})[broker] = log
    compared = (
        _compare(name, partition, reports.get((topic.topic_id, partition.number), {}))
        for name, topic in sorted(topics.items() if reports else ())
        for partition in topic.partitions
        if partition.leader is None
    )
    return sorted(filter(None, compared), key=lambda partition: topics[partition.topic].internal)


def _compare(topic: str, partition: Partition, logs: Mapping[int, LogEnd]) -> LeaderlessPartition | None:
    electable = {broker: logs[broker] for broker in partition.replicas if broker in logs and not logs[broker].is_lost}
    if not electable:
        return None
    winner = longest(electable)
    incomplete = tuple(
        broker
        for broker, log in sorted(logs.items())
        if log.condition == LogCondition.INCOMPLETE or (broker in partition.isr and lacks_committed(log, logs[winner]))
    )
    absent = tuple(sorted(partition.replicas - logs.keys()))
    return LeaderlessPartition(topic, partition.number, winner, logs[winner].end_offset, absent, incomplete)


def why_leaderless(partitions: Iterable[LeaderlessPartition]) -> str:
    """Return why the controller elects no leader for these partitions."""
    reason = "no running replica is proven to have every acknowledged record"
    incomplete = sorted({broker for partition in partitions for broker in partition.incomplete})
    if not incomplete:
        return reason
    return f"{with_noun('broker', incomplete)} lost records, and {reason}"
