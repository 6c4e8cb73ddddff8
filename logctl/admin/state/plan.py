"""Plans the difference between declared and observed state, from the steps of other operations.

Theory of operation
-------------------
Each kind is compared by a function of its own, which returns a `KindPlan`: the plans of the operations that bring about
what is declared, the plans that take away what is not, sentences about what was found undeclared, and refusals: what
cannot be brought about this way at all. Nothing is planned when anything is refused.

Taking away happens with `delete` alone, and only of what lies in the scope of exactly one owner. Without it, undeclared
things are reported as a warning. Inside a declared topic, quota or user, settings, limits and mechanisms that are not
declared count as undeclared things too. Internal topics are ignored, and so are the undeclared topics of
services and of Kafka Streams applications, unless a scope has their names.

Order: users, topics, settings, ACLs, quotas, the services' sections and replica moves come first; then all removals, in
reverse. A gap in access during the change is thereby avoided where the files themselves leave none.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from typing import Final, NamedTuple

from logctl.admin.acls import acls
from logctl.admin.acls.rules import Rule
from logctl.admin.changes.config_values import Types, same_value
from logctl.admin.changes.operation import STATE_FILES_TITLE, Change, Operation, Plan, Step, Undo
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest, State, Topic, merged
from logctl.admin.configs.changes import ChangeSettings, ConfigArguments
from logctl.admin.configs.closing_marker import marker_of
from logctl.admin.configs.losses import inherited
from logctl.admin.configs.setting_names import OF_TOPICS, settings_known
from logctl.admin.quotas import quotas
from logctl.admin.restoring.denials import temporary_rules
from logctl.admin.restoring.interim import has_interim_settings
from logctl.admin.state.declared_topic import DeclaredTopic
from logctl.admin.state.files import Declared, DeclaredQuota, DeclaredUser, Item
from logctl.admin.state.replication import FactorChanges, has_other_factor
from logctl.admin.topics.changes import AddPartitions, CreateTopic, DeleteTopics
from logctl.admin.topics.service_topics import ServiceTopic
from logctl.admin.unfinished.temporary_settings import TemporarySettings
from logctl.admin.users import users
from logctl.admin.wording import counted, listed
from logctl.client.admin.configs import OF_A_MOVE, Config, Entity, Layer
from logctl.client.admin.users import User
from logctl.client.names import near_names
from logctl.common.errors import OperationFailed

_PASSWORD_ADVICE: Final = "to apply a changed password, add --set-passwords or run `logctl user alter`"


class KindPlan(NamedTuple):
    """What one kind asks for. `unverified`: warnings about declarations that are neither known to hold nor applied.
    `uncompared`: the existing users who keep their passwords."""

    given: list[Plan]
    taken: list[Plan]
    undeclared: list[str]
    refused: list[str]
    warnings: list[str]
    unverified: list[str]
    uncompared: Sequence[str] = ()


def empty_kind_plan() -> KindPlan:
    return KindPlan([], [], [], [], [], [])


class ServiceOperations(NamedTuple):
    """The operations on the resources of services, in the order of their creation. `report` has the sentences.

    The services are read before the plan, because the operations depend on what exists: which resources are undeclared,
    and which references will have a new version."""

    given: list[Operation]
    taken: list[Operation]
    report: KindPlan

    def part(self, snapshot: Snapshot) -> KindPlan:
        """A plan without steps may still have warnings."""
        _refuse(self.report.refused)
        given = [operation.plan(snapshot) for operation in self.given]
        warnings = [*self.report.warnings, *(text for plan in given if not plan.steps for text in plan.warnings)]
        taken = [operation.plan(snapshot) for operation in reversed(self.taken)]
        return self.report._replace(given=given, taken=taken, warnings=warnings)


class ApplyState(NamedTuple):
    """Make the cluster what the files declare. `delete`: also take away what lies in their scopes undeclared.

    `has_password` (user, place) raises UsageError when the password of a user to be created cannot be read: better
    before the first step than in the middle. `service_topics` are in a scope only by their exact names.
    `set_passwords`: existing users get their declared passwords too. `cleanup` removes the throttles of earlier moves.
    """

    declared: Declared
    delete: bool = False
    has_password: Callable[[str, str], None] = lambda user, place: None
    services: ServiceOperations | None = None
    service_topics: Mapping[str, ServiceTopic] = {}
    moves: FactorChanges | None = None
    set_passwords: bool = False
    cleanup: Plan = Plan("")
    temporary: TemporarySettings = TemporarySettings()
    start_groups: str = "empty"

    def check(self) -> None:
        """Reading the files has checked everything that needs no request."""

    def wants(self) -> SnapshotRequest:
        topics: tuple[str, ...] | None = tuple(item.wanted.name for item in _declared_topics(self.declared))
        resources: list[Resource] = []
        if self.declared.scoped("topics"):
            topics = None
        if any(item.wanted.configs for item in _declared_topics(self.declared)):
            resources.append(OF_TOPICS)
        for kind, every in (("acls", acls.EVERY), ("quotas", quotas.EVERY), ("users", users.EVERY)):
            if self.declared.of(kind) or self.declared.scoped(kind):
                resources.append(every)
        resources += acls.range_resources(_declared_rules(self.declared))
        if self.declared.of("users"):
            resources.append(users.LOGIN_SETTINGS)
        if self.services is not None:
            operations = (*self.services.given, *self.services.taken)
            resources += merged([operation.wants() for operation in operations]).resources
        return SnapshotRequest(topics, configs=topics != (), resources=tuple(resources))

    def plan(self, snapshot: Snapshot) -> Plan:
        self._refuse_unseen(snapshot)
        of_services = [] if self.services is None else [self.services.part(snapshot)]
        declared, snapshot = self.declared, snapshot._replace(failures={})
        parts = [
            _users(declared, snapshot, self.set_passwords),
            _topics(self, snapshot),
            KindPlan([self.cleanup._replace(warnings=())], [], [], [], [*self.cleanup.warnings], []),
            _acls(declared, snapshot),
            _quotas(declared, snapshot),
            *of_services,
        ]
        _refuse([sentence for part in parts for sentence in part.refused])
        for plan in parts[0].given:
            for step in plan.steps:
                self.has_password(step.arguments["name"], step.arguments["password_from"])
        plans = [plan for part in parts for plan in part.given]
        if self.moves is not None:
            plans = self.moves.inserted_into(plans)
        plans += [plan for part in reversed(parts) for plan in part.taken] if self.delete else []
        return self._whole([plan for plan in plans if plan.steps], parts, snapshot)

    def _refuse_unseen(self, snapshot: Snapshot) -> None:
        """Declared or possibly undeclared things that the cluster did not report: their state is not guessed."""
        declared = {str(item.wanted) for item in self.declared.items}
        for name, failure in snapshot.failures.items():
            if name in declared or any(self.declared.claimants(kind, name) for kind in ("topics", "users")):
                raise failure

    def _whole(self, plans: list[Plan], parts: list[KindPlan], snapshot: Snapshot) -> Plan:
        undeclared = [] if self.delete else [sentence for part in parts for sentence in part.undeclared]
        unverified = [sentence for part in parts for sentence in part.unverified]
        unverified += _uncompared_settings(self.declared, snapshot) if self.delete else ()
        steps = tuple(_about(step, plan) for plan in plans for step in plan.steps)
        note = _unchanged_note(undeclared, unverified)
        if names := listed(name for part in parts for name in part.uncompared):
            sentence = f"a cluster does not reveal passwords, so those declared for {names} were not compared"
            if steps or undeclared or unverified:
                unverified.insert(0, f"{sentence}; {_PASSWORD_ADVICE}")
            else:
                note = f"no differences found; the passwords of {names} were not compared (--set-passwords sets them)"
        return Plan(
            STATE_FILES_TITLE + " and ".join(f"owner {owner.name}" for owner in self.declared.owners),
            _one_for_each(change for plan in plans for change in plan.changes),
            steps,
            () if steps else (note,),
            (
                *self.declared.warnings,
                *(warning for part in parts for warning in part.warnings),
                *unverified,
                *dict.fromkeys(warning for plan in plans for warning in plan.warnings),
                *(f"{thing} is not declared in the state files; --delete would delete it" for thing in undeclared),
            ),
            snapshot.cluster_id,
            merged([plan.wants._replace(settings=(), configs=not plan.wants.services) for plan in plans]),
            tuple(line for plan in plans for line in plan.summary),
            declared=dict(_declared_values(self.declared)),
        )


def _declared_values(declared: Declared) -> Iterator[tuple[Resource, Mapping[str, object] | None]]:
    """Yield the declared resources of the brokers, with their settings or limits if the files manage those."""
    yield from ((Resource("topic", topic.name), topic.configs) for topic, _ in _declared_topics(declared))
    for wanted in (item.wanted for item in declared.items):
        if isinstance(wanted, DeclaredQuota):
            yield Resource("quota", str(wanted)), wanted.limits
        elif isinstance(wanted, Rule | DeclaredUser):
            yield Resource("acl" if isinstance(wanted, Rule) else "user", str(wanted)), None


def _uncompared_settings(declared: Declared, snapshot: Snapshot) -> Iterator[str]:
    """Yield a warning for the topics that have settings of their own, but are declared without `configs`."""
    topics = [snapshot.topics.get(wanted.name) for wanted, _ in _declared_topics(declared) if wanted.configs is None]
    if names := [topic.name for topic in topics if topic and set(topic.configs or ()).difference(OF_A_MOVE)]:
        yield f"the settings of {listed(names)} are neither compared nor removed: declare `configs`, or `configs: {{}}`"


def _unchanged_note(undeclared: Sequence[str], unverified: Sequence[str]) -> str:
    """Return the note of a plan without steps, which claims a match only if nothing was left out."""
    remarks = []
    if undeclared:
        remarks.append(f"the cluster has {counted(len(undeclared), 'undeclared item')}, which only --delete removes")
    if unverified:
        remarks.append("the declarations hold, except for those that logctl could not compare or apply")
    return "; ".join(remarks) or "the cluster already matches the state files"


def _refuse(sentences: list[str]) -> None:
    if len(sentences) == 1:
        raise OperationFailed(sentences[0])
    if sentences:
        raise OperationFailed(f"{len(sentences)} declarations cannot be applied: {'; '.join(sentences)}")


def _about(step: Step, plan: Plan) -> Step:
    return step if step.about else step._replace(about=tuple(change.resource for change in plan.changes))


def _one_for_each(changes: Iterable[Change]) -> tuple[Change, ...]:
    """One change for each resource, whatever it is made of: it is looked at as a whole afterwards."""
    found: dict[Resource, Change] = {}
    for change in changes:
        first = found.get(change.resource)
        if first is None:
            found[change.resource] = change
        else:
            before, after = _joined(first.before, change.before), _joined(first.after, change.after)
            found[change.resource] = Change(change.resource, before, after)
    return tuple(found.values())


def _joined(one: State, other: State) -> State:
    """Both, and what both have in one; what was not there before the first was not there."""
    if one is None or other is None:
        return None
    joined = dict(one)
    for key, value in other.items():
        has = joined.get(key)
        joined[key] = {**has, **value} if isinstance(has, Mapping) and isinstance(value, Mapping) else value
    return joined


# -- topics ------------------------------------------------------------------------------------------------------------


class _TopicItem(NamedTuple):
    wanted: DeclaredTopic
    where: str


def _declared_topics(declared: Declared) -> list[_TopicItem]:
    return [
        _TopicItem(item.wanted, item.where)
        for item in declared.items
        if isinstance(item.wanted, DeclaredTopic) and not item.wanted.is_skipped
    ]


def _topics(state: ApplyState, snapshot: Snapshot) -> KindPlan:
    declared, service_topics, moved = state.declared, state.service_topics, state.moves.factors if state.moves else ()
    part = empty_kind_plan()
    settings = [config.name for config in settings_known(snapshot, OF_TOPICS)]
    unverified: list[str] = []
    for declaration, where in _declared_topics(declared):
        wanted = _without_moves(declaration, where, part)
        part.warnings.extend(_unknown_settings(wanted, where, settings))
        topic = snapshot.topics.get(wanted.name)
        if topic is None:
            counts = wanted.partitions, wanted.replication_factor
            part.given.append(CreateTopic(wanted.name, *counts, wanted.configs or {}).plan(snapshot))
        elif topic.internal:
            part.refused.append(f"{where}: topic {topic.name} is an internal topic and cannot be declared")
        else:
            part.refused.extend(_impossible(wanted, topic, where, snapshot, moved))
            if wanted.replication_factor is not None and not topic.replication_factor:
                unverified.append(topic.name)
            wanted = _with_temporary_values(wanted, topic, state.temporary, snapshot.types, part)
            _compare_topic(part, wanted, topic, snapshot, state.start_groups)
    if unverified:
        part.unverified.append(
            f"the declared replication factor of {listed(unverified)} is neither checked nor applied: "
            "this cluster does not report replicas"
        )
    names = {topic.name for topic in declared.topics}
    part.warnings.extend(declared.scope_warnings("topics", snapshot.topics))
    scopes = [scope for owner in declared.owners for scope in owner.scopes]
    for name, topic in sorted(snapshot.topics.items()):
        if name in service_topics and not any(scope.names_topic(name) for scope in scopes):
            if not service_topics[name].is_certain:
                part.warnings.append(
                    f"topic {name} is not declared, but --delete keeps it unless `scope.topics` names it exactly: "
                    f"{service_topics[name].reason}"
                )
            continue
        if name not in names and not topic.internal and is_undeclared(declared, part, "topics", name, f"topic {name}"):
            part.taken.append(DeleteTopics((name,)).plan(snapshot))
    return part


def _without_moves(wanted: DeclaredTopic, where: str, part: KindPlan) -> DeclaredTopic:
    """The declaration without settings of a reassignment, which older exports hold."""
    for name in OF_A_MOVE:
        if name in (wanted.configs or {}):
            part.warnings.append(
                f"{where}: {name} is a temporary reassignment throttle and is not applied; remove it from the file"
            )
    if wanted.configs is None:
        return wanted
    return wanted._replace(configs={name: text for name, text in wanted.configs.items() if name not in OF_A_MOVE})


def _with_temporary_values(
    wanted: DeclaredTopic, topic: Topic, temporary: TemporarySettings, types: Types, part: KindPlan
) -> DeclaredTopic:
    """Return the declaration with the temporary values of those settings that will be restored as declared."""
    if wanted.configs is None or not topic.configs:
        return wanted
    if marker_of(topic.configs) or has_interim_settings(topic.configs):
        part.unverified.append(
            f"the settings of topic {topic.name} are neither checked nor applied, because its restore or deletion is "
            "unfinished; see `logctl cluster health`"
        )
        return wanted._replace(configs=None)
    configs = dict(wanted.configs)
    for replaced in temporary.of(topic):
        if kept := {
            name: topic.configs[name]
            for name, own in replaced.own.items()
            if same_value(name, types.get(name, "unknown"), own, configs.get(name))
        }:
            configs |= kept
            part.unverified.append(f"{replaced.sentence}; {replaced.advice}")
    return wanted._replace(configs=configs)


def is_undeclared(declared: Declared, part: KindPlan, kind: str, thing: Rule | str, called: str) -> bool:
    """Whether this undeclared thing is in an owner's scope. It is then reported; the scopes of two owners are
    refused."""
    claimants = declared.claimants(kind, thing)
    if len(claimants) > 1:
        part.refused.append(
            f"{called} matches `scope.{kind}` in the state files of two owners: {' and '.join(claimants)}; "
            "narrow one of the scopes"
        )
    elif claimants and (where := declared.spared.get((kind, str(thing)))):
        part.refused.append(
            f"--delete would delete {called}, which {where} declares: subfolders are not read, "
            "so name that folder too, or name the files to apply instead of their folder"
        )
    elif claimants:
        part.undeclared.append(f"{called}, which is in the scope of owner {claimants[0]} (`scope.{kind}`),")
    return len(claimants) == 1


def undeclared_names(
    report: KindPlan, declared: Declared, kind: str, noun: str, existing: Sequence[str]
) -> tuple[str, ...]:
    """Return the names of a service's section that `delete` would remove; an owner without the section removes none."""
    wanted = {str(item.wanted) for item in declared.of(kind)}
    report.warnings.extend(declared.scope_warnings(kind, existing))
    names = []
    for name in (name for name in existing if name not in wanted):
        owners = declared.claimants(kind, name)
        if len(owners) == 1 and (owners[0], kind) not in declared.sections:
            kept = (
                f"even with --delete, no {noun} in the scope of owner {owners[0]} (`scope.{kind}`) is deleted: "
                f"that owner's state files have no section `{kind}` to declare which {noun}s should exist"
            )
            report.warnings.extend({kept} - set(report.warnings))
        elif is_undeclared(declared, report, kind, name, f"{noun} {name}"):
            names.append(name)
    return tuple(names)


