"""The shell's commands of the registered reads and changes, made from their definitions in `admin/catalogue`.

Positional arguments are positional here as well, the others are options with the flags that all changes share. Flags
that only the shell has, such as those of Apache's tools with a grammar of their own, are added by a function of the
noun's module:

    def with_apache_flags(arguments, *, entity_name: Annotated[str | None, typer.Option(..., hidden=True)] = None): ...

It gets the arguments by name and its own flags, and returns the arguments to go on with, or the operation itself.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterator, Mapping, Sequence
from enum import Enum
from functools import cached_property, partial
from types import MappingProxyType
from typing import TYPE_CHECKING, Annotated, Any, Final

import typer
from typer.models import CommandInfo

from logctl.admin.catalogue.read_registry import Poll, RegisteredRead, with_cluster_id
from logctl.admin.changes.registry import CatalogueEntry, RegisteredChange, entries_of, find, module_of
from logctl.admin.listings.listing import Listing, View
from logctl.cli.shell.command import Command, ReadMode, changing, polling
from logctl.cli.shell.exits import Exit
from logctl.cli.shell.repeats import OTHER_SPELLING
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.changes.arguments import ChangeArgument
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session

Arguments = dict[str, Any]
"""Names of arguments with their values."""
ShellFlags = Callable[..., "dict[str, Any] | Operation | Unresolved"]
"""(arguments, *, flags of the shell alone) -> arguments, or an operation."""

_EXIT_CODES: Final = {"ok": Exit.DONE, "failed": Exit.REFUSED, "pending": Exit.UNKNOWN, "differs": Exit.CHANGES}
_REPEATED: Final = (tuple, dict)
_TYPES: Final[dict[type, Any]] = {bool: bool, int: int | None, float: float | None, str: str | None}
"""Type of an argument -> its type for Typer; a list for every other."""


def add_noun(
    app: typer.Typer,
    noun: str,
    shell_flags: Mapping[str, ShellFlags] = MappingProxyType({}),
    subgroups: Mapping[str, str] = MappingProxyType({}),
    read_modes: Mapping[str, ReadMode] = MappingProxyType({}),
) -> typer.Typer:
    """Add a noun with its reads and changes; its help is the docstring of its catalogue module. `subgroups`: the help
    of each first word of verbs that have two. `read_modes`: by verb."""
    group = typer.Typer(no_args_is_help=True, help=module_of(noun).__doc__)
    for name, text in subgroups.items():
        group.add_typer(typer.Typer(no_args_is_help=True, help=text), name=name)
    add_reads(group, noun, read_modes)
    add_changes(group, noun, shell_flags)
    app.add_typer(group, name=noun)
    return group


def add_reads(app: typer.Typer, noun: str, modes: Mapping[str, ReadMode] = MappingProxyType({})) -> None:
    """Add the command of every read of the noun."""
    for read in entries_of(noun, RegisteredRead).values():
        _add(app, read, partial(_read_command, read, modes.get(read.verb)))


def add_changes(
    app: typer.Typer, noun: str, shell_flags: Mapping[str, ShellFlags] = MappingProxyType({}), own: Sequence[str] = ()
) -> None:
    """Add the command of every change of the noun. `shell_flags`: by verb. `own`: verbs that the caller adds."""
    for verb, change in entries_of(noun, RegisteredChange).items():
        if verb not in own:
            _add(app, change, partial(_change_command, change, shell_flags.get(verb)))


def _add(app: typer.Typer, entry: CatalogueEntry, make: Callable[[], Command]) -> None:
    *groups, verb = entry.verb.split()
    commands = (_subgroup(app, groups[0]) if groups else app).registered_commands
    commands.append(_LazyCommand(verb, make, hidden=bool(entry.replaced_by)))
    for alias in ("ls", *entry.aliases) if verb == "list" else entry.aliases:
        commands.append(_LazyCommand(alias, make, hidden=True))


class _LazyCommand(CommandInfo):
    """A command whose function is made when Typer asks for it: a noun has many verbs, and a command line names one."""

    def __init__(self, name: str, make: Callable[[], Command], *, hidden: bool) -> None:
        super().__init__(name, hidden=hidden)
        del self.callback
        self._make = make

    @cached_property
    def callback(self) -> Command:  # type: ignore[override]  # an attribute there
        return self._make()


def _subgroup(app: typer.Typer, name: str) -> typer.Typer:
    """Return the group of commands that a verb of two words lies in; the noun's module adds it, with its help."""
    [subgroup] = [group.typer_instance for group in app.registered_groups if group.name == name]
    assert subgroup is not None
    return subgroup


def _read_command(read: RegisteredRead, mode: ReadMode | None) -> Command:
    def begin(session: Session, **given: Any) -> Poll:
        poll = read.poller({field.name: _value(field, given) for field in read.fields})
        return lambda renewed: _completed(poll(renewed), read.listing, renewed)

    _describe(begin, read, [f"{read.command} {words}".rstrip() for words in read.example.splitlines() or [""]])
    return polling(begin, read.listing, read.watch, mode)


def _completed(view: View, listing: Listing, session: Session) -> View:
    """Return the view with its exit code, and with the cluster id where its document has that field."""
    return with_cluster_id(view, listing, session)._replace(code=_EXIT_CODES[view.outcome])


