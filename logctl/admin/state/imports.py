"""Files as changes: state files, ACLs and quotas. They are read when the change is planned."""

from __future__ import annotations

import os
from collections.abc import Iterable, Mapping
from functools import partial
from typing import NamedTuple

from logctl.admin.acls.acls import Grant
from logctl.admin.changes.drift import EXISTENCE, OnDrift
from logctl.admin.changes.snapshot import SnapshotRequest, observe_topics
from logctl.admin.contexts.session import Session
from logctl.admin.groups.streams_applications import application_topics
from logctl.admin.journal.applied import applied_name
from logctl.admin.journal.declarations import identified_cluster
from logctl.admin.journal.sharing_mark import is_shared
from logctl.admin.moves.limits import MoveLimits
from logctl.admin.plugins import declaration
from logctl.admin.quotas.quotas import ImportQuotas, list_quotas
from logctl.admin.restoring.unfinished import topics_with_interim_settings
from logctl.admin.state.compared import Compared, declaring_drift
from logctl.admin.state.drift_guard import read_last_applied
from logctl.admin.state.drift_text import with_decisions
from logctl.admin.state.files import KINDS, SECTIONS, Declared, load_state, noun_of, read_acls, read_quotas, resource_of
from logctl.admin.state.homes import GivenFiles
from logctl.admin.state.hooks import StateFormat
from logctl.admin.state.kind_plan import KindPlan, compared_undeclared, empty_kind_plan
from logctl.admin.state.owners import OwnerOptions, Ownership
from logctl.admin.state.plan import ApplyState, ServiceOperations
from logctl.admin.state.replication import factor_changes, leftover_settings
from logctl.admin.state.three_way import Comparison, LastApplied
from logctl.admin.state.unfinished_signs import may_have_unfinished_work
from logctl.admin.team.field_values import SET
from logctl.admin.team.left_settings import reopening_command
from logctl.admin.team.temporary_settings import TemporarySettings, read_temporary_settings
from logctl.admin.topics.service_topics import ServiceTopic, protected_topics
from logctl.admin.users.users import refuse_unreadable
from logctl.client.capabilities import need
from logctl.client.connection.link import NotOffered
from logctl.client.description import description_of
from logctl.common.advice import Command
from logctl.common.errors import AccessDenied, LogctlError, OperationFailed, UsageError


class ImportAclFile(NamedTuple):
    """Add the ACLs of a file."""

    path: str

    def check(self) -> None:
        """Do nothing, because only `resolve` reads the file, which may be stdin."""

    def resolve(self, session: Session) -> Grant:
        """Raises UsageError for a file that cannot be read or holds no ACLs."""
        rules = read_acls(self.path)
        if not rules:
            raise UsageError(f"{self.path}: the file contains no ACLs")
        grant = Grant(tuple(rules))
        grant.check()
        return grant


class ImportQuotaFile(NamedTuple):
    """Set the quotas of a file."""

    path: str

    def check(self) -> None:
        """Do nothing, because only `resolve` reads the file, which may be stdin."""

    def resolve(self, session: Session) -> ImportQuotas:
        """Raises UsageError for a file that cannot be read."""
        quotas = ImportQuotas(tuple(read_quotas(self.path)))
        quotas.check()
        return quotas


