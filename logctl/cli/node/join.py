"""logctl node join: one more node of the bundled engine for a cluster that runs.

Theory of operation
-------------------
The state of the cluster is read first, and every error in the arguments is found before anything is written. Then, in
this order, so that the same command goes on wherever it was cut short:

    settings     of a data folder in its nodes.json and options.json; of a directory of one's own in
                 DIRECTORY.properties beside it, in the form that `logctl node start --config` takes
    directory    formatted with the cluster's id
    process      started in the background; without --detach it stops with the command
    waiting      until the controller has unfenced it and it has caught up
    vote         with --voter: AddRaftVoter, a change like any other

A formatted directory contains the id of its node. A node of nodes.json that is not in the cluster yet is the one whose
joining was interrupted.
"""

from __future__ import annotations

import shlex
import socket
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Annotated, Any, Final, NamedTuple

import typer

from logctl.cli.local.up import Data, LogFormat, Settings
from logctl.cli.shell.command import cluster_command
from logctl.cli.shell.output import note, warn
from logctl.common.errors import AccessDenied, Declined, OperationFailed, UsageError
from logctl.common.files.properties import escaped
from logctl.common.private_folders import close_if_unused
from logctl.local import local_cluster, local_nodes, start_options
from logctl.local.bundled.engine import NodeStart, bring_up, parent_pipe, prepare, start_of, stay
from logctl.local.start_flags import StartChoice, check_format, given_settings
from logctl.tier.names import SECRET_SETTINGS, URL_SETTING

if TYPE_CHECKING:
    from logctl.admin.contexts.session import Session
    from logctl.admin.nodes.join import JoinInfo
    from logctl.engine.config.config_file import ConfigFileEntry

_PLACE: Final = "logctl node join"
_BOOTSTRAP_SERVERS: Final = "controller.quorum.bootstrap.servers"
_PROTOCOLS: Final = "listener.security.protocol.map"
_PORT: Final = 9092
_INNER_ABOVE: Final = 10_000

NodeListeners = Annotated[
    list[str] | None,
    typer.Option(
        "--listener",
        metavar="NAME://HOST:PORT",
        help="A listener of the new node. Give the option twice: first for clients, then for other nodes. "
        "Default: ports 9092 and 19092; on loopback, free ports are chosen if these are in use.",
    ),
]
LogDirectory = Annotated[
    Path | None,
    typer.Option(
        "--directory",
        metavar="DIR",
        help="Log directory of the new node. Default: a new directory in the data folder.",
    ),
]


def register_joining(node: typer.Typer) -> None:
    """Add `join` to `logctl node`."""
    node.command("join")(join_command)


@cluster_command
def join_command(
    session: Session,
    directory: LogDirectory = None,
    node_id: Annotated[
        int | None,
        typer.Option("--node-id", metavar="ID", min=0, help="Id of the new node. Default: the next free id."),
    ] = None,
    listeners: NodeListeners = None,
    voter: Annotated[
        bool, typer.Option("--voter", help="Make the node a voter of the metadata quorum once it has caught up.")
    ] = False,
    settings: Settings = None,
    data: Data = None,
    detach: Annotated[
        bool, typer.Option("--detach", help="Run the node in the background; return once it has joined the cluster.")
    ] = False,
    log_format: LogFormat = None,
) -> None:
    """Start a new node on this machine and add it to a running cluster of logctl's own brokers (not Apache Kafka).

    Without --directory the node is created in the data folder that `logctl up --nodes` made, and uses the ports
    that follow the last node's ports. With --directory the node gets the other brokers' topic and group defaults, such
    as min.insync.replicas, unless -c sets them. If the join fails, fix the cause and repeat the command to resume.

    \b
    Examples:
      logctl node join --directory /var/lib/logctl/four
      logctl node join --voter --detach
    """
    check_format(log_format)
    asked = _Asked(node_id, tuple(listeners or ()), voter, tuple(given_settings(settings or ())))
    from logctl.admin.nodes.join import ask_to_join
    from logctl.engine.broker.metadata.voter_records import KRAFT_VERSION, NEWEST_KRAFT_VERSION
    from logctl.engine.controller.versions import SUPPORTED_FEATURES

    welcome = ask_to_join(session.cluster, session.deadline)
    welcome.refuse_unable({**SUPPORTED_FEATURES, KRAFT_VERSION: (0, NEWEST_KRAFT_VERSION)})
    if voter:
        welcome.refuse_fixed_voters()
    form = log_format or "text"
    if directory is None:
        folder = (data or local_nodes.data_home()).absolute()
        form = log_format or start_options.load(folder).log_format or "text"
        one = _in_folder(folder, asked, welcome)
    elif data is not None:
        raise UsageError("--directory cannot be combined with --data", "give either --directory or --data, not both")
    else:
        one = _in_directory(directory.absolute(), asked, welcome, session)
    with parent_pipe(detach) as reading:
        if one.node.is_running:
            note(f"node {one.node_id} is already running (process {one.node.pid})")
        else:
            prepare([one], welcome.cluster_id)
            bring_up([one], form, session.timeout_s, reading)
        _arrive(session, one, voter)
        if not detach:
            stay([one])


