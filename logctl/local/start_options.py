"""What the nodes of a data folder were started with, so that the next start is the same, whichever engine runs them.

    DATA/options.json    the port of a folder of one node, the log format, the memory of each JVM, the settings
                         given with -c, and those that a single node was given (`logctl node join -c`)

Written when nodes are started; a start that fails leaves what was there before. Only its owner may read the file:
settings may hold passwords. Which nodes there are, and their ports, stand in `nodes.json` and `apache/cluster.json`.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path
from typing import Any, Final, NamedTuple

from logctl.common.errors import DeadlineExceeded, OperationFailed, UsageError
from logctl.common.metrics_listener import SETTING, parse_address
from logctl.common.reserve_file import FREE_SPACE_HINT, NO_SPACE
from logctl.common.shorthands import with_synonyms
from logctl.common.system.private_folders import make_private_folder
from logctl.local.known_folders import remember
from logctl.local.local_nodes import write_private
from logctl.local.node_engines import APACHE_FOLDER, APACHE_MEMORY
from logctl.security.secrets import HIDDEN, looks_secret

FILE: Final = "options.json"
_FORM: Final = 1


class StartOptions(NamedTuple):
    """None and empty mappings where nothing was given. `of_nodes`: settings of single nodes, over those of all."""

    port: int | None = None
    log_format: str | None = None
    heap: str | None = None
    settings: Mapping[str, str] = {}
    of_nodes: Mapping[int, Mapping[str, str]] = {}

    def of(self, node_id: int) -> dict[str, str]:
        """The settings of one node."""
        return {**self.settings, **self.of_nodes.get(node_id, {})}

    def metrics_listener(self, node_id: int) -> str:
        """The value of metrics.listener for a node, or an empty text. Unless a node has its own value, node 1 has the
        folder's port, and the others have the next ports. Raises UsageError."""
        text = self.of(node_id).get(SETTING, "")
        if SETTING in self.of_nodes.get(node_id, {}):
            return text
        try:
            port = parse_address(text)[1]
        except ValueError:
            return text  # empty, or refused with the other settings
        own_port = port + node_id - 1
        if own_port > 65535:
            raise UsageError(
                f"node {node_id} would serve metrics on port {own_port}, because node 1 has port {port}; the highest "
                "port is 65535",
                "choose a lower metrics port for node 1 with `logctl up --metrics-port`",
            )
        return f"{text.rpartition(':')[0]}:{own_port}" if port else text

    def shown(self, node_id: int | None = None) -> dict[str, str]:
        """The settings of one node, or of all, for people to read: without passwords and keys."""

        texts = self.settings if node_id is None else self.of(node_id)
        return {name: HIDDEN if looks_secret(name) else text for name, text in texts.items()}

    def with_settings(self, given: Mapping[str, str]) -> StartOptions:
        """The same with these settings for all nodes. What was given last stands last, so that it wins."""
        others = _others(self.settings, given)
        return self._replace(settings={**others, **given}, of_nodes=_without(self.of_nodes, given))

    def with_settings_of(self, node_id: int, given: Mapping[str, str]) -> StartOptions:
        """The same with these settings for one node."""
        if not given:
            return self
        own = {**_others(self.of_nodes.get(node_id, {}), given), **given}
        return self._replace(of_nodes={**self.of_nodes, node_id: own})

    def without(self, names: Iterable[str]) -> StartOptions:
        """The same without these settings. Raises UsageError for one that is not there."""
        known = {*self.settings, *(name for own in self.of_nodes.values() for name in own)}
        for name in names:
            if known.isdisjoint(with_synonyms([name])):
                there = ", ".join(sorted(known)) or "none"
                raise UsageError(
                    f"--unset {name}: no such setting is saved in the data folder", f"saved settings: {there}"
                )
        return self._replace(settings=_others(self.settings, names), of_nodes=_without(self.of_nodes, names))


def _others(settings: Mapping[str, str], names: Iterable[str]) -> dict[str, str]:
    removed = with_synonyms(names)
    return {name: text for name, text in settings.items() if name not in removed}


