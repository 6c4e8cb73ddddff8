"""The arguments of a change or a read: names, types, help, and plain values made of what shells, forms and files give.

A parameter of a catalogue function is `Annotated[TYPE, Argument("What it means.", ...)]`, with TYPE one of

    bool, int, float, str     one value; `| None` where it may be left out
    Literal["a", "b"]         one of a few texts
    an Enum of texts          the same, checked by the shell's parser; reads only
    tuple[str, ...]           texts: names of topics, partitions
    tuple[int, ...]           whole numbers; reads only
    Mapping[str, str]         names with values: settings
    Secret                    a password; never shown, written down or taken from a command line
"""

from __future__ import annotations

import types
from collections.abc import Callable, Mapping, Sequence
from enum import Enum
from inspect import Parameter, signature
from typing import Annotated, Any, Final, Literal, NamedTuple, Union, get_args, get_origin

from logctl.common.advice import Command
from logctl.common.errors import UsageError
from logctl.security.secrets import Secret


class Argument(NamedTuple):
    """The description of a parameter, in its `Annotated`.

    `value`: the placeholder of the value, in capitals; TOPIC, GROUP, BROKER, SETTING and CONTEXT are completed with
    live names. `option`: the shell's flag where it is not the parameter's name. `also`: further flags, of Apache's
    tools, which work and are not shown; a positional argument may have some as well. `missing`: the message when a
    required argument is not given, where "no VALUE was named" does not fit. `also_adds`: positional values and those of
    `also` count together; otherwise they exclude each other. `aliases`: further spellings of the flag; the help shows
    letters. `hidden`: the whole option is one of Apache's tools, and not shown. `missing_hint`: the hint for `missing`.
    `bare_name`: in a mapping, the name of a value that is given without one. `takes_secret`: a text argument
    also accepts a `Secret`. `is_secret_name`: selects the names in a mapping whose values the command never shows.
    """

    help: str
    value: str = ""
    option: str = ""
    also: tuple[str, ...] = ()
    missing: str = ""
    also_adds: bool = False
    aliases: tuple[str, ...] = ()
    hidden: bool = False
    missing_hint: str = ""
    bare_name: str = ""
    takes_secret: bool = False
    is_secret_name: Callable[[str], bool] | None = None


class ValueType(NamedTuple):
    """What a value can be. `convert` takes what shells, forms and files give, and raises an error of Python for what is
    not `expected`. A value that is `hidden` is in no message."""

    convert: Callable[[Any], Any]
    expected: str
    hidden: bool = False

    def read(self, name: str, given: Any, hint: str = "") -> Any:
        """Convert the value of the argument `name` to this type. Raises UsageError."""
        try:
            return self.convert(given)
        except LookupError, TypeError, ValueError:
            shown = "the value" if self.hidden else f"the value {given!r}"
            raise UsageError(f"{name}: {shown} is not {self.expected}", hint) from None


class ChangeArgument(NamedTuple):
    """One argument of a change or a read. `type` is bool, int, float, str, an Enum, tuple (of `element`), dict (names
    to texts) or Secret; `choices` are the values allowed, where they are few."""

    name: str
    type: type
    about: Argument
    positional: bool
    required: bool
    default: Any
    choices: tuple[str, ...] = ()
    element: Callable[[str], Any] = str

    @property
    def option(self) -> str:
        """Return the shell's flag."""
        return self.about.option or f"--{self.name.replace('_', '-')}"

    @property
    def is_secret(self) -> bool:
        return self.type is Secret

    @property
    def is_total(self) -> bool:
        """Return whether the argument is a new total, which an operator may mistake for a number to add."""
        return self.about.value == "TOTAL"

    @property
    def takes_list_as_text(self) -> bool:
        """Return whether the shell writes a list as one word, such as 1,2 or 1:2,2:3. A file may write the list
        itself."""
        return self.type is str and "," in self.about.value

    @property
    def noun(self) -> str:
        """Return the noun for one value in a sentence, such as 'topic'."""
        return (self.about.value or self.name).partition("[")[0].lower()

    @property
    def missing(self) -> str:
        """Return the message when the argument is required and not given."""
        return self.about.missing or f"no {self.noun} was named"

    def hides_entry(self, name: str) -> bool:
        """Return whether this entry of a mapping argument stays out of plans, output and the journal."""
        return self.about.is_secret_name is not None and self.about.is_secret_name(name)

    def convert(self, given: Any) -> Any:
        """Convert a value from the shell, a form or a file to the argument's type. Raises UsageError."""
        if self.about.takes_secret and isinstance(given, Secret):
            return given
        if self.is_total and str(given).startswith("+"):
            raise UsageError(f"{given} is not a total", "write the new total, without a sign")
        if self.about.bare_name and isinstance(given, str | int | list | tuple):
            given = [text if "=" in text else f"{self.about.bare_name}={text}" for text in _texts(given)]
        if self.type is dict and isinstance(given, str | list | tuple):
            return named_values(_texts(given), "" if self.positional else self.option, self.about.value)
        if issubclass(self.type, Enum):
            return ValueType(self.type, f"one of {', '.join(member.value for member in self.type)}").read(
                self.name, given
            )
        if self.element is int:
            return tuple(VALUE_TYPES[int].read(self.name, entry) for entry in VALUE_TYPES[tuple].read(self.name, given))
        if self.takes_list_as_text and isinstance(given, list | tuple):
            given = ",".join(":".join(VALUE_TYPES[tuple].read(self.name, entry)) for entry in given)
        value = VALUE_TYPES[self.type].read(self.name, given)
        if self.choices and value not in self.choices:
            raise UsageError(f"{self.name}: {value!r} is not one of {', '.join(self.choices)}")
        return value

    def words(self, value: Any) -> list[str]:
        """Return the argument's words on a command line. A secret is left to the shell's prompt."""
        if self.is_secret or isinstance(value, Secret):
            return []
        if self.type is bool:
            on, _, off = self.option.partition("/")
            return [on] if value else [off] if off else []
        if self.type is dict:
            # The shell asks for a secret itself.
            shown = {name: "prompt:" if isinstance(text, Secret) else text for name, text in value.items()}
            value = tuple(text if name == self.about.bare_name else f"{name}={text}" for name, text in shown.items())
        texts = [str(entry) for entry in value] if isinstance(value, tuple) else [str(value)]
        if self.positional:
            return texts
        # A separate '--' would be taken for the end of the options.
        return [word for text in texts for word in ([f"{self.option}=--"] if text == "--" else [self.option, text])]


