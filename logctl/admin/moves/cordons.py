"""The cordon of a plan that moves replicas. Only a broker itself reports its settings, so the cordon of a stopped
broker can be neither read nor changed. The plan then goes on without the cordon.

Apache Kafka refuses a move whose target lists a cordoned broker, even if that broker has the replica already. Such a
cordon is lifted until the controller has accepted the move, which takes one heartbeat of the broker."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.changes.consequence import Consequence, note, notes_only, warning
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Resource
from logctl.admin.configs.changes import alter_settings
from logctl.admin.listings.wording import with_noun
from logctl.admin.moves.journalled import grid_moves
from logctl.admin.partitions.cordoned import cordoned_brokers
from logctl.client.admin.configs import Entity, describe_each
from logctl.client.admin.log_dirs import describe_log_dirs
from logctl.client.deadline import Deadline
from logctl.client.description import Trait, has_trait
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session

CORDON_SETTING: Final = "cordoned.log.dirs"
_RESTORE_TIMEOUT_S: Final = 30.0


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


def obstructing_cordons(session: Session, moves: Collection[tuple[Collection[int], Collection[int]]]) -> set[int]:
    """Return the cordoned brokers for which the cluster refuses these moves, although they only keep their replicas.
    `moves`: each partition's replicas before and after."""
    if has_trait(session.cluster, Trait.MOVES_BESIDE_CORDONS):
        return set()
    listed = {broker for _, after in moves for broker in after}
    keeping = listed - {broker for before, after in moves for broker in after if broker not in before}
    return keeping and keeping & cordoned_brokers(describe_log_dirs(session.cluster, session.deadline, topics={}).found)


@notes_only
def lifted_cordon_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the cordons that are lifted while the plan's moves start."""
    if brokers := sorted(obstructing_cordons(session, [(move.before, move.after) for move in grid_moves(plan)])):
        message = (
            f"the cordon of {with_noun('broker', brokers)} is lifted for a few seconds as each wave starts, because "
            "this cluster refuses to move a partition that keeps a replica on a cordoned broker"
        )
        yield note("cordon-lifted", message, brokers=brokers)


@contextmanager
def cordons_lifted(session: Session, brokers: Collection[int]) -> Iterator[None]:
    """Lift the cordons of these brokers, and set them again afterwards. Raises if either is not possible."""
    entities = [Entity("broker", str(broker)) for broker in brokers]
    described = describe_each(session.cluster, entities, session.deadline, [CORDON_SETTING])
    for error in described.missing.values():
        raise error
    own = {entity: config.value if config.is_set else None for entity, [config] in described.answers.items()}
    lifted = alter_settings(session.cluster, {entity: {CORDON_SETTING: ""} for entity in own}, session.deadline, False)
    try:
        for error in filter(None, lifted.values()):
            raise error
        yield
    finally:
        edits = {entity: {CORDON_SETTING: value} for entity, value in own.items()}
        for broker, failure in alter_settings(session.cluster, edits, Deadline(_RESTORE_TIMEOUT_S), False).items():
            if failure and not lifted[broker]:
                command = Command(t"config set --broker {broker.name} {f'{CORDON_SETTING}=*'}")
                raise OperationFailed(f"the cordon of {broker} stays lifted: {failure.message}", f"run {command}")
