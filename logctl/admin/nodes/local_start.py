"""The start of a data folder's nodes, with what `local` cannot do: certificates, contexts, and changes of the cluster.

The client is imported on use, because a node in the foreground starts through this module too.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from pathlib import Path
from typing import TYPE_CHECKING, Final

from logctl.common.advice import Command
from logctl.common.errors import Declined, LogctlError, UsageError
from logctl.common.system import shell_words
from logctl.local import lifecycle, local_nodes, moved_folder
from logctl.local.local_cluster import ClusterLayout, load_layout, save_layout
from logctl.local.node_identity import is_protected
from logctl.local.reporter import Reporter
from logctl.local.secured_folder import admin_properties, is_secured, secured_settings
from logctl.local.start_flags import StartFlags, given_settings
from logctl.local.start_options import load
from logctl.local.start_plan import FOREGROUND_TIMEOUT_S, ReadyNodes
from logctl.tier.names import URL_SETTING

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation, Unresolved
    from logctl.admin.contexts.session import Session

_LOG_DIRECTORIES: Final = ("log.dirs", "log.dir", "metadata.log.dir")
_LISTED_TIMEOUT_S: Final = 10.0

CarryOut = Callable[["Session", "Operation"], object]
"""Plans a change and carries the plan out, without a question."""
Offer = Callable[["Session", "Operation | Unresolved", bool], bool]
"""Carries a change out after a question, or without a question for True; returns whether the change was made."""


def bring_folder_up(
    folder: Path,
    flags: StartFlags,
    reporter: Reporter,
    carry_out: CarryOut,
    *,
    secure: bool,
    offer: Offer | None = None,
) -> None:
    """Do `start_folder` with the engine and the tiered storage of the flags. `secure`: set a new folder up with TLS,
    passwords and ACLs; the folder stores these settings like any others."""
    from logctl.local.engine_choice import prepare_folder

    flags = prepare_folder(folder, flags, reporter)
    if secure:
        flags = _secured(folder, flags)
    _close_outer_folders(folder, flags, reporter)
    start_folder(folder, flags, reporter, carry_out, offer)


def start_folder(
    folder: Path, flags: StartFlags, reporter: Reporter, carry_out: CarryOut | None = None, offer: Offer | None = None
) -> None:
    """Do `lifecycle.start`, and make the cluster usable. With `carry_out`, added nodes get their votes."""
    _follow_move(folder, reporter)
    emptied = _emptied(folder)

    def on_ready(ready: ReadyNodes) -> None:
        layout = load_layout(folder)
        if carry_out is not None:
            give_votes(folder, flags.timeout_s if flags.detach else FOREGROUND_TIMEOUT_S, carry_out)
        if ready.ports:
            _wait_until_listed(folder, ready.ports)
        if lost := emptied.intersection(ready.ports):
            _warn_of_losses(folder, ready.ports, lost, reporter)
        if ready.addresses:
            down = f"logctl down{local_nodes.data_flag(folder)}"
            options = _client_options(folder, ready.addresses, reporter)
            if carry_out is not None and layout is not None and layout.growing:
                _announce_addresses([f"127.0.0.1:{member.port}" for member in layout.members], reporter)
                _replicate(folder, layout, flags, options, reporter, offer)
            if flags.node_id is None:
                reporter.note(f"next: logctl topic create NAME {options}; stop the nodes with `{down}`")

    lifecycle.start(folder, flags, reporter, on_ready)


def _follow_move(folder: Path, reporter: Reporter) -> None:
    """Update the generated paths of a secured folder that was moved or copied. Raises OperationFailed."""
    if (former := moved_folder.former_path(folder)) is None:
        return
    from logctl.admin.nodes.secured_folder import move_contexts

    try:
        move_contexts(folder, former)
    except UsageError as error:
        reporter.warn(f"the contexts still name files in {former}: {error.message}")
    moved_folder.follow(folder, former)
    reporter.note(f"the certificates and logins of {folder} are now read from that folder, not from {former}")


def _emptied(folder: Path) -> set[int]:
    """Return the ids of the folder's members that have no log directory."""
    layout = load_layout(folder)
    ids = [member.node_id for member in layout.members if not member.directory_id] if layout else []
    return {node_id for node_id in ids if not (local_nodes.log_dir_of(folder, node_id) / "meta.properties").exists()}


