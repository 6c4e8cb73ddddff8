"""Looks at the machines of the inventory, and installs nodes on them: the observer and the actions of `machine`."""

from __future__ import annotations

import json
from collections.abc import Callable, Generator, Mapping, Sequence
from typing import Any, Final, NotRequired, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.events import Event, ExplainedOutcomes, Outcomes, Progressed, RunningAction
from logctl.admin.changes.snapshot import ObservedStates, Resource, State
from logctl.admin.contexts.inventory import RemoteHost, inventory
from logctl.admin.contexts.session import Session
from logctl.admin.remote.events import RemoteDone, RemoteFailed, RemoteProgress, last_event, refuse_failure
from logctl.admin.remote.executable import digest_of
from logctl.admin.remote.file_edits import Edits, edit_settings, edit_unit
from logctl.admin.remote.first_start import ServiceEnded, refuse_taken_ports, wait_until_listening
from logctl.admin.remote.joining import wait_until_joined
from logctl.admin.remote.node_files import FILES, file_bytes, places_of
from logctl.admin.remote.nodes import RemoteNodes
from logctl.admin.remote.removal import refuse_needed_node
from logctl.admin.remote.scripts import script_text
from logctl.admin.remote.site_security import SiteSecurity
from logctl.client.deadline import Deadline
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed, StalePlan
from logctl.common.files.sizes import ARTIFACT_MAX_BYTES, read_file
from logctl.local.secured_folder import ADMIN

_SETUP_TIMEOUT_S: Final = 300.0


KEEP_FILES: Final = """
set -e
kept=$1; shift
mkdir -p -m 700 "$kept"
while [ $# -gt 0 ]; do
    if [ -n "$2" ] && [ ! -e "$kept/$2" ]; then cp -p "$1" "$kept/new"; mv "$kept/new" "$kept/$2"; fi
    shift 2
done
"""
"""The folder of replaced files, then pairs of a path and its digest, which is empty for a missing file."""

_RESTORE: Final = """
set -e
unit=$1 stop=$2 kept=$3; shift 3
check() {
    while [ $# -gt 0 ]; do
        [ -e "$kept/$2" ] || { echo "the copy of $1 is gone: $kept/$2" >&2; exit 1; }
        shift 2
    done
}
check "$@"
case $(systemctl is-active "$unit") in # a service that fails at its start is "activating" again and again
    active | activating | deactivating | reloading) [ -z "$stop" ] || systemctl $stop "$unit" ;;
esac
while [ $# -gt 0 ]; do
    if [ -n "$2" ]; then cp -p "$kept/$2" "$kept/new"; mv -f "$kept/new" "$1"; else rm -f "$1"; fi
    shift 2
done
systemctl daemon-reload
"""

_END_ATTEMPTS: Final = """
[ "$(systemctl is-active "$1")" != activating ] || systemctl stop "$1"
"""
"""A unit that fails again and again would use the log directories while they are formatted."""

_WRITE_HISTORY: Final = """
set -e
history=$1; shift
umask 077
printf '%s\\n' "$@" >"$history.new"; mv -f "$history.new" "$history"
"""

_ADD_USER: Final = """
set -e
user=$1 home=$2 keystore=$3
umask 022
mkdir -p "$home"
id -u "$user" >/dev/null 2>&1 ||
    useradd --system --user-group --no-create-home --home-dir "$home" --shell /usr/sbin/nologin "$user"
[ ! -e "$keystore" ] || chown -h "$user" "$keystore"
runuser -u "$user" -- sh -c '[ -x "$1" ] || exit 3' sh "$home" || [ $? != 3 ] ||
    { echo "user $user cannot enter $home: give that folder and its parents the mode 0755" >&2; exit 1; }
"""

_HAND_OVER: Final = """
set -e
old=$1 new=$2 settings=$3; shift 3
id -u "$old" >/dev/null 2>&1 || exit 0
[ ! -e "$settings" ] || chown --from=":$(id -g "$old")" ":$(id -g "$new")" "$settings"
for path; do
    [ ! -e "$path" ] || chown -R -h --from="$old" "$new" "$(readlink -f "$path")"
done
"""

