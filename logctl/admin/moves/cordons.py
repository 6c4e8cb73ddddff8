"""The cordon of a plan that moves replicas. Only a broker itself reports its settings, so the cordon of a stopped
broker can be neither read nor changed. The plan then goes on without the cordon."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Resource
from logctl.common.advice import Command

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


def stopped_cordons(plan: Plan, session: Session) -> dict[Resource, Consequence]:
    """Return the stopped brokers whose cordon the plan changes, each with a warning."""
    brokers = [broker for broker, _ in _cordons(plan) if broker.name.isdecimal()]
    running = session.cluster.refresh(session.deadline).brokers if brokers else {}
    stopped = (broker for broker in brokers if int(broker.name) not in running)
    return {broker: warning("cordon-skipped", skipped_cordon_warning(broker.name)) for broker in stopped}


def skipped_cordon_warning(broker: int | str) -> str:
    return (
        f"broker {broker} is down, so its cordon is skipped and stays as it is; once the broker is running, "
        f"{Command('node list')} shows the cordon, {Command(t'node drain {broker} --cordon')} sets it, and "
        f"{Command(t'node undrain {broker}')} lifts it"
    )
