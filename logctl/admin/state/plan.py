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

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.acls import acls
from logctl.admin.changes.consequence import Consequence, Severity, Urgency, warning
from logctl.admin.changes.drift import Difference, OnDrift
from logctl.admin.changes.operation import STATE_FILES_TITLE, Operation, Plan, StateFiles, merge_plans
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest, Topic, merged
from logctl.admin.configs.setting_names import OF_TOPICS
from logctl.admin.journal.applied import Applied, applied_name
from logctl.admin.listings.wording import counted, join_names
from logctl.admin.quotas import quotas
from logctl.admin.state.access_plans import declared_rules, needs_new_password, plan_acls, plan_quotas, plan_users
from logctl.admin.state.compared import Compared, compared_resources, declaring_drift, undeclared_resources
from logctl.admin.state.drift_text import kept_warning, unused_reverts, with_chosen_reverts
from logctl.admin.state.entries import DeclaredUser
from logctl.admin.state.files import SECTIONS, Declared, resource_of
from logctl.admin.state.foreign_topics import skipped_user_losses
from logctl.admin.state.kind_plan import KindPlan, empty_kind_plan
from logctl.admin.state.owners import Ownership
from logctl.admin.state.replication import FactorChanges
from logctl.admin.state.three_way import Comparison, LastApplied
from logctl.admin.state.topic_plans import declared_topics, plan_topics
from logctl.admin.state.unmerged import is_unmerged_removal
from logctl.admin.team.temporary_settings import TemporarySettings
from logctl.admin.topics.service_topics import ServiceTopic
from logctl.admin.users import users
from logctl.client.admin.configs import OF_A_MOVE
from logctl.common.errors import Declined, LogctlError, OperationFailed

