"""Every change that front ends offer, by noun and verb: what it takes, what it can cost, and the operation it builds.

Theory of operation
-------------------
A change is a function in `catalogue/<noun>.py`, named after its verb. Its signature describes its arguments:

    @change(risk=Risk.DESTRUCTIVE, example={"topics": ["orders"]})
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

A catalogue module is imported when its noun is asked for, so that a short command does not pay for all of them.
"""

from __future__ import annotations

import shlex
from collections.abc import Callable, Iterator, Mapping
from functools import cached_property
from importlib import import_module
from inspect import getdoc
from typing import TYPE_CHECKING, Any, Final

from logctl.admin.changes.arguments import ChangeArgument, fields_of
from logctl.admin.changes.risk import Risk
from logctl.errors import UsageError

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved

    Build = Callable[..., Operation | Unresolved]

NOUNS: Final = (
    "topic", "partition", "reassign", "logdir", "compact", "group", "config", "acl", "quota", "user", "token", "txn",
    "cluster", "node", "state",
)  # fmt: skip
"""Those that have a module in `catalogue`, in the order in which front ends list them."""


class RegisteredChange:
    """One change. `risk` is the most that it can cost; a plan may cost less. `example`: arguments by name.
    `replaced_by`: the visible command for the same task; the change then works as before, but is not listed."""

    def __init__(
        self, noun: str, verb: str, risk: Risk, example: Mapping[str, Any], build: Build, replaced_by: str = ""
    ) -> None:
        self.replaced_by = replaced_by
        self.noun = noun
        self.verb = verb
        self.risk = risk
        self.example = example
        self._build = build

    @property
    def name(self) -> str:
        """'topic delete'."""
        return f"{self.noun} {self.verb}"

    @property
    def summary(self) -> str:
        return self.details.partition("\n\n")[0].replace("\n", " ")

    @property
    def details(self) -> str:
        """The whole description, the summary first."""
        return getdoc(self._build) or ""

    @cached_property
    def fields(self) -> tuple[ChangeArgument, ...]:
        return fields_of(self._build)

    def operation(self, arguments: Mapping[str, Any]) -> Operation | Unresolved:
        """The operation for arguments by name; None means not given. Raises UsageError for one that is unknown, missing
        or of another type."""
        given = self._converted(arguments)
        for field in self.fields:
            if field.required and given.get(field.name) in (None, "", (), {}):
                raise UsageError(field.missing, f"see `logctl {self.name} --help`")
        return self._build(**given)

    def command_line(self, arguments: Mapping[str, Any]) -> str:
        """The shell's line for the same change."""
        given = self._converted(arguments)
        positional: list[str] = []
        options: list[str] = []
        for field in self.fields:
            if field.name in given and given[field.name] != field.default:
                (positional if field.positional else options).extend(field.words(given[field.name]))
        words = [*positional, *options]
        if any(word.startswith("-") for word in positional):
            words = [*options, "--", *positional]
        return shlex.join(["logctl", self.noun, *self.verb.split(), *words])

    def _converted(self, arguments: Mapping[str, Any]) -> dict[str, Any]:
        fields = {field.name: field for field in self.fields}
        for name in arguments:
            if name not in fields:
                raise UsageError(f"{self.name} has no argument {name}", _near(name, fields))
        return {name: fields[name].convert(value) for name, value in arguments.items() if value is not None}


def change(
    *, example: Mapping[str, Any], risk: Risk = Risk.SAFE, verb: str = "", replaced_by: str = ""
) -> Callable[[Build], RegisteredChange]:
    """Register a function of a catalogue module: the module's name is the noun, the function's name the verb, unless
    that has two words: 'preset producer'."""

    def register(build: Build) -> RegisteredChange:
        noun = build.__module__.rpartition(".")[2]
        words = verb or build.__name__.strip("_").replace("_", "-")
        return RegisteredChange(noun, words, risk, example, build, replaced_by)

    return register


def changes_of(noun: str) -> dict[str, RegisteredChange]:
    """The changes of a noun, by verb. Raises UsageError for a noun without any."""
    if noun not in NOUNS:
        raise UsageError(f"there are no changes for the noun {noun}", _near(noun, NOUNS))
    module = import_module(f"logctl.admin.catalogue.{noun}")
    return {one.verb: one for one in vars(module).values() if isinstance(one, RegisteredChange)}


def find(noun: str, verb: str) -> RegisteredChange:
    """Raises UsageError, with a verb that looks alike, where there is none."""
    found = changes_of(noun)
    if verb not in found:
        raise UsageError(f"there is no change `{noun} {verb}`", _near(verb, found))
    return found[verb]


def changes() -> Iterator[RegisteredChange]:
    """All changes, noun by noun."""
    for noun in NOUNS:
        yield from changes_of(noun).values()


def _near(name: str, known: Mapping[str, Any] | tuple[str, ...]) -> str:
    from difflib import get_close_matches

    near = get_close_matches(name, known, 1)
    return f"did you mean {near[0]}?" if near else f"choose from: {', '.join(known)}"
