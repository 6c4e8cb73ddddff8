"""What leaves the browser: JSON lines for the clipboard or a file."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable
from typing import Final

from logctl.admin.records.browse import BrowsedRecord
from logctl.admin.records.text import as_json
from logctl.common.errors import UsageError
from logctl.common.system.files import open_descriptor

COPIED_BYTES_MAX: Final = 1 << 20
"""Terminals take no more from a program for the clipboard."""


def json_lines(topic: str, records: Iterable[BrowsedRecord]) -> str:
    """For the clipboard. Raises UsageError for records that are too large for it."""
    chosen = list(records)
    if any(one.is_cut for one in chosen) or sum(one.size_bytes for one in chosen) > COPIED_BYTES_MAX:
        raise UsageError(
            "the selected records are too large for the clipboard", "press ctrl+e to export the records to a file"
        )
    return b"".join(as_json(topic, one.partition, one.record) for one in chosen).decode()


def export(
    path: str,
    topic: str,
    records: Iterable[BrowsedRecord],
    whole: Callable[[BrowsedRecord], BrowsedRecord],
    *,
    replace: bool,
) -> int:
    """Write records to a file as JSON lines, which `record produce --json` reads; answers how many. The file gets its
    name when all is written. Raises UsageError where one exists and is not to be replaced."""
    place = os.path.expanduser(path)
    if os.path.lexists(place) and not replace:
        raise UsageError(f"the export file {path} already exists")
    partial = f"{place}.{os.getpid()}.part"
    count = 0
    try:
        descriptor = open_descriptor(partial, os.O_WRONLY | os.O_CREAT | os.O_EXCL)
        try:
            with open(descriptor, "wb") as file:
                for one in records:
                    file.write(as_json(topic, one.partition, whole(one).record))
                    count += 1
            _name(partial, place, replace=replace)
        finally:
            if os.path.lexists(partial):
                os.unlink(partial)
    except FileExistsError:
        raise UsageError(f"the export file {path} already exists") from None
    except OSError as error:
        raise UsageError(f"cannot write the export file {path}: {(error.strerror or str(error)).lower()}") from None
    return count


def _name(partial: str, place: str, *, replace: bool) -> None:
    if replace:
        os.replace(partial, place)
    else:
        os.link(partial, place)  # fails where a file has come meanwhile
