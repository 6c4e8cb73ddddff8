"""Reads the declaration of a parameter."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from typing import Any, Final

from logctl.admin.expressions.expressions import Expression, expression, lint_expression
from logctl.admin.expressions.fields import PlaybookField
from logctl.admin.expressions.parameters import ITEM_TYPES, SECRET, TYPES, PlaybookParameter, converted, parameter_shape
from logctl.admin.expressions.shapes import Shape

VARIABLE: Final = re.compile(r"[a-z][a-z0-9_]*")
_OF_PARAMETER: Final = ("type", "items", "description", "default", "choices", "check")


def read_parameter(
    name: str,
    given: PlaybookField,
    before: Collection[PlaybookParameter],
    reserved: Collection[str] = (),
    *,
    checks_fields: bool = True,
) -> PlaybookParameter:
    """Read a parameter of a playbook or state file. Its `check` may read the parameters `before`. Raises UsageError."""
    if not VARIABLE.fullmatch(name):
        hint = "use only lowercase letters, digits and _ in a parameter name"
        given.refuse(f"{name!r} is not a valid parameter name", hint)
    if name in (*reserved, "value"):
        given.refuse(f"the parameter name `{name}` is reserved in expressions", "choose another name")
    fields = given.table(_OF_PARAMETER, "a parameter")
    for needed in ("type", "description"):
        if needed not in fields:
            given.refuse(f"the parameter `{name}` needs the field `{needed}`")
    kind = fields["type"].one_of(tuple(TYPES))
    parameter = PlaybookParameter(name, kind, fields["description"].text(), required="default" not in fields)
    if "items" in fields:
        if kind != "list":
            fields["items"].refuse("only a parameter of type `list` can have `items`")
        parameter = parameter._replace(items=fields["items"].one_of(ITEM_TYPES))
    for written in ("default", "choices"):
        if kind == SECRET and written in fields and fields[written].value() is not None:
            fields[written].refuse(
                f"a secret parameter cannot have `{written}`: the secret would be written to the audit journal "
                "with the playbook's text",
                "remove the field",
            )
    if "choices" in fields:
        choices = tuple(_converted(parameter, one) for one in fields["choices"].each())
        parameter = parameter._replace(choices=choices)
    if "check" in fields:
        shapes = {known.name: parameter_shape(known) for known in (*before, parameter._replace(name="value"))}
        parameter = parameter._replace(check=_check(fields["check"], shapes, checks_types=checks_fields))
    if "default" not in fields or fields["default"].value() is None:
        return parameter
    return parameter._replace(default=_converted(parameter, fields["default"]))


def _converted(parameter: PlaybookParameter, field: PlaybookField) -> Any:
    with field.locating_errors():
        return converted(parameter, field.value(keeps_digits=True))


def _check(field: PlaybookField, shapes: Mapping[str, Shape], *, checks_types: bool) -> Expression:
    text = field.text()
    with field.locating_errors():
        check = expression(text, field.where)
    refuse_undefined(check, field, shapes)
    if checks_types:
        with field.locating_errors():
            lint_expression(check.text, {name: shapes[name] for name in check.names})
    return check


def refuse_undefined(found: Expression, field: PlaybookField, defined: Collection[str]) -> None:
    """Raise UsageError if the field's expression reads a variable that is not defined."""
    for name in sorted(found.names.difference(defined)):
        known = ", ".join(sorted(defined))
        field.refuse(
            f"`{found.text}` reads the variable `{name}`, which is not defined at this point of the playbook",
            f"defined names: {known}",
        )