class _Asked(NamedTuple):
    """What the flags say of the node."""

    node_id: int | None
    listeners: tuple[str, ...]
    voter: bool
    given: tuple[ConfigFileEntry, ...]


# -- in a data folder --------------------------------------------------------------------------------------------------


def _in_folder(folder: Path, asked: _Asked, welcome: JoinInfo) -> NodeStart:
    """A node of the folder: the one whose joining was interrupted, or a new one. Raises UsageError."""
    from logctl.local.bundled.settings import new_member

    layout = local_cluster.load_layout(folder)
    if layout is None:
        raise UsageError(
            f"{folder} is not the data folder of a multi-node cluster started with `logctl up --nodes`",
            "name the data folder of a multi-node cluster with --data DIR, "
            "or give the new node its own log directory with --directory DIR",
        )
    if asked.listeners:
        raise UsageError(
            "--listener cannot be used: a node that joins a `logctl up` cluster gets its ports automatically",
            "use --listener only with --directory",
        )
    _refuse_other_cluster(str(folder), layout.cluster_id, welcome)
    member = _unfinished(folder, layout, asked, welcome)
    if member is None:
        wanted = welcome.free_id() if asked.node_id is None else asked.node_id
        welcome.refuse_taken(wanted)
        member = new_member(layout, node_id=wanted, votes=asked.voter)
    if asked.voter and not member.votes:
        raise UsageError(
            f"--voter cannot be used: an earlier join added node {member.node_id} as a quorum observer, without a vote",
            f"leave out --voter, or remove the node with `logctl node decommission {member.node_id}` "
            "and run `logctl node join --voter` again",
        )
    layout = layout.with_member(member)
    given = {entry.name: entry.text for entry in asked.given}
    options = start_options.load(folder).with_settings_of(member.node_id, given)
    found = start_of(folder, layout, member, StartChoice(options, frozenset(given)).entries(member.node_id))
    _refuse_other_identity(found.log_dir, member.node_id, welcome)
    local_cluster.save_layout(folder, layout)
    start_options.save(folder, options)
    return found


def _unfinished(
    folder: Path, layout: local_cluster.ClusterLayout, asked: _Asked, welcome: JoinInfo
) -> local_cluster.LayoutMember | None:
    """A node of the folder that is not in the cluster yet, or has not the vote that is asked for."""
    for member in layout.members:
        named = asked.node_id in (None, member.node_id)
        voteless = asked.voter and member.votes and member.node_id not in welcome.voters
        if (
            member.joined
            and named
            and (member.node_id not in welcome.taken or voteless or asked.node_id == member.node_id)
        ):
            return member
    return None


# -- in a directory of its own -----------------------------------------------------------------------------------------


