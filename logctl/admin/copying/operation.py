"""Plans a copy: its offsets, its targets, and whether it can use transactions."""

from __future__ import annotations

import json
import math
import secrets
from collections.abc import Iterator, Sequence
from contextlib import suppress
from hashlib import sha256
from typing import Any, Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, distinct, warning
from logctl.admin.changes.operation import Change, Operation, Plan, ReadyPlan, Step, merge_plans
from logctl.admin.changes.snapshot import BY_STEP, Snapshot, SnapshotRequest, Topic
from logctl.admin.contexts.session import Session
from logctl.admin.copying import checks
from logctl.admin.copying.arguments import (
    COPY_ACTION,
    UNREADABLE,
    CopyFilters,
    CopyHeaders,
    CopyTarget,
    RecordCopy,
    copies_in,
    copy_command,
    copy_resource,
    copy_sentence,
    ranges_text,
    route_text,
    spans_text,
    unreadable_warning,
    unremembered_letters,
)
from logctl.admin.copying.kinds import copy_records
from logctl.admin.copying.ledger import LeftOut, SentRecords, filters_digest, ledger_group, read_ledger
from logctl.admin.copying.passed_records import passed_warnings
from logctl.admin.copying.progress import read_progress
from logctl.admin.copying.rewriting import header_lines, parse_assignments
from logctl.admin.copying.selection import CopySelection
from logctl.admin.copying.source import plain_filters, record_selection, source_session
from logctl.admin.journal.cluster_plans import plans_in
from logctl.admin.journal.history import FAILED, JournalledPlan
from logctl.admin.journal.journal import Journal
from logctl.admin.listings.units import time_reading
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.records.key_placement import copy_placement
from logctl.admin.records.origins import RecordOrigin
from logctl.admin.records.search.selection import RecordSelection
from logctl.admin.restoring.interim import limit_of
from logctl.admin.topics.changes import CreateTopic
from logctl.admin.topics.seals import own_settings
from logctl.client.consuming.consumer import ConsumeOptions, partition_counts
from logctl.client.deadline import now_ms
from logctl.client.names import check_name, or_near
from logctl.client.positions import PositionKind, empty_range_warning, parse_position, parse_spans, ranges
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, Declined, NotFound, OperationFailed, StalePlan, UsageError

_ON_REQUEST: Final = "--allow-repeats turns transactions off"
_ORIGIN_HEADERS_BYTES: Final = 1024
_INHERITED: Final = (
    "cleanup.policy",
    "retention.ms",
    "retention.bytes",
    "delete.retention.ms",
    "min.compaction.lag.ms",
    "max.compaction.lag.ms",
    "max.message.bytes",
)