def _without(of_nodes: Mapping[int, Mapping[str, str]], names: Iterable[str]) -> dict[int, dict[str, str]]:
    left = {node_id: _others(own, names) for node_id, own in of_nodes.items()}
    return {node_id: own for node_id, own in left.items() if own}


def load(folder: Path) -> StartOptions:
    """What the folder remembers. Raises OperationFailed when the file cannot be understood."""
    path = folder / FILE
    try:
        said = json.loads(path.read_text(encoding="utf-8"))
        if said["form"] != _FORM:
            raise OperationFailed(
                f"{path} was written by a newer logctl", f"upgrade logctl to the version that wrote {path.name}"
            )
        return StartOptions(
            said["port"],
            said["log_format"],
            said["heap"],
            _with_node_principal(_texts(said["settings"])),
            {int(node_id): _texts(own) for node_id, own in said["nodes"].items()},
        )
    except FileNotFoundError, NotADirectoryError:
        return _of_older_version(folder)
    except (OSError, ValueError, KeyError, TypeError, AttributeError) as problem:
        raise OperationFailed(
            f"{path} cannot be read: {problem!r}",
            f"{path.name} holds the nodes' start options; restore that file, or move it away and give the flags of "
            "`logctl up` again",
        ) from None


def _of_older_version(folder: Path) -> StartOptions:
    """Before there was the file, Apache Kafka's nodes had their settings and memory in apache/cluster.json. One that
    cannot be read is reported by the reader of the nodes (local/apache/layout.py)."""
    try:
        said = json.loads((folder / APACHE_FOLDER / APACHE_MEMORY).read_text(encoding="utf-8"))
        if said["engine"] == "apache":
            return StartOptions(heap=said["heap"], settings=_texts(said["settings"]))
    except OSError, ValueError, KeyError, TypeError, AttributeError:
        pass
    return StartOptions()


def _with_node_principal(settings: dict[str, str]) -> dict[str, str]:
    """Secured folders of an earlier release called their nodes User:node, which a user of that name shared."""
    names = [f"listener.name.{listener}.ssl.principal.mapping.rules" for listener in ("controller", "internal")]
    if any(settings.get(name) != "RULE:CN=[^,]*,OU=nodes/node/" for name in names):
        return settings
    from logctl.security.node_principal import NODE_PRINCIPAL, NODE_RULE

    before = settings.get("super.users", "").split(";")
    users = (NODE_PRINCIPAL if user.strip() == "User:node" else user for user in before)
    return settings | dict.fromkeys(names, NODE_RULE) | {"super.users": ";".join(users)}


def _texts(said: Mapping[str, Any]) -> dict[str, str]:
    return {str(name): str(text) for name, text in said.items()}


def save(folder: Path, options: StartOptions) -> None:
    """Remember them. Raises OperationFailed."""
    said = {"form": _FORM, **options._asdict()}
    said["nodes"] = {str(node_id): dict(own) for node_id, own in said.pop("of_nodes").items()}
    path = folder / FILE
    try:
        make_private_folder(folder)
        write_private(path, json.dumps(said, indent=2) + "\n")
    except OSError as error:
        hint = FREE_SPACE_HINT if error.errno in NO_SPACE else ""
        raise OperationFailed(f"cannot save the nodes' start options in {path}: {error.strerror}", hint) from error


def forget_node(folder: Path, node_id: int) -> None:
    """Drop the settings of a node that has left."""
    options = load(folder)
    if node_id in options.of_nodes:
        save(folder, options._replace(of_nodes={key: own for key, own in options.of_nodes.items() if key != node_id}))


@contextmanager
def remembered_if_started(folder: Path, options: StartOptions) -> Iterator[None]:
    """Remember the options while nodes are started with them, so that they are known even when this process is killed;
    put back what was there when the start fails. Nodes that have run out of time may still come up: nothing is put
    back then."""
    before = load(folder)
    save(folder, options)
    remember(folder)
    try:
        yield
    except DeadlineExceeded:
        raise
    except BaseException:
        save(folder, before)
        raise