def _warn_of_losses(folder: Path, ports: Mapping[int, int], emptied: set[int], reporter: Reporter) -> None:
    from logctl.admin.contexts.session import ClusterTarget, open_session
    from logctl.admin.nodes.single_replicas import loss_warnings

    target = ClusterTarget(
        ",".join(f"127.0.0.1:{port}" for port in ports.values()), command_config=folder_login(folder)
    )
    try:
        with open_session(target, _LISTED_TIMEOUT_S) as session:
            warnings = loss_warnings(session.cluster, emptied)
    except LogctlError as error:
        warnings = [
            f"partitions without a replica on another node continue empty, and cannot be listed: {error.message}"
        ]
    for warning in warnings:
        reporter.warn(warning)


def _announce_addresses(addresses: Sequence[str], reporter: Reporter) -> None:
    """Update the contexts of a grown cluster. A client with one address cannot connect while that node is down."""
    from logctl.admin.listings.wording import with_noun
    from logctl.admin.nodes.secured_folder import complete_contexts

    try:
        updated = complete_contexts(addresses)
    except UsageError as error:
        updated = []
        reporter.warn(f"the contexts did not get the new addresses: {error.message}")
    done = f"; {with_noun('context', updated)} got these addresses" if updated else ""
    reporter.note(f"give applications bootstrap.servers={','.join(addresses)}{done}")


def _replicate(
    folder: Path, layout: ClusterLayout, flags: StartFlags, options: str, reporter: Reporter, offer: Offer | None
) -> None:
    """Offer the plan that replicates the topics of a grown cluster, or else print its command. `options` select the
    cluster. A failure is raised only for nodes in the background: it would stop nodes in the foreground."""
    from logctl.admin.changes.guard import HarmRefused
    from logctl.admin.changes.registry import find
    from logctl.admin.contexts.session import ClusterTarget, open_session
    from logctl.admin.nodes.single_replicas import replication_arguments

    change, arguments = find("reassign", "execute"), replication_arguments(len(layout.members))
    hint = f"replicate all topics and balance the leaders: `{change.command_line(arguments)} {options}`"
    addresses = ",".join(f"127.0.0.1:{member.port}" for member in layout.members)
    try:
        with open_session(ClusterTarget(addresses, command_config=folder_login(folder)), flags.timeout_s) as session:
            if not session.cluster.refresh(session.deadline, None).topics:
                return
            if offer is not None and offer(session.renewed(), change.operation(arguments), flags.yes):
                if len(layout.members) >= 3:
                    _raise_min_isr(session, flags.yes, options, reporter, offer)
                return
    except LogctlError as error:
        if isinstance(error, HarmRefused):
            error.hint = ""  # names --allow, which `up` lacks
            command = change.command_line({**arguments, "allow": error.kinds})
            hint += f", once the check passes; or despite the failed check: `{command} {options}`"
        if flags.yes and flags.detach:
            error.hint = "; ".join(filter(None, (error.hint, f"the nodes run; to {hint}")))
            raise
        (reporter.note if isinstance(error, Declined) else reporter.warn)(error.message)
    reporter.note(f"existing topics, also internal topics, have no replica on the new nodes; {hint}")


def _raise_min_isr(session: Session, yes: bool, options: str, reporter: Reporter, offer: Offer) -> None:
    """Offer two in-sync replicas for the brokers' own topics that were created with a minimum of one."""
    from logctl.admin.changes.registry import find
    from logctl.admin.nodes.single_replicas import MIN_ISR, topics_with_minimum_of_one

    if not (topics := topics_with_minimum_of_one(session.cluster)):
        return
    change, arguments = find("config", "set"), {"topic": topics, "settings": {MIN_ISR: "2"}}
    try:
        if offer(session.renewed(), change.operation(arguments), yes):
            return
    except LogctlError as error:
        reporter.note(error.message)
    command = f"{change.command_line(arguments)} {options}"
    reporter.warn(f"one replica still suffices for writes to {', '.join(topics)}; run `{command}`")