def _impossible(
    wanted: DeclaredTopic, topic: Topic, where: str, snapshot: Snapshot, moved: Collection[str]
) -> Iterator[str]:
    have, factor = len(topic.partitions), topic.replication_factor
    if wanted.partitions is not None and wanted.partitions < have:
        yield (
            f"{where}: topic {topic.name} has {counted(have, 'partition')}, "
            f"and the file declares {wanted.partitions}: "
            f"partitions can only be added, so declare {have} or more, or make a new topic"
        )
    if not has_other_factor(wanted, topic):
        return
    present = topic.unequal_replicas or f"topic {topic.name} has replication factor {factor}"
    difference = f"{where}: {present}, not {wanted.replication_factor}"
    if not snapshot.offers_reassignment:
        yield f"{difference}: this cluster does not offer reassignments, so declare {factor}"
    elif (wanted.replication_factor or 0) > len(snapshot.brokers):
        running = counted(len(snapshot.brokers), "running broker")
        yield f"{difference}: the cluster has only {running}, so start more brokers or declare {factor}"
    elif topic.name not in moved:
        yield f"{difference}: the topic changed while the plan was made, so repeat the command"


def _compare_topic(part: KindPlan, wanted: DeclaredTopic, topic: Topic, snapshot: Snapshot, start_groups: str) -> None:
    if wanted.partitions is not None and wanted.partitions > len(topic.partitions):
        part.given.append(AddPartitions(topic.name, wanted.partitions, start_groups=start_groups).plan(snapshot))
    if wanted.configs is None:
        return
    have = {name: value for name, value in (topic.configs or {}).items() if name not in OF_A_MOVE}
    changed = {
        name: value
        for name, value in wanted.configs.items()
        if not same_value(name, snapshot.types.get(name, "unknown"), have.get(name), value)
    }
    if changed:
        part.given.append(_settings(topic, changed, snapshot))
    extra = sorted(name for name in have if name not in wanted.configs)
    if extra:
        part.undeclared.extend(f"setting {name}={have[name]} of topic {topic.name}" for name in extra)
        part.taken.append(_settings(topic, dict.fromkeys(extra), snapshot))


