"""The layout of a data folder whose nodes Apache Kafka runs.

    DATA/
      apache/cluster.json        this: engine, cluster id, nodes with their ports and roles, version
      options.json               start options: settings, memory (start_options)
      apache/node-1.properties   the settings of node 1;  .log4j2, .log (Kafka's log), .out (output of the JVM)
      node-1/                    its log directory, in the place and the format of a bundled node's
      node-1.log                 the log of its starts and stops in the background

`decide` is pure: from the saved layout, the content of the folder and the options it makes the layout to start, or an
error. Each of one to three nodes is broker and controller, and all of them vote; of more nodes the first three.
Separate controllers have processes and ids of their own (101, ...): three of them, or one for fewer than three brokers.
Client ports are P, P+1, ...; the quorum's are 10,000 above, or other free ones.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, Final, NamedTuple

from logctl.common.errors import UsageError
from logctl.common.metrics_listener import PASSWORD_SETTING, SETTING
from logctl.common.system.private_folders import make_private_folder
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.listeners.prefixes import LISTENER_PREFIX
from logctl.local import node_identity, start_options
from logctl.local.apache.node import BOTH, ApacheNode, NodeFiles, flags_of_environment
from logctl.local.apache.tiering import TierChoice, is_own_tier_setting
from logctl.local.bundled.settings import between_nodes
from logctl.local.jvm.jdk import heap_size
from logctl.local.jvm.kafka_jars import VERSION, check_version
from logctl.local.local_nodes import apache_file, log_dir_of, write_private
from logctl.local.node_engines import APACHE_FOLDER, APACHE_MEMORY
from logctl.local.node_settings import ADVERTISED, OF_QUORUM, UNIQUE
from logctl.local.secured_folder import APACHE_SETTINGS
from logctl.local.setting_checks import check_apache_name
from logctl.security.node_principal import NODE_RULE
from logctl.security.sasl.jaas import SCRAM_MODULE
from logctl.tier.names import URL_SETTING

DEFAULT_PORT: Final = 9092
VOTERS_MAX: Final = 3
FIRST_CONTROLLER: Final = 101
QUORUM_PORTS_ABOVE: Final = 10_000
HEAP: Final = "1g"
_FORM: Final = 1
_SAVED_FIELDS: Final = ("cluster_id", "version", "kafka_home", "engine")
_SET_BY_LAYOUT: Final = UNIQUE | OF_QUORUM | {ADVERTISED, "listener.security.protocol.map"}


class ApacheMember(NamedTuple):
    """One node. `port` is 0 without broker role, `controller_port` is 0 without controller role."""

    node_id: int
    port: int
    controller_port: int
    roles: tuple[str, ...] = BOTH

    @property
    def is_broker(self) -> bool:
        return "broker" in self.roles

    @property
    def votes(self) -> bool:
        return "controller" in self.roles


@dataclass(frozen=True)
class ApacheLayout:
    """The nodes and their settings. `engine` is "logctl" when the folder went back to the bundled engine. `heap`,
    `settings` and `of_nodes` come from the start options of the folder, and `tier` from the settings; these are not
    saved here."""

    cluster_id: str
    members: tuple[ApacheMember, ...]
    version: str = VERSION
    kafka_home: str | None = None
    heap: str = HEAP
    settings: Mapping[str, str] = field(default_factory=dict)
    engine: str = "apache"
    tier: TierChoice | None = None
    of_nodes: Mapping[int, Mapping[str, str]] = field(default_factory=dict)

    @property
    def brokers(self) -> list[ApacheMember]:
        return [member for member in self.members if member.is_broker]

    @property
    def voters(self) -> str:
        return ",".join(f"{one.node_id}@127.0.0.1:{one.controller_port}" for one in self.members if one.votes)

    def node(self, data: Path, member: ApacheMember) -> ApacheNode:
        """The process of a member."""
        node = ApacheNode(
            data / APACHE_FOLDER,
            member.port,
            member.controller_port,
            settings={**self.settings, **self.of_nodes.get(member.node_id, {})},
            node_id=member.node_id,
            cluster_id=self.cluster_id,
            voters=self.voters,
            heap=self.heap,
            jvm_flags=flags_of_environment(),
            kafka_home=Path(self.kafka_home) if self.kafka_home else None,
            version=self.version,
            roles=member.roles,
            brokers=len(self.brokers),
            files=files_of(log_dir_of(data, member.node_id)),
        )
        if _is_secured(self.settings):
            node.settings = _secured(node.properties(), member, data)
        if self.tier is not None:
            node.settings = self.tier.applied(node.properties())
        return node

    def save(self, data: Path) -> None:
        """Save the layout in the folder."""
        save(data, self)


def _is_secured(settings: Mapping[str, str]) -> bool:
    """Whether these are the settings of `logctl up --secure`."""
    return NODE_RULE in settings.values()


def _secured(settings: Mapping[str, str], member: ApacheMember, data: Path) -> dict[str, str]:
    """The settings of a secured folder, with the listeners and store types that Apache Kafka needs for them."""
    clients = f"{node_identity.client_listener(settings)}://127.0.0.1:{member.port}"
    secured = {"ssl.keystore.type": "PEM", "ssl.truststore.type": "PEM", **APACHE_SETTINGS, **settings}
    secured["listeners"] = clients + (f",CONTROLLER://127.0.0.1:{member.controller_port}" if member.votes else "")
    secured |= between_nodes(secured, lambda: node_identity.password(data))
    secured["advertised.listeners"] = secured["listeners"]
    prefix = f"{LISTENER_PREFIX}{node_identity.client_listener(settings).lower()}"
    for mechanism in ("scram-sha-256", "scram-sha-512"):
        secured.setdefault(f"{prefix}.{mechanism}.sasl.jaas.config", f"{SCRAM_MODULE} required;")
    return secured


def files_of(log_dir: Path) -> NodeFiles:
    """The files of the node that has this log directory."""
    properties, logging, output, log = (
        apache_file(log_dir, ending) for ending in ("properties", "log4j2.properties", "out", "log")
    )
    return NodeFiles(properties, logging, output, log, log_dir)


# -- the layout file ---------------------------------------------------------------------------------------------------


def load(data: Path) -> ApacheLayout | None:
    """The saved layout of the folder. Raises UsageError when it cannot be read."""
    path = data / APACHE_FOLDER / APACHE_MEMORY
    try:
        document = json.loads(path.read_text(encoding="utf-8"))
        if document["form"] != _FORM:
            raise UsageError(
                f"{path} was written by a newer logctl", f"upgrade logctl to the version that wrote {path}"
            )
        return _layout(document)
    except FileNotFoundError:
        return None
    except OSError as error:
        raise UsageError(f"cannot read {path}: {error.strerror}") from error
    except (ValueError, TypeError, KeyError) as error:
        raise UsageError(
            f"{path} does not describe the nodes of {data} ({type(error).__name__}: {error})",
            f"restore {path} from a backup; for a single node you can instead rename the damaged file: "
            "`logctl up --engine apache` then starts the node with its existing data",
        ) from error


def _layout(document: dict[str, Any]) -> ApacheLayout:
    members = tuple(
        ApacheMember(int(one["node_id"]), int(one["port"]), int(one["controller_port"]), tuple(one["roles"]))
        for one in document["members"]
    )
    return ApacheLayout(members=members, **{name: document[name] for name in _SAVED_FIELDS})


def save(data: Path, layout: ApacheLayout) -> None:
    """Save the layout."""
    path = data / APACHE_FOLDER / APACHE_MEMORY
    make_private_folder(path.parent)
    if not (data / start_options.FILE).exists():  # then the options may be in this file, as older versions wrote them
        start_options.save(data, start_options.load(data))
    document = {name: getattr(layout, name) for name in _SAVED_FIELDS}
    document |= {"form": _FORM, "members": [member._asdict() for member in layout.members]}
    write_private(path, json.dumps(document, indent=2) + "\n")


# -- the layout for a start --------------------------------------------------------------------------------------------


class ApacheOptions(NamedTuple):
    """Options of a start; None where not given. `heap` and `settings`: those in effect, saved ones too.
    `of_nodes`: the settings of single nodes."""

    nodes: int | None = None
    controllers: str | None = None
    port: int | None = None
    version: str | None = None
    kafka_home: str | None = None
    heap: str | None = None
    settings: Sequence[ConfigFileEntry] = ()
    of_nodes: Mapping[int, Mapping[str, str]] = {}


class ApacheFolderState(NamedTuple):
    """The content of the folder. `cluster_id`: of the directory `node-1`, formatted by either engine; `running`: ids of
    the running nodes."""

    remembered: ApacheLayout | None = None
    cluster_id: str | None = None
    running: tuple[int, ...] = ()


FreePort = Callable[[int], int]
"""Returns the port if it is free (0: any), else another free one."""


def decide(
    options: ApacheOptions, found: ApacheFolderState, new_id: Callable[[], str], free_port: FreePort
) -> ApacheLayout:
    """The layout to start from. Raises UsageError."""
    settings = given(options.settings)
    if options.controllers not in (None, "combined", "separate"):
        raise UsageError(f"--controllers must be 'combined' or 'separate', not {options.controllers!r}")
    if options.version is not None:
        check_version(options.version)
    if options.heap is not None:
        heap_size(options.heap)
    before = found.remembered
    if before is None:
        before = ApacheLayout(
            found.cluster_id or new_id(), _new_members(options, found.cluster_id is not None, free_port)
        )
    elif found.running:
        _refuse_changes(before, options)
    else:
        before = _with_client_ports(_grown(_same_shape(before, options), options, free_port), options, free_port)
        before = _with_quorum_ports(before, free_port)
    return replace(
        before,
        engine="apache",
        settings=settings,
        of_nodes={node_id: _own_settings(node_id, own) for node_id, own in options.of_nodes.items()},
        heap=options.heap or HEAP,
        version=options.version or before.version,
        kafka_home=options.kafka_home or (None if options.version else before.kafka_home),
    )


def _own_settings(node_id: int, stored: Mapping[str, str]) -> dict[str, str]:
    """Return a node's own settings, without its addresses and its metrics endpoint, which stay in the folder for
    logctl's broker. Raises UsageError."""
    kept = _SET_BY_LAYOUT | {SETTING, PASSWORD_SETTING}
    return given([ConfigFileEntry(name, text, f"node {node_id}") for name, text in stored.items() if name not in kept])