class ApplyFiles(NamedTuple):
    """Make the cluster what state files declare. `delete`: also delete what lies undeclared in their scopes.
    `prune`: also remove what the files have dropped.
    `is_preview`: the plan is only reviewed, so it needs neither passwords nor merged files."""

    paths: tuple[str, ...]
    delete: bool
    parameters: Mapping[str, str]
    move_limits: MoveLimits
    set_passwords: bool = False
    start_groups: str = "all"
    on_drift: str | None = None
    strimzi_users: bool = False
    is_preview: bool = False
    prune: bool = False
    reverts: tuple[str, ...] = ()
    owners: OwnerOptions = OwnerOptions()
    checks_drift: bool = False
    """The plan lists all drift, and fails without the last applied values. `as_drift_check` sets this field."""

    def as_drift_check(self) -> ApplyFiles:
        """Return the operation that lists all drift and reverts none."""
        return self._replace(checks_drift=True, on_drift=OnDrift.KEEP, reverts=(), set_passwords=False)

    def check(self) -> None:
        """Check the options. Only `resolve` reads the files, which may include stdin."""
        self.move_limits.check()
        if self.owners.is_hotfix and self.owners.taken_over:
            raise UsageError("--hotfix records nothing, and cannot be combined with --take-over")

    def resolve(self, session: Session) -> ApplyState:
        """Raises UsageError for files that cannot be read or contradict each other."""
        declared = self._declared()._replace(checks_drift=self.checks_drift)
        _require_apis(session, declared)
        reads_journal = may_have_unfinished_work(session, declared.topics)
        moves = factor_changes(session, declared, self.move_limits, may_be_throttled=reads_journal)
        state = ApplyState(declared, service_topics=_undeclared_service_topics(session, declared))
        state = state._replace(moves=moves, set_passwords=self.set_passwords, start_groups=self.start_groups)
        if reads_journal and moves is None:  # a move removes the throttles that earlier moves have left
            state = state._replace(cleanup=leftover_settings(session, declared))
        temporary = read_temporary_settings(session.cluster) if reads_journal or moves else TemporarySettings()
        if declared.topics:
            temporary.restoring = topics_with_interim_settings(identified_cluster(session), session.deadline)
        state = state._replace(temporary=temporary, reopening=partial(reopening_command, session))
        last = ownership = None
        if self._needs_record(declared):
            is_needed = any((self.prune, self.delete, self.owners.taken_over))
            last = read_last_applied(session, self.on_drift, is_needed=is_needed)
        if last:
            given = GivenFiles(self.paths, self.parameters, is_shared=is_shared(session.cluster))
            ownership = Ownership(declared, last.entries, given, self.owners)
            session.deadline.renew()  # git may have taken long
            if self.checks_drift:
                _require_earlier_apply(ownership)
            declared = declared._replace(removals=ownership.removals(declared.removals))
            state = state._replace(hidden_topics=_hidden_topics(session, declared))
        services = self._services(session, declared)
        if last and ownership and services and self.on_drift == OnDrift.KEEP:
            services = self._keeping_drift(session, declared, services, last, ownership)
        state = state._replace(declared=declared, services=services, last_applied=last, ownership=ownership)
        state = state._replace(on_drift=self.on_drift, reverts=self.reverts, command=self._command())
        return state._replace(has_password=refuse_unreadable, is_preview=self.is_preview)

    def explain_denial(self, error: AccessDenied, session: Session) -> None:
        """Add all rights that the plan lacks to the error. The files are read again, which stdin does not allow."""
        from logctl.admin.state.plan_rights import name_missing_rights

        if "AUTHORIZATION" in (error.kafka_name or "") and all(
            os.path.isfile(path) or os.path.isdir(path) for path in self.paths
        ):
            name_missing_rights(error, session, self._declared())

    def _command(self) -> str:
        """Return the command that applies these files, with the options that decide what the command changes."""
        switches = {"--prune": self.prune, "--delete": self.delete, "--strimzi-users": self.strimzi_users}
        switches["--hotfix"] = self.owners.is_hotfix
        values = {
            "--parameter": [f"{name}={value}" for name, value in self.parameters.items()],
            "--take-over": self.owners.taken_over,
            "--owner": [self.owners.of_other_tools] if self.owners.of_other_tools else [],
            "--on-drift": [self.on_drift] if self.on_drift else [],
            "--revert-drift": self.reverts,
        }
        words = [*self.paths, *(option for option, is_given in switches.items() if is_given)]
        words += (word for option, given in values.items() for value in given for word in (option, value))
        return Command(t"state apply {words}").line

    def _declared(self) -> Declared:
        return load_state(
            self.paths,
            deletes=self.delete and not self.owners.is_hotfix,
            prunes=self.prune and not self.owners.is_hotfix,
            parameters=self.parameters,
            strimzi_users=self.strimzi_users,
        )

    def _needs_record(self, declared: Declared) -> bool:
        """Whether the applied values are read. Files with only the sections of services need no broker."""
        kinds = {kind for kind in (*KINDS, *SECTIONS) if declared.concerns(kind)}
        is_for_services = bool(kinds) and kinds <= SECTIONS.keys()
        options = (self.on_drift, self.prune, self.reverts, *self.owners)
        return not is_for_services or any(options)

    def _services(self, session: Session, declared: Declared) -> ServiceOperations | None:
        used = {section.module: name for name, section in SECTIONS.items() if declared.concerns(name)}
        if not used:
            return None
        operations = ServiceOperations([], [], empty_kind_plan(), [])
        session.deadline.renew()  # stdin may have taken long
        for module in used:
            kinds = [name for name, section in SECTIONS.items() if section.module == module]
            try:
                add = declaration(module, StateFormat).add_operations
                add(operations, session, declared, needs_secrets=not self.is_preview)
            except LogctlError as error:
                if any(declared.of(kind) or declared.scoped(kind) for kind in kinds):
                    raise
                _report_unread(operations.report, declared, kinds, error)
        session.deadline.renew()
        for section, name, owner in compared_undeclared(operations.report, declared):
            operations.compared.append(Compared(resource_of(section, str(name)), owner, {}, {EXISTENCE: SET}, True))
        return operations

    def _keeping_drift(
        self,
        session: Session,
        declared: Declared,
        operations: ServiceOperations,
        last: LastApplied,
        ownership: Ownership,
    ) -> ServiceOperations:
        """Return the operations that leave the services' drift. The services validate those operations anew."""
        comparison = Comparison(last, operations.compared, {}, declared.removals, was_applied=ownership.was_applied)
        drift = with_decisions(comparison.drift(), self.on_drift, self.reverts)
        if not (kept := [difference for difference in drift if difference.is_kept]):
            return operations
        keeping = self._services(session, declaring_drift(declared, kept, operations.compared))
        keeping = keeping or ServiceOperations([], [], empty_kind_plan(), [])
        keeping.report.staying.update(operations.report.staying)
        return keeping._replace(compared=operations.compared)