def _settings(topic: Topic, changes: Mapping[str, str | None], snapshot: Snapshot) -> Plan:
    """The plan of the settings' own operation, from what was seen of the topic."""
    entity, have = Entity("topic", topic.name), topic.configs or {}
    every = {config.name: config for config in settings_known(snapshot, OF_TOPICS)}
    # A name that no topic has is reported once, with its position in the file.
    names = {**every, **have, **changes}
    seen = tuple(_config(name, have.get(name), every.get(name), snapshot.types) for name in names)
    plan = ChangeSettings(entity, changes).plan(snapshot._replace(settings={entity: seen}))
    return plan._replace(steps=tuple(_undoable(step, have) for step in plan.steps))


def _config(name: str, value: str | None, like: Config | None, types: Types) -> Config:
    """The setting of a topic on which it is `value`, None where it is not set; `like`: the same of another topic."""
    lower = None if like is None else inherited(like) if like.is_set else like.value
    below = () if lower is None else (Layer(name, lower, "default"),)
    kind = types.get(name, "unknown")
    if value is None:
        return Config(name, lower, "default", False, False, False, kind, None, below)
    return Config(name, value, "topic", True, False, False, kind, None, (Layer(name, value, "topic"), *below))


def _undoable(step: Step, have: Mapping[str, str]) -> Step:
    if step.undo is not None:
        return step
    before = {name: have.get(name) for name in step.arguments["changes"]}
    sentence = f"undo the change to {', '.join(before)} of topic {step.arguments['name']}"
    arguments = ConfigArguments(kind=step.arguments["kind"], name=step.arguments["name"], changes=before)
    return step._replace(undo=Undo(step.action, sentence, arguments))


