"""The settings that hold for one share group: its own configs, within the node's bounds, over the node's settings.

Read them with `broker.groups.share_settings(group_id)`, each time that they are needed: they change while a group runs.
"""

from __future__ import annotations

from typing import Any, NamedTuple

from logctl.engine.broker.groups.settings import GroupSettings
from logctl.engine.controller.group_configs import reset_duration_ms


class ShareGroupSettings(NamedTuple):
    """The defaults are Apache's."""

    lock_duration_ms: int = 30_000
    delivery_count_limit: int = 5
    max_record_locks: int = 2_000
    offset_reset: str = "latest"
    """`latest`, `earliest` or `by_duration`."""
    offset_reset_duration_ms: int = 0
    """For `by_duration`: how long before the wall clock's time the group starts."""
    read_committed: bool = False
    may_renew: bool = True
    dead_letter_topic: str = ""
    """Empty for none. Whether `share.version` and the topic allow dead letters is not checked here."""
    dead_letters_copy_record: bool = False
    session_timeout_ms: int = 45_000
    heartbeat_interval_ms: int = 5_000
    assignment_interval_ms: int = 1_000

    @classmethod
    def read(cls, settings: GroupSettings, group_id: str) -> ShareGroupSettings:
        def value(name: str) -> Any:
            return settings.effective(group_id, name)

        reset = value("share.auto.offset.reset")
        return cls(
            lock_duration_ms=value("share.record.lock.duration.ms"),
            delivery_count_limit=value("share.delivery.count.limit"),
            max_record_locks=value("share.partition.max.record.locks"),
            offset_reset=reset.partition(":")[0],
            offset_reset_duration_ms=reset_duration_ms(reset) or 0,
            read_committed=value("share.isolation.level") == "read_committed",
            may_renew=value("share.renew.acknowledge.enable"),
            dead_letter_topic=value("errors.deadletterqueue.topic.name"),
            dead_letters_copy_record=value("errors.deadletterqueue.copy.record.enable"),
            session_timeout_ms=value("share.session.timeout.ms"),
            heartbeat_interval_ms=value("share.heartbeat.interval.ms"),
            assignment_interval_ms=value("share.assignment.interval.ms"),
        )
