"""Writes the options that a change's errors name as a playbook writes them: `if_not_exists: true`."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import Final

from logctl.admin.changes.registry import find
from logctl.admin.expressions.expressions import Expression, Template
from logctl.admin.playbooks.model import ChangeStep, Playbook
from logctl.common.errors import LogctlError, UsageError

_COMMAND_OR_OPTION: Final = re.compile(r"`logctl [^`]*`|`--[a-z-]+`|(?<![\w`'\"-])--[a-z][a-z-]*")


@contextmanager
def playbook_spelling(step: ChangeStep, playbook: Playbook) -> Iterator[None]:
    """Rewrite the options of the step's change in an error that is raised inside. Quoted commands stay as they are."""
    try:
        yield
    except LogctlError as error:
        spellings = _spellings(step, playbook)

        def respelt(text: str) -> str:
            return _COMMAND_OR_OPTION.sub(lambda match: spellings.get(match[0].strip("`"), match[0]), text)

        error.hint = respelt(error.hint)
        if isinstance(error, UsageError):  # other messages name resources, and a name may look like an option
            error.message = respelt(error.message)
        raise


def _spellings(step: ChangeStep, playbook: Playbook) -> dict[str, str]:
    """Return each option's argument, or the playbook's parameter where the step passes a parameter on."""
    parameters = {parameter.name for parameter in playbook.parameters}
    spellings = {}
    for field in find(step.noun, step.verb).fields:
        value = step.arguments.get(field.name)
        pieces = value.pieces if isinstance(value, Template) else ()
        option = field.option.partition("/")[0]
        if len(pieces) == 1 and isinstance(pieces[0], Expression) and pieces[0].text in parameters:
            spellings[option] = f"-p {pieces[0].text}=true" if field.type is bool else f"the parameter {pieces[0].text}"
        else:
            spellings[option] = f"`{field.name}: true`" if field.type is bool else f"`{field.name}`"
    return spellings
