"""logctl tier: the catalogue's commands, and `verify --repair`, which runs `repair`."""

from __future__ import annotations

import inspect
from typing import Annotated, Any, Final

import typer

from logctl.cli.shell.command import Command
from logctl.cli.shell.registered import add_noun
from logctl.common.errors import UsageError

_REPAIR: Final = inspect.Parameter(
    "repair",
    inspect.Parameter.KEYWORD_ONLY,
    default=False,
    annotation=Annotated[
        bool, typer.Option("--repair", help="Upload missing and damaged objects again, as `logctl tier repair` does.")
    ],
)
_FLAGS: Final = {"plan_file": "--plan"}
"""Those that are not named as their parameters are."""


def register(app: typer.Typer) -> None:
    """Add `logctl tier`."""
    commands = {one.name: one for one in add_noun(app, "tier").registered_commands}
    verify, repair = commands["verify"].callback, commands["repair"].callback
    assert verify is not None
    assert repair is not None
    commands["verify"].callback = _with_repair(verify, repair)


def _with_repair(verify: Command, repair: Command) -> Command:
    """A command with the parameters of both, which refuses those that the chosen one lacks."""
    of_verify, of_repair = (dict(inspect.signature(one).parameters) for one in (verify, repair))
    parameters = {**of_verify, "repair": _REPAIR, **of_repair, **of_verify}

    def command(**given: Any) -> Any:
        is_repair = given.pop("repair")
        chosen, taken = (repair, of_repair) if is_repair else (verify, of_verify)
        for name in sorted(given.keys() - taken.keys() - {"place"}):
            if given[name] != parameters[name].default:
                flag = _FLAGS.get(name, f"--{name.replace('_', '-')}")
                problem = "cannot be combined with" if is_repair else "requires"
                raise UsageError(f"{flag} {problem} --repair", f"leave out {flag}")
        return chosen(**{name: given[name] for name in taken})

    vars(command).update(vars(verify), __signature__=inspect.Signature(list(parameters.values())))
    command.__annotations__ = {name: one.annotation for name, one in parameters.items()}
    command.__name__, command.__doc__, command.__module__ = verify.__name__, verify.__doc__, verify.__module__
    return command
