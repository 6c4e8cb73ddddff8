"""Changes the headers and the timestamp of the records that a copy writes. Keys and values never change."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import TYPE_CHECKING

from logctl.admin.copying.arguments import CopyHeaders, RecordCopy
from logctl.admin.records.origins import origin_headers, restored
from logctl.client.positions import TopicPartition
from logctl.common.errors import UsageError
from logctl.common.patterns import text_matcher
from logctl.wire.records import Headers, Record, header_section, read_varint

if TYPE_CHECKING:
    from logctl.client.producing.batches_encoding import SourceRows


def changes_records(copy: RecordCopy) -> bool:
    """Return whether a copy's headers or timestamp can differ from its source record's, apart from --timestamps."""
    return copy["origin_headers"] or copy.get("restores", False) or "header_changes" in copy


def record_rewriter(copy: RecordCopy, place: TopicPartition) -> Callable[[Record], Record]:
    """Return the function that turns a record of this source partition into its copy. The function first restores a
    dead letter, then drops and sets headers, and last adds the origin."""
    changes = copy.get("header_changes") or CopyHeaders(drop=[], set=[])
    matchers, assigned = list(map(text_matcher, changes["drop"])), parse_assignments(changes["set"])
    replaced = {name for name, _ in assigned}

    def is_kept(name: str) -> bool:
        return name not in replaced and not any(matches(name) for matches in matchers)

    def rewrite(record: Record) -> Record:
        new = restored(record) if copy.get("restores") else record
        headers = new.headers
        if matchers or assigned:
            headers = (*(header for header in headers if is_kept(header[0])), *assigned)
        if copy["origin_headers"]:
            headers += origin_headers(place, record)
        return Record(new.offset, new.timestamp, new.key, new.value, headers)

    return rewrite


def changed_rows(copy: RecordCopy, place: TopicPartition, rows: SourceRows, records: Sequence[Record]) -> SourceRows:
    """Return the rows with the headers and timestamps of their copies. `records`: the same records, decoded."""
    import numpy as np

    copies = list(map(record_rewriter(copy, place), records))
    bodies = [
        body if new.headers == old.headers else _with_headers(body, new.headers)
        for body, old, new in zip(rows.bodies(), records, copies, strict=True)
    ]
    timestamps_ms = np.array([record.timestamp for record in copies], np.int64)
    return rows.with_bodies(bodies)._replace(timestamps_ms=timestamps_ms)


def _with_headers(body: memoryview, headers: Headers) -> bytes:
    """Return a record's bytes from its key length on, with these headers in place of its own."""
    section = 0
    for _ in ("key", "value"):
        length, section = read_varint(body, section)
        section += max(length, 0)
    return b"".join((body[:section], header_section(headers)))


def parse_assignments(words: Sequence[str]) -> Headers:
    """Return the headers of --set-header. Raises UsageError."""
    headers = []
    for word in words:
        name, equals, value = word.partition("=")
        if not (name and equals) or name.encode(errors="replace").decode() != name:
            raise UsageError(f"--set-header {word!r}: a header has the form NAME=VALUE, with a name in UTF-8")
        headers.append((name, value.encode(errors="surrogateescape")))
    return tuple(headers)


def header_lines(copy: RecordCopy) -> Iterator[str]:
    """Yield the preview's lines about the headers."""
    if copy["to_origin"]:
        fate = "is removed" if copy.get("restores") else "stays"
        yield f"headers: the bookkeeping of the dead letters {fate}"
    if changes := copy.get("header_changes"):
        if changes["drop"]:
            yield f"headers dropped: {', '.join(changes['drop'])}"
        if changes["set"]:
            yield f"headers set: {', '.join(name for name, _ in parse_assignments(changes['set']))}"
    if copy["origin_headers"]:
        yield "headers: logctl.origin.* are added, with which --to-origin can send the copies back"
