"""`node diff`: the lines in which the files of installed nodes differ from the inventory, and the running brokers from
those files.

A machine is compared with the files that a new installation would write. The quorum's addresses are those of the
present voters; the replication defaults depend on the cluster at the time of the installation, and count only where
`settings` names them. Without `roles` or `listeners` in the inventory, those of the machine are accepted.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from logctl.admin.contexts.inventory import RemoteHost, hosts_of, select
from logctl.admin.contexts.session import Session
from logctl.admin.listings.listing import View
from logctl.admin.nodes.overridden_settings import RunningSettings, overrides
from logctl.admin.remote.drift_listing import DRIFT, ListedMachineBuild, MachineDifference
from logctl.admin.remote.file_edits import masked, setting_lines, unit_entries
from logctl.admin.remote.install_request import inventory_context
from logctl.admin.remote.lost_machines import lost_among, warn_of_unlisted
from logctl.admin.remote.machine_builds import MachineBuilds, SiteBuilds, site_builds
from logctl.admin.remote.machines import machines_of
from logctl.admin.remote.node_checks import mistake_text, setting_mistakes, uncertified
from logctl.admin.remote.node_files import EngineFlags, directories_in, places_of, start_command, unit_text
from logctl.admin.remote.node_settings import (
    BOOTSTRAP_SERVERS,
    REPLICATION,
    STATIC_VOTERS,
    inventory_edits,
    is_secured,
    new_settings,
    roles_in,
)
from logctl.admin.remote.quorum_settings import present_voters, servers_edit
from logctl.admin.remote.registration import Registrations, taken_id
from logctl.admin.remote.running_settings import awaiting_restart, read_running_settings
from logctl.admin.remote.survey import MachineSurvey, SiteSurvey, survey
from logctl.common.advice import Command
from logctl.common.errors import OperationFailed

_FROM_CLUSTER: Final = (STATIC_VOTERS, BOOTSTRAP_SERVERS, *REPLICATION)
_UNORDERED: Final = ("process.roles", "listeners", "advertised.listeners", "listener.security.protocol.map")
_UNIT_LINE: Final = re.compile(r"^[ \t]*(\w+)[ \t]*=[ \t]*((?:.*\\\n)*.*)", re.MULTILINE)


def drift_view(session: Session, names: Sequence[str], *, must_be_complete: bool = False) -> View:
    """Return the differences of the named machines, or of all machines that have a node_id. Raises the failure if no
    machine could be read.

    `must_be_complete`: a running node whose settings were not compared is an error, unless there are differences.
    """
    hosts = hosts_of(inventory_context(session))
    chosen = [hosts[name] for name in select(hosts, names) if names or hosts[name].node_id is not None]
    with machines_of(session) as nodes:
        found = survey(nodes, chosen)
        builds = site_builds(
            nodes, [hosts[name] for name, machine in found.machines.items() if not machine.is_decommissioned]
        )
    if found.failures and not found.machines:
        raise next(iter(found.failures.values()))
    lost = set() if names else lost_among(session, hosts, found.failures)
    if not names:
        warn_of_unlisted(session, hosts)
    failures = {name: error for name, error in {**found.failures, **builds.failures}.items() if name not in lost}
    for name, machine in found.machines.items():
        for mistake in setting_mistakes(hosts[name], machine, hosts[name].settings):
            session.cluster.warn_operator(mistake_text(mistake))
    found, hosts = _without_decommissioned(session, found), _with_present_voters(session, hosts, found)
    items = [item for name, machine in found.machines.items() for item in differences(hosts[name], machine)]
    items += _build_differences(hosts, builds)
    of_brokers, remedies, uncompared = _compared_with_brokers(session, hosts, found, builds)
    edited = {(item["node"], item["name"]) for item in items if item["file"] == "settings"}
    # A file that differs from the inventory is corrected before a restart, so the file's row is enough.
    items += (row for row in of_brokers if row["file"] != "running" or (row["node"], row["name"]) not in edited)
    for name, reason in uncompared.items():
        is_running = name in builds.machines and builds.machines[name].words is not None
        if must_be_complete and is_running and not items:
            failures[name] = OperationFailed(
                f"the node on {name} runs, but its running settings were not compared: {reason}",
                f"check the connection and the login with {Command('cluster health')}",
            )
    checked = ", ".join(found.machines)
    matching = f"the node settings, systemd unit and log directories on {checked} match the inventory"
    empty = matching if checked else "nothing was compared: no machine in the inventory has a node_id and a node"
    listed = [_listed_build(name, machine) for name, machine in builds.machines.items()]
    view = DRIFT.view(items, failures, builds=listed)
    refusals = (uncertified(hosts[name], machine) for name, machine in found.machines.items())
    renewals = [refusal.with_hint() for refusal in refusals if refusal]
    return view._replace(empty=empty, footnotes=[*renewals, *remedies, *_build_notes(builds)])


def _compared_with_brokers(
    session: Session, hosts: Mapping[str, RemoteHost], found: SiteSurvey, builds: SiteBuilds
) -> tuple[list[MachineDifference], list[str], dict[str, str]]:
    """Return the nodes that another machine runs, the pending restarts and the overridden settings as rows, the
    sentences that explain them, and why each silent broker was not compared."""
    files = {name: settings for name, settings in found.installed().items() if "broker" in roles_in(settings)}
    running = read_running_settings(session) if files else RunningSettings({})
    rows, sentences, pending = [], [], []
    for name, address in (_on_other_machines(session, hosts, found) if running.brokers else {}).items():
        difference = None, "node.id", f"runs at {address}", f"runs on {name}", False
        rows.append(_row(name, "registration", places_of(hosts[name]).settings, difference))
        sentences.append(taken_id(hosts[name], address).with_hint())
        files.pop(name, None)  # the running settings are those of the other machine
    for name, file in files.items():
        host, path = hosts[name], places_of(hosts[name]).settings
        node_id, lines = int(host.node_id or 0), setting_lines(found.machines[name].settings_text or "", name)
        is_translated = name in builds.machines and EngineFlags.in_words(builds.machines[name].words or ()).translate
        for setting, started in awaiting_restart(file, running.brokers.get(node_id, {}), is_translated=is_translated):
            shown, wanted = (None if text is None else masked(setting, text) for text in (started, file.get(setting)))
            rows.append(_row(name, "running", path, (lines.get(setting), setting, shown, wanted, False)))
            pending.append(name)
        for override in overrides(host.settings, file, running.reaching(node_id)):
            setting, shown = override.name, f"{override.winner}={override.value}"
            rows.append(_row(name, "override", path, (lines.get(setting), setting, shown, override.wanted, False)))
            sentences.append(override.sentence(name, node_id))
    if pending:
        names = ", ".join(dict.fromkeys(pending))
        sentences.insert(
            0, f"{names}: a restart is pending for changed settings: run {Command('node restart --rolling')}"
        )
    reason = running.failure or "no answer"
    if silent := [name for name in files if hosts[name].node_id not in running.brokers]:
        session.front_end.note(f"the running settings of {', '.join(silent)} were not compared: {reason}")
    return rows, list(dict.fromkeys(sentences)), dict.fromkeys(silent, reason)


def _on_other_machines(session: Session, hosts: Mapping[str, RemoteHost], found: SiteSurvey) -> dict[str, str]:
    """Return the address of each node that runs elsewhere, by the name of its machine in the inventory."""
    registrations = Registrations.read(session)
    return {
        name: address
        for name, machine in found.machines.items()
        if (address := registrations.other_machine(hosts[name], machine, is_restarted=False))
    }


def _listed_build(name: str, machine: MachineBuilds) -> ListedMachineBuild:
    return {
        "node": name,
        "installed": str(machine.installed),
        "installed_digest": machine.installed.digest,
        "running": str(machine.running) if machine.running else None,
        "running_digest": machine.running.digest if machine.running else None,
        "needs_restart": machine.needs_restart,
    }


def _build_notes(builds: SiteBuilds) -> list[str]:
    """Returns a line for each group of machines with the same builds."""
    groups: dict[str, list[str]] = {}
    for name, machine in builds.machines.items():
        if machine.needs_restart:
            text = (
                f"running {machine.running or 'an unknown build'}; a restart starts the installed {machine.installed}"
            )
        else:
            text = f"{machine.installed} is installed {'and running' if machine.running else 'but stopped'}"
        groups.setdefault(text, []).append(name)
    return [f"{', '.join(names)}: {text}" for text, names in groups.items()]


def _build_differences(hosts: Mapping[str, RemoteHost], builds: SiteBuilds) -> Iterator[MachineDifference]:
    """Yield the machines whose builds differ. The inventory names no build, so the machines are compared with each
    other."""
    is_mixed = len(builds.by_build()) > 1
    for name, machine in builds.machines.items():
        values = {"installed build": str(machine.installed)} if is_mixed or machine.needs_restart else {}
        if machine.needs_restart:
            values["running build"] = str(machine.running or "unknown")
        for entry, value in values.items():
            yield _row(name, "executable", places_of(hosts[name]).executable, (None, entry, value, None, False))


def _without_decommissioned(session: Session, found: SiteSurvey) -> SiteSurvey:
    removed = [name for name, machine in found.machines.items() if machine.is_decommissioned]
    if removed:
        session.front_end.note(f"decommissioned, and not compared: {', '.join(removed)}")
    return found._replace(machines={name: machine for name, machine in found.machines.items() if name not in removed})


def _with_present_voters(session: Session, hosts: Mapping[str, RemoteHost], found: SiteSurvey) -> dict[str, RemoteHost]:
    """Return the machines as if the inventory stated the addresses of the running cluster's voters."""
    dynamic = {name: settings for name, settings in found.installed().items() if BOOTSTRAP_SERVERS in settings}
    voters = present_voters(session) if dynamic else None
    if dynamic and voters is None:
        session.front_end.note(f"{BOOTSTRAP_SERVERS} was not compared: the cluster did not report its voters")
    return {
        name: host._replace(settings={**host.settings, **servers_edit(host, dynamic.get(name, {}), voters)})
        for name, host in hosts.items()
    }


