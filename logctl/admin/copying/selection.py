"""Finds the offsets that a copy reads. The plan stores them, so later records are never part of the copy."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from typing import TYPE_CHECKING, Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.contexts.session import Session
from logctl.admin.copying.checks import ABSENT_ORIGIN
from logctl.admin.copying.ledger import LeftOut
from logctl.admin.copying.source import committed_reader, examined, headed_records, later_letters
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.records.origins import NO_HEADER, MissingParts, origin_of
from logctl.client.admin.offsets import fetch_offsets
from logctl.client.consuming.batch_reader import BatchReader
from logctl.client.consuming.consumer import ConsumeOptions
from logctl.client.consuming.open_transactions import OpenTransaction, open_transactions_text
from logctl.client.consuming.span_reader import deleted_text
from logctl.client.positions import PositionKind, TopicPartition, ranges, time_stop_remark
from logctl.client.producing.exact_writer import is_relocated
from logctl.common.advice import Command
from logctl.common.errors import Declined, LogctlError, OperationFailed

if TYPE_CHECKING:
    from logctl.admin.records.search.selection import RecordSelection
    from logctl.wire.records import Record

_MOST_ORIGINS: Final = 1000


def _early_end(source: Session, ended: Mapping[TopicPartition, OpenTransaction], *, is_continued: bool) -> Consequence:
    """Return the warning about open transactions. They miss the copy's aim if they hold committed records back, unless
    a group's next run copies these records."""
    hiding = {place: transaction.offset for place, transaction in ended.items() if transaction.hides_records}
    if is_continued or not hiding:
        offsets = {place: transaction.offset for place, transaction in ended.items()}
        return warning("range-ends-early", f"{open_transactions_text(offsets)}; later records are not copied")
    message = f"{open_transactions_text(hiding)}, so the committed records behind it would not be copied"
    advice = f"copy when it has ended; {Command('txn producers --open', on=source.target)} shows the transaction"
    return warning("records-held-back", message, advice, partitions=[number for _, number in sorted(hiding)])


