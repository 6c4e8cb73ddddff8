"""The arguments of `node install`, resolved against the inventory, its machines and the running quorum."""

from __future__ import annotations

import os
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cached_property
from typing import Final, NamedTuple

from logctl.admin.changes.consequence import Consequence, distinct, warning
from logctl.admin.changes.operation import Operation
from logctl.admin.changes.snapshot import Snapshot, SnapshotRequest, observe
from logctl.admin.configs.file_defaults import FileDefaultsChange, file_defaults_change
from logctl.admin.contexts.contexts import Context, command_config_of, path
from logctl.admin.contexts.inventory import RemoteHost, hosts_of, select
from logctl.admin.contexts.inventory_fields import refuse_secret
from logctl.admin.contexts.session import Session
from logctl.admin.nodes.listening import has_listening_server
from logctl.admin.nodes.open_listeners import open_listeners
from logctl.admin.nodes.overridden_settings import RunningSettings, overrides
from logctl.admin.nodes.shared_settings import SHARED_NAMES, inherited_settings
from logctl.admin.nodes.voters import tolerance
from logctl.admin.remote.executable import executable_at
from logctl.admin.remote.executable_choice import choose_executable
from logctl.admin.remote.formatting import formatting_of, with_loss
from logctl.admin.remote.install import InstallNodes, PlannedNode
from logctl.admin.remote.inventory_lines import inventory_advice
from logctl.admin.remote.login_checks import refuse_lost_login
from logctl.admin.remote.machines import machines_of
from logctl.admin.remote.membership import Membership, initial_voters, membership_for, running_membership, static_voters
from logctl.admin.remote.moved_addresses import moved_controller_warnings, moved_id_warnings
from logctl.admin.remote.node_checks import mistake_text, refuse_unknown_client_listener, setting_mistakes
from logctl.admin.remote.node_files import directories_in
from logctl.admin.remote.node_settings import (
    BOOTSTRAP_SERVERS,
    REPLICATION,
    STATIC_VOTERS,
    Settings,
    client_listener,
    controller_listener,
    inventory_edits,
    is_open,
    is_secured,
    missing_protections,
    missing_text,
    new_settings,
    replication_settings,
    roles_in,
)
from logctl.admin.remote.quorum_settings import present_voters, servers_edit, with_voter_settings
from logctl.admin.remote.running_settings import read_running_settings
from logctl.admin.remote.site_security import SiteSecurity
from logctl.admin.remote.survey import MachineSurvey, SiteSurvey, refuse_other_service, survey
from logctl.common.errors import LogctlError, UsageError
from logctl.common.files import properties
from logctl.common.identifiers import new_cluster_id
from logctl.common.shorthands import with_synonyms
from logctl.common.system import shell_words
from logctl.local.secured_folder import ADMIN
from logctl.security.node_principal import NODE_PRINCIPAL

_VOTE_CHECK_S: Final = 3.0
_BOTH_ROLES: Final = ("broker", "controller")