def _unknown_settings(wanted: DeclaredTopic, where: str, known: Iterable[str]) -> Iterator[str]:
    for name in wanted.configs or ():
        if known and name not in known:
            near = near_names(name, known)
            hint = f"; did you mean {' or '.join(near)}?" if near else ""
            yield f"{where}: topics of this cluster have no setting {name}{hint}"


# -- ACLs --------------------------------------------------------------------------------------------------------------


def _declared_rules(declared: Declared) -> list[Rule]:
    return [item.wanted for item in declared.items if isinstance(item.wanted, Rule)]


def _acls(declared: Declared, snapshot: Snapshot) -> KindPlan:
    part = empty_kind_plan()
    wanted = dict.fromkeys(_declared_rules(declared))
    if wanted:
        part.given.append(grant := acls.Grant(tuple(wanted)).plan(snapshot))
        part.warnings.extend(() if grant.steps else grant.warnings)
    part.warnings.extend(declared.scope_warnings("acls", acls.rules_seen(snapshot)))
    kept = {*wanted, *temporary_rules(acls.rules_seen(snapshot))}
    extra = [
        rule
        for rule in acls.rules_seen(snapshot)
        if rule not in kept and is_undeclared(declared, part, "acls", rule, f"ACL {rule}")
    ]
    if extra:
        part.taken.append(acls.revoking(extra, snapshot.cluster_id))
    return part