def _require_earlier_apply(ownership: Ownership) -> None:
    if not ownership.was_applied:
        raise OperationFailed(
            "drift cannot be found, because no apply of these owners is recorded",
            f"review {Command('state plan')} without --fail-on-drift, and adopt hotfixes before you apply the files; "
            f"another machine sees an apply only with a shared journal and the rights of {Command('acl preset team')}",
        )


def _hidden_topics(session: Session, declared: Declared) -> Mapping[str, LogctlError]:
    """Return the dropped topics that the cluster refuses to describe. A list of all topics would only omit them."""
    names = tuple(name for name in declared.left_behind("topics") if not declared.is_unmanaged("topics", name))
    return observe_topics(session.cluster, SnapshotRequest(names), session.deadline).failures if names else {}


def _report_unread(report: KindPlan, declared: Declared, kinds: Iterable[str], error: LogctlError) -> None:
    """Report the dropped resources of a service that cannot be read. The files no longer need that service."""
    for kind in kinds:
        for name in declared.left_behind(kind):
            if not declared.is_unmanaged(kind, name):
                report.still_recorded.add(applied_name(resource_of(kind, name)))
                report.unverified.append(
                    f"{noun_of(kind)} {name} is no longer declared, and cannot be removed: {error.message}; "
                    "to let go of it, name it under `unmanaged`"
                )


def _require_apis(session: Session, declared: Declared) -> None:
    """Raise NotOffered, naming the part of the files to remove, if the cluster lacks a kind that they use."""
    session.deadline.renew()  # stdin may have taken long
    for kind, api in (
        ("acls", "DescribeAcls"),
        ("quotas", "DescribeClientQuotas"),
        ("users", "DescribeUserScramCredentials"),
    ):
        parts = [f"`{kind}`"] * bool(declared.of(kind)) + [f"`scope.{kind}`"] * declared.scoped(kind)
        try:
            if parts:
                need(session.cluster, api, session.deadline)
                if kind == "quotas" and not description_of(session.cluster, session.deadline).is_standard:
                    list_quotas(session.cluster, session.deadline)  # some vendors offer the API and refuse its use
        except NotOffered as error:
            error.hint = f"remove {' and '.join(parts)} from the state files for this cluster"
            error.hint += "".join(f"; {item.where} declares {item}" for item in declared.of(kind)[:1])
            raise


def _undeclared_service_topics(session: Session, declared: Declared) -> dict[str, ServiceTopic]:
    if not declared.scoped("topics"):
        return {}
    names = {topic.name for topic in declared.topics}
    topics = {topic.name for topic in session.cluster.refresh(session.deadline, None).topics if not topic.is_internal}
    undeclared = [topic for topic in topics - names if declared.claimants("topics", topic)]
    of_applications = {
        topic: ServiceTopic(None, f"the topic {owner.text}", is_certain=False)
        for topic, owner in application_topics(session.cluster, undeclared, session.deadline).items()
    }
    return protected_topics(session.cluster, undeclared, session.deadline) | of_applications
