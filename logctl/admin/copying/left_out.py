"""Finds the offsets that a planned copy leaves out: what was sent before, and the superseded dead letters."""

from __future__ import annotations

from collections.abc import Iterator, Mapping

from logctl.admin.contexts.session import Session
from logctl.admin.copying.arguments import RecordCopy
from logctl.admin.copying.ledger import LeftOut, SentRecords
from logctl.admin.copying.source import batch_records, committed_reader, examined, later_letters, record_selection
from logctl.admin.records.origins import origin_of


def left_out_of(source: Session, copy: RecordCopy, ledger: Mapping[int, SentRecords]) -> LeftOut:
    """Return what the copy leaves out. `ledger`: the present entries of its route."""
    sent = LeftOut.by_ledger(ledger, copy["ledger"]) if copy.get("skips_copied") else LeftOut()
    return sent.with_places([*copy.get("superseded", ()), *_of_earlier_release(source, copy)])


def superseded_since(source: Session, copy: RecordCopy, positions: Mapping[int, int]) -> list[tuple[int, int]]:
    """Return the dead letters that a continued redrive has yet to send, and whose originals have got a later dead
    letter since it was planned."""
    if not copy.get("skips_superseded"):
        return []
    ends = {number: end for number, _, end in copy["spans"]}
    found = later_letters(source, copy["source"], positions).certain
    known = {(number, offset) for number, offset in copy.get("superseded", ())}
    return [(number, offset) for number, offset in found - known if offset < ends[number]]


def _of_earlier_release(source: Session, copy: RecordCopy) -> Iterator[tuple[int, int]]:
    """Yield the records that a stored plan of release 0.8.0 leaves out. That plan describes the earlier copies."""
    topic = copy["source"]
    for earlier in copy.get("leaves_out", ()):
        selection = record_selection(source, topic, earlier["filters"], earlier["planned_ms"])
        for number, records in batch_records(committed_reader(source, topic, earlier["spans"])):
            for record in map(records.__getitem__, examined(selection, topic, records)[0]):
                is_redrive = copy["to_origin"] or earlier["to_origin"]
                has_arrived = not is_redrive or getattr(origin_of(record), "topic", None) in earlier["target_ids"]
                if has_arrived and [number, record.offset] not in earlier["skipped"]:
                    yield number, record.offset
