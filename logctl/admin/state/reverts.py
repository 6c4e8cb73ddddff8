"""Finds the journalled changes outside state files, such as hotfixes, that a plan of state files reverts.

The journal is replayed for each field: a setting, a limit, or the existence of a resource. A direct edit is pending
until it is taken back, or state files change the field or adopt the edit (`adoptions.py`). A plan that changes the
field of a pending edit reverts that edit, whatever the new value.
"""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.changes.config_values import same_value
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Adoption, Change, Plan, StateFiles
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import Resource
from logctl.admin.changes.state_check import about
from logctl.admin.contexts.session import Session
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.contexts.target_flags import command_for
from logctl.admin.journal.cluster_plans import plans_in
from logctl.admin.journal.history import FAILED, JournalledPlan
from logctl.admin.journal.journals import journal_to_read
from logctl.admin.journal.listing import author_text
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.state.adoptions import ADOPTIONS, record_adoptions
from logctl.client.admin.configs import OF_A_MOVE
from logctl.common.errors import Declined, OperationFailed, UsageError
from logctl.common.system.shell_words import join
from logctl.tier.names import TOPIC_SWITCH

_KINDS: Final = ("topic", "quota", "acl", "user")
_EXISTENCE: Final = ""
_KEEP_RECORDS: Final = ("retention.ms", "retention.bytes", "cleanup.policy", TOPIC_SWITCH)
"""The deletion of a topic is only named, because the operator has asked for it with --delete."""
_SHOWN: Final = 10


class _Edit(NamedTuple):
    resource: Resource
    field: str
    before: object
    after: object

    @property
    def name(self) -> str:
        return f"{self.resource.kind}/{self.resource.name}/{self.field}"

    def __str__(self) -> str:
        if self.field == _EXISTENCE:
            return f"{'created' if self.after else 'deleted'} {self.resource}"
        action = f"unset {self.field}" if self.after is None else f"set {self.field}={self.after}"
        return f"{action} of {self.resource}"


_JournalledEdits = list[tuple[JournalledPlan, _Edit]]
_Pending = dict[Resource, dict[str, _JournalledEdits]]
_Reverted = dict[JournalledPlan, list[_Edit]]


def with_reverts(plan: Plan, session: Session) -> Plan:
    """Return the plan with its `reverts` and `adoptions`. With a shared journal, a reverted setting that deletes
    records needs a prompt."""
    files = plan.state_files or StateFiles()
    edits = [edit for change in plan.changes for edit in _edits(change)]
    if not (resources := {*files.declared, *(edit.resource for edit in edits)}):
        return plan
    began_s = time.monotonic()
    try:
        journal = journal_to_read(session.cluster, whole=True, about=resources)
        records = plans_in(journal, plan.cluster_id, whole=True)
        adopted = {entry.declaration for entry in ADOPTIONS.stored(session.cluster)}
    except (UsageError, OperationFailed) as error:
        unknown = warning("unknown", f"reverted changes cannot be named: {error.message}")
        return plan._replace(state_files=files._replace(reverts=(unknown,)))
    pending = _pending_edits(records, resources, adopted)
    session.deadline.extend(time.monotonic() - began_s)
    files = files._replace(adoptions=(*files.adoptions, *_adoptions(pending, files.declared)))
    at_risk = plan.topics_losing_records
    reverted: _Reverted = defaultdict(list)
    deleting: _Reverted = defaultdict(list)
    for edit in edits:
        for record, earlier in _reverted_by(edit, pending[edit.resource]):
            reverted[record].append(earlier)
            if edit.resource.kind == "topic" and edit.resource.name in at_risk and edit.field in _KEEP_RECORDS:
                deleting[record].append(earlier)
    refusal = _refusal(deleting, edits, session.target) if deleting and journal.is_shared else None
    reverts = (_warning(deleting | reverted, bool(refusal)),) if reverted else ()
    return plan._replace(state_files=files._replace(reverts=reverts, unprompted_refusal=refusal))


def _edits(change: Change) -> Iterator[_Edit]:
    resource, before, after = change
    if resource.kind not in _KINDS:
        return
    if before is None or after is None:
        yield _Edit(resource, _EXISTENCE, before is not None, after is not None)
        configs = (after or {}).get("configs") or {}
        yield from (_Edit(resource, name, None, configs[name]) for name in _KEEP_RECORDS if name in configs)
        return
    for section in ("configs", "limits"):
        for name, value in (after.get(section) or {}).items():
            if name not in OF_A_MOVE:
                yield _Edit(resource, name, (before.get(section) or {}).get(name), value)


def _pending_edits(
    records: Iterable[JournalledPlan], resources: Collection[Resource], adopted: Collection[Adoption]
) -> _Pending:
    """Return the pending edits of each field, the oldest first."""
    direct: _Pending = defaultdict(lambda: defaultdict(list))
    for record in records:
        for change in _sent_changes(record, resources):
            if record.is_of_state_files:
                direct[change.resource][_EXISTENCE].clear()  # the files have adopted the resource
            for edit in _edits(change):
                earlier = direct[change.resource][edit.field]
                if edit.field == _EXISTENCE:
                    direct[change.resource] = defaultdict(list, {_EXISTENCE: earlier})
                if record.is_of_state_files or Adoption(edit.name, record.plan_id) in adopted:
                    earlier.clear()
                elif earlier and earlier[-1][0].plan_id == record.undoes:
                    earlier.pop()
                else:
                    earlier.append((record, edit))
    return direct