class InstallRequest(NamedTuple):
    """The operator's arguments. `ca`: a folder with ca.pem and ca.key. `secure`: False for --insecure."""

    nodes: tuple[str, ...]
    executable: str | None = None
    config: str | None = None
    run_as: str | None = None
    kafka_home: str | None = None
    unset: tuple[str, ...] = ()
    secure: bool | None = None
    ca: str | None = None
    may_restart: bool = True

    def unconfirmed(self) -> InstallRequest:
        """Return the request for a run without a terminal or -y, which restarts no node."""
        return self._replace(may_restart=False)

    def check(self) -> None:
        """Do nothing, because the checks need the context."""

    def resolve(self, session: Session) -> Operation:
        context = inventory_context(session)
        hosts = hosts_of(context)
        chosen = [hosts[name] for name in select(hosts, self.nodes)]
        members = [host for host in hosts.values() if host.node_id is not None]
        _refuse_incomplete(chosen, members, context)
        given, executable = self._given(), None if self.executable is None else executable_at(self.executable)
        site = _Site(self, session, chosen, members, given)
        nodes = site.with_losses(site.with_first_start(site.with_present_voters(tuple(map(site.node, chosen)))))
        with machines_of(session) as machines:
            choice = choose_executable(machines, chosen, site.machines, executable)
        session.deadline.renew()
        summary, warnings = tuple(site.summary()), (*choice.consequences, *site.consequences(nodes))
        operation: Operation = InstallNodes(
            nodes,
            choice.copied,
            site.security,
            self.run_as,
            self.kafka_home,
            summary,
            warnings,
            choice.histories,
            choice.pythons,
        )
        if any(node.vote_listener for node in nodes):
            operation = with_voter_settings(session, operation, tuple(host.name for host in chosen))
        if executable and choice.upgraded:
            from logctl.admin.remote.install_upgrade import with_upgrade, without_upgrade

            if not self.may_restart:
                return without_upgrade(operation, f"the restart of {', '.join(choice.upgraded)} needs -y")
            return with_upgrade(session, operation, choice.upgraded, executable)
        return operation

    def _given(self) -> dict[str, str]:
        settings = {pair.name: pair.value for pair in properties.read(self.config, "--config")} if self.config else {}
        for name, value in settings.items():
            refuse_secret(name, value)
        if both := sorted(settings.keys() & with_synonyms(self.unset)):
            raise UsageError(
                f"{both[0]} is both set in {self.config} and removed with --unset",
                f"either remove {both[0]} from {self.config}, or leave out the --unset option for that setting",
            )
        return settings


def inventory_context(session: Session) -> Context:
    """Raises UsageError without an inventory."""
    context = session.connection_settings.context
    if context is None or not context.nodes:
        raise UsageError(
            "this command requires an inventory of machines",
            "use -C to name a context that lists the cluster's machines under `nodes` (see docs/guides/remote.md)",
        )
    return context


def _refuse_incomplete(chosen: Sequence[RemoteHost], members: Sequence[RemoteHost], context: Context) -> None:
    for host in chosen:
        if host.node_id is None:
            raise UsageError(
                f"{host.name} has no node_id in the inventory of context {context.name}",
                "add node_id to the machine's entry in the inventory",
            )
        if len(names := [other.name for other in members if other.node_id == host.node_id]) > 1:
            raise UsageError(f"{' and '.join(names)} have the same node_id {host.node_id}", "give each node its own id")
    if context.cluster_id is None:
        raise UsageError(
            f"context {context.name} has no cluster_id, which is needed to format the log directories",
            f"for a new cluster, add the line `cluster_id: {new_cluster_id()}` to context {context.name} in {path()}, "
            f"and repeat the command; for a running cluster, run `logctl context test {context.name} --remember`",
        )


