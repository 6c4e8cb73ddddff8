"""What a plan stores about a copy."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Any, Final, NotRequired, TypedDict, cast

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.registry import find
from logctl.admin.changes.snapshot import Resource
from logctl.admin.contexts.session import Session
from logctl.admin.groups.groups import COPY_GROUP_PREFIX
from logctl.admin.listings.wording import counted, join_names, with_noun
from logctl.common.errors import UsageError

COPY_ACTION: Final = "copy.records"
UNREADABLE: Final = "records-unreadable"
"""The kind that --skip-unreadable allows. A copy leaves such records out if the kind is allowed."""
NAME_PREFIX: Final = "logctl-copy-"
"""Begins the transactional id of a copy, and the name of its temporary group."""


class CopyDecoding(TypedDict):
    """How the filters see records. Each entry is by part, 'key' or 'value'."""

    forms: dict[str, str]
    parts: list[str]  # those that schemas decode
    files: dict[str, str]


class CopyFilters(TypedDict):
    key: str | list[str] | None
    key_regex: str | None
    grep: str | None
    headers: list[str]
    search: str | None
    tombstones: bool
    invert: bool
    decoding: NotRequired[CopyDecoding]


class CopyTarget(TypedDict):
    partitions: int
    is_empty: bool


class CopyHeaders(TypedDict):
    drop: list[str]  # shell patterns of names
    set: list[str]  # NAME=VALUE


class EarlierCopy(TypedDict):
    """In a plan of release 0.8.0, what an earlier copy has read of the offsets."""

    plan_id: str
    spans: list[list[int]]
    skipped: list[list[int]]  # partition and offset
    filters: CopyFilters
    planned_ms: int | None
    to_origin: bool
    target_ids: dict[str, str]


class _OptionalParts(TypedDict, total=False):
    """What a plan stores only where it applies. Plans of earlier releases lack these keys."""

    planned_ms: int  # the time to which '2h ago' in the search refers
    searched: str  # the filters in words
    skips_unreadable: bool  # records that the filters cannot examine are left out
    restores: bool  # dead letters lose their bookkeeping headers, and get the original's timestamp
    header_changes: CopyHeaders
    ledger: str  # the digest of the filters, if the cluster remembers what the copy sends
    skips_copied: bool  # the records that the ledger has are not sent again
    leaves_out: list[EarlierCopy]
    skips_superseded: bool  # of the dead letters of one original, only the last is sent
    superseded: list[list[int]]  # the partition and the offset of each dead letter that is left out for a newer one


class RecordCopy(_OptionalParts):
    id: str  # names the stored progress
    request: str  # the digest by which a repeated command finds this copy
    given: dict[str, Any]  # the command's arguments, for hints
    skip: str | None  # PARTITION:OFFSET of the refused record that this run leaves out
    source: str
    source_id: str
    source_cluster: str | None  # a context or addresses; None: the target's cluster
    source_cluster_id: str | None
    spans: list[list[int]]  # partition, first offset, end
    filters: CopyFilters
    targets: dict[str, CopyTarget]  # no other topic is written
    target_ids: dict[str, str]
    new_settings: dict[str, str]  # of a target that the plan creates
    to_origin: bool
    origin_headers: bool
    partitioner: str
    keeps_partitions: bool
    keeps_timestamps: bool
    rate: float | None
    group: str | None
    repeats_because: str  # why the copy has no transactions; empty with transactions


def copy_decoding(parts: Mapping[str, tuple[str | None, bool, str | None]]) -> CopyDecoding | None:
    """Return None if nothing is given. `parts`: for 'key' and 'value', the format, whether to decode by schema ids,
    and the schema file. Raises UsageError."""
    decoding = CopyDecoding(forms={}, parts=[], files={})
    for part, (form, by_id, file) in parts.items():
        if file == "":
            raise UsageError("the name of a schema file must not be empty")
        if form not in (None, "string") and (by_id or file):
            raise UsageError(f"--{part}-format {form} cannot be combined with a schema for {part}s")
        if form:
            decoding["forms"][part] = form
        if file:
            decoding["files"][part] = os.path.abspath(os.path.expanduser(file))  # a copy may resume in another folder
        if by_id or file:
            decoding["parts"].append(part)
    return decoding if any(decoding.values()) else None


def copies_in(plan: Plan) -> Iterator[RecordCopy]:
    return (cast("RecordCopy", step.arguments) for step in plan.steps if step.action == COPY_ACTION)


def copy_resource(copy: RecordCopy) -> Resource:
    return Resource("copy", copy["source"] if copy["to_origin"] else next(iter(copy["targets"])))


def transactional_id_of(copy: RecordCopy) -> str:
    """Return the transactional id. The copies of one ledger, or else of one group, share it, and fence each other."""
    if "ledger" in copy:
        return f"{NAME_PREFIX}{copy['source']}>{'' if copy['to_origin'] else next(iter(copy['targets']))}"
    return NAME_PREFIX + (f"{copy['group']}-{copy['source']}" if copy["group"] else copy["id"])


def progress_group(copy: RecordCopy) -> str:
    return copy["group"] or COPY_GROUP_PREFIX + copy["id"]


def targets_text(copy: RecordCopy) -> str:
    """Return the targets in words. A copy that only moves its group has no target."""
    return with_noun("topic", copy["targets"]) if copy["targets"] else "their origins"


def route_text(copy: RecordCopy) -> str:
    cluster = f" in cluster {copy['source_cluster']}" if copy["source_cluster"] else ""
    return f"of topic {copy['source']}{cluster} to {targets_text(copy)}"


def copy_sentence(copy: RecordCopy, count: int | None = None, noun: str = "record") -> str:
    """Return the sentence of the copy's step. `count`: the records, if they were counted."""
    offsets = sum(end - first for _, first, end in copy["spans"])
    amount = f"up to {counted(offsets, noun)}" if count is None else counted(count, noun)
    return f"copy {amount} {route_text(copy)}" + (f", {copy['rate']:,g} per second" if copy["rate"] else "")


