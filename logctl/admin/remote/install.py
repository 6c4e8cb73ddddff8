"""logctl node install: a node on a machine that has only Python, as a plan with one step for each machine.

Theory of operation
-------------------
Everything lies in one folder of the machine (`home` of the inventory): the executable, the settings, the unit, which
systemd links from there, and a cache. The state of a machine is the digests of these files and whether the service is
active, so that a second run finds nothing to do, and one after an interruption does the rest.

A step makes the user and the directories, copies the files, formats the directories and starts the service; each part
leaves alone what is done. It ends when the new process listens (`first_start.py`). A running node is never restarted
here: it uses the new files from its next start on.

Settings and unit are generated only where the machine has none. Existing files are edited, and the plan holds only the
edits, because an operator may have written passwords into the files. The executable of a running node is no part
of the change, so that neither the step nor its undo replaces it. Replaced files stay on the machine for `audit
undo`. Undoing a first installation stops the service and removes the files (`removal.py` has the checks); data is
never removed.

`install_request.py` reads the machines and the quorum, and decides the settings; this module makes the plan of them.
`install_upgrade.py` appends the steps that give running nodes a new executable.
"""

from __future__ import annotations

import posixpath
from collections.abc import Iterator, Mapping
from typing import Any, Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest
from logctl.admin.configs.file_defaults import FILE_DEFAULTS, FileDefaultsChange, reversed_change
from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.listings.units import size_text
from logctl.admin.remote.executable import LogctlExecutable, digest_of
from logctl.admin.remote.file_edits import Edits, difference, edit_settings, edit_unit, effective, unit_entries
from logctl.admin.remote.formatting import Formatting
from logctl.admin.remote.machines import (
    InstallArguments,
    RestoreArguments,
    UninstallArguments,
    install,
    restore,
    uninstall,
)
from logctl.admin.remote.node_checks import installed_flags, lost_and_found
from logctl.admin.remote.node_files import (
    FILES,
    EngineFlags,
    data_directories,
    directories_in,
    file_bytes,
    files_in,
    places_of,
    settings_text,
    start_command,
    unit_text,
)
from logctl.admin.remote.node_settings import (
    Settings,
    broker_listener_names,
    host_names,
    is_secured,
    local_listeners,
    missing_protections,
    missing_text,
    roles_in,
)
from logctl.admin.remote.site_security import SiteSecurity
from logctl.admin.remote.survey import MachineSurvey
from logctl.admin.remote.votes import vote_step
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed, StalePlan, UsageError
from logctl.local.node_engines import ENGINE_NAMES

KIND: Final = "machine"
_DECIDED: Final = (*FILES, "service")
_DEFAULT_USER: Final = "logctl"
_NEED_A_STOP: Final = ("node.id", "log.dir", "log.dirs", "metadata.log.dir", "User")
"""Changing these formats directories or changes their owner."""


class PlannedNode(NamedTuple):
    """`settings`: all of them, after the installation. `edits`: for a settings file that exists; `stated` are those
    from the inventory. `format_flags`: the quorum's flags of `node format`. `has_admin`: the first user is formatted
    into this node. `awaited`: the nodes that the step waits for (`joining.py`).
    `vote_listener`: the node gets a vote. `topic_defaults`: what the new settings change for topics."""

    host: RemoteHost
    machine: MachineSurvey
    settings: Settings
    edits: Edits
    stated: Settings
    needs_certificate: bool
    formatting: Formatting
    format_flags: tuple[str, ...] = ()
    has_admin: bool = False
    awaited: Mapping[str, Any] | None = None
    vote_listener: str = ""
    topic_defaults: FileDefaultsChange | None = None


class _PlannedFile(NamedTuple):
    """A text file as the installation leaves it. `present`: its entries before, None for a new file."""

    path: str
    text: str
    present: Mapping[str, str] | None
    edits: Edits


