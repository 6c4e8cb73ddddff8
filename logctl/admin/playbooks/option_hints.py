"""Adds to a change's error how the playbook sets the options that the error names."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager

from logctl.admin.changes.registry import find
from logctl.admin.expressions.expressions import Expression, Template
from logctl.admin.playbooks.model import ChangeStep, Playbook
from logctl.common.errors import LogctlError


@contextmanager
def explaining_options(step: ChangeStep, playbook: Playbook) -> Iterator[None]:
    """Extend the hint of an error that is raised inside. The error's own sentences and commands stay as they are."""
    try:
        yield
    except LogctlError as error:
        if forms := ", ".join(_playbook_forms(step, playbook, error.with_hint())):
            error.hint = "; ".join(filter(None, [error.hint, f"in this playbook, {forms}"]))
        raise


def _playbook_forms(step: ChangeStep, playbook: Playbook, text: str) -> Iterator[str]:
    """Yield the parameter that the step passes to each option in the text, or else the step's argument. An option
    within a whole command gets no argument, because that command can be run as it is."""
    change, parameters = find(step.noun, step.verb), {parameter.name for parameter in playbook.parameters}
    text = re.sub(rf"`(?!{change.command})logctl [^`]*`", "", text)
    options, loose_options = (re.findall(r"--[a-z-]+", part) for part in (text, re.sub(r"logctl [^`;]*", "", text)))
    for field in change.fields:
        option, value = field.option.partition("/")[0], "true" if field.type is bool else "VALUE"
        match step.arguments.get(field.name):
            case Template(pieces=[Expression(text=name)]) if name in parameters and option in options:
                yield f"{option} is `-p {name}={value}`"
            case _ if option in loose_options:
                yield f"{option} is `{field.name}: {value}` in the step's `with`"