# -- quotas ------------------------------------------------------------------------------------------------------------


def _quotas(declared: Declared, snapshot: Snapshot) -> KindPlan:
    part, seen = empty_kind_plan(), quotas.quotas_seen(snapshot)
    part.warnings.extend(declared.scope_warnings("quotas", map(str, seen)))
    wanted = {item.wanted.subject: item.wanted for item in declared.items if isinstance(item.wanted, DeclaredQuota)}
    for subject, quota in wanted.items():
        have = seen.get(subject, {})
        if quota.limits:
            part.given.append(quotas.ChangeQuota(subject, dict(quota.limits)).against(have, snapshot.cluster_id))
        extra = [key for key in have if key not in quota.limits]
        part.undeclared.extend(f"{key} of quota {subject}" for key in extra)
        part.taken.extend(_unlimited(subject, extra, have, snapshot) if extra else ())
    for subject, have in seen.items():
        if subject not in wanted and is_undeclared(declared, part, "quotas", str(subject), f"quota {subject}"):
            part.taken.extend(_unlimited(subject, list(have), have, snapshot))
    return part


def _unlimited(
    subject: quotas.Subject, keys: list[str], have: Mapping[str, float], snapshot: Snapshot
) -> Iterator[Plan]:
    yield quotas.ChangeQuota(subject, dict.fromkeys(keys)).against(have, snapshot.cluster_id)


