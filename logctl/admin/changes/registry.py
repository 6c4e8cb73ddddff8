"""Every change that front ends offer, by noun and verb: what it takes, what it can cost, and the operation it builds.

Theory of operation
-------------------
A change is a function in `catalogue/<noun>.py`, named after its verb. Its signature describes its arguments:

    @change(actions="topic.delete", risk=Risk.DESTRUCTIVE, example={"topics": ["orders"]})
    def delete(
        topics: Annotated[tuple[str, ...], Argument("The names of the topics.", "TOPIC")],
        *,
        if_exists: Annotated[bool, Argument("Accept a topic that does not exist.")] = False,
    ) -> Operation:
        '''Delete topics with every record in them.

        Details, for front ends that have room for them.
        '''

Parameters before the `*` are positional in the shell, those after it are options. The shell's commands, the forms of
the dashboard and the steps of playbooks are made from it, and all of them pass plain values. The example is shown in
the command's help. Nothing here connects to a cluster: an operation names in `wants` what its plan depends on, and a
function that has to ask before it can name that returns an `Unresolved`, which the runner resolves.

A catalogue module is imported when its noun is asked for, so that a short command does not pay for all of them. Every
module there is a noun, except those with an underscore in their name, which hold what nouns share. A service keeps the
catalogue module of its noun in its own folder, and names the module in a `ServiceCommand`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from functools import cached_property
from importlib import import_module
from inspect import getdoc
from types import ModuleType
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.changes.arguments import ChangeArgument, fields_of
from logctl.admin.changes.risk import Risk
from logctl.admin.command_nesting import nested
from logctl.admin.plugins import load_module, service_commands
from logctl.common.advice import AdvisedCluster, Command
from logctl.common.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved

    Build = Callable[..., Operation | Unresolved]

Restrictions = tuple[str | tuple[str, ...], ...]

_CATALOGUE: Final = "logctl.admin.catalogue"
_LISTED_FIRST: Final = (
    "topic", "partition", "reassign", "logdir", "compact", "group", "stream", "config", "acl", "quota", "user",
    "token", "txn", "cluster", "node", "state",
)  # fmt: skip
"""The order in which front ends list nouns; other nouns follow by name."""


class CatalogueEntry:
    """A function of the catalogue, with its name, description and arguments. The module gives the noun, and the
    function's name the verb, unless `verb` is given: 'preset producer'. `aliases`: hidden spellings of the verb.
    `replaced_by`: the command to use instead of an entry that exists for a bundled playbook, and is not listed.
    `actions`: those of the steps that the command plans, separated by spaces; a file for --plan must have one."""

    def __init__(
        self, function: Callable[..., Any], verb: str, aliases: tuple[str, ...], actions: str, replaced_by: str = ""
    ) -> None:
        self.noun = _noun_of(function.__module__)
        self.verb = verb or function.__name__.strip("_").replace("_", "-")
        self.aliases = aliases
        self.replaced_by = replaced_by
        self.actions = actions
        self._function = function

    @property
    def name(self) -> str:
        """Return the noun and the verb, such as 'topic delete'."""
        return f"{self.noun} {self.verb}"

    @property
    def command(self) -> str:
        """Return the shell's command without arguments: 'logctl sql query pause'."""
        return " ".join(["logctl", *nested(self.name.split())])

    @property
    def summary(self) -> str:
        return self.details.partition("\n\n")[0].replace("\n", " ")

    @property
    def details(self) -> str:
        """Return the whole description, the summary first."""
        return getdoc(self._function) or ""

    @cached_property
    def fields(self) -> tuple[ChangeArgument, ...]:
        return fields_of(self._function)

    def fields_named(self, *names: str) -> list[ChangeArgument]:
        return [field for field in self.fields if field.name in names]

    def _checked(self, arguments: Mapping[str, Any]) -> dict[str, Any]:
        """Return the converted arguments; None means not given. Raises UsageError for an argument that is unknown,
        missing or of another type."""
        given = self._converted(arguments)
        for field in self.fields:
            if field.required and given.get(field.name) in (None, "", (), {}):
                usage = f"`{self.command} --help` lists the arguments"
                raise UsageError(field.missing, field.about.missing_hint or usage)
        return given

    def advised(self, arguments: Mapping[str, Any], on: AdvisedCluster | None = None) -> Command:
        """Return the shell's command with these arguments, for the selected cluster or for the cluster `on`."""
        given = self._converted(arguments)
        positional: list[str] = []
        options: list[str] = []
        for field in self.fields:
            if field.name in given and given[field.name] != field.default:
                (positional if field.positional else options).extend(field.words(given[field.name]))
        words = [*positional, *options]
        if any(word.startswith("-") for word in positional):
            words = [*options, "--", *positional]
        return Command(t"{self.command.split()[1:]} {words}", on)

    def command_line(self, arguments: Mapping[str, Any]) -> str:
        """Return the shell's line with these arguments, which selects no cluster."""
        from logctl.common.system import shell_words

        return shell_words.join(["logctl", *self.advised(arguments).words])

    def _converted(self, arguments: Mapping[str, Any]) -> dict[str, Any]:
        fields = {field.name: field for field in self.fields}
        for name in arguments:
            if name not in fields:
                raise UsageError(f"`{self.name}` has no argument {name!r}", _near("argument", name, fields))
        return {name: fields[name].convert(value) for name, value in arguments.items() if value is not None}