class _Site:
    """Reads the machines and the quorum, and decides the settings of each chosen node. Raises LogctlError.

    The other machines are read only for a new node, so an installed node can be changed while they are down.
    """

    def __init__(
        self,
        request: InstallRequest,
        session: Session,
        chosen: Sequence[RemoteHost],
        members: Sequence[RemoteHost],
        given: Settings,
    ) -> None:
        self._request, self._session, self._chosen, self._members = request, session, chosen, members
        self._given = given
        self._found = self._survey()
        for host in chosen:
            for mistake in setting_mistakes(host, self._found.machines[host.name], host.settings):
                raise mistake
        self._new = [host.name for host in chosen if self._found.machines[host.name].is_new]
        own_ca = None if request.ca is None else os.path.abspath(os.path.expanduser(request.ca))
        self.security = SiteSecurity(str(session.expected_cluster_id), own_ca)
        self._refuse_securing_in_one_step()
        self._membership = self._find_membership()
        self._is_secured = self._decide_security()
        if own_ca is not None or any(map(self._needs_certificate, chosen)):
            self._check_authority()

    @property
    def machines(self) -> Mapping[str, MachineSurvey]:
        """The machines that were read."""
        return self._found.machines

    def _survey(self) -> SiteSurvey:
        directories = directories_in(self._given)
        with machines_of(self._session) as nodes:
            found = survey(nodes, self._chosen, directories)
            for failure in found.failures.values():
                raise failure
            if any(machine.is_new for machine in found.machines.values()):
                others = survey(nodes, [host for host in self._members if host.name not in found.machines], directories)
                found = SiteSurvey({**others.machines, **found.machines}, others.failures)
        self._session.deadline.renew()
        return found

    # -- security ------------------------------------------------------------------------------------------------------

    @property
    def _is_asked_to_secure(self) -> bool:
        return bool(self._request.secure) or self._request.ca is not None

    def _refuse_securing_in_one_step(self) -> None:
        others = [name for name, settings in self._found.installed().items() if not is_secured(settings)]
        if self._is_asked_to_secure and others:
            raise UsageError(
                f"--secure needs a new cluster: {others[0]} was installed without --secure, so securing it in one step "
                "would disconnect its clients and the other nodes",
                "secure the cluster in stages: see 'Secure a running cluster' in docs/guides/security.md",
            )

    def _decide_security(self) -> bool:
        """Return whether new nodes are secured: as the installed nodes are, or else as the options say. Without an
        option, a new cluster is secured if other machines could otherwise connect without a login."""
        if installed := self._found.installed():
            return any(map(is_secured, installed.values()))
        if self._is_asked_to_secure or self._request.secure is False:
            return self._is_asked_to_secure
        is_formatted = any(machine.cluster_id for machine in self._found.machines.values())
        is_new = self._membership is not None and self._membership.is_new and not is_formatted
        unsecured = (new_settings(host, host.roles or _BOTH_ROLES, self._given, secure=False) for host in self._chosen)
        return self.security.exists or (is_new and any(map(open_listeners, unsecured)))

    def _opened_listeners(self, nodes: Sequence[PlannedNode]) -> Iterator[Consequence]:
        """Yield the harm of each node that gives the installed cluster its first listener for other machines without
        a login."""
        installed = self._found.installed().values()
        if self._request.secure is False or not installed or any(map(open_listeners, installed)):
            return
        for node in nodes:
            if opened := open_listeners(node.settings):
                message = f"other machines could use {node.host.name} without a login at {', '.join(opened)}"
                yield warning("listener-opened", message, "require a login there", machine=node.host.name)

    def _needs_certificate(self, host: RemoteHost) -> bool:
        machine = self._found.machines[host.name]
        if machine.settings_text is None:
            return self._is_secured
        return is_secured(machine.settings) and not machine.has_keystore

    def _check_authority(self) -> None:
        machines = self._found.machines.items()
        trusted = {name: found.truststore or "" for name, found in machines if is_secured(found.settings)}
        self.security.check(trusted)
        is_new = self._membership is not None and self._membership.is_new
        is_running = self._membership is not None and self._membership.quorum is not None
        is_formatted = is_running or any(machine.cluster_id for _, machine in machines)
        if is_formatted and not self.security.login.exists() and (is_new or not trusted):
            raise UsageError(
                f"the file {self.security.login} with the password of user {ADMIN} is missing, "
                "and no new password can be created, because the cluster is formatted already",
                f"if the cluster was installed with --secure, copy {self.security.login} from the machine that "
                "installed it to this machine; if not, --secure cannot secure the cluster, which is already formatted",
            )

    def _check_protection(self, host: RemoteHost, settings: Settings) -> None:
        """Refuse a new node that lacks a protection that the cluster has."""
        missing, installed = missing_protections(settings), self._found.installed()
        is_default = self._is_secured and not (installed or self._is_asked_to_secure)
        otherwise = "; or add --insecure to install the cluster with only its stated settings" if is_default else ""
        if self._is_secured and not is_secured(settings):
            raise UsageError(
                f"the cluster is secured by `node install --secure`, but the settings of {host.name} "
                "override the keystore or the principal mapping rules that --secure sets",
                "remove ssl.keystore.location and the principal mapping rules from the node's settings" + otherwise,
            )
        if self._is_secured:
            lacking = set()
        elif installed:
            lacking = {kind for other in installed.values() for kind in missing_protections(other)}
        else:
            is_joining = self._membership is not None and self._membership.quorum is not None
            lacking = {"ACLs"} | _lacking_in(self._session.connection_settings.protocol if is_joining else "PLAINTEXT")
        if weaker := {kind: names for kind, names in missing.items() if kind not in lacking}:
            raise UsageError(
                f"the cluster is secured, but {host.name} would have {missing_text(weaker)} after the installation",
                "correct the node's `settings` in the inventory, or the file given with --config" + otherwise,
            )

    # -- the quorum ----------------------------------------------------------------------------------------------------

    def _find_membership(self) -> Membership | None:
        """Return the quorum's members, or None where no chosen node needs the quorum, or the cluster is down and only a
        vote could be missing."""
        session = self._session
        if self._new:
            return membership_for(session, self._found, self._new, self._planned_membership())
        settings = self._found.installed()
        if any(host.roles not in ((), roles_in(settings[host.name])) for host in self._chosen):
            return running_membership(session, self._found, session.deadline)
        if not any("controller" in host.roles for host in self._chosen):
            return None
        try:
            return running_membership(session, self._found, session.deadline.at_most(_VOTE_CHECK_S))
        except LogctlError:
            return None

    def _planned_membership(self) -> Membership:
        if voters := static_voters({**self._chosen[0].settings, **self._given}):
            return Membership(voters, is_static=True, is_new=True)
        if not any("controller" in host.roles or not host.roles for host in self._members):
            return Membership({}, is_new=True)
        addresses = {}
        for host in initial_voters(self._members):
            given = self._given if host in self._chosen else {}
            own = self._found.installed().get(host.name) or new_settings(host, ["controller"], given, secure=False)
            if "controller" not in roles_in(own):
                own = new_settings(host, ["controller"], {}, secure=False)
            addresses[int(host.node_id or 0)] = controller_listener(host, own).address
        return Membership(addresses, is_new=True)

    def _lacks_vote(self, host: RemoteHost, roles: Sequence[str]) -> bool:
        membership, machine = self._membership, self._found.machines[host.name]
        if membership is None or membership.quorum is None or membership.is_static or "controller" not in roles:
            return False
        votes = {(voter.node_id, voter.directory_id) for voter in membership.quorum.voters}
        return (host.node_id, machine.directory_id) not in votes and (host.name in self._new or bool(host.roles))

    # -- one node ------------------------------------------------------------------------------------------------------

    def node(self, host: RemoteHost) -> PlannedNode:
        machine, membership = self._found.machines[host.name], self._membership
        refuse_other_service(host, machine)
        stated = {} if machine.settings_text is None else inventory_edits(host, machine.settings)
        base = self._generated(host) if machine.settings_text is None else machine.settings
        inherited = self._inherited(host) if host.name in self._new else {}
        named = {**self._given, **dict.fromkeys(self._request.unset)}
        synonyms = (with_synonyms(named) - named.keys()) & {*base, *stated}
        edits = {**inherited, **stated, **dict.fromkeys(sorted(synonyms)), **named}
        settings = {name: value for name, value in {**base, **edits}.items() if value is not None}
        roles, is_new = roles_in(settings), host.name in self._new
        if is_new:
            self._check_protection(host, settings)
            peers = (file for name, file in self._found.installed().items() if name != host.name)
            refuse_unknown_client_listener(host, settings, peers)
        if is_secured(settings) and NODE_PRINCIPAL not in map(str.strip, settings.get("super.users", "").split(";")):
            raise UsageError(f"super.users of {host.name} lacks {NODE_PRINCIPAL}, the principal of the nodes")
        if mechanism := self._login_mechanism():
            refuse_lost_login(host, machine.settings, settings, mechanism)
        formatting = formatting_of(machine, settings, has_cluster=membership is not None and not membership.is_new)
        node = PlannedNode(host, machine, settings, edits, stated, self._needs_certificate(host), formatting)
        node = node._replace(topic_defaults=self._topic_defaults(host, settings))
        if membership is None:
            return node
        membership.check_roles(host, roles)
        if machine.cluster_id is None:
            membership.refuse_running_id(host)
            flags = membership.format_flags(host, self.security.cluster_id)
            has_admin = is_secured(settings) and membership.is_initial_voter(host)
            node = node._replace(format_flags=tuple(flags), has_admin=has_admin)
        lacks_vote = self._lacks_vote(host, roles)
        if lacks_vote and (is_new or "controller" in roles_in(machine.settings)):
            node = node._replace(vote_listener=str(controller_listener(host, settings)))
        if is_new and membership.quorum is not None:
            node = node._replace(awaited={"machines": {host.name: "broker" in roles}})
        return node

    def with_present_voters(self, nodes: tuple[PlannedNode, ...]) -> tuple[PlannedNode, ...]:
        """Return the nodes with settings that look for the quorum at the running cluster's voters, and at those that
        the plan adds."""
        membership = self._membership
        if BOOTSTRAP_SERVERS in (*self._given, *self._request.unset):
            return nodes
        if membership is None:
            present = present_voters(self._session)
        else:
            present = None if membership.quorum is None else membership.voters
        if present is None:
            return nodes
        added = {int(node.host.node_id or 0): node.vote_listener for node in nodes if node.vote_listener}
        voters = {**present, **{node_id: listener.partition("://")[2] for node_id, listener in added.items()}}
        edited = ((node, servers_edit(node.host, node.settings, voters)) for node in nodes)
        return tuple(
            node._replace(settings={**node.settings, **edits}, edits={**node.edits, **edits}) for node, edits in edited
        )

    def with_first_start(self, nodes: tuple[PlannedNode, ...]) -> tuple[PlannedNode, ...]:
        """Return the nodes with what each start waits for. The last node of a new cluster waits for all, if each voter
        is installed and the context can log in."""
        membership, new = self._membership, [node for node in nodes if node.host.name in self._new]
        present = self._found.installed() | {node.host.name: node.settings for node in nodes}
        ids = {host.node_id for host in self._members if host.name in present}
        if membership is None or not membership.is_new or not ids >= membership.voters.keys() or self._has_own_login():
            return nodes
        for node in new:
            listener = client_listener(node.host, node.settings)
            if listener is not None and (self._is_secured or is_open(node.settings, listener)):
                machines = {name: "broker" in roles_in(settings) for name, settings in present.items()}
                awaited = {"machines": machines, "broker": [node.host.name, listener.host, listener.port]}
                return tuple(other._replace(awaited=awaited) if other is new[-1] else other for other in nodes)
        return nodes

    def with_losses(self, nodes: tuple[PlannedNode, ...]) -> tuple[PlannedNode, ...]:
        emptied = {node.host.node_id for node in nodes if node.formatting.replaces_data}
        topics = self._topics() if emptied else None
        return tuple(
            node._replace(formatting=with_loss(node.formatting, node.host, node.machine, topics, emptied))
            for node in nodes
        )

    def _topics(self) -> Snapshot | None:
        """Return a snapshot of all topics, or None if the cluster does not answer."""
        session = self._session
        session.deadline.renew()
        if has_listening_server(session.cluster):
            with suppress(LogctlError):
                return observe(session, SnapshotRequest(None))
        return None

    def _generated(self, host: RemoteHost) -> dict[str, str]:
        membership = self._membership
        assert membership is not None
        if not membership.voters:
            initial_voters(self._members)
        settings = new_settings(host, membership.roles_of(host), self._given, secure=self._is_secured)
        quorum = {} if STATIC_VOTERS in settings else membership.settings()
        replication = replication_settings(sum("broker" in membership.roles_of(other) for other in self._members))
        return settings | {name: value for name, value in (quorum | replication).items() if name not in settings}

    # -- the other brokers ---------------------------------------------------------------------------------------------

    @cached_property
    def _running(self) -> RunningSettings:
        if self._membership is not None and self._membership.is_new:
            return RunningSettings({})
        return read_running_settings(self._session)

    def _of_peers(self, host: RemoteHost, given: Collection[str] = ()) -> dict[str, str]:
        """Return the settings that the other brokers share, except those that are given in any unit."""
        installed = self._found.installed()
        files = {
            int(peer.node_id or 0): installed[peer.name]
            for peer in self._members
            if peer.name != host.name and peer.name in installed
        }
        brokers = {node_id: file for node_id, file in files.items() if "broker" in roles_in(file)}
        return inherited_settings(self._running.brokers, given, brokers or files)

    def _inherited(self, host: RemoteHost) -> dict[str, str]:
        """Return what a new node takes from the other brokers. The node's engine must support the setting."""
        machine = self._found.machines[host.name]
        shared = self._of_peers(host, {*machine.settings, *host.settings, *self._given, *self._request.unset})
        return {name: text for name, text in shared.items() if not any(setting_mistakes(host, machine, {name: text}))}

    def _topic_defaults(self, host: RemoteHost, settings: Settings) -> FileDefaultsChange | None:
        """Compare a broker's new settings with its file. A new broker is compared with the other brokers."""
        before = self._found.machines[host.name].settings
        if host.name in self._new:
            if self._membership is None or self._membership.is_new:
                return None
            own = {name: text for name, text in settings.items() if name not in SHARED_NAMES}
            before = own | self._of_peers(host)
        return (
            file_defaults_change(int(host.node_id or 0), before, settings) if "broker" in roles_in(settings) else None
        )

    # -- for the preview -----------------------------------------------------------------------------------------------

    def summary(self) -> Iterator[str]:
        if self._new and self._membership is not None:
            voters = ", ".join(map(str, sorted(self._membership.voters)))
            if self._membership.is_new:
                yield f"the installation creates a new cluster with the quorum voters {voters}"
            elif self._membership.quorum is not None:
                yield f"the running cluster has the quorum voters {voters}"
        if any(map(self._needs_certificate, self._chosen)):
            yield (
                "the cluster uses TLS, SCRAM logins and ACLs; "
                f"its CA and the password of user {ADMIN} are kept in {self.security.folder} on this machine"
            )

    def consequences(self, nodes: Sequence[PlannedNode]) -> tuple[Consequence, ...]:
        expiry = self.security.expiry_warnings() if any(node.needs_certificate for node in nodes) else ()
        source = self._request.config or ""  # a file may be Apache Kafka's, so its mistakes are only warnings
        mistakes = (error for node in nodes for error in setting_mistakes(node.host, node.machine, self._given, source))
        return distinct(
            (
                *self._opened_listeners(nodes),
                *(warning("node-setting-doubtful", mistake_text(mistake)) for mistake in mistakes),
                *(warning("inventory-differs", text) for text in self._inventory_warnings()),
                *(warning("node-setting-overridden", text) for text in self._override_warnings(nodes)),
                *(warning("voters-unconfirmed", text) for text in self._quorum_warnings(nodes)),
                *self._voter_count_warnings(nodes),
                *(warning("node-address-changes", text) for text in self._address_warnings(nodes)),
                *(warning("context-login-kept", text) for text in self._login_warnings(nodes)),
                *(warning("ca-expires", text) for text in expiry),
            )
        )

    def _inventory_warnings(self) -> Iterator[str]:
        """Yield the settings that the installation writes and the inventory lacks."""
        is_for_all = len(self._chosen) == len(self._members) > 1
        for advice in inventory_advice(self._given, self._chosen, is_for_all=is_for_all):
            yield f"`node diff` reports the settings of --config until you {advice}"
        for host in (host for host in self._chosen if host.name in self._new):
            inherited = {name: text for name, text in self._inherited(host).items() if name not in REPLICATION}
            for advice in inventory_advice(inherited, [host], is_for_all=True):
                yield f"{host.name} inherits settings from the other brokers; {advice}"
            if self._running.failure and not self._found.installed().keys() - {host.name}:
                yield (
                    f"{host.name} does not inherit the settings of the other brokers, such as their retention "
                    f"({self._running.failure}): state those settings in the inventory"
                )

    def _override_warnings(self, nodes: Sequence[PlannedNode]) -> Iterator[str]:
        """Yield the stated settings that another value will override."""
        for node in nodes:
            host, wanted = node.host, {**node.host.settings, **self._given}
            wanted = {name: text for name, text in wanted.items() if node.settings.get(name) == text}
            if wanted and "broker" in roles_in(node.settings):
                found = overrides(wanted, node.settings, self._running.reaching(int(host.node_id or 0)))
                yield from (override.sentence(host.name, host.node_id) for override in found)

    def _quorum_warnings(self, nodes: Sequence[PlannedNode]) -> Iterator[str]:
        membership = self._membership
        if membership is None:
            if any("controller" in host.roles for host in self._chosen):
                yield "the cluster did not answer, so logctl did not check whether the controllers are quorum voters"
            return
        names: Mapping[int | None, str] = {host.node_id: host.name for host in self._members}
        present = {*self._found.installed(), *(host.name for host in self._chosen)}
        for node_id in sorted(membership.voters) if self._new else ():
            if node_id not in names:
                yield f"node {node_id} is a quorum voter, but is not in the inventory"
            elif membership.is_new and names[node_id] not in present:
                yield f"{names[node_id]} is an initial quorum voter of the new cluster, but is not installed yet"
        if not membership.is_new and membership.quorum is None:
            assumed = ", ".join(map(str, membership.voters))
            yield f"the cluster did not answer; check that its quorum voters are the nodes {assumed}"
        for node in nodes:
            if not node.vote_listener and self._lacks_vote(node.host, roles_in(node.settings)):
                yield f"{node.host.name} is not a quorum voter yet: restart the node, then repeat this command"

    def _voter_count_warnings(self, nodes: Sequence[PlannedNode]) -> tuple[Consequence, ...]:
        """Return a warning if the installation leads to an even number of voters."""
        if (membership := self._membership) is None:
            return ()
        voters = {*membership.voters, *(node.host.node_id for node in nodes if node.vote_listener)}
        is_changed = membership.is_new or len(voters) > len(membership.voters)
        return tolerance(len(voters)) if is_changed and len(voters) % 2 == 0 else ()

    def _login_mechanism(self) -> str | None:
        """Return the SASL mechanism of the operator's login. A new secured cluster's login does not exist yet."""
        access = self._session.connection_settings.access
        if access is not None and access.login is not None:
            return access.login.mechanism
        return "SCRAM-SHA-512" if self._is_secured and not self._has_own_login() else None

    def _address_warnings(self, nodes: Sequence[PlannedNode]) -> Iterator[str]:
        membership = self._membership
        if membership is not None and membership.quorum is not None:
            yield from moved_id_warnings(nodes, membership, self._topics)
        yield from moved_controller_warnings(nodes, self._members)

    def _has_own_login(self) -> bool:
        context, login = inventory_context(self._session), str(self.security.login)
        return "security.protocol" in context.properties or command_config_of(context) not in (None, login)

    def _login_warnings(self, nodes: Sequence[PlannedNode]) -> Iterator[str]:
        if self._has_own_login() and any(node.has_admin for node in nodes):
            own = f"context {self._session.context} keeps its existing login settings"
            login = shell_words.quote(str(self.security.login))
            yield f"{own}; to log in to the new cluster as user {ADMIN}, add --command-config {login}"


def _lacking_in(protocol: str) -> set[str]:
    """Return the protections that a client's security protocol does not prove."""
    return (set() if protocol.endswith("SSL") else {"TLS"}) | (set() if protocol.startswith("SASL") else {"login"})
