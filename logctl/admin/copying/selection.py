"""Finds the offsets that a copy reads. The plan stores them, so later records are never part of the copy."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import TYPE_CHECKING, Final

from logctl.admin.changes.consequence import warning
from logctl.admin.contexts.session import Session
from logctl.admin.copying.checks import ABSENT_ORIGIN
from logctl.admin.copying.original_writers import original_writers
from logctl.admin.copying.origins import NO_HEADER, MissingParts, origin_of
from logctl.admin.copying.source import batch_records, committed_reader, examined
from logctl.admin.copying.superseded import DeadLetter, SupersededLetters
from logctl.admin.listings.wording import counted, join_names, with_noun
from logctl.client.admin.offsets import fetch_offsets
from logctl.client.consuming.batch_reader import BatchReader
from logctl.client.consuming.consumer import ConsumeOptions
from logctl.client.consuming.span_reader import deleted_text
from logctl.client.positions import PositionKind, TopicPartition, ranges, time_stop_remark
from logctl.common.advice import Command
from logctl.common.errors import Declined, LogctlError, OperationFailed

if TYPE_CHECKING:
    from logctl.admin.copying.repeats import CopiedRecords
    from logctl.admin.records.selection import RecordSelection
    from logctl.wire.records import Record

_MOST_ORIGINS: Final = 1000

_NEARBY_OFFSETS: Final = 10_000
"""So far outside its range, a redrive looks for other dead letters of the same originals."""


class CopySelection:
    """`spans`: partition, first offset and end. After `scan`, `count` has the selected records, `origins` the dead
    letters by topic, and `unrouted` the other dead letters by reason. `misses` has the records within the spans
    that the filters leave out, by partition. `unexamined`: the first record that the filters cannot examine, in
    words."""

    def __init__(self, source: Session, topic: str, options: ConsumeOptions, group: str | None) -> None:
        self._source, self.topic = source, topic
        self.count: int | None = None
        self.unexamined = ""
        self.origins, self.unrouted = Counter[str](), Counter[str]()
        self.misses = Counter[int]()
        self.repeats = Counter[str]()
        """The selected records that earlier copies have brought, by the id of the plan."""
        self._repeated_letters: dict[tuple[int, int], str] = {}
        self.missing = MissingParts()
        self._superseded: list[DeadLetter] = []
        self.late_corrections: list[DeadLetter] = []
        self.overtaken_corrections: list[DeadLetter] = []
        self.missing_origins: list[str] = []
        """For each origin that does not exist, the filter NAME=VALUE of the header that names that origin."""
        self._absent: list[str] = []
        self._examples: dict[str, str] = {}
        self._origin_headers: dict[str, str] = {}
        committed = self._offsets_of(group) if group else {}
        reader = BatchReader(source.cluster, [topic], options)
        reader.open(source.deadline)
        found = reader.starts()
        stable, held = (ranges(source.cluster, found, is_stable, source.deadline) for is_stable in (True, False))
        asked = {(topic, number): first for number, (first, _) in (options.spans or {}).items()}
        if options.start.kind is PositionKind.OFFSET:
            asked = dict.fromkeys(found, options.start.value)
        self.spans: list[list[int]] = []
        self._stable, self._committed = stable, committed
        deleted, blocked = [], []
        for place, (start, stop) in sorted(found.items()):
            first = max(committed.get(place, start), held[place].first)
            if first < (stop or 0) or (group and place not in committed):
                self.spans.append([place[1], first, max(first, stop or 0)])
            if (wanted := committed.get(place, asked.get(place, first))) < held[place].first:
                deleted.append(deleted_text(place, wanted, held[place].first))
            if stop == stable[place].end < held[place].end:
                blocked.append(f"{place[1]} at offset {stop}")
        self.has_group_offsets = not committed.keys().isdisjoint(found)
        self.consequences = [warning("range-deleted", join_names(deleted))] if deleted else []
        if (remark := time_stop_remark(options.stop)) and any((found[one][1] or 0) < stable[one].end for one in found):
            self.consequences.append(warning("range-ends-early", remark))
        if blocked:
            where = with_noun("partition", blocked)
            message = f"an open transaction ends the copy of {where}; later records are not copied"
            self.consequences.append(warning("range-ends-early", message))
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
        copied: CopiedRecords,
        *,
        finds_origins: bool,
        skips_copied: bool,
    ) -> None:
        """Count the selected records, and end the spans behind the first `at_most` of them."""
        self.count, read = 0, 0
        reached = {number: first for number, first, _ in self.spans}
        missed_before_reached = Counter[int]()
        letters = self._nearby_letters(copied) if finds_origins else SupersededLetters()
        with self._source.front_end.progress() as show:
            for number, records in batch_records(committed_reader(self._source, self.topic, self.spans)):
                read += len(records)
                show(f"read {counted(read, 'record')} of topic {self.topic} for the preview")
                matching, doubts = examined(selection, self.topic, records)
                repeats = copied.plans_by_offset(number, [records[index] for index in matching])
                left_out = repeats.keys() if skips_copied else ()
                kept = [records[index] for index in matching if records[index].offset not in left_out]
                kept = kept[: None if at_most is None else at_most - self.count]
                self.count += len(kept)
                is_full = self.count == at_most
                passed_doubts = [doubt for doubt in doubts if not is_full or doubt[0] < kept[-1].offset]
                passed_repeats = [offset for offset in repeats if not is_full or offset <= kept[-1].offset]
                self.repeats.update(repeats[offset] for offset in passed_repeats)
                for offset, reason in passed_doubts[:1]:
                    self.unexamined = self.unexamined or f"partition {number}, offset {offset}: {reason}"
                if finds_origins:
                    self._count_origins(number, kept)
                    self._repeated_letters.update({(number, offset): repeats[offset] for offset in passed_repeats})
                    self._note_letters(letters, copied, number, records, {record.offset for record in kept})
                # The spans include the unexamined records, so that the copy counts them.
                taken = {record.offset for record in kept} | {offset for offset, _ in passed_doubts} | {*passed_repeats}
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
        patience = self._source.deadline.at_most(self._source.deadline.left_s / 2)
        letters.writers = original_writers(self._source.cluster, letters.equal_originals(), patience)
        self._superseded, self.late_corrections = letters.selected(), letters.late_corrections()
        self.overtaken_corrections = letters.overtaken_corrections()
        self._source.deadline.renew()

    @property
    def nearby_spans(self) -> list[list[int]]:
        """The spans with the offsets before and behind them, in which a redrive looks for related dead letters."""
        held = {number: self._stable[self.topic, number] for number, _, _ in self.spans}
        return [
            [number, max(held[number].first, first - _NEARBY_OFFSETS), min(held[number].end, end + _NEARBY_OFFSETS)]
            for number, first, end in self.spans
        ]

    def _nearby_letters(self, copied: CopiedRecords) -> SupersededLetters:
        """Return the dead letters before and behind the spans, which the copy does not send."""
        letters, pairs = SupersededLetters(), list(zip(self.spans, self.nearby_spans, strict=True))
        before = [(number, earliest, first) for (number, first, _), (_, earliest, _) in pairs]
        behind = [(number, end, last) for (number, _, end), (_, _, last) in pairs]
        for spans in (before, behind):
            for number, records in batch_records(committed_reader(self._source, self.topic, spans)):
                self._note_letters(letters, copied, number, records, ())
        return letters

    def _note_letters(
        self,
        letters: SupersededLetters,
        copied: CopiedRecords,
        partition: int,
        records: Sequence[Record],
        selected: Collection[int],
    ) -> None:
        sent, passed = copied.plans_by_offset(partition, records), self._committed.get((self.topic, partition), 0)
        for record in records:
            was_passed_elsewhere = record.offset < passed and not copied.has_read(partition, record.offset)
            was_sent = record.offset in sent or was_passed_elsewhere
            letters.add(partition, record, is_selected=record.offset in selected, was_sent=was_sent)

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

    def leave_out_superseded(self) -> list[list[int]]:
        """Stop counting the superseded dead letters, and return the partition and the offset of each."""
        letters = self.superseded_letters()
        self.origins.subtract(letter.origin for letter in letters)
        return [[letter.partition, letter.offset] for letter in letters]

    def repeats_without_superseded(self) -> Counter[str]:
        """Return `repeats` without the superseded dead letters."""
        plans = (self._repeated_letters.get((letter.partition, letter.offset)) for letter in self.superseded_letters())
        return self.repeats - Counter(filter(None, plans))

    def forget_superseded(self, places: Iterable[Sequence[int]]) -> None:
        """Forget the superseded dead letters that a plan already leaves out, by partition and offset."""
        known = {tuple(place) for place in places}
        self._superseded = [letter for letter in self._superseded if (letter.partition, letter.offset) not in known]

    def superseded_letters(self) -> list[DeadLetter]:
        return [letter for letter in self._superseded if letter.origin in self.origins]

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
