"""The controller quorum that `node install` gives a node.

Theory of operation
-------------------
A cluster that runs is asked for its voters. The inventory chooses voters only for a new cluster: one of which every
machine was read, and none has a record in its metadata log. A cluster that has records and does not answer gets no
newly formatted node, because a second set of initial voters would elect a second controller.

The directory ids of initial voters are derived from the cluster id and the node id, so that the voters of a new cluster
agree when separate commands install them. A node that is formatted later gets a random directory id: a voter that lost
its disk must not vote under its former identity.
"""

from __future__ import annotations

import hashlib
from collections.abc import Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.contexts.inventory_fields import ROLES
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.features import list_features
from logctl.admin.nodes.listening import has_listening_server
from logctl.admin.nodes.voters import ALIVE_MS
from logctl.admin.remote.node_settings import BOOTSTRAP_SERVERS, STATIC_VOTERS, Settings
from logctl.admin.remote.survey import MachineSurvey, SiteSurvey
from logctl.client.admin.quorum import Quorum, describe_quorum
from logctl.client.deadline import Deadline
from logctl.common.advice import Command
from logctl.common.errors import Declined, LogctlError, OperationFailed, UsageError
from logctl.wire.primitives import uuid_text

_MOST_VOTERS: Final = 3


class Membership(NamedTuple):
    """`voters`: node id -> HOST:PORT of its controller listener. `is_static`: settings fix the voters (kraft.version
    0). `is_new`: the voters are initial voters. `quorum`: the answer of the running cluster; None if it was not asked.
    """

    voters: Mapping[int, str]
    is_static: bool = False
    is_new: bool = False
    quorum: Quorum | None = None

    def settings(self) -> dict[str, str]:
        voters = sorted(self.voters.items())
        if self.is_static:
            return {STATIC_VOTERS: ",".join(f"{node_id}@{address}" for node_id, address in voters)}
        return {BOOTSTRAP_SERVERS: ",".join(address for _, address in voters)}

    def roles_of(self, host: RemoteHost) -> tuple[str, ...]:
        return host.roles or (ROLES if host.node_id in self.voters else ("broker",))

    def is_initial_voter(self, host: RemoteHost) -> bool:
        return self.is_new and host.node_id in self.voters

    def format_flags(self, host: RemoteHost, cluster_id: str) -> list[str]:
        """Return the flags of `node format` for this node."""
        if self.is_static:
            return []
        if not self.is_initial_voter(host):
            return ["--no-initial-controllers"]
        voters = sorted(self.voters.items())
        listed = (f"{node_id}@{address}:{initial_directory_id(cluster_id, node_id)}" for node_id, address in voters)
        return ["--initial-controllers", ",".join(listed)]

    def check_roles(self, host: RemoteHost, roles: Sequence[str]) -> None:
        """Raises OperationFailed for roles that do not fit the quorum."""
        if host.node_id in self.voters and "controller" not in roles:
            removal = f"first remove the node from the voters: {Command(t'cluster quorum-remove {host.node_id}')}"
            raise OperationFailed(
                f"node {host.node_id} is a quorum voter, but would be installed on {host.name} "
                "without the role controller",
                "add `controller` to the node's roles in the inventory" + ("" if self.is_static else f", or {removal}"),
            )
        if host.node_id not in self.voters and "controller" in roles and self.is_static:
            raise OperationFailed(
                f"{host.name} cannot have the role controller: the quorum is static (kraft.version 0), and "
                f"{STATIC_VOTERS} does not list the node",
                f"give the node `roles: [broker]`, or run {Command('cluster feature-upgrade kraft.version=1')} first",
            )

    def refuse_running_id(self, host: RemoteHost) -> None:
        """Raise Declined if another process uses the node id of this machine, which has no data."""
        if self.quorum is None:
            return
        for replica in (*self.quorum.voters, *self.quorum.observers):
            if replica.node_id == host.node_id and replica.behind_ms is not None and replica.behind_ms <= ALIVE_MS:
                raise Declined(
                    f"node id {host.node_id} is in use by a running node, so the new node on machine {host.name} "
                    "cannot have that id",
                    f"give {host.name} a free node_id, or stop the node that uses id {host.node_id} and wait "
                    f"{ALIVE_MS // 1000} s",
                )


def initial_directory_id(cluster_id: str, node_id: int) -> str:
    digest = hashlib.sha256(f"{cluster_id}/{node_id}".encode()).digest()
    return uuid_text(bytes([digest[0] & 0x7F]) + digest[1:16])  # the text of an id must not begin with '-'


def initial_voters(hosts: Sequence[RemoteHost]) -> list[RemoteHost]:
    """Return the nodes with the role controller; without any, the lowest three ids among the nodes without `roles`, or
    the lowest of fewer. Raises UsageError."""
    stated = [host for host in hosts if "controller" in host.roles]
    free = sorted((host for host in hosts if not host.roles), key=lambda host: host.node_id or 0)
    if not stated and not free:
        hint = "add `controller` to the roles of 3 nodes in the inventory"
        raise UsageError("no node of the inventory has the role controller", hint)
    return stated or free[: _MOST_VOTERS if len(free) >= _MOST_VOTERS else 1]


