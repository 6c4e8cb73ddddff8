"""The shell's commands of the registered changes: made from the descriptions of arguments in `admin/changes/registry`.

Positional arguments are positional here as well, the others are options with the flags that all changes share. Flags
that only the shell has, such as those of Apache's tools with a grammar of their own, are added by a function of the
noun's module:

    def with_apache_flags(arguments, *, entity_name: Annotated[str | None, typer.Option(..., hidden=True)] = None): ...

It gets the arguments by name and its own flags, and returns the arguments to go on with, or the operation itself.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cached_property
from types import MappingProxyType
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer
from typer.models import CommandInfo

from logctl.admin.changes.registry import RegisteredChange, changes_of, find
from logctl.cli.shell.command import Command, changing
from logctl.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.changes.arguments import ChangeArgument
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session

Arguments = dict[str, Any]
"""Names of arguments with their values."""
ShellFlags = Callable[..., "dict[str, Any] | Operation | Unresolved"]
"""(arguments, *, flags of the shell alone) -> arguments, or an operation."""

_REPEATED: Final = (tuple, dict)
_TYPES: Final[dict[type, Any]] = {bool: bool, int: int | None, float: float | None, str: str | None}
"""Type of an argument -> its type for Typer; a list of texts for every other."""


def add_changes(app: typer.Typer, noun: str, shell_flags: Mapping[str, ShellFlags] = MappingProxyType({})) -> None:
    """Add the command of every change of the noun. `shell_flags`: by verb."""
    for verb, change in changes_of(noun).items():
        *groups, last = verb.split()
        app_of_verb = _subgroup(app, groups[0]) if groups else app
        app_of_verb.registered_commands.append(_ChangeCommand(last, change, shell_flags.get(verb)))


class _ChangeCommand(CommandInfo):
    """The command of a change. Its function is made when Typer asks for it: a noun has many changes, of which a command
    line names one at most."""

    def __init__(self, name: str, change: RegisteredChange, shell_flags: ShellFlags | None) -> None:
        super().__init__(name, hidden=bool(change.replaced_by))
        del self.callback
        self._change, self._shell_flags = change, shell_flags

    @cached_property
    def callback(self) -> Command:  # type: ignore[override]  # an attribute there
        return command_of(self._change, self._shell_flags)


def _subgroup(app: typer.Typer, name: str) -> typer.Typer:
    """The group of commands that a verb of two words lies in; the noun's module adds it, with its help."""
    [found] = [one.typer_instance for one in app.registered_groups if one.name == name]
    assert found is not None
    return found


def command_of(change: RegisteredChange, shell_flags: ShellFlags | None = None) -> Command:
    """The function that Typer makes the command from."""

    def build(session: Session, **given: Any) -> Operation | Unresolved:
        arguments = {field.name: _value(field, given) for field in change.fields}
        meant = arguments if shell_flags is None else shell_flags(arguments, **given)
        return change.operation(meant) if isinstance(meant, dict) else meant

    parameters = [parameter for field in change.fields for parameter in _parameters(field)]
    if shell_flags is not None:
        # Only the flags' own annotations are evaluated: the others exist for type checkers.
        flags = [*inspect.signature(shell_flags).parameters.values()][1:]
        parameters += [one.replace(annotation=eval(one.annotation, shell_flags.__globals__)) for one in flags]
    session = inspect.Parameter("session", inspect.Parameter.POSITIONAL_OR_KEYWORD)
    build.__signature__ = inspect.Signature([session, *parameters])  # type: ignore[attr-defined]
    build.__name__ = change.verb.replace("-", "_")
    alias = f"\n\nThis command is kept for existing scripts. Use `logctl {change.replaced_by}` instead."
    details = change.details + (alias if change.replaced_by else "")
    build.__doc__ = f"{details}\n\n\b\nExample:\n  {change.command_line(change.example)}\n"
    return changing(build)


def with_arguments_of(noun: str, verb: str, names: Sequence[str]) -> Callable[[Command], Command]:
    """For a command that lists: it takes these arguments of a change as well, with the same flags and help. The
    function gets them as its second parameter, by name, and its own flags behind that."""

    def decorate(command: Command) -> Command:
        fields = [field for field in find(noun, verb).fields if field.name in names]

        def build(session: Session, **given: Any) -> Any:
            taken = {field.name: _value(field, given) for field in fields}
            arguments = {
                field.name: field.default if taken[field.name] is None else field.convert(taken[field.name])
                for field in fields
            }
            return command(session, arguments, **given)

        session, _, *own = inspect.signature(command).parameters.values()
        parameters = [parameter for field in fields for parameter in _parameters(field)]
        # Only the flags' own annotations are evaluated: the others exist for type checkers.
        parameters += [
            one.replace(kind=inspect.Parameter.KEYWORD_ONLY, annotation=eval(one.annotation, command.__globals__))
            for one in own
        ]
        build.__signature__ = inspect.Signature([session, *parameters])  # type: ignore[attr-defined]
        build.__name__, build.__doc__, build.__module__ = command.__name__, command.__doc__, command.__module__
        return build

    return decorate


def _parameters(field: ChangeArgument) -> Iterator[inspect.Parameter]:
    """The argument or option, and the hidden option of the names that it has besides."""
    repeated = field.type in _REPEATED
    kind = _TYPES.get(field.type, list[str] | None)
    default = None if repeated else field.default
    if field.positional:
        shown = typer.Argument(metavar=_metavar(field), help=field.about.help)
    else:
        more = " May be repeated." if repeated else ""
        metavar = field.about.value or "|".join(field.choices) or None
        shown = typer.Option(field.option, metavar=metavar, help=f"{field.about.help}{more}")
    yield _parameter(field.name, Annotated[kind, shown], default)
    if field.about.also:
        hidden = typer.Option(*field.about.also, metavar=field.about.value or None, hidden=True)
        kind = list[str] | None if field.type is str else kind  # a second name is refused, not taken for the first
        yield _parameter(_also(field), Annotated[kind, hidden], False if field.type is bool else None)


def _parameter(name: str, annotation: Any, default: Any) -> inspect.Parameter:
    return inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY, default=default, annotation=annotation)


def _metavar(field: ChangeArgument) -> str:
    value = field.about.value or field.name.upper()
    return f"{value if field.required else f'[{value}]'}{'...' if field.type in _REPEATED else ''}"


def _also(field: ChangeArgument) -> str:
    return f"{field.name}_also"


def _value(field: ChangeArgument, given: dict[str, Any]) -> Any:
    """Take the argument out of what Typer gives. Raises UsageError when it was given twice, with different values."""
    value, also = given.pop(field.name), given.pop(_also(field), None)
    if field.type is str and also:
        value, *more = dict.fromkeys([*([] if value is None else [value]), *also])
        also = more[0] if more else None
    if _is_absent(also) or also == value:
        return value
    if _is_absent(value):
        return also
    if field.type in _REPEATED and (field.about.also_adds or not field.positional):
        return [*value, *also]
    first, second = (one[0] if isinstance(one, list) else one for one in (value, also))
    raise UsageError(f"two {field.noun}s were named: {first} and {second}")


def _is_absent(value: Any) -> bool:
    """Zero is a value."""
    return value is None or value is False or value == []
