"""Keeps the settings files of the inventory's machines in step with the voters: the observer and the action of
`node-settings`.

A node reads controller.quorum.bootstrap.servers at its start, and needs the line only while its own metadata log names
no voter that still runs. So the line is rewritten without a restart. A value in the inventory's `settings` stays.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.config_values import entries_of
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import Outcomes, explained
from logctl.admin.changes.operation import Change, Operation, Plan, Risk, SimpleOperation, Step, Undo
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, State
from logctl.admin.contexts.inventory import RemoteHost, node_hosts
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.listening import has_listening_server
from logctl.admin.remote.events import last_event
from logctl.admin.remote.file_edits import Edits, edit_settings
from logctl.admin.remote.machines import machines_of, observe_each
from logctl.admin.remote.node_files import file_bytes, places_of
from logctl.admin.remote.node_settings import BOOTSTRAP_SERVERS, Settings
from logctl.admin.remote.nodes import RemoteNodes
from logctl.admin.remote.services import host_named
from logctl.admin.remote.survey import SiteSurvey, survey, survey_of
from logctl.admin.remote.units import uncounted
from logctl.client.admin.quorum import describe_quorum
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed

ROLE_SETTINGS: Final = ("process.roles", "listeners", "advertised.listeners", "listener.security.protocol.map")
_KIND: Final = "node-settings"
_ANSWER_S: Final = 5.0

Voters = Mapping[int, str]
"""Node id -> HOST:PORT of its controller listener."""


class SettingsEditArguments(TypedDict):
    node: str
    resource: str
    edits: dict[str, str | None]


def present_voters(session: Session) -> Voters | None:
    """Return None if the context's cluster does not answer, or does not report the address of each voter."""
    cluster = session.cluster
    with uncounted(session.deadline):
        try:
            deadline = session.deadline.at_most(_ANSWER_S)
            if not has_listening_server(cluster):
                return None
            if session.expected_cluster_id not in (None, cluster.refresh(deadline).cluster_id):
                return None
            quorum = describe_quorum(cluster, deadline)
        except LogctlError:
            return None
    voters = {voter.node_id: _address(quorum.addresses.get(voter.node_id, "").split(", ")) for voter in quorum.voters}
    return voters if voters and all(voters.values()) else None


def _address(listeners: Sequence[str]) -> str:
    return listeners[0].partition("://")[2]


def servers_edit(host: RemoteHost, settings: Settings, voters: Voters | None) -> dict[str, str]:
    """Return the edit that makes the node's settings name these voters; empty where none is needed."""
    if not voters or BOOTSTRAP_SERVERS not in settings or BOOTSTRAP_SERVERS in host.settings:
        return {}
    if set(entries_of(settings[BOOTSTRAP_SERVERS])) == set(voters.values()):
        return {}
    return {BOOTSTRAP_SERVERS: ",".join(address for _, address in sorted(voters.items()))}


def edit_step(host: RemoteHost, present: Settings, edits: Edits, purpose: str, sentence: str) -> tuple[Change, Step]:
    """Return the change and the step that edit a machine's settings file. `purpose` distinguishes the edits of one plan
    to one file."""
    resource, before = Resource(_KIND, f"{host.name}@{purpose}"), {name: present.get(name) for name in edits}
    arguments = SettingsEditArguments(node=host.name, resource=resource.name, edits=dict(edits))
    undo_arguments = SettingsEditArguments(node=host.name, resource=resource.name, edits=before)
    undo = Undo(edit_node_settings.name, f"restore {', '.join(edits)} on {host.name}", undo_arguments)
    return Change(resource, before, dict(edits)), Step(undo.action, sentence, arguments, Risk.SAFE, (resource,), undo)


