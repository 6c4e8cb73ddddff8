"""The record that a mirror keeps in its control topic for each topic, under the key `topic/SOURCE_NAME`.

It is written before the target topic is created, so that a mirror in the other direction never takes a copy for an
original. It holds what a failover needs when the source is lost.

Only the instances write that record. An operator's decision about a setting has the key `decision/SOURCE_NAME/SETTING`,
and counts once: the topic's record lists the ids of the decisions that it includes.
"""

from __future__ import annotations

import uuid
from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from logctl.common.stored_fields import StoredFields
from logctl.services.mirror.model.control import DECISION_PREFIX, MirrorControl
from logctl.services.mirror.model.control_json import ControlEntry, decode, encode, reading
from logctl.services.mirror.model.copy_settings import CopySettings, SettingDifference

_PREFIX: Final = "topic/"
_DIFFERENCE: Final = StoredFields(SettingDifference, "copy source")
_IDS: Final = ("target_id", "source_id", "recreated_id")


class RecreatedSource(NamedTuple):
    """A new source topic that awaits `mirror resume`. `deleting`: its settings that would remove earlier copies."""

    topic_id: bytes
    deleting: Mapping[str, str]


class StoredTopic(NamedTuple):
    """`target_id` is None until the mirror has seen that the target topic holds no other records. Only then does the
    mirror change the topic. `source_id` is the source topic whose settings the copy follows. `settings` is None in
    the records of release 0.3. `source_firsts`: the first offset of each source partition, when last seen."""

    target_id: bytes | None
    held_back: Mapping[str, str]
    source_id: bytes | None = None
    recreated: RecreatedSource | None = None
    settings: CopySettings | None = None
    source_firsts: tuple[int, ...] = ()


def stored_topics(control: MirrorControl) -> dict[str, StoredTopic]:
    """Return the records by source topic, with the decisions that were made since."""
    with reading(control.name, "topic"):
        records = {topic: decode(value) for topic, value in control.with_prefix(_PREFIX).items()}
        topics = {topic: _stored_topic(fields) for topic, fields in records.items()}
    with reading(control.name, "decision"):
        decided: dict[str, list[str]] = {}
        for key, value in sorted(control.decisions.items()):
            (topic, name), fields = key.split("/", 1), decode(value)
            stored = topics.get(topic)
            if stored and stored.settings and stored.target_id == bytes.fromhex(fields["target_id"]):
                decided.setdefault(topic, []).append(fields["id"])
                if fields["id"] not in stored.settings.decided:
                    topics[topic] = stored._replace(settings=_with_decision(stored.settings, name, fields))
    for topic, ids in decided.items():
        if settings := topics[topic].settings:
            topics[topic] = topics[topic]._replace(settings=settings._replace(decided=tuple(ids)))
    return topics


def _with_decision(settings: CopySettings, name: str, fields: Mapping[str, Any]) -> CopySettings:
    difference = SettingDifference(fields["copy"], fields["source"])
    return settings.keeping(name, difference) if fields["keeps"] else settings.following(name, difference.source)


def decision_entry(topic: str, target_id: bytes, name: str, difference: SettingDifference, keeps: bool) -> ControlEntry:
    """Return the record by which a copy keeps its value of a setting, or gets the source's value."""
    fields = {"id": uuid.uuid4().hex, "target_id": target_id.hex(), "keeps": keeps, **difference._asdict()}
    return f"{DECISION_PREFIX}{topic}/{name}", encode(fields)


def _stored_topic(fields: Mapping[str, Any]) -> StoredTopic:
    target_id, source_id, new_id = (None if fields.get(name) is None else bytes.fromhex(fields[name]) for name in _IDS)
    recreated = None if new_id is None else RecreatedSource(new_id, dict(fields["deleting"]))
    settings = None if fields.get("settings") is None else _copy_settings(fields["settings"])
    firsts = tuple(map(int, fields.get("source_firsts", ())))
    return StoredTopic(target_id, dict(fields["held_back"]), source_id, recreated, settings, firsts)


def _copy_settings(fields: Mapping[str, Any]) -> CopySettings:
    own, waiting = ({name: _DIFFERENCE.read(pair) for name, pair in fields[key].items()} for key in ("own", "waiting"))
    left, writing, accepted = (dict(fields[key]) for key in ("left", "writing", "accepted"))
    return CopySettings(
        left, writing, own, waiting, accepted, tuple(fields["decided"]), fields.get("lacks_delete", False)
    )


def topic_entry(topic: str, stored: StoredTopic | None) -> ControlEntry:
    if stored is None:
        return _PREFIX + topic, None
    new_id, deleting = stored.recreated or (None, {})
    ids = [None if one is None else one.hex() for one in (stored.target_id, stored.source_id, new_id)]
    fields: dict[str, Any] = {**dict(zip(_IDS, ids, strict=True)), "held_back": stored.held_back, "deleting": deleting}
    if stored.source_firsts:
        fields["source_firsts"] = stored.source_firsts
    if stored.settings is not None:
        parts = stored.settings._asdict().items()
        fields["settings"] = {key: dict(part) if isinstance(part, Mapping) else part for key, part in parts}
        for key, differences in (("own", stored.settings.own), ("waiting", stored.settings.waiting)):
            fields["settings"][key] = {name: _DIFFERENCE.values(pair) for name, pair in differences.items()}
    return _PREFIX + topic, encode(fields)
