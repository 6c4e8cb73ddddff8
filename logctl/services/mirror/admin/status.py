"""`mirror list` and `mirror status`. An unknown figure is None, and so is every sum that it is part of."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Sequence
from itertools import groupby
from typing import Final, cast

from logctl.admin.contexts.session import Session
from logctl.admin.groups.committed import key
from logctl.admin.listings.listing import View
from logctl.admin.listings.units import duration_text, time_text
from logctl.admin.listings.wording import counted, join_names
from logctl.client.deadline import now_ms
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.durations import record_age_ms
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed, UsageError
from logctl.common.patterns import matches, report_listed
from logctl.services.mirror.admin.account import mirror_account
from logctl.services.mirror.admin.account_listing import ListedAccount
from logctl.services.mirror.admin.account_report import account_document, account_lines, loss_with_account
from logctl.services.mirror.admin.backlog import MirrorBacklog, count_backlog
from logctl.services.mirror.admin.finding import (
    FoundMirror,
    UndefinedMirror,
    kept_source,
    mirror_name,
    names_of_mirrors,
    reachable_source,
    read_mirror,
)
from logctl.services.mirror.admin.listing import MIRROR_STATUS, MIRRORS, ListedMirror, ListedMirrorTopic
from logctl.services.mirror.admin.partition_progress import (
    LogBounds,
    SourceLogs,
    known_partitions,
    read_lost_copies,
    read_source_logs,
    running_statuses,
    source_fault,
    stop_advice,
    with_purges,
)
from logctl.services.mirror.admin.setting_reports import copy_settings, own_setting_lines, waiting_lines
from logctl.services.mirror.admin.states import FailoverStage, failover_stage
from logctl.services.mirror.model.account import AccountClass, AccountKind, AccountReason, SourceAccount
from logctl.services.mirror.model.control import MirrorControl
from logctl.services.mirror.model.control_json import UnreadableControl
from logctl.services.mirror.model.copy_settings import CopySettings
from logctl.services.mirror.model.instance_status import MirrorProblem, PartitionStatus
from logctl.services.mirror.model.mirror_maker_records import unwritten_notes
from logctl.services.mirror.model.positions import read_positions
from logctl.services.mirror.model.progress import CopyPosition, PartitionStop, StopCause
from logctl.services.mirror.model.state_reader import UnreadableMirrorState
from logctl.services.mirror.model.state_topics import MirrorStateLost

_STATES: Final = ("stopped", "failed-over", "unassigned", "waiting", "behind", "unknown", "current")
"""A topic has the first of these states that one of its partitions has."""
_MAX_NOTED_STOPS: Final = 10
_WITHOUT_STATE: Final = (UndefinedMirror, MirrorStateLost, UnreadableControl, UnreadableMirrorState)
"""The lasting faults of one mirror. They are no errors of a listing, which would stop the playbooks of all mirrors."""


class _MirrorFigures:
    """The rows of one mirror's partitions: from the last reports, and after `compare` from the source itself."""

    def __init__(self, session: Session, mirror: FoundMirror, patterns: Sequence[str] = ()) -> None:
        self.mirror = mirror
        self.failures: dict[str, LogctlError] = {}
        self.running = running_statuses(mirror.control)
        self._session = session
        self._patterns = patterns or ("*",)
        self._positions = read_positions(session.cluster, mirror.name, session.deadline)
        self._logs = SourceLogs({}, {}, frozenset(), {}, False)
        self._is_compared = False
        self._backlogs: dict[TopicPartition, MirrorBacklog] = {}
        self._settings = copy_settings(mirror.control)
        self.lost: dict[TopicPartition, PartitionStop] = {}
        self.state = "running" if self.running else "unassigned"
        if mirror.control.phase.is_failed_over:
            self.state = "failed-over"
        elif any(status.away for status in self.running):
            self.state = "waiting"

    @property
    def deleted_topics(self) -> frozenset[str]:
        return self._logs.deleted

    def check_copies(self) -> None:
        """Call it before `compare`. All records of a deleted copy count as not copied."""
        if self.state != "failed-over":
            self.lost = read_lost_copies(self._session.cluster, self.mirror, self._positions, self._session.deadline)

    def _position(self, partition: TopicPartition) -> CopyPosition | None:
        is_deleted = partition in self.lost and self.lost[partition].cause is StopCause.TARGET_RECREATED
        return None if is_deleted else self._positions.get(partition)

    def compare(self, source: Cluster) -> None:
        session, known = self._session, known_partitions(self.mirror, self._positions)
        logs = read_source_logs(source, session.cluster, self.mirror.definition, known, session.deadline)
        if logs.is_reversed and self.state == "failed-over":
            session.front_end.note(
                f"the offsets and lag of mirror {self.mirror.name} are frozen at its failover: a later mirror has "
                "reversed the direction of copying"
            )
            return
        self._positions = {**logs.first_positions, **self._positions}
        self._logs = with_purges(source, logs, self._positions, session.deadline)
        self.failures = {topic: error for topic, error in logs.failures.items() if matches(topic, self._patterns)}
        spans = {
            partition: (start, bounds.stable)
            for partition, bounds in logs.bounds.items()
            if (start := bounds.copy_start(self._position(partition))) < bounds.stable
            if matches(partition[0], self._patterns)
        }
        self._backlogs, self._is_compared = count_backlog(source, spans, session.deadline), True

    def account(self, source: str | None) -> SourceAccount:
        """The stored account, unless `compare` has read the source. `source`: the value of --from."""
        session, holds = self._session, dict.fromkeys((topic for topic, _ in self._logs.bounds), False)
        holds.update((topic, True) for (topic, _), bounds in self._logs.bounds.items() if bounds.first < bounds.end)
        known = {topic: None if topic in self._logs.failures else has for topic, has in holds.items()}
        if self._is_compared:
            session.deadline.renew()
            return mirror_account(session, self.mirror, kept_source(session, self.mirror.definition, source), known)
        return mirror_account(session, self.mirror, None)

    def partitions(self) -> set[TopicPartition]:
        return {*known_partitions(self.mirror, self._positions), *self._logs.bounds}

    def rows(self) -> list[ListedMirrorTopic]:
        partitions = sorted(self.partitions())
        time_ms = now_ms()
        return [self._row(partition, time_ms) for partition in partitions if matches(partition[0], self._patterns)]

    def _row(self, partition: TopicPartition, time_ms: int) -> ListedMirrorTopic:
        position, bounds = self._position(partition), self._logs.bounds.get(partition)
        reported = self.mirror.control.partitions.get(partition, PartitionStatus())
        stop = reported.stop or (None if partition[0] in self.deleted_topics else self.lost.get(partition))
        if stop is None and bounds is not None and not self.running:
            stop = source_fault(partition, position, bounds)
        if self.state == "failed-over":
            stop = None
        settings = self._settings.get(partition[0], CopySettings())
        row: ListedMirrorTopic = {
            "name": key(partition),
            "mirror": self.mirror.name,
            "topic": partition[0],
            "target_topic": self.mirror.definition.target_topic(partition[0]),
            "partition": partition[1],
            "partitions": 1,
            "stopped": int(stop is not None),
            "state": "stopped" if stop else self.state,
            "source_offset": None if position is None else position.source_offset,
            "source_end": None,
            "target_offset": None if position is None else position.target_offset,
            "lag": None,
            "behind": None,
            "is_exact": False,
            "behind_ms": None,
            "age_ms": None,
            "skipped": 0 if position is None else position.skipped,
            "cause": None if stop is None else stop.cause.value,
            "problem": None if stop is None else stop.problem,
            "advice": None if stop is None else stop_advice(self.mirror.control, partition, stop),
            "own_settings": {name: difference.copy for name, difference in settings.own.items()},
            "waiting_settings": {name: difference.source for name, difference in settings.waiting.items()},
        }
        if bounds is None:
            _add_reported(row, position, reported, time_ms)
        else:
            _add_counted(row, position, bounds, self._backlogs.get(partition, MirrorBacklog(0, True)), time_ms)
        if partition in self.lost and (bounds is None or position is not None):
            row["lag"], row["behind"], row["behind_ms"], row["is_exact"] = None, None, None, False
        if row["behind"] and row["behind_ms"] is None and reported.oldest_uncopied_ms is not None:
            row["behind_ms"] = record_age_ms(reported.oldest_uncopied_ms, time_ms)
        if row["state"] == "running":
            row["state"] = "unknown" if row["behind"] is None else "behind" if row["behind"] else "current"
        return row


