"""Quotas: how much users, clients and addresses may do, seeing and changing it.

A quota belongs to a subject: a user, a client id, a user with a client id, or an address; each by name, or the default
for those that have none of their own. A subject is always "there": one without limits has an empty set of them. So a
limit that is taken away shows as None in a change, like a setting put back to its default.
"""

from __future__ import annotations

import json
import math
import re
from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any, Final, NamedTuple, NotRequired, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.effect import Effect, StepContext
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo, merge_plans
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest, State
from logctl.admin.contexts.session import Session
from logctl.admin.quotas.unmatchable import quota_mismatches
from logctl.client.admin.quotas import alter_quota, describe_quotas
from logctl.client.capabilities import need
from logctl.client.deadline import Deadline
from logctl.client.names import near_names, or_near
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.amounts import is_small_rate, size_bytes, small_rate_warning
from logctl.common.errors import LogctlError, UsageError
from logctl.security.quotas import USER, normalized, user_of

EVERY: Final = Resource("quota", "*")
"""Looking at it shows every subject that has limits: {'subjects': [{'entity': ..., 'limits': ...}]}."""

DEFAULT: Final = "<default>"
"""How the default subject is written: those without a quota of their own."""

KINDS: Final = ("user", "client-id", "ip")


class QuotaArguments(TypedDict):
    entity: list[dict[str, Any]]  # type and name
    limits: dict[str, float | None]
    is_whole: NotRequired[bool]  # the command removes the quota, and has named no limit


class Limit(NamedTuple):
    """What a key limits. `unit`: bytes, percent, or the plural of what is counted each second; `each`: whether it
    limits each broker or the controller, because most limits do not hold for the whole cluster."""

    unit: str
    each: str
    meaning: str


LIMITS: Final = {
    "producer_byte_rate": Limit("bytes", "per broker", "limit on bytes produced per second"),
    "consumer_byte_rate": Limit("bytes", "per broker", "limit on bytes fetched per second by consumers"),
    "request_percentage": Limit("percent", "per broker", "request time limit, in percent of one network or I/O thread"),
    "controller_mutation_rate": Limit(
        "partitions", "of the controller", "limit on partitions created or deleted per second"
    ),
    "connection_creation_rate": Limit(
        "connections", "per broker", "limit on new connections per second from an IP address"
    ),
}


class Subject(NamedTuple):
    """The entity of a quota: (kind, name) pairs, the name None for the default. Kinds are in the order of KINDS."""

    parts: tuple[tuple[str, str | None], ...]

    def __str__(self) -> str:
        """Format the subject as a unique text: 'user=alice client-id=<default>'."""
        return " ".join(f"{kind}={DEFAULT if name is None else _word(name)}" for kind, name in self.parts)

    @property
    def phrase(self) -> str:
        """Name the subject for sentences: 'user alice with client-id app', 'the default user'."""
        return " with ".join(f"the default {kind}" if name is None else f"{kind} {name}" for kind, name in self.parts)

    @property
    def resource(self) -> Resource:
        return Resource("quota", str(self))

    @property
    def is_address(self) -> bool:
        return self.parts[0][0] == "ip"

    @property
    def as_meant(self) -> Subject:
        """The subject that typed names evidently mean: the user of a principal, and the default for '<default>'."""

        def meant(kind: str, name: str | None) -> str | None:
            name = user_meant(name) if kind == USER and name else name
            return None if name == DEFAULT else name

        return Subject(tuple((kind, meant(kind, name)) for kind, name in self.parts))

    def has(self, parts: Iterable[tuple[str, str | None]]) -> bool:
        """Return whether the subject has all these parts; an address counts in any spelling."""
        return set(normalized(tuple(parts))) <= set(normalized(self.parts))

    def entity(self) -> list[dict[str, str | None]]:
        return [{"type": kind, "name": name} for kind, name in self.parts]

    def check(self) -> None:
        """Raise UsageError for an entity that cannot have a quota in Kafka."""
        kinds = [kind for kind, _ in self.parts]
        if kinds not in (["user"], ["client-id"], ["user", "client-id"], ["ip"]):
            raise UsageError(
                "invalid quota entity: "
                + (
                    f"Kafka has no quotas that combine the entity types {' and '.join(kinds)}"
                    if kinds
                    else "no user, client id or IP address was named"
                ),
                "give --user NAME, --client NAME or both, or --ip ADDRESS; for a default quota, give "
                "--user-defaults, --client-defaults or --ip-defaults",
            )
        if any(name == "" for _, name in self.parts):
            raise UsageError(
                "the quota's user, client id or IP address is empty",
                "for a default quota, give --user-defaults, --client-defaults or --ip-defaults",
            )


