"""An object store in a folder, such as a mounted network volume.

The folder itself is never created here: where a volume is not mounted, uploads must fail, and not fill the local disk.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from itertools import chain
from pathlib import Path
from typing import BinaryIO, Final

from logctl.common.system.files import open_descriptor, replace_file
from logctl.common.system.fsync import fsync, fsync_folder, start_writeback
from logctl.common.system.paths import to_url_path, verbatim_folder
from logctl.tier.store import ObjectMissing, StoredObject, StoreFault
from logctl.tier.store_url import StoreUrl

_PARTIAL: Final = re.compile(r"(.+?)(\.[0-9a-f]{16})?\.partial")
"""The file of an unfinished put. Each put has its own, because replicas may repair an object at the same time."""
_CREATE_ATTEMPTS: Final = 10
_SYNC_BYTES: Final = 8 << 20
"""Written between two flushes, so that the flush of a log on the same disk never waits for a whole segment."""


class FolderStore:
    def __init__(self, root: Path) -> None:
        self._root = verbatim_folder(root)
        self.url = StoreUrl("file", "", to_url_path(str(root))).place

    def put(self, key: str, parts: Iterable[bytes], size_bytes: int) -> None:
        path, partial = self._root / key, self._root / f"{key}.{os.urandom(8).hex()}.partial"
        folders = self._folders_of(key)
        with self._faults("written"):
            file = _create(partial, folders, self._root.stat().st_mode & 0o070 | 0o700)
        try:
            self._write(file, parts)
            with self._faults("written"):
                file.close()
                replace_file(partial, path)
        except BaseException:
            for clean_up in (file.close, partial.unlink):
                with suppress(OSError):
                    clean_up()
            raise
        with self._faults("written"):
            for folder in (*reversed(folders), self._root):
                fsync_folder(folder)

    def _write(self, file: BinaryIO, parts: Iterable[bytes]) -> None:
        """The drive writes each part while the next one is read. An OSError of `parts` is no fault of the store."""
        unsynced = 0
        for part in chain(parts, [None]):
            with self._faults("written"):
                unsynced += file.write(part or b"")
                if part is None or unsynced >= _SYNC_BYTES:
                    file.flush()
                    fsync(file.fileno(), data_only=part is not None)
                    unsynced = 0
                else:
                    start_writeback(file.fileno())

    def get(self, key: str, position: int = 0, length: int | None = None) -> bytes:
        with self._faults("read", key), (self._root / key).open("rb") as file:
            file.seek(position)
            return file.read(length)

    def size(self, key: str) -> int:
        with self._faults("read", key):
            return (self._root / key).stat().st_size

    def delete(self, keys: Sequence[str]) -> None:
        with self._faults("written"):
            self._root.stat()
            paths = [self._root / key for key in keys]
            for path in (*paths, *_partials_of(set(paths))):
                path.unlink(missing_ok=True)
            for folders in {tuple(self._folders_of(key)) for key in keys}:
                with suppress(FileNotFoundError):
                    fsync_folder(folders[-1] if folders else self._root)
                with suppress(OSError):  # not empty
                    for folder in reversed(folders):
                        folder.rmdir()

    def folders(self, folder: str = "") -> list[str]:
        return sorted(entry.name for entry in self._entries(folder) if entry.is_dir())

    def objects(self, folder: str) -> Iterator[StoredObject]:
        for entry in self._entries(folder):
            key = f"{folder}/{entry.name}" if folder else entry.name
            if entry.is_dir():
                yield from self.objects(key)
                continue
            with self._faults("read"), suppress(FileNotFoundError):  # deleted meanwhile
                status = entry.stat()
                yield StoredObject(key, status.st_size, status.st_mtime_ns // 1_000_000)

    def _entries(self, folder: str) -> list[os.DirEntry[str]]:
        with suppress(ObjectMissing), self._faults("read", folder), os.scandir(self._root / folder) as entries:
            return list(entries)
        return []

    def _folders_of(self, key: str) -> list[Path]:
        """The folders between the root and an object, outermost first."""
        return [self._root / folder for folder in reversed(Path(key).parents[:-1])]

    @contextmanager
    def _faults(self, verb: str, key: str | None = None) -> Iterator[None]:
        """`key`: the object that is missing if a file is not found."""
        try:
            yield
        except OSError as error:
            if isinstance(error, FileNotFoundError) and not os.path.isdir(self._root):
                hint = (
                    f"Mount the volume of the tiered storage folder, or move the folder back to {self._root}. "
                    "Create an empty folder only if no segment has been uploaded yet"
                )
                raise StoreFault(f"The folder {self._root} of tiered storage does not exist", hint) from None
            if isinstance(error, FileNotFoundError) and key is not None:
                raise ObjectMissing(self.url, key) from None
            hint = "Check the permissions of the store's folder and the free space of its volume"
            message = f"The store's path {error.filename or self._root} cannot be {verb}: {error.strerror}"
            raise StoreFault(message, hint) from None


def _create(path: Path, folders: Sequence[Path], mode: int) -> BinaryIO:
    """Open a new file. `mode`, of new folders, admits the group only if the store does. A deletion, on any node, may
    remove the folders for as long as they are empty."""
    attempts = _CREATE_ATTEMPTS
    while True:
        try:
            for folder in folders:
                with suppress(FileExistsError):
                    folder.mkdir(mode)
            return open(path, "wb", opener=lambda name, flags: open_descriptor(name, flags, mode & 0o660))
        except FileNotFoundError:
            if not (attempts := attempts - 1):
                raise


def _partials_of(paths: set[Path]) -> Iterator[Path]:
    """The files of unfinished puts of these objects."""
    for folder in {path.parent for path in paths}:
        with suppress(FileNotFoundError):
            for name in [name for name in os.listdir(folder) if name.endswith(".partial")]:
                if (found := _PARTIAL.fullmatch(name)) and folder / found[1] in paths:
                    yield folder / name