def _change_command(change: RegisteredChange, shell_flags: ShellFlags | None) -> Command:
    def build(session: Session, **given: Any) -> Operation | Unresolved:
        arguments = {field.name: _value(field, given) for field in change.fields}
        change.refuse_empty({name: value for name, value in arguments.items() if not _is_absent(value)})
        meant = arguments if shell_flags is None else shell_flags(arguments, **given)
        return change.operation(meant) if isinstance(meant, dict) else meant

    parameters = []
    if shell_flags is not None:
        # Only the flags' own annotations are evaluated: the others exist for type checkers.
        flags = [*inspect.signature(shell_flags).parameters.values()][1:]
        parameters = [flag.replace(annotation=eval(flag.annotation, shell_flags.__globals__)) for flag in flags]
    _describe(build, change, [change.command_line(change.example)], parameters)
    return changing(build)


def _describe(
    command: Command, entry: CatalogueEntry, examples: Sequence[str], shell_flags: Sequence[inspect.Parameter] = ()
) -> None:
    """Give the function the name, signature and help that Typer reads."""
    session = inspect.Parameter("session", inspect.Parameter.POSITIONAL_OR_KEYWORD)
    parameters = [parameter for field in entry.fields for parameter in _parameters(field)]
    command.__signature__ = inspect.Signature([session, *parameters, *shell_flags])  # type: ignore[attr-defined]
    command.catalogue_name = entry.name  # type: ignore[attr-defined]
    command.__name__ = entry.verb.replace("-", "_")
    paragraphs = [entry.details]
    if entry.replaced_by:
        paragraphs.append(f"This command is not listed. Use `logctl {entry.replaced_by}` instead.")
    title = "Examples" if len(examples) > 1 else "Example"
    paragraphs.append(f"\b\n{title}:\n" + "".join(f"  {line}\n" for line in examples))
    command.__doc__ = "\n\n".join(paragraphs)


def with_arguments_of(noun: str, verb: str, names: Sequence[str]) -> Callable[[Command], Command]:
    """Decorate a shell command so that it also takes these arguments of a change, with the same flags and help. The
    function gets them as its second parameter, by name, and its own flags behind that."""

    def decorate(command: Command) -> Command:
        fields = find(noun, verb).fields_named(*names)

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
            parameter.replace(
                kind=inspect.Parameter.KEYWORD_ONLY, annotation=eval(parameter.annotation, command.__globals__)
            )
            for parameter in own
        ]
        build.__signature__ = inspect.Signature([session, *parameters])  # type: ignore[attr-defined]
        build.__name__, build.__doc__, build.__module__ = command.__name__, command.__doc__, command.__module__
        return build

    return decorate


def _parameters(field: ChangeArgument) -> Iterator[inspect.Parameter]:
    """Yield the Typer parameter of an argument, and a hidden option for its other spellings."""
    repeated = field.type in _REPEATED
    kind = _shell_type(field)
    default = None if repeated else field.default
    if field.positional:
        shown = typer.Argument(metavar=_metavar(field), help=field.about.help)
    else:
        more = " May be repeated." if repeated else ""
        metavar = field.about.value or "|".join(field.choices) or None
        flags = field.option, *field.about.aliases
        shown = typer.Option(*flags, metavar=metavar, help=f"{field.about.help}{more}", hidden=field.about.hidden)
    yield _parameter(field.name, Annotated[kind, shown], default)
    if field.about.also:
        hidden = typer.Option(*field.about.also, metavar=field.about.value or None, hidden=True)
        yield _parameter(_also(field), Annotated[kind, hidden], False if field.type is bool else None)


def _shell_type(field: ChangeArgument) -> Any:
    if issubclass(field.type, Enum):
        return field.type | None
    if field.is_total:
        return str | None  # Typer would drop the sign of +2
    return _TYPES.get(field.type, list[int] | None if field.element is int else list[str] | None)


def _parameter(name: str, annotation: Any, default: Any) -> inspect.Parameter:
    return inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY, default=default, annotation=annotation)


def _metavar(field: ChangeArgument) -> str:
    value = field.about.value or field.name.upper()
    return f"{value if field.required else f'[{value}]'}{'...' if field.type in _REPEATED else ''}"


def _also(field: ChangeArgument) -> str:
    return f"{field.name}{OTHER_SPELLING}"


def _value(field: ChangeArgument, given: dict[str, Any]) -> Any:
    """Take the argument out of what Typer gives. Raises UsageError when a positional argument and its flag have
    different values. The parser has already merged the spellings of an option."""
    value, also = given.pop(field.name), given.pop(_also(field), None)
    if _is_absent(also) or also == value:
        return value
    if _is_absent(value) or value == field.default:
        return also
    if field.type in _REPEATED and field.about.also_adds:
        return [*value, *also]
    first, second = (argument[0] if isinstance(argument, list) else argument for argument in (value, also))
    shown = field.about.value or field.name.upper()
    raise UsageError(f"two different values were given for {shown}: {first} and {second}")


def _is_absent(value: Any) -> bool:
    """Return whether an argument was left out. Zero is a value."""
    return value is None or value is False or value == []
