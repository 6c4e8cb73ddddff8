"""The cluster of `logctl playbook rehearse`: nodes on this machine with the ids, racks and topics of a real cluster.

Topics have their partitions, replicas and settings, and no records; users have other passwords. A broker that is down
gets a node too, which is stopped once the topics exist. The nodes run in a temporary folder, which has the journal of
the rehearsal too. When this process ends, however that is, another one kills them and removes the folder
(`keeper.py`).
"""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator, Mapping, Sequence
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from random import randrange
from secrets import token_hex
from typing import Any, Final, NamedTuple

from logctl.admin.acls.acls import Grant
from logctl.admin.changes.operation import Operation
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest, Topic, observe
from logctl.admin.contexts.session import ClusterTarget, Session, open_session
from logctl.admin.listings.wording import counted
from logctl.admin.nodes.nodes import list_nodes
from logctl.admin.nodes.shared_settings import read_shared_settings
from logctl.admin.nodes.start import start_node
from logctl.admin.playbooks.events import Events, PlaybookStepChanged
from logctl.admin.playbooks.model import ChangeStep, LoopStep, Playbook, PlaybookStep
from logctl.admin.playbooks.planning import PlaybookPlanner
from logctl.admin.playbooks.remote_access import machines
from logctl.admin.playbooks.run import PlaybookFront, PlaybookRun
from logctl.admin.playbooks.runs import BEGUN
from logctl.admin.runner import Confirmation, plan_change
from logctl.admin.topics.changes import CombinedOperation, CreateTopic
from logctl.admin.users.users import AlterUser, CreateUser, Credential, Secret
from logctl.client.admin.users import list_users
from logctl.client.deadline import Backoff, Deadline
from logctl.common.errors import DeadlineExceeded, Declined, LogctlError, Unreachable, UsageError
from logctl.common.ports import free_port
from logctl.common.system.folders import user_folders
from logctl.local import local_nodes
from logctl.local.bundled.ephemeral import SETTINGS
from logctl.local.bundled.settings import new_layout
from logctl.local.bundled.several_nodes import format_new_cluster
from logctl.local.lifecycle import bring_up, parent_pipe
from logctl.local.reporter import Reporter
from logctl.local.start_flags import StartChoice
from logctl.local.start_options import StartOptions
from logctl.sandbox.rehearsal.access import copied_access
from logctl.sandbox.rehearsal.keeper import NODES
from logctl.sandbox.rehearsal.machines import RehearsedMachines, known_hosts_of
from logctl.tier.names import SWITCH_SETTING, URL_SETTING

LARGEST: Final = 9
_START_TIMEOUT_S: Final = 120.0
_NOTICED_S: Final = 15.0
_PORTS: Final = (10_000, 22_000)
_FAULTS: Final = ("kill", "start")


class RehearsedFault(NamedTuple):
    """What happens to a node when a step begins: 'kill' or 'start'."""

    step: str
    action: str
    node_id: int


def parse_fault(text: str) -> RehearsedFault:
    """'3=kill:2': node 2 is killed when step 3 begins. Raises UsageError."""
    step, _, rest = text.rpartition("=")
    action, _, node = rest.partition(":")
    if not step or action not in _FAULTS or not node.isdecimal():
        raise UsageError(f"--fault {text}: a fault has the form STEP=kill:NODE or STEP=start:NODE")
    return RehearsedFault(step, action, int(node))


