"""Replaces the placeholders in the settings of a mirror's copies with the values that the mirror holds back."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cached_property

from logctl.admin.changes.snapshot import Topic
from logctl.admin.contexts.session import Session
from logctl.client.admin.configs import HELD_RETENTION, TopicSettings
from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed
from logctl.services.mirror.model.control import COMPLETE_KEY, read_control
from logctl.services.mirror.model.copy_settings import settings_to_release
from logctl.services.mirror.model.names import control_topic, mirror_names
from logctl.services.mirror.model.topic_records import StoredTopic, stored_topics
from logctl.services.mirror.model.topic_settings import RETENTION_MS, WHILE_MIRRORED


class MirrorCopies:
    """The copies among a cluster's topics. Appends to `warnings`."""

    def __init__(self, session: Session, topic_names: Iterable[str], warnings: list[str]) -> None:
        self._session, self._mirrors, self._warnings = session, mirror_names(topic_names), warnings

    def real_settings(self, topic: Topic, settings: TopicSettings) -> TopicSettings:
        """Return the settings that the topic would have after a failover."""
        values, overrides = dict(settings.values), set(settings.overrides)
        permissive = {name for name, _ in values.items() & WHILE_MIRRORED.items()}
        if stored := self._stored.get(topic.topic_id):
            released = settings_to_release(settings, stored.held_back, stored.settings)
            values, overrides = values | released, overrides.union(released)
        if values.get(RETENTION_MS) == HELD_RETENTION:
            values[RETENTION_MS], overrides = "-1", overrides - permissive
            self._warnings.append(
                f"topic {topic.name} is a mirror's copy whose real settings are unknown, so it is saved with "
                f"{RETENTION_MS}=-1 and default timestamp settings; give the real values to the restore with --config"
            )
        return settings._replace(values=values, overrides=overrides)

    @cached_property
    def _stored(self) -> dict[bytes | None, StoredTopic]:
        """The records of the mirrors that still hold settings back, by the copy's topic id."""
        stored: dict[bytes | None, StoredTopic] = {}
        for name in self._mirrors:
            try:
                control = read_control(self._session.cluster, name, self._session.deadline)
                if COMPLETE_KEY not in control.records:
                    stored |= {record.target_id: record for record in stored_topics(control).values()}
            except (AccessDenied, DeadlineExceeded, OperationFailed) as error:
                self._warnings.append(
                    f"the copies of mirror {name} are saved without their real retention and timestamp settings, "
                    f"because topic {control_topic(name)} cannot be read: {error.message}"
                )
            self._session.deadline.renew()
        return stored
