"""Starts one more node of the bundled engine on this machine, and adds the node to a cluster that runs.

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

import socket
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final, NamedTuple

from logctl.admin.contexts.session import Session
from logctl.admin.nodes.join import JoinInfo, ask_to_join, wait_until_in
from logctl.admin.nodes.local_start import CarryOut
from logctl.admin.nodes.shared_settings import inherited_settings, read_shared_settings
from logctl.admin.nodes.voters import AddVoter, parse_listener
from logctl.client.deadline import Deadline
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, Declined, OperationFailed, UsageError
from logctl.common.files.properties import escaped
from logctl.common.ports import free_port
from logctl.common.system import shell_words
from logctl.common.system.private_folders import close_if_unused, make_private_folder
from logctl.local import lifecycle, local_cluster, local_nodes, start_options
from logctl.local.bundled.settings import checked_entries, new_member, read_settings, supported_features
from logctl.local.bundled.several_nodes import prepare, start_of
from logctl.local.reporter import Reporter
from logctl.local.start_flags import StartChoice
from logctl.local.start_plan import NodeStart
from logctl.security.exposure import is_loopback
from logctl.tier.names import SECRET_SETTINGS, URL_SETTING

_PLACE: Final = "logctl node join"
_BOOTSTRAP_SERVERS: Final = "controller.quorum.bootstrap.servers"
_PROTOCOLS: Final = "listener.security.protocol.map"
_PORT: Final = 9092
_INNER_ABOVE: Final = 10_000


class JoinRequest(NamedTuple):
    """`given`: the node's settings. `directory`: its log directory; without one, the node joins the folder `data`."""

    node_id: int | None
    listeners: Sequence[str]
    voter: bool
    given: Mapping[str, str]
    directory: Path | None
    data: Path | None
    log_format: str | None
    detach: bool


def join_cluster(session: Session, request: JoinRequest, reporter: Reporter, carry_out: CarryOut) -> None:
    """Start the node, and wait until it has joined; without `detach`, until it has stopped. Raises LogctlError."""
    welcome = ask_to_join(session.cluster, session.deadline)
    welcome.refuse_unable(supported_features())
    if request.voter:
        welcome.refuse_fixed_voters()
    log_format = request.log_format
    if request.directory is None:
        folder = (request.data or local_nodes.data_home()).absolute()
        log_format = log_format or start_options.load(folder).log_format
        start = _in_folder(folder, request, welcome)
    elif request.data is not None:
        raise UsageError("--directory cannot be combined with --data", "give either --directory or --data, not both")
    else:
        start = _in_directory(request.directory.absolute(), request, welcome, session, reporter)
    with lifecycle.parent_pipe(request.detach) as pipe:
        if start.node.is_running:
            reporter.note(f"node {start.node_id} is already running (process {start.node.pid})")
            if request.given or request.listeners:
                reporter.warn(f"the settings are saved, but node {start.node_id} uses new values only after a restart")
        else:
            prepare([start], welcome.cluster_id)
            lifecycle.bring_up([start], log_format or "text", session.timeout_s, pipe, reporter)
        wait_until_in(session.cluster, start.node_id, Deadline(session.timeout_s))
        reporter.note(f"node {start.node_id} is in the cluster and has caught up with the metadata log")
        if request.voter:
            carry_out(session.renewed(), _add_voter(start))
        if not request.detach:
            lifecycle.stay([start], reporter)


# -- in a data folder --------------------------------------------------------------------------------------------------


def _in_folder(folder: Path, request: JoinRequest, welcome: JoinInfo) -> NodeStart:
    """A node of the folder: the one whose joining was interrupted, or a new one. Raises UsageError."""
    layout = local_cluster.load_layout(folder)
    if layout is None:
        raise UsageError(
            f"{folder} is not the data folder of a multi-node cluster started with `logctl up --nodes`",
            "name the data folder of a multi-node cluster with --data DIR, "
            "or give the new node its own log directory with --directory DIR",
        )
    if request.listeners:
        raise UsageError(
            "--listener cannot be used: a node that joins a `logctl up` cluster gets its ports automatically",
            "use --listener only with --directory",
        )
    _refuse_other_cluster(str(folder), layout.cluster_id, welcome)
    member = _unfinished(layout, request, welcome)
    if member is None:
        wanted = welcome.free_id() if request.node_id is None else request.node_id
        welcome.refuse_taken(wanted)
        member = new_member(layout, node_id=wanted, votes=request.voter)
    if request.voter and not member.votes:
        raise UsageError(
            f"--voter cannot be used: an earlier join added node {member.node_id} as a quorum observer, without a vote",
            f"leave out --voter, or remove the node with {Command(t'node decommission {member.node_id}')} and run "
            f"{Command('node join --voter')} again",
        )
    layout = layout.with_member(member)
    given = request.given
    options = start_options.load(folder).with_settings_of(member.node_id, given)
    start = start_of(folder, layout, member, StartChoice(options, frozenset(given)))
    _refuse_other_identity(start.log_dir, member.node_id, welcome)
    local_cluster.save_layout(folder, layout)
    start_options.save(folder, options)
    return start


def _unfinished(
    layout: local_cluster.ClusterLayout, request: JoinRequest, welcome: JoinInfo
) -> local_cluster.LayoutMember | None:
    """A node of the folder that is not in the cluster yet, or has not the vote that is asked for."""
    for member in layout.members:
        named = request.node_id in (None, member.node_id)
        voteless = request.voter and member.votes and member.node_id not in welcome.voters
        if (
            member.joined
            and named
            and (member.node_id not in welcome.taken or voteless or request.node_id == member.node_id)
        ):
            return member
    return None


