"""What a change of connectors means for the records that the connectors copy."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from logctl.admin.changes.consequence import Consequence, note, notes_only
from logctl.admin.changes.operation import Plan, Step
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import counted
from logctl.common.advice import Command
from logctl.services.connect.admin.reads import active_topics
from logctl.services.connect.admin.repeated_records import repeat_consequences
from logctl.services.connect.admin.rest import ConnectApi
from logctl.services.connect.admin.sink_lag import check_same_cluster
from logctl.services.connect.admin.status import RUNNING, Connector, read_connectors


@notes_only
def connector_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield the tasks that stop or restart, and what is copied again or never."""
    steps = [step for step in plan.steps if step.action in _ASSESSED]
    names = list(dict.fromkeys(step.arguments["name"] for step in steps))
    connectors = read_connectors(ConnectApi(session), names) if names else {}
    for step in steps:
        if connector := connectors.get(step.arguments["name"]):
            yield from _ASSESSED[step.action](connector, step)


def reset_consequences(plan: Plan, session: Session) -> Iterator[Consequence]:
    """Yield what the reset of a source connector's offsets means for other services, if a Kafka cluster is named."""
    names = [step.arguments["name"] for step in plan.steps if step.action == "connector.reset_offsets"]
    if not names or not session.cluster.client.bootstrap:
        return
    api = ConnectApi(session)
    for name, connector in read_connectors(api, names).items():
        if connector.type == "source":
            check_same_cluster(api, session.deadline)
            yield from repeat_consequences(session, name, connector.masked, active_topics(api, name) or ())


def _running_tasks(connector: Connector) -> list[int | None]:
    return [task.task for task in connector.tasks if task.state == RUNNING]


def _halted(connector: Connector, step: Step) -> Iterator[Consequence]:
    name, tasks = connector.name, len(_running_tasks(connector))
    if tasks:
        topics = connector.masked.get("topics")
        effect = "no new records reach Kafka"
        if connector.type == "sink":
            effect = f"new records{f' of {topics}' if topics else ''} wait in Kafka until retention deletes them"
        message = f"connector {name} stops copying in {counted(tasks, 'running task')}: {effect}"
        yield note("connector-halts", message, connector=name, tasks=tasks)
    if step.action == "connector.delete":
        message = f"the offsets of connector {name} stay: a new connector of that name continues from them"
        advice = f"to start afresh, first run {Command('connector stop')} and {Command('connector reset-offsets')}"
        yield note("connector-offsets-stay", message, advice, connector=name)


def _restarted(connector: Connector, step: Step) -> Iterator[Consequence]:
    if step.arguments.get("failed") or not step.arguments.get("with_tasks", True):
        return
    chosen = step.arguments.get("tasks")
    if tasks := sum(not chosen or task in chosen for task in _running_tasks(connector)):
        message = (
            f"connector {connector.name} may interrupt {counted(tasks, 'running task')}; records after the last "
            "committed offsets can be copied twice"
        )
        yield note("connector-restarts", message, connector=connector.name, tasks=tasks)


def _repositioned(connector: Connector, step: Step) -> Iterator[Consequence]:
    offsets = step.arguments["offsets"].values()
    removed = sum(offset is None for offset in offsets)
    parts = []
    if removed:
        start = "where auto.offset.reset says" if connector.type == "sink" else "as on its first run"
        parts.append(f"starts {counted(removed, 'partition')} {start}, which can copy all records again")
    if removed < len(offsets):
        parts.append(
            f"skips or repeats the records up to the new offset in {counted(len(offsets) - removed, 'partition')}"
        )
    message = f"once resumed, connector {connector.name} {', and '.join(parts)}"
    yield note("connector-repositioned", message, connector=connector.name, partitions=len(offsets), removed=removed)


_ASSESSED: Final = {
    **dict.fromkeys(("connector.pause", "connector.stop", "connector.delete"), _halted),
    **dict.fromkeys(("connector.restart", "connector.update"), _restarted),
    **dict.fromkeys(("connector.set_offsets", "connector.reset_offsets"), _repositioned),
}
