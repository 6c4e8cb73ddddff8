"""Which records of the journal a command lists, and which record 'last' means.

'last' is the newest record of the cluster that any other command would use. If nothing selects a cluster, the journal
must have records of only one cluster. The shared journal is that of the selected cluster too.

A listing follows -b and -C. Their variables and the current context narrow only a table on a terminal.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from contextlib import suppress
from functools import partial

import typer

from logctl.admin.contexts.contexts import load
from logctl.admin.contexts.session import FrontEnd, open_session
from logctl.admin.contexts.target import ClusterTarget, chosen_target, selected_cluster
from logctl.admin.journal.history import History, read_history
from logctl.admin.journal.journal import Journal
from logctl.admin.journal.reading import (
    SHARED_TIMEOUT_S,
    UNSHARED_TIMEOUT_S,
    local_journal_after,
    may_be_shared,
    whole_journal,
)
from logctl.admin.journal.recorded_clusters import JournalRecord, records_of
from logctl.cli.shell import output
from logctl.cli.shell.session import connected
from logctl.common.advice import Command
from logctl.common.errors import (
    AccessDenied,
    DeadlineExceeded,
    LogctlError,
    OperationFailed,
    Unreachable,
    UsageError,
)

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
    records: Sequence[Record], wanted: str, target: ClusterTarget
) -> tuple[Record, ...]:
    """Return the records among which an id or 'last' is looked up. For 'last', raises UsageError if the selected
    cluster has no record, and the errors of a connection if that cluster is unknown and does not answer."""
    if wanted != "last":
        return tuple(records)
    own = tuple(record for record in records if not record.is_foreign)
    if not own:
        return own
    hint = f"name the cluster with -C or -b, or give an id from {Command('audit list --all-clusters')}"
    selected = selected_cluster(target)
    if selected is None:
        if len({record.cluster_id for record in own} - {None}) > 1:
            raise UsageError("no cluster is selected, and the audit journal has entries of several clusters", hint)
        return own
    if found := records_of(own, selected, partial(_read_id, target)):
        return tuple(found)
    raise UsageError(f"the audit journal has no such entry for {selected.bootstrap or selected.context}", hint)


def _read_id(target: ClusterTarget) -> str | None:
    with connected(target._replace(broker_optional=True), _LOOKUP_TIMEOUT) as session:
        return session.cluster.refresh(session.deadline).cluster_id if session.connection_settings.addresses else None


def _selected[Record: JournalRecord](records: Sequence[Record], target: ClusterTarget) -> tuple[Record, ...]:
    """Return the records of the target's cluster for a listing, or with a warning all records if that cluster is
    unknown and does not answer."""
    try:
        return tuple(records_of(records, target, partial(_read_id, target)))
    except (AccessDenied, DeadlineExceeded, OperationFailed, Unreachable) as error:
        output.warn(f"the selected cluster is unknown, so the entries of all clusters count: {error.message}")
        return tuple(records)