# -- in a directory of its own -----------------------------------------------------------------------------------------


def _in_directory(
    log_dir: Path, request: JoinRequest, welcome: JoinInfo, session: Session, reporter: Reporter
) -> NodeStart:
    """A node in that directory, with its settings in a file beside it. Raises UsageError and Declined."""
    identity = local_cluster.identity_of(log_dir)
    node_id = request.node_id if identity is None else identity["node_id"]
    node_id = welcome.free_id() if node_id is None else node_id
    _refuse_other_identity(log_dir, request.node_id if request.node_id is not None else node_id, welcome)
    if identity is None:
        welcome.refuse_taken(node_id)
    config = log_dir.with_name(f"{log_dir.name}.properties")
    known = read_settings(config) if config.exists() else {}
    flags = _listeners(request.listeners, request.voter, welcome.listener) if request.listeners else {}
    here = {} if known or flags else _listeners(_defaults(session, request, welcome), request.voter, welcome.listener)
    fixed = {"node.id": str(node_id), "log.dirs": str(log_dir), _BOOTSTRAP_SERVERS: ",".join(welcome.seeds)}
    given = request.given
    inherited = {} if known else _inherited(session, given, reporter)
    wanted = {**_roles(request.voter, welcome.listener), **here, **inherited, **known, **flags, **fixed, **given}
    if request.voter and "controller" not in wanted["process.roles"]:
        if "process.roles" in given:
            source, remedy = f"-c process.roles={given['process.roles']}", "give -c process.roles=broker,controller"
        else:
            source = f"the existing file {config}"
            remedy = f"rename {config} so that `node join` writes a new configuration file"
        raise UsageError(
            f"--voter cannot be used: {source} configures the node without the controller role",
            f"leave out --voter, or {remedy}",
        )
    entries = checked_entries(wanted, _PLACE)
    _write(config, wanted, reporter)
    if inherited:
        reporter.note(f"settings taken from the other brokers: {', '.join(map('='.join, inherited.items()))}")
    if session.connection_settings.protocol != "PLAINTEXT" and (warning := close_if_unused(log_dir, create=True)):
        reporter.warn(warning)
    return NodeStart(node_id, entries, log_dir)


def _inherited(session: Session, given: Mapping[str, str], reporter: Reporter) -> dict[str, str]:
    try:
        settings = read_shared_settings(session.cluster, session.deadline.at_most(session.timeout_s / 3))
    except AccessDenied as error:
        reporter.warn(
            "the new node does not get the settings of the other brokers, such as min.insync.replicas: "
            f"{error.message}; grant your user DescribeConfigs on the cluster, or give the settings with -c"
        )
        return {}
    inherited = inherited_settings(settings, given)
    if not inherited.get(URL_SETTING, "file:").startswith("file:") and given.keys().isdisjoint(SECRET_SETTINGS):
        reporter.warn(
            "the new node cannot copy the other brokers' credentials for tiered storage; unless this machine has its "
            "own credentials, set them with -c NAME=VALUE, as docs/guides/tiered-storage.md describes"
        )
    return inherited


def _roles(voter: bool, listener: str) -> dict[str, str]:
    return {"process.roles": "broker,controller" if voter else "broker", "controller.listener.names": listener}


def _listeners(given: Sequence[str], voter: bool, controllers: str) -> dict[str, str]:
    """The settings of the listeners. Of several for a broker, the last is for replication. Raises UsageError."""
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


def _defaults(session: Session, request: JoinRequest, welcome: JoinInfo) -> list[str]:
    """Listeners at the address by which this machine reaches the cluster."""
    if session.connection_settings.protocol != "PLAINTEXT" and _PROTOCOLS not in request.given:
        raise UsageError(
            f"this cluster uses the security protocol {session.connection_settings.protocol}, and the new node would "
            "listen in plain text",
            "give the node's listeners with --listener, and the cluster's security settings with -c: "
            "docs/reference/security.md",
        )
    address = session.cluster.entrance(session.deadline)
    host = _own_address(address.host, address.port)
    outer, inner = _PORT, _PORT + _INNER_ABOVE
    if is_loopback(host):
        outer = free_port(outer)
        inner = free_port(min(outer + _INNER_ABOVE, 65535))
    at = f"[{host}]" if ":" in host else host
    return [f"PLAINTEXT://{at}:{outer}", f"{welcome.listener if request.voter else 'INTERNAL'}://{at}:{inner}"]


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


def _write(config: Path, settings: Mapping[str, str], reporter: Reporter) -> None:
    text = "".join(f"{name}={escaped(value)}\n" for name, value in settings.items())
    try:
        make_private_folder(config.parent)
        local_nodes.write_private(config, text)
    except OSError as error:
        raise OperationFailed(
            f"the node's settings file {config} cannot be written: {error.strerror}", "name another --directory"
        ) from error
    start = f"logctl node start --config {shell_words.quote(str(config))}"
    reporter.note(f"the node's settings are in {config}; to start the node later, run `{start}`")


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


def _add_voter(start: NodeStart) -> AddVoter:
    texts = {entry.name: entry.text for entry in start.settings}
    names = texts["controller.listener.names"].split(",")
    listeners = (texts.get("advertised.listeners", "") or texts["listeners"]).split(",")
    directory_id = local_nodes.read_properties(start.log_dir / "meta.properties").get("directory.id")
    return AddVoter(start.node_id, tuple(text for text in listeners if text.partition("://")[0] in names), directory_id)
