"""The progress of a copy, in a file beside the journal. The file is written after each commit, so it is never ahead.

The file outlasts the copy: the temporary group is deleted before the journal has the copy's end.
"""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, field
from pathlib import Path
from urllib.parse import quote

from logctl.admin.copying.arguments import RecordCopy
from logctl.common.atomic_write import atomic_write
from logctl.common.errors import OperationFailed
from logctl.common.system.folders import state_home
from logctl.common.system.private_folders import make_private_folder


@dataclass
class CopyProgress:
    """`positions`: the next offset by partition. `expired`: the offsets that were deleted before they were read.
    `unrouted`: the dead letters without a usable origin. `refused`: PARTITION:OFFSET of the record that last stopped
    the copy. `skipped`: the partition and the offset of each record that --skip-record has left out.
    `unexamined`: the records that --skip-unreadable has left out, and `unexamined_examples` the first of them.
    `intent`: the text of the last committed intent."""

    positions: dict[str, int] = field(default_factory=dict)
    target_ids: dict[str, str] = field(default_factory=dict)
    expired: int = 0
    unrouted: int = 0
    refused: str = ""
    skipped: list[list[int]] = field(default_factory=list)
    unexamined: int = 0
    unexamined_examples: list[str] = field(default_factory=list)
    intent: str = ""


def read_progress(copy: RecordCopy) -> CopyProgress | None:
    """Return the progress, or None if the copy has not begun on this machine. Raises OperationFailed."""
    try:
        return CopyProgress(**json.loads(_path(copy).read_bytes()))
    except FileNotFoundError, NotADirectoryError:
        return None
    except (OSError, ValueError, TypeError) as error:
        hint = "delete the file to go on; records may then be copied again"
        raise OperationFailed(f"the copy's progress in {_path(copy)} cannot be read: {error}", hint) from None


def remaining_copy(copy: RecordCopy) -> RecordCopy:
    """Return the copy with only the offsets that are left, and with the targets that its earlier runs have seen."""
    if not (progress := read_progress(copy)):
        return copy
    spans = [[number, progress.positions.get(str(number), first), end] for number, first, end in copy["spans"]]
    return {**copy, "spans": [span for span in spans if span[1] < span[2]], "target_ids": progress.target_ids}


def save_progress(copy: RecordCopy, progress: CopyProgress) -> None:
    """Write the file. Raises OperationFailed."""
    path = _path(copy)
    try:
        for folder in (path.parent.parent, path.parent):
            if not folder.is_dir():
                make_private_folder(folder)
        atomic_write(path, json.dumps(asdict(progress)), 0o600, durable=True)
    except OSError as error:
        hint = "make the folder writable, or set XDG_STATE_HOME"
        raise OperationFailed(f"the copy's progress cannot be written to {path}: {error.strerror}", hint) from None


def _path(copy: RecordCopy) -> Path:
    return state_home() / "copies" / f"{quote(copy['id'], safe='')}.json"
