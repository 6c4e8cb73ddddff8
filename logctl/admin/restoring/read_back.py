"""Checks that a topic has kept the settings of its restore, and the records that the restore has written."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Final

from logctl.admin.changes.snapshot import Topic
from logctl.admin.restoring.interim import RECORD_SETTINGS
from logctl.admin.restoring.other_producers import batches_between
from logctl.admin.restoring.target import awaited_topic
from logctl.client.admin.configs import Entity, describe_settings
from logctl.client.consuming.read_errors import partition_text
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition, ranges
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed
from logctl.wire.closed_topics import MARKER_SETTING
from logctl.wire.records import LOG_APPEND_TIME, BatchHeader, read_header

_LOOK_EVERY_S: Final = 5.0
_SPREAD_S: Final = 0.25
"""The time in which the restore's own change of settings reaches every broker."""
PAUSE_TOOL: Final = "pause the tool that manages the topic's settings, such as Strimzi's topic operator or Terraform"


class RecordsAltered(OperationFailed):
    """The topic has lost or changed restored records, so the restore cannot be continued."""

    def __init__(self, topic: str, message: str) -> None:
        super().__init__(message, f"run {Command(t'topic delete {topic}')}, and restore the topic again")


def effective_settings(cluster: Cluster, name: str, deadline: Deadline) -> dict[str, str]:
    """Return the values that a topic has or inherits."""
    deadline.renew()
    entries = describe_settings(cluster, Entity("topic", name), deadline)
    return {entry.name: entry.value for entry in entries if entry.value is not None}


class SettingsWatch:
    """Notices changes to the settings that concern a topic's records, and to those in `also`.
    `values`: the effective values at the beginning."""

    def __init__(self, cluster: Cluster, topic: Topic, deadline: Deadline, also: Iterable[str] = ()) -> None:
        self._cluster, self._name, self._deadline = cluster, topic.name, deadline
        self._watched = sorted({*RECORD_SETTINGS, MARKER_SETTING, *also})
        self.values = {**effective_settings(cluster, topic.name, deadline), **(topic.configs or {})}
        self._next_look = Deadline(_LOOK_EVERY_S)
        self._changes: list[str] = []

    def check(self) -> None:
        """Raise OperationFailed if a setting has changed. Pass the error to `explain`."""
        self._next_look = Deadline(_LOOK_EVERY_S)
        if self._read_changes(self._deadline):
            self._deadline.pause(_SPREAD_S)
            self._changes = self._read_changes(self._deadline)
        if self._changes:
            raise OperationFailed(f"the restore of topic {self._name} has stopped")

    def check_if_due(self) -> None:
        if self._next_look.expired:
            self.check()

    def explain(self, error: LogctlError) -> None:
        """Name the changed settings in any error of the restore."""
        with suppress(LogctlError):
            self._changes = self._changes or self._read_changes(Deadline(_LOOK_EVERY_S))
        if self._changes:
            error.message += f"; another client has changed {', '.join(self._changes)} during the restore"
            error.args, error.hint = (error.message,), "; ".join(filter(None, (PAUSE_TOOL, error.hint)))

    def _read_changes(self, deadline: Deadline) -> list[str]:
        return setting_changes(self._watched, self.values, effective_settings(self._cluster, self._name, deadline))


def setting_changes(names: Iterable[str], earlier: Mapping[str, str], present: Mapping[str, str]) -> list[str]:
    """Return a phrase with both values for each of these settings that has changed."""
    return [
        f"{name} from {earlier.get(name, 'unset')} to {present.get(name, 'unset')}"
        for name in names
        if present.get(name) != earlier.get(name)
    ]


def has_other_timestamps(
    cluster: Cluster, place: TopicPartition, offset: int, sent: BatchHeader, deadline: Deadline
) -> bool:
    """Read back the batch that was appended at an offset, and return whether the broker has replaced its timestamps."""
    for stored in map(read_header, batches_between(cluster, place, (offset, offset + 1), deadline)):
        is_whole = (stored.base_offset, stored.count) == (offset, sent.count)
        differs = stored.base_timestamp != sent.base_timestamp and stored.max_timestamp != sent.max_timestamp
        return bool(stored.attributes & LOG_APPEND_TIME) or (is_whole and differs)
    return False


def check_offsets(
    cluster: Cluster, topic: Topic, written: Mapping[int, tuple[int, int]], deadline: Deadline, *, may_expire: bool
) -> int:
    """Raise RecordsAltered unless each partition still has its `written` first and end offset. With `may_expire`,
    return the number of offsets that are gone at the partitions' starts."""
    name, expired = topic.name, 0
    if awaited_topic(cluster, name, deadline).topic_id != topic.topic_id:
        raise OperationFailed(f"another client has deleted and created topic {name} during the restore")
    for place, held in sorted(ranges(cluster, [(name, number) for number in written], False, deadline).items()):
        first, end = written[place[1]]
        if held.end < end or (held.first > first and not may_expire):
            raise RecordsAltered(
                name,
                f"{partition_text(place)} has lost restored records: it starts at offset {held.first} and ends at "
                f"{held.end}, in place of {first} and {end}",
            )
        expired += min(held.first, end) - first
    return expired
