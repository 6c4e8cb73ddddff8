"""Reads the log file of a node or a service of this machine: its last lines, and the lines that are appended later."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from datetime import datetime
from itertools import islice
from pathlib import Path
from typing import BinaryIO, Final

from logctl.common.errors import OperationFailed
from logctl.common.node_description import LocalNode
from logctl.local.local_nodes import apache_file

_BLOCK_BYTES: Final = 64 << 10
_TIMESTAMP: Final = re.compile(rb'(?:\[|\{"time": ")?(\d{4}-\d\d-\d\d[T ]\d\d:\d\d:\d\d[.,]\d{3}Z?)')
"""Of a logctl node as text or JSON, in UTC, and of Apache Kafka, in local time."""


def log_file(node: LocalNode) -> str:
    if node.engine == "apache":
        return str(apache_file(Path(node.log_dir), "log"))
    return node.diary or f"{node.log_dir}.log"


class LogFileReader:
    """Returns whole lines only. Its methods raise OperationFailed. `owner`: "node 1"; `missing_hint`: for a file that
    does not exist."""

    def __init__(self, path: str, owner: str, missing_hint: str = "") -> None:
        self._path = path
        self._owner = owner
        self._missing_hint = missing_hint
        self._inode = 0
        self._position = 0

    def last_lines(self, count: int, since_s: float | None = None) -> str:
        """With `since_s`, in seconds since 1970: all entries from that time on, instead of `count` lines."""
        try:
            with open(self._path, "rb") as file:
                status = os.fstat(file.fileno())
                lines = _lines_backwards(file, status.st_size)
                self._inode, self._position = status.st_ino, status.st_size - len(next(lines))
                chosen = list(islice(lines, count) if since_s is None else _entries_since(lines, since_s))
        except OSError as error:
            raise self._unreadable(error) from None
        return _text(b"".join(line + b"\n" for line in reversed(chosen)))

    def new_lines(self) -> str:
        """A file that was rolled or truncated is read from its start."""
        try:
            with open(self._path, "rb") as file:
                status = os.fstat(file.fileno())
                if status.st_ino != self._inode or status.st_size < self._position:
                    self._inode, self._position = status.st_ino, 0
                file.seek(self._position)
                appended = file.read()
        except FileNotFoundError:
            return ""  # the file is being rolled
        except OSError as error:
            raise self._unreadable(error) from None
        whole = appended[: appended.rfind(b"\n") + 1]
        self._position += len(whole)
        return _text(whole)

    def _unreadable(self, error: OSError) -> OperationFailed:
        return OperationFailed(
            f"cannot read the log of {self._owner}, {self._path}: {error.strerror}",
            self._missing_hint if isinstance(error, FileNotFoundError) else "",
        )


class NodeLogReader(LogFileReader):
    def __init__(self, node: LocalNode) -> None:
        hint = "only nodes that were started in the background have a log file"
        super().__init__(log_file(node), f"node {node.node_id}", hint)
        self._node = node

    def last_lines(self, count: int, since_s: float | None = None) -> str:
        node = self._node
        if node.engine != "apache" and node.state == "running" and node.diary is None:
            raise OperationFailed(
                f"node {node.node_id} has no log file: it runs in the foreground, and logs to its terminal",
                "start the node with --detach to get a log file",
            )
        return super().last_lines(count, since_s)


def _text(lines: bytes) -> str:
    return lines.decode("utf-8", "surrogateescape")


def _lines_backwards(file: BinaryIO, end: int) -> Iterator[bytes]:
    """The first item is the text after the last line break, which may be empty."""
    first = b""
    while end:
        start = max(0, end - _BLOCK_BYTES)
        file.seek(start)
        first, *lines = (file.read(end - start) + first).split(b"\n")
        yield from reversed(lines)
        end = start
    yield first


def _entries_since(lines_backwards: Iterator[bytes], since_s: float) -> Iterator[bytes]:
    """Lines without a timestamp, such as a stack trace, belong to the entry before them."""
    entry = []
    for line in lines_backwards:
        entry.append(line)
        if (time_s := _time_s(line)) is not None:
            if time_s < since_s:
                return
            yield from entry
            entry = []


def _time_s(line: bytes) -> float | None:
    match = _TIMESTAMP.match(line)
    try:
        return datetime.fromisoformat(match[1].decode()).timestamp() if match else None
    except ValueError:
        return None
