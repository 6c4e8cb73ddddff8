"""Compares the changes of a running playbook with the plan that the operator has confirmed.

A run plans each change again, so a loop, a pattern or a condition can select more than the plan showed. Figures differ
too while clients work: a trim finds more records, a group has other offsets. A step is therefore confirmed if the plan
had that very step, or the same command with the same action on the same resources. A command that could not be planned
in advance is confirmed for the resources that its arguments name.
"""

from __future__ import annotations

from collections.abc import Iterable

from logctl.admin.changes.action import action_facts, trimmed_topics
from logctl.admin.changes.operation import Plan, Step
from logctl.admin.changes.risk import Risk
from logctl.admin.expressions.expressions import shown
from logctl.admin.playbooks.model import ChangeStep
from logctl.admin.playbooks.planning import PlannedStep, PlaybookPlan
from logctl.common.errors import StalePlan


class ConfirmedWork:
    """The steps that a run may take without a further confirmation. A `command` has its arguments evaluated."""

    def __init__(self, planned: Iterable[PlannedStep]) -> None:
        self._steps: set[str] = set()
        self._resources: dict[tuple[str, str], set[str]] = {}
        """The names of the confirmed resources, by command and action."""
        self._deferred_commands: set[str] = set()
        self._own_acls: set[str] = set()
        """The ACLs that the plan adds. Their removal by a later step cannot be planned before they exist."""
        for step in planned:
            if step.command is not None and step.plan is not None:
                self.add(step.command, step.plan)
                self._own_acls.update(name for (kind, name), _, after in step.plan.changes if kind == "acl" and after)
            elif step.command is not None:
                self._deferred_commands.add(shown(step.command))

    def add(self, command: ChangeStep, plan: Plan) -> None:
        """Count the plan of a command as confirmed."""
        command_text = shown(command)
        for step in filter(_is_harmful, plan.steps):
            self._steps.add(_identity(step))
            self._resources.setdefault((command_text, step.action), set()).update(_resource_names(plan, step))

    def unplanned(self, command: ChangeStep, plan: Plan) -> list[str]:
        """Return the sentences of the plan's harmful steps that were not confirmed."""
        command_text = shown(command)
        named = _argument_names(command) | self._own_acls if command_text in self._deferred_commands else None
        sentences = []
        for step in filter(_is_harmful, plan.steps):
            confirmed = self._resources.get((command_text, step.action), named)
            if _identity(step) not in self._steps and (confirmed is None or _resource_names(plan, step) - confirmed):
                sentences.append(step.sentence)
        return sentences


def refuse_unshown(planned: PlaybookPlan, key: str, plan: Plan) -> None:
    """Raise StalePlan if a plan that comes from another machine's entries has a step that the preview lacked. The undo
    of a move gets its default throttle only when it runs."""
    previews = [step.plan for step in planned.steps if step.key == key and step.plan is not None]
    previewed = {(step.action, step.about) for preview in previews for step in preview.steps}
    has_move = any(action == "replicas.move" for action, _ in previewed)
    for step in plan.steps:
        if (step.action, step.about) not in previewed and not (has_move and step.action.startswith("throttles.")):
            raise StalePlan(f"playbook step {key} was not started, because the preview did not show: {step.sentence}")


def _is_harmful(step: Step) -> bool:
    return step.risk is Risk.DESTRUCTIVE or (step.risk is Risk.DISRUPTIVE and action_facts(step.action).harms_clients)


def _identity(step: Step) -> str:
    return shown([step.action, step.arguments])


def _resource_names(plan: Plan, step: Step) -> set[str]:
    resources = step.about or [effect.resource for effect in plan.effects if effect.resource]
    return set(trimmed_topics(step)) or {resource.name for resource in resources}


def _argument_names(command: ChangeStep) -> set[str]:
    """Return the command's values as text; of `orders:0` also the topic."""
    lists = (value if isinstance(value, list) else [value] for value in command.arguments.values())
    texts = {shown(entry) for entries in lists for entry in entries}
    return texts | {text.partition(":")[0] for text in texts}
