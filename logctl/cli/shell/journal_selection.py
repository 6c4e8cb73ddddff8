"""Which records of the journal a command lists, and which record 'last' means.

-b, -C and their variables select a cluster. The current context counts only at a terminal: a script that makes a change
with -C and then undoes 'last' without -C means that change. In listings, the variables too count only for a table on a
terminal. The shared journal is that of the cluster which any other command would use, also in a script.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING

import typer

from logctl.admin.contexts.contexts import load
from logctl.admin.contexts.session import FrontEnd, open_session
from logctl.admin.contexts.target import ClusterTarget, chosen_target
from logctl.admin.journal.history import History, read_history
from logctl.admin.journal.journal import Journal
from logctl.admin.journal.reading import (
    SHARED_TIMEOUT_S,
    UNSHARED_TIMEOUT_S,
    local_journal_after,
    may_be_shared,
    whole_journal,
)
from logctl.admin.journal.recorded_clusters import JournalRecord, context_names, records_of
from logctl.cli.shell import output
from logctl.cli.shell.session import connected
from logctl.common.errors import (
    AccessDenied,
    DeadlineExceeded,
    Declined,
    LogctlError,
    OperationFailed,
    Unreachable,
    UsageError,
)
from logctl.common.system import shell_words

if TYPE_CHECKING:
    from logctl.admin.journal.history import JournalledPlan
    from logctl.admin.runner import ChangeRun

_LOSSES = ("topic-deleted", "records-deleted")
_LOOKUP_TIMEOUT = f"{SHARED_TIMEOUT_S:g}s"


def selected_journal(target: ClusterTarget, local: History | None = None) -> Journal:
    """Return this machine's journal, merged with the whole shared journal of the target or the default cluster.
    `local`: this machine's plans, if they have been read.

    Only a cluster that may be shared can cause a password prompt, or a warning if it does not answer. Raises UsageError
    for wrong client properties.
    """
    if not (target.bootstrap or target.context):
        target = chosen_target(None, None, target.command_config, target.properties)
    has_properties = bool(target.command_config or target.properties)
    if not (has_properties or may_be_shared(_or_current(target), (local or read_history(Journal())).records)):
        with suppress(LogctlError), open_session(target, UNSHARED_TIMEOUT_S, FrontEnd(warn=output.warn)) as session:
            return whole_journal(session, UNSHARED_TIMEOUT_S)
        return Journal()
    try:
        with connected(target, _LOOKUP_TIMEOUT) as session:
            return whole_journal(session, SHARED_TIMEOUT_S)
    except LogctlError as error:
        if has_properties and isinstance(error, UsageError):
            raise
        return local_journal_after(error, output.warn)


def _or_current(target: ClusterTarget) -> ClusterTarget:
    if not (target.bootstrap or target.context):
        with suppress(UsageError):
            return target._replace(context=load().current)
    return target


def listed_target(place: typer.Context, bootstrap: str | None, context: str | None) -> ClusterTarget:
    """Return the cluster that a listing's options select, without the variables if a script reads the listing."""

    def counts(name: str) -> bool:
        source = place.get_parameter_source(name)
        return _is_for_people(place) or (source is not None and source.name == "COMMANDLINE")

    return ClusterTarget(
        bootstrap if counts("bootstrap") else None,
        context if counts("context") else None,
        place.params.get("command_config"),
        tuple(place.params.get("properties") or ()),
    )


def _is_for_people(place: typer.Context) -> bool:
    return sys.stdout.isatty() and output.Format(place.params["form"]) in (output.Format.TABLE, output.Format.WIDE)


def records_to_list[Record: JournalRecord](
    records: Sequence[Record], place: typer.Context, bootstrap: str | None, context: str | None, *, all_clusters: bool
) -> tuple[Record, ...]:
    """Return the records of the selected cluster, and print how many others there are."""
    target = listed_target(place, bootstrap, context)
    bootstrap, context = target.bootstrap, target.context
    if target == ClusterTarget() and _is_for_people(place):
        context = load().current
    if all_clusters or not (bootstrap or context):
        return tuple(records)
    selected = _selected(records, target._replace(context=context))
    if others := len(records) - len(selected):
        output.note(f"showing only {bootstrap or context}; --all-clusters adds {others:,} of other clusters")
    return selected


def records_to_search[Record: JournalRecord](
    records: Sequence[Record], wanted: str, target: ClusterTarget, *, is_confirmed: bool = True
) -> tuple[Record, ...]:
    """Return the records among which an id or 'last' is looked up. Raises UsageError if the selected cluster has none,
    or if 'last' is ambiguous for an operator at a terminal who has not confirmed the command."""
    if wanted == "last":
        records = [record for record in records if not record.is_foreign]
    if wanted != "last" or not records:
        return tuple(records)
    if name := target.bootstrap or target.context:
        if selected := _selected(records, target):
            return selected
        raise UsageError(f"the audit journal has no such entry for {name}", "see `logctl audit list --all-clusters`")
    newest, current = records[-1], load().current
    if current and _is_of_other_cluster(newest, records, current):
        other = newest.context or context_names(records).get(newest.cluster_id or "")
        message = f"the newest entry is for {other or newest.bootstrap}, but the current context is {current}"
        if sys.stdin.isatty() and not is_confirmed:
            option = f"-C {other}" if other else f"-b {newest.bootstrap}"
            raise UsageError(message, f"say which cluster's last you mean: add -C {current} or {option}")
        output.warn(message)
    return tuple(records)


def _is_of_other_cluster[Record: JournalRecord](record: Record, records: Sequence[Record], context: str) -> bool:
    if record.context == context:
        return False
    return record not in records_of(records, ClusterTarget(context=context), lambda: None)


def refuse_loss_elsewhere(
    undo: ChangeRun, last: JournalledPlan, records: Sequence[JournalledPlan], target: ClusterTarget
) -> None:
    """Raise Declined if the undo of 'last' deletes records of a cluster that neither the target nor the current context
    selects. A topic counts as losing records unless its estimate is 0 records."""
    from logctl.admin.effects.estimates import consequences_of

    topics = undo.plan.topics_losing_records
    if not topics or target.bootstrap or target.context:
        return
    current = load().current
    if not (current and _is_of_other_cluster(last, records, current)):
        return
    estimates = (one for one in consequences_of(undo.plan, undo.session) if one.kind in _LOSSES)
    counts = [(one.fields.get("topic"), one.fields.get("records")) for one in estimates]
    losing = [topic for topic in sorted(topics) if {count for name, count in counts if name == topic} != {0}]
    if losing:
        other = last.context or context_names(records).get(last.cluster_id or "") or last.bootstrap
        raise Declined(
            f"nothing was undone: the undo would delete records of {', '.join(losing)} on {other}, but the current "
            f"context is {current}",
            f"for the last change of {current}, run `logctl audit undo last -C {shell_words.quote(current)}`; for the "
            f"change of {other}, run `logctl audit undo {last.plan_id}`",
        )


def _selected[Record: JournalRecord](records: Sequence[Record], target: ClusterTarget) -> tuple[Record, ...]:
    """Return the records of the target's cluster, or with a warning all records if that cluster is unknown and does not
    answer. An undo or a resume checks the cluster's id in any case."""

    def read_id() -> str | None:
        with connected(target, _LOOKUP_TIMEOUT) as session:
            return session.cluster.refresh(session.deadline).cluster_id

    try:
        return tuple(records_of(records, target, read_id))
    except (AccessDenied, DeadlineExceeded, OperationFailed, Unreachable) as error:
        output.warn(f"the selected cluster is unknown, so the entries of all clusters count: {error.message}")
        return tuple(records)