_CHECK_READABLE: Final = """
user=$1; shift
while [ $# -gt 0 ]; do
    runuser -u "$user" -- sh -c '[ -r "$1" ] && [ ! -d "$1" ] || exit 3' sh "$2"
    case $? in
        0) shift 2 ;;
        3) printf '%s names %s, which user %s cannot read\\n' "$1" "$2" "$user" >&2; exit 1 ;;
        *) exit 1 ;;
    esac
done
"""
"""A user, then pairs of a setting's name and a path."""

_CHECK_FORMATTED: Final = """
for folder; do
    [ -e "$folder/meta.properties" ] ||
        { echo "the meta.properties file of the existing log directory $folder has disappeared" >&2; exit 1; }
done
"""
"""A disk may have been unmounted since the preview, or since the run that is resumed."""

_SET_UP: Final = """
set -e
user=$1 home=$2 python=$3 settings=$4 unit=$5 cluster=$6; shift 6
umask 022 # the user must pass through the new parents of a log directory
mkdir -p "$home/cache"; chmod 700 "$home/cache"; chown "$user" "$home/cache"
while [ "$1" != -- ]; do
    mkdir -p -m 700 "$1"; chown "$user" "$1"
    [ -e "$1/meta.properties" ] || chmod 700 "$1" # the root of a new file system is open to all users
    shift
done
shift
umask 077
if systemctl is-active "$unit" >/dev/null; then
    set -- --version # a running node holds the lock of its directories, which are formatted
else
    set -- node format --config "$settings" --cluster-id "$cluster" "$@"
fi
runuser -u "$user" -- env SHIV_ROOT="$home/cache" "$python" "$home/logctl" "$@" >&2
systemctl daemon-reload
systemctl enable "$home/$unit"
systemctl start "$unit"
"""

_CHECK_SETTINGS: Final = """
set -e
user=$1 home=$2 python=$3 settings=$4
umask 077
scratch=$(mktemp -d); trap 'rm -rf "$scratch"' EXIT; chown "$user" "$scratch"
runuser -u "$user" -- env SHIV_ROOT="$home/cache" "$python" "$home/logctl" node format --config "$settings" \\
    -c log.dirs="$scratch/logs" -c metadata.log.dir="$scratch/logs" >&2
"""
"""Formatting a scratch directory checks the settings of a running node, which would otherwise fail at its restart."""

_TAKE_DOWN: Final = """
set -e
unit=$1 keystore=$2 truststore=$3 removed=$4; shift 4
systemctl disable --now "$unit" || [ -e "$removed" ] # a decommissioned unit is no longer linked
rm -f "$removed"
rm -rf -- "$@"
if [ -e "$keystore" ]; then rm -f "$keystore" "$truststore"; rmdir "${keystore%/*}" 2>/dev/null || true; fi
systemctl daemon-reload
"""


class UninstallArguments(TypedDict):
    node: str
    checks_cluster: NotRequired[bool]


class RestoreArguments(TypedDict):
    node: str
    previous: NotRequired[Mapping[str, Any] | None]  # the machine's state before the installation
    handover: NotRequired[Mapping[str, Any] | None]


class InstallArguments(RestoreArguments):
    """`install.py` explains the values. Plans of earlier releases lack the optional keys."""

    source: NotRequired[str]  # with `digest`: only for a machine that needs an executable
    digest: NotRequired[str]
    build_history: NotRequired[list[str]]  # only if the executable replaces another build
    files: dict[str, str]
    python: str
    run_as: str
    cluster_id: str
    directories: list[str]
    flags: list[str]
    edits: NotRequired[dict[str, Edits]]
    differences: NotRequired[dict[str, list[str]]]
    formatted: NotRequired[list[str]]
    checks_settings: NotRequired[bool]
    read_files: NotRequired[list[list[str]]]
    start: NotRequired[dict[str, Any] | None]
    has_admin: NotRequired[bool]
    awaited: NotRequired[Mapping[str, Any] | None]
    certificate: NotRequired[dict[str, Any]]


