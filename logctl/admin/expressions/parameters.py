"""The values of the parameters of a playbook or state file: given or by default, and all checked first."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Mapping
from typing import Any, Final, NamedTuple

from logctl.admin.changes.arguments import VALUE_TYPES, ValueType
from logctl.admin.expressions.expressions import Expression
from logctl.admin.expressions.secret_values import evaluate
from logctl.admin.expressions.shapes import Shape, shape_of_hint
from logctl.client.names import refuse_partitions
from logctl.common.durations import parse_duration_s
from logctl.common.errors import UsageError
from logctl.security.secret_sources import is_reference, resolve_nonempty
from logctl.security.secrets import Secret

SECRET: Final = "secret"
"""The type of parameters that are neither shown nor kept."""
_NAME: Final = re.compile(r"[A-Za-z0-9._-]{1,249}")
_text: Final = VALUE_TYPES[str].convert


class PlaybookParameter(NamedTuple):
    """What an operator may say. `type`: one of `parameters.TYPES`. Without a `default` it must be given. `check`: a
    condition on `value`, and on the parameters above it. `items`: the type of a list's entries."""

    name: str
    type: str
    description: str
    default: Any = None
    required: bool = True
    choices: tuple[Any, ...] = ()
    check: Expression | None = None
    items: str = "text"


def _duration(given: Any) -> str:
    text: str = _text(given)
    try:
        parse_duration_s(text)
    except UsageError:
        raise ValueError from None
    return text


def _topic(given: Any) -> str:
    text: str = _text(given)
    refuse_partitions([text])
    if not _NAME.fullmatch(text):
        raise ValueError
    return text


def _list(given: Any) -> list[str]:
    if isinstance(given, str) and re.match(r'\[\s*"', given):
        given = json.loads(given)
    if isinstance(given, list | tuple):
        return [_text(one) for one in given]
    return [one.strip() for one in _text(given).split(",") if one.strip()]


def _secret(given: Any) -> Secret:
    """The secret that a text is or refers to."""
    text: str = given.reveal() if isinstance(given, Secret) else _text(given)
    return resolve_nonempty(text, "secret parameter", _refuse_prompt) if is_reference(text) else Secret(text)


def _refuse_prompt(purpose: str) -> str:
    raise UsageError(
        f"{purpose}: playbooks do not accept `prompt:` as the source of a secret",
        "leave out the secret parameter: in a terminal, logctl then prompts for its value",
    )


TYPES: Final[Mapping[str, ValueType]] = {
    "text": VALUE_TYPES[str],
    "integer": VALUE_TYPES[int],
    "number": VALUE_TYPES[float],
    "boolean": VALUE_TYPES[bool],
    "duration": ValueType(_duration, "a duration such as 90s, 10m (minutes), 2h or 180d"),
    "list": ValueType(_list, 'a list: a,b,c or ["a,b", "c"]'),
    "topic": ValueType(_topic, "a valid topic name"),
    "group": ValueType(_text, "a valid group name"),
    "broker": ValueType(VALUE_TYPES[int].convert, "a numeric broker id"),
    SECRET: ValueType(_secret, "a text", hidden=True),
}
"""The types that a parameter can have."""
ITEM_TYPES: Final = tuple(name for name in TYPES if name not in ("list", SECRET))
FORM_TYPES: Final[Mapping[str, type]] = {
    "integer": int, "broker": int, "number": float, "boolean": bool, SECRET: Secret,
}  # fmt: skip
"""Those that a form does not take as text."""


def parameter_shape(parameter: PlaybookParameter) -> Shape:
    """Return the type that expressions see."""
    is_list = parameter.type == "list"
    if is_list and parameter.default == []:
        return [None]  # any comparison with an empty list is right, and the run checks the entries that are given
    shape = shape_of_hint(FORM_TYPES.get(parameter.items if is_list else parameter.type, str))
    return [shape] if is_list else shape


def converted(parameter: PlaybookParameter, given: Any, noun: str = "playbook") -> Any:
    """The value in the parameter's type. Raises UsageError."""
    label = f"{noun} parameter {parameter.name}"
    value = TYPES[parameter.type].read(label, given, parameter.description)
    if isinstance(value, list):
        value = [TYPES[parameter.items].read(label, entry, parameter.description) for entry in value]
    if parameter.choices and value not in parameter.choices:
        choices = ", ".join(map(str, parameter.choices))
        raise UsageError(f"{label}: {value!r} is not one of {choices}")
    return value


def parameter_values(
    noun: str, name: str, parameters: Iterable[PlaybookParameter], given: Mapping[str, Any]
) -> dict[str, Any]:
    """Convert and check the values of a playbook or state file, which `noun` and `name` identify in a UsageError."""
    values: dict[str, Any] = {}
    for parameter in parameters:
        if given.get(parameter.name) is not None:
            values[parameter.name] = converted(parameter, given[parameter.name], noun)
        elif parameter.required:
            raise UsageError(
                f"{noun} {name} needs the parameter {parameter.name}: {parameter.description}",
                f"add -p {parameter.name}=VALUE",
            )
        else:
            values[parameter.name] = parameter.default
        _check(parameter, values, noun)
    return values


def _check(parameter: PlaybookParameter, values: Mapping[str, Any], noun: str) -> None:
    value = values[parameter.name]
    if parameter.check is None or value is None:
        return
    if not evaluate(parameter.check.truth, parameter.check.names, {**values, "value": value}):
        raise UsageError(
            f"{noun} parameter {parameter.name}: {value!r} does not meet the condition `{parameter.check.text}`",
            parameter.description,
        )


def given_pairs(pairs: list[str]) -> dict[str, str]:
    """['topic=orders'] as {'topic': 'orders'}. Raises UsageError."""
    found: dict[str, str] = {}
    for pair in pairs:
        name, equals, value = pair.partition("=")
        if not equals or not name.strip():
            raise UsageError(f"-p {pair}: a playbook parameter has the form name=value")
        if name.strip() in found:
            raise UsageError(f"-p {name.strip()} is given twice")
        found[name.strip()] = value.strip()
    return found
