"""Finds the journalled changes outside state files, such as hotfixes, that a plan of state files reverts.

The journal is replayed for each field that the plan changes: a setting, a limit, or the existence of a resource. That
leaves the direct edits since state files last changed the field. The plan reverts such an edit if it restores the value
before the edit. Any other value comes from an edit of the files.
"""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from logctl.admin.changes.config_values import same_value
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.history import FAILED, JournalledPlan
from logctl.admin.changes.listing import author_text
from logctl.admin.changes.operation import Change, Plan, Risk
from logctl.admin.changes.snapshot import Resource
from logctl.admin.changes.state_check import about
from logctl.admin.changes.team.cluster_plans import plans_in
from logctl.admin.changes.team.journals import journal_to_read
from logctl.admin.contexts.session import Session
from logctl.admin.wording import counted, listed
from logctl.client.admin.configs import OF_A_MOVE
from logctl.common.errors import Declined, UsageError
from logctl.tier.names import TOPIC_SWITCH

_KINDS: Final = ("topic", "quota", "acl", "user")
_EXISTENCE: Final = ""
_KEEP_RECORDS: Final = (_EXISTENCE, "retention.ms", "retention.bytes", "cleanup.policy", TOPIC_SWITCH)
_SHOWN: Final = 10


class _Edit(NamedTuple):
    resource: Resource
    field: str
    before: object
    after: object

    def __str__(self) -> str:
        if self.field == _EXISTENCE:
            return f"{'created' if self.after else 'deleted'} {self.resource}"
        action = f"unset {self.field}" if self.after is None else f"set {self.field}={self.after}"
        return f"{action} of {self.resource}"


_JournalledEdit = tuple[JournalledPlan, _Edit]
_Reverted = dict[JournalledPlan, list[_Edit]]


def with_reverts(plan: Plan, session: Session) -> Plan:
    """Return the plan with its `reverts`. With a shared journal, a revert that deletes records needs a prompt."""
    if not (edits := [edit for change in plan.changes for edit in _edits(change)]):
        return plan
    began_s = time.monotonic()
    try:
        journal = journal_to_read(session.cluster, whole=True)
        records = plans_in(journal, plan.cluster_id, whole=True)
    except UsageError as error:
        return plan._replace(reverts=(warning("unknown", f"reverted changes cannot be named: {error.message}"),))
    direct = _direct_edits(records, {edit.resource for edit in edits})
    session.deadline.extend(time.monotonic() - began_s)
    at_risk = {resource for step in plan.steps if step.risk is Risk.DESTRUCTIVE for resource in about(plan, step)}
    reverted: _Reverted = defaultdict(list)
    deleting: _Reverted = defaultdict(list)
    for edit in edits:
        for record, earlier in _reverted_by(edit, direct[edit.resource][edit.field]):
            reverted[record].append(earlier)
            if edit.resource.kind == "topic" and edit.resource in at_risk and edit.field in _KEEP_RECORDS:
                deleting[record].append(earlier)
    if not reverted:
        return plan
    refusal = _refusal(deleting) if deleting and journal.is_shared else None
    return plan._replace(reverts=(_warning(deleting | reverted, bool(refusal)),), unprompted_refusal=refusal)


def _edits(change: Change) -> Iterator[_Edit]:
    resource, before, after = change
    if resource.kind not in _KINDS:
        return
    if before is None or after is None:
        yield _Edit(resource, _EXISTENCE, before is not None, after is not None)
        return
    for section in ("configs", "limits"):
        for name, value in (after.get(section) or {}).items():
            if name not in OF_A_MOVE:
                yield _Edit(resource, name, (before.get(section) or {}).get(name), value)


def _direct_edits(
    records: Iterable[JournalledPlan], resources: Collection[Resource]
) -> dict[Resource, dict[str, list[_JournalledEdit]]]:
    """Return for each field the edits that neither state files nor an undo have replaced, the oldest first."""
    direct: dict[Resource, dict[str, list[_JournalledEdit]]] = defaultdict(lambda: defaultdict(list))
    for record in records:
        for change in _sent_changes(record, resources):
            fields = direct[change.resource]
            if record.is_of_state_files:
                fields[_EXISTENCE].clear()  # the files have adopted the resource
            for edit in _edits(change):
                earlier = fields[edit.field]
                if edit.field == _EXISTENCE:
                    direct[change.resource] = defaultdict(list, {_EXISTENCE: earlier})
                if record.is_of_state_files:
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


def _reverted_by(edit: _Edit, earlier: Sequence[_JournalledEdit]) -> Sequence[_JournalledEdit]:
    """Return the edits that lead from the wanted value to the present value, the newest first."""
    newest_first = earlier[::-1]
    if earlier and _is_same(edit.field, earlier[-1][1].after, edit.before):
        for count, (_, candidate) in enumerate(newest_first, 1):
            if _is_same(edit.field, candidate.before, edit.after):
                return newest_first[:count]
    return ()


def _is_same(field: str, first: object, second: object) -> bool:
    """Compare two values. The journal has no types, so a setting is read as a list, which also fits one value."""
    if isinstance(first, str) and isinstance(second, str):
        return same_value(field, "list", first.lower(), second.lower())
    return first == second


def _changes_text(reverted: _Reverted) -> str:
    texts = (
        f"{record.plan_id} by {author_text({'by': record.by, 'login': record.login})} at {record.at} ({listed(edits)})"
        for record, edits in reverted.items()
    )
    return f"{counted(len(reverted), 'change')} made outside the state files: {listed(texts, _SHOWN)}"


def _warning(reverted: _Reverted, is_refused: bool) -> Consequence:
    advice = "to keep a change, put it into the files"
    advice += "; `state apply -y` refuses this plan, because a revert deletes records" if is_refused else ""
    changes = [{"id": record.plan_id, "by": record.by, "at": record.at} for record in reverted]
    message = f"this plan reverts {_changes_text(reverted)}"
    return warning("changes-reverted", message, advice, changes=changes, refused=is_refused)


def _refusal(deleting: _Reverted) -> Declined:
    commands = listed((f"`logctl audit undo {record.plan_id}`" for record in deleting), _SHOWN)
    return Declined(
        f"nothing was changed, because the plan would delete records by reverting {_changes_text(deleting)}",
        f"to keep the records, put the cluster's present values into the state files; to delete the records, run "
        f"{commands}, or confirm `state apply` at its prompt in a terminal",
    )