def user_meant(name: str) -> str:
    """Return the user that a typed name means, which may be written as the principal of an ACL."""
    return user_of(name) if name.lower().startswith("user:") else name


def _word(text: str) -> str:
    plain = text.isascii() and text.isprintable() and not set(text) & set(' "=')
    return text if plain and text != DEFAULT else json.dumps(text)


def subject_from(entity: Iterable[Mapping[str, Any]]) -> Subject:
    """Return the subject that `Subject.entity()` made a document of."""
    return Subject(in_order((str(part["type"]), part["name"]) for part in entity))


def in_order(parts: Iterable[tuple[str, str | None]]) -> tuple[tuple[str, str | None], ...]:
    return tuple(sorted(parts, key=lambda part: (KINDS.index(part[0]) if part[0] in KINDS else len(KINDS), part[0])))


def parts_of(
    user: str | None, client: str | None, ip: str | None, user_defaults: bool, client_defaults: bool, ip_defaults: bool
) -> list[tuple[str, str | None]]:
    """Return the (kind, name) pairs that the arguments name. Raises UsageError where a name and the default exclude
    each other."""
    parts: list[tuple[str, str | None]] = []
    for kind, flag, name, default in (
        ("user", "user", user, user_defaults),
        ("client-id", "client", client, client_defaults),
        ("ip", "ip", ip, ip_defaults),
    ):
        if name is not None and default:
            raise UsageError(f"--{flag} {name} and --{flag}-defaults exclude each other")
        if name is not None or default:
            parts.append((kind, name))
    return parts


def subject_arguments(subject: Subject) -> dict[str, Any]:
    """Return the arguments of `quota set` and `quota unset` that name the subject."""
    flags = ((kind.removesuffix("-id"), name) for kind, name in subject.parts)
    return dict((f"{flag}_defaults", True) if name is None else (flag, name) for flag, name in flags)


def subject_of(parts: Iterable[tuple[str, str | None]]) -> Subject:
    """Return the subject of a change. Raises UsageError."""
    subject = Subject(in_order(parts))
    subject.check()
    return subject


class Quota(NamedTuple):
    subject: Subject
    limits: dict[str, float]


# -- numbers and their words -------------------------------------------------------------------------------------------

_NUMBER: Final = re.compile(r"(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d{1,2})?", re.IGNORECASE)


def parse_limit(key: str, text: str) -> float:
    """Parse a limit: '10MiB' or '10485760' for a byte rate, '200%' for a share, '5/s' for a rate. Raises UsageError."""
    check_key(key)
    wanted = {"bytes": "a rate in bytes per second (10485760 or 10MiB)", "percent": "a percentage (200 or 200%)"}
    hint = wanted.get(LIMITS[key].unit, "a number per second")
    value = _limit_value(LIMITS[key].unit, text.strip())
    if value is None:
        raise UsageError(f"{key}: {text!r} is not {hint}")
    if value <= 0 or not math.isfinite(value):
        raise UsageError(
            f"{key}: the limit {text!r} must be above zero", f"run {Command('quota unset')} to remove a limit"
        )
    return value


def _limit_value(unit: str, text: str) -> float | None:
    number = text.removesuffix("%" if unit == "percent" else "/s").rstrip()
    if _NUMBER.fullmatch(number):
        return float(number)
    return size_bytes(number) if unit == "bytes" else None


def check_key(key: str) -> None:
    """Raise UsageError for an unknown name of a limit."""
    if key not in LIMITS:
        near = near_names(key, LIMITS)
        raise UsageError(f"unknown quota limit {key!r}", f"did you mean the quota limit {' or '.join(near or LIMITS)}?")


def limit_text(key: str, value: float) -> str:
    """Format a limit with its unit: '10 MiB/s', '200%', '5 partitions/s'."""
    limit = LIMITS.get(key)
    if limit is None:
        return f"{value:g}"
    if limit.unit == "percent":
        return f"{value:g}%"
    return f"{_size(value)}/s" if limit.unit == "bytes" else f"{value:g} {limit.unit}/s"


def _size(value: float) -> str:
    for unit, size in (("GiB", 2**30), ("MiB", 2**20), ("KiB", 2**10)):
        if value >= size:
            return f"{value / size:.4g} {unit}"
    return f"{value:g} B"


def typed_limit(key: str, value: float) -> str:
    """Format a limit exactly, as a command takes it: in the largest unit that divides it."""
    units = (("GiB", 2**30), ("MiB", 2**20), ("KiB", 2**10)) if key.endswith("byte_rate") else ()
    return next((f"{exact(value / size)}{unit}" for unit, size in units if value % size == 0), str(exact(value)))