class InstallNodes(NamedTuple):
    """A resolved request. `executables`: for the machines that need one, by name. `summary` and `consequences` are
    about the cluster as a whole. `histories`: the new build history of each machine whose executable is replaced.
    `pythons`: the interpreter of each machine whose executable has compiled libraries."""

    nodes: tuple[PlannedNode, ...]
    executables: Mapping[str, LogctlExecutable]
    security: SiteSecurity
    run_as: str | None
    kafka_home: str | None
    summary: tuple[str, ...]
    consequences: tuple[Consequence, ...]
    histories: Mapping[str, tuple[str, ...]] = {}
    pythons: Mapping[str, str] = {}

    def check(self) -> None:
        """Do nothing, because the request was checked when it was resolved."""

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=tuple(Resource(KIND, node.host.name) for node in self.nodes))

    def plan(self, snapshot: Snapshot) -> Plan:
        snapshot.raise_any_failure()
        names, cluster_id = ", ".join(node.host.name for node in self.nodes), self.security.cluster_id
        pairs, warnings = [], list(self.consequences)
        for node in self.nodes:
            change, step = self._machine(node, snapshot.states[Resource(KIND, node.host.name)] or {})
            if change.before != change.after:
                pairs.append((change, step))
                warnings += _change_warnings(node, is_running=(change.before or {})["service"] == "active")
                warnings += [warning("lost-and-found", text) for text in self._lost_and_found(node)]
            warnings += [warning("inventory-differs", text) for text in self._kept(node)]
            warnings += _open_directories(node)
        pairs += [vote_step(node.host, node.vote_listener) for node in self.nodes if node.vote_listener]
        if not pairs:
            notes = (f"the nodes are already installed and running: {names}",)
            return Plan(f"install {names}", notes=notes, consequences=tuple(warnings), cluster_id=cluster_id)
        changes, steps = zip(*pairs, strict=True)
        wants = SnapshotRequest(resources=tuple(change.resource for change in changes))
        return Plan(
            f"install {names}",
            changes,
            steps,
            cluster_id=cluster_id,
            wants=wants,
            summary=self.summary,
            consequences=tuple(warnings),
        )

    def _machine(self, node: PlannedNode, seen: Mapping[str, Any]) -> tuple[Change, Step]:
        """Return the change and the step of one machine. Raises StalePlan and OperationFailed."""
        host, machine = node.host, node.machine
        after = {"service": "active"}
        if executable := self.executables.get(host.name):
            after["executable"] = executable.digest
        python = self.pythons.get(host.name, seen["python"])
        settings, unit = _settings_file(node), self._unit_file(node, python)
        for key, file, text in (("settings", settings, machine.settings_text), ("unit", unit, machine.unit_text)):
            if seen[key] != (None if text is None else digest_of(file_bytes(text))):
                raise StalePlan(
                    f"{host.name}: {file.path} changed while logctl was reading it",
                    f"repeat the command when nothing else is editing {file.path}",
                )
            after[key] = digest_of(file_bytes(file.text))
        for name in (*settings.edits, *unit.edits):
            if name in _NEED_A_STOP and seen["service"] == "active":
                hint = (
                    f"stop the node first: {Command(t'node exec {host.name} --sudo -- systemctl stop {host.service}')}"
                )
                raise OperationFailed(f"setting `{name}` cannot be changed while the node on {host.name} runs", hint)
        before: dict[str, Any] = {key: seen[key] for key in _DECIDED if key in after}
        step = self._step(node, before, settings, unit, python)
        return Change(Resource(KIND, host.name), before, after), step

    def _flags(self, node: PlannedNode) -> EngineFlags:
        """Return the engine flags of the node's unit. An installed node keeps its engine: only `node switch-engine`
        changes that safely."""
        installed = installed_flags(node.host, node.machine)
        flags = installed or EngineFlags(node.host.engine)
        if flags.engine != "apache":
            return flags
        if installed is None and self.kafka_home is None:
            hint = "unpack Apache Kafka on the machine, and name its folder with --kafka-home DIR"
            raise UsageError(f"{node.host.name} runs Apache Kafka, but --kafka-home was not given", hint)
        return flags._replace(kafka_home=self.kafka_home or flags.kafka_home)

    def _unit_file(self, node: PlannedNode, python: str) -> _PlannedFile:
        host, text, flags = node.host, node.machine.unit_text, self._flags(node)
        path, generated = places_of(host).unit, unit_text(host, python, self.run_as or _DEFAULT_USER, flags)
        if text is None:
            return _PlannedFile(path, generated, None, {})
        present, wanted = unit_entries(text), unit_entries(generated)
        if self.run_as is None:
            del wanted["User"]
        if (command := present.get("ExecStart", "")).startswith(start_command(host, python)):
            wanted["ExecStart"] = command if EngineFlags.in_command(command) == flags else flags.applied(command)
        edits = effective(present, wanted)
        return _PlannedFile(path, edit_unit(text, edits), present, edits)

    def _step(
        self, node: PlannedNode, before: Mapping[str, Any], settings: _PlannedFile, unit: _PlannedFile, python: str
    ) -> Step:
        host, edited = node.host, [file for file in (settings, unit) if file.edits]
        flags, directories = self._flags(node), directories_in(node.settings)
        has_own_settings = flags.engine == "logctl" or flags.translate
        previous = before if any(before.get(key) for key in FILES) else None
        run_as = unit_entries(unit.text).get("User", "root")
        handover = _handover(node, unit, run_as)
        arguments: InstallArguments = {
            "node": host.name,
            "files": {file.path: file.text for file in (settings, unit) if file.present is None},
            "edits": {file.path: file.edits for file in edited},
            "differences": {file.path: list(difference(file.present or {}, file.edits)) for file in edited},
            "previous": previous,
            "python": python,
            "run_as": run_as,
            "cluster_id": self.security.cluster_id,
            "directories": list(directories or data_directories(host)),
            "formatted": [path for path in directories if path in node.machine.owners],
            "flags": [*flags._replace(translate=False).words(), *node.format_flags],
            "checks_settings": bool(settings.edits) and before["service"] == "active" and has_own_settings,
            "read_files": _read_files(node, unit) if settings.edits or before["service"] != "active" else [],
            "start": None if before["service"] == "active" else _start(node, flags),
            "handover": handover,
            "has_admin": node.has_admin,
            "awaited": node.awaited,
        }
        sentence = f"update the settings and {host.service} on {host.name}"
        if executable := self.executables.get(host.name):
            arguments["source"], arguments["digest"] = executable.path, executable.digest
            copied = f"{places_of(host).executable} ({executable.build}, {size_text(executable.size)})"
            sentence = f"install {copied} and {host.service} on {host.name}"
        if history := self.histories.get(host.name):
            arguments["build_history"] = list(history)
        if node.needs_certificate:
            hosts = host_names(host, node.settings)
            arguments["certificate"] = {"hosts": hosts, "ca": self.security.own_ca}
            sentence += f", with a certificate for {', '.join(hosts)}"
        replaces = any(name in (file.present or {}) or name in node.stated for file in edited for name in file.edits)
        risk = Risk.DISRUPTIVE if replaces else Risk.SAFE
        if node.formatting.directories and before["service"] != "active":
            sentence += f", and format {', '.join(node.formatting.directories)}"
            risk = max(risk, node.formatting.risk)
        if handover:
            sentence += f", and change the owner of the node's files from {handover['from']} to {run_as}"
        if previous and before["service"] != "active":
            sentence += ", and start the stopped node"
        undo = _undo(host, previous, handover)
        step = Step(install.name, sentence, arguments, risk, (Resource(KIND, host.name),), undo)
        if node.topic_defaults is None:
            return step
        if node.machine.settings_text is not None:
            undo = undo._replace(arguments={**undo.arguments, FILE_DEFAULTS: reversed_change(node.topic_defaults)})
        return step._replace(arguments={**arguments, FILE_DEFAULTS: node.topic_defaults}, undo=undo)

    def _lost_and_found(self, node: PlannedNode) -> Iterator[str]:
        """Warns once, when the directory is formatted. Raises Declined for a node that runs Apache Kafka."""
        refusal = lost_and_found(node.host, node.machine, node.settings)
        if refusal and self._flags(node).engine == "apache":
            raise refusal
        if refusal and node.formatting.directories:
            yield f"{refusal.message}, which would prevent `node switch-engine`: {refusal.hint}"

    def _kept(self, node: PlannedNode) -> Iterator[str]:
        """Warnings about differences from the inventory that the installation leaves."""
        host, engine = node.host, self._flags(node).engine
        if engine != host.engine:
            yield (
                f"{host.name} keeps running {ENGINE_NAMES[engine]}, though the inventory has `engine: {host.engine}`; "
                f"to keep {ENGINE_NAMES[engine]}, write `engine: {engine}` and `service: {host.service}` (the node's "
                f"existing systemd unit) in the inventory; to change to {ENGINE_NAMES[host.engine]}, use "
                f"{Command('node switch-engine')}"
            )
        for name, value in (("node.id", str(host.node_id)), ("log.dirs", ",".join(data_directories(host)))):
            if name not in node.edits and node.settings.get(name, value) != value:
                kept = f"{host.name} keeps {name}={node.settings[name]}"
                yield (
                    f"{kept}, though the inventory gives {value}; change it with "
                    f"{Command('node install --config FILE')}"
                )
        for name, value in {**host.settings, **node.stated}.items():
            if node.settings.get(name) != value:
                yield (
                    f"{host.name}: --config or --unset overrides the inventory's setting {name}, until the next "
                    "`node install`"
                )