def differences(host: RemoteHost, machine: MachineSurvey) -> Iterator[MachineDifference]:
    places = places_of(host)
    for file, path, text, compare in (
        ("settings", places.settings, machine.settings_text, _of_settings),
        ("unit", places.unit, machine.unit_text, _of_unit),
    ):
        missing: list[_Difference] = [(None, "(file)", None, path, True)]
        for line, name, present, wanted, applied in missing if text is None else compare(host, machine):
            shown, expected = (None if value is None else masked(name, value) for value in (present, wanted))
            yield _row(host.name, file, path, (line, name, shown, expected, applied))
    directories = directories_in(machine.settings)
    for path in machine.unformatted(directories):
        yield _row(host.name, "directory", path, (None, path, machine.directories[path], "formatted", True))
    for path, mode in machine.open_among(directories).items():
        yield _row(host.name, "directory", path, (None, path, f"mode {mode}", "mode 0700", False))


_Difference = tuple[int | None, str, str | None, str | None, bool]
"""Line, name, the machine's value, the inventory's value, and whether an installation writes the latter."""


def _row(node: str, file: str, path: str, difference: _Difference) -> MachineDifference:
    line, name, present, wanted, applied = difference
    return MachineDifference(
        node=node, file=file, path=path, line=line, name=name, machine=present, inventory=wanted, applied=applied
    )