def give_votes(folder: Path, timeout_s: float, carry_out: CarryOut) -> None:
    """Finish the growth of a cluster (`local/bundled/growth.py`) while all its nodes run. Raises LogctlError."""
    layout = load_layout(folder)
    if layout is None or not layout.growing:
        return
    from logctl.admin.contexts.session import ClusterTarget, open_session
    from logctl.admin.nodes.join import wait_until_in
    from logctl.admin.nodes.quorum_growth import Candidate, grow_quorum
    from logctl.client.deadline import Deadline

    candidates = []
    for member in layout.members:
        identity = local_nodes.read_properties(local_nodes.log_dir_of(folder, member.node_id) / "meta.properties")
        if member.votes:
            listeners = (f"CONTROLLER://127.0.0.1:{member.inner_port}",)
            candidates.append(Candidate(member.node_id, identity["directory.id"], listeners))
    addresses = ",".join(f"127.0.0.1:{member.port}" for member in layout.members)
    with open_session(ClusterTarget(addresses, command_config=folder_login(folder)), timeout_s) as session:
        deadline = Deadline(timeout_s)
        for member in layout.members:
            wait_until_in(session.cluster, member.node_id, deadline)
        carry_out(session.renewed(), grow_quorum(candidates))
    save_layout(folder, layout.with_voters_in_log())


def _wait_until_listed(folder: Path, ports: Mapping[int, int]) -> None:
    """Wait until the started brokers list each other: a broker is ready a moment before the others learn of it.

    Brokers that need a login of the user's own are not asked. A broker that does not answer ends the wait.
    """
    from logctl.admin.contexts.session import ClusterTarget, open_session
    from logctl.admin.nodes.join import wait_until_all_list

    if (login := folder_login(folder)) is None and is_protected(load(folder).settings):
        return
    target = ClusterTarget(",".join(f"127.0.0.1:{port}" for port in ports.values()), command_config=login)
    with suppress(LogctlError), open_session(target, _LISTED_TIMEOUT_S) as session:
        wait_until_all_list(session.cluster, set(ports), session.deadline)


def folder_login(folder: Path) -> str | None:
    return str(admin_properties(folder)) if is_secured(folder) else None


def _client_options(folder: Path, addresses: Sequence[str], reporter: Reporter) -> str:
    """Return the options that select the nodes. A secured folder gets a context, once all its nodes have TLS."""
    if (login := folder_login(folder)) is None or load(folder).settings.get("ssl.mode") == "allow":
        return f"-b {addresses[0]}"
    from logctl.admin.nodes.secured_folder import save_context

    try:
        save_context(folder, addresses)
    except UsageError as error:
        reporter.note(f"the cluster's connection settings were not saved as a context: {error.message}")
        return f"-b {addresses[0]} --command-config {shell_words.quote(login)}"
    return f"-C {folder.name}"


def _secured(folder: Path, flags: StartFlags) -> StartFlags:
    """The flags with what a secured start needs, which is made first; the same where that was done before. Raises
    LogctlError."""
    if is_secured(folder):
        return flags
    if local_nodes.nodes_in(folder) and not admin_properties(folder).exists():
        raise UsageError(
            f"--secure needs a new data folder: the nodes of {folder} were started without --secure, and suddenly "
            "requiring a login could lock out their clients",
            f"start with a new --data folder, or secure the running nodes with {Command('node secure')}",
        )
    from logctl.admin.nodes.secured_folder import make_files

    make_files(folder)
    settings = [f"{name}={text}" for name, text in secured_settings(folder, "SASL_SSL").items()]
    return flags._replace(settings=(*settings, *flags.settings))


def _close_outer_folders(folder: Path, flags: StartFlags, reporter: Reporter) -> None:
    """Close the log directories and the folder of tiered storage that a secured data folder has outside itself, or warn
    of them. Only directories that this command names are created: a volume may be not mounted."""
    if not admin_properties(folder).exists():
        return
    from logctl.common.system.private_folders import close_if_unused
    from logctl.tier.store_url import parse_url

    stored, given = load(folder), {entry.name: entry.text for entry in given_settings(flags.settings)}
    paths: dict[str, bool] = {}
    for settings in (stored.settings, *stored.of_nodes.values()):
        for name, text in {**settings, **given}.items():
            if name in flags.unset or "${" in text:
                continue
            if name in _LOG_DIRECTORIES:
                paths |= {path.strip(): name in given for path in text.split(",") if path.strip()}
            elif name == URL_SETTING and text.strip().startswith("file:"):
                paths[parse_url(text.strip()).path] = False
    for path, create in paths.items():
        is_inside = Path(path).resolve().is_relative_to(folder.resolve())
        if not is_inside and (warning := close_if_unused(Path(path), create=create)):
            reporter.warn(warning)
