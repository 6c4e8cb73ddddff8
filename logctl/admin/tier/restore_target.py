"""Finds where an interrupted restore goes on: the records of the target must be the first records of the restore.

A checkpoint in the state folder only saves reading. Without one, the whole partition is compared with the store.
"""

from __future__ import annotations

import json
from contextlib import suppress
from typing import Any, NamedTuple

from logctl.admin.tier.restore_selection import PartitionSelection
from logctl.common.atomic_write import atomic_write
from logctl.common.system.folders import state_home
from logctl.common.system.private_folders import make_private_folder
from logctl.wire.primitives import uuid_text


class RestorePosition(NamedTuple):
    """The first `ranges` of a selection are the `records` below `target_offset`."""

    ranges: int = 0
    target_offset: int = 0
    producer: tuple[int, int] | None = None
    records: int = 0


class RestoreCheckpoint:
    """The last position of one partition. It is valid only for a selection that leaves out the same records."""

    def __init__(self, target_id: bytes, selection: PartitionSelection) -> None:
        self._path = state_home() / "restores" / uuid_text(target_id) / f"{selection.number}.json"
        self._selection = selection
        self._has_id = any(target_id)

    def load(self) -> RestorePosition:
        try:
            saved = json.loads(self._path.read_bytes())
            producer_id, epoch = map(int, saved["producer"])
            ends = [part.end_offset for part in self._selection.ranges]
            count = ends.index(saved["after"][1]) + 1 if saved["after"] else 0
            if saved["after"] != self._after(count):
                return RestorePosition(producer=(producer_id, epoch))
            offset = max(int(saved["target_offset"]), 0)
            return RestorePosition(count, offset, (producer_id, epoch), int(saved.get("records", offset)))
        except OSError, ValueError, LookupError, TypeError:
            return RestorePosition()

    def save(self, position: RestorePosition) -> None:
        if not self._has_id:
            return
        saved = {"after": self._after(position.ranges), **position._asdict()}
        with suppress(OSError):
            make_private_folder(self._path.parent)
            atomic_write(self._path, json.dumps(saved), 0o600)

    def _after(self, count: int) -> list[Any] | None:
        if not count:
            return None
        last, selection = self._selection.ranges[count - 1], self._selection
        gaps = [list(gap) for gap in selection.gaps if gap[0] < last.end_offset]
        undecided = [
            [aborted.producer_id, aborted.first_offset, aborted.marker_offset]
            for aborted in selection.undecided
            if aborted.first_offset < last.end_offset
        ]
        return [last.stem, last.end_offset, gaps, undecided]
