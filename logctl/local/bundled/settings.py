"""The ports and settings of several nodes in one data folder. The folder's `nodes.json` holds them
(`local_cluster`)."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from pathlib import Path
from typing import Final

from logctl.common.errors import UsageError
from logctl.common.identifiers import new_cluster_id, new_uuid
from logctl.common.ports import distinct_ports, free_port, refuse_taken
from logctl.engine.broker.metadata.voter_records import KRAFT_VERSION, NEWEST_KRAFT_VERSION
from logctl.engine.config.config_file import ConfigFileEntry, read_config
from logctl.engine.config.settings import Settings
from logctl.engine.controller.versions import SUPPORTED_FEATURES
from logctl.local import local_nodes, node_identity
from logctl.local.local_cluster import ClusterLayout, LayoutMember
from logctl.local.node_identity import CONTROLLER, INTER_BROKER
from logctl.security.exposure import protocols_of
from logctl.security.node_principal import NODE_PRINCIPAL, NODE_RULE, NODE_USER
from logctl.security.sasl.jaas import PLAIN_MODULE
from logctl.wire.primitives import uuid_text

MOST: Final = 9
_INNER_ABOVE: Final = 10_000
_PLACE: Final = "logctl up --nodes"
_INTER_BROKER: Final = "inter.broker.listener.name"
_BOOTSTRAP_SERVERS: Final = "controller.quorum.bootstrap.servers"


def check_count(count: int) -> None:
    """Raises UsageError for more nodes than one machine should run."""
    if not 1 <= count <= MOST:
        raise UsageError(
            f"--nodes {count}: the bundled engine runs 1 to {MOST} nodes",
            f"set --nodes to a number from 1 to {MOST}, or use --engine apache for more nodes",
        )


def new_layout(folder: Path, count: int, port: int, cluster_id: str | None = None) -> ClusterLayout:
    """The layout of a new folder, by default with a new cluster id. Raises UsageError for a folder with nodes."""
    if local_nodes.nodes_in(folder):
        raise UsageError(
            f"{folder} already holds node data, but lacks nodes.json, the file that describes a multi-node cluster",
            "restore nodes.json from a backup, or start the new cluster in another --data folder",
        )
    from logctl.engine.storage.meta_properties import fresh_id

    members, ports = [], _client_ports(count, port)
    choose = distinct_ports(ports)
    for node_id, outer in enumerate(ports, 1):
        directory_id = uuid_text(fresh_id(new_uuid))
        inner = _inner_port(outer, choose) if port else choose(0)
        members.append(LayoutMember(node_id, outer, inner, joined=True, directory_id=directory_id))
    return ClusterLayout(cluster_id or new_cluster_id(), tuple(members))


def single_node_layout(cluster_id: str, port: int) -> ClusterLayout:
    """The layout of a folder whose only node was started alone: it has the only vote, as its settings say, until the
    metadata log names the voters."""
    outer = port or free_port(0)
    inner = _inner_port(outer, distinct_ports([outer]))
    return ClusterLayout(cluster_id, (LayoutMember(1, outer, inner),), growing=True)


def _inner_port(outer: int, choose: Callable[[int], int]) -> int:
    """A free port for other nodes, beside that for clients."""
    return choose(outer + _INNER_ABOVE if outer + _INNER_ABOVE < 65536 else 0)


def _client_ports(count: int, first: int, planned: Collection[int] = ()) -> list[int]:
    """`count` ports from the first one on; free ones for 0. Raises UsageError."""
    if first + count - 1 > 65535:
        raise UsageError(
            f"{count} nodes starting at port {first} would exceed the highest port, 65535", "choose a lower --port"
        )
    choose = distinct_ports(planned)
    return [first + index if first else choose(0) for index in range(count)]


def at_port(layout: ClusterLayout, first: int) -> ClusterLayout:
    """The layout with client ports from that one on. No node may be running. Raises UsageError."""
    ports = _client_ports(len(layout.members), first, [member.inner_port for member in layout.members])
    moved = [member._replace(port=port) for member, port in zip(layout.members, ports, strict=True)]
    return layout._replace(members=tuple(moved))


def with_new_ports(layout: ClusterLayout, first: int) -> ClusterLayout:
    """Return `at_port` with new ports for other nodes too, which a recovery must store. Raises UsageError."""
    members = at_port(layout, first).members
    choose = distinct_ports(member.port for member in members)
    moved = (member._replace(inner_port=_inner_port(member.port, choose) if first else choose(0)) for member in members)
    return layout._replace(members=tuple(moved))


def with_free_ports(layout: ClusterLayout, running: Collection[int]) -> ClusterLayout:
    """The layout with ports on which the stopped nodes can listen. When the port for other nodes is taken, a node gets
    another one, and reports it once a leader is elected; so most voters must keep theirs. Raises UsageError."""
    members, choose = [], distinct_ports(member.port for member in layout.members)
    for member in layout.members:
        if member.node_id not in running:
            refuse_taken(member.port)
            member = member._replace(inner_port=choose(member.inner_port))
        members.append(member)
    voters = [pair for pair in zip(layout.members, members, strict=True) if pair[0].votes and pair[0].joined]
    moved = [before.inner_port for before, after in voters if before.inner_port != after.inner_port]
    if moved and 2 * len(moved) >= len(voters):
        refuse_taken(
            moved[0],
            f"stop the program that uses port {moved[0]}: the nodes connect to each other on that port. To move the "
            "nodes, as for a copy beside its original, run `logctl cluster quorum-recover --data DIR --port PORT`",
        )
    return layout._replace(members=tuple(members))


def new_member(
    layout: ClusterLayout, *, node_id: int | None = None, port: int | None = None, votes: bool = False
) -> LayoutMember:
    """A new member: by default with the next id and the next port, or a free one. Raises UsageError."""
    check_count(len(layout.members) + 1)
    chosen = max(member.node_id for member in layout.members) + 1 if node_id is None else node_id
    after = max(member.port for member in layout.members) + 1
    choose = distinct_ports(used for member in layout.members for used in (member.port, member.inner_port))
    outer = choose(port or (after if after < 65536 else 0))
    return LayoutMember(chosen, outer, _inner_port(outer, choose), votes, joined=True)


def entries(folder: Path, layout: ClusterLayout, member: LayoutMember) -> list[ConfigFileEntry]:
    """The settings of one node."""
    replicas = min(3, len(layout.members))
    inner = CONTROLLER if member.votes else INTER_BROKER
    settings = {
        "node.id": str(member.node_id),
        "process.roles": "broker,controller" if member.votes else "broker",
        "listeners": f"PLAINTEXT://127.0.0.1:{member.port},{inner}://127.0.0.1:{member.inner_port}",
        "controller.listener.names": CONTROLLER,
        **({} if member.votes else {_INTER_BROKER: inner}),
        **(
            {_BOOTSTRAP_SERVERS: layout.bootstrap_servers}
            if member.joined
            else {"controller.quorum.voters": layout.voters}
        ),
        "log.dirs": str(local_nodes.log_dir_of(folder, member.node_id)),
        "default.replication.factor": str(replicas),
        "offsets.topic.replication.factor": str(replicas),
        "min.insync.replicas": str(max(1, replicas - 1)),
    }
    return [ConfigFileEntry(name, text, _PLACE) for name, text in settings.items()]


def with_client_listener(wanted: Sequence[ConfigFileEntry]) -> list[ConfigFileEntry]:
    """The settings of a node, with the name for its client listener that listener.security.protocol.map has."""
    name = node_identity.client_listener({entry.name: entry.text for entry in wanted})
    first = next(place for place, one in enumerate(wanted) if one.name == "listeners")
    renamed = wanted[first]._replace(text=wanted[first].text.replace("PLAINTEXT://", f"{name}://"))
    return [*wanted[:first], renamed, *wanted[first + 1 :]]


def between_nodes(settings: Mapping[str, str], password: Callable[[], str]) -> dict[str, str]:
    """The settings to put over these, so that the nodes of a folder reach each other and are authorized.

    Followers of a protected cluster have a listener of their own. Any free port serves, because brokers register it.
    """
    if not node_identity.is_protected(settings):
        name = settings.get(_INTER_BROKER, node_identity.client_listener(settings))
        return {} if name == "PLAINTEXT" else {_INTER_BROKER: name}
    added = {_INTER_BROKER: settings.get(_INTER_BROKER, INTER_BROKER)}
    if added[_INTER_BROKER] == INTER_BROKER and f"{INTER_BROKER}://" not in settings["listeners"]:
        added["listeners"] = f"{settings['listeners']},{INTER_BROKER}://127.0.0.1:0"
    protocols = {node_identity.client_listener(settings): "PLAINTEXT"} | protocols_of(settings)
    with_password = node_identity.listeners_with_password(settings)
    for name in with_password:
        protocols[name] = "SASL_PLAINTEXT"
        added |= _login(name, password())
    added["listener.security.protocol.map"] = ",".join(f"{name}:{protocol}" for name, protocol in protocols.items())
    if settings.get("authorizer.class.name") and (with_password or NODE_RULE in settings.values()):
        added["super.users"] = ";".join(dict.fromkeys([*node_identity.super_users(settings), NODE_PRINCIPAL]))
    return added


def _login(listener: str, password: str) -> dict[str, str]:
    prefix = f"listener.name.{listener.lower()}"
    options = f'username="{NODE_USER}" password="{password}" user_{NODE_USER}="{password}"'
    return {
        f"sasl.mechanism.{'inter.broker' if listener == INTER_BROKER else 'controller'}.protocol": "PLAIN",
        f"{prefix}.sasl.enabled.mechanisms": "PLAIN",
        f"{prefix}.plain.sasl.jaas.config": f"{PLAIN_MODULE} required {options};",
    }


def check(
    folder: Path, layout: ClusterLayout, member: LayoutMember, given: Sequence[ConfigFileEntry]
) -> list[ConfigFileEntry]:
    """The settings of one node and those given by the operator, checked. Raises LogctlError."""
    wanted = with_client_listener(entries(folder, layout, member) + list(given))
    texts = {entry.name: entry.text for entry in wanted}
    added = between_nodes(texts, lambda: node_identity.password(folder))
    wanted += [ConfigFileEntry(name, text, _PLACE) for name, text in added.items() if texts.get(name) != text]
    check_log_dirs(Settings.of(wanted), local_nodes.log_dir_of(folder, member.node_id))
    return wanted


def check_log_dirs(settings: Settings, log_dir: Path) -> None:
    """Raises UsageError unless the node keeps its metadata in `log_dir`, where `logctl down` looks for its process."""
    if Path(settings.metadata_dir).resolve() != log_dir.resolve():
        name = "metadata.log.dir" if settings.text("metadata.log.dir") else "log.dirs"
        raise UsageError(
            f"{settings.place(name)}: the metadata log directory of node {settings.node_id}, set by {name}, must be "
            f"{log_dir}, or `logctl down` would not find the node",
            "to add a log directory in a single-node cluster, list the metadata directory first: "
            f"-c log.dirs={log_dir},OTHER_DIR; in a multi-node cluster, or for another metadata directory, use "
            "`logctl node start --config FILE`",
        )


def read_settings(config: Path) -> dict[str, str]:
    """Return the settings of a config file by name. Raises UsageError."""
    return {entry.name: entry.text for entry in read_config(str(config))}


def checked_entries(settings: Mapping[str, str], place: str) -> list[ConfigFileEntry]:
    """Return all settings of a node as entries. Raises UsageError, which names `place`."""
    wanted = [ConfigFileEntry(name, text, place) for name, text in settings.items()]
    Settings.of(wanted)
    return wanted


def supported_features() -> dict[str, tuple[int, int]]:
    """Return the lowest and the highest level of each feature that a node supports."""

    return {**SUPPORTED_FEATURES, KRAFT_VERSION: (0, NEWEST_KRAFT_VERSION)}
