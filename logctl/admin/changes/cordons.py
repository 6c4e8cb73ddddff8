"""The cordon of a plan that moves replicas. Only a broker itself reports its settings, so the cordon of a stopped
broker can be neither read nor changed. The plan then goes on without the cordon."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.changes.operation import Operation, Plan, SimpleOperation
from logctl.admin.changes.snapshot import Resource, Snapshot

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

CORDON_SETTING: Final = "cordoned.log.dirs"


def _cordons(plan: Plan) -> Iterator[tuple[Resource, Mapping[str, Any]]]:
    """Yield each broker of which a plan with moves changes only the cordon, and the wanted settings."""
    if any(step.action == "replicas.move" for step in plan.steps):
        for resource, _, after in plan.changes:
            if resource.kind == "broker" and (configs := (after or {}).get("configs", {})).keys() == {CORDON_SETTING}:
                yield resource, configs


def lifted_cordons(plan: Plan) -> set[Resource]:
    """Return the brokers that the plan opens to new replicas."""
    return {broker for broker, configs in _cordons(plan) if configs[CORDON_SETTING] != "*"}


def stopped_cordons(plan: Plan, session: Session) -> tuple[str, ...]:
    """Return the ids of the stopped brokers whose cordon the plan changes."""
    brokers = [broker.name for broker, _ in _cordons(plan) if broker.name.isdecimal()]
    running = session.cluster.refresh(session.deadline).brokers if brokers else {}
    return tuple(broker for broker in brokers if int(broker) not in running)


def skipped_cordon_warning(broker: int | str) -> str:
    return (
        f"broker {broker} is down, so its cordon is skipped and stays as it is; once the broker is running, "
        f"`logctl node list` shows the cordon, `logctl node drain {broker} --cordon` sets it, and "
        f"`logctl node undrain {broker}` lifts it"
    )


def with_kept_cordons(undo: Operation, brokers: Collection[str]) -> Operation:
    """Return the undo that reports the cordons of these stopped brokers as not undone."""
    kept = tuple(map(skipped_cordon_warning, brokers))

    def plan(snapshot: Snapshot) -> Plan:
        planned = undo.plan(snapshot)
        return planned._replace(warnings=(*planned.warnings, *kept), not_undone=(*planned.not_undone, *kept))

    return SimpleOperation(undo.wants(), plan) if kept else undo


def without_cordons(plan: Plan, brokers: Collection[str]) -> Plan:
    """Return the plan that neither reads nor verifies the cordons of these brokers. The steps keep their numbers for
    the journal; a step without a change is never due."""
    if not brokers:
        return plan
    skipped = {Resource("broker", broker) for broker in brokers}
    settings = tuple(entity for entity in plan.wants.settings if Resource(*entity) not in skipped)
    return plan._replace(
        changes=tuple(change for change in plan.changes if change.resource not in skipped),
        wants=plan.wants._replace(settings=settings),
        warnings=(*plan.warnings, *map(skipped_cordon_warning, brokers)),
    )
