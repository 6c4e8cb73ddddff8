"""Registering a schema. No observer can tell whose schema a version is, so the step verifies by a lookup."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from typing import Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import warning
from logctl.admin.changes.events import Outcomes, explained
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import BY_STEP, ObservedStates, Resource, Snapshot, SnapshotRequest
from logctl.admin.contexts.session import Session
from logctl.admin.listings.wording import join_names, with_noun
from logctl.client.deadline import Backoff, Deadline
from logctl.common.advice import Command
from logctl.common.errors import DeadlineExceeded, OperationFailed, StalePlan
from logctl.common.files.text import source_name
from logctl.schemas.registry_client import (
    IMPORT,
    READ_ONLY_MODES,
    SchemaReference,
    SchemaRegistryClient,
    SchemaSource,
    check_subject,
)
from logctl.services.registry.admin.connection import registry_of
from logctl.services.registry.admin.schema_files import read_schema
from logctl.services.registry.admin.settings import (
    COMPATIBILITY,
    GLOBAL,
    MODE,
    own_settings,
    refuse_mode,
    settings_resource,
)
from logctl.services.registry.admin.subjects import LIVE, SUBJECT, observe_each, observed, subject_state
from logctl.services.registry.admin.texts import diff_lines
from logctl.services.registry.admin.verdict import judge, with_numbered_references

_DIFF_LINES_MAX: Final = 200


class SchemaArguments(TypedDict):
    subject: str
    schema: Mapping[str, Any]  # as `SchemaSource.body`
    normalize: bool


class RegisterArguments(SchemaArguments):
    follows: int | None  # the latest version when the step was planned
    diff: list[str]


class RegisterSchema(NamedTuple):
    """`origin` names the schema in messages. For a plan with earlier steps: `level` is the level that they give the
    subject, and `pending` are the subjects that they register; a schema that refers to one of these is checked only by
    the registry, when its step runs. `is_declared`: by a state file.
    `is_strict`: the value of --strict, as for `failing_hazards`."""

    subject: str
    source: SchemaSource
    origin: str = "the schema"
    normalize: bool = False
    level: str | None = None
    pending: frozenset[str] = frozenset()
    is_declared: bool = False
    is_strict: bool | None = None

    def check(self) -> None:
        check_subject(self.subject)

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(
            resources=(Resource(SUBJECT, self.subject), settings_resource(self.subject), GLOBAL, self._verdict())
        )

    def _verdict(self) -> Resource:
        """The name holds the whole request. It is no part of the plan."""
        is_pending = any(reference.subject in self.pending for reference in self.source.references)
        request = [self.subject, self.source.body(), self.origin, self.normalize, self.level, is_pending]
        return Resource("schema-verdict", json.dumps(request))

    def plan(self, snapshot: Snapshot) -> Plan:
        """Raises OperationFailed for a schema that the registry would refuse."""
        resource = Resource(SUBJECT, self.subject)
        state, verdict = observed(snapshot, resource), observed(snapshot, self._verdict())
        title, latest = f"register a schema in subject {self.subject}", state["latest"]
        registered = verdict["registered"]
        if registered and registered[0] in state["stored"] and state["versions"][str(registered[0])] == LIVE:
            older = f"; the latest version is {latest}" if registered[0] != latest else ""
            notes = (f"{_has_schema(self.subject, *registered)}{older}",)
            ambiguity = (warning("schema-ambiguous", verdict["ambiguity"]),) if verdict["ambiguity"] else ()
            return Plan(title, notes=notes, consequences=ambiguity)
        refuse_mode(snapshot, self.subject, (*READ_ONLY_MODES, IMPORT))
        if problems := verdict["problems"]:
            raise OperationFailed(
                f"{self.origin} is not {verdict['level']} compatible with subject {self.subject}: {_joined(problems)}",
                f"change the schema, or change the compatibility level with {Command('schema compatibility')}; "
                f"{Command('schema check')} lists all incompatibilities",
            )
        if self.is_strict and verdict["hazards"]:
            raise OperationFailed(
                f"{self.origin} can corrupt values of subject {self.subject}: {_joined(verdict['hazards'])}",
                "add a new field instead of changing a field, or accept the change with --no-strict",
            )
        version = max([latest or 0, *state["stored"]]) + 1
        before = {"latest": latest, "id": state["id"]} if latest else {"latest": None}
        change = Change(resource, before, {"latest": version, BY_STEP: True})
        step = self._step(verdict, latest, version)
        warnings = [warning("schema-doubtful", text) for text in verdict["warnings"]]
        for hazard in verdict["hazards"]:
            message = f"subject {self.subject}: {hazard}"
            if hazard in verdict["altering"]:
                advice = "add a new field instead of changing a field"
                warnings.append(warning("schema-alters-values", message, advice, subject=self.subject))
            else:
                warnings.append(warning("schema-doubtful", message, subject=self.subject))
        if self.is_declared and latest is None and state["stored"]:
            warnings.append(warning("versions-stay-deleted", _stay_deleted(self.subject, state["stored"])))
        plan = Plan(
            title, (change,), (step,), consequences=tuple(warnings), wants=SnapshotRequest(resources=(resource,))
        )
        return plan.allowing("schema-alters-values") if self.is_strict is False else plan

    def _step(self, verdict: Mapping[str, Any], latest: int | None, version: int) -> Step:
        schema = {**self.source.body(), "references": verdict["references"]}
        arguments: SchemaArguments = {"subject": self.subject, "schema": schema, "normalize": self.normalize}
        back = f"soft-delete version {version} of subject {self.subject}"
        return Step(
            _register.name,
            f"register {self.origin} as version {version} of subject {self.subject}",
            RegisterArguments({**arguments, "follows": latest, "diff": verdict["diff"]}),
            about=(Resource(SUBJECT, self.subject),),
            undo=Undo(_unregister.name, back, arguments, Risk.DISRUPTIVE),
        )


class RegisterFile(NamedTuple):
    """The same for a file, which is read when the change is planned."""

    subject: str
    file: str
    file_format: str | None
    references: tuple[SchemaReference, ...]
    normalize: bool
    is_strict: bool | None

    def check(self) -> None:
        check_subject(self.subject)

    def resolve(self, session: Session) -> RegisterSchema:
        source = read_schema(self.file, self.file_format, self.references)
        return RegisterSchema(self.subject, source, source_name(self.file), self.normalize, is_strict=self.is_strict)


def _joined(problems: list[str]) -> str:
    return join_names(["; ".join(problems[:3]), *problems[3:]], 1)


def _stay_deleted(subject: str, versions: list[int]) -> str:
    return (
        f"this plan does not bring back the soft-deleted {with_noun('version', versions, 20)} of subject {subject}, "
        "so a producer that looks up a schema other than the declared one fails; to get the versions back, do one of "
        f"these before the apply: undo the deletion that {Command('audit list')} shows, on the machine that made it, "
        f"or run {Command(t'schema register {subject} FILE')} for each earlier schema, the oldest first"
    )


def _has_schema(subject: str, version: int, schema_id: int) -> str:
    return f"subject {subject} already has this schema as version {version}, id {schema_id}"


def observe_verdicts(session: Session, names: tuple[str, ...]) -> ObservedStates:
    return observe_each(session, names, _verdict_state)


def _verdict_state(registry: SchemaRegistryClient, name: str) -> dict[str, Any]:
    subject, body, origin, normalize, level, is_pending = json.loads(name)
    source = SchemaSource.from_body(body)
    state: dict[str, Any] = {"registered": None, "problems": [], "warnings": [], "hazards": [], "altering": []}
    if is_pending:
        latest = registry.version(subject)
    else:
        verdict = judge(registry, subject, source, origin, level=level, normalize=normalize)
        source, latest = verdict.source, verdict.latest
        state["registered"] = verdict.registered and [verdict.registered.version, verdict.registered.id]
        state |= {"level": verdict.level, "warnings": list(verdict.warnings), "ambiguity": verdict.ambiguity}
        state["problems"] = [problem.message for problem in verdict.problems]
        state["hazards"] = [hazard.message for hazard in verdict.hazards]
        state["altering"] = [hazard.message for hazard in verdict.hazards if hazard.alters_values]
    if latest is None:
        diff = diff_lines(None, source, "(no version)", origin)
    else:
        diff = diff_lines(latest.source._replace(extras={}), source, f"{subject}:{latest.version}", origin)
    if len(diff) > _DIFF_LINES_MAX:
        diff[_DIFF_LINES_MAX:] = [f"... and {len(diff) - _DIFF_LINES_MAX:,} more diff lines: see `schema diff`"]
    return state | {"references": source.body()["references"], "diff": diff}


# -- actions -----------------------------------------------------------------------------------------------------------


def until_visible[Found](deadline: Deadline, read: Callable[[], Found | None], change: str) -> Found:
    """Another instance of the registry may answer before it has read the change. Raises DeadlineExceeded."""
    backoff = Backoff()
    while not (found := read()):
        backoff.pause(deadline)
        if deadline.expired:
            message = f"the schema registry accepted the request, but did not show {change} {deadline.limit}"
            raise DeadlineExceeded(message)
    return found


def verified(registry: SchemaRegistryClient, subject: str, sentence: str) -> Outcomes:
    """The outcome of a step that has seen its own effect."""
    return explained(Resource(SUBJECT, subject), sentence, subject_state(registry, subject))


@action("schema.register")
def _register(session: Session, arguments: RegisterArguments, dry: bool) -> Outcomes:
    subject, normalize, follows = str(arguments["subject"]), bool(arguments["normalize"]), arguments["follows"]
    source = SchemaSource.from_body(arguments["schema"])
    if dry:
        return {}
    registry = registry_of(session)
    source = with_numbered_references(registry, source)
    if (found := registry.lookup(subject, source, normalize=normalize)) is not None:
        return verified(registry, subject, _has_schema(subject, found.version, found.id))
    if (latest := max(registry.versions(subject), default=None)) != follows:
        now = f"its latest version is now {latest}" if latest else "all its versions have been deleted"
        message = f"subject {subject} has changed since the plan was made: {now}"
        raise StalePlan(message, "repeat the command")
    registry.register(subject, source, normalize=normalize)
    change = f"the new version of subject {subject}"
    entry = until_visible(session.deadline, lambda: registry.lookup(subject, source, normalize=normalize), change)
    return verified(registry, subject, f"registered version {entry.version} of subject {subject}, id {entry.id}")


@action("schema.unregister")
def _unregister(session: Session, arguments: SchemaArguments, dry: bool) -> Outcomes:
    subject, source = str(arguments["subject"]), SchemaSource.from_body(arguments["schema"])
    if dry:
        return {}
    registry = registry_of(session)
    found = registry.lookup(subject, with_numbered_references(registry, source), normalize=arguments["normalize"])
    if found is None:
        outcome = f"the schema to be removed is not registered in subject {subject}, so no version was deleted"
        return verified(registry, subject, outcome)
    settings, other = own_settings(registry, subject), registry.other_config(subject)
    registry.delete(subject, found.version)
    until_visible(session.deadline, lambda: found.version not in registry.versions(subject), "the deletion")
    registry.restore_config(subject, other)  # some registries drop all settings with the last live version
    if settings != own_settings(registry, subject):
        registry.set_level(subject, settings[COMPATIBILITY])
        if settings[MODE] is not None:
            registry.set_mode(subject, settings[MODE], force=True)
    return verified(registry, subject, f"soft-deleted version {found.version} of subject {subject}")


SCHEMA_VERDICT_KIND: Final = ResourceKind("schema-verdict", observe=observe_verdicts, service="registry")
SCHEMA_KIND: Final = ResourceKind("schema", actions=(_register, _unregister), service="registry")