def static_voters(settings: Settings) -> dict[int, str]:
    pairs = (item.strip().partition("@") for item in settings.get(STATIC_VOTERS, "").split(","))
    return {int(node_id): address for node_id, _, address in pairs if node_id.isdecimal()}


def running_membership(session: Session, site: SiteSurvey, deadline: Deadline) -> Membership:
    """Raises LogctlError if the cluster does not answer, or is another than the context's."""
    cluster = session.cluster
    if (found := cluster.refresh(deadline).cluster_id) != session.expected_cluster_id:
        raise UsageError(
            f"context {session.context} has cluster_id {session.expected_cluster_id}, but its address leads to "
            f"cluster {found}",
            "correct cluster_id or bootstrap_servers in the context",
        )
    quorum = describe_quorum(cluster, deadline)
    kraft = next((item for item in list_features(cluster, deadline).found if item.name == "kraft.version"), None)
    known = {key: address for settings in site.installed().values() for key, address in static_voters(settings).items()}
    known |= {key: text.split(", ")[0].partition("://")[2] for key, text in quorum.addresses.items() if text}
    if unknown := [voter.node_id for voter in quorum.voters if voter.node_id not in known]:
        raise OperationFailed(
            f"the address of quorum voter {unknown[0]} is unknown: the cluster does not report the address, "
            f"and no installed node lists it in {STATIC_VOTERS}"
        )
    voters = {voter.node_id: known[voter.node_id] for voter in quorum.voters}
    return Membership(voters, not (kraft and kraft.level), quorum=quorum)


def membership_for(session: Session, site: SiteSurvey, chosen: Sequence[str], planned: Membership) -> Membership:
    """Return the quorum for new nodes on the `chosen` machines. `planned`: the voters that the inventory gives a new
    cluster. Raises LogctlError where the quorum cannot be determined."""
    _refuse_other_clusters(site, str(session.expected_cluster_id))
    with_records = [name for name, machine in site.machines.items() if machine.has_records]
    is_formatted = any(machine.cluster_id is not None for machine in site.machines.values())
    has_server = has_listening_server(session.cluster)
    if not with_records and not site.failures and (is_formatted or not has_server):
        return _unstarted(site, planned, str(session.expected_cluster_id))
    try:
        return running_membership(session, site, session.deadline.at_most(session.timeout_s if has_server else 1.0))
    except UsageError:
        raise
    except LogctlError as error:
        if all(site.machines[name].cluster_id is not None for name in chosen):
            return _of_formatted(site, planned, str(session.expected_cluster_id))
        raise _unasked(error, with_records, site) from None


def _refuse_other_clusters(site: SiteSurvey, cluster_id: str) -> None:
    for name, machine in site.machines.items():
        if machine.cluster_id not in (None, cluster_id):
            raise OperationFailed(
                f"{name} has data of cluster {machine.cluster_id}, but the context has cluster_id {cluster_id}",
                "correct cluster_id in the context, or list other log directories under `directories` "
                f"in the inventory entry of {name}",
            )


def _unstarted(site: SiteSurvey, planned: Membership, cluster_id: str) -> Membership:
    """Return the membership of a cluster that has had no controller yet. Nodes that are installed already have decided
    its voters."""
    for name, machine in site.machines.items():
        if voters := static_voters(machine.settings):
            return Membership(voters, is_static=True, is_new=True)
        servers = machine.settings.get(BOOTSTRAP_SERVERS)
        if servers and machine.cluster_id and servers != planned.settings().get(BOOTSTRAP_SERVERS):
            raise OperationFailed(
                f"{name} was installed with the quorum voters {servers}, but the inventory now gives the voters "
                f"{','.join(planned.voters.values())}",
                f"keep the quorum voters {servers} in the context's inventory until the first start of cluster "
                f"{cluster_id}, or empty the installation folder and log directories of the node on {name}",
            )
    return planned


def _of_formatted(site: SiteSurvey, planned: Membership, cluster_id: str) -> Membership:
    """Return the membership for nodes that get files for the data that they have, while the cluster is down. Nothing is
    formatted."""
    for settings in site.installed().values():
        if voters := static_voters(settings):
            return Membership(voters, is_static=True)
    is_dynamic = any(_is_dynamic(machine, planned, cluster_id) for machine in site.machines.values())
    return Membership(planned.voters, is_static=planned.is_static or not is_dynamic)


def _is_dynamic(machine: MachineSurvey, planned: Membership, cluster_id: str) -> bool:
    initial = {initial_directory_id(cluster_id, node_id) for node_id in planned.voters}
    return machine.has_dynamic_voters or BOOTSTRAP_SERVERS in machine.settings or machine.directory_id in initial


def _unasked(error: LogctlError, with_records: Sequence[str], site: SiteSurvey) -> LogctlError:
    hint = "start the cluster, and check the context with `logctl context test`"
    if with_records:
        reason = f"the cluster has data on {', '.join(with_records)}"
    elif site.failures:
        name, failure = next(iter(site.failures.items()))
        reason = f"machine {name} cannot be checked for data of the cluster ({failure.message})"
        hint = f"make machine {name} reachable over SSH, or remove its node_id from the inventory"
    else:
        reason = "the context's bootstrap address might belong to an existing cluster"
    needed = "the installation needs the cluster's current quorum voters, which cannot be read"
    message = f"no node was installed: {reason}, so {needed}: {error.message}"
    return OperationFailed(message, hint)
