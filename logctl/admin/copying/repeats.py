"""Finds the records that earlier copies of this machine have already brought to the same topics.

An earlier copy has brought a record if the record lies in the offsets that the copy reached, matches its filters, and
goes to one of its targets that has not been created again since.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.contexts.session import Session
from logctl.admin.copying.arguments import COPY_ACTION, EarlierCopy, RecordCopy
from logctl.admin.copying.checks import existing_topics
from logctl.admin.copying.origins import RecordOrigin, origin_of
from logctl.admin.copying.progress import read_progress
from logctl.admin.copying.source import examined, record_selection
from logctl.admin.journal.cluster_plans import plans_in, readable_plans
from logctl.admin.journal.journal import Journal
from logctl.admin.listings.wording import with_noun
from logctl.common.errors import AccessDenied

if TYPE_CHECKING:
    from logctl.admin.changes.snapshot import Resource, Topic
    from logctl.admin.journal.history import JournalledPlan
    from logctl.wire.records import Record


def earlier_copies(
    session: Session, source_id: str, spans: Sequence[Sequence[int]], target: str | None
) -> list[EarlierCopy]:
    """Return the copies that have read some of these spans for the target, or with None for any origin."""
    return _overlapping(session, _journalled_copies(session, source_id), spans, target)


def intervening_copies(session: Session, copy: RecordCopy) -> list[EarlierCopy]:
    """Return the other copies that have read some of a begun copy's spans, and have run since that copy began."""
    journalled = _journalled_copies(session, copy["source_id"])
    began = min((record.at for record, other in journalled if other["id"] == copy["id"]), default=None)
    if began is None:
        return []
    others = [
        (record, other) for record, other in journalled if other["id"] != copy["id"] and record.changed_at > began
    ]
    return _overlapping(session, others, copy["spans"], named_target(copy))


def named_target(copy: RecordCopy) -> str | None:
    """Return the copy's target; None for dead letters that go back."""
    return None if copy["to_origin"] else next(iter(copy["targets"]))


def _journalled_copies(session: Session, source_id: str) -> list[tuple[JournalledPlan, RecordCopy]]:
    return [
        (record, step["arguments"])
        for record in plans_in(Journal(), session.cluster.cluster_id)
        for step in record.document["steps"]
        if step["action"] == COPY_ACTION and step["arguments"]["source_id"] == source_id
    ]


def _overlapping(
    session: Session,
    journalled: Iterable[tuple[JournalledPlan, RecordCopy]],
    spans: Sequence[Sequence[int]],
    target: str | None,
) -> list[EarlierCopy]:
    found = [copy for record, other in journalled if (copy := _earlier_copy(record.plan_id, other, spans, target))]
    present = _topic_ids(session, {name for copy in found for name in copy["target_ids"]})
    for copy in found:
        copy["target_ids"] = dict(copy["target_ids"].items() & present.items())
    return [copy for copy in found if copy["target_ids"]]


def _earlier_copy(
    plan_id: str, earlier: RecordCopy, spans: Sequence[Sequence[int]], target: str | None
) -> EarlierCopy | None:
    wanted = {number: (first, end) for number, first, end in spans}
    shared = [
        (number, max(first, wanted[number][0]), min(end, wanted[number][1]))
        for number, first, end in earlier["spans"]
        if number in wanted
    ]
    if not any(first < end for _, first, end in shared) or not (progress := read_progress(earlier)):
        return None
    reached = [[number, first, min(end, progress.positions.get(str(number), first))] for number, first, end in shared]
    copy = EarlierCopy(
        plan_id=plan_id,
        spans=[span for span in reached if span[1] < span[2]],
        skipped=progress.skipped,
        filters=earlier["filters"],
        planned_ms=earlier.get("planned_ms"),
        to_origin=earlier["to_origin"],
        target_ids={name: topic_id for name, topic_id in progress.target_ids.items() if target in (None, name)},
    )
    return copy if copy["spans"] else None


def colleagues_warnings(session: Session, resource: Resource) -> Iterator[Consequence]:
    """Warn of the copies of this resource that began on other machines, the newest first. The shared journal has
    neither their offsets nor their filters, which can quote personal data."""
    plans = [
        f"{record.plan_id} of {record.by}"
        for record in reversed(list(readable_plans(session.cluster)))
        if record.is_foreign
        and record.steps
        and any((change["kind"], change["name"]) == resource for change in record.document["changes"])
    ]
    if plans:
        yield (
            warning(
                "copied-elsewhere",
                f"--skip-copied cannot leave out what was copied on other machines, by {with_noun('plan', plans)}; ask "
                "which records were sent, and leave them out with a filter such as --search 'not key = KEY'",
            )
        )


def _topic_ids(session: Session, names: set[str]) -> dict[str, str]:
    """Return the ids of those topics that exist, and that the user may see."""
    topics: dict[str, Topic] = {}
    for name in sorted(names):
        with suppress(AccessDenied):
            topics.update(existing_topics(session, [name]))
    return {name: topic.id_text for name, topic in topics.items()}


class CopiedRecords:
    """Tests the records of a source topic against earlier copies. `target`: None for dead letters that go back."""

    def __init__(self, source: Session, topic: str, target: str | None, copies: Sequence[EarlierCopy]) -> None:
        self._topic, self._target = topic, target
        self._copies = [(copy, record_selection(source, topic, copy["filters"], copy["planned_ms"])) for copy in copies]

    def plans_by_offset(self, partition: int, records: Sequence[Record]) -> dict[int, str]:
        """Return the id of the last plan that has copied each of the records that were copied before."""
        found: dict[int, str] = {}
        for copy, selection in self._copies:
            spans = [range(first, end) for number, first, end in copy["spans"] if number == partition]
            read = [record for span in spans for record in records if record.offset in span]
            for record in map(read.__getitem__, examined(selection, self._topic, read)[0]):
                if [partition, record.offset] not in copy["skipped"] and self._has_same_target(copy, record):
                    found[record.offset] = copy["plan_id"]
        return found

    def has_read(self, partition: int, offset: int) -> bool:
        """Return whether an earlier copy has reached the offset, whether or not its filters selected the record."""
        spans = (span for copy, _ in self._copies for span in copy["spans"])
        return any(number == partition and first <= offset < end for number, first, end in spans)

    def _has_same_target(self, copy: EarlierCopy, record: Record) -> bool:
        if self._target and not copy["to_origin"]:
            return True
        origin = origin_of(record)
        name = origin.topic if isinstance(origin, RecordOrigin) else None
        return name in copy["target_ids"]
