"""The checks of a load. They collect facts about the input, and compare these with the topic.

An input that can be read twice is seen whole before its first record is sent. Of a pipe, the first records are seen,
and each later piece before it is sent. Only the search for repeated records is limited to the first records.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from contextlib import suppress
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.records.decoding import is_text
from logctl.admin.records.key_placement import quoted_key
from logctl.admin.records.loading.loaded_ids import LoadedIds
from logctl.admin.records.loading.schema_evidence import missing_id_consequence
from logctl.admin.records.loading.target import KeyValue, RecordTarget, age_consequences, identity_of, unread_settings
from logctl.admin.records.origins import origin_of
from logctl.admin.records.text import ExactBytes, LineRun, Parsed, Records
from logctl.client.deadline import now_ms
from logctl.client.names import or_near
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied
from logctl.common.system import shell_words
from logctl.schemas.codecs.id_headers import may_have_schema_id
from logctl.wire.records import NewRecord, Record

TOPIC_MISSING: Final = "topic-missing"
_RECENT_MS: Final = 60_000
"""Younger timestamps are not worth a request for the topic's retention."""
_COMPARED_RECORDS: Final = 200_000
_REMEMBERED_KEYS: Final = 2_000_000
"""A pipe's later keys are unknown, so its check keeps every key of a compacted topic, up to this number."""
_EXPORTS: Final = {
    "json": rb'\{"topic": ?"[^"]+", ?"partition": ?\d+, ?"offset": ?\d+,.*"key": ?.*"(value|payload)": ?',
    "csv": rb'"?topic"?([,;\t])"?partition"?\1"?offset"?\1"?timestamp"?\1"?key"?\1"?value\b',
}
"""How the first line of an export begins, by the export's format."""
_NOT_LINES: Final = {
    rb"\x1f\x8b|PK\x03\x04|\x28\xb5\x2f\xfd": ("a compressed file", "unpack it first"),
    rb"[^\0]*\0|[\x80-\xbf]": ("binary data", "export with -o json, and load with --json; --raw writes one value"),
    rb"\[?\{?\s*$(?<=\S)": ("indented JSON", "put each value on one line, as `jq -c` does; --raw writes one value"),
    rb"- topic: \S+$": ("the output of `record consume -o yaml`", "export with -o json, and load with --json"),
}
"""How an input begins whose lines are pieces of records, with its name and the advice."""
_EXPORT_START_BYTES: Final = 4096
_MASK: Final = re.compile(rb'\A\*\*\*\Z|"\*\*\*"')