def exact(value: float) -> int | float:
    """Return a whole number as an int, so that it prints without '.0'."""
    return int(value) if value == int(value) else value


# -- seeing them -------------------------------------------------------------------------------------------------------


def list_quotas(cluster: Cluster, deadline: Deadline) -> list[Quota]:
    """Return every subject that has limits, in a fixed order. Raises OperationFailed, AccessDenied."""
    need(cluster, "DescribeClientQuotas", deadline)
    described = describe_quotas(cluster, deadline)
    if isinstance(described, LogctlError):
        raise described
    quotas = (Quota(Subject(in_order(entity)), limits) for entity, limits in described.items())
    return sorted(quotas, key=lambda quota: [(kind, name is None, name or "") for kind, name in quota.subject.parts])


def observe_quotas(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """Read the limits of the subjects with these names; '*' stands for all subjects."""
    quotas = list_quotas(session.cluster, session.deadline)
    limits = {str(quota.subject): quota.limits for quota in quotas}
    states: dict[str, State] = {name: {"limits": limits.get(name, {})} for name in names}
    if EVERY.name in names:
        every = [{"entity": quota.subject.entity(), "limits": quota.limits} for quota in quotas]
        states[EVERY.name] = {"subjects": every}
    return ObservedStates(states, {})


def quotas_seen(snapshot: Snapshot) -> dict[Subject, dict[str, float]]:
    """Return all quotas of a snapshot that looked at EVERY."""
    state = snapshot.states.get(EVERY)
    every = [] if state is None else state["subjects"]
    return {subject_from(quota["entity"]): dict(quota["limits"]) for quota in every}


# -- changing them -----------------------------------------------------------------------------------------------------


class ChangeQuota(NamedTuple):
    """Set each limit of one subject to its value, or take it away where the value is None."""

    subject: Subject
    changes: Mapping[str, float | None]

    def check(self) -> None:
        """Raise UsageError for what Kafka would refuse."""
        self.subject.check()
        if not self.changes:
            raise UsageError("no quota limit was given", f"valid limits: {', '.join(LIMITS)}")
        of_address = self.subject.is_address
        for key in self.changes:
            check_key(key)
            if (key == "connection_creation_rate") != of_address:
                raise UsageError(
                    f"a {key} quota cannot be set for {self.subject.phrase}",
                    "use connection_creation_rate with --ip, and all other limits with --user or --client",
                )

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(self.subject.resource, EVERY))

    def plan(self, snapshot: Snapshot) -> Plan:
        if (stored := _as_stored(self.subject, quotas_seen(snapshot))) != self.subject:
            return self._replace(subject=stored).against(quotas_seen(snapshot)[stored])
        state = snapshot.states.get(self.subject.resource)
        plan = self.against({} if state is None else state["limits"])
        others = [str(subject) for subject in quotas_seen(snapshot)]
        return plan._replace(notes=tuple(or_near(note, [str(self.subject)], others) for note in plan.notes))

    def against(self, limits: Mapping[str, float]) -> Plan:
        """Return the plan, given the limits there are now."""
        title = f"change the quota of {self.subject.phrase}"
        needed = {key: value for key, value in self.changes.items() if limits.get(key) != value}
        notes = tuple(self._already(key) for key in self.changes if key not in needed)
        aims = _aims(self)
        if not needed:
            return Plan(title, notes=notes, aims=aims)
        needed = {key: None if value is None else exact(value) for key, value in needed.items()}
        before = {key: exact(limits[key]) if key in limits else None for key in needed}
        change = Change(self.subject.resource, {"limits": before}, {"limits": needed})
        step = self._step(before, needed)
        return Plan(
            step.sentence,
            changes=(change,),
            steps=(step,),
            notes=notes,
            consequences=tuple(self._mismatches(is_new=not limits)) if any(needed.values()) else (),
            wants=SnapshotRequest(resources=(self.subject.resource,)),
            aims=aims,
        )

    def _mismatches(self, *, is_new: bool) -> Iterator[Consequence]:
        for mismatch in quota_mismatches(self.subject.parts):
            kind = "quota-unmatchable" if is_new else "name-unmatchable"
            yield warning(kind, mismatch.reason, mismatch.hint, entity=str(self.subject))

    def _already(self, key: str) -> str:
        value = self.changes[key]
        if value is None:
            return f"no {key} quota is set for {self.subject.phrase}"
        return f"{key} is already {limit_text(key, value)} for {self.subject.phrase}"

    def _step(self, before: Mapping[str, float | None], needed: Mapping[str, float | None]) -> Step:
        entity = self.subject.entity()
        undo = Undo(
            change_quota.name,
            f"restore the quota of {self.subject.phrase}: {_limits_text(needed, before)}",
            QuotaArguments(entity=entity, limits=dict(before)),
        )
        sentence = f"change the quota of {self.subject.phrase}: {_limits_text(before, needed)}"
        arguments = QuotaArguments(entity=entity, limits=dict(needed))
        return Step(change_quota.name, sentence, arguments, about=(self.subject.resource,), undo=undo)


