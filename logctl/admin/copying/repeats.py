"""Warns of a copy whose records an earlier copy of this machine has already brought to the same topic."""

from __future__ import annotations

from collections.abc import Iterator

from logctl.admin.contexts.session import Session
from logctl.admin.copying.arguments import COPY_ACTION, RecordCopy, copy_command, with_offsets
from logctl.admin.copying.progress import read_progress
from logctl.admin.journal.cluster_plans import plans_in
from logctl.admin.journal.journal import Journal


def repeat_warnings(session: Session, copy: RecordCopy) -> Iterator[str]:
    """Yield a warning that names the last such copy, with the command that copies only the later records."""
    ends: dict[int, int] = {}
    plan_id = ""
    for record in plans_in(Journal(), session.cluster.cluster_id):
        for step in record.document["steps"]:
            if step["action"] == COPY_ACTION and (reached := _copied_ends(step["arguments"], copy)):
                plan_id = record.plan_id
                ends |= {number: max(end, ends.get(number, 0)) for number, end in reached.items()}
    if not plan_id:
        return
    message = f"plan {plan_id} has already copied records of this range, which the target would get twice"
    later = [[number, max(first, ends.get(number, 0)), end] for number, first, end in copy["spans"]]
    if any(first < end for _, first, end in later):
        command = copy_command(session, with_offsets(copy["given"], copy["source"], later))
        message += f"; to copy only the later records, run `{command}`"
    if copy["group"]:
        message += f"; with --from end, group {copy['group']} begins behind the present records"
    yield message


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
