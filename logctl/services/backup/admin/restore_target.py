"""Finds out what a restore can do with the topic that has its name."""

from __future__ import annotations

import json
from collections.abc import Collection, Mapping
from contextlib import suppress
from typing import Any

from logctl.admin.changes.snapshot import SnapshotRequest, Topic, observe_topics
from logctl.admin.contexts.session import Session
from logctl.common.atomic_write import atomic_write
from logctl.common.errors import Declined, LogctlError
from logctl.common.folders import state_home
from logctl.common.private_folders import make_private_folder
from logctl.services.backup.admin.copying import keep_going
from logctl.services.backup.admin.unfinished import has_interim_settings
from logctl.services.backup.model.selection import TopicSource


class RestoreNote:
    """What this machine remembers of a restore into a topic: the `producer`, so that brokers drop a killed run's late
    request, and the `finished` source, because compaction and new records rule out a later comparison."""

    def __init__(self, topic: Topic) -> None:
        self._path = state_home() / "restores" / topic.id_text / "backup.json"
        self._has_id = any(topic.topic_id)
        self.fields: dict[str, Any] = {}
        with suppress(OSError, ValueError, TypeError):
            self.fields = dict(json.loads(self._path.read_bytes()))

    def has_finished(self, source: TopicSource, groups: Collection[str]) -> bool:
        return self.fields.get("finished") == source and set(groups) <= set(self.fields.get("groups", ()))

    def save(self, **fields: Any) -> None:
        self.fields |= fields
        if self._has_id:
            with suppress(OSError):
                make_private_folder(self._path.parent)
                atomic_write(self._path, json.dumps(self.fields), 0o600)


def existing_topic(session: Session, name: str) -> Topic | None:
    keep_going(session)
    snapshot = observe_topics(session.cluster, SnapshotRequest((name,), configs=True), session.deadline)
    snapshot.raise_failure(name)
    return snapshot.topics.get(name)


def is_unfinished(topic: Topic) -> bool:
    """Return whether the topic has the settings of a running restore."""
    return has_interim_settings(topic.configs or {}) and "finished" not in RestoreNote(topic).fields


def name_taken(name: str) -> Declined:
    return Declined(
        f"topic {name} already exists, and is not an unfinished restore of this backup",
        "restore under another name with --as NAME, select other topics with --topic, or delete the topic first",
    )


def raise_first(errors: Mapping[Any, LogctlError | None]) -> None:
    for error in filter(None, errors.values()):
        raise error
