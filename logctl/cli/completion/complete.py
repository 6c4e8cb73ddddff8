"""Completion after Tab: words of the command tree, and live names of topics, groups, nodes and settings.

Theory of operation
-------------------
The shell runs `logctl __complete WORD...` at every Tab, the last word being the one that is typed, and reads
candidates, one a line, each followed by a tab and a short description. That must be quick, so nothing here loads Typer:
the tree of commands is a file (`tree.json`) that is generated from the app and that a test keeps current,
and live names are cached for half a minute in the user's cache folder, by the cluster that the words and the
environment name. A cluster that does not answer is cached too, for a few seconds, so that not every Tab waits for
it.

A value is completed by what it is (`names`): TOPIC, GROUP, NODE, SETTING, CONTEXT and the like, which
the generator of the tree takes from the help. FILE and DIR are left to the shell.
"""

from __future__ import annotations

import json
import os
import time
from collections.abc import Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

from logctl.common.atomic_write import atomic_write
from logctl.common.errors import LogctlError
from logctl.common.system.folders import NoHome, cache_home, config_home
from logctl.common.system.private_folders import make_private_folder

TREE: Final = Path(__file__).with_name("tree.json")
_FRESH_S: Final = 30.0
_SILENT_S: Final = 5.0
_ASK_S: Final = 1.0
_CONNECTION: Final = {
    "-b": "bootstrap",
    "--bootstrap-server": "bootstrap",
    "-C": "context",
    "--context": "context",
    "--command-config": "command_config",
    "--registry": "registry",
    "--connect": "connect",
}


_VARIABLES: Final = {
    "bootstrap": "LOGCTL_BOOTSTRAP_SERVER",
    "context": "LOGCTL_CONTEXT",
    "registry": "LOGCTL_REGISTRY_URL",
    "connect": "LOGCTL_CONNECT_URL",
}


class Place(NamedTuple):
    """Where the word that is typed stands: the command so far, and what its value is called if it is one."""

    command: dict[str, Any]
    value: str | list[str] | None
    options: bool
    path: tuple[str, ...]


def answer(words: Sequence[str]) -> str:
    """The candidates for the last of `words`, as lines `candidate<TAB>help`."""
    before, typed = list(words[:-1]), words[-1] if words else ""
    place = locate(tree(), before)
    option, equals, part = typed.partition("=")
    if equals and option in place.command.get("options", {}):
        value = place.command["options"][option]["value"]
        found = [(f"{option}={name}", about) for name, about in _values(value, place, before, part)]
    else:
        found = list(_candidates(place, before, typed))
    return "".join(f"{name}\t{about}\n" for name, about in found)


def tree() -> dict[str, Any]:
    """The commands, their options and their help texts."""
    read: dict[str, Any] = json.loads(TREE.read_text(encoding="utf-8"))
    return read


def locate(root: dict[str, Any], before: Sequence[str]) -> Place:
    """Walk the words that stand before the one that is typed."""
    command, path = root, []
    positional, wanted = 0, None
    options = True
    for word in before:
        if wanted is not None:
            wanted = None
        elif word == "--":
            options = False
        elif options and word.startswith("-") and word != "-":
            wanted = command.get("options", {}).get(word, {}).get("value")
        elif word in command.get("commands", {}):
            command = command["commands"][word]
            path.append(word)
        elif parent := command.get("parents", {}).get(word):
            command = command["commands"][parent]["commands"][word]
            path += [parent, word]
        elif "commands" in command and "arguments" not in command:
            return Place({}, None, False, tuple(path))
        else:
            positional += 1
    if wanted is not None:
        return Place(command, wanted, False, tuple(path))
    return Place(command, _argument(command.get("arguments", []), positional), options, tuple(path))


def _argument(arguments: list[dict[str, Any]], index: int) -> str | list[str] | None:
    """What the next positional word is called: the last of them when that may be repeated."""
    meant = arguments[index : index + 1] or [one for one in arguments[-1:] if one["repeated"]]
    value: str | list[str] | None = meant[0]["value"] if meant else None
    return value


def _candidates(place: Place, before: Sequence[str], typed: str) -> Iterator[tuple[str, str]]:
    if typed.startswith("-") and place.options:
        for name, option in place.command.get("options", {}).items():
            if name.startswith(typed) and (typed.startswith("--") or name.startswith("--") or len(name) == 2):
                yield name, option["help"]
        return
    for name, command in place.command.get("commands", {}).items():
        if name.startswith(typed):
            yield name, command["help"]
    yield from _values(place.value, place, before, typed)