def _new_members(options: ApacheOptions, has_first_node: bool, free_port: FreePort) -> tuple[ApacheMember, ...]:
    count = options.nodes or 1
    ports = _client_ports(options.port, count, free_port)

    def quorum_port(client_port: int) -> int:
        return free_port(0) if options.port == 0 else _quorum_port(client_port, free_port)

    if has_first_node:  # it has the only vote; the others join it as brokers
        return (ApacheMember(1, ports[0], quorum_port(ports[0])), *_more_brokers(2, ports[1:]))
    if options.controllers == "separate":
        voters = VOTERS_MAX if count >= VOTERS_MAX else 1
        alone = (
            ApacheMember(FIRST_CONTROLLER + index, 0, quorum_port(ports[0] + index), ("controller",))
            for index in range(voters)
        )
        return (*_more_brokers(1, ports), *alone)
    both = (ApacheMember(index + 1, port, quorum_port(port)) for index, port in enumerate(ports[:VOTERS_MAX]))
    return (*both, *_more_brokers(VOTERS_MAX + 1, ports[VOTERS_MAX:]))


def _more_brokers(first_id: int, ports: Sequence[int]) -> list[ApacheMember]:
    return [ApacheMember(first_id + index, port, 0, ("broker",)) for index, port in enumerate(ports)]


