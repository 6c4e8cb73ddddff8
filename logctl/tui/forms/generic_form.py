"""The form of any change or playbook: a field for each argument, chosen by the argument's type."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Any, Final

from logctl.admin.changes.arguments import ChangeArgument
from logctl.security.secret_sources import is_reference
from logctl.security.secrets import Secret
from logctl.tui.forms.fields import (
    ANY_COMMA,
    COMMA_BEFORE_TOPIC,
    COMMA_BEFORE_USER,
    LAST_COMMA,
    FieldKind,
    FieldProblem,
    FieldValues,
    FormField,
    SecretTest,
    has_secret_name,
    pairs_of,
    text_or_none,
    texts_of,
)
from logctl.tui.forms.form import FormModel, require
from logctl.tui.forms.names import MECHANISMS
from logctl.tui.forms.tasks import PASSWORD_SOURCE, Arguments, ChangeTask, FormRequest, FormTask

_NOT_GIVEN: Final = ""
_REPEATED: Final = "repeated password"
_SHOWN_WITHOUT_MORE: Final = 4
_QUICKLY_PLANNED: Final = ("acl", "compact", "config", "group", "partition", "quota", "reassign", "topic", "txn")
"""The nouns whose forms are planned after each pause in typing. Other plans may read whole topics, use SSH or ask for
passwords, so only their previews show the effect."""
_TITLE_NOUNS: Final = {"acl": "ACL", "logdir": "Log directory", "txn": "Transaction"}
_LABELS: Final = {
    "add_config_file": "Settings file",
    "allow": "Skip safety checks",
    "batch": "Partitions moved at once",
    "blocking": "Allow outage",
    "broker_defaults": "All brokers",
    "by_duration": "Time before now",
    "client": "Client id",
    "client_defaults": "Default client id",
    "data": "Data folder",
    "delete_config": "Reset settings",
    "everyone": "All members",
    "everything": "All throttles",
    "everywhere": "All partitions",
    "file_format": "Format",
    "globally": "Whole registry",
    "if_exists": "Skip if missing",
    "if_not_exists": "Skip if existing",
    "ip": "IP address",
    "ip_defaults": "Default IP address",
    "matching": "Names matching",
    "offset_json_file": "Offsets file",
    "path_to_json_file": "Partitions file",
    "per_broker": "Moves per broker",
    "reassignment_json_file": "Reassignment file",
    "regex": "Regular expression",
    "to_datetime": "To a time",
    "user_defaults": "Default user",
}
_NAMES_BY_VALUE: Final = {
    "TOPIC": "topic", "SOURCE": "topic", "GROUP": "group", "FROM": "group", "TO": "group", "BROKER": "broker",
    "NODE": "node", "SETTING": "setting", "User": "principal", "PRINCIPAL": "principal", "USER": "user",
    "TARGET": "topic",
    "OPERATION": "operation", "LIMIT": "limit", "KIND": "gate", "APPLICATION": "group", "SUBJECT": "subject",
}  # fmt: skip
"""By the first word of an argument's placeholder."""
_NAMES_BY_ARGUMENT: Final = {
    "topic": "topic", "group": "group", "broker": "broker", "broker_logger": "broker", "user": "user",
    "config": "topic setting", "delete_config": "topic setting", "mechanism": "mechanism", "throttle": "throttle",
}  # fmt: skip
_NEW_NAMES: Final = {("topic create", "topics"), ("user create", "name"), ("node install", "config")}
_WITHOUT_COMMAS: Final = {
    "topic",
    "broker",
    "node",
    "setting",
    "topic setting",
    "operation",
    "limit",
    "gate",
    "mechanism",
}
_PLACEHOLDERS: Final = {
    "N": "number",
    "INTEGER": "number",
    "TOTAL": "number",
    "PT1H": "1h",
    "LIST": "a,b,c",
    "KIND": "none",
}
_PASSWORD_HELP: Final = "The user's password, or its source: env:NAME, file:PATH or keyring:SERVICE/USER."