class RegisteredChange(CatalogueEntry):
    """One change. `risk` is the most that it can cost; a plan may cost less. `example`: arguments by name.
    `restricted_by`: the optional arguments without which the change applies to more; of the arguments in an inner
    tuple, any one restricts the change."""

    def __init__(
        self, build: Build, risk: Risk, example: Mapping[str, Any], restricted_by: Restrictions, **naming: Any
    ) -> None:
        super().__init__(build, **naming)
        self.risk = risk
        self.example = example
        self.restricted_by = [(names,) if isinstance(names, str) else names for names in restricted_by]

    def refuse_empty(self, written: Mapping[str, Any]) -> None:
        """Raise UsageError for an argument that was written without a value, as an unset variable leaves it: an empty
        text, or a restriction that is null or an empty list. Such an argument must not count as left out."""
        for field in self.fields:
            value = written.get(field.name)
            if field.type is str and not field.required and value == "":
                raise UsageError(
                    f"the argument `{field.name}` of `{self.name}` is empty",
                    "give the argument a value, or leave the argument out",
                )
        for names in self.restricted_by:
            given = {name: written[name] for name in names if name in written}
            if given and all(value is False or value in (None, (), []) for value in given.values()):
                raise UsageError(
                    f"the argument `{min(given)}` of `{self.name}` is empty, so it would not restrict the change",
                    "give the argument a value or skip the step with `when`; for no restriction, omit the argument",
                )

    def operation(self, arguments: Mapping[str, Any]) -> Operation | Unresolved:
        """Return the operation for arguments by name. Raises UsageError."""
        operation: Operation | Unresolved = self._function(**self._checked(arguments))
        return operation


def change(
    *,
    actions: str,
    example: Mapping[str, Any],
    risk: Risk = Risk.SAFE,
    verb: str = "",
    aliases: tuple[str, ...] = (),
    replaced_by: str = "",
    restricted_by: Restrictions = (),
) -> Callable[[Build], RegisteredChange]:
    """Register a function of a catalogue module as a change."""
    return lambda build: RegisteredChange(
        build, risk, example, restricted_by, verb=verb, aliases=aliases, replaced_by=replaced_by, actions=actions
    )


def nouns() -> tuple[str, ...]:
    """Return every noun of the catalogue."""
    from pkgutil import iter_modules

    modules = [module.name for module in iter_modules(import_module(_CATALOGUE).__path__) if module.name.isalpha()]
    declared = [word for word, command in service_commands().items() if command.catalogue]
    return tuple(dict.fromkeys([*_LISTED_FIRST, *sorted(modules + declared)]))


def is_noun(word: str) -> bool:
    return word in _LISTED_FIRST or (word.isalpha() and word in nouns())


def module_of(noun: str) -> ModuleType:
    command = service_commands().get(noun)
    return load_module(command.catalogue if command else f"{_CATALOGUE}.{noun}")


def _noun_of(module: str) -> str:
    declared = (
        word for word, command in service_commands().items() if command.catalogue and module.endswith(command.catalogue)
    )
    return next(declared, module.rpartition(".")[2].partition("_")[0])


def entries_of[Entry: CatalogueEntry](noun: str, kind: type[Entry]) -> dict[str, Entry]:
    """Return the changes or the reads of a noun, by verb."""
    return {entry.verb: entry for entry in vars(module_of(noun)).values() if isinstance(entry, kind)}


def changes_of(noun: str) -> dict[str, RegisteredChange]:
    """Return the changes of a noun, by verb. Raises UsageError for a noun without any."""
    by_verb = entries_of(noun, RegisteredChange) if is_noun(noun) else {}
    if not by_verb:
        known = tuple(dict.fromkeys(entry.noun for entry in changes()))
        raise UsageError(
            f"cannot plan a change: {noun!r} is not a command group that can change the cluster",
            _near("command group", noun, known),
        )
    return by_verb


def find(noun: str, verb: str) -> RegisteredChange:
    """Return the change with this noun and verb. Raises UsageError, suggesting a similar verb, if no such change
    exists."""
    by_verb = changes_of(noun)
    if verb not in by_verb:
        raise UsageError(
            f"cannot plan a change: `{noun} {verb}` is not a command that changes the cluster",
            _near("subcommand", verb, by_verb),
        )
    return by_verb[verb]


def written_operation(noun: str, verb: str, arguments: Mapping[str, Any]) -> Operation | Unresolved:
    """Return the operation for exactly the arguments that a file contains. Raises UsageError."""
    registered = find(noun, verb)
    registered.refuse_empty(arguments)
    return registered.operation(arguments)


def changes() -> Iterator[RegisteredChange]:
    """Yield all changes, noun by noun."""
    for noun in nouns():
        yield from entries_of(noun, RegisteredChange).values()


def _near(kind: str, name: str, known: Mapping[str, Any] | tuple[str, ...]) -> str:
    from difflib import get_close_matches

    near = get_close_matches(name, known, 1)
    return f"did you mean the {kind} `{near[0]}`?" if near else f"choose one of these {kind}s: {', '.join(known)}"
