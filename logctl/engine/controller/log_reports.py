"""The brokers' reports about leaderless partitions, in the memory of the active controller.

A log does not change while its partition has no leader, so a report holds until the leader epoch or the broker's
registration changes. Brokers repeat their reports to a new controller. `log_comparison.py` has the rules of election.
"""

from __future__ import annotations

from collections.abc import Set
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from logctl.engine.controller.brokers import check_broker
from logctl.engine.controller.decision import Controller
from logctl.engine.controller.election_rules import ElectionRules
from logctl.engine.controller.image import NO_LEADER, Image
from logctl.engine.controller.log_comparison import Logs, elect_by_logs, remove_holder
from logctl.wire.log_ends import LogCondition

if TYPE_CHECKING:
    from logctl.wire.messages.report_log_ends import LogEnd, ReportLogEndsRequest

_ABSENT_WAIT_MS: Final = 3000
"""How long an election waits for a broker that does not run, since nodes seldom start at the same moment."""
_STARTING_WAIT_MS: Final = 300_000
"""How long an election waits for a broker that runs, and may be recovering its logs."""

Key = tuple[bytes, int]
"""(topic id, partition)."""


class _Reports(NamedTuple):
    """The reports about a partition in one leader epoch. `logs`: (broker epoch, log) by broker."""

    leader_epoch: int
    since_ms: int
    logs: dict[int, tuple[int, LogEnd]]


class LogReports:
    """Collects reports, and makes the records that follow from them. Times are monotonic."""

    def __init__(self) -> None:
        self._partitions: dict[Key, _Reports] = {}

    def __len__(self) -> int:
        return len(self._partitions)

    def add(self, controller: Controller, request: ReportLogEndsRequest, now_ms: int) -> list[Any]:
        """Store a broker's reports, and return the records for its incomplete logs. Raises WireError."""
        check_broker(controller.image, request.broker_id, request.broker_epoch)
        rules, records = ElectionRules(controller), []
        for log in request.logs:
            topic, key = controller.image.topic_by_id(log.topic_id), (log.topic_id, log.partition_index)
            partition = topic.partitions.get(log.partition_index) if topic else None
            if topic is None or partition is None or partition.leader_epoch != log.current_leader_epoch:
                continue
            if log.condition == LogCondition.INCOMPLETE:
                records.append(remove_holder(rules, topic, log.partition_index, request.broker_id))
            if partition.leader == NO_LEADER:
                reports = self._partitions.get(key)
                if reports is None or reports.leader_epoch != partition.leader_epoch:
                    reports = self._partitions[key] = _Reports(partition.leader_epoch, now_ms, {})
                reports.logs[request.broker_id] = request.broker_epoch, log
        return [record for record in records if record is not None]

    def logs(self, image: Image, key: Key, leader_epoch: int) -> Logs:
        """Return the reports of the active brokers about a partition in this leader epoch."""
        reports = self._partitions.get(key)
        if reports is None or reports.leader_epoch != leader_epoch:
            return {}
        return {
            broker_id: log
            for broker_id, (epoch, log) in reports.logs.items()
            if (broker := image.brokers.get(broker_id)) and broker.active and broker.epoch == epoch
        }

    def elect(self, rules: ElectionRules, running: Set[int], now_ms: int) -> list[Any]:
        """Return the records of all elections that are possible now. `running`: the nodes whose process runs."""
        image, records = rules.image, []
        for (topic_id, number), reports in list(self._partitions.items()):
            topic = image.topic_by_id(topic_id)
            if topic is None or (partition := topic.partitions[number]).leader_epoch != reports.leader_epoch:
                del self._partitions[topic_id, number]
            elif rules.compares_logs(partition):
                awaited = {
                    broker
                    for broker in partition.replicas
                    if rules.has_usable_directory(partition, broker)
                    and now_ms - reports.since_ms < (_STARTING_WAIT_MS if broker in running else _ABSENT_WAIT_MS)
                }
                logs = self.logs(image, (topic_id, number), reports.leader_epoch)
                records.append(elect_by_logs(rules, topic, number, logs, awaited))
        return [record for record in records if record is not None]