def _add_reported(
    row: ListedMirrorTopic, position: CopyPosition | None, reported: PartitionStatus, time_ms: int
) -> None:
    """The position may be newer than the report. Without a position the source's first offset is unknown."""
    if reported.source_end is None or reported.seen_ms is None:
        return
    row["source_end"], row["age_ms"] = reported.source_end, max(1, time_ms - reported.seen_ms)
    if row["cause"] not in ("source_recreated", "source_truncated"):
        row["lag"] = row["behind"] = max(0, reported.source_end - (0 if position is None else position.source_offset))
        row["behind_ms"] = None if row["behind"] else 0


def _add_counted(
    row: ListedMirrorTopic, position: CopyPosition | None, bounds: LogBounds, backlog: MirrorBacklog, time_ms: int
) -> None:
    """The offsets from an open transaction on count as records, although that transaction may be aborted. So do the
    offsets that the source has deleted before they were copied, unless they were purged."""
    start = bounds.copy_start(position)
    unstable = bounds.end - max(start, bounds.stable)
    expired = 0 if bounds.is_purged and not row["stopped"] else bounds.deleted_uncopied(position)
    row["source_end"], row["age_ms"], row["lag"] = bounds.end, 0, bounds.end - start + expired
    row["behind"], row["is_exact"] = backlog.records + unstable + expired, backlog.is_exact and not unstable + expired
    if backlog.oldest_ms is not None:
        row["behind_ms"] = record_age_ms(backlog.oldest_ms, time_ms)
    elif not row["behind"]:
        row["behind_ms"] = 0