def _sent_changes(record: JournalledPlan, resources: Collection[Resource]) -> list[Change]:
    """Return the plan's changes of these resources that may have taken effect."""
    if not any(Resource(entry["kind"], entry["name"]) in resources for entry in record.document.get("changes", ())):
        return []
    try:
        plan = record.plan()
    except UsageError:  # a plan of a later release
        return []
    steps = (step for number, step in enumerate(plan.steps) if record.step(number).state not in ("not begun", FAILED))
    sent = {resource for step in steps for resource in about(plan, step) if resource in resources}
    return [change for change in plan.changes if change.resource in sent]


def _reverted_by(edit: _Edit, fields: Mapping[str, _JournalledEdits]) -> _JournalledEdits:
    """Return the resource's pending edits that this edit takes back. A deletion takes back those of every field."""
    direct = fields.get(edit.field, [])
    if _is_revert(edit, [earlier for _, earlier in direct]):
        return direct[-1:] if edit.field == _EXISTENCE else direct[::-1]
    is_deletion = edit.field == _EXISTENCE and not edit.after
    return [edits[-1] for field, edits in fields.items() if is_deletion and edits and field != _EXISTENCE]


def _is_revert(edit: _Edit, pending: Sequence[_Edit]) -> bool:
    """Return whether the edit overwrites the pending edits. Edits that end at their first value cancel each other,
    unless the files declare a value in between."""
    if not (pending and _is_same(edit.field, pending[-1].after, edit.before)):
        return False
    is_set_back = _is_same(edit.field, pending[0].before, edit.before)
    return not is_set_back or any(_is_same(edit.field, earlier.after, edit.after) for earlier in pending)


def _adoptions(pending: _Pending, declared: Mapping[Resource, Mapping[str, object] | None]) -> Iterator[Adoption]:
    """Yield an adoption for each field whose newest pending edit has the declared value."""
    for resource, values in declared.items():
        for record, edit in (edits[-1] for edits in pending[resource].values() if edits):
            if edit.field == _EXISTENCE:
                is_declared = bool(edit.after)
            else:
                is_declared = values is not None and _is_same(edit.field, edit.after, values.get(edit.field))
            if is_declared:
                yield Adoption(edit.name, record.plan_id)


def _is_same(field: str, first: object, second: object) -> bool:
    """Compare two values. The journal has no types, so a setting is read as a list, which also fits one value."""
    if isinstance(first, str) and isinstance(second, str):
        return same_value(field, "list", first.lower(), second.lower())
    return first == second


def _changes_text(reverted: _Reverted) -> str:
    texts = (
        f"{record.plan_id} by {author_text({'by': record.by, 'login': record.login})} at {record.at} "
        f"({join_names(edits)})"
        for record, edits in reverted.items()
    )
    return f"{counted(len(reverted), 'change')} made outside the state files: {join_names(texts, _SHOWN)}"


def _warning(reverted: _Reverted, is_refused: bool) -> Consequence:
    advice = "to keep a change, put it into the files"
    advice += "; `state apply -y` refuses this plan, because a revert deletes records" if is_refused else ""
    changes = [{"id": record.plan_id, "by": record.by, "at": record.at} for record in reverted]
    message = f"this plan reverts {_changes_text(reverted)}"
    return warning("changes-reverted", message, advice, changes=changes, refused=is_refused)


def _topic_command(topic: Resource, edits: Iterable[_Edit]) -> str | None:
    """Return the command that gives the topic the plan's retention settings at once, if one command can.

    A part of these settings could delete more than the plan, and so could the undo of a whole journalled change."""
    values = {edit.field: edit.after for edit in edits if edit.resource == topic and edit.field in _KEEP_RECORDS}
    settings = [f"{name}={value}" for name, value in values.items() if value is not None]
    if 0 < len(settings) < len(values):
        return None
    return join(["logctl", "config", "set" if settings else "unset", "--topic", topic.name, *(settings or values)])


def _refusal(deleting: _Reverted, edits: Sequence[_Edit], target: ClusterTarget) -> Declined:
    topics = dict.fromkeys(earlier.resource for reverted in deleting.values() for earlier in reverted)
    commands = [f"`{command_for(target, line)}`" for topic in topics if (line := _topic_command(topic, edits))]
    directly = f"run {join_names(commands, _SHOWN)}, or " if len(commands) == len(topics) else ""
    return Declined(
        f"nothing was changed, because the plan would delete records by reverting {_changes_text(deleting)}",
        "to keep the records, put the cluster's present values into the state files; to delete the records, "
        f"{directly}confirm `state apply` at its prompt in a terminal",
    )


STATE_FILES_KIND: Final = ResourceKind("state-files", check_history=with_reverts, after_success=record_adoptions)