class CopySelection:
    """`spans`: partition, first offset and end. After `scan`, `count` has the selected records, `origins` the dead
    letters by topic, and `unrouted` the other dead letters by reason. `misses` has the records within the spans
    that the filters leave out, by partition. `unexamined`: the first record that the filters cannot examine, in
    words. `superseded`: the partition and the offset of each selected dead letter that a later one supersedes.
    `relocated`: by partition, the offset behind the last selected record that a mirror or a restore has written."""

    def __init__(self, source: Session, topic: str, options: ConsumeOptions, group: str | None) -> None:
        self._source, self.topic = source, topic
        self.count: int | None = None
        self.unexamined = ""
        self.origins, self.unrouted = Counter[str](), Counter[str]()
        self.misses = Counter[int]()
        self.missing = MissingParts()
        self.relocated: dict[int, int] = {}
        self.superseded: list[list[int]] = []
        self.ambiguous: list[str] = []
        """The places of the selected dead letters that may be superseded."""
        self.missing_origins: list[str] = []
        """For each origin that does not exist, the filter NAME=VALUE of the header that names that origin."""
        self._absent: list[str] = []
        self._examples: dict[str, str] = {}
        self._origin_headers: dict[str, str] = {}
        committed = self._offsets_of(group) if group else {}
        reader = BatchReader(source.cluster, [topic], options._replace(settles=True))
        reader.open(source.deadline)
        found = reader.starts()
        stable, held = (ranges(source.cluster, found, is_stable, source.deadline) for is_stable in (True, False))
        asked = {(topic, number): first for number, (first, _) in (options.spans or {}).items()}
        if options.start.kind is PositionKind.OFFSET:
            asked = dict.fromkeys(found, options.start.value)
        self.spans: list[list[int]] = []
        deleted = []
        for place, (start, stop) in sorted(found.items()):
            first = max(committed.get(place, start), held[place].first)
            if first < (stop or 0) or (group and place not in committed):
                self.spans.append([place[1], first, max(first, stop or 0)])
            if (wanted := committed.get(place, asked.get(place, first))) < held[place].first:
                deleted.append(deleted_text(place, wanted, held[place].first))
        self.has_group_offsets = not committed.keys().isdisjoint(found)
        self.consequences = [warning("range-deleted", join_names(deleted))] if deleted else []
        if (remark := time_stop_remark(options.stop)) and any((found[one][1] or 0) < stable[one].end for one in found):
            self.consequences.append(warning("range-ends-early", remark))
        if ended := reader.ended_by:
            self.consequences.append(_early_end(source, ended, is_continued=group is not None))
        if options.spans and not self.spans:
            reasons = (entry.message for entry in self.consequences)
            message = "; ".join([f"topic {topic} has no committed record at these offsets", *reasons])
            command = Command(t"record offsets {topic}", on=source.target)
            raise OperationFailed(message, f"list the offsets with {command}")

    def _offsets_of(self, group: str) -> dict[TopicPartition, int]:
        failures: dict[str, LogctlError] = {}
        offsets = fetch_offsets(self._source.cluster, [group], failures, self._source.deadline)
        for failure in failures.values():
            raise failure
        return {place: entry.offset for place, entry in offsets.get(group, {}).items()}

    def scan(
        self,
        selection: RecordSelection | None,
        at_most: int | None,
        sent: LeftOut,
        *,
        finds_origins: bool,
        skips_superseded: bool | None = False,
    ) -> None:
        """Count the selected records that were not `sent`, and end the spans behind the first `at_most` of them.
        `skips_superseded` None: leave out only the dead letters that are certainly superseded."""
        self.count, read = 0, 0
        spans = sent.shortened(self.spans)
        reached = {number: first for number, first, _ in spans}
        missed_before_reached, superseded, ambiguous = Counter[int](), set(), set()
        if skips_superseded is not False:  # a dead letter that was sent, or lies behind the range, supersedes too
            later = later_letters(self._source, self.topic, {number: first for number, first, _ in self.spans})
            superseded = later.certain | (later.doubtful if skips_superseded else set())
            ambiguous = (later.doubtful | later.unordered) - superseded
        with self._source.front_end.progress() as show:
            for number, batch, header in headed_records(committed_reader(self._source, self.topic, spans)):
                read += len(batch)
                show(f"read {counted(read, 'record')} of topic {self.topic} for the preview")
                records = [record for record in batch if not sent.of(number).has(record.offset)]
                matching, doubts = examined(selection, self.topic, records)
                outdated = [records[at].offset for at in matching if (number, records[at].offset) in superseded]
                kept = [records[at] for at in matching if (number, records[at].offset) not in superseded]
                kept = kept[: None if at_most is None else at_most - self.count]
                self.count += len(kept)
                if kept and is_relocated(header):
                    self.relocated[number] = kept[-1].offset + 1
                self.ambiguous += (f"{number}:{one.offset}" for one in kept if (number, one.offset) in ambiguous)
                is_full = self.count == at_most
                passed_doubts = [doubt for doubt in doubts if not is_full or doubt[0] < kept[-1].offset]
                passed = [offset for offset in outdated if not is_full or offset < kept[-1].offset]
                self.superseded += ([number, offset] for offset in passed)
                for offset, reason in passed_doubts[:1]:
                    self.unexamined = self.unexamined or f"partition {number}, offset {offset}: {reason}"
                if finds_origins:
                    self._count_origins(number, kept)
                # The spans include the unexamined records, so that the copy counts them.
                taken = {record.offset for record in kept} | {offset for offset, _ in passed_doubts} | {*passed}
                if taken:
                    reached[number] = max(taken) + 1
                    before_end = sum(record.offset < reached[number] for record in records)
                    missed_before_reached[number] = self.misses[number] + before_end - len(taken)
                self.misses[number] += len(records) - len(taken)
                if is_full:
                    self.spans = [[partition, first, reached[partition]] for partition, first, _ in self.spans]
                    self.misses = missed_before_reached
                    break
        self._source.deadline.renew()

    def _count_origins(self, partition: int, records: Iterable[Record]) -> None:
        """Count the dead letters by their origins. Raises Declined for very many origins."""
        for record in records:
            self.missing.add(record)
            origin = origin_of(record)
            counts, name = (self.unrouted, origin) if isinstance(origin, str) else (self.origins, origin.topic)
            counts[name] += 1
            if name not in self._examples:
                self._examples[name] = f"partition {partition}, offset {record.offset}"
                naming = (header for header, value in record.headers if value == name.encode())
                self._origin_headers[name] = next(naming, "")
        if len(self.origins) > _MOST_ORIGINS:
            message = f"the headers in topic {self.topic} name more than {_MOST_ORIGINS:,} origins"
            raise Declined(message, "select fewer dead letters, for example with --header")

    def leave_out(self, obstacles: dict[str, str]) -> None:
        """Count the dead letters of these origins as unrouted. `obstacles`: the reason by origin."""
        self._absent = sorted(name for name in obstacles if obstacles[name] == ABSENT_ORIGIN)
        absent = [name for name in self._absent if self._origin_headers[name]]
        self.missing_origins = [f"{self._origin_headers[name]}={name}" for name in absent]
        for reason in sorted({*obstacles.values()}):
            names = sorted(name for name in obstacles if obstacles[name] == reason)
            text = f"{reason} ({join_names(names)})"
            self.unrouted[text], self._examples[text] = sum(map(self.origins.pop, names)), self._examples[names[0]]

    def unrouted_hint(self, session: Session) -> str:
        """Return what to do if no dead letter can go back. `session` is that of the origins' cluster."""
        hint = "name a target instead of --to-origin"
        if self._absent:
            command = Command(t"topic create {self._absent[0]}", on=session.target)
            hint = f"create each missing origin first, as with {command}, or {hint}"
        if NO_HEADER in self.unrouted:
            hint += "; Connect needs errors.deadletterqueue.context.headers.enable=true"
        return hint

    def unrouted_sentences(self) -> Iterator[str]:
        for reason, count in self.unrouted.items():
            yield f"{counted(count, 'record')} cannot go back, such as {self._examples[reason]}: {reason}"
