"""Replaces the program of installed nodes one after the other: the executable, the engine, or Apache Kafka's folder.

Theory of operation
-------------------
A node's program is the digest of its executable and the engine flags of its unit's ExecStart; the settings file stays.
The unit's interpreter follows the executable (`interpreters.py`).
A step writes the program after the cluster was checked, restarts the service, and verifies that the new process has
the flags and the executable. Replaced executables stay on the machine, so a rollback is the same step with the previous
program. It is taken at once for a node whose new process fails. No other step changes the executable of a running
node. `build_history.py` finds the build for a rollback of all nodes.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple, NotRequired, cast

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.events import Outcomes, RunningAction
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.snapshot import BY_STEP, ObservedStates, Resource, Snapshot, SnapshotRequest, State
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.engine_switch import engine_warnings, or_put_back
from logctl.admin.nodes.features import list_features
from logctl.admin.nodes.restart import rolled
from logctl.admin.nodes.tiered_switch import cluster_tiering
from logctl.admin.remote.build_history import previous_build
from logctl.admin.remote.events import last_event
from logctl.admin.remote.executable import ExecutableBuild, LogctlExecutable, digest_of, executable_at
from logctl.admin.remote.file_edits import edit_unit, settings_in, unit_entries
from logctl.admin.remote.interpreters import command_for, python_for
from logctl.admin.remote.machine_builds import MachineBuilds, builds_of, fetch_executable, remove_unpacked
from logctl.admin.remote.machines import (
    KEEP_FILES,
    machines_of,
    node_texts,
    observe_each,
    query_machine,
    run_script,
    write_history,
)
from logctl.admin.remote.node_checks import lost_and_found
from logctl.admin.remote.node_files import EngineFlags, file_bytes, places_of
from logctl.admin.remote.nodes import RemoteNodes
from logctl.admin.remote.registration import on_own_machine
from logctl.admin.remote.scripts import script_text
from logctl.admin.remote.services import InventoryNodes, RemoteRollingArguments, RemoteService, host_named
from logctl.admin.remote.survey import survey_of
from logctl.client.admin.builds import peer_versions
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import Declined, LogctlError, OperationFailed, StalePlan, UsageError
from logctl.common.files.sizes import ARTIFACT_MAX_BYTES, read_file
from logctl.common.releases import PREVIOUS_RELEASE, refuse_old_peers, release_of
from logctl.local.apache.releases import is_older_release, refuse_older_release
from logctl.local.jvm.kafka_jars import VERSION
from logctl.local.node_engines import ENGINE_NAMES
from logctl.tier.engines import required_metadata_level

_KIND: Final = "program"
_QUERY_S: Final = 60.0

_CHECK_APACHE: Final = """
ls "$1"/libs/kafka-clients-*.jar >/dev/null 2>&1 || { echo "$1 has no libs/kafka-clients-*.jar" >&2; exit 1; }
[ -x "$JAVA_HOME/bin/java" ] || command -v java >/dev/null || grep -q JAVA_HOME "$2" ||
    { echo "there is no java on PATH; install a JDK 17 or newer" >&2; exit 1; }
"""


_TAKE_KEPT: Final = """
set -e
[ -e "$1/$2" ] || { echo "the backup copy is missing: $1/$2" >&2; exit 1; }
cp -p "$1/$2" "$1/new"; mv -f "$1/new" "$3"
"""


class ReplaceArguments(RemoteRollingArguments):
    program: dict[str, Any]  # as `NodeProgram.state`
    previous: NotRequired[dict[str, Any]]
    source: str | None
    is_rollback: NotRequired[bool]
    copy_from: NotRequired[str]  # the machine that has the executable, if the node's own has never had it


class NodeProgram(NamedTuple):
    """`executable`: its digest."""

    executable: str
    flags: EngineFlags

    def state(self) -> dict[str, Any]:
        return {"executable": self.executable, **self.flags._asdict()}

    @classmethod
    def of(cls, state: Mapping[str, Any]) -> NodeProgram:
        return cls(state["executable"], EngineFlags(state["engine"], state["kafka_home"], state["translate"]))

    def text(self, builds: Mapping[str, ExecutableBuild]) -> str:
        """Names the program. `builds`: by digest."""
        build = builds.get(self.executable, ExecutableBuild(self.executable))
        home = f" in {self.flags.kafka_home}" if self.flags.kafka_home else ""
        return str(build) if self.flags.engine == "logctl" else f"{ENGINE_NAMES[self.flags.engine]}{home} under {build}"


class Installation(NamedTuple):
    """`is_running`: the service's process was started from `program`."""

    program: NodeProgram
    is_running: bool
    machine: MachineBuilds


