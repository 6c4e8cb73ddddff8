"""Stores the settings that a seal has replaced, beside the journal: on this machine, or in a shared cluster.

Any writer of the team's topic can forge an entry. An entry therefore has only the seal's two settings, and counts only
while its topic is sealed.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import Final, NamedTuple

from logctl.admin.changes.snapshot import Topic
from logctl.admin.configs.closing_marker import Marker, Purpose, marker_of, unmarked
from logctl.admin.journal.declarations import DeclarationStore
from logctl.admin.journal.shapes import mapping_of, matching, object_of, one_of, text
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.wire.closed_topics import SEAL_SETTINGS


class _SealEntry(NamedTuple):
    name: str
    topic_id: str
    purpose: Purpose
    own: Mapping[str, str]


_SHAPE: Final = object_of(
    {
        "name": text,
        "topic_id": text,
        "purpose": one_of("restore", "deletion", "failover"),
        "own": mapping_of(one_of(*SEAL_SETTINGS), matching(r"\w{1,20}")),
    }
)
_SEALS: Final = DeclarationStore("seals", lambda entry: _SealEntry(**_SHAPE(entry)), outage_name="seals")


def record_seals(cluster: Cluster, topics: Iterable[Topic], purpose: Purpose) -> None:
    """Store those of each topic's settings that a seal replaces. Raises LogctlError."""
    entries = [
        _SealEntry(topic.name, topic.id_text, purpose, {name: own[name] for name in SEAL_SETTINGS if name in own})
        for topic in topics
        for own in [topic.configs or {}]
    ]
    _SEALS.add(cluster, entries)


def forget_seal(cluster: Cluster, name: str) -> None:
    """Remove a topic's entry. A failure is ignored, because the entry of an open topic has no effect."""
    with suppress(LogctlError):
        if name in _SEALS.readable(cluster):
            _SEALS.remove(cluster, [name])


def closing_of(cluster: Cluster, topic: Topic) -> Marker | None:
    """Return a topic's marker, or its seal with the stored purpose and values. Raises LogctlError."""
    marker = marker_of(topic.configs or {})
    if marker is None or marker.purpose:
        return marker
    entry = _SEALS.read(cluster).get(topic.name)
    if entry is None or entry.topic_id != topic.id_text:
        return marker
    return marker._replace(purpose=entry.purpose, own={name: entry.own.get(name) for name in marker.own})


def own_settings(cluster: Cluster, topic: Topic) -> dict[str, str]:
    """Return a topic's settings from before its closing, and warn of values that are unknown. Raises LogctlError."""
    marker = closing_of(cluster, topic)
    if marker and not marker.purpose:
        cluster.warn_operator(
            f"topic {topic.name} is sealed, and this machine has no record of its earlier "
            f"{' and '.join(marker.own)}: the brokers' defaults are assumed"
        )
    return unmarked(topic.configs or {}, marker)