def _in_directory(log_dir: Path, asked: _Asked, welcome: JoinInfo, session: Session) -> NodeStart:
    """A node in that directory, with its settings in a file beside it. Raises UsageError and Declined."""
    from logctl.engine.config.config_file import ConfigFileEntry, read_config
    from logctl.engine.config.settings import Settings

    identity = local_cluster.identity_of(log_dir)
    node_id = asked.node_id if identity is None else identity["node_id"]
    node_id = welcome.free_id() if node_id is None else node_id
    _refuse_other_identity(log_dir, asked.node_id if asked.node_id is not None else node_id, welcome)
    if identity is None:
        welcome.refuse_taken(node_id)
    config = log_dir.with_name(f"{log_dir.name}.properties")
    known = {entry.name: entry.text for entry in read_config(str(config))} if config.exists() else {}
    flags = _listeners(asked.listeners, asked.voter, welcome.listener) if asked.listeners else {}
    here = {} if known or flags else _listeners(_defaults(session, asked, welcome), asked.voter, welcome.listener)
    fixed = {"node.id": str(node_id), "log.dirs": str(log_dir), _BOOTSTRAP_SERVERS: ",".join(welcome.seeds)}
    given = {entry.name: entry.text for entry in asked.given}
    inherited = {} if known else _inherited(session, given)
    wanted = {**_roles(asked.voter, welcome.listener), **here, **inherited, **known, **flags, **fixed, **given}
    if asked.voter and "controller" not in wanted["process.roles"]:
        if "process.roles" in given:
            source, remedy = f"-c process.roles={given['process.roles']}", "give -c process.roles=broker,controller"
        else:
            source = f"the existing file {config}"
            remedy = f"rename {config} so that `logctl node join` writes a new configuration file"
        raise UsageError(
            f"--voter cannot be used: {source} configures the node without the controller role",
            f"leave out --voter, or {remedy}",
        )
    entries = [ConfigFileEntry(name, text, _PLACE) for name, text in wanted.items()]
    Settings.of(entries)
    _write(config, wanted)
    if inherited:
        note(f"settings taken from the other brokers: {', '.join(map('='.join, inherited.items()))}")
    if session.connection_settings.protocol != "PLAINTEXT" and (warning := close_if_unused(log_dir, create=True)):
        warn(warning)
    return NodeStart(node_id, entries, log_dir, log_dir.with_name(f"{log_dir.name}.log"))


def _inherited(session: Session, given: Mapping[str, str]) -> dict[str, str]:
    from logctl.admin.nodes.shared_settings import inherited_settings, read_shared_settings

    try:
        settings = read_shared_settings(session.cluster, session.deadline.at_most(session.timeout_s / 3))
    except AccessDenied as error:
        warn(
            "the new node does not get the settings of the other brokers, such as min.insync.replicas: "
            f"{error.message}; grant your user DescribeConfigs on the cluster, or give the settings with -c"
        )
        return {}
    inherited = inherited_settings(settings, given)
    if not inherited.get(URL_SETTING, "file:").startswith("file:") and given.keys().isdisjoint(SECRET_SETTINGS):
        warn(
            "the new node cannot copy the other brokers' credentials for tiered storage; unless this machine has its "
            "own credentials, set them with -c NAME=VALUE, as docs/tiered-storage.md describes"
        )
    return inherited


def _roles(voter: bool, listener: str) -> dict[str, str]:
    return {"process.roles": "broker,controller" if voter else "broker", "controller.listener.names": listener}


def _listeners(given: Sequence[str], voter: bool, controllers: str) -> dict[str, str]:
    """The settings of the listeners. Of several for a broker, the last is for replication. Raises UsageError."""
    from logctl.admin.nodes.voters import parse_listener

    names = [parse_listener(text)[0] for text in given]
    of_broker = [name for name in names if name != controllers]
    if of_broker and controllers in names and not voter:
        raise UsageError(
            f"only a quorum voter can have the controller listener {controllers}",
            f"add --voter, or leave out the controller listener {controllers}",
        )
    if not of_broker or (voter and controllers not in names):
        raise UsageError(
            f"a node that joins the cluster needs a listener for clients, and with --voter also the controller "
            f"listener {controllers}",
            "give --listener PLAINTEXT://HOST:9092" + (f" --listener {controllers}://HOST:19092" if voter else ""),
        )
    return {"listeners": ",".join(given)} | ({"inter.broker.listener.name": of_broker[-1]} if of_broker[1:] else {})


