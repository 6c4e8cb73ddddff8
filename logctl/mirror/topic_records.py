"""The record that a mirror keeps in its control topic for each topic, under the key `topic/SOURCE_NAME`.

It is written before the target topic is created, so that a mirror in the other direction never takes a copy for an
original. It holds what a failover needs when the source is lost.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from logctl.mirror.control import MirrorControl
from logctl.mirror.control_json import ControlEntry, decode, encode, reading

_PREFIX: Final = "topic/"


class StoredTopic(NamedTuple):
    """`target_id` is None until the mirror has seen that the target topic holds no other records. Only then does the
    mirror change the topic."""

    target_id: bytes | None
    held_back: Mapping[str, str]


def stored_topics(control: MirrorControl) -> dict[str, StoredTopic]:
    with reading(control.name, "topic"):
        records = {topic: decode(value) for topic, value in control.with_prefix(_PREFIX).items()}
        return {
            topic: StoredTopic(
                None if fields["target_id"] is None else bytes.fromhex(fields["target_id"]), dict(fields["held_back"])
            )
            for topic, fields in records.items()
        }


def topic_entry(topic: str, stored: StoredTopic | None) -> ControlEntry:
    if stored is None:
        return _PREFIX + topic, None
    target_id = None if stored.target_id is None else stored.target_id.hex()
    return _PREFIX + topic, encode({"target_id": target_id, "held_back": stored.held_back})