def _values(
    value: str | list[str] | None, place: Place, before: Sequence[str], typed: str
) -> Iterator[tuple[str, str]]:
    head, comma, part = typed.rpartition(",") if value in _LISTS else ("", "", typed)
    if isinstance(value, list):
        known = value
    elif value in ("TITLE", "TITLES"):
        known = place.command.get("titles", [])
    elif value in _HERE:
        known = _HERE[value]()
    else:
        known = names(value, before) if value in _KINDS else []
    yield from ((f"{head}{comma}{name}", "") for name in known if name.startswith(part))


# -- live names --------------------------------------------------------------------------------------------------------


def names(kind: str, words: Sequence[str]) -> list[str]:
    """The names of a kind in the cluster that the words and the environment mean; none when it does not answer."""
    target = _target(words)
    try:
        path = cache_home() / f"names-{_key(target)}.json"
    except NoHome:
        return _ask(kind, target)
    kept = _read(path)
    entry = kept.get(kind)
    if entry is not None and 0 <= time.time() - entry["at"] < (_FRESH_S if entry["names"] else _SILENT_S):
        return list(entry["names"])
    found = _ask(kind, target)
    kept[kind] = {"at": time.time(), "names": found}
    _write(path, kept)
    return found


def _target(words: Sequence[str]) -> dict[str, str]:
    """Which cluster is meant: the connection flags among the words, then the environment's."""
    surroundings = {field: os.environ.get(variable) for field, variable in _VARIABLES.items()}
    target = {field: value for field, value in surroundings.items() if value}
    for index, word in enumerate(words):
        name, equals, value = word.partition("=")
        value = value if equals else "".join(words[index + 1 : index + 2])
        if name in _CONNECTION:
            target[_CONNECTION[name]] = value
        elif name == "--to" and words[0] == "mirror":
            target = {"bootstrap" if ":" in value else "context": value}
    return target


def _key(target: dict[str, str]) -> str:
    from zlib import crc32

    meant = [target, _contexts_changed_ns(), os.environ.get("LOGCTL_DATA"), os.environ.get("XDG_DATA_HOME")]
    return f"{crc32(json.dumps(meant, sort_keys=True).encode()):08x}"


def _ask(kind: str, target: dict[str, str]) -> list[str]:
    from logctl.admin.contexts.session import ClusterTarget, open_session

    flags: dict[str, Any] = {**target, "broker_optional": True}
    flags["services"] = {name: flags.pop(name) for name in ("registry", "connect") if name in target}
    try:
        with open_session(ClusterTarget(**flags), _ASK_S) as session:
            return _KINDS[kind](session)
    except LogctlError, OSError:
        return []


def _topics(session: Any) -> list[str]:
    return sorted(topic.name for topic in session.cluster.refresh(session.deadline, None).topics)


def _groups(session: Any) -> list[str]:
    from logctl.admin.groups.groups import GroupSelection, served_groups

    return [group.name for group in served_groups(session.cluster, GroupSelection(), session.deadline).groups]


def _brokers(session: Any) -> list[str]:
    return [str(node) for node in sorted(session.cluster.refresh(session.deadline).brokers)]


def _settings(session: Any) -> list[str]:
    """The settings of a topic, if there is one to look at, and of a broker."""
    from logctl.client.admin.configs import Entity, describe_settings

    topics = session.cluster.refresh(session.deadline, None).topics
    entities = [Entity("topic", topic.name) for topic in topics[:1]]
    entities += [Entity("broker", str(node)) for node in sorted(session.cluster.brokers)[:1]]
    found = {one.name for entity in entities for one in describe_settings(session.cluster, entity, session.deadline)}
    return sorted(found)


def _users(session: Any) -> list[str]:
    from logctl.client.admin.users import list_users

    return [user.name for user in list_users(session.cluster, session.deadline).users]


def _transactions(session: Any) -> list[str]:
    from logctl.client.admin.transactions import Wanted, list_transactions

    return [one.transactional_id for one in list_transactions(session.cluster, Wanted(), session.deadline).transactions]


def _features(session: Any) -> list[str]:
    from logctl.admin.nodes.features import list_features

    return [one.name for one in list_features(session.cluster, session.deadline).found]


def _subjects(session: Any) -> list[str]:
    from logctl.services.registry.admin.connection import registry_of

    return registry_of(session).subjects()


def _connectors(session: Any) -> list[str]:
    from logctl.services.connect.admin.rest import ConnectApi
    from logctl.services.connect.admin.status import connector_names

    return connector_names(ConnectApi(session))


def _queries(session: Any) -> list[str]:
    from logctl.services.sql.admin.definitions.store import read_definitions

    queries = read_definitions(session.cluster, session.deadline).queries.values()
    return sorted({name for query in queries for name in (query.id, query.sink.name)})


def _mirrors(session: Any) -> list[str]:
    from logctl.services.mirror.model.names import mirror_names

    return mirror_names(_topics(session))


