"""The commands as data: every word, its options, what their values are called. Completion reads it as a file, because
making it from the app takes as long as loading the app. `cli_page.py` writes the file."""

from __future__ import annotations

import json
import re
from typing import Any, Final

import typer

from logctl.admin.command_nesting import PARENTS
from logctl.admin.contexts.contexts import COLOURS
from logctl.admin.moves.limits import GATES
from logctl.cli.main import first_sentence, whole

_CHOICE: Final = re.compile(r"[a-z_,-]+(\|[a-z_,-]+)+")
_OF_OPTION: Final[dict[str, str | list[str]]] = {
    "--context": "CONTEXT", "--from-context": "CONTEXT", "--to-context": "CONTEXT",
    "--topic": "TOPIC", "--group": "GROUP", "--user": "USER",
    "--broker": "BROKER", "--broker-id": "BROKER", "--broker-logger": "BROKER",
    "--config": "SETTING", "--delete-config": "SETTING",
    "--mechanism": ["SCRAM-SHA-256", "SCRAM-SHA-512"],
    "--type": ["classic", "consumer", "share", "streams"],
    "--columns": "TITLES",
    "--colour": [*COLOURS],
    "--allow": [*GATES],
    "--transactional-id": "TXN",
}  # fmt: skip
"""Option -> what its value is, where its word in the help does not say so."""
_OF_ARGUMENT: Final[dict[str, str | list[str]]] = {
    "topic clone SOURCE": "TOPIC", "record copy SOURCE": "TOPIC", "record copy TARGET": "TOPIC",
    "group clone-offsets FROM": "GROUP", "group clone-offsets TO": "GROUP",
    "stream list APPLICATION": "GROUP", "stream describe APPLICATION": "GROUP", "stream reset APPLICATION": "GROUP",
    "acl preset streams APPLICATION": "GROUP",
    "audit show ID": "PLAN", "audit resume ID": "PLAN", "audit undo ID": "PLAN",
    "playbook resume ID": "RUN", "playbook rollback ID": "RUN",
    "connector settings PLUGIN": "CONNECTOR-PLUGIN",
    "connector loggers LOGGER": "CONNECT-LOGGER", "connector log-level LOGGER": "CONNECT-LOGGER",
    "connector log-level LEVEL": ["OFF", "FATAL", "ERROR", "WARN", "INFO", "DEBUG", "TRACE"],
    "engine install ENGINE": ["apache"],
    "node secure STAGE": ["allow", "prefer", "require"],
    "node fill NODE": "BROKER", "node demote NODE": "BROKER", "node undrain NODE": "BROKER",
    "node describe ID": "BROKER", "node drain NODE": "BROKER", "node decommission NODE": "BROKER",
    "cluster quorum-add NODE": "BROKER", "cluster quorum-remove NODE": "BROKER",
}  # fmt: skip


def command_tree() -> dict[str, Any]:
    """The tree of the whole app; hidden commands and options are not offered, though they work."""
    root = _described(typer.main.get_command(whole()), "")
    for word, parent in PARENTS.items():
        root["commands"][parent].setdefault("commands", {})[word] = root["commands"].pop(word)
    return {**root, "parents": PARENTS}


def text_of(tree: dict[str, Any]) -> str:
    return json.dumps(tree, indent=1, ensure_ascii=True) + "\n"


def _described(command: Any, path: str) -> dict[str, Any]:
    described: dict[str, Any] = {"help": first_sentence(command.help or "")}
    options, arguments = {}, []
    for parameter in command.params:
        if getattr(parameter, "hidden", False):
            continue
        if parameter.param_type_name == "argument":
            value = _value(parameter)
            known = value if isinstance(value, list) else _OF_ARGUMENT.get(f"{path}{value}", value)
            arguments.append({"value": known, "repeated": parameter.nargs == -1})
        else:
            entry = {"help": first_sentence(parameter.help or ""), "value": _value(parameter)}
            options.update(dict.fromkeys([*parameter.opts, *parameter.secondary_opts], entry))
    if arguments:
        described["arguments"] = arguments
    options.setdefault("--help", {"help": "Show this message and exit.", "value": None})
    described["options"] = options
    commands = getattr(command, "commands", {})
    if commands:
        described["commands"] = {
            name: _described(one, f"{path}{name} ") for name, one in commands.items() if not one.hidden
        }
    listing = getattr(command.callback, "listing", None)
    if listing is not None:
        described["titles"] = [column.title.lower() for column in listing.columns]
    return described


def _value(parameter: Any) -> str | list[str] | None:
    """What the value is called, the choices there are for it, or None where an option takes none."""
    if getattr(parameter, "is_flag", False):
        return None
    choices = getattr(parameter.type, "choices", None)
    if choices:
        return [getattr(choice, "value", choice) for choice in choices]
    known = next((_OF_OPTION[name] for name in parameter.opts if name in _OF_OPTION), None)
    if known is not None:
        return known
    metavar = (parameter.metavar or parameter.name or "").strip("[]. ")
    if _CHOICE.fullmatch(metavar):
        return metavar.split("|")
    return re.split(r"[^A-Za-z_-]", metavar)[0].upper()
