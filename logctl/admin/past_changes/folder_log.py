"""The metadata log in a folder of either engine, such as a copy of a node's `__cluster_metadata-0`."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path
from typing import Final

from logctl.common.errors import UsageError
from logctl.wire.errors import WireError
from logctl.wire.records import iter_batches, read_header

_FOLDER: Final = "__cluster_metadata-0"
_PIECE_BYTES: Final = 16 << 20
"""Twice the largest batch of a metadata log."""


class FolderLog:
    """A `LogReader` that reads forwards only. A folder has no high watermark, so its last records may be uncommitted.
    Raises UsageError for a folder that cannot be replayed."""

    def __init__(self, given: str) -> None:
        folder = Path(given).expanduser()
        folder = folder / _FOLDER if (folder / _FOLDER).is_dir() else folder
        self.place = f"the folder {folder}"
        self._segments = {int(path.stem): path for path in sorted(folder.glob("*.log")) if path.stem.isdecimal()}
        if not self._segments:
            problem = "has no segment of a metadata log" if folder.is_dir() else "is not a folder"
            raise UsageError(f"{folder} {problem}", f"name a copy of the folder {_FOLDER} of a controller or a broker")
        first = min(self._segments)
        snapshots = {int(path.name[:20]): path for path in folder.glob(f"{'[0-9]' * 20}-*.checkpoint")}
        self.start_offset = min((end for end in snapshots if end >= first), default=0) if first else 0
        if first and not self.start_offset:
            raise UsageError(
                f"the metadata log in {folder} begins at offset {first}, and has no snapshot of the earlier records",
                "copy the whole folder, with its .checkpoint files",
            )
        self._snapshot = snapshots.get(self.start_offset)
        self._segment, self._pieces = -1, iter(list[tuple[bytes, int]]())
        self.end_offset = max([max(self._segments), *(end for _, end in _pieces(self._segments[max(self._segments)]))])

    def snapshot(self) -> tuple[int, bytes]:
        assert self._snapshot is not None
        return self.start_offset, _read(self._snapshot, 0, -1)

    def read(self, offset: int) -> bytes:
        if (base := max(base for base in self._segments if base <= offset)) != self._segment:
            self._segment, self._pieces = base, _pieces(self._segments[base])
        for piece, end in self._pieces:
            if end > offset:
                return piece
        raise UsageError(f"{self.place} lacks the records from offset {offset} on", "copy the whole folder again")


def _pieces(path: Path) -> Iterator[tuple[bytes, int]]:
    """Yield a segment in pieces that begin with a batch, each with the offset after its last whole batch."""
    position = 0
    while True:
        piece, last, end = _read(path, position, _PIECE_BYTES), -1, 0
        try:
            for batch in iter_batches(piece):
                last, end = end, end + len(batch)
        except WireError as damage:
            raise UsageError(f"{path} is damaged at byte {position + end}: {damage}") from None
        if last < 0:
            return
        yield piece[:end], read_header(piece, last).last_offset + 1
        position += end


def _read(path: Path, position: int, size: int) -> bytes:
    try:
        with path.open("rb") as file:
            file.seek(position)
            return file.read(size)
    except OSError as error:
        raise UsageError(f"cannot read {path}: {error.strerror}") from None
