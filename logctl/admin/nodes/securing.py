"""Secures the nodes of a data folder while they serve, at the addresses that they have.

Theory of operation
-------------------
Each stage stores settings in the folder and restarts the nodes one after the other. Nodes of neighbouring stages
understand each other, so no stage may be left out:

    allow      listeners take TLS and logins as well as plain connections; ACLs hold for clients that log in
    prefer     nodes connect to each other with TLS
    require    plain connections are refused

A client without a login is a super user until the last stage, as it could do everything before the first. The listener
for clients keeps its name: brokers are advertised by listener name, so clients would lose the renamed ones.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import Outcomes
from logctl.admin.changes.operation import Change, Plan, Step
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.restart import RestartNodes, RestartRequest
from logctl.admin.nodes.secured_folder import make_files
from logctl.admin.users.users import Credential, set_password
from logctl.client.admin.configs import Entity, describe_each
from logctl.client.admin.users import list_users
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import Declined, OperationFailed, UsageError
from logctl.common.system import shell_words
from logctl.local import start_options
from logctl.local.secured_folder import ADMIN, admin_properties, is_secured, secured_settings
from logctl.security.first_users import from_properties

_STAGES: Final = ("off", "allow", "prefer", "require")
_MEANINGS: Final = {
    "off": "no TLS",
    "allow": "clients may use TLS and log in",
    "prefer": "TLS between nodes, optional for clients",
    "require": "all connections need TLS",
}
_MODE: Final = "ssl.mode"
_KEYSTORE: Final = "ssl.keystore.location"
_ANONYMOUS: Final = "User:ANONYMOUS"
_BY_HAND: Final = "set up TLS and logins manually, as docs/reference/security.md describes"


class StageArguments(TypedDict):
    folder: str
    stage: str


class SecureRequest(NamedTuple):
    """Take all nodes that `restart` names to `stage`. With `at_least`, no node goes back to that stage."""

    stage: str
    restart: RestartRequest
    at_least: bool = False

    def check(self) -> None:
        """The registry has checked the stage."""

    def resolve(self, session: Session) -> SecureNodes:
        restart = self.restart.resolve(session)
        folder = Path(restart.folder)
        stages = _stages_of_brokers(session.cluster, session.deadline)
        if set(stages) != {node.node_id for node in restart.nodes}:
            raise Declined(
                f"`node secure` requires that all nodes of the data folder {folder} are running and that "
                "the cluster has no other brokers",
                f"start stopped nodes with {Command('node start NODE')} and repeat {Command('node secure')}, or "
                f"{_BY_HAND}",
            )
        if not is_secured(folder):
            _refuse_own_security(session, folder)
        if self.stage == "require" and session.connection_settings.protocol == "PLAINTEXT":
            raise Declined(
                "`node secure require` would lock logctl out: it makes TLS mandatory, and logctl connects without TLS",
                f"run {Command('node secure prefer')} first, then repeat {Command('node secure require')} with -C "
                f"{folder.name} or --command-config {shell_words.quote(str(admin_properties(folder)))}",
            )
        if self.at_least and min(map(_STAGES.index, stages.values())) >= _STAGES.index(self.stage):
            return SecureNodes(self.stage, restart._replace(nodes=()), {})
        behind = tuple(node for node in restart.nodes if stages[node.node_id] != self.stage)
        return SecureNodes(self.stage, restart._replace(nodes=behind), stages)


def _stages_of_brokers(cluster: Cluster, deadline: Deadline) -> dict[int, str]:
    brokers = [Entity("broker", str(node_id)) for node_id in cluster.brokers]
    stages = {}
    for entity, configs in describe_each(cluster, brokers, deadline, [_MODE, _KEYSTORE]).answers.items():
        values = {config.name: config.value or "" for config in configs}
        if _MODE not in values:
            raise UsageError(
                f"broker {entity.name} has no setting {_MODE}",
                "`node secure` needs nodes that run logctl's own broker, not Apache Kafka",
            )
        stages[int(entity.name)] = values[_MODE] if values.get(_KEYSTORE) else "off"
    return stages


def _refuse_own_security(session: Session, folder: Path) -> None:
    options = start_options.load(folder)
    given = set(options.settings).union(*options.of_nodes.values())
    if own := sorted(given & {"listeners", *secured_settings(folder, "")}):
        raise Declined(f"the nodes have custom settings that conflict with `node secure`: {', '.join(own)}", _BY_HAND)
    if not admin_properties(folder).exists() and list_users(session.cluster, session.deadline, [ADMIN]).users:
        raise Declined(
            f"user {ADMIN} already exists, and securing the nodes would replace its password",
            f"delete the SCRAM user {ADMIN} before you run {Command('node secure')}, or {_BY_HAND}",
        )


class SecureNodes(NamedTuple):
    """`stages`: where each node is now."""

    stage: str
    restart: RestartNodes
    stages: Mapping[int, str]

    def check(self) -> None:
        wanted = _STAGES.index(self.stage)
        for node_id, stage in self.stages.items():
            now = _STAGES.index(stage)
            if abs(wanted - now) > 1:
                following = _STAGES[now + (1 if wanted > now else -1)]
                raise OperationFailed(
                    f"node {node_id} cannot go from {_stage_text(stage)} straight to {_stage_text(self.stage)}: "
                    f"the stages are {', '.join(_STAGES)}, and none may be skipped",
                    f"run {Command(t'node secure {following}')} first ({_MEANINGS[following]})",
                )

    def wants(self) -> SnapshotRequest:
        wants = self.restart.wants()
        return wants._replace(resources=(*wants.resources, Resource("security", self.restart.folder)))

    def plan(self, snapshot: Snapshot) -> Plan:
        title = f"switch the nodes to {_stage_text(self.stage)}"
        if not self.restart.nodes:
            return Plan(title, notes=(f"all nodes have already reached {_stage_text(self.stage)}",))
        restarts, folder = self.restart.plan(snapshot), Resource("security", self.restart.folder)
        before = snapshot.states[folder]
        first = f", certificates and a super user named {ADMIN}" if before == {"stage": "off"} else ""
        sentence = f"store {_MODE}={self.stage} ({_MEANINGS[self.stage]}){first} in data folder {folder.name}"
        store = Step(store_stage.name, sentence, StageArguments(folder=folder.name, stage=self.stage), about=(folder,))
        effect = (
            "are refused from now on" if self.stage == "require" else "keep full access until `node secure require`"
        )
        return restarts._replace(
            title=title,
            changes=(Change(folder, before, {"stage": self.stage}), *restarts.changes),
            steps=(store, *restarts.steps),
            consequences=(*restarts.consequences, warning("anonymous-clients", f"clients without a login {effect}")),
            wants=SnapshotRequest(resources=self.wants().resources),
        )


def _stage_text(stage: str) -> str:
    return f"security stage '{stage}' ({_MEANINGS[stage]})"


def observe_stages(session: Session, folders: tuple[str, ...]) -> ObservedStates:
    """The stage that each folder stores."""
    return ObservedStates({folder: {"stage": _stored_stage(Path(folder))} for folder in folders}, {})


def _stored_stage(folder: Path) -> str:
    return start_options.load(folder).settings.get(_MODE, "require") if is_secured(folder) else "off"


@action("security.store")
def store_stage(session: Session, arguments: StageArguments, dry: bool) -> Outcomes:
    folder, stage = Path(arguments["folder"]), arguments["stage"]
    if dry:
        return {}
    options = start_options.load(folder)
    if not is_secured(folder):
        make_files(folder)
        login = Credential(from_properties(admin_properties(folder))[ADMIN], "SCRAM-SHA-512")
        for failure in filter(None, set_password(session, login.arguments(ADMIN), dry).values()):
            raise failure
        options = options.with_settings(secured_settings(folder, "PLAINTEXT"))
    users = [user for user in options.settings.get("super.users", "").split(";") if user != _ANONYMOUS]
    users += [] if stage == "require" else [_ANONYMOUS]
    start_options.save(folder, options.with_settings({_MODE: stage, "super.users": ";".join(users)}))
    return {Resource("security", str(folder)): None}


SECURITY_KIND: Final = ResourceKind("security", actions=(store_stage,), observe=observe_stages)
