"""The values that the fields of a machine in an inventory may have. Pure."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Final

from logctl.common.errors import UsageError
from logctl.common.system.paths import is_anchored
from logctl.security.secrets import looks_secret

ENGINES: Final = ("logctl", "apache")
ROLES: Final = ("broker", "controller")
_HOST: Final = re.compile(r"[\w.:%][\w.:%-]*")
_NODE_NAME: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,252}")
_USER: Final = re.compile(r"[\w.][\w.@\\-]*\$?")
_UNIT: Final = re.compile(r"[A-Za-z0-9:_.\\][A-Za-z0-9:_.@\\-]*")
JUMP: Final = re.compile(r"(?:(\S+)@)?(\[[^\]\s]+\]|[^:@\s]+)(?::(\d+))?")
_LISTENER: Final = re.compile(r"[A-Za-z][A-Za-z0-9_]*://(\[[\w:.%]+\]|[\w.-]*):([0-9]+)", re.ASCII)
_SETTING: Final = re.compile(r"[\w.-]+", re.ASCII)
_OWN_FIELDS: Final = {
    "node.id": "node_id",
    "broker.id": "node_id",
    "broker.rack": "rack",
    "process.roles": "roles",
    "listeners": "listeners",
    "log.dir": "directories",
    "log.dirs": "directories",
}
FLAGS: Final = {"true": True, "yes": True, "false": False, "no": False, "on": True, "off": False}


def _like(pattern: re.Pattern[str], what: str) -> Callable[[str], str]:
    return lambda text: "" if pattern.fullmatch(text) else what


def _port(text: str) -> str:
    return "" if text.isascii() and text.isdigit() and 0 < int(text) < 65536 else "a port from 1 to 65535"


def _node_id(text: str) -> str:
    return "" if text.isascii() and text.isdigit() and int(text) < 2**31 else "a node id of 0 or more"


def _one_of(names: Sequence[str]) -> Callable[[str], str]:
    return lambda text: "" if text in names else " or ".join(names)


def _absolute(text: str) -> str:
    return "" if text.startswith("/") and text.isprintable() else "an absolute path"


def _local_file(text: str) -> str:
    return "" if is_anchored(text) and text.isprintable() else "a path that begins with / or ~"


def _listener(text: str) -> str:
    found = _LISTENER.fullmatch(text)
    return "" if found and not _port(found[2]) else "NAME://HOST:PORT or NAME://:PORT, with a port from 1 to 65535"


def _rack(text: str) -> str:
    return "" if text and text.isprintable() and text == text.strip() else "the name of a rack"


FIELDS: Final[Mapping[str, Callable[[str], str]]] = {
    "host": _like(_HOST, "a host name or an address"),
    "port": _port,
    "user": _like(_USER, "the name of a user"),
    "key": _local_file,
    "jump": _like(JUMP, "a node listed in the context, or [USER@]HOST[:PORT]"),
    "sudo": _one_of(tuple(FLAGS)),
    "engine": _one_of(ENGINES),
    "service": _like(_UNIT, "the name of a systemd unit"),
    "directories": _absolute,
    "log": _absolute,
    "node_id": _node_id,
    "home": _like(re.compile(r"(/[\w.+-]+)+"), "an absolute path without spaces"),
    "rack": _rack,
    "roles": _one_of(ROLES),
    "listeners": _listener,
}
"""Field -> a function that returns what was expected, empty for a value that is right. `settings` is a mapping."""
LIST_FIELDS: Final = ("directories", "roles", "listeners")


def check_list(field: str, texts: Sequence[str]) -> str:
    """The fault of a list whose items are each valid; empty for a valid list."""
    if field == "directories":
        return ""
    keys = [text.partition("://")[0].upper() if field == "listeners" else text for text in texts]
    keys += [text.partition("://")[2] for text in texts if field == "listeners"]
    repeated = next((key for key in keys if keys.count(key) > 1), None)
    return "is empty" if not texts else f"has {repeated} twice" if repeated else ""


def check_setting(name: str, value: str) -> None:
    """Raises UsageError for a setting that `settings` cannot have."""
    if not _SETTING.fullmatch(name):
        raise UsageError(
            f"{name!r} cannot be the name of a node setting",
            "use only letters, digits, '.', '_' and '-' in a setting's name",
        )
    if name in _OWN_FIELDS:
        raise UsageError(
            f"{name} cannot be given as a setting, because it comes from `{_OWN_FIELDS[name]}` in the node's entry "
            "in the context",
            f"in contexts.yaml, remove {name} and set `{_OWN_FIELDS[name]}` in the node's entry under `nodes:`",
        )
    refuse_secret(name, value)


def refuse_secret(name: str, value: str) -> None:
    """Raises UsageError for a node setting that holds a password or a key."""
    if looks_secret(name) and "${" not in value:
        raise UsageError(
            f"node setting {name} is a secret and cannot be given in clear text: logctl would store the value in its "
            "change plan and audit journal",
            f"keep the secret in a file on the node's machine, and write {name}=${{file:PATH:KEY}}",
        )


def check_node_name(name: str) -> str:
    """What was expected, as the functions of FIELDS say it."""
    return "" if _NODE_NAME.fullmatch(name) else "letters, digits, '.', '_' and '-'"
