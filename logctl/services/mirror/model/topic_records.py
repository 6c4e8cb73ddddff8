"""The record that a mirror keeps in its control topic for each topic, under the key `topic/SOURCE_NAME`.

It is written before the target topic is created, so that a mirror in the other direction never takes a copy for an
original. It holds what a failover needs when the source is lost.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.control_json import ControlEntry, decode, encode, reading

_PREFIX: Final = "topic/"
_IDS: Final = ("target_id", "source_id", "recreated_id")


class RecreatedSource(NamedTuple):
    """A new source topic that awaits `mirror resume`. `deleting`: its settings that would remove earlier copies."""

    topic_id: bytes
    deleting: Mapping[str, str]


class StoredTopic(NamedTuple):
    """`target_id` is None until the mirror has seen that the target topic holds no other records. Only then does the
    mirror change the topic. `source_id` is the source topic whose settings the copy follows."""

    target_id: bytes | None
    held_back: Mapping[str, str]
    source_id: bytes | None = None
    recreated: RecreatedSource | None = None


def stored_topics(control: MirrorControl) -> dict[str, StoredTopic]:
    with reading(control.name, "topic"):
        records = {topic: decode(value) for topic, value in control.with_prefix(_PREFIX).items()}
        return {topic: _stored_topic(fields) for topic, fields in records.items()}


def _stored_topic(fields: Mapping[str, Any]) -> StoredTopic:
    target_id, source_id, new_id = (None if fields.get(name) is None else bytes.fromhex(fields[name]) for name in _IDS)
    recreated = None if new_id is None else RecreatedSource(new_id, dict(fields["deleting"]))
    return StoredTopic(target_id, dict(fields["held_back"]), source_id, recreated)


def topic_entry(topic: str, stored: StoredTopic | None) -> ControlEntry:
    if stored is None:
        return _PREFIX + topic, None
    new_id, deleting = stored.recreated or (None, {})
    ids = [None if one is None else one.hex() for one in (stored.target_id, stored.source_id, new_id)]
    fields = {**dict(zip(_IDS, ids, strict=True)), "held_back": stored.held_back, "deleting": deleting}
    return _PREFIX + topic, encode(fields)
