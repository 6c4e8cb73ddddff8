"""The file format of recordings: readings as lines of JSON, compressed with gzip.

Theory of operation
-------------------
The first line names the format, its version and the cluster. Each further line is one reading:

    source, at_s       what was read, and when the reading was delivered, in seconds since 1970
    read_s             when its value was read; older than `at_s` where the newest read failed
    error, took_s, requests
    value              items, errors and facts as they are, or
    changed            what differs from the source's line before: items that are new or different, names of those that
                       are gone, and errors and facts where they differ; or
    neither            the value is that of the source's line before

A file that was cut off is read up to its last whole line, a damaged one up to the damage.
"""

from __future__ import annotations

import json
import zlib
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import Any, Final, NamedTuple

from logctl.admin.listings.units import time_text
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed, UsageError
from logctl.common.files.json_text import has_too_many_values
from logctl.common.files.sizes import OUTPUT_MAX_BYTES, OUTPUT_VALUES_MAX, too_many_values
from logctl.tui.data.collect import Item, Reading, ReadItems

FORMAT: Final = "logctl recording"
VERSION: Final = 1
GZIP: Final = 16 + zlib.MAX_WBITS
_CHUNK_BYTES: Final = 1 << 20
_WHOLE_EVERY: Final = 64
"""Of so many values of a source one is kept whole."""
_EMPTY: Final = ReadItems(())


class RecordedReading(NamedTuple):
    """`at_s`: when it was delivered, in seconds since 1970."""

    at_s: float
    reading: Reading


class RecordedSource:
    """What one source delivered, the oldest first. `times`: when, in seconds since 1970.

    A value is put together when it is asked for, from the last one or from one that is kept whole, so that a long
    recording of a large cluster needs little memory.
    """

    def __init__(self, name: str) -> None:
        self.times: list[float] = []
        self._name = name
        self._entries: list[Mapping[str, Any]] = []
        self._whole: dict[int, ReadItems] = {}
        self._newest = _EMPTY
        self._shown = -1, _EMPTY

    def add(self, at_s: float, entry: Mapping[str, Any]) -> None:
        """Take the next line. Raises ValueError, KeyError or TypeError for one that is damaged."""
        _reading(self._name, entry, _EMPTY)
        self._newest = _value(entry, self._newest)
        if len(self._entries) % _WHOLE_EVERY == 0:
            self._whole[len(self._entries)] = self._newest
        self._entries.append(entry)
        self.times.append(at_s)

    def __len__(self) -> int:
        return len(self._entries)

    def __iter__(self) -> Iterator[RecordedReading]:
        return (self[place] for place in range(len(self)))

    def __getitem__(self, place: int) -> RecordedReading:
        """The reading at a place, counted from 0."""
        if not 0 <= place < len(self):
            raise IndexError(place)
        first = place - place % _WHOLE_EVERY
        known, value = self._shown if first <= self._shown[0] <= place else (first, self._whole[first])
        for entry in self._entries[known + 1 : place + 1]:
            value = _value(entry, value)
        self._shown = place, value
        return RecordedReading(self.times[place], _reading(self._name, self._entries[place], value))


class ClusterRecording(NamedTuple):
    """Readings by source. `damage`: a sentence where the file does not hold all that was recorded."""

    cluster: str
    began_s: float
    ended_s: float
    readings: Mapping[str, RecordedSource]
    damage: str = ""


# -- writing -----------------------------------------------------------------------------------------------------------


def header(cluster: str) -> bytes:
    """The first line."""
    return _line({"format": FORMAT, "version": VERSION, "cluster": cluster})


class ReadingEncoder:
    """Makes the line of each reading, and remembers the last value of each source."""

    def __init__(self) -> None:
        self._last: dict[str, ReadItems] = {}

    def line(self, at_s: float, reading: Reading) -> bytes:
        entry: dict[str, Any] = {
            "source": reading.source,
            "at_s": round(at_s, 3),
            "read_s": None if reading.read_s is None else round(reading.read_s, 3),
            "took_s": round(reading.took_s, 3),
            "requests": reading.requests,
        }
        if reading.error is not None:
            entry["error"] = reading.error.message
        value = reading.value or _EMPTY
        entry |= _difference(self._last.get(reading.source), value)
        self._last[reading.source] = value
        return _line(entry)


def _line(entry: Mapping[str, Any]) -> bytes:
    """Values that JSON does not have are written as text; a Secret shows itself as '(not shown)'."""
    return json.dumps(entry, separators=(",", ":"), default=str).encode() + b"\n"


def _difference(before: ReadItems | None, now: ReadItems) -> dict[str, Any]:
    """The fields of a line that say what was found."""
    if now is before:
        return {}
    whole = {"value": {"items": list(now.items), "errors": dict(now.errors), "facts": dict(now.facts)}}
    if before is None:
        return whole
    changed: dict[str, Any] = {}
    if items := [item for item in now.items if before.by_name.get(item["name"]) != item]:
        changed["items"] = items
    if gone := [name for name in before.by_name if name not in now.by_name]:
        changed["gone"] = gone
    changed |= {
        name: dict(getattr(now, name)) for name in ("errors", "facts") if getattr(now, name) != getattr(before, name)
    }
    rebuilt = _changed_items(before, changed)
    if len(rebuilt) != len(now.items) or any(
        one["name"] != other["name"] for one, other in zip(rebuilt, now.items, strict=True)
    ):
        return whole  # in another order
    return {"changed": changed} if changed else {}