class CopyRecords(NamedTuple):
    """The arguments of `record copy`. Without a `target`, dead letters go to their origins. `skips_copied` and
    `skips_superseded` are None by default, which means true."""

    source: str
    target: str | None
    source_cluster: str | None
    partitions: tuple[str, ...]
    start: str | None
    stop: str | None
    offsets: str | None
    at_most: int | None
    filters: CopyFilters
    group: str | None
    origin_headers: bool
    partitioner: str | None
    keeps_timestamps: bool
    create: bool
    rate: float | None
    allow_repeats: bool
    skip: str | None
    given: dict[str, Any]
    skips_unreadable: bool = False
    keeps_bookkeeping: bool = False
    dropped_headers: tuple[str, ...] = ()
    set_headers: tuple[str, ...] = ()
    skips_copied: bool | None = None
    skips_superseded: bool | None = None

    def check(self) -> None:
        for name in filter(None, (self.source, self.target)):
            check_name(name)
        if self.target is None and (self.create or self.origin_headers):
            raise UsageError("--to-origin cannot be combined with --create or --origin-headers")
        if self.target and self.keeps_bookkeeping:
            raise UsageError("--keep-bookkeeping needs --to-origin", "a copy to a named target keeps all headers")
        if self.skips_superseded is not None and self.target:
            raise UsageError(f"--{'' if self.skips_superseded else 'no-'}skip-superseded needs --to-origin")
        if "" in self.dropped_headers:
            raise UsageError("--drop-header needs a name or a shell pattern")
        parse_assignments(self.set_headers)
        if self.rate is not None and not 0 < self.rate < math.inf:
            raise UsageError(f"--rate {self.rate:g}: the records per second must be a number above 0")
        if self.at_most is not None and self.at_most < 1:
            raise UsageError(f"-n {self.at_most}: the number of records must be 1 or more")
        filters = plain_filters(self.filters)
        has_filters = filters._replace(inverted=filters.inverted and not self.filters["search"]).keep()
        if not (has_filters or self.filters["search"]) and (self.skips_unreadable or "decoding" in self.filters):
            option = "--skip-unreadable" if self.skips_unreadable else "an option for decoding"
            hint = "decoding applies only to the filters: copies always have the source's bytes"
            raise UsageError(f"{option} needs a record filter", hint)
        self._range()

    def _range(self) -> ConsumeOptions:
        if self.offsets:
            if self.partitions or self.start or self.stop or self.group:
                raise UsageError("--offsets cannot be combined with --partition, --from, --to or --group")
            spans = parse_spans(self.offsets)
            return ConsumeOptions(partitions=tuple(spans), committed=True, spans=spans)
        if wrong := [word for word in self.partitions if not (word.isdecimal() and len(word) < 10)]:
            raise UsageError(f"--partition {wrong[0]}: not a partition number")
        start, stop = parse_position(self.start or "beginning"), parse_position(self.stop or "end")
        if start.kind is stop.kind is PositionKind.OFFSET and start.value > stop.value:
            raise UsageError(f"--from {self.start} is after --to {self.stop}")
        return ConsumeOptions(start, stop, tuple(sorted({*map(int, self.partitions)})) or None, committed=True)

    # -- a repeated command ------------------------------------------------------------------------------------------

    def _digest(self) -> str:
        """Return a digest of the arguments that decide which records go where, and with which headers. Without the
        options for headers, the digest is that of earlier releases, whose unfinished copies are thus found."""
        decisive = self._replace(
            create=False, rate=None, allow_repeats=False, keeps_timestamps=True, skip=None, given={}
        )
        values: tuple[object, ...] = decisive[: self._fields.index("skips_unreadable")]
        headers = self.keeps_bookkeeping, self.dropped_headers, self.set_headers
        values += {None: (), True: (True,), False: ("again",)}[self.skips_copied]
        values += {None: (), True: ("superseded",), False: ("each",)}[self.skips_superseded]
        return sha256(json.dumps((*values, *headers) if any(headers) else values).encode()).hexdigest()[:16]

    def _last_copy(self, session: Session) -> tuple[JournalledPlan, RecordCopy, bool] | None:
        """Return this machine's last copy with the same arguments, and whether that copy is over."""
        digest = self._digest()
        # Not the shared journal, which closes a plan that has failed at a refused record.
        for record in reversed(plans_in(Journal(), session.cluster.refresh(session.deadline).cluster_id)):
            for number, step in enumerate(record.document["steps"]):
                if step["action"] == COPY_ACTION and step["arguments"].get("request") == digest:
                    [copy] = copies_in(record.plan())
                    is_over = number in record.done or (record.state == FAILED and not read_progress(copy))
                    return record, copy, is_over or bool(record.undone_by)
        return None

    def _unfinished(self, session: Session) -> tuple[JournalledPlan, RecordCopy] | None:
        last = self._last_copy(session)
        return last[:2] if last and not last[2] else None

    def _check_skip(self, copy: RecordCopy | None) -> None:
        progress = read_progress(copy) if copy else None
        if self.skip and not (progress and progress.refused == self.skip):
            message = f"--skip-record {self.skip}: no unfinished copy with these arguments has stopped at that record"
            raise UsageError(message, "use the command in the hint of the copy's last error")

    def _adjusted(self, copy: RecordCopy) -> RecordCopy:
        self._check_skip(copy)
        reason = copy["repeats_because"] or (_ON_REQUEST if self.allow_repeats else "")
        adjusted: RecordCopy = {
            **copy,
            "rate": self.rate,
            "keeps_timestamps": self.keeps_timestamps,
            "repeats_because": reason,
            "skip": self.skip,
            "given": self.given,
        }
        if self.skips_unreadable or "skips_unreadable" in copy:
            adjusted["skips_unreadable"] = self.skips_unreadable
        return adjusted

    def interrupted(self, session: Session) -> JournalledPlan | None:
        """Return the unfinished copy's plan, with this command's options such as --rate."""
        if not (unfinished := self._unfinished(session)):
            return None
        record, copy = unfinished
        if self._adjusted(copy) != copy:
            plan, adjusted = record.plan(), _copy_plan(self._adjusted(copy), None, ())
            steps = (*plan.steps[:-1], adjusted.steps[0]._replace(about=plan.steps[-1].about))
            consequences = distinct((*plan.consequences, *adjusted.consequences))
            allowed = (plan.allowed - {UNREADABLE}) | adjusted.allowed
            plan = plan._replace(steps=steps, summary=adjusted.summary, consequences=consequences, allowed=allowed)
            record.document = plan.document()
        return record

    def resolve(self, session: Session) -> Operation:
        """Plan the copy. In a new run of a playbook, an unfinished copy continues in a new plan."""
        with source_session(session, self.source_cluster) as source:
            if (unfinished := self._unfinished(session)) and read_progress(unfinished[1]):
                record, copy = unfinished
                record.refuse_unsettled("resumed")
                with suppress(StalePlan):
                    checks.check_topics(session, source, copy)
                    lines = [f"continues the copy of plan {record.plan_id}"]
                    return ReadyPlan(_copy_plan(self._adjusted(copy), None, lines))
            self._check_skip(None)
            span = self._range()
            for option, position in (("--from", span.start), ("--to", span.stop)):
                if position is not None and position.kind is PositionKind.TIME:
                    session.front_end.note(f"{option}: {time_reading(position.value)}")
            return ReadyPlan(self._new_plan(session, source))

    # -- a new copy --------------------------------------------------------------------------------------------------

    def _new_plan(self, session: Session, source: Session) -> Plan:
        partition_counts(source.cluster, [self.source], source.deadline)
        if source.expected_cluster_id not in (None, source.cluster.cluster_id) and self.source_cluster:
            raise Declined(
                f"context {source.context} expects cluster {source.expected_cluster_id}, "
                f"but is connected to cluster {source.cluster.cluster_id}"
            )
        topic = checks.existing_topics(source, [self.source])[self.source]
        checks.require_right(source, "read", [self.source])
        if self.group:
            checks.check_group(source, self.group)
        is_same_cluster = source.cluster.cluster_id == session.cluster.cluster_id
        warnings = list(self._warnings(source, is_same_cluster))
        creation, new_settings = self._creation(session, source, topic) if self.target else (Plan(""), {})
        selection = CopySelection(source, self.source, self._range()._replace(timeout_s=source.timeout_s), self.group)
        if self.start and selection.has_group_offsets:
            warnings.append(self._ignored_start(source))
        planned_ms = now_ms()
        filters = record_selection(source, self.source, self.filters, planned_ms)
        searched = filters.description if filters else ""
        digest, ledger = filters_digest(self.filters, searched), self._ledger(session, source, topic, selection.spans)
        sent = LeftOut() if isinstance(ledger, str) or self.skips_copied is False else LeftOut.by_ledger(ledger, digest)
        self._scan(selection, filters, sent)
        warnings += self._filter_warnings(session, selection, filters)
        if selection.origins:
            selection.leave_out(
                checks.origin_obstacles(session, selection.origins, self.source if is_same_cluster else None)
            )
        if selection.unrouted and not (selection.origins or self.group):
            raise OperationFailed("; ".join(selection.unrouted_sentences()), selection.unrouted_hint(session))
        warnings += [*self._left_out_warnings(session, selection, sent), *selection.consequences]
        warnings += self._redrive_warnings(session, selection)
        names = [self.target] if self.target else sorted(selection.origins)
        has_unsent = any(first < end for _, first, end in sent.shortened(selection.spans))
        is_empty = (selection.count == 0 or not has_unsent) and not (self.group or selection.unexamined)
        if not selection.spans or is_empty:
            return self._empty_plan(filters, warnings, was_sent=bool(sent.shared(selection.spans)))
        warnings += self._repeat_warnings(ledger, digest, selection)
        warnings += passed_warnings(session, source, selection, self.group, self.given)
        copy = self._arguments(session, source, topic, selection.spans, names)
        copy["new_settings"] = new_settings
        if searched:
            copy.update({"planned_ms": planned_ms, "searched": searched, "skips_unreadable": self.skips_unreadable})
        if not isinstance(ledger, str):
            copy.update({"ledger": digest, "skips_copied": self.skips_copied is not False})
        if selection.superseded:
            copy["superseded"] = selection.superseded
        copy["repeats_because"] = _ON_REQUEST if self.allow_repeats else checks.transaction_obstacle(session, copy)
        return self._whole_plan(copy, selection, creation, warnings)

    def _empty_plan(self, filters: RecordSelection | None, warnings: list[Consequence], *, was_sent: bool) -> Plan:
        which = f"that is new to group {self.group}" if self.group else "that the range and the filters select"
        parts = [f"topic {self.source} has no {'further ' * was_sent}committed record {which}"]
        if filters:
            parts += f"searched for {filters.description}", "" if was_sent else filters.no_match_advice()
            if filters.binary_warning:
                warnings = [*warnings, warning("records-binary", filters.binary_warning)]
        notes = ("; ".join(filter(None, parts)),)
        return Plan(f"copy records of topic {self.source}", notes=notes, consequences=tuple(warnings))

    def _whole_plan(
        self, copy: RecordCopy, selection: CopySelection, creation: Plan, warnings: list[Consequence]
    ) -> Plan:
        """Return the plan of the copy, after the creation of its target if there is one."""
        lines = [f"to topic {name}: {counted(count, 'record')}" for name, count in sorted(selection.origins.items())]
        if self.group and not selection.has_group_offsets:
            lines.append(f"group {self.group} has no offsets in topic {self.source}, so this is the group's first run")
        plan = _copy_plan(copy, selection.count if self.target else selection.origins.total(), lines)
        about = tuple(change.resource for change in (*plan.changes, *creation.changes))
        plan = plan._replace(steps=(plan.steps[0]._replace(about=about),), consequences=(*warnings, *plan.consequences))
        return merge_plans(plan.title, (creation, plan)) if creation.steps else plan

    def _ignored_start(self, source: Session) -> Consequence:
        message = (
            f"group {self.group} continues at its committed offsets, and --from applies only to partitions without "
            "such an offset"
        )
        reset = Command(t"group reset {self.group} --topic {self.source} --to-earliest", on=source.target)
        return warning(
            "start-ignored",
            message,
            f"to copy all records again, first run {reset}, and add --no-skip-copied",
            group=self.group,
        )

    def _filter_warnings(
        self, session: Session, selection: CopySelection, filters: RecordSelection | None
    ) -> Iterator[Consequence]:
        if filters and filters.mask_note:
            yield warning("filters-masked", filters.mask_note)
        if selection.unexamined:
            message = f"the filters cannot examine topic {self.source}, {selection.unexamined}"
            yield unreadable_warning(session, self.given, self.source, message)

    def _ledger(
        self, session: Session, source: Session, topic: Topic, spans: list[list[int]]
    ) -> dict[int, SentRecords] | str:
        """Return what the cluster remembers of this route, or why it cannot remember the copy."""
        target = checks.existing_topics(session, [self.target]).get(self.target) if self.target else None
        group = ledger_group(self.source, topic.id_text, self.target, target.id_text if target else "")
        if obstacle := checks.ledger_obstacle(session, source, group):
            return obstacle
        if not spans or (self.target and not target):
            return {}
        return read_ledger(session, group, self.source, [number for number, _, _ in spans])

    def _left_out_warnings(self, session: Session, selection: CopySelection, sent: LeftOut) -> Iterator[Consequence]:
        if shared := sent.shared(selection.spans):
            message = f"earlier copies have sent the records at {ranges_text(shared)}, which this copy leaves out"
            advice = f"to send them again, run `{copy_command(session, self.given, skip_copied=False)}`"
            yield warning("copied-left-out", message, advice, offsets=sum(end - first for _, first, end in shared))
        if letters := selection.superseded:
            places = join_names([f"{number}:{offset}" for number, offset in letters], 5)
            message = (
                f"{counted(len(letters), 'record')} (at {places}) will not go back, because the same original has a "
                "later dead letter"
            )
            yield warning("superseded-left-out", message, "--no-skip-superseded sends each", records=len(letters))
        if unclear := selection.ambiguous:
            message = (
                f"the dead letters at {join_names(unclear, 5)} may be superseded: others name the same origin and "
                "offset, but have other contents"
            )
            advice = (
                "--skip-superseded leaves out those with a later one of the same key; if a correction lies in another "
                "partition, load it again with --as-new"
            )
            yield warning("dead-letters-ambiguous", message, advice, records=len(unclear))

    def _repeat_warnings(
        self, ledger: dict[int, SentRecords] | str, digest: str, selection: CopySelection
    ) -> Iterator[Consequence]:
        if self.skips_copied is False:
            return
        spans, moved = selection.spans, selection.relocated
        if moved and not (self.target or self.group or isinstance(ledger, str)):
            unknown = ([number, first, moved[number]] for number, first, _ in spans if number in moved)
            yield unremembered_letters(self.source, unknown, "come from a backup or a mirror")
        if isinstance(ledger, str):
            if not (self.target or self.group):
                message = f"the cluster cannot remember which dead letters have gone back: {ledger}"
                yield warning("repeats-unremembered", message, "name a --group, whose offsets remember that")
        elif doubtful := [span for span in spans if ledger.get(span[0], SentRecords()).may_repeat(digest, *span[1:])]:
            message = (
                f"copies with other filters have sent too many single records of {ranges_text(doubtful)} to remember "
                "each, so the target may get records twice"
            )
            yield warning("records-repeated", message, "copy a later range, or to a new topic")

    def _redrive_warnings(self, session: Session, selection: CopySelection) -> Iterator[Consequence]:
        def original_command(origin: RecordOrigin, offset: int) -> str:
            cluster = {name: self.given.get(name) for name in ("from_context", "from_bootstrap")}
            offsets = f"{origin.partition}:{offset}-{offset + 1}"
            return copy_command(session, cluster, source=origin.topic, target=origin.topic, offsets=offsets)

        def exists(name: str) -> bool:
            with suppress(AccessDenied):
                return bool(checks.existing_topics(session, [name]))
            return True

        yield from (warning("origin-unusable", sentence) for sentence in selection.unrouted_sentences())
        yield from selection.missing.warnings(selection.origins, original_command)
        yield from selection.missing.doubts(self.source, selection.origins, exists)

    def _scan(self, selection: CopySelection, filters: RecordSelection | None, sent: LeftOut) -> None:
        """Read the records if the plan depends on them."""
        is_redrive = self.target is None
        if is_redrive or self.at_most or (filters and (self.group or sent.shared(selection.spans))):
            skips_superseded = self.skips_superseded if is_redrive else False
            selection.scan(filters, self.at_most, sent, finds_origins=is_redrive, skips_superseded=skips_superseded)

    def _warnings(self, source: Session, is_same_cluster: bool) -> Iterator[Consequence]:
        """Yield the warnings about the request. Raises UsageError for a topic that would be copied onto itself."""
        yield from (warning("filter-suspect", sentence) for sentence in plain_filters(self.filters).warnings())
        span = self._range()
        if message := empty_range_warning(span.start, span.stop):
            yield warning("range-empty", message)
        if is_same_cluster and self.source == self.target:
            if self.group or not (
                self.offsets or self.start or self.stop or self.at_most or any(self.filters.values())
            ):
                hint = "to append some records again, select them by a range or a filter, without --group"
                raise UsageError(f"topic {self.source} is both the source and the target", hint)
            message = f"topic {self.source} is both the source and the target, and will have the selected records twice"
            yield warning("copied-onto-source", message)

    def _creation(self, session: Session, source: Session, topic: Topic) -> tuple[Plan, dict[str, str]]:
        """Return the plan that creates the target, and the target's settings. Both are empty if the target exists."""
        assert self.target
        checks.require_right(session, "write", [self.target])
        if checks.existing_topics(session, [self.target]):
            return Plan(""), {}
        if not self.create:
            names = [entry.name for entry in session.cluster.refresh(session.deadline, None).topics]
            message = or_near(f"topic {self.target} does not exist", [self.target], {*names} - {self.source})
            raise NotFound(message, f"to create the topic, run `{copy_command(session, self.given, create=True)}`")
        configs, warnings = dict[str, str](), []
        if settings := checks.known_settings(source, [self.source]).get(self.source):
            overrides = {name: value for name, value in settings.values.items() if name in settings.overrides}
            own = own_settings(source.cluster, topic._replace(configs=overrides))
            configs = {name: own[name] for name in _INHERITED if name in own}
        else:
            message = f"topic {self.target} gets the default retention: the source's settings cannot be read"
            warnings.append(warning("retention-not-copied", message))
        if self.origin_headers:  # compaction or a short retention would remove records that are set aside
            limit = limit_of({**settings.values, **configs}, "max.message.bytes") if settings else 0
            configs = {"cleanup.policy": "delete"}
            if limit:
                configs["max.message.bytes"] = str(min(limit + _ORIGIN_HEADERS_BYTES, 2**31 - 1))
        factor = min(topic.replication_factor, len(session.cluster.brokers))
        create = CreateTopic(
            self.target, len(topic.partitions), None if self.source_cluster else factor or None, configs
        )
        plan = create.plan(Snapshot())
        steps = tuple(step._replace(undo=None) for step in plan.steps)
        return plan._replace(steps=steps).with_consequences(warnings), configs

    def _arguments(
        self, session: Session, source: Session, topic: Topic, spans: list[list[int]], names: Sequence[str]
    ) -> RecordCopy:
        existing = checks.existing_topics(session, names)
        places = [(name, partition.number) for name, target in existing.items() for partition in target.partitions]
        filled = {
            name
            for (name, _), held in ranges(session.cluster, places, False, session.deadline).items()
            if held.first < held.end
        }
        counts = {name: len(existing.get(name, topic).partitions) for name in names}
        placement = copy_placement(session, source, self.source if self.target else None, counts, self.partitioner)
        copy = RecordCopy(
            id=secrets.token_hex(6),
            request=self._digest(),
            given=self.given,
            skip=None,
            source=self.source,
            source_id=topic.id_text,
            source_cluster=self.source_cluster,
            source_cluster_id=source.cluster.cluster_id,
            spans=spans,
            filters=self.filters,
            targets={name: CopyTarget(partitions=counts[name], is_empty=name not in filled) for name in names},
            target_ids={name: target.id_text for name, target in existing.items()},
            new_settings={},
            to_origin=self.target is None,
            origin_headers=self.origin_headers,
            partitioner=placement.partitioner,
            keeps_partitions=placement.keeps_partitions,
            keeps_timestamps=self.keeps_timestamps,
            rate=self.rate,
            group=self.group,
            repeats_because="",
        )
        if self.target is None:
            copy.update(
                {"restores": not self.keeps_bookkeeping, "skips_superseded": self.skips_superseded is not False}
            )
        if self.dropped_headers or self.set_headers:
            copy["header_changes"] = CopyHeaders(drop=list(self.dropped_headers), set=list(self.set_headers))
        return copy