def _unit_of(nodes: RemoteNodes, host: RemoteHost) -> str:
    path = places_of(host).unit
    text = node_texts(nodes, host, Deadline(_QUERY_S)).get(path, "")
    if "ExecStart" not in unit_entries(text):
        raise OperationFailed(
            f"{host.name} has no systemd unit {path} that was written by `node install`",
            f"if the machine was wiped, run {Command(t'node install {host.name}')}, or delete {host.name} from the "
            "inventory; for nodes that were installed otherwise, use "
            f"{Command('node restart --rolling --before COMMAND')} with a COMMAND that installs the new software",
        )
    return text


def installation_of(nodes: RemoteNodes, host: RemoteHost) -> Installation:
    """Raises OperationFailed for a machine whose node was not installed by logctl."""
    flags = EngineFlags.in_command(unit_entries(_unit_of(nodes, host))["ExecStart"])
    machine = builds_of(nodes, host)
    is_running = machine.running == machine.installed and EngineFlags.in_words(machine.words or ()) == flags
    return Installation(NodeProgram(machine.installed.digest, flags), is_running, machine)


def _refuse_unreadable(cluster: Cluster, build: ExecutableBuild) -> None:
    """Raises Declined if the cluster has a feature level that the build cannot read."""
    if build.feature_limits is None:
        return
    limits = dict(build.feature_limits)
    for feature in list_features(cluster, Deadline(_QUERY_S)).found:
        # The quorum, not the table of features, decides on kraft.version; every release reads both of its levels.
        if feature.level > (highest := limits.get(feature.name, 0)) and feature.name != "kraft.version":
            raise Declined(
                f"{build} cannot read the cluster's data: {feature.name} is at level {feature.level}, "
                f"but that build supports at most {highest}",
                f"choose a newer build, or lower the level with {Command('cluster feature-downgrade')}; "
                "metadata.version cannot be lowered",
            )


def _refuse_distant_releases(cluster: Cluster, machines: InventoryNodes, build: ExecutableBuild) -> None:
    """Raise OldPeer if a release after the previous release would run beside a release before it."""
    if build.version is not None:
        restarted = [int(host.node_id or 0) for host in machines.hosts]
        versions = peer_versions(cluster, machines.facts.members, restarted, Deadline(_QUERY_S))
        versions[f"the nodes that would get {build}"] = build.version.version
        if max(map(release_of, versions.values())) > release_of(PREVIOUS_RELEASE):
            refuse_old_peers(versions)


def _check_python(nodes: RemoteNodes, host: RemoteHost, build: ExecutableBuild) -> None:
    """Raise OperationFailed if the machine has no Python for the build."""
    python_for(nodes, host, build, unit_entries(_unit_of(nodes, host))["ExecStart"])


def _check_apache(nodes: RemoteNodes, host: RemoteHost, kafka_home: str) -> None:
    run_script(nodes, host, _CHECK_APACHE, [kafka_home, places_of(host).unit], "Apache Kafka cannot run")


def _refuse_lost_and_found(nodes: RemoteNodes, host: RemoteHost, flags: EngineFlags) -> None:
    if flags.engine == "apache":
        machine = survey_of(nodes, host)
        if refusal := lost_and_found(host, machine, machine.settings):
            raise refusal


