"""Small text files of a log directory, in Apache Kafka's format.

    0                       the version
    3                       how many lines follow
    orders 0 1500           topic, partition, offset
    orders 1 900
    __crc32c.6d14e35b 0 0   the checksum of the lines before it

`recovery-point-offset-checkpoint`: below these offsets everything was flushed, so recovery begins there.
`log-start-offset-checkpoint`: where logs begin, if later than their first segment (DeleteRecords).
`replication-offset-checkpoint`: high watermarks.
`cleaner-offset-checkpoint`: up to where logs are compacted.
`.kafka_cleanshutdown` exists only between an orderly stop and the next start, and says that nothing needs recovery.

Losing one of these files costs time, not data, whereas a changed digit could delete records. A damaged file is set
aside and treated as missing. To Apache Kafka the checksum is the entry of an unknown topic, which it ignores and drops;
a file without that entry is accepted.
"""

from __future__ import annotations

import json
import re
from collections.abc import Mapping
from sys import intern

from logctl.engine.log.disk import Disk, DiskFault
from logctl.wire.checksum import crc32c

RECOVERY_POINTS = "recovery-point-offset-checkpoint"
LOG_START_OFFSETS = "log-start-offset-checkpoint"
HIGH_WATERMARKS = "replication-offset-checkpoint"
COMPACTED = "cleaner-offset-checkpoint"
CLEAN_SHUTDOWN = ".kafka_cleanshutdown"

DAMAGED = re.compile(r"\.damaged(\.\d+)?$")
"""The end of the name of a file that was set aside."""

_CHECKSUM = "__crc32c."

Offsets = dict[tuple[str, int], int]


def read_offsets(disk: Disk, path: str, notes: list[str]) -> Offsets:
    """(topic, partition) -> offset; empty when the file is missing, was damaged (then `notes` says so), or has nothing
    in it, as Apache Kafka leaves it when it is killed before its first checkpoint.
    """
    data = disk.read_file(path) if disk.exists(path) else b""
    if not data:
        return {}
    try:
        return parse_offsets(data)
    except ValueError as problem:
        set_aside(disk, path, f"The offset checkpoint file cannot be read ({problem})", notes)
        return {}


def parse_offsets(data: bytes) -> Offsets:
    """Raises ValueError with the reason."""
    rows = parse_lines(data, 3)
    if rows and rows[-1][0].startswith(_CHECKSUM):
        *lines, checksum = map(" ".join, rows)
        if checksum != _checksum_line(lines):
            raise ValueError("the file does not match its checksum")
        rows.pop()
    return {(intern(topic), int(partition)): int(offset) for topic, partition, offset in rows}


def _checksum_line(lines: list[str]) -> str:
    return f"{_CHECKSUM}{crc32c(format_lines(lines)):08x} 0 0"


def write_offsets(disk: Disk, path: str, offsets: Mapping[tuple[str, int], int]) -> None:
    """Replace the file as a whole, durably. Raises DiskFault."""
    lines = [f"{topic} {partition} {offset}" for (topic, partition), offset in sorted(offsets.items())]
    disk.write_file(path, format_lines([*lines, _checksum_line(lines)] if lines else []))


def parse_lines(data: bytes, fields: int) -> list[list[str]]:
    """The lines behind version and count, split into `fields` words each. Raises ValueError with the reason."""
    try:
        lines = data.decode("utf-8").splitlines()
    except UnicodeDecodeError:
        raise ValueError("the file is not text") from None
    if not lines or lines[0].strip() != "0":
        raise ValueError("the file's format version is not 0")
    if len(lines) < 2 or not lines[1].strip().isdigit():
        raise ValueError("the second line is not the number of entries")
    rows = [line.split() for line in lines[2:] if line.strip()]
    if len(rows) != int(lines[1]):
        raise ValueError(f"the file gives its number of entries as {lines[1].strip()}, but has {len(rows)}")
    if any(len(row) != fields for row in rows):
        raise ValueError(f"a line does not have {fields} fields")
    return rows


def format_lines(lines: list[str]) -> bytes:
    return "\n".join(["0", str(len(lines)), *lines, ""]).encode()


def mark_clean_shutdown(disk: Disk, directory: str, broker_epoch: int) -> None:
    """Mark that every log was closed in order. Raises DiskFault."""
    data = json.dumps({"version": 0, "brokerEpoch": broker_epoch}, separators=(",", ":"))
    disk.write_file(f"{directory}/{CLEAN_SHUTDOWN}", data.encode())


def was_clean_shutdown(disk: Disk, directory: str) -> bool:
    """Whether the last stop was orderly."""
    return disk.exists(f"{directory}/{CLEAN_SHUTDOWN}")


def remove_clean_shutdown(disk: Disk, directory: str) -> None:
    """Remove the mark, durably, before anything changes: it is valid for one stop only. Raises DiskFault."""
    disk.remove(f"{directory}/{CLEAN_SHUTDOWN}")
    disk.sync_dir(directory)


def discard_derived(disk: Disk, path: str, reason: str, notes: list[str]) -> None:
    """Remove a damaged file that the node can write again. A file without content gets no sentence in `notes`, because
    a power cut often leaves unflushed files empty or full of zeros."""
    try:
        has_content = any(disk.read_file(path))
        disk.remove(path)
    except DiskFault as fault:
        notes.append(f"{path}: {reason}; the file stays, since removing it failed: {fault.message}")
        return
    if has_content:
        notes.append(f"{path}: {reason}; the file was removed, and its state is rebuilt")


def set_aside(disk: Disk, path: str, reason: str, notes: list[str]) -> None:
    """Rename a damaged file so that it is no longer used and nothing is lost; `notes` gets the sentence for the node's
    log."""
    target = f"{path}.damaged"
    number = 1
    while disk.exists(target):
        number += 1
        target = f"{path}.damaged.{number}"
    try:
        disk.rename(path, target)
    except DiskFault as fault:
        notes.append(f"{path}: {reason}; the file stays, since renaming it to {target} failed: {fault.message}")
        return
    notes.append(f"{path}: {reason}; the file was set aside by renaming it to {target}")


def read_single_offset(disk: Disk, path: str) -> int | None:
    """Return the offset in a file that holds nothing else, or None if the file is missing or damaged."""
    try:
        return int(disk.read_file(path))
    except DiskFault, ValueError:
        return None


def overwrite_single_offset(disk: Disk, path: str, offset: int) -> None:
    """Write such a file in place and without a flush, so that a power cut leaves either value. Raises DiskFault."""
    disk.open(path, create=True).pwritev([b"%020d\n" % offset], 0)