# -- users -------------------------------------------------------------------------------------------------------------


def _users(declared: Declared, snapshot: Snapshot, set_passwords: bool) -> KindPlan:
    part, seen = empty_kind_plan(), users.users_seen(snapshot)
    part.warnings.extend(declared.scope_warnings("users", seen))
    wanted = {item.wanted.name: item for item in declared.items if isinstance(item.wanted, DeclaredUser)}
    for name, item in wanted.items():
        _compare_user(part, item, seen.get(name), snapshot)
    part = part._replace(uncompared=_compare_credentials(part, declared, snapshot, set_passwords))
    for name in seen:
        if name not in wanted and is_undeclared(declared, part, "users", name, f"user {name}"):
            part.taken.append(users.DeleteUser(name).plan(snapshot))
    return part


def _compare_user(part: KindPlan, item: Item, user: User | None, snapshot: Snapshot) -> None:
    wanted = item.wanted
    assert isinstance(wanted, DeclaredUser)
    have = user.mechanisms if user is not None else {}
    missing = [one for one in wanted.mechanisms if one not in have]
    if user is None and not missing:
        missing = users.default_mechanisms(snapshot)
    if missing and wanted.password is None:
        what = "does not exist" if user is None else f"has no {' and no '.join(missing)} credential"
        verb = "create" if user is None else "alter"
        part.refused.append(
            f"{item.where}: user {wanted.name} {what}, and no password is declared: add `password: env:NAME` "
            f"(or file:PATH), or run `logctl user {verb} {wanted.name}` first"
        )
    elif missing:
        part.given.extend(_logins(wanted, missing, user, snapshot))
    extra = [one for one in have if wanted.mechanisms and one not in wanted.mechanisms]
    if extra:
        after = {
            wanted.name: {
                "mechanisms": {**have, **dict.fromkeys(missing, wanted.iterations or users.DEFAULT_ITERATIONS)}
            }
        }
        then = snapshot._replace(states={**snapshot.states, users.EVERY: {"users": after}})
        part.undeclared.extend(f"{one} of user {wanted.name}" for one in extra)
        part.taken.append(users.DeleteUser(wanted.name, tuple(extra)).plan(then))