def _of_settings(host: RemoteHost, machine: MachineSurvey) -> Iterator[_Difference]:
    present, stated = machine.settings, inventory_edits(host, machine.settings)
    lines = setting_lines(machine.settings_text or "", host.name)
    listeners = {"listeners": (dict(present) | stated).get("listeners", "")}
    generated = new_settings(host, host.roles or roles_in(present), listeners, secure=is_secured(present))
    wanted = {name: present[name] for name in _FROM_CLUSTER if name in present} | generated | stated
    for name in {**present, **wanted}:
        if _comparable(name, present) != _comparable(name, wanted):
            yield lines.get(name), name, present.get(name), wanted.get(name), name in stated


def _comparable(name: str, settings: Mapping[str, str]) -> object:
    value = settings.get(name)
    return {item.strip() for item in value.split(",")} if value and name in _UNORDERED else value


def _of_unit(host: RemoteHost, machine: MachineSurvey) -> Iterator[_Difference]:
    """User, interpreter and engine flags are taken from the unit; the engine is compared as an entry of its own.
    Units of earlier versions have no UMask, and need none while the log directories are closed."""
    text = machine.unit_text or ""
    entries = unit_entries(text)
    command = entries.get("ExecStart", "")
    flags, python = EngineFlags.in_command(command), next(iter(shlex.split(command)), "python3")
    present = _unit_lines(text)
    wanted = _unit_lines(unit_text(host, python, entries.get("User", "root"), flags))
    if flags.engine != host.engine:
        yield present.get(("ExecStart", command.strip())), "engine", flags.engine, host.engine, False
    added = {name: value for name, value in wanted if (name, value) not in present}
    if all(name != "UMask" for name, _ in present):
        del added["UMask"]
    is_rewritten = not command.startswith(start_command(host, python))
    for (name, value), line in present.items():
        if (name, value) not in wanted:
            yield line, name, value, added.pop(name, None), name == "ExecStart" and is_rewritten
    for name, value in added.items():
        yield None, name, None, value, name == "ExecStart"


def _unit_lines(text: str) -> dict[tuple[str, str], int]:
    """Return the line number of each entry. The description is left out: it has no effect."""
    entries = (found for found in _UNIT_LINE.finditer(text) if found[1] != "Description")
    return {(found[1], found[2].strip()): text.count("\n", 0, found.start()) + 1 for found in entries}