def machines_of(session: Session) -> RemoteNodes:
    """Return the machines of the context in force. Raises UsageError."""
    return RemoteNodes(inventory(session.context)[1], session.ask, warn=session.cluster.warn_operator)


def observe_each(
    session: Session, names: Sequence[str], observe: Callable[[RemoteNodes, str], State]
) -> ObservedStates:
    """Read the state of each resource on the machines. The failure of one resource does not end the observation."""
    states: dict[str, State] = {}
    failures: dict[str, LogctlError] = {}
    with machines_of(session) as nodes:
        for name in names:
            try:
                states[name] = observe(nodes, name)
            except LogctlError as error:
                failures[name] = error
    return ObservedStates(states, failures)


def observe_machines(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read the digests of a node's files on each machine, and whether its service is active."""

    def observe(nodes: RemoteNodes, name: str) -> State:
        host = nodes.hosts[name]
        places = places_of(host)
        words = [script_text("machine_state"), host.service, places.executable, places.settings, places.unit]
        return query_machine(nodes, host, words, session.deadline)

    return observe_each(session, names, observe)


def node_texts(nodes: RemoteNodes, host: RemoteHost, deadline: Deadline) -> dict[str, str]:
    places = places_of(host)
    texts = query_machine(nodes, host, [script_text("read_texts"), places.settings, places.unit], deadline)
    deadline.renew()
    return texts


def query_machine(nodes: RemoteNodes, host: RemoteHost, words: Sequence[str], deadline: Deadline) -> dict[str, Any]:
    """Run a Python script with its arguments on the machine; returns the JSON that it prints."""
    command = ["python3", "-c", *words]
    events = nodes.run([host.name], command, sudo=host.sudo, timeout_s=max(0.1, deadline.left_s))
    return _answer_of(last_event(events), host)


def query_machines[Answer](
    nodes: RemoteNodes,
    words: Mapping[str, tuple[str, ...]],
    parse: Callable[[dict[str, Any], RemoteHost], Answer],
    label: str,
) -> tuple[dict[str, Answer], dict[str, LogctlError]]:
    """Do `query_machine` with the words of each named machine; machines with the same words run in parallel. Return
    the parsed answers in the given order, and the failures."""
    groups: dict[tuple[bool, tuple[str, ...]], list[str]] = {}
    for name, arguments in words.items():
        groups.setdefault((nodes.hosts[name].sudo, arguments), []).append(name)
    answers: dict[str, Answer] = {}
    failures: dict[str, LogctlError] = {}
    for (sudo, arguments), names in groups.items():
        for event in nodes.run(names, ["python3", "-c", *arguments], sudo=sudo, label=label):
            host = nodes.hosts[event.host]
            try:
                if isinstance(event, RemoteFailed):
                    raise event.error
                if isinstance(event, RemoteDone):
                    answers[host.name] = parse(_answer_of(event, host), host)
            except LogctlError as error:
                failures[host.name] = error
    return {name: answers[name] for name in words if name in answers}, failures


def _answer_of(done: RemoteDone, host: RemoteHost) -> dict[str, Any]:
    """Return the JSON that a Python script has printed. Raises OperationFailed."""
    if done.code == 127:
        raise OperationFailed(f"{done.host} has no python3", "install Python 3.14 or newer on the machine")
    refuse_failure(done, "cannot inspect the node's files")
    if done.cut:
        raise OperationFailed(
            f"{done.host}: the node's settings file and systemd unit are too large to read (over 1 MiB)",
            f"shorten the node's settings file and systemd unit in {host.home} to well under 1 MiB in total",
        )
    answer: dict[str, Any] = json.loads(done.stdout)
    return answer


def run_script(nodes: RemoteNodes, host: RemoteHost, script: str, words: Sequence[str], failure: str) -> None:
    command = ["sh", "-c", script, "sh", *words]
    refuse_failure(last_event(nodes.run([host.name], command, sudo=host.sudo, timeout_s=_SETUP_TIMEOUT_S)), failure)


def write_history(nodes: RemoteNodes, host: RemoteHost, digests: Sequence[str]) -> None:
    """Record the builds that the machine has had, the oldest first."""
    words = [places_of(host).build_history, *digests]
    run_script(nodes, host, _WRITE_HISTORY, words, "cannot record the upgrade on the machine")


@action("machine.install")
def install(session: Session, arguments: InstallArguments, dry: bool) -> Outcomes | RunningAction:
    """Bring a node to a machine, and do again what an interrupted run has done."""
    name = str(arguments["node"])
    data = read_file(arguments["source"], ARTIFACT_MAX_BYTES) if "source" in arguments else None
    if data is not None and digest_of(data) != arguments["digest"]:
        raise StalePlan(
            f"the executable {arguments['source']} has changed since the installation was planned",
            f"run {Command('node install')} again to install the changed executable {arguments['source']}",
        )
    return {} if dry else _install(session, name, data, arguments)


def _install(session: Session, name: str, data: bytes | None, arguments: InstallArguments) -> RunningAction:
    with machines_of(session) as nodes:
        host, previous = nodes.hosts[name], arguments.get("previous")
        if formatted := arguments.get("formatted"):
            run_script(nodes, host, _CHECK_FORMATTED, formatted, "the node was not installed")
        if previous:
            run_script(nodes, host, KEEP_FILES, _kept_files(host, previous), "cannot back up the node's files")
        if start := arguments.get("start"):
            if previous and previous["unit"]:
                run_script(nodes, host, _END_ATTEMPTS, [host.service], f"cannot stop {host.service}")
            refuse_taken_ports(nodes, host, start["listeners"])
        try:
            _set_up_user(nodes, host, arguments)
            if "certificate" in arguments:
                _write_stores(nodes, host, arguments)
            if data is not None:
                yield from _write_executable(nodes, host, data, arguments, session.deadline)
            _write_files(nodes, host, arguments, session.deadline)
            _set_up(nodes, host, arguments)
        except OperationFailed as error:
            _roll_back(nodes, host, arguments, error)
            raise
        session.deadline.renew()
        if previous and previous["service"] == "active" and not arguments.get("awaited"):
            return _outcome(name, f"updated the files of node {host.node_id} on {name}; the node was not restarted")
        outcomes = _started(session, nodes, host, arguments)
        if history := arguments.get("build_history"):  # only now, so that a build can be given again after a failure
            write_history(nodes, host, history)
        return outcomes


def _set_up_user(nodes: RemoteNodes, host: RemoteHost, arguments: InstallArguments) -> None:
    words = [arguments["run_as"], host.home, places_of(host).keystore]
    run_script(nodes, host, _ADD_USER, words, "cannot create the node's folder and user")
    if handover := arguments.get("handover"):
        _hand_over(nodes, host, handover["from"], handover["to"], handover["paths"])


def _hand_over(nodes: RemoteNodes, host: RemoteHost, old: str, new: str, paths: Sequence[str]) -> None:
    words = [old, new, places_of(host).settings, *paths]
    run_script(nodes, host, _HAND_OVER, words, f"cannot make user {new} the owner of the node's files")


def _roll_back(nodes: RemoteNodes, host: RemoteHost, arguments: InstallArguments, error: OperationFailed) -> None:
    """Restores the previous files, if the machine had any, and adds that to the error's hint."""
    if arguments.get("previous"):
        _restore(nodes, host, arguments)
        error.hint = "; ".join(filter(None, [_restored_text(host.name), error.hint]))


def _restored_text(name: str) -> str:
    return f"logctl restored the files that {name} had before the installation"


def _awaited_result(session: Session, nodes: RemoteNodes, host: RemoteHost, arguments: InstallArguments) -> str:
    """Waits for the listeners and for the membership; returns the end of the step's message."""
    start, awaited = arguments.get("start"), arguments.get("awaited")
    unchecked = wait_until_listening(session.cluster, nodes, host, start, session.deadline) if start else []
    session.deadline.renew()
    if not awaited:
        names = ", ".join(unchecked)
        subject = f"listener {names} was" if len(unchecked) == 1 else f"listeners {names} were"
        later = f"; {subject} not checked, because the check needs a running controller quorum" if unchecked else ""
        return f", and started {host.service}{later}"
    if wait_until_joined(session, nodes, awaited):
        return f"; {', '.join(awaited['machines'])} joined the cluster"
    return "; this machine cannot reach the client listener, so logctl did not check that the node joined the cluster"


def _started(session: Session, nodes: RemoteNodes, host: RemoteHost, arguments: InstallArguments) -> Outcomes:
    """Wait for the node's start. An installed node whose process ends gets its previous files back. Any other failure
    is reported for the cluster, not for the machine: the files stay, and `audit undo` must remove them."""
    sentence, failure = f"installed node {host.node_id} on {host.name}", None
    try:
        sentence += _awaited_result(session, nodes, host, arguments)
    except OperationFailed as error:
        if isinstance(error, ServiceEnded) and arguments.get("previous"):
            _roll_back(nodes, host, arguments, error)
            raise
        sentence, failure = f"copied the executable and configuration of node {host.node_id} to {host.name}", error
    finally:
        session.deadline.renew()
    outcomes = _outcome(host.name, sentence)
    if failure is not None:
        outcomes[Resource("cluster", "membership")] = failure
        outcomes.seen[Resource("machine", host.name)] = {}  # waiting for a service that has ended would hide the cause
    return outcomes


def _write_stores(nodes: RemoteNodes, host: RemoteHost, arguments: InstallArguments) -> None:
    security, places = SiteSecurity.of_step(arguments), places_of(host)
    security.create(with_admin=arguments["has_admin"])
    run_script(nodes, host, 'mkdir -p -m 755 "$1"', [places.tls], "cannot create the folder for certificates")
    last_event(nodes.upload([host.name], security.truststore(), places.truststore, mode=0o644, sudo=host.sudo))
    keystore = security.keystore(host.name, arguments["certificate"]["hosts"])
    write_secret(nodes, host, keystore, places.keystore, arguments["run_as"])


def write_secret(nodes: RemoteNodes, host: RemoteHost, data: bytes, path: str, owner: str) -> None:
    last_event(nodes.upload([host.name], data, path, mode=0o600, owner=owner, sudo=host.sudo))


def _set_up(nodes: RemoteNodes, host: RemoteHost, arguments: InstallArguments) -> None:
    places, script = places_of(host), _SET_UP
    words = [arguments["run_as"], host.home, arguments["python"], places.settings, host.service]
    if files := arguments.get("read_files"):
        pairs = [word for pair in files for word in pair]
        failure = "a pre-check of file access found that the node would fail to start"
        run_script(nodes, host, _CHECK_READABLE, [arguments["run_as"], *pairs], failure)
    if arguments.get("checks_settings"):
        failure = "a pre-check found that the running node would not start with the new settings"
        run_script(nodes, host, _CHECK_SETTINGS, words, failure)
    words += [arguments["cluster_id"], *arguments["directories"], "--", *arguments["flags"]]
    if arguments.get("has_admin"):
        password = SiteSecurity(arguments["cluster_id"]).password()
        write_secret(nodes, host, password.reveal().encode(), places.password, arguments["run_as"])
        words += ["--user", f"{ADMIN}=file:{places.password}"]
        script = f"trap 'rm -f {places.password}' EXIT; trap 'exit 1' HUP INT TERM{script}"
    run_script(nodes, host, script, words, "the node could not be set up")


def _write_executable(
    nodes: RemoteNodes, host: RemoteHost, data: bytes, arguments: InstallArguments, deadline: Deadline
) -> Generator[Event]:
    name, places, sudo = host.name, places_of(host), host.sudo
    mode = None if (arguments.get("previous") or {}).get("executable") else 0o755
    for event in nodes.upload([name], data, places.executable, mode=mode, sudo=sudo, timeout_s=_SETUP_TIMEOUT_S):
        deadline.renew()
        if isinstance(event, RemoteProgress):
            yield Progressed("file", 0, 1, event.done_bytes, event.total_bytes, is_local=True)
        elif isinstance(event, RemoteFailed):
            raise event.error


def _write_files(nodes: RemoteNodes, host: RemoteHost, arguments: InstallArguments, deadline: Deadline) -> None:
    name, places, sudo = host.name, places_of(host), host.sudo
    texts = dict(arguments["files"])
    for path, edits in arguments.get("edits", {}).items():
        text = node_texts(nodes, host, deadline)[path]
        texts[path] = edit_unit(text, edits) if path == places.unit else edit_settings(text, edits, f"{name}:{path}")
    for path, text in texts.items():
        is_new = path == places.settings and path in arguments["files"]  # the node reads it, but cannot change it
        mode, owner = (0o640, f":{_group_id(nodes, host, arguments['run_as'])}") if is_new else (None, None)
        last_event(nodes.upload([name], file_bytes(text), path, mode=mode, owner=owner, sudo=sudo))


def _group_id(nodes: RemoteNodes, host: RemoteHost, user: str) -> str:
    done = last_event(nodes.run([host.name], ["id", "-g", user]))
    refuse_failure(done, f"cannot find the group of user {user}")
    return done.text.strip()


@action("machine.restore")
def restore(session: Session, arguments: RestoreArguments, dry: bool) -> Outcomes:
    """Put back the files that an installation replaced, and stop a service that the installation started."""
    name = str(arguments["node"])
    if dry:
        return {}
    with machines_of(session) as nodes:
        _restore(nodes, nodes.hosts[name], arguments)
    session.deadline.renew()
    sentence = _restored_text(name)
    if (arguments["previous"] or {}).get("service") == "active":
        sentence += f"; the node keeps the settings that it started with until `node restart {name}`"
    return _outcome(name, sentence)


def _restore(nodes: RemoteNodes, host: RemoteHost, arguments: RestoreArguments) -> None:
    previous = arguments["previous"] or {}
    stop = "" if previous["service"] == "active" else "stop" if previous["unit"] else "disable --now"
    words = [host.service, stop, *_kept_files(host, previous)]
    failure = "the node's previous files could not be restored"
    run_script(nodes, host, _RESTORE, words, failure)
    if handover := arguments.get("handover"):
        _hand_over(nodes, host, handover["to"], handover["from"], handover["paths"])


def _kept_files(host: RemoteHost, digests: Mapping[str, Any]) -> list[str]:
    places = places_of(host)
    keys = [key for key in FILES if key in digests]
    return [places.previous, *(word for key in keys for word in (getattr(places, key), digests[key] or ""))]


@action("machine.uninstall")
def uninstall(session: Session, arguments: UninstallArguments, dry: bool) -> Outcomes:
    """Stop the service and remove its files; the data stays."""
    name = str(arguments["node"])
    if dry:
        return {}
    with machines_of(session) as nodes:
        host = nodes.hosts[name]
        if arguments.get("checks_cluster"):
            refuse_needed_node(session.cluster, host, session.deadline)
        places = places_of(host)
        files = [places.executable, places.settings, places.unit, places.cache, places.previous, places.password]
        words = [host.service, places.keystore, places.truststore, places.removed_settings, *files]
        run_script(nodes, host, _TAKE_DOWN, words, "the node could not be removed from the machine")
    session.deadline.renew()
    return _outcome(name, f"removed the node from machine {name}; the node's data stays on the machine")


def _outcome(name: str, sentence: str) -> ExplainedOutcomes:
    outcomes = ExplainedOutcomes([Resource("machine", name)])
    outcomes.sentences[Resource("machine", name)] = sentence
    return outcomes
