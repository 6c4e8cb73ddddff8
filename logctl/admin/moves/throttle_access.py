"""Whether the user may set throttles. A move itself takes only the permission Alter on the cluster."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot
from logctl.admin.configs.changes import alter_settings
from logctl.admin.contexts.session import Session
from logctl.admin.moves.balance.waves import Wave
from logctl.admin.moves.held import first_names
from logctl.admin.moves.throttles import RATES, REPLICAS
from logctl.client.admin.configs import Entity, describe_each
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import AccessDenied

THROTTLE_ACCESS: Final = Resource("throttle-access", "denied")


def observe_access(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read which throttle settings the user may not change. `brokers`: their settings are denied. Otherwise `topics`:
    those whose settings are denied."""
    cluster, deadline = session.cluster, session.deadline
    brokers = _denied(cluster, [Entity("broker", str(broker)) for broker in cluster.brokers], RATES, deadline)
    topics = [] if brokers else [Entity("topic", name) for name in cluster.topic_ids]
    denied = {"brokers": bool(brokers), "topics": _denied(cluster, topics, REPLICAS, deadline)}
    return ObservedStates({THROTTLE_ACCESS.name: denied}, {})


def _denied(cluster: Cluster, entities: Sequence[Entity], settings: Sequence[str], deadline: Deadline) -> set[str]:
    """Return the names of the entities whose settings the user may not change. The cluster validates an empty change.
    Other failures than a denial are no reason to move without a throttle."""
    described = describe_each(cluster, entities, deadline, settings)
    no_changes: dict[Entity, dict[str, str]] = {entity: {} for entity in described.answers}
    validated = alter_settings(cluster, no_changes, deadline, dry=True) if no_changes else {}
    outcomes = *described.missing.items(), *validated.items()
    return {entity.name for entity, error in outcomes if isinstance(error, AccessDenied)}


def denied_throttle_warnings(moves: Wave, snapshot: Snapshot) -> tuple[Consequence, ...]:
    """Return a warning if the moves copy records and the user may not throttle them."""
    denied = snapshot.states.get(THROTTLE_ACCESS) or {}
    topics = sorted({move.place[0] for move in moves}.intersection(denied.get("topics", ())))
    if not any(move.adding for move in moves) or not (denied.get("brokers") or topics):
        return ()
    subject = f"topic{'s' * (len(topics) > 1)} {first_names(topics)}" if topics else "brokers"
    message = f"replicas are copied without a throttle, because this user may not change the settings of {subject}"
    advice = "a throttle needs AlterConfigs and DescribeConfigs on the cluster and on the topics"
    return (warning("unthrottled", message, advice),)


THROTTLE_ACCESS_KIND: Final = ResourceKind("throttle-access", observe=observe_access)