def _tier_warnings(
    cluster: Cluster, nodes: RemoteNodes, host: RemoteHost, flags: EngineFlags
) -> tuple[Consequence, ...]:
    """Raises Declined if the node could not read its remote segments or metadata with these flags."""
    path = places_of(host).settings
    settings = settings_in(node_texts(nodes, host, Deadline(_QUERY_S)).get(path, ""), f"{path} on {host.name}")
    version = VERSION if flags.engine == "apache" else None
    tiering = cluster_tiering(cluster, [settings], Deadline(_QUERY_S))
    if flags.kafka_home is not None:
        version = query_machine(nodes, host, [script_text("kafka_version"), flags.kafka_home], Deadline(_QUERY_S))[
            "version"
        ]
    warnings = tiering.consequences(settings, version, is_local=False)
    if version and is_older_release(version):
        levels = {feature.name: feature.level for feature in list_features(cluster, Deadline(_QUERY_S)).found}
        hint = f"unpack a newer Apache Kafka on {host.name}, and name its folder with --kafka-home DIR"
        refuse_older_release(version, required_metadata_level(levels), hint)
    return warnings


class ProgramChoice(NamedTuple):
    """None leaves that part of a node's program as it is. `is_rollback`: take the build before the last upgrade."""

    executable: LogctlExecutable | None = None
    engine: str | None = None
    kafka_home: str | None = None
    is_rollback: bool = False

    def applied(self, host: RemoteHost, installed: Installation) -> NodeProgram:
        """Return the chosen program. Raises UsageError for options that do not apply to the node."""
        digest, flags = installed.program
        if self.executable is not None:
            digest = self.executable.digest
        if self.is_rollback and flags.engine == "apache":
            raise UsageError(
                f"--previous does not apply to {host.name}, which runs Apache Kafka",
                "name the previous version with --kafka-home DIR or --executable FILE",
            )
        if self.engine not in (None, flags.engine):
            flags = EngineFlags("apache", None, True) if self.engine == "apache" else EngineFlags()
            if flags.engine == "apache" and self.kafka_home is None:
                hint = "unpack Apache Kafka on each machine, and name its folder with --kafka-home DIR"
                raise UsageError(f"{host.name} would run Apache Kafka, but --kafka-home was not given", hint)
        if self.kafka_home is not None and flags.engine != "apache":
            hint = (
                f"with --kafka-home, name only nodes that run Apache Kafka; {Command('node switch-engine')} changes a "
                "node's broker engine"
            )
            raise UsageError(f"--kafka-home does not apply to {host.name}, which runs logctl's own broker", hint)
        return NodeProgram(digest, flags._replace(kafka_home=self.kafka_home or flags.kafka_home))


def _builds_of(installations: Mapping[str, Installation], choice: ProgramChoice) -> dict[str, ExecutableBuild]:
    builds = [build for installed in installations.values() for build in installed.machine.builds.values()]
    builds += [choice.executable.build] if choice.executable else []
    return {build.digest: build for build in builds}


def replacement(session: Session, machines: InventoryNodes, choice: ProgramChoice) -> ReplacePrograms:
    """Reads and checks every machine, so that none is stopped unless all can run their new program."""
    programs = {}
    warnings: list[Consequence] = []
    with machines_of(session) as nodes:
        installations = {host.name: installation_of(nodes, host) for host in machines.hosts}
        chosen = {host.name: choice.applied(host, installations[host.name]) for host in machines.hosts}
        if choice.is_rollback:
            digest = previous_build({name: installed.machine.history for name, installed in installations.items()})
            chosen = {name: program._replace(executable=digest) for name, program in chosen.items()}
        builds = _builds_of(installations, choice)
        for host in machines.hosts:
            installed, wanted = installations[host.name], chosen[host.name]
            if wanted.executable in builds:
                _check_python(nodes, host, builds[wanted.executable])
            _refuse_lost_and_found(nodes, host, wanted.flags)
            if wanted.flags.kafka_home is not None:
                _check_apache(nodes, host, wanted.flags.kafka_home)
            if wanted.flags != installed.program.flags:
                warnings += _tier_warnings(session.cluster, nodes, host, wanted.flags)
            if wanted != installed.program or not installed.is_running:
                programs[host.name] = wanted
    hosts = tuple(host for host in machines.hosts if host.name in programs)
    operation = ReplacePrograms(machines._replace(hosts=hosts), installations, programs, choice)
    for digest in {program.executable for program in programs.values() if program.flags.engine == "logctl"}:
        if digest not in builds:
            message = f"no machine has the previous executable any more (digest {digest})"
            raise OperationFailed(message, "name the build with --executable FILE")
        _refuse_unreadable(session.cluster, builds[digest])
        _refuse_distant_releases(session.cluster, operation.nodes, builds[digest])
    return operation._replace(tier_warnings=tuple(warnings))


