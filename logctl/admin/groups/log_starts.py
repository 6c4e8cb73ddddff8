"""Keeps an undo from committing an offset whose record has been deleted since.

A consumer at such an offset follows its `auto.offset.reset`, and by default skips every record that is still there.
"""

from __future__ import annotations

from collections.abc import Mapping

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.contexts.session import Session
from logctl.admin.groups.changes import set_offsets
from logctl.admin.groups.committed import key
from logctl.admin.groups.consequences import logs_of
from logctl.admin.listings.wording import join_names
from logctl.admin.partitions.partitions import place_text
from logctl.client.positions import TopicPartition


def with_readable_offsets(plan: Plan, session: Session) -> Plan:
    """Return an undo whose offsets lie at or after the log start offsets, with a warning for each raised group."""
    if plan.undoes is None:
        return plan
    wanted = {step.arguments["group"]: _offsets(step) for step in plan.steps if step.action == set_offsets.name}
    if not (places := {at for offsets in wanted.values() for at in offsets}):
        return plan
    logs, _ = logs_of(session, places)
    raised = {
        group: {at: logs[at].first for at, offset in offsets.items() if at in logs and offset < logs[at].first}
        for group, offsets in wanted.items()
    }
    warnings = [_warning(group, wanted[group], starts) for group, starts in raised.items() if starts]
    return plan._replace(
        steps=tuple(_raised_step(step, raised) for step in plan.steps),
        changes=tuple(_raised_change(change, raised) for change in plan.changes),
    ).with_consequences(warnings)


def _offsets(step: Step) -> dict[TopicPartition, int]:
    return {(topic, number): offset for topic, number, offset in step.arguments["offsets"] if offset is not None}


def _warning(group: str, earlier: Mapping[TopicPartition, int], starts: Mapping[TopicPartition, int]) -> Consequence:
    moves = join_names(f"{place_text(at)} at {start} instead of {earlier[at]}" for at, start in starts.items())
    message = f"the records at the earlier offsets of group {group} are deleted, so it resumes at the log start"
    return warning("resumes-at-log-start", f"{message}: {moves}", group=group)


def _raised_step(step: Step, raised: Mapping[str, Mapping[TopicPartition, int]]) -> Step:
    """Return the step with the raised offsets, and without the leader epochs of the deleted records."""
    if step.action != set_offsets.name or not (starts := raised[step.arguments["group"]]):
        return step
    offsets = [[topic, number, starts.get((topic, number), old)] for topic, number, old in step.arguments["offsets"]]
    arguments = {**step.arguments, "offsets": offsets}
    if epochs := arguments.get("leader_epochs"):
        outdated = set(map(key, starts))
        arguments["leader_epochs"] = {name: epoch for name, epoch in epochs.items() if name not in outdated}
    return step._replace(arguments=arguments)


def _raised_change(change: Change, raised: Mapping[str, Mapping[TopicPartition, int]]) -> Change:
    if change.resource.kind != "group" or not change.after or not (starts := raised.get(change.resource.name)):
        return change
    offsets = {**change.after["offsets"], **{key(at): start for at, start in starts.items()}}
    return change._replace(after={**change.after, "offsets": offsets})