def _combined(combine: Callable[[list[int]], int], figures: Iterable[int | None]) -> int | None:
    every = list(figures)
    known = [figure for figure in every if figure is not None]
    return combine(known) if known and len(known) == len(every) else None


def _summed(rows: Sequence[ListedMirrorTopic]) -> ListedMirrorTopic:
    """One row for several partitions, with the first stop among them."""
    return {
        **next((row for row in rows if row["stopped"]), rows[0]),
        "name": rows[0]["topic"],
        "partition": None,
        "partitions": len(rows),
        "stopped": sum(row["stopped"] for row in rows),
        "state": min((row["state"] for row in rows), key=_STATES.index),
        "source_offset": None,
        "source_end": None,
        "target_offset": None,
        "lag": _combined(sum, (row["lag"] for row in rows)),
        "behind": _combined(sum, (row["behind"] for row in rows)),
        "is_exact": all(row["is_exact"] for row in rows),
        "behind_ms": _combined(max, (row["behind_ms"] for row in rows)),
        "age_ms": _combined(max, (row["age_ms"] for row in rows)),
        "skipped": sum(row["skipped"] for row in rows),
    }


def _with_source(rows: Sequence[ListedMirrorTopic]) -> list[ListedMirrorTopic]:
    return [row for row in rows if row["cause"] != StopCause.SOURCE_DELETED.value]


def _by_topic(rows: Sequence[ListedMirrorTopic]) -> list[ListedMirrorTopic]:
    return [_summed(list(same)) for _, same in groupby(rows, lambda row: row["topic"])]


def _reported_problems(control: MirrorControl) -> list[MirrorProblem]:
    """Of the running instances, or else of the last instance that reported. A failed-over mirror has none."""
    statuses = running_statuses(control) or sorted(control.instances.values(), key=lambda one: one.updated_ms)[-1:]
    return [] if control.phase.is_failed_over else [one for status in statuses for one in status.problems]


def mirror_problems(control: MirrorControl, *, with_groups: bool = True) -> list[str]:
    """The mirror's problems as sentences. A caller that has just read the groups leaves out the reports on them."""
    stage, running = failover_stage(control), running_statuses(control)
    if stage is not FailoverStage.ACTIVE:
        incomplete = f"the failover is incomplete: repeat {Command(t'mirror failover {control.name}')}"
        return [] if stage is FailoverStage.COMPLETE else [incomplete]
    problems = [f"the {status.away} cluster does not answer" for status in running if status.away]
    reports = [report for report in _reported_problems(control) if with_groups or report.area != "groups"]
    problems += ["; ".join(filter(None, (one.problem, one.advice))) for one in reports]
    return list(dict.fromkeys(problems))


# -- mirror list -------------------------------------------------------------------------------------------------------


