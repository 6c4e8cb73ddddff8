"""Reports the records of a read that could not be decoded, or that the filters could not examine.

A key or value that cannot be decoded is reported with its partition and offset, unless the filters rule its record
out without that part. With filters or several topics, plain text that --decode meets is reported once per topic.
Beyond a topic's first warnings, such records are only counted.
A record that cannot be examined is not printed, so a group stops before that record unless it may be skipped.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from typing import TYPE_CHECKING, Final

from logctl.admin.listings.wording import counted
from logctl.admin.records.decoding import UndecodedText
from logctl.admin.records.search.selection import (
    FORMAT_ADVICE,
    SKIP_OPTION,
    TOPIC_FORMAT_ADVICE,
    RecordSelection,
    UnexaminedRecords,
)
from logctl.admin.records.search.terms import Unexamined
from logctl.admin.records.text import Undecodable
from logctl.common.errors import OperationFailed, PartialFailure

if TYPE_CHECKING:
    from logctl.admin.records.browse import Record
    from logctl.client.consuming.consumer import ConsumeOptions, Consumer, Delivered

_WARNINGS_MAX: Final = 20


class ReportedSelection:
    """`group`: the group that moves past the records that are read. It stops before a record that cannot be examined,
    unless `skips_unreadable`."""

    def __init__(self, selection: RecordSelection, group: str | None = None, skips_unreadable: bool = False) -> None:
        self.selection = selection
        self.unexamined = UnexaminedRecords()
        self._stopping_group = None if skips_unreadable else group
        self._left_out: list[Record] = []
        self._doubts: list[tuple[int, str]] = []
        """The offset and the reason of each unexamined record since the last event."""
        self._failures = 0
        self._warned = Counter[str]()
        """The undecodable keys and values, by topic."""
        self._has_warned_of_binary = False
        self._reads_several_topics = False
        self._plain_topics: set[str] = set()

    def applied_to(self, options: ConsumeOptions, topics: Sequence[str]) -> ConsumeOptions:
        """Return the options with the decoding and the filters."""
        selection, keep = self.selection, self.selection.keep
        self._reads_several_topics = len(topics) > 1 or options.wants_topic is not None
        may_get_format = options.wants_topic is not None and selection.reading.rules
        is_plain = not may_get_format and all(map(selection.is_plain, topics))
        options = options._replace(prepare_in=None if is_plain else selection.prepared)
        if keep is None:
            return options

        def keep_or_note(record: Record) -> bool:
            try:
                if keep(record):
                    return True
            except Unexamined as error:
                self._doubts.append((record.offset, str(error)))
                return False
            if any(isinstance(getattr(record, part), UndecodedText) for part in selection.searched_parts):
                self._left_out.append(record)
            return False

        return options._replace(keep=keep_or_note, prefilter_in=selection.prefilter_in)

    def printable(self, event: Delivered, is_last: bool) -> Delivered:
        """Return the event up to the record at which the group stops. `is_last`: reading ends with the event's last
        record, because -n is reached."""
        if is_last and event.records:
            self._doubts = [doubt for doubt in self._doubts if doubt[0] < event.records[-1].offset]
        if not (self._doubts and self._stopping_group):
            return event
        return event._replace(records=[record for record in event.records if record.offset < self._doubts[0][0]])

    def count_left_out(self, event: Delivered, consumer: Consumer) -> None:
        """Call this when the event is written. Raises OperationFailed, with the group's position at the record."""
        doubts, self._doubts = self._doubts, []
        for offset, reason in doubts:
            if self._stopping_group:
                consumer.done[event.topic, event.partition] = offset
                raise OperationFailed(
                    f"group {self._stopping_group} stops at topic {event.topic}, partition {event.partition}, "
                    f"offset {offset}, which could not be examined: {reason}",
                    f"{FORMAT_ADVICE}; {SKIP_OPTION} moves the group past such records",
                )
            self.unexamined.add(event.topic, event.partition, offset, reason)

    def warnings(self, event: Delivered) -> list[str]:
        """Return the warnings about the undecodable records of the event, and of those that were left out of it.
        The warning about binary values is returned once."""
        reading, binary = self.selection.reading, []
        if self.selection.binary_warning and not self._has_warned_of_binary:
            self._has_warned_of_binary, binary = True, [self.selection.binary_warning]
        if not reading.decodes(event.topic):
            return binary
        records, self._left_out = [*event.records, *self._left_out], []
        summed_up = reading.choice.parts if self._reads_several_topics or self.selection.keep else ()
        found = sorted(
            (record.offset, part, data.reason, part in summed_up and isinstance(data, UndecodedText))
            for record in records
            for part in ("key", "value")
            if isinstance(data := getattr(record, part), Undecodable)
        )
        self._failures += len({offset for offset, *_ in found})
        warnings = [*binary, *reading.new_warnings()]
        for offset, part, reason, is_plain in found:
            place = f"partition {event.partition}, offset {offset}"
            if not is_plain:
                self._warned[event.topic] += 1
                if self._warned[event.topic] <= _WARNINGS_MAX:
                    warnings.append(f"topic {event.topic}, {place}: the {part} was not decoded: {reason}")
            elif event.topic not in self._plain_topics:
                self._plain_topics.add(event.topic)
                warnings.append(
                    f"topic {event.topic} has plain text without a schema id, first in the {part} at {place}; "
                    "such text is not decoded, and is searched as it is stored"
                )
        return warnings

    def finish(self) -> None:
        """Raises PartialFailure if a record could not be decoded or examined."""
        undecoded = f"{counted(self._failures, 'record')} could not be decoded" if self._failures else ""
        if self.unexamined.count:
            hint = f"{FORMAT_ADVICE}; to see such a record, read its offset with --offsets and without filters"
            raise PartialFailure("; ".join(filter(None, (undecoded, self.unexamined.sentence()))), [], hint)
        if undecoded:
            hint = "-o json prints undecodable keys and values as base64, which `record produce --json` reads"
            if self._plain_topics:
                hint = (
                    "--value-format auto decodes only the values that have a schema id, and so does --key-format auto"
                )
            raise PartialFailure(undecoded, [], f"{hint}; {TOPIC_FORMAT_ADVICE}")