def _client_ports(port: int | None, count: int, free_port: FreePort) -> list[int]:
    if port == 0:
        return [free_port(0) for _ in range(count)]
    first = DEFAULT_PORT if port is None else port
    if first + count - 1 > 65535:
        raise UsageError(
            f"{count} nodes starting at port {first} would exceed the highest port, 65535", "choose a lower --port"
        )
    return [first + index for index in range(count)]


def _quorum_port(client_port: int, free_port: FreePort) -> int:
    wanted = client_port + QUORUM_PORTS_ABOVE
    return free_port(wanted if wanted <= 65535 else client_port - QUORUM_PORTS_ABOVE)


def _refuse_changes(before: ApacheLayout, options: ApacheOptions) -> None:
    """Some nodes run: the others are started with the same options. Raises UsageError when others are given."""
    first = before.members[0].port
    differs = [
        ("--nodes", options.nodes is not None and options.nodes != len(before.brokers), len(before.brokers)),
        ("--port", bool(options.port) and options.port != first, first),
        ("--kafka-version", options.version is not None and options.version != before.version, before.version),
        ("--kafka-home", options.kafka_home is not None and options.kafka_home != before.kafka_home, before.kafka_home),
    ]
    for flag, wrong, now in differs:
        if wrong:
            started = f"without {flag}" if now is None else f"with {flag} {now}"
            raise UsageError(
                f"{flag} cannot be changed: the cluster runs {started}, and some of its nodes are up",
                f"omit {flag} to start the stopped nodes unchanged, or stop all nodes first with `logctl down`",
            )