class GenericForm(FormModel):
    """Required and given arguments come first. The cursor is in the first field that must be filled in, or whose
    argument was given as None; without one, in the field of the last argument given. With `shows_all` it is in
    the first further field."""

    effect_height = 4

    def __init__(self, task: FormTask, given: Arguments, *, shows_all: bool = False) -> None:
        super().__init__()
        self._task = task
        noun, blank, verb = task.name.partition(" ")
        self.shows_effect = noun in _QUICKLY_PLANNED and isinstance(task, ChangeTask)
        self.title = _TITLE_NOUNS.get(noun, noun.capitalize()) + blank + verb
        first = [argument for argument in task.fields if self._is_first(argument, given)]
        rest = [argument for argument in task.fields if argument not in first]
        further = [argument.name for argument in rest if shows_all]
        shows_all = shows_all or not first or len(task.fields) <= _SHOWN_WITHOUT_MORE
        self._fields = [field for argument in first for field in self._fields_of(argument, given)]
        self._fields += [
            field._replace(is_extra=not shows_all) for argument in rest for field in self._fields_of(argument, given)
        ]
        values = {argument.name: _value(argument, given.get(argument.name)) for argument in task.fields}
        self.initial = {field.name: values.get(field.name) for field in self._fields}
        open_ = [one.name for one in first if given.get(one.name) is None and (one.required or one.name in given)]
        passwords = [one.name for one in first if _is_password(one)]
        self.first_field = [*further, *open_, *passwords, *reversed(list(given)), ""][0]

    def _is_first(self, argument: ChangeArgument, given: Arguments) -> bool:
        is_usual = not given and (argument.positional or argument.name in self._task.example)
        return argument.required or argument.name in given or is_usual or _is_password(argument)

    def _fields_of(self, argument: ChangeArgument, given: Arguments) -> list[FormField]:
        field = FormField(argument.name, _label(argument), help=argument.about.help, placeholder=_placeholder(argument))
        if _is_password(argument):
            field = field._replace(kind=FieldKind.SECRET, help=_PASSWORD_HELP, placeholder="")
            return [field, FormField(_REPEATED, "Repeat", FieldKind.SECRET, "Type the password again.")]
        if argument.is_secret or argument.type is bool:
            return [field._replace(kind=FieldKind.SECRET if argument.is_secret else FieldKind.SWITCH)]
        if choices := _choices(argument):
            named = [*choices, *texts_of(given.get(argument.name))]
            optional = {_NOT_GIVEN: "not set"} if argument.default is None and not argument.required else {}
            return [field._replace(kind=FieldKind.CHOICE, options=optional | {name: name for name in named})]
        field = field._replace(names=self._names(argument))
        if argument.type is dict:
            field = field._replace(kind=FieldKind.PAIRS, help=f"{field.help} Separate pairs with spaces.")
            return [field._replace(is_secret_pair=self._is_secret_pair)]
        if argument.type is tuple:
            comma = _comma(argument, field.names)
            separators = "spaces" if comma == LAST_COMMA else "commas or spaces"
            return [field._replace(kind=FieldKind.LIST, comma=comma, help=f"{field.help} Separate with {separators}.")]
        return [field]

    def _names(self, argument: ChangeArgument) -> str:
        if (self._task.name, argument.name) in _NEW_NAMES or argument.about.value == "FILE":
            return ""
        word = re.split(r"\W", argument.about.value)[0]
        return _NAMES_BY_VALUE.get(word) or _NAMES_BY_ARGUMENT.get(argument.name, "")

    def _is_secret_pair(self, name: str, value: str) -> bool:
        """A connector's setting is typed unseen unless it is harmless. So is a URL: its token looks like a host until
        the '@' is typed."""
        if self._task.name != "connector set":
            return has_secret_name(name, value)
        from logctl.services.connect.model.masking import is_harmless

        return not is_harmless(name, value)

    def fields(self, values: FieldValues) -> Sequence[FormField]:
        return self._fields

    def request(self, values: FieldValues) -> FormRequest:
        arguments = {one.name: _argument(one, values[one.name], self._is_secret_pair) for one in self._task.fields}
        return FormRequest(self._task, {name: value for name, value in arguments.items() if value is not None})

    def check(self, values: FieldValues) -> None:
        for argument in self._task.fields:
            if argument.required:
                require(values, argument.name, f"{_label(argument)} is required")
            if _is_password(argument) and isinstance(_argument(argument, values[argument.name]), Secret):
                require(values, _REPEATED, "the repeated password is missing: type the password again")
                if values[_REPEATED] != values[argument.name]:
                    raise FieldProblem(_REPEATED, "the two passwords differ")


def _is_password(argument: ChangeArgument) -> bool:
    return argument.about.value == PASSWORD_SOURCE


def _choices(argument: ChangeArgument) -> Sequence[str]:
    if argument.name == "mechanism" and argument.type is str and not argument.choices:
        return MECHANISMS
    return argument.choices or (argument.about.value.split("|") if "|" in argument.about.value else ())


def _label(argument: ChangeArgument) -> str:
    if argument.name == "config":
        return "Settings" if argument.type is dict else "Settings file"
    return _LABELS.get(argument.name) or argument.name.replace("_", " ").capitalize()


def _placeholder(argument: ChangeArgument) -> str:
    """What an empty field means, or else the form of its value."""
    if default := ",".join(texts_of(argument.default)):
        return f"default: {default}"
    if argument.name == "mechanism":
        return "all"
    value = argument.about.value or ("N" if argument.type in (int, float) else "")
    shown = _PLACEHOLDERS.get(value) or (value.lower() if value.isupper() else value)
    return f"{shown} (required)".lstrip() if argument.required else shown


def _comma(argument: ChangeArgument, names: str) -> str:
    if "[:" in argument.about.value:
        return COMMA_BEFORE_TOPIC
    if names in _WITHOUT_COMMAS or argument.about.value in ("ADDRESS", "NUMBER", "FEATURE"):
        return ANY_COMMA
    return COMMA_BEFORE_USER if names == "principal" else LAST_COMMA


def _value(argument: ChangeArgument, given: Any) -> Any:
    """The value of an argument's field."""
    if argument.type is bool:
        return bool(argument.default if given is None else argument.convert(given))
    if choices := _choices(argument):
        chosen = argument.default if given is None else given
        return str(chosen) if chosen is not None else choices[0] if argument.required else _NOT_GIVEN
    return texts_of(given) if argument.type in (tuple, dict) else text_or_none(given)


def _argument(argument: ChangeArgument, value: Any, is_secret_pair: SecretTest = has_secret_name) -> Any:
    """The argument of a field's value; None where it is not given. Raises UsageError."""
    if argument.type is bool:
        return value if argument.required or value != bool(argument.default) else None
    if value in (None, ()) or (_choices(argument) and value in (_NOT_GIVEN, str(argument.default))):
        return None
    if argument.is_secret or (_is_password(argument) and not is_reference(value)):
        return Secret(value)
    return pairs_of(value, argument.about.value, is_secret_pair) if argument.type is dict else value