def spans_text(copy: RecordCopy) -> str:
    return ranges_text(copy["spans"])


def ranges_text(spans: Iterable[Sequence[int]]) -> str:
    return join_names((f"{number}:{first}-{end}" for number, first, end in spans), 8) or "none"


def unreadable_advice(session: Session, given: dict[str, Any]) -> str:
    """Return the hint for a record that the filters cannot examine."""
    from logctl.admin.records.search.selection import FORMAT_ADVICE

    return f"{FORMAT_ADVICE}; to leave such records out, run `{copy_command(session, given, skip_unreadable=True)}`"


def unreadable_warning(session: Session, given: dict[str, Any], topic: str, finding: str, **fields: Any) -> Consequence:
    """Return the warning about records that the filters cannot examine."""
    advice = "" if given.get("skip_unreadable") else unreadable_advice(session, given)
    return warning(UNREADABLE, f"{finding}; the copy would leave such records out", advice, topic=topic, **fields)


def unremembered_letters(topic: str, spans: Iterable[Sequence[int]], reason: str) -> Consequence:
    """Return the harm of dead letters that may have gone back at a time that the ledger does not cover."""
    message = (
        f"the dead letters at {ranges_text(spans)} of topic {topic} {reason}, so this cluster has no list of which of "
        "them have gone back before"
    )
    advice = "if some have, begin behind them with --from and a --group, whose offsets move with mirrors and backups"
    return warning("repeats-unremembered", message, advice, topic=topic)


def copy_command(session: Session, given: dict[str, Any], **changed: Any) -> str:
    """Return the whole command for a hint, with the flags of the session's cluster."""
    return find("record", "copy").advised(given | changed, session.target).line


def offsets_text(spans: Iterable[Sequence[int]]) -> str:
    """Return the value of --offsets for the spans that are not empty."""
    return ",".join(f"{number}:{first}-{end}" for number, first, end in spans if first < end)


def with_offsets(given: dict[str, Any], source: str, spans: Iterable[Sequence[int]]) -> dict[str, Any]:
    """Return a command's arguments with these spans of the source in place of its range, its limit and its group."""
    others = dict.fromkeys(("partitions", "start", "stop", "max_messages", "group"))
    return given | others | {"source": source, "offsets": offsets_text(spans)}


def skipped_advice(session: Session, copy: RecordCopy, skipped: list[list[int]]) -> str:
    """Return the commands that copy only the skipped records."""
    commands = (
        copy_command(session, with_offsets(copy["given"], copy["source"], [(number, offset, offset + 1)]))
        for number, offset in skipped
    )
    return f"to copy only what was skipped, run {join_names(f'`{command}`' for command in commands)}"