class RehearsedCluster(NamedTuple):
    """`session`: with the nodes that play the cluster, whose data folder is `folder`."""

    session: Session
    folder: Path
    machines: RehearsedMachines
    reporter: Reporter

    def suffer(self, fault: RehearsedFault) -> str:
        """Apply the fault; returns what was done."""
        node = local_nodes.describe(local_nodes.log_dir_of(self.folder, fault.node_id))
        if fault.action == "start":
            start_node(self.folder, fault.node_id, _START_TIMEOUT_S)
            return f"started node {fault.node_id}"
        if local_nodes.kill(node):
            self._wait_until_missed(fault.node_id)
        return f"killed node {fault.node_id}"

    def stop(self, node_id: int) -> None:
        local_nodes.stop(local_nodes.describe(local_nodes.log_dir_of(self.folder, node_id)), _START_TIMEOUT_S)
        self._wait_until_missed(node_id)
        self.session.deadline.renew()

    def _wait_until_missed(self, node_id: int) -> None:
        """Until the cluster has noticed: the step would see it as it was before."""
        deadline, backoff = Deadline(_NOTICED_S, whole=self.session.deadline), Backoff()
        try:
            while node_id in self.session.cluster.refresh(deadline).brokers and not deadline.expired:
                backoff.pause(deadline)
        except DeadlineExceeded, Unreachable:
            return  # no broker is left to ask


class _CopiedBroker(NamedTuple):
    rack: str | None
    votes: bool


def _brokers_of(session: Session, seen: Snapshot) -> dict[int, _CopiedBroker]:
    """The running brokers, and those that are down and registered or hold replicas. A broker that is down votes only
    if it does in the real cluster, and the running brokers are a majority all the same."""
    nodes = {node.node_id: node for node in list_nodes(session.cluster, session.deadline, brief=True).found}
    holders = {broker for topic in seen.topics.values() for one in topic.partitions for broker in one.replicas}
    down = sorted((holders | {node_id for node_id, node in nodes.items() if node.fenced}) - seen.brokers.keys())
    voters = [node_id for node_id in down if node_id in nodes and "controller" in nodes[node_id].roles]
    found = {node_id: _CopiedBroker(broker.rack, True) for node_id, broker in seen.brokers.items()}
    for node_id in down:
        rack = nodes[node_id].rack if node_id in nodes else None
        found[node_id] = _CopiedBroker(rack, node_id in voters[: len(seen.brokers) - 1])
    return found


@contextmanager
def rehearsed(session: Session, reporter: Reporter) -> Iterator[RehearsedCluster]:
    """A cluster like that of the session. While it is there, the folders of the user are its own."""
    seen = observe(session, SnapshotRequest(None, configs=True))
    brokers = _brokers_of(session, seen)
    if len(brokers) > LARGEST:
        raise Declined(
            f"the cluster has {len(brokers)} brokers, but the temporary test cluster of "
            f"`logctl playbook rehearse` can have at most {LARGEST} nodes",
            "run `logctl playbook plan` to preview the playbook's steps without a rehearsal",
        )
    access, rules = copied_access(session)
    hosts = known_hosts_of(session.context)
    before = dict(os.environ)
    with _passing_folder() as folder:
        data = folder / NODES
        os.environ.update({**user_folders(folder), "LOGCTL_DATA": str(data)})
        try:
            with parent_pipe(detach=False) as reading:
                addresses = _start(data, brokers, reading, access | _own_store(session, seen, folder), reporter)
                with open_session(ClusterTarget(addresses, is_temporary=True), session.timeout_s) as inner:
                    _create_topics(inner, seen, reporter)
                    _create_users(inner, session, reporter)
                    if rules:
                        _carry_out(inner, Grant(rules))
                    cluster = RehearsedCluster(inner, data, RehearsedMachines(hosts, data, reporter), reporter)
                    for node_id in sorted(brokers.keys() - seen.brokers.keys()):
                        cluster.stop(node_id)
                        reporter.note(
                            f"stopped node {node_id} of the rehearsal's test cluster: it is down in the real cluster"
                        )
                    yield cluster
        finally:
            os.environ.clear()
            os.environ.update(before)


