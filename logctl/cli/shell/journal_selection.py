"""Which records of the journal a command lists, and which record 'last' means.

-b, -C and their variables select a cluster. The current context counts only at a terminal: a script that makes a change
with -C and then undoes 'last' without -C means that change. In listings, the variables too count only for a table on a
terminal.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence

import typer

from logctl.admin.changes.recorded_clusters import Record, context_names, records_of
from logctl.admin.contexts.contexts import load
from logctl.admin.contexts.target import ClusterTarget
from logctl.cli.shell import output
from logctl.cli.shell.session import connected
from logctl.common.errors import AccessDenied, DeadlineExceeded, OperationFailed, Unreachable, UsageError

_LOOKUP_TIMEOUT = "5s"


def listed_target(place: typer.Context, bootstrap: str | None, context: str | None) -> ClusterTarget:
    """Return the cluster that a listing's options select, without the variables if a script reads the listing."""

    def counts(name: str) -> bool:
        source = place.get_parameter_source(name)
        return _is_for_people(place) or (source is not None and source.name == "COMMANDLINE")

    return ClusterTarget(bootstrap if counts("bootstrap") else None, context if counts("context") else None)


def _is_for_people(place: typer.Context) -> bool:
    return sys.stdout.isatty() and output.Format(place.params["form"]) in (output.Format.TABLE, output.Format.WIDE)


def records_to_list(
    records: Sequence[Record], place: typer.Context, bootstrap: str | None, context: str | None, *, all_clusters: bool
) -> tuple[Record, ...]:
    """Return the records of the selected cluster, and print how many others there are."""
    target = listed_target(place, bootstrap, context)
    bootstrap, context = target.bootstrap, target.context
    if not (bootstrap or context) and _is_for_people(place):
        context = load().current
    if all_clusters or not (bootstrap or context):
        return tuple(records)
    selected = _selected(records, ClusterTarget(bootstrap, context))
    if others := len(records) - len(selected):
        output.note(f"showing only {bootstrap or context}; --all-clusters adds {others:,} of other clusters")
    return selected


def records_to_search(
    records: Sequence[Record], wanted: str, target: ClusterTarget, *, is_confirmed: bool = True
) -> tuple[Record, ...]:
    """Return the records among which an id or 'last' is looked up. Raises UsageError if the selected cluster has none,
    or if 'last' is ambiguous for an operator at a terminal who has not confirmed the command."""
    if wanted != "last" or not records:
        return tuple(records)
    if name := target.bootstrap or target.context:
        if selected := _selected(records, target):
            return selected
        raise UsageError(f"the audit journal has no such entry for {name}", "see `logctl audit list --all-clusters`")
    newest, current = records[-1], load().current
    if (
        current
        and newest.context != current
        and newest not in records_of(records, ClusterTarget(context=current), lambda: None)
    ):
        other = newest.context or context_names(records).get(newest.cluster_id or "")
        message = f"the newest entry is for {other or newest.bootstrap}, but the current context is {current}"
        if sys.stdin.isatty() and not is_confirmed:
            option = f"-C {other}" if other else f"-b {newest.bootstrap}"
            raise UsageError(message, f"say which cluster's last you mean: add -C {current} or {option}")
        output.warn(message)
    return tuple(records)


def _selected(records: Sequence[Record], target: ClusterTarget) -> tuple[Record, ...]:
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