def _settings_file(node: PlannedNode) -> _PlannedFile:
    path, text, present = places_of(node.host).settings, node.machine.settings_text, node.machine.settings
    if text is None:
        return _PlannedFile(path, settings_text(node.settings), None, {})
    edited = edit_settings(text, node.edits, f"{node.host.name}:{path}")
    return _PlannedFile(path, edited, present, effective(present, node.edits))


def _change_warnings(node: PlannedNode, *, is_running: bool) -> Iterator[Consequence]:
    host, before = node.host, node.machine.settings
    if is_running:
        message = f"the node on {host.name} is running, and will use the newly installed files only after a restart"
        yield warning("restart-needed", message, machine=host.name)
    elif node.formatting.loss:
        yield node.formatting.loss
    if missing := missing_protections(node.settings):
        message = f"{host.name} has {missing_text(missing)}: let only trusted machines reach its ports"
        yield warning("node-unprotected", message, machine=host.name)
    if before and "broker" in roles_in(before) and "broker" not in roles_in(node.settings):
        message = (
            f"node {host.node_id} on {host.name} loses the broker role at its next restart: first move its replicas "
            f"to other brokers with {Command(t'node drain {host.node_id}')}"
        )
        yield warning("broker-role-lost", message, machine=host.name)
    for name in ("default.replication.factor", "min.insync.replicas"):
        if name not in node.settings and before.get(name, "1") != "1":
            message = f"{host.name}: {name} falls from {before[name]} to the brokers' default, 1"
            yield warning("node-default-falls", message, machine=host.name, setting=name)
    if is_secured(before) and (added := set(host_names(host, node.settings)) - set(host_names(host, before))):
        message = (
            f"{host.name} needs a certificate for {', '.join(sorted(added))}: run {Command('node renew-certificates')}"
        )
        yield warning("certificate-needed", message, machine=host.name)