def fields_of(build: Callable[..., Any]) -> tuple[ChangeArgument, ...]:
    """Return the arguments of a catalogue function, without the session and the shared arguments of a read."""
    # The answer's type is there for type checkers alone, so only the parameters' annotations are evaluated.
    every = signature(build).parameters.values()
    parameters = [
        parameter for parameter in every if parameter.name != "session" and parameter.kind is not Parameter.VAR_KEYWORD
    ]
    return tuple(_field(parameter, eval(str(parameter.annotation), build.__globals__)) for parameter in parameters)


def _field(parameter: Parameter, hint: Any) -> ChangeArgument:
    assert get_origin(hint) is Annotated, f"{parameter.name} needs Annotated[type, Argument(...)]"
    kind, about = get_args(hint)[:2]
    if get_origin(kind) in (Union, types.UnionType):
        [kind] = [member for member in get_args(kind) if member is not type(None)]
    choices: tuple[str, ...] = ()
    if get_origin(kind) is Literal:
        kind, choices = str, get_args(kind)
    required = parameter.default is Parameter.empty
    return ChangeArgument(
        parameter.name,
        _PLAIN.get(get_origin(kind), kind),
        about,
        parameter.kind is not Parameter.KEYWORD_ONLY,
        required,
        None if required else parameter.default,
        choices,
        get_args(kind)[0] if get_origin(kind) is tuple else str,
    )


# -- conversion --------------------------------------------------------------------------------------------------------

_WORDS: Final = {"true": True, "yes": True, "false": False, "no": False}


def _boolean(given: Any) -> bool:
    return given if isinstance(given, bool) else _WORDS[str(given).strip().lower()]


def _whole(given: Any) -> int:
    if isinstance(given, bool | float):
        raise ValueError
    return int(given)


def _number(given: Any) -> float:
    if isinstance(given, bool):
        raise ValueError
    return float(given)


def _text(given: Any) -> str:
    """Convert a scalar to text. Raises ValueError for a list or a mapping."""
    if isinstance(given, bool):
        return str(given).lower()
    if isinstance(given, str | int | float):
        return str(given)
    raise ValueError


def _texts(given: Any) -> tuple[str, ...]:
    return tuple(map(_text, given)) if isinstance(given, Sequence) and not isinstance(given, str) else (_text(given),)


def _table(given: Any) -> dict[str, str | Secret]:
    if not isinstance(given, Mapping):
        raise ValueError
    return {_text(name): value if isinstance(value, Secret) else _text(value) for name, value in given.items()}


def named_values(texts: Sequence[str], option: str = "", form: str = "NAME=VALUE") -> dict[str, str]:
    """Parse NAME=VALUE texts into a mapping. `option`: what they are given with, and `form`, for the message. Raises
    UsageError."""
    lead = f"{option} " if option else ""
    values: dict[str, str] = {}
    for text in texts:
        name, equals, value = str(text).partition("=")
        name = name.strip()
        if not equals or not name:
            if form in ("NAME=VALUE", "SETTING=VALUE"):
                is_config_set = form == "SETTING=VALUE" and not option
                hint = f"to restore a setting's default, run {Command('config unset')}" if is_config_set else ""
                raise UsageError(f"{lead}{text}: a setting has the form name=value", hint)
            raise UsageError(f"{lead}{text}: a valid argument has the form {form.lower()}")
        if name in values:
            raise UsageError(f"{lead}{name} is given twice")
        values[name] = value.strip()
    return values


def _secret(given: Any) -> Secret:
    return given if isinstance(given, Secret) else Secret(_text(given))


_PLAIN: Final[dict[Any, type]] = {tuple: tuple, Mapping: dict}
VALUE_TYPES: Final[Mapping[type, ValueType]] = {
    bool: ValueType(_boolean, "true or false"),
    int: ValueType(_whole, "a whole number"),
    float: ValueType(_number, "a number"),
    str: ValueType(_text, "a string"),
    tuple: ValueType(_texts, "a list of strings"),
    dict: ValueType(_table, "a mapping of names to values"),
    Secret: ValueType(_secret, "a string", hidden=True),
}
