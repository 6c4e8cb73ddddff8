"""Unpacks a plugin's archive, which may come from anywhere: only regular files, only below the folder, and bounded."""

from __future__ import annotations

import lzma
import stat
import tarfile
import zipfile
import zlib
from collections.abc import Iterator
from pathlib import Path, PurePosixPath
from typing import IO, Final

from logctl.common.errors import UsageError

MAX_BYTES: Final = 2 << 30
MAX_FILES: Final = 20_000
_BLOCK_BYTES: Final = 1 << 20
_DAMAGED: Final = (tarfile.TarError, zipfile.BadZipFile, zlib.error, lzma.LZMAError, EOFError, RuntimeError)


def unpack(archive: Path, folder: Path, max_bytes: int = MAX_BYTES) -> None:
    """Modes and owners in the archive are ignored. Raises UsageError, OSError."""
    left_bytes = max_bytes
    try:
        for number, (name, content) in enumerate(_files(archive)):
            path = PurePosixPath(name)
            if path.is_absolute() or ".." in path.parts or not path.parts:
                raise _refused(archive, f"the archive entry {name!r} points outside the plugin's folder")
            if number == MAX_FILES:
                raise _refused(archive, f"the archive has more than {MAX_FILES:,} files")
            (folder / path).parent.mkdir(parents=True, exist_ok=True)
            with open(folder / path, "wb") as file:
                while block := content.read(_BLOCK_BYTES):
                    if (left_bytes := left_bytes - len(block)) < 0:
                        raise _refused(archive, f"the archive unpacks to more than {max_bytes >> 20:,} MiB")
                    file.write(block)
    except _DAMAGED:
        raise _refused(archive, "the file is not a zip or tar archive, or is damaged or encrypted") from None


def _files(archive: Path) -> Iterator[tuple[str, IO[bytes]]]:
    """An uncompressed tar that ends with a jar also passes for a zip archive, so tar is tried first."""
    return _tar_files(archive) if tarfile.is_tarfile(archive) else _zip_files(archive)


def _tar_files(archive: Path) -> Iterator[tuple[str, IO[bytes]]]:
    with tarfile.open(archive) as tar:
        for member in tar:
            if member.isfile() and (content := tar.extractfile(member)):
                yield member.name, content
            elif not member.isdir():
                raise _refused(archive, f"the archive entry {member.name!r} is a link or a device")


def _zip_files(archive: Path) -> Iterator[tuple[str, IO[bytes]]]:
    with zipfile.ZipFile(archive) as zipped:
        for member in zipped.infolist():
            if stat.S_ISLNK(member.external_attr >> 16):
                raise _refused(archive, f"the archive entry {member.filename!r} is a link or a device")
            if not member.is_dir():
                with zipped.open(member) as content:
                    yield member.filename, content


def _refused(archive: Path, reason: str) -> UsageError:
    return UsageError(f"cannot install {archive.name}: {reason}", "nothing was installed")
