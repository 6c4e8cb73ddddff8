"""Writing one record as a job: previewed, and confirmed as the context demands. The journal does not keep records."""

from __future__ import annotations

from collections.abc import Callable, Generator, Sequence
from typing import Final

from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import Event, Verified
from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.snapshot import Resource
from logctl.admin.contexts.session import Session
from logctl.admin.listings.units import size_text
from logctl.admin.records.browse import Record
from logctl.admin.records.decoding import PayloadDecoder
from logctl.admin.records.key_placement import partitioner_choice
from logctl.admin.records.origins import original_of
from logctl.admin.records.search.filters import NO_SCHEMAS
from logctl.admin.records.single_write import check_target, place_record, write_record
from logctl.admin.runner import ChangeRun, Confirmation, refuse
from logctl.tui.records.record_address import RecordAddress
from logctl.tui.records.record_rows import cell_text, headers_cell

_PREVIEW_LENGTH: Final = 200
_TOMBSTONE: Final = "the value is null: in a compacted topic this tombstone deletes the key"


class WriteRun(ChangeRun):
    """`subject` names the record in the preview. `written` is called in the job's thread after the acknowledgement.
    `notes`: further lines of the preview. `shown_as`: decodes the record for the preview. `source_topic`: where a
    copied record comes from. `decoder` shows the data that has a schema."""

    def __init__(
        self,
        session: Session,
        record: Record,
        target: RecordAddress,
        subject: str,
        written: Callable[[], None],
        notes: Sequence[str] = (),
        shown_as: Callable[[Record], Record] = lambda record: record,
        source_topic: str | None = None,
        *,
        decoder: PayloadDecoder = NO_SCHEMAS,
    ) -> None:
        session.cluster.refresh(session.deadline)
        sentence = f"write {subject} to topic {target.topic}"
        choice = partitioner_choice(session, None)
        self._partitions, doubt, self.partitioner = place_record(
            session.cluster, record, target.topic, target.partition, choice, session.deadline, source_topic
        )
        numbers = [str(number) for number in self._partitions if number is not None]
        sentence += f", partition{'s' * (len(numbers) > 1)} {', '.join(numbers)}" if numbers else ""
        warnings = (
            warning("tombstone-written", _TOMBSTONE if record.value is None else ""),
            warning("key-placement", doubt),
            warning("dead-letter-stays", _dead_letter_warning(record, target.topic)),
        )
        plan = Plan(
            f"write {subject}",
            steps=(Step("record.produce", sentence, {}),),
            consequences=tuple(entry for entry in warnings if entry.message),
            cluster_id=session.cluster.cluster_id,
            summary=(*_described(decoder.described(shown_as(record)), decoder), *(f"  {note}" for note in notes)),
        )
        super().__init__(session, plan)
        self._record = record
        self._target = target
        self._written = written

    def validate(self) -> None:
        check_target(self.session.cluster, self._target.topic, self._target.partition, self.session.deadline)

    def events(self, answer: Confirmation) -> Generator[Event]:
        """Write the record, with a new timestamp, and report its address."""
        refuse(self.guard_decision(answer._replace(can_ask=False)))
        session, target = self.session, self._target
        for chosen in self._partitions:
            partition, offset = write_record(session.cluster, self._record, target.topic, chosen, session.deadline)
            self._written()
            address = f"{target.topic}:{partition}@{offset}"
            yield Verified(Change(Resource("record", address), None, {}), {}, f"wrote record {address}")


def _dead_letter_warning(record: Record, topic: str) -> str:
    """Return the warning for a dead letter that is written to another topic than its origin; else ''."""
    original = original_of(record)
    if original is None or original[0].topic == topic:
        return ""
    return "the earlier dead letter stays; `record copy --to-origin` sends both, unless it has --skip-superseded"


def _described(record: Record, decoder: PayloadDecoder) -> tuple[str, ...]:
    size = "" if record.value is None else f" ({size_text(len(record.value))})"
    return (
        f"  key      {cell_text(record.key, _PREVIEW_LENGTH, decoder)}",
        *([f"  headers  {headers_cell(record, decoder)}"] if record.headers else []),
        f"  value    {cell_text(record.value, _PREVIEW_LENGTH, decoder)}{size}",
    )
