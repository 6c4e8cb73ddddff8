"""The playbook and the parameters of a run that another machine began or continued, and the run that a job repeats.

The cluster has only a digest of the playbook. An entry may select a playbook of this machine and supply its parameters
only if that playbook stays within the cluster. Otherwise the operator names both.
"""

from __future__ import annotations

from collections.abc import Mapping
from contextlib import suppress
from typing import Any

from logctl.admin.changes.plan_files import secrets_missing
from logctl.admin.contexts.session import Session
from logctl.admin.expressions.expressions import shown
from logctl.admin.expressions.parameters import SECRET, converted
from logctl.admin.groups.groups import PLAYBOOK_LOCK_GROUP
from logctl.admin.journal.history import INTERRUPTED, RUNNING, read_history
from logctl.admin.journal.journals import journal_to_read
from logctl.admin.journal.lease_wait import wait_for_leases
from logctl.admin.journal.playbook_entries import parameters_digest, text_digest
from logctl.admin.journal.sharing_mark import is_shared
from logctl.admin.playbooks.catalogue import open_playbook
from logctl.admin.playbooks.edits import recorded_playbook, reloaded_playbook
from logctl.admin.playbooks.model import Playbook
from logctl.admin.playbooks.reach import leaves_cluster
from logctl.admin.playbooks.run_lock import needs_lock
from logctl.admin.playbooks.runs import FAILED, PlaybookRecord, read_runs
from logctl.common.advice import Command
from logctl.common.errors import UsageError
from logctl.common.system import shell_words


def playbook_to_resume(record: PlaybookRecord, name: str | None, *, reload: bool) -> Playbook:
    """Return the run's playbook, which the operator may have named, or its edited file. Raises UsageError."""
    if reload and name is not None:
        raise UsageError("--reload and --playbook exclude each other", "--reload reads the file that began the run")
    if reload:
        return reloaded_playbook(record)
    if playbook := _own_playbook(record, name):
        return playbook
    raise UsageError(
        f"playbook run {record.run_id} was {'begun' if record.is_foreign else 'continued'} on another machine, so you "
        f"must name your own copy of the playbook {record.name}",
        f"run {Command(t'playbook resume {record.run_id} --playbook FILE')} with the playbook's path or name, or undo "
        f"the run's changes with {Command(t'playbook rollback {record.run_id}')}",
    )


def playbook_to_roll_back(record: PlaybookRecord, name: str | None) -> Playbook:
    """Return the run's playbook, or a playbook without steps if this machine has none that may be used."""
    return _own_playbook(record, name) or Playbook(record.name, "", (), (), ())


def _own_playbook(record: PlaybookRecord, name: str | None) -> Playbook | None:
    if name is not None:
        playbook = open_playbook(name)
        if text_digest(playbook.text) != record.digest:
            raise UsageError(
                f"{name} differs from the version of playbook {record.name} with which run {record.run_id} began",
                "give the same version of the file, without any edit; a ready-made playbook of another release can "
                "instead be run anew",
            )
        return playbook
    if not record.has_foreign_entries:
        return recorded_playbook(record)
    with suppress(UsageError):
        playbook = open_playbook(record.name) if record.is_foreign else recorded_playbook(record)
        if text_digest(playbook.text) == record.digest and not any(map(leaves_cluster, playbook.steps)):
            return playbook
    return None


def foreign_parameters(playbook: Playbook, record: PlaybookRecord, given: Mapping[str, Any]) -> dict[str, Any]:
    """Return the parameters of another machine's run, apart from its secrets. Raises UsageError if a `given` value
    differs from the run's, or if a value must be given again."""
    is_confined = not any(map(leaves_cluster, playbook.steps))
    values, withheld, unconfirmed = {}, [], []
    for parameter in (parameter for parameter in playbook.parameters if parameter.type != SECRET):
        name, recorded = parameter.name, record.parameters.get(parameter.name)
        values[name] = converted(parameter, given[name]) if name in given else parameter.default
        if secrets_missing(recorded):
            withheld += [] if name in given else [f"{name}=VALUE"]
        elif values[name] != recorded:
            pair = f"{name}={shown(recorded).replace(', ', ',')}"
            if name in given:
                raise UsageError(f"playbook run {record.run_id} was started with {pair}", "a run keeps its parameters")
            values[name] = recorded
            unconfirmed += [] if is_confined else [pair]
    has_defaults = parameters_digest(record.parameters | values) == record.parameters_digest
    if needed := unconfirmed + ([] if has_defaults else withheld):
        reason = "the playbook reaches beyond the cluster" if unconfirmed else "free text is not shared"
        raise UsageError(
            f"playbook run {record.run_id} of another machine needs its parameters again, because {reason}",
            f"check the values, and add {shell_words.join([word for pair in needed for word in ('-p', pair)])}",
        )
    return values


def repeated_run(session: Session, playbook: Playbook, values: Mapping[str, Any]) -> PlaybookRecord | None:
    """Return the shared cluster's last run of this playbook with these parameters, if that run is interrupted or
    running. Warn of the playbook's other unfinished runs."""
    cluster = session.cluster
    if not (cluster.refresh(session.deadline).cluster_id and is_shared(cluster)):
        return None
    journal = journal_to_read(cluster)
    unfinished = [
        record
        for record in read_runs(journal).records
        if record.run_id in journal.open_ids and record.name == playbook.name
        if record.state in (INTERRUPTED, RUNNING, FAILED)
    ]
    if not unfinished:
        return None
    wanted = cluster.cluster_id, text_digest(playbook.text), parameters_digest(values)
    records = read_runs(journal_to_read(cluster, whole=True)).records
    same = [record for record in records if (record.cluster_id, record.digest, record.parameters_digest) == wanted]
    if same and same[-1].state in (INTERRUPTED, RUNNING) and _wait_for_run(session, playbook, same[-1]):
        same = [read_runs(journal_to_read(cluster, whole=True)).find(same[-1].run_id)]
        if same[-1].run_id not in same[-1].journal.open_ids:
            return None
    if same and same[-1].state in (INTERRUPTED, RUNNING):
        same[-1].is_repeated = True
        return same[-1]
    other = unfinished[-1]
    if other.parameters_digest == wanted[2]:
        session.front_end.warn(
            f"run {other.run_id} of this playbook is unfinished, so the new run starts from that run's changes; "
            f"{Command(t'playbook rollback {other.run_id}')} undoes them"
        )
    else:
        session.front_end.note(f"run {other.run_id} of this playbook, with other parameters, is unfinished")
    return None


def _wait_for_run(session: Session, playbook: Playbook, record: PlaybookRecord) -> bool:
    """Wait for the leases of a run, its plan and its lock, which expire separately. Returns whether any was held."""
    plans = [plan.plan_id for plan in read_history(record.journal).records if plan.running and record.step_of(plan)]
    return wait_for_leases(
        session, [record.run_id, *plans], [PLAYBOOK_LOCK_GROUP] if needs_lock(playbook.steps) else []
    )
