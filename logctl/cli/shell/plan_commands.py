"""Which plans of a file a command carries out: those with a step that it could have planned itself.

`topic delete` with a plan that only creates topics is a mix-up of files. A plan of `state apply` has steps of several
commands, and each of these carries it out."""

from __future__ import annotations

from logctl.admin.changes.operation import Plan
from logctl.admin.changes.registry import CatalogueEntry, changes, entries_of, is_noun
from logctl.admin.command_nesting import nested, unnested
from logctl.admin.plugins import service_commands
from logctl.common.advice import Command
from logctl.common.errors import UsageError


def actions_of(words: str) -> set[str]:
    """Return the actions of the steps that a command plans: 'topic delete'. Empty for a command that declares none."""
    noun, _, verb = " ".join(unnested(words.split())).partition(" ")
    entry = entries_of(noun, CatalogueEntry).get(verb) if is_noun(noun) else service_commands().get(words)
    return set(entry.actions.split()) if entry else set()


def refuse_other_plan(plan: Plan, command: str, path: str) -> None:
    """Raise UsageError when no step of the plan is one of the command's ('logctl topic delete'), naming a command that
    carries it out."""
    words, needed = command.removeprefix("logctl "), {step.action for step in plan.steps}
    if not needed or not (planned := actions_of(words)) or needed & planned:
        return
    names = [change.name for change in changes()]
    commands = {name: actions_of(name) for name in (*names, *service_commands())}
    if not needed <= set().union(*commands.values()):
        return  # an action that does not exist is refused later, with its place in the file
    fitting = next((name for name, actions in commands.items() if needed <= actions), "")
    hint = fitting and f"run the plan with {Command(t'{nested(fitting.split())} --plan {path}')}"
    raise UsageError(f"{path} is not a plan for `{words}`: the plan would {plan.steps[0].sentence}", hint)