_MATCHES: Final = "the cluster already matches the state files"
_OTHER_OWNER_ADVICE: Final = "name it under `unmanaged`, or delete it with --on-drift revert"
_PASSWORD_ADVICE: Final = "to apply a changed password, add --set-passwords or run `logctl user alter`"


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
    before the first step than in the middle. `service_topics` are in a scope only by their exact names.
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
    start_groups: str = "empty"
    last_applied: LastApplied | None = None
    ownership: Ownership | None = None
    on_drift: str | None = None
    reverts: Sequence[str] = ()
    hidden_topics: Mapping[str, LogctlError] = {}
    """The dropped topics that the cluster refuses to describe."""
    reopening: Callable[[Topic], str] = lambda topic: ""
    """Returns the command that reopens a topic which is closed for its deletion; else ''."""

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
        if self.declared.of("users"):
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
        comparison = Comparison(self.last_applied, resources, snapshot.types, removals, was_applied=was_applied)
        if self.reverts and not removals.reverted_fields and (added := self._chosen_additions(comparison)):
            declared = self.declared._replace(removals=removals._replace(reverted_fields=added))
            return self._replace(declared=declared).plan(snapshot)
        keeps = self.on_drift == OnDrift.KEEP
        drift = with_chosen_reverts(comparison.drift(with_added=keeps), self.reverts)
        kept = [difference for difference in drift if keeps and not difference.is_chosen]
        if kept:
            state = self._keeping(kept, resources)
            parts = state._parts(snapshot)
            plan = state._merged(parts, snapshot)
        else:
            plan = self._merged(parts, snapshot)
        unlisted = []
        if not keeps and comparison.has_unlisted_drift():
            unlisted = [difference for difference in comparison.drift(with_added=True) if difference.is_unlisted]
        if kept or unlisted:
            note = "the cluster differs from the state files only by drift, which is kept"
            plan = plan._replace(notes=tuple(note if text == _MATCHES else text for text in plan.notes))
        values = comparison.new_entries({(difference.resource, difference.field) for difference in kept})
        entries, forgotten = self._record(self.last_applied, self.ownership, values, parts, snapshot)
        files, edits = plan.state_files or StateFiles(), tuple(comparison.edits())
        files = files._replace(
            applied=[entry._asdict() for entry in entries],
            forgotten=forgotten,
            on_drift=self.on_drift,
            chosen_reverts=sorted({applied_name(difference.resource) for difference in drift if difference.is_chosen}),
            drift=drift,
            edits=edits,
            declared={resource_of(item.kind, str(item.wanted)) for item in self.declared.items},
            consequences=(
                *self._first_apply(edits, self.last_applied),
                *map(kept_warning, unlisted),
                *files.consequences,
            ),
        )
        if plan.steps and self.last_applied.commits.missing:
            files = self._of_outdated_checkout(files, self.last_applied)
        return plan._replace(state_files=files, warnings=(*plan.warnings, *unused_reverts(drift, self.reverts)))

    def _chosen_additions(self, comparison: Comparison) -> dict[str, list[str]]:
        """Return the added fields of the resources that --revert-drift names."""
        added: dict[str, list[str]] = {}
        for difference in with_chosen_reverts(comparison.drift(with_added=True), self.reverts):
            if difference.is_added and difference.is_chosen:
                added.setdefault(applied_name(difference.resource), []).append(difference.field)
        return added

    def _compared(self, parts: Sequence[KindPlan], snapshot: Snapshot) -> list[Compared]:
        """Return the declared resources, and the undeclared resources that the parts remove."""
        logins, resources = users.users_seen(snapshot), []
        for compared in compared_resources(self.declared, snapshot, self.temporary):
            wanted = compared.item and compared.item.wanted
            if isinstance(wanted, DeclaredUser) and wanted.password is not None:
                is_replaced = needs_new_password(wanted, logins.get(wanted.name), self.set_passwords)
                compared = compared._replace(replaces_password=is_replaced)
            resources.append(compared)
        removed = (entry for part in parts for entry in part.removed if entry[0] not in SECTIONS)
        of_services = self.services.compared if self.services else ()
        return [*resources, *of_services, *undeclared_resources(removed, snapshot, self.temporary)]

    def _record(
        self,
        last: LastApplied,
        ownership: Ownership,
        values: Iterable[Applied],
        parts: Sequence[KindPlan],
        snapshot: Snapshot,
    ) -> tuple[list[Applied], list[str]]:
        """Return the entries that the apply changes, and the names of those that it removes at its end."""
        removed = {applied_name(resource_of(kind, str(thing))) for part in parts for kind, thing, _ in part.removed}
        existing = {name for part in parts for name in part.still_recorded}
        unseen = {f"user/{name}" for name in snapshot.failures} | {f"topic/{name}" for name in self.hidden_topics}
        gone = set(ownership.left_behind()) - existing - unseen
        shared = {name for part in parts for name in part.of_others if self.declared.removals.deletes}
        if last.checkout.differs:
            gone -= {name for name in gone if is_unmerged_removal(last.entries[name])}
        entries = []
        for entry in ownership.with_claims({entry.name: entry for entry in values}, shared.__contains__):
            old = last.entries.get(entry.name)
            if entry.name in removed and (removal := last.checkout.removal_record(entry)):
                entries.append(removal._replace(at=""))
                removed.remove(entry.name)
                continue
            is_own = entry.name in ownership.declared_names
            if entry != old or (is_own and (entry.unconfirmed or entry.name in last.unshared)):
                entries.append(entry._replace(at=""))
        forgotten = (removed | gone) & last.entries.keys()
        entries = [entry for entry in entries if entry.name not in gone]
        if (entries or forgotten) and not last.checkout.differs:
            entries += last.commits.records
        return entries, sorted(forgotten)

    def _of_outdated_checkout(self, files: StateFiles, last: LastApplied) -> StateFiles:
        """Add the warning about a checkout that lacks the last applied commit. -y does not confirm such a plan if the
        files were edited, or if the operator wants to protect the changes of others."""
        message = (
            f"these files are older than commit {last.commits.missing[:12]}, which was applied last, so the plan may "
            "take back merged changes"
        )
        advice = "update the checkout with `git pull`; --on-drift revert applies the old files as they are"
        protects = self.on_drift in (OnDrift.KEEP, OnDrift.REFUSE)
        is_refused = protects or (self.on_drift is None and last.checkout.differs)
        outdated = warning("outdated-checkout", message, advice)._replace(urgency=Urgency.FIRST)
        return files._replace(
            consequences=(outdated, *files.consequences),
            unprompted_refusal=Declined(f"nothing was changed, because {message}", advice) if is_refused else None,
        )

    def _keeping(self, drift: Sequence[Difference], resources: Sequence[Compared]) -> ApplyState:
        """Return the operation for files that declare the drift."""
        declared = declaring_drift(self.declared, drift, resources)
        moved = {topic.name for topic in declared.topics if topic.replication_factor}
        factors = {name: factor for name, factor in self.moves.factors.items() if name in moved} if self.moves else {}
        return self._replace(
            declared=declared, moves=self.moves._replace(factors=factors) if self.moves and factors else None
        )

    def _first_apply(self, edits: Sequence[Difference], last: LastApplied) -> tuple[Consequence, ...]:
        """Warn if the operator relies on applied values that are not there, as in a job without a shared journal."""
        replacing = (edit.resource for edit in edits if edit.present is not None)
        unrecorded = sorted({str(resource) for resource in replacing if applied_name(resource) not in last.entries})
        if not (unrecorded and self.on_drift in (OnDrift.KEEP, OnDrift.REFUSE)):
            return ()
        message = f"no earlier apply of {join_names(unrecorded)} is recorded, so each difference there is an edit"
        return (warning("first-apply", message, "check that the plan replaces no hotfix"),)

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
        _refuse([sentence for part in parts for sentence in part.refused])
        for plan in parts[0].given:
            for step in plan.steps:
                self.has_password(step.arguments["name"], step.arguments["password_from"])
        plans = [plan for part in parts for plan in part.given]
        if self.moves is not None:
            plans = self.moves.inserted_into(plans)
        plans += [plan for part in reversed(parts) for plan in part.taken]
        return self._whole(plans, parts, snapshot)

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

    def _whole(self, plans: list[Plan], parts: list[KindPlan], snapshot: Snapshot) -> Plan:
        removals = self.declared.removals
        strays = [sentence for part in parts for sentence in part.strays]
        left_behind = [sentence for part in parts for sentence in part.left_behind]
        unverified = [sentence for part in parts for sentence in part.unverified]
        unverified += self.ownership.doubts() if self.ownership else ()
        unverified += (
            f"topic {name} is no longer declared, and cannot be removed: {error.message}; "
            "to let go of it, name it under `unmanaged`"
            for name, error in self.hidden_topics.items()
        )
        of_others = [thing for part in parts for thing in part.of_others.values()] if removals.deletes else []
        if removals.deletes:
            unverified += _uncompared_settings(self.declared, snapshot)
        title = STATE_FILES_TITLE + " and ".join(f"owner {owner.name}" for owner in self.declared.owners)
        whole = merge_plans(title, plans)
        remarks = [*_leftovers(left_behind, strays)]
        leftovers = [remark.sentence for remark in remarks]
        if removals.overrules_others:
            remarks += (warning("other-owner", f"--delete deletes {thing}") for thing in of_others)
        else:
            unverified += (f"--delete keeps {thing}; {_OTHER_OWNER_ADVICE}" for thing in of_others)
        note = _unchanged_note(strays, left_behind, unverified)
        if names := join_names(name for part in parts for name in part.uncompared):
            sentence = f"a cluster does not reveal passwords, so those declared for {names} were not compared"
            if whole.steps or strays or left_behind or unverified or self.declared.kept:
                unverified.insert(0, f"{sentence}; {_PASSWORD_ADVICE}")
                remarks.append(Consequence("passwords-not-compared", Severity.NOTE, unverified[0]))
            else:
                note = f"no differences found; the passwords of {names} were not compared (--set-passwords sets them)"
        if self.declared.skipped:
            remarks += skipped_user_losses(whole, self.declared.files, self.declared.skipped)
            note = f"{note.replace(_MATCHES, 'no differences found')}; {self.declared.skipped}"
        return whole._replace(
            notes=() if whole.steps else (note,),
            warnings=(
                *self.declared.warnings,
                *(warning for part in parts for warning in part.warnings),
                *unverified,
                *whole.warnings,
                *leftovers,
            ),
            state_files=StateFiles(drift=(), consequences=tuple(remarks)),
            wants=whole.wants._replace(settings=(), configs=whole.wants.topics != ()),
        )


