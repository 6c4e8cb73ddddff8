"""The requests of rolling operations: each chooses between the context's inventory and a local data folder."""

from __future__ import annotations

from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple

from logctl.admin.contexts.inventory import node_hosts
from logctl.admin.nodes.engine_switch import SwitchLocalNodes
from logctl.admin.nodes.restart import RestartNodes, RestartRequest
from logctl.admin.nodes.rolling import RollingOptions
from logctl.admin.nodes.stored_settings import Edits, RestartWithSettings
from logctl.common.advice import Command
from logctl.common.durations import parse_duration_s
from logctl.common.errors import UsageError
from logctl.local.jvm.jdk import heap_size

if TYPE_CHECKING:
    from logctl.admin.changes.operation import Operation
    from logctl.admin.contexts.session import Session
    from logctl.admin.remote.expected_change import Subject
    from logctl.admin.remote.services import InventoryNodes


def rolling_options(blocking: bool, node_timeout: str | None) -> RollingOptions:
    """Raises UsageError."""
    return RollingOptions(blocking, None if node_timeout is None else parse_duration_s(node_timeout))


class RollingTarget(NamedTuple):
    """`nodes`: ids, or names of machines; none for all nodes. `ssh`: never take local nodes."""

    nodes: tuple[str, ...]
    options: RollingOptions
    data: str | None = None
    ssh: bool = False

    def is_remote(self, session: Session) -> bool:
        return self.ssh or (self.data is None and bool(node_hosts(session.connection_settings.context)))

    def remote(self, session: Session, *, checks_certificates: bool = True) -> InventoryNodes:
        from logctl.admin.remote.services import inventory_nodes, with_checked_certificates

        nodes = inventory_nodes(session, self.nodes, self.options)
        return with_checked_certificates(session, nodes) if checks_certificates else nodes

    def local(self, session: Session) -> RestartNodes:
        if not all(node.isdecimal() for node in self.nodes):
            message = f"the argument {' '.join(self.nodes)!r} is not a list of node ids"
            raise UsageError(message, "give each node id as a whole number")
        return RestartRequest(tuple(map(int, self.nodes)), self.options, self.data).resolve(session)


class RollingRestart(NamedTuple):
    """`command` runs on each machine before its restart."""

    target: RollingTarget
    rolling: bool = False
    command: tuple[str, ...] = ()
    expect_new: Subject | None = None
    edits: Edits = MappingProxyType({})

    def check(self) -> None:
        if bool(self.target.nodes) == self.rolling:
            raise UsageError("give either the ids of the nodes to restart, or --rolling for all nodes")
        if self.target.ssh and self.target.data is not None:
            raise UsageError(
                "--data cannot be combined with --ssh, --before or --expect-new",
                "use --data to restart nodes on this machine, or --ssh to restart remote nodes; "
                "--before runs a command over SSH before each restart, so it implies --ssh",
            )

    def resolve(self, session: Session) -> Operation:
        if not self.target.is_remote(session):
            restart = self.target.local(session)
            return RestartWithSettings.of(session, restart, self.edits, for_all=self.rolling) if self.edits else restart
        if self.edits:
            raise UsageError(
                "-c and --unset apply only to the nodes of a data folder",
                f"for machines, change `settings` in the context's `nodes` list, and run {Command('node install')}",
            )
        from logctl.admin.remote.expected_change import expected_changes
        from logctl.admin.remote.services import services_restart

        nodes = self.target.remote(session, checks_certificates=not self.command)  # the command may install new ones
        expected = expected_changes(session, nodes.hosts, self.expect_new) if self.expect_new else None
        return services_restart(nodes, self.command, expected)


class EngineSwitch(NamedTuple):
    """`kafka_home`: on the machines."""

    target: RollingTarget
    engine: str
    kafka_home: str | None = None
    heap: str | None = None

    def check(self) -> None:
        if self.heap is not None:
            heap_size(self.heap)
            if self.engine != "apache":
                raise UsageError("--heap applies only together with --to apache", "leave out --heap")
        _check_home(self.kafka_home)
        if self.kafka_home is not None and self.engine != "apache":
            raise UsageError("--kafka-home applies only together with --to apache", "leave out --kafka-home")

    def resolve(self, session: Session) -> Operation:
        target = self.target
        if target.is_remote(session):
            if self.heap is not None:
                raise UsageError("--heap applies only to the nodes of a data folder", "leave out --heap")
            return _replacement(session, target, None, self.engine, self.kafka_home)
        if self.kafka_home is not None:
            raise UsageError(
                "--kafka-home applies only to nodes on other machines",
                "before you switch local nodes to Apache Kafka, run `logctl engine install apache --kafka-home DIR`",
            )
        switch = SwitchLocalNodes.of(target.local(session), self.engine, session.cluster, session.deadline)
        return switch._replace(heap=self.heap)


class Upgrade(NamedTuple):
    """`executable`: a local file. `kafka_home`: on the machines."""

    target: RollingTarget
    rolling: bool
    executable: str | None
    kafka_home: str | None
    previous: bool = False

    def check(self) -> None:
        _check_home(self.kafka_home)
        if bool(self.target.nodes) == self.rolling:
            raise UsageError("give either the nodes to upgrade, or --rolling for all nodes")
        is_named = self.executable is not None or self.kafka_home is not None
        if is_named and self.previous:
            raise UsageError("--previous cannot be combined with --executable or --kafka-home", "give only one version")
        if not is_named and not self.previous:
            hint = "give --executable FILE, --kafka-home DIR, or both; --previous takes back the last upgrade"
            raise UsageError("no version to upgrade the nodes to was given", hint)

    def resolve(self, session: Session) -> Operation:
        return _replacement(session, self.target, self.executable, None, self.kafka_home, self.previous)


def _check_home(kafka_home: str | None) -> None:
    if kafka_home is not None and not (kafka_home.startswith("/") and kafka_home.isprintable()):
        raise UsageError(
            f"--kafka-home {kafka_home!r} is not an absolute path",
            "give the full path of Apache Kafka's folder on the remote machines, such as /opt/kafka",
        )


def _replacement(
    session: Session,
    target: RollingTarget,
    executable: str | None,
    engine: str | None,
    kafka_home: str | None,
    previous: bool = False,
) -> Operation:
    from logctl.admin.remote.executable import executable_at
    from logctl.admin.remote.programs import ProgramChoice, replacement

    choice = ProgramChoice(None if executable is None else executable_at(executable), engine, kafka_home, previous)
    operation = replacement(session, target.remote(session), choice)
    session.deadline.renew()
    return operation