@contextmanager
def _passing_folder() -> Iterator[Path]:
    """A temporary folder. It goes, with the nodes in it, when this process ends, however that is."""
    folder = Path(tempfile.mkdtemp(prefix="logctl-rehearsal-"))
    command = [sys.executable, "-P", "-m", "logctl.sandbox.rehearsal.keeper", str(folder)]
    keeper = subprocess.Popen(command, stdin=subprocess.PIPE, start_new_session=True)
    try:
        yield folder
    finally:
        keeper.communicate(b"over")


def _own_store(session: Session, seen: Snapshot, folder: Path) -> dict[str, str]:
    """The setting for tiered storage in the temporary folder, if the real cluster has tiered storage."""
    switches = [(topic.configs or {}).get("remote.storage.enable") for topic in seen.topics.values()]
    with suppress(LogctlError):
        brokers = read_shared_settings(session.cluster, session.deadline.at_most(session.timeout_s / 3))
        switches += [configs[SWITCH_SETTING].value for configs in brokers.values() if SWITCH_SETTING in configs]
    if "true" not in switches:
        return {}
    (folder / "tier").mkdir()
    return {URL_SETTING: (folder / "tier").as_uri()}


def _start(
    folder: Path,
    brokers: Mapping[int, _CopiedBroker],
    reading: int | None,
    settings: Mapping[str, str],
    reporter: Reporter,
) -> str:
    """Start a node for each broker; answers their addresses."""
    ids = sorted(brokers)
    reporter.note(
        f"rehearsing the playbook on a temporary test cluster of {counted(len(ids), 'node')} in {folder.parent}"
    )
    layout = new_layout(folder, len(ids), _first_port(len(ids)))
    members = [member._replace(node_id=node_id) for member, node_id in zip(layout.members, ids, strict=True)]
    members = [one if brokers[one.node_id].votes else one._replace(votes=False, directory_id="") for one in members]
    layout = layout._replace(members=tuple(members))
    racks = {node_id: {"broker.rack": broker.rack} for node_id, broker in brokers.items() if broker.rack}
    chosen = StartChoice(StartOptions(settings={**SETTINGS, **settings}, of_nodes=racks))
    bring_up(format_new_cluster(folder, layout, chosen), "text", _START_TIMEOUT_S, reading, reporter)
    return ",".join(f"127.0.0.1:{member.port}" for member in layout.members)


def _first_port(count: int) -> int:
    """So many ports from this one on are free. They, and those of the quorum above them, are below the range that the
    kernel gives to connections, which would take one before its node has started."""
    while True:
        first = randrange(*_PORTS)
        if all(free_port(port) == port for port in range(first, first + count)):
            return first


def _create_topics(session: Session, seen: Snapshot, reporter: Reporter) -> None:
    """The topics of the real cluster, each replica on the same broker."""
    wanted = [
        CreateTopic(name, configs=topic.configs or {}, assignment=_assignment(topic, reporter))
        for name, topic in sorted(seen.topics.items())
        if not topic.internal
    ]
    if wanted:
        _carry_out(session, CombinedOperation(f"create {len(wanted)} topics", tuple(wanted)))
    reporter.note(f"copied {counted(len(wanted), 'topic')} from the real cluster to the test cluster, without records")


def _create_users(session: Session, real: Session, reporter: Reporter) -> None:
    """The users of the real cluster with the mechanisms that they have there, and with random passwords."""
    try:
        users = list_users(real.cluster, real.deadline).users
    except LogctlError as error:
        reporter.note(f"the real cluster's SCRAM users were not copied to the temporary test cluster: {error.message}")
        return
    for user in users:
        operation: type[CreateUser | AlterUser] = CreateUser
        for mechanism, iterations in user.mechanisms.items():
            credential = Credential(Secret(token_hex()), mechanism, iterations)
            _carry_out(session, operation(user.name, credential))
            operation = AlterUser


def _carry_out(session: Session, operation: Operation) -> None:
    run = plan_change(session, operation)
    run.allow_all()
    for _ in run.events(Confirmation(yes=True)):
        pass
    session.deadline.renew()