def _changed_items(before: ReadItems, changed: Mapping[str, Any]) -> list[Item]:
    """The items after a change: those that differ in their places, new ones at the end."""
    gone = set(changed.get("gone", ()))
    new = {item["name"]: item for item in changed.get("items", ())}
    kept = [new.pop(item["name"], item) for item in before.items if item["name"] not in gone]
    return [*kept, *new.values()]


# -- reading -----------------------------------------------------------------------------------------------------------


def load(path: Path) -> ClusterRecording:
    """The recording in a file. Raises UsageError for a file that is none, or that holds no reading."""
    texts = _Lines(path)
    lines = iter(texts)
    cluster = _checked_header(path, next(lines, b""))
    readings: dict[str, RecordedSource] = {}
    last_s = began_s = 0.0
    damage = ""
    for line in lines:
        try:
            entry = _parsed(line)
            name, at_s = str(entry["source"]), max(last_s, float(entry["at_s"]))  # the clock may have been set back
            readings.setdefault(name, RecordedSource(name)).add(at_s, entry)
        except ValueError, KeyError, TypeError, AttributeError, RecursionError:
            damage = "the dashboard recording is damaged"
            break
        began_s, last_s = began_s or at_s, at_s
    readings = {name: source for name, source in readings.items() if len(source)}
    damage = damage or texts.damage
    if not readings:
        raise UsageError(f"the dashboard recording {path} contains no data", damage)
    if damage:
        damage = f"{damage}: no data after {time_text(int(last_s * 1000))}"
    return ClusterRecording(cluster, began_s, last_s, readings, damage)


def _parsed(line: bytes) -> Any:
    """Return the JSON document of a line. Raises ValueError, RecursionError, and UsageError for too many values."""
    text = line.decode()
    if has_too_many_values(text, OUTPUT_VALUES_MAX):
        raise too_many_values("a line of the dashboard recording", OUTPUT_VALUES_MAX)
    return json.loads(text)


def _checked_header(path: Path, line: bytes) -> str:
    try:
        found = _parsed(line)
        is_ours = found["format"] == FORMAT
        version, cluster = int(found["version"]), str(found["cluster"])
    except ValueError, KeyError, TypeError, RecursionError:
        is_ours = False
    if not is_ours:
        raise UsageError(
            f"{path} is not a dashboard recording",
            f"create a dashboard recording with {Command('dash observe --record FILE')}",
        )
    if version > VERSION:
        raise UsageError(
            f"{path} has recording format version {version}, but this logctl reads versions up to {VERSION}",
            "upgrade logctl to replay this recording",
        )
    return cluster


def _reading(source: str, entry: Mapping[str, Any], value: ReadItems) -> Reading:
    read_s = None if entry["read_s"] is None else float(entry["read_s"])
    error = OperationFailed(str(entry["error"])) if "error" in entry else None
    failed_s = None if error is None else float(entry["at_s"])
    found = None if read_s is None else value
    return Reading(source, found, read_s, error, float(entry["took_s"]), int(entry["requests"]), failed_s)


def _value(entry: Mapping[str, Any], before: ReadItems) -> ReadItems:
    """What was found; the same object as before where nothing has changed."""
    if "value" in entry:
        value = entry["value"]
        return ReadItems(_named(value["items"]), dict(value["errors"]), dict(value["facts"]))
    if "changed" in entry:
        changed = entry["changed"]
        items = _changed_items(before, changed)
        return ReadItems(items, dict(changed.get("errors", before.errors)), dict(changed.get("facts", before.facts)))
    return before


def _named(items: list[Item]) -> list[Item]:
    """The items. Raises KeyError or TypeError for one without a name."""
    for item in items:
        _ = item["name"]
    return items


class _Lines:
    """The whole lines of a compressed file. `damage`: why there are no more, where the file does not end in order."""

    def __init__(self, path: Path) -> None:
        self.damage = ""
        self._path = path

    def __iter__(self) -> Iterator[bytes]:
        rest = b""
        for piece in self._pieces():
            *lines, rest = (rest + piece).split(b"\n") if b"\n" in piece else (rest + piece,)
            yield from lines
            if len(rest) > OUTPUT_MAX_BYTES:
                self.damage = f"the dashboard recording has a line of more than {OUTPUT_MAX_BYTES >> 20} MiB"
                return

    def _pieces(self) -> Iterator[bytes]:
        decompressor = zlib.decompressobj(GZIP)
        try:
            with self._path.open("rb") as file:
                while not decompressor.eof and (chunk := decompressor.unconsumed_tail or file.read(_CHUNK_BYTES)):
                    yield decompressor.decompress(chunk, _CHUNK_BYTES)
            yield decompressor.flush()
        except zlib.error:
            self.damage = "the dashboard recording is damaged"
            return
        except OSError as error:
            raise UsageError(f"the dashboard recording {self._path} cannot be read: {error.strerror}") from None
        if not decompressor.eof:
            self.damage = "the dashboard recording was cut off, or is still being written"