def _copy_plan(copy: RecordCopy, count: int | None, lines: Sequence[str]) -> Plan:
    """Return the plan of the copy's step. `count`: the records, if they were counted."""
    resource, reason = copy_resource(copy), copy["repeats_because"]
    repeating = f"after an interruption no record is lost, but some may repeat: {reason}"
    return Plan(
        f"copy records {route_text(copy)}",
        (Change(resource, None, {BY_STEP: True}),),
        (Step(copy_records.name, copy_sentence(copy, count), copy, about=(resource,)),),
        consequences=(warning("copies-may-repeat", repeating),) if reason else (),
        allowed=frozenset([UNREADABLE] if copy.get("skips_unreadable") else []),
        wants=SnapshotRequest(tuple(copy["targets"])),
        summary=(*lines, *_summary(copy)),
    )


def _summary(copy: RecordCopy) -> Iterator[str]:
    spans = spans_text(copy)
    yield f"offsets: {spans}; only committed records{' that match the filters' * any(copy['filters'].values())}"
    if "searched" in copy:
        yield f"filters: {copy['searched']}"
    if copy["skip"]:
        yield f"skipped: the refused record {copy['skip']}"
    by_key = f"by the {copy['partitioner']} hash of the key"
    if not copy["keeps_partitions"]:
        yield f"partitions: {by_key}; the records without a key of one partition stay together"
    elif copy["to_origin"]:
        yield f"partitions: as the headers say, or else {by_key}"
    else:
        yield "partitions: each record keeps its partition number"
    kept = "the original's if a header has it, or else " * copy.get("restores", False) + "those of the source"
    yield f"timestamps: {kept if copy['keeps_timestamps'] else 'the time of the copy'}"
    yield from header_lines(copy)
    if not copy["repeats_because"]:
        yield "delivery: each record once, also after an interruption"
    if copy.get("skips_copied"):
        yield "repetition: the cluster remembers the copied offsets, and a later copy leaves them out"
    if copy["group"]:
        yield f"progress: group {copy['group']} moves to the end of these offsets, also past records that are left out"