def _leftovers(left_behind: Sequence[str], strays: Sequence[str]) -> Iterator[Consequence]:
    """Yield a warning for each undeclared thing that stays."""
    for kind, things, clause, advice in (
        ("left-behind", left_behind, "is no longer declared, and stays", "--prune removes it"),
        ("undeclared", strays, "is not declared in the state files", "--delete would delete it"),
    ):
        for thing in things:
            remark = warning(kind, f"{thing} {clause}", advice)
            yield remark._replace(urgency=Urgency.LAST, replaces=(remark.sentence,))


def _uncompared_settings(declared: Declared, snapshot: Snapshot) -> Iterator[str]:
    """Yield a warning for the topics that have settings of their own, but are declared without `configs`."""
    topics = [snapshot.topics.get(wanted.name) for wanted, _ in declared_topics(declared) if wanted.configs is None]
    if names := [topic.name for topic in topics if topic and set(topic.configs or ()).difference(OF_A_MOVE)]:
        yield (
            f"the settings of {join_names(names)} are neither compared nor removed: declare `configs`, or `configs: "
            f"{{}}`"
        )


def _unchanged_note(strays: Sequence[str], left_behind: Sequence[str], unverified: Sequence[str]) -> str:
    """Return the note of a plan without steps, which claims a match only if nothing was left out."""
    remarks = []
    if left_behind:
        remarks.append(f"the files have left {counted(len(left_behind), 'item')} behind, which --prune removes")
        remarks.append("to let go of a resource without removing it, name it under `unmanaged`")
    if strays:
        remarks.append(f"the cluster has {counted(len(strays), 'undeclared item')}, which only --delete removes")
    if unverified:
        remarks.append("the declarations hold, apart from what was left out")
    return "; ".join(remarks) or _MATCHES


def _refuse(sentences: list[str]) -> None:
    if len(sentences) == 1:
        raise OperationFailed(sentences[0])
    if sentences:
        raise OperationFailed(f"{len(sentences)} declarations cannot be applied: {'; '.join(sentences)}")