def _aims(request: ChangeQuota) -> dict[str, Any]:
    """Return the limits that were asked for, also those that need no step, for `Plan.aims`."""
    wanted = QuotaArguments(entity=request.subject.entity(), limits=dict(request.changes))
    return {"quota": {"quotas": [wanted]}} if any(request.changes.values()) else {}


def _as_stored(subject: Subject, stored: Collection[Subject]) -> Subject:
    """Return the subject with its address spelt as the cluster has it, so that an address never gets two quotas."""
    if subject in stored or not subject.is_address:
        return subject
    return next((other for other in stored if normalized(other.parts) == normalized(subject.parts)), subject)


class RemoveQuota(NamedTuple):
    """Remove these limits of a subject, or after a confirmation all of them. A name that has a quota as it is typed is
    taken literally, so that every stored quota can be removed."""

    subject: Subject
    limits: tuple[str, ...] = ()

    def check(self) -> None:
        if self.limits:
            ChangeQuota(self.subject, dict.fromkeys(self.limits)).check()

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(self.subject.resource, self.subject.as_meant.resource, EVERY))

    def plan(self, snapshot: Snapshot) -> Plan:
        stored = quotas_seen(snapshot)
        subject = self.subject if self.subject in stored else _as_stored(self.subject.as_meant, stored)
        if limits := self.limits or stored.get(subject):
            plan = ChangeQuota(subject, dict.fromkeys(limits)).plan(snapshot)
            asking = tuple(step._replace(arguments={**step.arguments, "is_whole": True}) for step in plan.steps)
            return plan if self.limits else plan._replace(steps=asking)
        note = or_near(f"no quota is set for {subject.phrase}", [str(subject)], [*map(str, stored)])
        return Plan(f"change the quota of {subject.phrase}", notes=(note,))


class ImportQuotas(NamedTuple):
    """Give several subjects the limits named; whatever else they have stays. `is_restore`: a cluster had these quotas,
    so they are stored again even if they match no client."""

    quotas: tuple[Quota, ...]
    is_restore: bool = False

    def check(self) -> None:
        for quota in self.quotas:
            ChangeQuota(*quota).check()

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=(EVERY,))

    def plan(self, snapshot: Snapshot) -> Plan:
        now = quotas_seen(snapshot)
        wanted = [ChangeQuota(_as_stored(subject, now), limits) for subject, limits in self.quotas]
        plans = [quota.against(now.get(quota.subject, {})) for quota in wanted]
        plan = merge_plans(f"import the quotas of {len(self.quotas)} entities", plans)
        if self.is_restore:
            plan = plan._replace(consequences=tuple(one._replace(kind="name-unmatchable") for one in plan.consequences))
        return plan if plans else plan._replace(notes=("no quotas to import were found",))


def _quota_effects(arguments: QuotaArguments, context: StepContext) -> Iterator[Effect]:
    if arguments.get("is_whole"):
        yield Effect(Risk.DISRUPTIVE)
    for key, value in arguments["limits"].items():
        if value is not None and key in LIMITS and LIMITS[key].unit == "bytes" and is_small_rate(value):
            message = small_rate_warning(key, value, "a client")
            yield Effect(Risk.DISRUPTIVE, warning("limit-tiny", message, limit=key, value=value))


def _limits_text(before: Mapping[str, float | None], after: Mapping[str, float | None]) -> str:
    """Return 'producer_byte_rate 10 MiB/s -> 1 MiB/s per broker'."""

    def text(key: str) -> str:
        old, new = ("none" if value is None else limit_text(key, value) for value in (before[key], after[key]))
        return f"{key} {old} -> {new}" + (f" {LIMITS[key].each}" if key in LIMITS and after[key] is not None else "")

    return ", ".join(map(text, after))


@action("quota.change", _quota_effects, apis=("AlterClientQuotas",), validates=True, sets_at_once=True)
def change_quota(session: Session, arguments: QuotaArguments, dry: bool) -> dict[Resource, LogctlError | None]:
    """Alter the quota of a ChangeQuota step. `dry`: the broker validates only."""
    subject = subject_from(arguments["entity"])
    error = alter_quota(
        session.cluster, subject.parts, arguments["limits"], subject.phrase, session.deadline, validate_only=dry
    )
    return {subject.resource: error}