def _assignment(topic: Topic, reporter: Reporter) -> tuple[tuple[int, ...], ...]:
    """All partitions of a new topic must have the same number of replicas, which those in a reassignment have not."""
    counts = {len(one.replicas) for one in topic.partitions}
    if len(counts) > 1:
        reporter.note(
            f"the partitions of topic {topic.name} have different numbers of replicas; "
            f"on the rehearsal's test cluster, each partition is created with {counted(min(counts), 'replica')}"
        )
    return tuple(one.replicas[: min(counts)] for one in topic.partitions)


def check_rehearsal(
    session: Session, playbook: Playbook, values: dict[str, Any], faults: Sequence[RehearsedFault]
) -> None:
    """Raises UsageError for faults of steps or nodes that there are not. Asks the real cluster, before anything is
    started."""
    if not faults:
        return
    planner = PlaybookPlanner(session, nodes=machines(session, playbook))
    steps = [one.key for one in planner.whole(playbook, dict(values)).steps]
    nodes = sorted(_brokers_of(session, observe(session, SnapshotRequest(None))))
    for fault in faults:
        if fault.step not in steps:
            raise UsageError(
                f"--fault: the playbook has no step {fault.step}", f"steps of the playbook: {', '.join(steps)}"
            )
        if fault.node_id not in nodes:
            raise UsageError(
                f"--fault: there is no node {fault.node_id} in the rehearsal's test cluster",
                f"known nodes: {', '.join(map(str, nodes))}",
            )


def rehearse_steps(
    cluster: RehearsedCluster,
    playbook: Playbook,
    values: dict[str, Any],
    faults: Sequence[RehearsedFault],
    allowed: frozenset[str] = frozenset(),
) -> Events:
    """Return the events of the playbook's run on the rehearsed cluster, with the faults. Iterating runs the steps."""
    playbook = playbook._replace(steps=_without_folders(playbook.steps))
    planned = PlaybookPlanner(cluster.session, nodes=cluster.machines).whole(playbook, dict(values))
    cluster.session.deadline.renew()
    front = PlaybookFront(lambda question: True, "rehearsal", cluster.machines)
    going = PlaybookRun(cluster.session._replace(allowed=allowed), playbook, values, front)
    return _with_faults(going.events(planned), cluster, list(faults))


def _without_folders(steps: Sequence[PlaybookStep]) -> tuple[PlaybookStep, ...]:
    """The same steps for the data folder of the rehearsal, whichever folder or machines they name."""
    found = []
    for one in steps:
        kind = one.kind
        if isinstance(kind, LoopStep):
            kind = kind._replace(steps=_without_folders(kind.steps))
        elif isinstance(kind, ChangeStep):
            kind = _on_rehearsed_nodes(kind)
        found.append(one._replace(kind=kind, undo=one.undo and _without_folders(one.undo)))
    return tuple(found)


def _on_rehearsed_nodes(kind: ChangeStep) -> ChangeStep:
    """An upgrade, and a restart over SSH, become a restart of the rehearsal's nodes."""
    dropped: tuple[str, ...] = ("data",)
    if kind.noun == "node" and kind.verb in ("restart", "upgrade"):
        kind = kind._replace(verb="restart")
        dropped = ("data", "ssh", "before", "expect_new", "executable", "kafka_home", "previous")
    return kind._replace(arguments={name: value for name, value in kind.arguments.items() if name not in dropped})


def _with_faults(events: Events, cluster: RehearsedCluster, faults: list[RehearsedFault]) -> Events:
    with closing(events):  # the journal gets the end of the run before its folder is removed
        for event in events:
            yield event
            if isinstance(event, PlaybookStepChanged) and event.record.state == BEGUN:
                for fault in [one for one in faults if one.step == event.record.key]:
                    faults.remove(fault)
                    cluster.reporter.note(f"{fault.step}  fault: {cluster.suffer(fault)}")