class LoadChecks:
    """Call `see` with the encoded records, and then `findings`. `as_new`: no record keeps its timestamp. `id_parts`:
    the 'key' or 'value' whose schema ids come from the input. `has_masks`: reads in this context mask records."""

    def __init__(
        self, session: Session, topic: str, *, as_new: bool, id_parts: Collection[str], has_masks: bool
    ) -> None:
        self.target = RecordTarget(session, topic)
        self._session, self._topic, self._as_new, self._has_masks = session, topic, as_new, has_masks
        self._ids = LoadedIds(session, topic, id_parts)
        self._found: dict[str, Consequence] = {}
        self._reported: set[str] = set()
        self._if_several: Consequence | None = None
        """The harm of an input that has more than one line."""
        self._count = self._keyless = 0
        self._first_source, self._text_key = "", b""
        self._has_plain_value = self._has_seen_key = self._has_checked_ids = False
        self._oldest_ms: int | None = None
        """Of the timestamps that are written."""
        self._identities: set[int] | None = set()
        """Of the exported records; None once they were compared."""
        self._exported: dict[int, tuple[KeyValue, int]] = {}
        """The last exported record and its line, by the hash of the key, since the last `findings`."""
        self._present: dict[int, KeyValue] | None = None

    def _add(self, consequence: Consequence) -> None:
        self._found.setdefault(consequence.kind, consequence)

    # -- the input -----------------------------------------------------------------------------------------------------

    def see_first_line(self, line: bytes, name: str, separator: bytes | None) -> None:
        """Note a file of plain lines that begins like an export or a table. `name`: the file in messages."""
        start = line[:_EXPORT_START_BYTES]
        is_table = name.lower().endswith((".csv", ".tsv"))
        if form := next((form for form, pattern in _EXPORTS.items() if re.match(pattern, start)), None):
            message = f"{name} looks like the output of `record consume -o {form}`, but would be written as plain lines"
            self._add(warning("wrong-format", message, f"to load the exported keys, values and headers, give --{form}"))
        elif found := next((words for pattern, words in _NOT_LINES.items() if re.match(pattern, start)), None):
            message = f"{name} looks like {found[0]}, which would be cut into records at each line end"
            self._if_several = warning("wrong-format", message, found[1])
        elif separator in (b",", b";", b"\t") and (is_table or (line[:1] == b'"' and b'"' + separator in line)):
            is_certain = line[:1] == b'"' and (is_table or separator != b"\t")  # a tab can also follow a key in JSON
            message = f"{name} looks like CSV, but --key-separator keeps quotation marks and a header row"
            advice = "to read a table with a header row, give --csv --key-column NAME instead"
            self._add(warning("wrong-format" if is_certain else "format-doubtful", message, advice))

    def see(self, records: Records) -> None:
        """Note what the records bring with them."""
        if not isinstance(records, LineRun):
            for parsed, line in records:
                self._see_line(parsed, line)
            return
        run = records.records
        self._count, self._keyless = self._count + len(run.keys), self._keyless + run.keys.count(None)
        value = next((value for value in run.values if value is not None), None)
        self._see_parts(
            NewRecord(next(filter(None, run.keys), None), value, run.headers, run.timestamp), is_whole=False
        )
        for line, value in enumerate(run.values, records.first_line) if self._has_masks else ():
            if value and _MASK.search(value):
                self._see_masked(line)
                break

    def _see_line(self, parsed: Parsed, line: int) -> None:
        record, source = parsed.record, getattr(parsed, "source_topic", None)
        self._count, self._keyless = self._count + 1, self._keyless + (record.key is None)
        self._see_parts(record, is_whole=bool(source))
        for fault in self._ids.check(record, source or "", getattr(parsed, "schema_digests", {})):
            self._add(fault)
        if getattr(parsed, "is_masked", False) or (
            self._has_masks and not source and _MASK.search(record.value or b"")
        ):
            self._see_masked(line)
        if source is not None and record.timestamp >= 0:
            self._exported[hash(record.key)] = KeyValue(record.timestamp, hash(record.value)), line
            if self._identities is not None and len(self._identities) < _COMPARED_RECORDS and not self._as_new:
                self._identities.add(identity_of(record))
        if source:
            self._see_source(record, source, line)

    def _see_parts(self, record: NewRecord, *, is_whole: bool) -> None:
        """`is_whole`: the record is from an export, which has the stored bytes of its key."""
        key, value, headers, timestamp = record
        if not self._has_plain_value and value is not None:
            self._has_plain_value = not may_have_schema_id(value, headers)
        if key and not self._has_seen_key:
            self._has_seen_key = True
            if not (is_whole or isinstance(key, ExactBytes)) and is_text(key, len(key)):
                self._text_key = key
        if timestamp >= 0 and not self._as_new and (self._oldest_ms is None or timestamp < self._oldest_ms):
            self._oldest_ms = timestamp

    def _see_masked(self, line: int) -> None:
        if "masked-values" not in self._found:
            message = f"line {line} has masked data, which would be written as ***"
            advice = "export the records in a context without masks"
            self._add(warning("masked-values", message, advice, line=line))

    def _see_source(self, record: NewRecord, source: str, line: int) -> None:
        self._first_source = first = self._first_source or source
        if source != first and "topics-merged" not in self._found:
            pattern = shell_words.quote('^[{]"topic": ?"' + first.replace(".", "[.]") + '"')
            message = f"the input has records of several topics, such as {first} and {source}, and all go to one topic"
            advice = f"export each topic by itself, or select a topic's JSON lines with `grep -E {pattern} FILE`"
            self._add(warning("topics-merged", message, advice, topics=[first, source]))
        if record.headers and source != self._topic and "bookkeeping-kept" not in self._found:
            origin = origin_of(Record(0, 0, record.key, record.value, record.headers))
            if not isinstance(origin, str) and origin.topic == self._topic:
                message = f"line {line} is a dead letter, and keeps the headers about its failure"
                advice = (
                    f"these can shorten its retries; to send it back without them, load it into topic {source}, and "
                    f"run {Command(t'record copy {source} --to-origin')}"
                )
                self._add(warning("bookkeeping-kept", message, advice, line=line))

    # -- the topic -----------------------------------------------------------------------------------------------------

    def findings(self, *, is_whole: bool) -> tuple[Consequence, ...]:
        """Return the consequences of a kind that was not returned before. `is_whole`: no records follow."""
        for consequence in self._of_target(is_whole):
            self._add(consequence)
        new = tuple(consequence for kind, consequence in self._found.items() if kind not in self._reported)
        self._reported.update(self._found)
        return new

    def _of_target(self, is_whole: bool) -> Iterator[Consequence]:
        target, exported, self._exported = self.target, self._exported, {}
        if self._if_several and self._count > 1:
            yield self._if_several
        if not (target.exists or TOPIC_MISSING in self._found):
            yield self._missing_topic()
        if self._has_plain_value and not self._has_checked_ids:
            self._has_checked_ids = True
            yield from missing_id_consequence(self._session, target)
        if key := self._text_key:
            self._text_key = b""
            yield from _text_key_consequence(target, key)
        is_old = self._oldest_ms is not None and now_ms() - self._oldest_ms > _RECENT_MS
        if not (is_old or exported or 0 < self._keyless < self._count):
            return
        if (values := target.settings) is not None:
            yield from self._by_settings(values, exported, is_whole)
        elif is_old or exported:
            yield unread_settings(self._topic, is_empty=not (exported and target.has_records))
        if self._identities:
            yield from self._repeated(self._identities)

    def _missing_topic(self) -> Consequence:
        session, topic = self._session, self._topic
        names = [entry.name for entry in session.cluster.refresh(session.deadline, None).topics]
        message = or_near(f"topic {topic} does not exist", [topic], names)
        return warning(TOPIC_MISSING, message, "--create creates it with the brokers' defaults", topic=topic)

    def _by_settings(
        self, values: Mapping[str, str], exported: Mapping[int, tuple[KeyValue, int]], is_whole: bool
    ) -> Iterator[Consequence]:
        if self._oldest_ms is not None:
            advice = "--as-new gives the records the present time" if exported else "leave out the timestamp"
            yield from age_consequences(self._topic, values, self._oldest_ms, advice)
        if "compact" not in values.get("cleanup.policy", ""):
            return
        if self._keyless:
            message = (
                f"topic {self._topic} is compacted, and would refuse {counted(self._keyless, 'record')} without a key"
            )
            yield warning("records-refused", message, "give each record a key", topic=self._topic)
        if exported and self.target.has_records and self._reported.isdisjoint(("newer-values-replaced", "unchecked")):
            yield from self._replaced_values(exported, is_whole)

    def _replaced_values(self, exported: Mapping[int, tuple[KeyValue, int]], is_whole: bool) -> Iterator[Consequence]:
        topic = self._topic
        reason, advice = "it has too many keys for the check of a pipe", "load the records from a file"
        if self._present is None:
            try:
                if is_whole:
                    oldest_ms = min(own.timestamp_ms for own, _ in exported.values())
                    self._present = self.target.last_values(exported.keys(), oldest_ms, len(exported))
                else:
                    self._present = self.target.last_values(None, 0, _REMEMBERED_KEYS)
            except AccessDenied:
                reason, advice = "you may not read it", "the check needs Read on the topic"
        if (present := self._present) is None:
            message = f"old values may replace newer values in the compacted topic {topic}, and {reason}"
            yield warning("unchecked", message, advice, topic=topic)
            return
        lines = sorted(
            line
            for key, (own, line) in exported.items()
            if (last := present.get(key)) and last.timestamp_ms > own.timestamp_ms and last.content != own.content
        )
        if lines:
            message = (
                f"old values would replace newer values or tombstones in the compacted topic {topic}, for "
                f"{counted(len(lines), 'key')} (line{'s' * (len(lines) > 1)} {join_names(lines, 10)})"
            )
            advice = "remove the lines of these keys, or load into an empty topic"
            yield warning("newer-values-replaced", message, advice, topic=topic, keys=len(lines))

    def _repeated(self, identities: Collection[int]) -> Iterator[Consequence]:
        self._identities, count = None, 0
        if self.target.has_records and self._oldest_ms is not None:
            with suppress(AccessDenied):
                count = self.target.repeated(identities, self._oldest_ms, self._count)
        if count:
            message = (
                f"topic {self._topic} already holds {'at least ' * (count < self._count)}{counted(count, 'record')} of "
                "the input, with the same timestamp, key, value and headers"
            )
            advice = "load only the new or edited lines; --as-new writes all lines as new records"
            yield warning("records-repeated", message, advice, topic=self._topic, records=count)


def _text_key_consequence(target: RecordTarget, key: bytes) -> Iterator[Consequence]:
    """Yield the harm of a key of text in a topic whose sampled keys are all binary."""
    present = {own for own, _ in target.sampled_keys()}
    if not present or any(is_text(own, len(own)) for own in present):
        return
    sizes = {len(own) for own in present}
    if sizes == {8} or sizes == {4}:
        advice = f"for Java's numbers, give --key-format {'long' if sizes == {8} else 'int'}"
    else:
        advice = "give --encode-key for keys with a schema, or else --key-format"
    message = f"topic {target.topic} has binary keys, but the key {quoted_key(key)} would be written as text"
    yield warning("wrong-key-format", message, advice, topic=target.topic)