def _plugins(session: Any) -> list[str]:
    from logctl.services.connect.admin.plugins import list_plugins
    from logctl.services.connect.admin.rest import ConnectApi

    plugins = list_plugins(ConnectApi(session))
    return sorted({plugin["class"].rpartition(".")[2] for plugin in plugins})


def _loggers(session: Any) -> list[str]:
    from logctl.services.connect.admin.loggers import read_loggers
    from logctl.services.connect.admin.rest import ConnectApi

    return list(read_loggers(ConnectApi(session)))


_KINDS: Final = {
    "SUBJECT": _subjects,
    "CONNECTOR": _connectors,
    "QUERY": _queries,
    "MIRROR": _mirrors,
    "CONNECTOR-PLUGIN": _plugins,
    "CONNECT-LOGGER": _loggers,
    "TOPIC": _topics,
    "GROUP": _groups,
    "BROKER": _brokers,
    "SETTING": _settings,
    "USER": _users,
    "TXN": _transactions,
    "FEATURE": _features,
}
_LISTS: Final = ("SETTING", "TITLES")
"""What may be named several times in one word, with commas."""


# -- what needs no cluster ---------------------------------------------------------------------------------------------


def _contexts() -> list[str]:
    from logctl.admin.contexts.contexts import load

    try:
        return sorted(load().contexts)
    except LogctlError:
        return []


def _contexts_changed_ns() -> int:
    try:
        return (config_home() / "contexts.yaml").stat().st_mtime_ns
    except OSError, NoHome:
        return 0


def _nodes_here() -> list[str]:
    from logctl.local.local_nodes import data_home, nodes_in

    try:
        return [str(node.node_id) for node in nodes_in(data_home())]
    except NoHome:
        return []


def _plans() -> list[str]:
    from logctl.admin.journal.history import read_history
    from logctl.admin.journal.journal import Journal

    try:
        return [record.plan_id for record in reversed(read_history(Journal()).records)]
    except LogctlError:
        return []


def _checks() -> list[str]:
    from logctl.admin.health.causes.services import SERVICE_CHECKS
    from logctl.admin.health.checks import CHECKS

    return [*CHECKS, *SERVICE_CHECKS]


def _context_fields() -> list[str]:
    from logctl.admin.contexts.edits import OPTION_FIELDS

    return list(OPTION_FIELDS)


def _limits() -> list[str]:
    from logctl.admin.quotas.quotas import LIMITS

    return list(LIMITS)


def _operations() -> list[str]:
    from logctl.admin.acls.rules import OPERATIONS

    return ["all", *dict.fromkeys(word for words in OPERATIONS.values() for word in words)]


def _views() -> list[str]:
    from logctl.tui.views import VIEWS

    return list(VIEWS)


def _playbooks() -> list[str]:
    from logctl.admin.playbooks.places import files

    return [one.name for one in files()]


def _runs() -> list[str]:
    from logctl.admin.journal.journal import Journal
    from logctl.admin.playbooks.runs import read_runs

    return [one.run_id for one in reversed(read_runs(Journal()).records)]


def _services() -> list[str]:
    from logctl.local.services import all_services

    try:
        return [service.name for service in all_services()]
    except NoHome:
        return []


def _short_plugin_names() -> list[str]:
    from logctl.services.connect.server.plugins import SHORT_NAMES

    return list(SHORT_NAMES)


def _choices_of(noun: str, verb: str) -> list[str]:
    """The choices of a change's first argument."""
    from logctl.admin.changes.registry import find

    return list(find(noun, verb).fields[0].choices)


_HERE: Final = {
    "COMPATIBILITY": lambda: _choices_of("schema", "compatibility"),
    "REGISTRY-MODE": lambda: _choices_of("schema", "mode"),
    "SERVICE": _services,
    "PLUGIN": _short_plugin_names,
    "PLAYBOOK": _playbooks,
    "RUN": _runs,
    "CONTEXT": _contexts,
    "CLUSTER": _contexts,
    "FIELD": _context_fields,
    "NODE": _nodes_here,
    "PLAN": _plans,
    "CHECK": _checks,
    "LIMIT": _limits,
    "OPERATION": _operations,
    "VIEW": _views,
}


# -- the cache ---------------------------------------------------------------------------------------------------------


def _read(path: Path) -> dict[str, Any]:
    """The cached names; none when the file cannot be read, which is no error for a cache."""
    try:
        kept = json.loads(path.read_text(encoding="utf-8"))
        return {kind: entry for kind, entry in kept.items() if isinstance(entry["names"], list) and entry["at"] >= 0}
    except OSError, ValueError, TypeError, KeyError, AttributeError:
        return {}


def _write(path: Path, kept: dict[str, Any]) -> None:
    with suppress(OSError):
        make_private_folder(path.parent)
        atomic_write(path, json.dumps(kept), 0o600)