def list_mirrors(session: Session) -> View:
    items, errors = [], {}
    for name in names_of_mirrors(session.cluster, session.deadline):
        try:
            items.append(
                _listed(session, _MirrorFigures(session, read_mirror(session.cluster, name, session.deadline)))
            )
        except (AccessDenied, *_WITHOUT_STATE) as error:
            items.append(_listed_without_state(name, error))
        except OperationFailed as error:
            errors[name] = error
    return MIRRORS.view(items, errors)._replace(empty="no mirror copies to this cluster")


def _listed_without_state(name: str, error: LogctlError) -> ListedMirror:
    state = "undefined" if isinstance(error, UndefinedMirror) else "unreadable"
    known = {"name": name, "state": state, "problems": [error.with_hint()], "undecided": []}
    return cast(ListedMirror, dict.fromkeys(ListedMirror.__annotations__) | known)


def _access_left_behind(account: SourceAccount) -> int:
    """Return the number of ACLs, users and quotas that stay on the source, also after a failover."""
    harmless = [item for item in account.items if item.reason in (AccountReason.AT_FAILOVER, AccountReason.INTERNAL)]
    counts = account.counts() - Counter((item.kind, item.account_class) for item in harmless)
    return sum(
        counts[kind, AccountClass.LEFT_BEHIND] for kind in (AccountKind.ACL, AccountKind.USER, AccountKind.QUOTA)
    )


def _listed(session: Session, figures: _MirrorFigures) -> ListedMirror:
    (name, definition, control), rows, running = figures.mirror, figures.rows(), figures.running
    current = _with_source(rows) if figures.state == "running" else []
    account = mirror_account(session, figures.mirror, None)
    is_known = account.stored_ms is not None
    return {
        "name": name,
        "source": definition.source,
        "source_cluster_id": definition.source_cluster_id,
        "state": figures.state,
        "instances": len(running),
        "topics": len({row["topic"] for row in rows}),
        "partitions": len(rows),
        "stopped": sum(row["stopped"] for row in rows),
        "lag": _combined(sum, (row["lag"] for row in current)),
        "behind_ms": _combined(max, (row["behind_ms"] for row in current)),
        "records_per_s": sum(status.records_per_s for status in running) if running else None,
        "bytes_per_s": sum(status.bytes_per_s for status in running) if running else None,
        "reported_ms": max((status.updated_ms for status in control.instances.values()), default=None),
        "failed_over_ms": control.phase.failed_over_ms,
        "reverses": definition.reverses,
        "problems": [*mirror_problems(control), *waiting_lines(control)],
        "left_behind": len(account.undecided()) + account.omitted_missing if is_known else None,
        "access_left_behind": _access_left_behind(account) if is_known else None,
        "undecided": [item.label for item in account.to_leave()],
        "account": "\n".join(
            [*account.pattern_warnings, *account_lines(account, str(Command(t"mirror account {name}")))]
        ),
    }


# -- mirror status -----------------------------------------------------------------------------------------------------


def mirror_status(
    session: Session,
    name: str | None,
    source: str | None = None,
    patterns: Sequence[str] = (),
    *,
    by_partition: bool = False,
    is_source_lost: bool = False,
) -> View:
    if source is not None and is_source_lost:
        raise UsageError("--from cannot be combined with --source-lost", "leave out --from or --source-lost")
    is_one = name is not None or source is not None
    names = [mirror_name(session, name)] if is_one else names_of_mirrors(session.cluster, session.deadline)
    items: list[ListedMirrorTopic] = []
    errors: dict[str, LogctlError] = {}
    accounts: list[ListedAccount] = []
    topics: set[str] = set()
    has_failed = False
    for each in names:
        try:
            figures = _MirrorFigures(session, read_mirror(session.cluster, each, session.deadline), patterns)
            figures.check_copies()
            if not is_source_lost and (cluster := reachable_source(session, figures.mirror, source)):
                figures.compare(cluster)
            account = figures.account(source)
        except LogctlError as error:
            is_undefined = isinstance(error, UndefinedMirror)
            if is_one or (len(names) == 1 and not is_undefined):
                raise
            if isinstance(error, _WITHOUT_STATE):
                session.front_end.warn(f"{error.message}; {error.hint}")
                has_failed |= not is_undefined
            else:
                errors[each] = error
            continue
        others = {item.key for item in account.items if item.reason is AccountReason.OTHER_MIRROR}
        rows = [row for row in figures.rows() if (AccountKind.TOPIC, row["topic"]) not in others]
        topics.update(topic for topic, _ in figures.partitions())
        has_failed |= bool(_reported_problems(figures.mirror.control))
        errors.update((f"{each}/{topic}", error) for topic, error in figures.failures.items())
        items += rows if by_partition else _by_topic(rows)
        accounts.append(account_document(account, each))
        for line in _notes(figures, rows, account, patterns):
            session.front_end.note(line)
    if not errors:
        report_listed(patterns, topics, "mirrored topic", session.front_end.warn if items else lambda sentence: None)
    if patterns and not items and not errors:
        hint = "use the names that the topics have on the source cluster"
        raise OperationFailed(f"no mirrored topic matches {join_names(patterns)}", hint)
    view = MIRROR_STATUS.view(items, errors, accounts=accounts)
    no_mirror = "this cluster is not the target of any mirror; select another cluster with --to"
    empty = "no topic is mirrored" if names else no_mirror
    has_failed |= any(item["stopped"] for item in items)
    return view._replace(outcome="failed" if has_failed else "ok", empty=empty)


