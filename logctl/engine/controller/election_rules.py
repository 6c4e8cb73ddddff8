"""Rules for partition changes: which replicas may lead, and what the settings say about a topic's in-sync set.

A decision that goes on from its own records asks the terms as they are after them (`after`): a broker that is fenced by
the first record leads nothing by the second.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Any, Final

from logctl.engine.controller.decision import Controller
from logctl.engine.controller.image import (
    LOST_DIRECTORY,
    MIGRATING_DIRECTORY,
    UNASSIGNED_DIRECTORY,
    Image,
    PartitionRegistration,
    TopicImage,
)
from logctl.engine.controller.replay import apply
from logctl.engine.controller.versions import MIN_ISR_FEATURE, reports_log_ends

ELIGIBLE_FEATURE: Final = "eligible.leader.replicas.version"
ELIGIBLE_SINCE: Final = 23
"""metadata.version 4.0-IV1: before it the records have no place for eligible leader replicas."""
DIRECTORIES_SINCE: Final = 17
"""3.7-IV2: before it there is no place for log directories."""
CORDONED_SINCE: Final = 30
"""4.3-IV0: before it there is no place for directories that take no new replicas."""
_LEAST: Final = "min.insync.replicas"


class ElectionRules:
    """What changes of partitions depend on; made for one decision."""

    def __init__(self, controller: Controller) -> None:
        self.controller = controller
        self.image: Image = controller.image
        self.keeps_eligible = (
            self.image.features.get(ELIGIBLE_FEATURE, 0) > 0 and self.image.metadata_version >= ELIGIBLE_SINCE
        )
        self._topic_configs = controller.topic_configs
        self.cases: dict[Any, Any] = {}
        """What `changes.change` has worked out for this decision."""
        self._values: dict[tuple[str | None, str], Any] = {}

    def after(self, records: Iterable[Any]) -> ElectionRules:
        """The terms once these records hold."""
        return ElectionRules(self.controller._replace(image=apply(self.image, records)))

    def min_isr(self, topic: TopicImage, replicas: Iterable[int]) -> int:
        """The lowest min.insync.replicas that any of these replicas applies to the topic as its leader. Below it no
        leader commits a record, so a replica that leaves the in-sync set then stays complete."""
        least: int = self._value(topic, _LEAST)
        if _LEAST in self.image.topic_configs(topic.name):
            return least
        return min((self._least_of_broker(one) or least for one in replicas), default=least)

    def _least_of_broker(self, broker_id: int) -> int | None:
        """None where the value for all brokers applies, or the broker has not registered its own."""
        own, broker = self.image.broker_configs(broker_id).get(_LEAST), self.image.brokers.get(broker_id)
        if own is not None:
            return int(own)
        if broker is None or _LEAST in self.image.broker_configs(None):
            return None
        return broker.features.get(MIN_ISR_FEATURE, (0, None))[1]

    @property
    def needs_one_minimum(self) -> bool:
        """Whether eligible leader replicas are kept, and the min.insync.replicas of a broker's file is unknown."""
        return self.keeps_eligible and any(MIN_ISR_FEATURE not in one.features for one in self.image.brokers.values())

    @property
    def least_by_default(self) -> int:
        """min.insync.replicas of topics that set none."""
        least: int = self._topic_configs.value(_LEAST)
        return least

    def allows_unclean_election(self, topic: TopicImage) -> bool:
        """unclean.leader.election.enable of a topic: whether a replica that lacks records may lead."""
        allowed: bool = self._value(topic, "unclean.leader.election.enable")
        return allowed

    def _value(self, topic: TopicImage, name: str) -> Any:
        key = (topic.name if name in self.image.topic_configs(topic.name) else None, name)
        if key not in self._values:
            self._values[key] = self._topic_configs.value(name, topic.name)
        return self._values[key]

    def may_lead(self, partition: PartitionRegistration, broker_id: int) -> bool:
        """Whether the broker is active and its replica lies in a directory that works."""
        return self.has_usable_directory(partition, broker_id) and self.image.brokers[broker_id].active

    def has_usable_directory(self, partition: PartitionRegistration, broker_id: int) -> bool:
        """Return whether the broker is registered, and its replica lies in a directory that works."""
        broker = self.image.brokers.get(broker_id)
        return broker is not None and is_usable(partition.directory_of(broker_id), broker.log_dirs)

    def compares_logs(self, partition: PartitionRegistration) -> bool:
        """Return whether the partition has several replicas, and all their brokers report their logs."""
        brokers = (self.image.brokers.get(broker_id) for broker_id in partition.replicas)
        return len(partition.replicas) > 1 and all(reports_log_ends(broker.features) for broker in brokers if broker)


def is_usable(directory: bytes, log_dirs: tuple[bytes, ...]) -> bool:
    """Whether a replica said to be there can be read, on a broker whose working directories are `log_dirs`."""
    if directory in (MIGRATING_DIRECTORY, UNASSIGNED_DIRECTORY) or not log_dirs:
        return True
    return directory != LOST_DIRECTORY and directory in log_dirs