class QuorumSite(NamedTuple):
    """The machines that have a node_id, what was read of them, and the voters before the change."""

    hosts: Mapping[str, RemoteHost]
    found: SiteSurvey
    voters: Voters | None

    @classmethod
    def read(cls, session: Session) -> QuorumSite:
        hosts = {host.name: host for host in node_hosts(session.connection_settings.context)}
        with uncounted(session.deadline), machines_of(session) as nodes:
            found = survey(nodes, list(hosts.values()))
        return cls(hosts, found, present_voters(session))

    def refreshed(self, plan: Plan, left_out: Collection[str] = ()) -> Plan:
        """Return the plan with a step for each machine whose file will not name the voters after the plan."""
        voting = [step for step in plan.steps if step.action in ("voter.add", "vote.add", "voter.remove")]
        if not voting or self.voters is None:
            return plan
        voters = dict(self.voters)
        for step in voting:
            if step.action == "voter.remove":
                voters.pop(step.arguments["node_id"], None)
            else:
                voters[step.arguments["node_id"]] = _address(step.arguments["listeners"])
        changes, steps = list(plan.changes), list(plan.steps)
        for name, settings in self.found.installed().items():
            if name not in left_out and (edits := servers_edit(self.hosts[name], settings, voters)):
                sentence = f"write the new voters into {BOOTSTRAP_SERVERS} on {name}, without a restart"
                change, step = edit_step(self.hosts[name], settings, edits, "voters", sentence)
                changes.append(change)
                steps.append(step._replace(about=(*step.about, *voting[-1].about)))  # not after a refused change
        warnings = (
            warning(
                "machine-unreachable",
                f"{BOOTSTRAP_SERVERS} on {name} keeps the old voters until {Command(t'node install {name}')}: "
                f"{error.message}",
                machine=name,
            )
            for name, error in self.found.failures.items()
            if name not in left_out
        )
        added = (change.resource for change in changes[len(plan.changes) :])
        wants = plan.wants._replace(resources=(*plan.wants.resources, *added))
        return plan._replace(changes=tuple(changes), steps=tuple(steps), wants=wants).with_consequences(warnings)


def with_voter_settings(session: Session, operation: Operation, left_out: Collection[str] = ()) -> Operation:
    """Extend a checked operation that may change the voters. `left_out`: the machines whose files the operation writes
    itself."""
    site = QuorumSite.read(session)
    return SimpleOperation(operation.wants(), lambda snapshot: site.refreshed(operation.plan(snapshot), left_out))


def observe_settings(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read the settings that follow from the voters, none of which holds a secret. A name is MACHINE@PURPOSE."""

    def observe(nodes: RemoteNodes, name: str) -> State:
        settings = survey_of(nodes, host_named(nodes, name.partition("@")[0])).settings
        return {setting: settings.get(setting) for setting in (BOOTSTRAP_SERVERS, *ROLE_SETTINGS)}

    with uncounted(session.deadline):
        return observe_each(session, names, observe)


@action("node-settings.edit")
def edit_node_settings(session: Session, arguments: SettingsEditArguments, dry: bool) -> Outcomes:
    """Edit lines of a machine's settings file."""
    name, edits, resource = str(arguments["node"]), dict(arguments["edits"]), Resource(_KIND, arguments["resource"])
    if dry:
        return {}
    with uncounted(session.deadline), machines_of(session) as nodes:
        host = host_named(nodes, name)
        path = places_of(host).settings
        try:
            if (text := survey_of(nodes, host).settings_text) is None:
                raise OperationFailed(f"{name} no longer has the settings file {path}")
            edited = file_bytes(edit_settings(text, edits, f"{name}:{path}"))
            last_event(nodes.upload([name], edited, path, sudo=host.sudo))
        except LogctlError as error:
            return {resource: error}
    return explained(resource, f"updated {', '.join(edits)} on {name}")


NODE_SETTINGS_KIND: Final = ResourceKind(
    "node-settings",
    actions=(edit_node_settings,),
    observe=observe_settings,
    shown_by="node diff",
    needs_broker=False,
    name_ends_at="@",
)