def _logins(wanted: DeclaredUser, missing: list[str], user: User | None, snapshot: Snapshot) -> Iterator[Plan]:
    """The first password creates the user; each further one is added to it."""
    now = {} if user is None else dict(user.mechanisms)
    for mechanism in missing:
        credential = users.Credential(wanted.password or "", mechanism, wanted.iterations or users.DEFAULT_ITERATIONS)
        if not now:
            yield users.CreateUser(wanted.name, credential).plan(snapshot)
        else:
            seen = {wanted.name: {"mechanisms": now}}
            states = {**snapshot.states, users.EVERY: {"users": seen}}
            yield users.AlterUser(wanted.name, credential).plan(snapshot._replace(states=states))
        now[mechanism] = credential.iterations


def _compare_credentials(part: KindPlan, declared: Declared, snapshot: Snapshot, set_passwords: bool) -> list[str]:
    """Plan the replacement of existing credentials, and return the users whose declared passwords are not set."""
    seen, uncompared = users.users_seen(snapshot), []
    for _, wanted, _, entry in declared.items:
        if not isinstance(wanted, DeclaredUser) or wanted.name not in seen:
            continue
        stored = seen[wanted.name].mechanisms
        managed = {name: count for name, count in stored.items() if name in (wanted.mechanisms or stored)}
        has_drifted = any(wanted.iterations not in (None, count) for count in managed.values())
        if wanted.password is None:
            if has_drifted or set_passwords:
                what = f"{wanted.iterations} iterations" if has_drifted else "a new password"
                part.unverified.append(
                    f"{entry.where}: user {wanted.name} cannot get {what} without `password: env:NAME`"
                )
        elif has_drifted or set_passwords:
            warning = f"clients of user {wanted.name} fail at their next login unless they use the declared password"
            for mechanism, count in managed.items():
                credential = users.Credential(wanted.password, mechanism, wanted.iterations or count)
                plan = users.AlterUser(wanted.name, credential).plan(snapshot)
                part.given.append(plan._replace(warnings=(warning,)))
        elif managed:
            uncompared.append(wanted.name)
    return uncompared
