"""The objects that record when a restore into a topic began and ended.

A store's credentials may allow no deletion, so the end is a second object.
"""

from __future__ import annotations

import hashlib
import re
from collections.abc import Sequence
from functools import cache
from typing import Final, NamedTuple

from logctl.services.backup.model.points import Point, point_time_ms
from logctl.tier.store import ObjectStore

RESTORES: Final = "restores"
_KEY: Final = re.compile(rf"({RESTORES}/[0-9a-f]{{32}})/([0-9]{{1,19}})\.(begun|ended)")


class RestoreEvent(NamedTuple):
    """`serial`: the time in milliseconds, or more if an earlier event came from a clock that is ahead."""

    serial: int
    is_end: bool


def events_folder(cluster_id: str, name: str, topic_id: str) -> str:
    identity = f"{cluster_id} {name} {topic_id}"
    return f"{RESTORES}/{hashlib.sha256(identity.encode()).hexdigest()[:32]}"


def read_events(objects: ObjectStore, folder: str = RESTORES) -> dict[str, list[RestoreEvent]]:
    """Return the events by the folder of their topic."""
    events: dict[str, list[RestoreEvent]] = {}
    for key in filter(None, (_KEY.fullmatch(entry.key) for entry in objects.objects(folder))):
        events.setdefault(key[1], []).append(RestoreEvent(int(key[2]), key[3] == "ended"))
    return events


def write_event(objects: ObjectStore, folder: str, name: str, event: RestoreEvent) -> None:
    data = f"{name}\n".encode()
    objects.put(f"{folder}/{event.serial}.{'ended' if event.is_end else 'begun'}", [data], len(data))


def mark_unfinished(objects: ObjectStore, points: Sequence[Point]) -> None:
    """Add to each point's `unfinished` the topics that were saved during their restore. Releases up to 0.6.0 read no
    events, and save such a topic as if it were whole."""
    events, folder_of = read_events(objects), cache(events_folder)
    for point in points if events else ():
        for name, topic_id in point["topics"].items():
            if own := events.get(folder_of(point["cluster_id"], name, topic_id)):
                before = [event for event in own if event.serial <= point_time_ms(point["id"])]
                if before and not max(before).is_end and name not in point["unfinished"] and "replacement" not in point:
                    point["unfinished"].append(name)