def _defaults(session: Session, asked: _Asked, welcome: JoinInfo) -> list[str]:
    """Listeners at the address by which this machine reaches the cluster."""
    from logctl.engine.config.settings import LOOPBACK

    if session.connection_settings.protocol != "PLAINTEXT" and not any(
        entry.name == _PROTOCOLS for entry in asked.given
    ):
        raise UsageError(
            f"this cluster uses the security protocol {session.connection_settings.protocol}, and the new node would "
            "listen in plain text",
            "give the node's listeners with --listener, and the cluster's security settings with -c: docs/security.md",
        )
    address = session.cluster.entrance(session.deadline)
    host = _own_address(address.host, address.port)
    outer, inner = _PORT, _PORT + _INNER_ABOVE
    if host in LOOPBACK:
        from logctl.common.ports import free_port

        outer = free_port(outer)
        inner = free_port(min(outer + _INNER_ABOVE, 65535))
    at = f"[{host}]" if ":" in host else host
    return [f"PLAINTEXT://{at}:{outer}", f"{welcome.listener if asked.voter else 'INTERNAL'}://{at}:{inner}"]


def _own_address(host: str, port: int) -> str:
    """This machine's address on the way to another; nothing is sent. Raises OperationFailed."""
    try:
        family, kind, protocol, _, place = socket.getaddrinfo(host, port, type=socket.SOCK_DGRAM)[0]
        with socket.socket(family, kind, protocol) as probe:
            probe.connect(place)
            return str(probe.getsockname()[0])
    except OSError as error:
        raise OperationFailed(
            f"cannot find the local address that routes to {host}: {error.strerror}",
            "give two --listener options: one address for clients, and one for the other nodes",
        ) from error


def _write(config: Path, settings: Mapping[str, str]) -> None:
    text = "".join(f"{name}={escaped(value)}\n" for name, value in settings.items())
    try:
        config.parent.mkdir(parents=True, exist_ok=True)
        local_nodes.write_private(config, text)
    except OSError as error:
        raise OperationFailed(
            f"the node's settings file {config} cannot be written: {error.strerror}", "name another --directory"
        ) from error
    start = f"logctl node start --config {shlex.quote(str(config))}"
    note(f"the node's settings are in {config}; to start the node later, run `{start}`")


# -- both --------------------------------------------------------------------------------------------------------------


def _refuse_other_identity(log_dir: Path, node_id: int, welcome: JoinInfo) -> None:
    """Raises Declined for a directory that belongs to another cluster or another node."""
    identity: dict[str, Any] | None = local_cluster.identity_of(log_dir)
    if identity is None:
        return
    _refuse_other_cluster(str(log_dir), identity["cluster_id"], welcome)
    if identity["node_id"] != node_id:
        raise Declined(
            f"{log_dir} belongs to node {identity['node_id']}, not to node {node_id}",
            "nothing was changed; leave out --node-id, or give an empty log directory",
        )


def _refuse_other_cluster(place: str, cluster_id: str, welcome: JoinInfo) -> None:
    if cluster_id != welcome.cluster_id:
        raise Declined(
            f"{place} belongs to cluster {cluster_id}, but the connected cluster is {welcome.cluster_id}",
            "nothing was changed; give the new node an empty directory, "
            f"or use -b to connect to cluster {cluster_id}, which {place} belongs to",
        )


def _arrive(session: Session, one: NodeStart, voter: bool) -> None:
    """Until it is in, and has its vote."""
    from logctl.admin.nodes.join import wait_until_in
    from logctl.admin.nodes.voters import AddVoter
    from logctl.cli.shell.change import change
    from logctl.cli.shell.change_flags import ChangeFlags
    from logctl.client.deadline import Deadline

    wait_until_in(session.cluster, one.node_id, Deadline(session.timeout_s))
    note(f"node {one.node_id} is in the cluster and has caught up with the metadata log")
    if voter:
        heard = tuple(_controller_listeners(one))
        own = local_nodes.read_properties(one.log_dir / "meta.properties").get("directory.id")
        change(session.renewed(), AddVoter(one.node_id, heard, own), ChangeFlags(yes=True, command="logctl node join"))


def _controller_listeners(one: NodeStart) -> list[str]:
    texts = {entry.name: entry.text for entry in one.settings}
    names = texts["controller.listener.names"].split(",")
    at = texts.get("advertised.listeners", "") or texts["listeners"]
    return [text for text in at.split(",") if text.partition("://")[0] in names]