class ReplacePrograms(NamedTuple):
    """By machine: `installations` of all chosen machines, and the wanted `programs` of those that must restart."""

    nodes: InventoryNodes
    installations: Mapping[str, Installation]
    programs: Mapping[str, NodeProgram]
    choice: ProgramChoice
    tier_warnings: tuple[Consequence, ...] = ()

    @property
    def builds(self) -> dict[str, ExecutableBuild]:
        """The given build and those on the machines, by digest."""
        return _builds_of(self.installations, self.choice)

    def check(self) -> None:
        """Do nothing, because the machines were checked when they were read."""

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(None)

    def plan(self, snapshot: Snapshot) -> Plan:
        engine = self.choice.engine
        title = "upgrade the nodes" if engine is None else f"switch the nodes to {ENGINE_NAMES[engine]}"
        if self.choice.is_rollback:
            title = "return the nodes to the previous build"
        if not self.programs:
            running = dict.fromkeys(installed.program.text(self.builds) for installed in self.installations.values())
            version = "the previous build" if self.choice.is_rollback else "the requested version"
            program = f"{version}, {' and '.join(running)}" if engine is None else ENGINE_NAMES[engine]
            return Plan(title, notes=(f"the nodes already run {program}",))
        changes = tuple(
            Change(Resource(_KIND, name), self.installations[name].program.state(), {**wanted.state(), BY_STEP: True})
            for name, wanted in self.programs.items()
        )
        warnings = (*self.nodes.consequences(snapshot), *self.tier_warnings)
        if engine is not None:
            warnings += (*engine_warnings(engine, has_metrics=True), *self._inventory_warnings(engine))
        steps, resources = tuple(map(self._step, self.nodes.hosts)), tuple(change.resource for change in changes)
        plan = Plan(
            title, changes, steps, allowed=self.nodes.options.allowed, wants=SnapshotRequest(resources=resources)
        )
        return plan.with_consequences(warnings)

    def _inventory_warnings(self, engine: str) -> list[Consequence]:
        names = ", ".join(host.name for host in self.nodes.hosts if host.engine != engine)
        message = (
            f"after the switch to {ENGINE_NAMES[engine]}, set `engine: {engine}` for {names} in the context's "
            "inventory, and set each node's `service` to the name of its systemd unit, which the switch does not rename"
        )
        return [warning("inventory-differs", message)] if names else []

    def _step(self, host: RemoteHost) -> Step:
        (installed, _, machine), wanted, builds = self.installations[host.name], self.programs[host.name], self.builds
        arguments, executable = self.nodes.arguments(host), self.choice.executable
        source, program, previous = executable.path if executable else None, wanted.state(), installed.state()
        forward = cast(ReplaceArguments, {**arguments, "program": program, "previous": previous, "source": source})
        back = forward.copy()
        back["program"], back["source"] = back.pop("previous"), None
        back_sentence = f"restart the node on {host.name}: {_change_text(wanted, installed, builds)}"
        undo = Undo(replace_program.name, back_sentence, back, Risk.DISRUPTIVE)
        running = installed._replace(executable=(machine.running or machine.installed).digest)
        sentence = f"restart {self.nodes.name(host)}: {_change_text(running, wanted, builds)}"
        if self.choice.is_rollback:
            forward["is_rollback"] = True
            if wanted.executable not in machine.builds:
                holders = (
                    name for name, other in self.installations.items() if wanted.executable in other.machine.builds
                )
                forward["copy_from"] = next(holders)
                sentence += f", with the executable from {forward['copy_from']}"
        return Step(replace_program.name, sentence, forward, Risk.DISRUPTIVE, (Resource(_KIND, host.name),), undo)