def _same_shape(before: ApacheLayout, options: ApacheOptions) -> ApacheLayout:
    separate = any(not member.is_broker for member in before.members)
    if options.controllers is not None and (options.controllers == "separate") != separate:
        now = "separate" if separate else "combined"
        raise UsageError(
            f"this cluster was created with --controllers {now}, which cannot be changed",
            "to use another --controllers value, create a new cluster in another --data folder",
        )
    return before


def _grown(before: ApacheLayout, options: ApacheOptions, free_port: FreePort) -> ApacheLayout:
    """More nodes join as brokers; the quorum stays as it is."""
    have, want = len(before.brokers), options.nodes or len(before.brokers)
    if want < have:
        raise UsageError(
            f"this cluster has {have} nodes, and --nodes {want} would leave out nodes that hold data",
            "start the cluster without --nodes",
        )
    last = max(member.port for member in before.brokers)
    added = _more_brokers(max(one.node_id for one in before.brokers) + 1, [last + 1 + n for n in range(want - have)])
    return replace(before, members=(*before.brokers, *added, *(one for one in before.members if not one.is_broker)))


def _with_client_ports(before: ApacheLayout, options: ApacheOptions, free_port: FreePort) -> ApacheLayout:
    """The same nodes with client ports from another one on."""
    if options.port is None or options.port == before.members[0].port:
        return before
    ports = iter(_client_ports(options.port, len(before.brokers), free_port))
    return replace(
        before, members=tuple(one._replace(port=next(ports)) if one.is_broker else one for one in before.members)
    )


def _with_quorum_ports(before: ApacheLayout, free_port: FreePort) -> ApacheLayout:
    """Replace the quorum's ports that are in use. Of several voters most must keep theirs: after `feature-upgrade
    kraft.version=1` the metadata log names their addresses."""
    moved = [one._replace(controller_port=free_port(one.controller_port)) if one.votes else one
             for one in before.members]  # fmt: skip
    changed = sum(old != new for old, new in zip(before.members, moved, strict=True))
    voters = sum(one.votes for one in moved)
    return replace(before, members=tuple(moved)) if voters == 1 or 2 * changed < voters else before


def given(entries: Sequence[ConfigFileEntry]) -> dict[str, str]:
    """The given settings by name; Apache Kafka checks their values. Raises UsageError."""
    settings = {entry.name: entry.text for entry in entries}
    for entry in entries:
        is_of_secure = entry.name == "listener.security.protocol.map" or entry[:2] == ("ssl.mode", "require")
        is_kept = is_own_tier_setting(entry.name) and not entry.place.startswith("-c ")
        if (is_of_secure and _is_secured(settings)) or is_kept or entry.name == URL_SETTING:
            continue
        if entry.name in _SET_BY_LAYOUT:
            raise UsageError(
                f"{entry.place}: {entry.name} is set by `logctl up` and cannot be overridden",
                "to choose all settings yourself, run `logctl node start --engine apache --config FILE`",
            )
        check_apache_name(entry)
    return settings
