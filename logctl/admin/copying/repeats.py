"""Warns of a copy whose records an earlier copy of this machine has already brought to the same topic."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.copying.arguments import COPY_ACTION, RecordCopy, copy_command, with_offsets
from logctl.admin.copying.progress import read_progress
from logctl.admin.journal.cluster_plans import plans_in
from logctl.admin.journal.journal import Journal
from logctl.admin.listings.wording import join_names

_RANGE_ARGUMENTS: Final = ("source", "partitions", "offsets", "start", "stop", "max_messages", "group")


class _EarlierCopy(NamedTuple):
    """`ends`: by partition, the offset that the copy has reached."""

    plan_id: str
    copy: RecordCopy
    ends: dict[int, int]


def repeat_warnings(session: Session, copy: RecordCopy) -> Iterator[str]:
    """Yield a warning that names the last such copy, with the commands that copy only the remaining records."""
    earlier = [
        _EarlierCopy(record.plan_id, step["arguments"], ends)
        for record in plans_in(Journal(), session.cluster.cluster_id)
        for step in record.document["steps"]
        if step["action"] == COPY_ACTION and (ends := _copied_ends(step["arguments"], copy))
    ]
    if not earlier:
        return
    message = f"plan {earlier[-1].plan_id} has already copied records of this range, which the target would get twice"
    partial = [entry for entry in earlier if not _is_completed(entry, earlier, copy)]
    if partial:
        yield f"{message}; {_rest_advice(session, partial, copy)}"
        return
    before = [[number, first, min(end, _begun(earlier, number))] for number, first, end in copy["spans"]]
    later = [[number, max(first, _reached(earlier, number)), end] for number, first, end in copy["spans"]]
    for which, spans in (("earlier", before), ("later", later)):
        if any(first < end for _, first, end in spans):
            command = copy_command(session, with_offsets(copy["given"], copy["source"], spans))
            message += f"; to copy only the {which} records, run `{command}`"
    if copy["group"]:
        message += f"; with --from end, group {copy['group']} begins behind the present records"
    yield message


def _begun(copies: list[_EarlierCopy], partition: int) -> int:
    """Return the first offset that any of the copies has read; 0 if none has read the partition."""
    spans = (span for entry in copies if partition in entry.ends for span in entry.copy["spans"])
    return min((first for number, first, _ in spans if number == partition), default=0)


def _reached(copies: list[_EarlierCopy], partition: int) -> int:
    return max((entry.ends.get(partition, 0) for entry in copies), default=0)


def _is_completed(entry: _EarlierCopy, earlier: list[_EarlierCopy], copy: RecordCopy) -> bool:
    """Whether earlier copies have also brought the records that `copy` selects and the entry's filters left out."""

    def selects_all(other: _EarlierCopy) -> bool:
        return not any(other.copy["filters"].values()) or other.copy["filters"] == copy["filters"]

    opposite = {**entry.copy["filters"], "invert": not entry.copy["filters"]["invert"]}
    completing = [other for other in earlier if selects_all(other) or other.copy["filters"] == opposite]
    return all(end <= _reached(completing, number) for number, end in entry.ends.items())


def _rest_advice(session: Session, partial: list[_EarlierCopy], copy: RecordCopy) -> str:
    """Return the advice for a range of which earlier copies took only the records that their filters selected."""
    filters = dict.fromkeys(entry.copy.get("searched", "its filters") for entry in partial)
    finding = f"only the records with {join_names(filters)} were copied"
    if len(filters) > 1:
        return f"{finding}; to copy the others, leave those records out with filters and --invert"
    given = partial[-1].copy["given"]
    spans = [
        [number, max(first, _begun(partial, number)), min(end, _reached(partial, number))]
        for number, first, end in copy["spans"]
    ]
    rest = with_offsets(given, copy["source"], spans)
    if copy["group"] and spans == copy["spans"]:  # the group then stands behind all these records
        rest = given | {name: copy["given"].get(name) for name in _RANGE_ARGUMENTS}
    command = copy_command(session, rest, invert=not given.get("invert"))
    return f"{finding}; to copy the others of those offsets, run `{command}`"


def _copied_ends(earlier: RecordCopy, copy: RecordCopy) -> dict[int, int]:
    """Return, for each partition in which the copies share records, the offset that the earlier copy has reached."""
    if earlier["source_id"] != copy["source_id"] or not _may_select_alike(earlier, copy):
        return {}
    spans = {number: (first, end) for number, first, end in copy["spans"]}
    shared = {
        number: (max(first, spans[number][0]), min(end, spans[number][1]))
        for number, first, end in earlier["spans"]
        if number in spans and first < spans[number][1] and spans[number][0] < end
    }
    if not shared or not (progress := read_progress(earlier)):
        return {}
    if copy["target_ids"].items().isdisjoint(progress.target_ids.items()):
        return {}
    reached = {}
    for number, (first, end) in shared.items():
        position = progress.positions.get(str(number), first)
        is_skipped_record = end == first + 1 and [number, first] in progress.skipped
        if first < position and not is_skipped_record:
            reached[number] = position
    return reached


def _may_select_alike(earlier: RecordCopy, copy: RecordCopy) -> bool:
    """Return False for copies with different filters, which are taken to select different records."""
    is_unfiltered = not (any(earlier["filters"].values()) and any(copy["filters"].values()))
    return is_unfiltered or earlier["filters"] == copy["filters"]