def _change_text(old: NodeProgram, new: NodeProgram, builds: Mapping[str, ExecutableBuild]) -> str:
    return f"it will then run {new.text(builds)}" + (f" in place of {old.text(builds)}" if old != new else "")


def observe_programs(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read the program that each machine's service gets at its next start."""

    def observe(nodes: RemoteNodes, name: str) -> State:
        return installation_of(nodes, host_named(nodes, name)).program.state()

    observed = observe_each(session, names, observe)
    session.deadline.renew()
    return observed


class _ReplacedService(RemoteService):
    """`data`: the wanted executable; None if the machine has it."""

    def __init__(self, nodes: RemoteNodes, host: RemoteHost, arguments: ReplaceArguments, data: bytes | None) -> None:
        super().__init__(nodes, host, None)
        self._wanted, self._data = NodeProgram.of(arguments["program"]), data
        self._previous = NodeProgram.of(arguments.get("previous", arguments["program"]))  # as the plan saw it
        self._is_rollback = arguments.get("is_rollback", False)
        self._replaced: NodeProgram | None = None

    def prepare(self, deadline: Deadline) -> bool:
        super().prepare(deadline)
        installed = installation_of(self.nodes, self.host)
        if installed.program == self._wanted != self._previous:  # an interrupted run has replaced the program
            self._replaced = self._previous
        return installed.program != self._wanted or not installed.is_running

    def restart(self, deadline: Deadline) -> None:
        installed = installation_of(self.nodes, self.host).program
        if installed != self._wanted:
            self._replaced = installed
        self._restart_with(self._wanted, self._data, deadline)

    def put_back(self, deadline: Deadline) -> bool:
        if self._replaced is not None:
            self._restart_with(self._replaced, None, deadline)
        return self._replaced is not None

    def verify(self) -> str:
        """Return the name of the running program. Raises OperationFailed if the process has another program, as with
        a drop-in that overrides the unit."""
        installed = installation_of(self.nodes, self.host)
        wanted = self._wanted.text(installed.machine.builds)
        if installed.program != self._wanted or not installed.is_running:
            raise OperationFailed(
                f"{self.host.name}: the restarted node does not run the planned program, which is {wanted}",
                f"check the node's systemd unit with `systemctl cat {self.host.service}` on the machine",
            )
        return wanted

    def _restart_with(self, program: NodeProgram, data: bytes | None, deadline: Deadline) -> None:
        nodes, host, places = self.nodes, self.host, places_of(self.host)
        installed, _, machine = installation_of(nodes, host)
        if installed.executable != program.executable:
            kept = [places.previous, places.executable, installed.executable]
            run_script(nodes, host, KEEP_FILES, kept, "cannot back up the logctl executable")
            is_rollback = self._is_rollback and program == self._wanted
            write_history(nodes, host, machine.history.changed_to(program.executable, is_rollback=is_rollback).digests)
            if data is None:
                words = [places.previous, program.executable, places.executable]
                run_script(nodes, host, _TAKE_KEPT, words, "cannot restore the previous logctl executable")
            else:
                last_event(
                    nodes.upload([host.name], data, places.executable, sudo=host.sudo, timeout_s=deadline.left_s)
                )
        unit = _unit_of(nodes, host)
        present = unit_entries(unit)["ExecStart"]
        command = command_for(nodes, host, builds_of(nodes, host).installed, present)
        if installed.flags != program.flags:
            command = program.flags.applied(command)
        if command != present:
            unit = edit_unit(unit, {"ExecStart": command})
            last_event(nodes.upload([host.name], file_bytes(unit), places.unit, sudo=host.sudo))
        # A service that has failed repeatedly has reached systemd's start limit.
        script = 'systemctl reset-failed "$1" 2>/dev/null; systemctl daemon-reload'
        run_script(nodes, host, script, [host.service], "cannot reload the node's systemd unit")
        deadline.renew()
        super().restart(deadline)


@action("program.replace")
def replace_program(session: Session, arguments: ReplaceArguments, dry: bool) -> Outcomes | RunningAction:
    """Replace the program that a machine's service starts."""
    wanted, source = NodeProgram.of(arguments["program"]), arguments["source"]
    try:
        data = None if source is None else read_file(source, ARTIFACT_MAX_BYTES)
    except OSError as error:
        hint = f"check that the new executable exists and is readable, and run {Command('node upgrade')} again"
        raise UsageError(f"the new executable {source} cannot be read: {error.strerror}", hint) from None
    if data is not None and digest_of(data) != wanted.executable:
        message = f"the new executable {source} has changed since the upgrade was planned"
        raise StalePlan(message, f"run {Command('node upgrade')} again to upgrade to the changed executable {source}")
    if not dry:
        return _replacing(session, wanted, data, arguments)
    if "previous" not in arguments:  # an undo, which `replacement` has not checked
        with machines_of(session) as nodes:
            _check_step(session, nodes, arguments)
    return {}


def _check_step(session: Session, nodes: RemoteNodes, arguments: ReplaceArguments) -> None:
    """Raises Declined if the new program cannot read the data: the plan may be older than a tiered topic or a feature
    level."""
    wanted, source = NodeProgram.of(arguments["program"]), arguments["source"]
    host = host_named(nodes, arguments["node"])
    installed = installation_of(nodes, host)
    if installed.program.flags != wanted.flags:
        _refuse_lost_and_found(nodes, host, wanted.flags)
        _tier_warnings(session.cluster, nodes, host, wanted.flags)
    if installed.program != wanted:
        holder = (
            builds_of(nodes, host_named(nodes, arguments["copy_from"]))
            if "copy_from" in arguments
            else installed.machine
        )
        if build := (executable_at(source).build if source else holder.builds.get(wanted.executable)):
            _check_python(nodes, host, build)
            if wanted.flags.engine == "logctl":
                _refuse_unreadable(session.cluster, build)
    session.deadline.renew()


def _replacing(session: Session, wanted: NodeProgram, data: bytes | None, arguments: ReplaceArguments) -> RunningAction:
    deadline = session.deadline

    def step(service: _ReplacedService) -> RunningAction:
        resource = Resource(_KIND, arguments["node"])
        outcomes = yield from rolled(session, resource, service, arguments)
        outcomes.sentences[resource] = f"the node on {resource.name} now runs {service.verify()}"
        return outcomes

    with machines_of(session) as nodes:
        host = host_named(nodes, arguments["node"])
        _check_step(session, nodes, arguments)
        if "copy_from" in arguments:
            data = fetch_executable(nodes, host_named(nodes, arguments["copy_from"]), wanted.executable)
            deadline.renew()
        service = _ReplacedService(nodes, host, arguments, data)
        try:
            with on_own_machine(session, nodes, host):
                outcomes = yield from or_put_back(step(service), service.put_back, arguments, deadline)
        except OperationFailed:
            _tidy_up(session, nodes, host)
            raise
        _tidy_up(session, nodes, host)
        return outcomes


def _tidy_up(session: Session, nodes: RemoteNodes, host: RemoteHost) -> None:
    """Removes the unpacked old builds. A failure is only a warning, because the node does not depend on that."""
    try:
        remove_unpacked(nodes, host)
    except LogctlError as error:
        session.cluster.warn_operator(error.message)
    session.deadline.renew()