def _notes(
    figures: _MirrorFigures, rows: Sequence[ListedMirrorTopic], account: SourceAccount, patterns: Sequence[str]
) -> list[str]:
    """The state of the mirror, its loss at a failover, its problems, the first stop of each topic, and the account."""
    name, failed_over_ms = figures.mirror.name, figures.mirror.control.phase.failed_over_ms
    state = f"runs with {counted(len(figures.running), 'instance')}" if figures.running else "has no running instance"
    if failed_over_ms is not None:
        state = f"failed over at {time_text(failed_over_ms)}"
    present = [row for row in _with_source(rows) if row["topic"] not in figures.deleted_topics]
    scope = f"for --topic {join_names(patterns)} only, " if patterns else ""
    items = (
        item for item in account.items if item.kind is not AccountKind.TOPIC or matches(item.name, patterns or ("*",))
    )
    claimed = account._replace(items=tuple(items))
    loss = f"; {scope}{_loss(_summed(present), failed_over_ms is not None, claimed)}" if present else ""
    if loss and any(row["cause"] == StopCause.RECORDS_LEFT_OUT.value for row in rows):
        loss += "; the target also lacks older records, from before the offsets at which this mirror started"
    notes = [f"mirror {name} {state}{loss}"]
    notes += [f"mirror {name}: {problem}" for problem in mirror_problems(figures.mirror.control)]
    notes += [f"mirror {name}: {note}" for note in unwritten_notes(figures.mirror.control)]
    notes += [f"mirror {name}: {line}" for line in waiting_lines(figures.mirror.control)]
    notes += own_setting_lines(figures.mirror.control, {row["topic"] for row in rows})
    stopped = [row for row in _by_topic(rows) if row["stopped"]]
    for row in stopped[:_MAX_NOTED_STOPS]:
        partitions = counted(row["stopped"], "partition")
        notes.append(f"mirroring has stopped for {partitions} of topic {row['topic']}: {row['problem']}")
        notes.append(f"  hint: {row['advice']}")
    if len(stopped) > _MAX_NOTED_STOPS:
        topics = counted(len(stopped), "topic")
        notes.append(f"mirror {name} has stopped copying partitions of {topics}: -o wide shows each problem")
    return [*notes, *account_lines(account, str(Command(t"mirror account {name}")))]


def reported_losses(session: Session, mirror: FoundMirror, account: SourceAccount) -> list[str]:
    """What the last reports show of the records that are not copied, and the copies that the target has lost."""
    figures = _MirrorFigures(session, mirror)
    figures.check_copies()
    rows = figures.rows()
    total = _loss(_summed(rows), False, account) if rows else f"mirror {mirror.name} has not copied any topic"
    return [total, *sorted({stop.problem for stop in figures.lost.values()})]


def _loss(total: ListedMirrorTopic, is_failed_over: bool, account: SourceAccount) -> str:
    if total["behind"] is None:
        return "the number of records that the mirror has not copied is unknown"
    records = f"{'at most ' if total['behind'] and not total['is_exact'] else ''}{counted(total['behind'], 'record')}"
    records = loss_with_account(records, account)
    if not total["is_exact"] and total["age_ms"]:
        age = duration_text(total["age_ms"])
        return f"not copied at the mirror's last status report, {age} ago: {records}; newer records are not counted"
    if is_failed_over:
        return f"not copied, and only on the source cluster: {records}"
    return f"a failover without the source cluster would lose {records} now"
