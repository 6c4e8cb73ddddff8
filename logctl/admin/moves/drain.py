"""Decides whether a broker is empty, for drains, decommissions and the removal of a machine.

The metadata decides for the topics that the user may describe, so a replica that is being deleted does not count, and a
stopped broker can be empty. For all other topics, the broker's log directories decide. A broker that does not list
them is never empty for a user who sees only some topics.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import Remains
from logctl.admin.changes.hidden_topics import hidden_text
from logctl.admin.changes.operation import Plan
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest, observe
from logctl.admin.contexts.session import Session
from logctl.admin.moves.held import held_by, offline_advice, offline_sentence, summary
from logctl.admin.moves.schedule import with_wave_arguments
from logctl.admin.partitions.partitions import place_text
from logctl.client.deadline import Backoff
from logctl.common.advice import Command
from logctl.common.errors import Declined

ALL_REPLICAS: Final = SnapshotRequest(None, hidden=True)
_METADATA_LAG_S: Final = 1.5


def replicas_on(broker: int, snapshot: Snapshot) -> str:
    """Describe the broker's replicas in a snapshot of ALL_REPLICAS; '' if the broker is empty."""
    parts = [summary(held)] if (held := held_by(broker, snapshot)) else []
    return " and ".join(filter(None, (*parts, _hidden_replicas(broker, snapshot))))


def _hidden_replicas(broker: int, snapshot: Snapshot) -> str:
    if hidden := snapshot.hidden.on(broker):
        return f"replicas of {hidden_text(len(hidden))}"
    return "an unknown number of replicas that the current user cannot see" if snapshot.hidden.may_be_on(broker) else ""


def refuse_hidden_replicas(brokers: Sequence[int], snapshot: Snapshot) -> None:
    """Raise Declined if this user cannot empty one of the brokers."""
    for broker in brokers:
        if hidden := _hidden_replicas(broker, snapshot):
            raise Declined(
                f"node {broker} holds {hidden}, and these replicas cannot be moved",
                "run the command as a user with Describe on all topics, or move only your own topics with "
                f"{Command(t'reassign execute --drain {broker} --topic PATTERN')}",
            )


def as_drain(plan: Plan, brokers: Sequence[int]) -> Plan:
    """Return the plan with the aim to empty the brokers. Its waves repeat the aim, because the shared journal has no
    aims."""
    aim = {"drains": list(brokers)}
    return plan._replace(steps=with_wave_arguments(plan.steps, **aim), aims={"replicas": aim}) if brokers else plan


def drained_brokers(plan: Plan) -> list[int]:
    sources = plan.aims.get("replicas", {}), *(step.arguments for step in plan.steps)
    return sorted({broker for source in sources for broker in source.get("drains", ())})


def check_drained(plan: Plan, session: Session) -> Iterator[Remains]:
    """Yield a failure for each drained broker that is not empty."""
    if not (brokers := drained_brokers(plan)):
        return
    patience, backoff = session.deadline.at_most(_METADATA_LAG_S), Backoff()
    snapshot = observe(session, ALL_REPLICAS)
    while not patience.expired and any(replicas_on(broker, snapshot) for broker in brokers):
        backoff.pause(patience)
        snapshot = observe(session, ALL_REPLICAS)
    for broker in brokers:
        if lost := [held for held in held_by(broker, snapshot) if held.partition.leader is None]:
            message = f"broker {broker} is not empty, because {offline_sentence(lost)}"
            names = [place_text(held.place) for held in lost]
            yield Remains(warning("not-empty", message, offline_advice(lost), broker=broker, offline=names), True)
        elif replicas := replicas_on(broker, snapshot):
            advice = f"run {Command(t'node drain {broker}')}; its option --cordon keeps new topics off the broker"
            yield Remains(warning("not-empty", f"broker {broker} still holds {replicas}", advice, broker=broker), True)
