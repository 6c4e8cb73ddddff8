"""Plans the difference between declared and observed state, from the steps of other operations.

Theory of operation
-------------------
Each kind is compared by a function of its own, which returns a `KindPlan`: the plans of the operations that bring about
what is declared, the plans that take away what is not, sentences about what was found undeclared, and refusals: what
cannot be brought about this way at all. Nothing is planned when anything is refused.

--prune takes away what the files once declared (`owners.py`), and --delete what lies in the scope of exactly one owner.
What stays undeclared is reported as a warning. The same holds for the settings, limits and mechanisms of a declared
topic, quota or user. Internal topics are ignored, and so are the undeclared topics of
services and of Kafka Streams applications, unless a scope has their names.

Order: users, topics, settings, ACLs, quotas, the services' sections and replica moves come first; then all removals, in
reverse. A gap in access during the change is thereby avoided where the files themselves leave none. All settings of
a topic are set and removed in one request.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.acls import acls
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.drift import ITERATIONS, Difference
from logctl.admin.changes.operation import STATE_FILES_TITLE, Operation, Plan, StateFiles, merge_plans
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest, Topic, merged
from logctl.admin.configs.setting_names import OF_TOPICS
from logctl.admin.journal.applied import applied_name
from logctl.admin.journal.journal import entry_time
from logctl.admin.quotas import quotas
from logctl.admin.state.access_plans import (
    declared_rules,
    needs_new_password,
    other_iterations,
    plan_acls,
    plan_quotas,
    plan_users,
)
from logctl.admin.state.compared import Compared, compared_resources, declaring_drift, undeclared_resources
from logctl.admin.state.drift_text import unused_reverts, with_decisions
from logctl.admin.state.entries import DeclaredUser
from logctl.admin.state.files import SECTIONS, Declared, resource_of
from logctl.admin.state.homes import UNVERIFIED, for_review
from logctl.admin.state.kind_plan import KindPlan, compared_undeclared, empty_kind_plan
from logctl.admin.state.owners import Ownership
from logctl.admin.state.remarks import (
    first_access_warnings,
    first_apply_warnings,
    regrant_warnings,
    superseding_warnings,
    with_remarks,
)
from logctl.admin.state.replication import FactorChanges
from logctl.admin.state.three_way import Comparison, LastApplied
from logctl.admin.state.topic_plans import declared_topics, plan_topics
from logctl.admin.team.temporary_settings import TemporarySettings
from logctl.admin.topics.service_topics import ServiceTopic
from logctl.admin.users import users
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed, UsageError

_PULL_FIRST: Final = "these files are older than the commit that was applied last; run `git pull` before you edit them"


class ServiceOperations(NamedTuple):
    """The operations on the resources of services, in the order of their creation. `report` has the sentences.

    The services are read before the plan, because the operations depend on what exists: which resources are undeclared,
    and which references will have a new version."""

    given: list[Operation]
    taken: list[Operation]
    report: KindPlan
    compared: list[Compared]

    def part(self, snapshot: Snapshot) -> KindPlan:
        _refuse(self.report.refused)
        given = [operation.plan(snapshot) for operation in self.given]
        taken = [operation.plan(snapshot) for operation in reversed(self.taken)]
        return self.report._replace(given=given, taken=taken)


class ApplyState(NamedTuple):
    """Make the cluster what the files declare.

    `has_password` (user, place) raises UsageError when the password of a user to be created cannot be read: better
    before the first step than in the middle. In a preview, that error is a warning.
    `service_topics` are in a scope only by their exact names.
    `set_passwords`: existing users get their declared passwords too. `cleanup` removes the throttles of earlier moves.
    """

    declared: Declared
    has_password: Callable[[str, str], None] = lambda user, place: None
    services: ServiceOperations | None = None
    service_topics: Mapping[str, ServiceTopic] = {}
    moves: FactorChanges | None = None
    set_passwords: bool = False
    cleanup: Plan = Plan("")
    temporary: TemporarySettings = TemporarySettings()
    start_groups: str = "all"
    last_applied: LastApplied | None = None
    ownership: Ownership | None = None
    on_drift: str | None = None
    reverts: Sequence[str] = ()
    hidden_topics: Mapping[str, LogctlError] = {}
    """The dropped topics that the cluster refuses to describe."""
    reopening: Callable[[Topic], str] = lambda topic: ""
    """Returns the command that reopens a topic which is closed for its deletion; else ''."""
    command: str = ""
    is_preview: bool = False
    """The plan is for a review before the files are merged."""

    def check(self) -> None:
        """Reading the files has checked everything that needs no request."""

    def wants(self) -> SnapshotRequest:
        names = [item.wanted.name for item in declared_topics(self.declared)]
        topics: tuple[str, ...] | None = (*names, *self.declared.left_behind("topics"))
        resources: list[Resource] = []
        if self.declared.scoped("topics"):
            topics = None
        if any(item.wanted.configs for item in declared_topics(self.declared)):
            resources.append(OF_TOPICS)
        for kind, every in (("acls", acls.EVERY), ("quotas", quotas.EVERY), ("users", users.EVERY)):
            if self.declared.concerns(kind):
                resources.append(every)
        resources += acls.range_resources(declared_rules(self.declared))
        if self.declared.concerns("users"):
            resources.append(users.LOGIN_SETTINGS)
        if self.services is not None:
            operations = (*self.services.given, *self.services.taken)
            resources += merged([operation.wants() for operation in operations]).resources
        return SnapshotRequest(topics, configs=topics != (), resources=tuple(resources))

    def plan(self, snapshot: Snapshot) -> Plan:
        self._refuse_unseen(snapshot)
        parts = self._parts(snapshot)
        if self.last_applied is None or self.ownership is None:
            return self._merged(parts, snapshot)
        resources = self._compared(parts, snapshot)
        removals, was_applied = self.declared.removals, self.ownership.was_applied
        last = self.last_applied
        comparison = Comparison(last, resources, snapshot.types, removals, was_applied=was_applied)
        if self.reverts and not removals.reverted_fields and (added := self._chosen_additions(comparison)):
            declared = self.declared._replace(removals=removals._replace(reverted_fields=added))
            return self._replace(declared=declared).plan(snapshot)
        drift = with_decisions(comparison.drift(), self.on_drift, self.reverts)
        if self.declared.checks_drift:
            drift = self._with_apply_commands(drift, parts)
        state = self
        if kept := [difference for difference in drift if difference.is_kept]:
            state = self._keeping(kept, resources)
            parts = state._parts(snapshot)
        plan = state._merged(parts, snapshot)
        objections, homes = self.ownership.judged(plan)
        values = comparison.new_entries({(difference.resource, difference.field) for difference in kept})
        gone = self._gone(parts, snapshot)
        entries, forgotten = self.ownership.new_record(homes, values, gone, last.unshared) if homes else ([], [])
        files, edits = plan.state_files or StateFiles(), tuple(comparison.edits())
        files = files._replace(
            applied=[entry._asdict() for entry in entries],
            forgotten=forgotten,
            planned_at=entry_time(),
            on_drift=self.on_drift,
            chosen_reverts=sorted({applied_name(difference.resource) for difference in drift if difference.is_chosen}),
            drift=drift,
            edits=edits,
            command=self.command,
            declared={resource_of(item.kind, str(item.wanted)) for item in self.declared.items},
            adopted_topics=self._adopted_topics(snapshot, last),
        )
        return plan._replace(state_files=files).with_consequences(
            (
                *(for_review(entry) if self.is_preview else entry for entry in objections),
                *_unread_owners(parts, last),
                *self._pruned_super_users(plan, snapshot),
                *first_apply_warnings(edits, last, self.on_drift),
                *(() if was_applied else first_access_warnings(edits, comparison, self.on_drift)),
                *regrant_warnings(self.declared, snapshot, last),
                *superseding_warnings(resources, last),
                *(warning("declaration-doubtful", text) for text in unused_reverts(drift, self.reverts)),
            )
        )

    def _gone(self, parts: Sequence[KindPlan], snapshot: Snapshot) -> set[str]:
        """Return the records of the resources that the plan removes, and of those left behind that are gone."""
        removed = {applied_name(resource_of(kind, str(thing))) for part in parts for kind, thing, _ in part.removed}
        unseen = {f"user/{name}" for name in snapshot.failures} | {f"topic/{name}" for name in self.hidden_topics}
        existing = {name for part in parts for name in part.still_recorded}
        return removed | (self.declared.removals.left_behind.keys() - existing - unseen)

    def _pruned_super_users(self, plan: Plan, snapshot: Snapshot) -> Iterator[Consequence]:
        """Yield a warning for each super user whom --prune deletes, and whom no revert brings back."""
        if self.declared.removals.deletes:
            return
        super_users = (snapshot.states.get(users.LOGIN_SETTINGS) or {}).get("super_users", ())
        for resource, _, after in plan.changes:
            if resource.kind == "user" and after is None and f"User:{resource.name}" in super_users:
                yield warning(
                    "super-user-pruned",
                    f"--prune would delete the super user {resource.name}",
                    f"to keep the user, add `unmanaged: {{users: [{resource.name}]}}` to the file",
                    user=resource.name,
                )

    def _with_apply_commands(self, drift: Sequence[Difference], parts: Sequence[KindPlan]) -> tuple[Difference, ...]:
        """Return the drift with the command that reaches each resource."""
        options = {
            resource_of(kind, str(thing)): f" {option}"
            for part in parts
            for (kind, thing, _), option in part.staying.items()
        }
        return tuple(entry._replace(apply_command=self.command + options.get(entry.resource, "")) for entry in drift)

    def _adopted_topics(self, snapshot: Snapshot, last: LastApplied) -> list[Topic]:
        recorded = {name for name, entry in last.entries.items() if entry.declared}
        names = (item.wanted.name for item in declared_topics(self.declared))
        return [snapshot.topics[name] for name in names if name in snapshot.topics and f"topic/{name}" not in recorded]

    def _chosen_additions(self, comparison: Comparison) -> dict[str, list[str]]:
        """Return the added fields of the resources that --revert-drift names."""
        added: dict[str, list[str]] = {}
        for difference in with_decisions(comparison.drift(), self.on_drift, self.reverts):
            if difference.is_added and difference.is_chosen:
                added.setdefault(applied_name(difference.resource), []).append(difference.field)
        return added

    def _compared(self, parts: Sequence[KindPlan], snapshot: Snapshot) -> list[Compared]:
        """Return the declared resources, and the undeclared resources that can be drift."""
        logins, resources = users.users_seen(snapshot), []
        for compared in compared_resources(self.declared, snapshot, self.temporary):
            wanted = compared.item and compared.item.wanted
            if isinstance(wanted, DeclaredUser) and self.declared.checks_drift:
                if count := other_iterations(wanted, logins.get(wanted.name)):
                    compared = compared._replace(unrecorded={ITERATIONS: (str(count), str(wanted.iterations))})
            elif isinstance(wanted, DeclaredUser) and wanted.password is not None:
                is_replaced = needs_new_password(wanted, logins.get(wanted.name), self.set_passwords)
                compared = compared._replace(replaces_password=is_replaced)
            resources.append(compared)
        undeclared = (entry for part in parts for entry in compared_undeclared(part, self.declared))
        of_brokers = (entry for entry in undeclared if entry[0] not in SECTIONS)
        of_services = self.services.compared if self.services else ()
        return [*resources, *of_services, *undeclared_resources(of_brokers, snapshot, self.temporary)]

    def _keeping(self, drift: Sequence[Difference], resources: Sequence[Compared]) -> ApplyState:
        """Return the operation for files that declare the drift."""
        declared = declaring_drift(self.declared, drift, resources)
        moved = {topic.name for topic in declared.topics if topic.replication_factor}
        factors = {name: factor for name, factor in self.moves.factors.items() if name in moved} if self.moves else {}
        return self._replace(
            declared=declared, moves=self.moves._replace(factors=factors) if self.moves and factors else None
        )

    def _parts(self, snapshot: Snapshot) -> list[KindPlan]:
        of_services = [] if self.services is None else [self.services.part(snapshot)]
        declared, snapshot = self.declared, snapshot._replace(failures={})
        return [
            plan_users(declared, snapshot, self.set_passwords),
            plan_topics(self, snapshot),
            empty_kind_plan()._replace(given=[self.cleanup]),
            plan_acls(declared, snapshot),
            plan_quotas(declared, snapshot),
            *of_services,
        ]

    def _merged(self, parts: list[KindPlan], snapshot: Snapshot) -> Plan:
        is_outdated = self.ownership is not None and self.ownership.is_outdated
        _refuse([sentence for part in parts for sentence in part.refused], _PULL_FIRST if is_outdated else "")
        parts = [self._with_checked_passwords(parts[0]), *parts[1:]]
        plans = [plan for part in parts for plan in part.given]
        if self.moves is not None:
            plans = self.moves.inserted_into(plans)
        plans += [plan for part in reversed(parts) for plan in part.taken]
        title = STATE_FILES_TITLE + " and ".join(f"owner {owner.name}" for owner in self.declared.owners)
        return with_remarks(merge_plans(title, plans), self, parts, snapshot)

    def _with_checked_passwords(self, of_users: KindPlan) -> KindPlan:
        """Return the part with a warning for each password that its steps need and that cannot be read."""
        steps = (step for plan in of_users.given for step in plan.steps)
        warnings = list(of_users.warnings)
        for user, place in dict.fromkeys((step.arguments["name"], step.arguments["password_from"]) for step in steps):
            try:
                self.has_password(user, place)
            except UsageError as error:
                if not self.is_preview:
                    raise
                warnings.append(f"the apply needs a secret that cannot be read here: {error.message}")
        return of_users._replace(warnings=warnings)

    def _refuse_unseen(self, snapshot: Snapshot) -> None:
        """Declared or possibly undeclared things that the cluster did not report: their state is not guessed."""
        declared = {str(item.wanted) for item in self.declared.items}
        if self.declared.removals.prunes:
            declared.update(self.declared.left_behind("users"))
            for failure in self.hidden_topics.values():
                raise failure
        for name, failure in snapshot.failures.items():
            if name in declared or any(self.declared.claimants(kind, name) for kind in ("topics", "users")):
                raise failure


def _unread_owners(parts: Sequence[KindPlan], last: LastApplied) -> Iterator[Consequence]:
    if last.is_partial and any(part.removed for part in parts):
        message = "the plan removes resources that another owner may declare, and you may not read the team's record"
        yield warning(UNVERIFIED, message, f"the check needs the rights of {Command('acl preset team')}")


def _refuse(sentences: list[str], hint: str = "") -> None:
    if len(sentences) == 1:
        raise OperationFailed(sentences[0], hint)
    if sentences:
        raise OperationFailed(f"{len(sentences)} declarations cannot be applied: {'; '.join(sentences)}", hint)
