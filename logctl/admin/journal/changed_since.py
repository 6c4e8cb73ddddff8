"""Compares what a journalled plan has left with the cluster now, by the rules of an undo."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager
from typing import Any

from logctl.admin.changes.config_values import Types
from logctl.admin.changes.drift import EXISTENCE, LASTING_KINDS
from logctl.admin.changes.operation import Change
from logctl.admin.changes.snapshot import BY_STEP, State, observe
from logctl.admin.changes.state_check import agrees, flat, state_of
from logctl.admin.contexts.session import Session
from logctl.admin.journal.history import JournalledPlan
from logctl.admin.journal.listing import ChangedValue, ShownPlan, shown
from logctl.admin.journal.privacy import is_secret_setting
from logctl.admin.journal.reading import SHARED_TIMEOUT_S, UNSHARED_TIMEOUT_S
from logctl.admin.journal.recorded_clusters import refuse_other_cluster
from logctl.admin.journal.review import refuse_inconsistent_plan
from logctl.client.admin.configs import HIDDEN
from logctl.common.errors import LogctlError


def shown_with_present(record: JournalledPlan, connect: Callable[[], AbstractContextManager[Session]]) -> ShownPlan:
    """Return the plan with its values that no longer hold, or with the reason why the cluster could not be read."""
    plan = shown(record)
    if not record.undone_whole and _lasting_changes(record):
        try:
            with connect() as session:
                session.cluster.entrance(session.deadline.at_most(UNSHARED_TIMEOUT_S))
                plan["changed_since"] = changed_since(record, session.until(session.deadline.at_most(SHARED_TIMEOUT_S)))
        except LogctlError as error:
            plan["comparison_error"] = error.message
    return plan


def changed_since(record: JournalledPlan, session: Session) -> list[ChangedValue]:
    """Return the plan's verified values that the cluster no longer has. Only brokers are asked, so a forged plan
    reaches no file, machine or service. Raises LogctlError."""
    wants, values = record.plan().wants, list[ChangedValue]()
    resources = tuple(resource for resource in wants.resources if resource.kind in LASTING_KINDS)
    with refuse_inconsistent_plan(record):
        snapshot = observe(session, wants._replace(resources=resources))
        refuse_other_cluster(record.cluster_id, snapshot.cluster_id, f"plan {record.plan_id}")
        for resource, _, after in _lasting_changes(record):
            snapshot.raise_failure(resource.name)
            differences = _differences(after, record.verified[resource], state_of(snapshot, resource), snapshot.types)
            values += (
                {"kind": resource.kind, "name": resource.name, "field": field, "left": left, "present": present}
                for field, left, present in differences
            )
    return values


def _lasting_changes(record: JournalledPlan) -> list[Change]:
    plan = record.plan()
    with_settings: set[tuple[str, str]] = {*plan.wants.settings}
    verified = (change for change in plan.changes if change.resource in record.verified)
    return [change for change in verified if change.resource.kind in LASTING_KINDS or change.resource in with_settings]


def _differences(after: State, verified: State, seen: State, types: Types) -> Iterator[tuple[str, Any, Any]]:
    """Yield each differing field with its value then and now, except secrets and what the cluster had ignored."""
    if after is None or seen is None:
        if after is not seen:
            yield EXISTENCE, after is not None, seen is not None
        return
    then, now = flat(verified or after), flat(seen)
    wanted = flat(after) | ({"id": then["id"]} if "id" in then and "id" in now else {})
    for path, value in wanted.items():
        field = path.split(".", 1)[-1] if path.startswith(("configs.", "limits.", "mechanisms.")) else path
        held, holds = (agrees({field: state.get(path)}, {field: value}, types) for state in (then, now))
        is_secret = HIDDEN in str(value) or is_secret_setting(field, str(now.get(path)))
        if held and not (holds or is_secret or field == BY_STEP):
            yield field, value, now.get(path)
