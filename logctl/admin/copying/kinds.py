"""The action that copies records, and its effects."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from logctl.admin.changes.action import action
from logctl.admin.changes.effect import Effect, StepContext
from logctl.admin.changes.events import Outcomes, RunningAction
from logctl.admin.changes.executor import naming_bad_arguments
from logctl.admin.changes.operation import Change, Plan, Risk
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import Observe, Resource, Snapshot, SnapshotRequest
from logctl.admin.contexts.session import ClusterTarget, Session
from logctl.admin.copying.arguments import COPY_ACTION, UNREADABLE, RecordCopy, copies_in, copy_sentence, spans_text
from logctl.admin.copying.checks import check_other_guard, check_topics, internal_topics
from logctl.admin.copying.consequences import reader_consequences, record_consequences
from logctl.admin.copying.progress import remaining_copy
from logctl.admin.copying.source import source_session
from logctl.client.admin.configs import Entity
from logctl.common.advice import Command
from logctl.common.errors import Declined, OperationFailed

_LEFT: Final = "offsets that earlier runs have left: "


def _effects(copy: RecordCopy, context: StepContext) -> Iterator[Effect]:
    """Yield the effects: consumers act on the copies, and in a compacted topic the copies replace values."""
    if missing := sorted(RecordCopy.__required_keys__ - copy.keys()):
        raise KeyError(missing[0])
    names = tuple(copy["targets"])
    seen = context.observe(SnapshotRequest(names, settings=tuple(Entity("topic", name) for name in names)))
    for name in filter(seen.topics.__contains__, names):
        values = {config.name: config.value for config in seen.settings.get(Entity("topic", name), ())}
        replaces = "compact" in (values.get("cleanup.policy") or "compact") and not copy["targets"][name]["is_empty"]
        topic = Resource("topic", name)
        yield Effect(Risk.DESTRUCTIVE if replaces else Risk.DISRUPTIVE, resource=topic, deletes=replaces)
    if copy["group"]:
        yield Effect(Risk.DISRUPTIVE, resource=None if copy["source_cluster"] else Resource("group", copy["group"]))


@action(COPY_ACTION, _effects, words="copy records", explains_errors=True)
def copy_records(session: Session, arguments: RecordCopy, dry: bool) -> Outcomes | RunningAction:
    if dry:
        return {}
    from logctl.admin.copying.run import run_copy

    return run_copy(session, arguments)


def _check_steps(plan: Plan, session: Session, read: Observe) -> Plan:
    for copy in copies_in(plan):
        with naming_bad_arguments(len(plan.steps) - 1), source_session(session, copy["source_cluster"]) as source:
            check_topics(session, source, copy)
            for name, reason in internal_topics(session, copy["targets"]).items():
                raise Declined(f"cannot copy records to topic {name}: {reason}", "name another target")
            if copy["group"] and copy["source_cluster"]:
                check_other_guard(source, copy["group"])
            plan = _with_progress(plan, copy)
        if copy.get("skips_unreadable"):  # the plans of earlier releases list no allowed kinds
            plan = plan.allowing(UNREADABLE)
    return plan


def _with_progress(plan: Plan, copy: RecordCopy) -> Plan:
    """Return the plan with texts that say what the earlier runs have left."""
    if (rest := remaining_copy(copy))["spans"] == copy["spans"]:
        return plan
    sentence = copy_sentence(rest, noun="more record")
    steps = tuple(step._replace(sentence=sentence) if step.arguments == copy else step for step in plan.steps)
    lines = [line for line in plan.summary if not line.startswith(_LEFT)]
    return plan._replace(steps=steps, summary=(*lines, _LEFT + spans_text(rest)))


def _refuse_undo(changes: Sequence[Change], snapshot: Snapshot, target: ClusterTarget) -> None:
    hint = (
        f"move the target's groups past the copies with {Command('group reset')}, or delete a target that the copy "
        "created"
    )
    raise OperationFailed("a copy of records cannot be undone, not even an unfinished copy", hint)


COPY_KIND: Final = ResourceKind(
    "copy",
    actions=(copy_records,),
    consequences=(record_consequences, reader_consequences),
    check_steps=_check_steps,
    check_undo=_refuse_undo,
    applies_despite_failure=True,
    shown_by="record offsets",
    previews_states=False,
    names_plan=True,
)
