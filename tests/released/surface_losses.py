"""Compares a recorded surface with today's, and finds what a program that relies on the recorded surface would miss."""

from __future__ import annotations

import json
from collections.abc import Iterator
from typing import Any, Final

from released.surface import Names, Surface, shell

from logctl.admin.command_nesting import unnested
from logctl.admin.playbooks.reader import read_playbook
from logctl.cli.misuse import corrected
from logctl.errors import UsageError

_VALUES: Final = ("1", "orders:0", "1s")
"""Values for a trial command line. A row of the known words may accept only one kind of value."""


def losses(recorded: Surface, today: Surface) -> dict[str, str]:
    """Return what has happened to each subject or name that no longer works, by `SUBJECT` or `SUBJECT: NAME`."""
    return dict(loss for subject, names in recorded.items() for loss in _losses_of(subject, names, recorded, today))


def _losses_of(subject: str, names: Names, recorded: Surface, today: Surface) -> Iterator[tuple[str, str]]:
    kind, _, title = subject.partition(" ")
    now = today.get(subject)
    if kind == "spelling":
        missing = [line for line in names if line not in (now or {})]  # such a line may end with an option
        yield from ((f"{subject}: {line}", "is refused") for line in missing if not _served(line, {"#1": []}))
        return
    if now is None and kind == "change":
        yield from ((name, "is missing") for name in _lost_of_change(subject, names))
        return
    if subject == "file playbook step .":  # each value of `change` has a subject of its own
        names = names | {"change": []}
    if now is None and kind in ("json", "csv"):  # the command may have become a spelling of another command
        command = title.partition(" .")[0]
        meant = _served(command, recorded.get(f"command {command}", {}))
        now = today.get(subject.replace(command, meant, 1)) if meant else None
    if now is None and not (kind == "command" and _served(title, names)):
        yield subject, "is missing"
        return
    for name, traits in names.items():
        if now is not None and name in now:
            if difference := _change(kind, traits, now[name]):
                yield f"{subject}: {name}", difference
        elif not (kind == "command" and _served(title, names, name)):
            yield f"{subject}: {name}", "is missing"
    for name, traits in (now or {}).items():
        if "required" in traits and name not in names:
            yield f"{subject}: {name}", "is new and required"


def _change(kind: str, before: list[str], now: list[str]) -> str | None:
    """Return how a name's traits have changed for the worse, or None. An input may accept more. An output may have
    fewer types, and further values in quotes."""
    lost, new = set(before) - set(now), set(now) - set(before)
    if kind == "json":
        is_worse = _values(lost) or new - _values(new) - _values(before)
    else:
        if "str" in now or (kind == "command" and not _values(now)):
            lost -= _values(lost)
        has_new_choices = kind == "command" and _values(now) and not _values(before)
        is_worse = lost - {"required"} or new & {"required", "flag"} or has_new_choices
    return f"was ({'|'.join(before)}), and is ({'|'.join(now)})" if is_worse else None


def _values(traits: set[str] | list[str]) -> set[str]:
    return {trait for trait in traits if trait.startswith('"')}


def _lost_of_change(subject: str, names: Names) -> list[str]:
    """Return what is lost of a change that the schema of playbooks lacks. Their reader may still translate it."""
    change, _, path = subject.removeprefix("change ").partition(" .")
    if not _lacks_argument(change, "no_such_argument"):
        return [subject]
    return [f"{subject}: {name}" for name in names if not path and _lacks_argument(change, name)]


def _lacks_argument(change: str, name: str) -> bool:
    """Return whether the reader of playbooks knows the change, and refuses the argument's name."""
    step = {"change": change, "with": {name.removesuffix("[]"): "1"}}
    try:
        read_playbook(json.dumps({"name": "trial", "description": "A trial.", "steps": [step]}), "trial.yaml")
    except UsageError as error:
        return "has no argument" in str(error)
    return False


def _served(command: str, parameters: Names, name: str = "") -> str | None:
    """Return the command that runs for a command line with this argument or option, or None if no such line is
    accepted. The trial lines have the required options, and any number of the arguments."""
    count = sum(one.startswith("#") for one in parameters)
    options = [one for one, traits in parameters.items() if one[0] == "-" and (one == name or "required" in traits)]
    least = int(name[1:]) if name.startswith("#") else 0
    for value in _VALUES:
        given = [word for option in options for word in _with_value(option, parameters[option], value)]
        for length in range(least, count + 1):
            if meant := _command_of([*command.split(), *[value] * length, *given]):
                return meant
    return None


def _with_value(option: str, traits: list[str], value: str) -> list[str]:
    return [option] if "flag" in traits else [option, min(_values(traits), default=value).strip('"')]


def _command_of(words: list[str]) -> str | None:
    """Return the command that the shell would run for the words after replacing known words, or None for a refusal."""
    for _ in range(5):
        try:
            return _parsed(unnested(words))
        except Exception as error:
            if not hasattr(error, "format_message"):  # the shell recognises the parser's errors in the same way
                raise
            try:
                words = corrected(words, error)
            except UsageError:
                return None
    return None


def _parsed(words: list[str]) -> str:
    """Return the command that the words name, without converting a value or running anything. Raises the parser's
    errors."""
    command: Any = shell()
    context = command.context_class(command, info_name="logctl")
    while hasattr(command, "commands") and words and not words[0].startswith("-"):
        if command.invoke_without_command and words[0] not in command.commands and command is not shell():
            break
        name, command, words = command.resolve_command(context, words)
        context = command.context_class(command, parent=context, info_name=name, **command.context_settings)
    _, further, _ = command.make_parser(context).parse_args(list(words))
    if further and not context.allow_extra_args:
        context.fail(f"Got unexpected extra arguments ({' '.join(further)})")
    return context.command_path.removeprefix("logctl ")