def _open_directories(node: PlannedNode) -> Iterator[Consequence]:
    """Yield a warning for each log directory that other users can enter."""
    name = node.host.name
    for path, mode in node.machine.open_among(directories_in(node.settings)).items():
        chmod = Command(t"node exec {name} --sudo -- chmod 700 {path}")
        message = f"every user of {name} can enter the log directory {path} (mode {mode}): run {chmod}"
        yield warning("node-unprotected", message, machine=name)


def _read_files(node: PlannedNode, unit: _PlannedFile) -> list[list[str]]:
    """Pairs of a setting's name and the path that the service's user must be able to read."""
    folder = unit_entries(unit.text).get("WorkingDirectory", "/")
    return [[name, posixpath.join(folder, path)] for name, path in files_in(node.settings)]


def _start(node: PlannedNode, flags: EngineFlags) -> dict[str, Any]:
    """Return the listeners that `first_start.py` waits for."""
    listeners = [
        [item.name, item.host, item.port]
        for item in local_listeners(node.settings)
        if item.port and "${" not in item.host
    ]
    need_quorum = broker_listener_names(node.settings) if flags.engine == "apache" else []
    return {"listeners": listeners, "need_quorum": need_quorum}


def _handover(node: PlannedNode, unit: _PlannedFile, run_as: str) -> dict[str, Any] | None:
    """Return the paths that go from the unit's previous user to `run_as`. Raises OperationFailed for data that no unit
    of an installation has used: another service may be using the data."""
    host, places, directories = node.host, places_of(node.host), directories_in(node.settings)
    if unit.present is None:
        for path in directories:
            if run_as not in (owner := node.machine.owners.get(path, run_as), "root"):
                raise OperationFailed(
                    f"the data in {path} on {host.name} belongs to user {owner}, but the node would run as {run_as}",
                    f"add --run-as {owner}, or make user {run_as} the owner of the files in {path}",
                )
        return None
    if (user := unit.present.get("User", "root")) == run_as:
        return None
    files = () if "root" in (user, run_as) else (places.settings, places.truststore)  # those of root stay with root
    return {"from": user, "to": run_as, "paths": [*directories, places.cache, places.keystore, *files]}


def _undo(host: RemoteHost, previous: Mapping[str, Any] | None, handover: Mapping[str, Any] | None) -> Undo:
    if previous is None:
        sentence = f"stop {host.service} on {host.name}, and uninstall the node, keeping its log directories"
        return Undo(uninstall.name, sentence, UninstallArguments(node=host.name), Risk.DISRUPTIVE)
    service = "without restarting" if previous["service"] == "active" else "and stop"
    files = f"the files that {host.name} had before the installation"
    sentence = f"restore {files}, {service} {host.service}"
    if previous["service"] != "active":
        sentence += ", even if that interrupts clients; `node stop --dry-run` checks that"
    arguments: RestoreArguments = {"node": host.name, "previous": previous, "handover": handover}
    return Undo(restore.name, sentence, arguments, Risk.DISRUPTIVE)
