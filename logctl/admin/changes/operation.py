"""Operations, plans and steps as data: an operation is planned against a snapshot; the plan can be shown and stored.

From each change's pair (before, after) come the preview, "already so", the check that the cluster has not changed, and
the verification. Steps say how to get there; they name an action and its arguments, so that a plan can be kept in a
file. States are plain dictionaries of what can be observed; None stands for "does not exist".
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final, NamedTuple, Protocol, runtime_checkable

from logctl.admin.changes.consequence import ALSO_IN_WARNINGS, Consequence, Severity
from logctl.admin.changes.risk import Risk
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest, State
from logctl.admin.contexts.session import Session
from logctl.admin.contexts.target import ClusterTarget
from logctl.common.errors import LogctlError, UsageError
from logctl.security.secrets import concealed

if TYPE_CHECKING:
    from logctl.admin.changes.events import RunningAction

__all__ = ["Adoption", "Change", "Operation", "Plan", "Risk", "Step", "Undo", "Unresolved"]


RESTORE_THROTTLES: Final = "throttles.restore"
"""The action of a step that cleans up after those before it: it is due again when one of these is."""
IMPLIED: Final = "implied"
"""In the arguments of a step: the command did not ask for the step, and its resources end as they began. The output
for programs leaves them out of `changes`."""
SAVE_FIRST: Final = "save_first"
"""In the arguments of a step that deletes records: where the records are saved before the step is sent."""
STATE_FILES_TITLE: Final = "make the cluster match the resources declared in the state files of "
"""Begins the title of a plan of state files. Stored plans of all releases are recognised by this text."""
EMPTIED_TOPIC: Final = "emptied_topic"
"""In the arguments of a service's step: the topic of which the step deletes all records."""


class Change(NamedTuple):
    """One resource, as it is and as it shall be. `after` names only what the operation decides."""

    resource: Resource
    before: State
    after: State


class Undo(NamedTuple):
    """The act that takes a step back, known when the step is planned because `before` is known then."""

    action: str
    sentence: str
    arguments: Mapping[str, Any]
    risk: Risk = Risk.SAFE


class Step(NamedTuple):
    """One request of a plan. `action` is the name of an `Action`; `sentence` describes the step to the operator.

    `about`: the resources it changes; all of the plan's when empty. `undo` is None if it cannot be undone.
    `gates` name the health checks (`admin/health/checks.py`) that must find nothing before the step begins.
    """

    action: str
    sentence: str
    arguments: Mapping[str, Any]
    risk: Risk = Risk.SAFE
    about: tuple[Resource, ...] = ()
    undo: Undo | None = None
    gates: tuple[str, ...] = ()

    @property
    def trimmed_topics(self) -> list[str]:
        """The topics that lose records in this step, and remain."""
        if self.action == "log.trim":
            return list(dict.fromkeys(str(topic) for topic, *_ in self.arguments["cuts"]))
        return [str(self.arguments[EMPTIED_TOPIC])] if EMPTIED_TOPIC in self.arguments else []


class Adoption(NamedTuple):
    """State files declare the value that the journalled plan gave a field. `name` is 'KIND/RESOURCE/FIELD'."""

    name: str
    plan_id: str


class Plan(NamedTuple):
    """Changes and the steps that bring them about. No steps: it is already so, and `notes` say why. `summary`: what all
    steps together amount to, where that is not plain from them. `consequences`: None until they were computed for a
    preview; they hold current figures, so a plan that is read from a file gets new ones. `services`: the URLs of the
    services that it was planned against, and `service_ids` their identities. `aims`: what the operator asked
    for, by kind of resource, as JSON data for that kind's `check_aim`. `stage_ends`: in the plan of a whole playbook,
    the number of steps up to the end of each of its changes. `is_taken_over`: the plan rests on journal entries of
    another machine, so it is always shown and confirmed. `refusal`: why a part of the request is left out; it gives a
    dry run its exit code, and is not stored. Nor are `reverts`, the warnings of journalled changes that state files
    take back, `unprompted_refusal`, which applies unless the operator confirms the plan at a prompt, and `declared`,
    the resources of state files with their settings or limits. `adoptions` are recorded after a success."""

    title: str
    changes: tuple[Change, ...] = ()
    steps: tuple[Step, ...] = ()
    notes: tuple[str, ...] = ()
    warnings: tuple[str, ...] = ()
    cluster_id: str | None = None
    wants: SnapshotRequest = SnapshotRequest()
    summary: tuple[str, ...] = ()
    consequences: tuple[Consequence, ...] | None = None
    services: Mapping[str, str] = MappingProxyType({})
    service_ids: Mapping[str, Mapping[str, str]] = MappingProxyType({})
    aims: Mapping[str, Any] = MappingProxyType({})
    stage_ends: tuple[int, ...] = ()
    is_taken_over: bool = False
    refusal: LogctlError | None = None
    reverts: tuple[Consequence, ...] = ()
    unprompted_refusal: LogctlError | None = None
    declared: Mapping[Resource, Mapping[str, object] | None] = MappingProxyType({})
    adoptions: tuple[Adoption, ...] = ()
    undoes: str | None = None
    """The id of the journalled plan that this plan takes back; not stored."""

    @property
    def is_of_state_files(self) -> bool:
        return self.title.startswith(STATE_FILES_TITLE)

    @property
    def risk(self) -> Risk:
        return max((step.risk for step in self.steps), default=Risk.SAFE)

    @property
    def implied(self) -> frozenset[Resource]:
        return frozenset(resource for step in self.steps if step.arguments.get(IMPLIED) for resource in step.about)

    def without_implied_changes(self) -> Plan:
        implied = self.implied
        return self._replace(changes=tuple(change for change in self.changes if change.resource not in implied))

    def with_implied_changes(self) -> Plan:
        missing = sorted(self.implied - {change.resource for change in self.changes})
        return self._replace(changes=(*self.changes, *(Change(resource, {}, {}) for resource in missing)))

    def document_warnings(self) -> list[str]:
        """Return the `warnings` of JSON output: the plan's own, then the consequences of ALSO_IN_WARNINGS."""
        sentences = dict.fromkeys(
            entry.sentence
            for entry in self.consequences or ()
            if entry.kind in ALSO_IN_WARNINGS and entry.severity is Severity.WARNING
        )
        return [*self.warnings, *(sentence for sentence in sentences if sentence not in self.warnings)]

    def document(self) -> dict[str, Any]:
        """Return the plan as a JSON document without secrets. `plan_files.py` reads the document to carry out the plan
        later."""
        aims = dict(self.aims)
        if self.adoptions:  # earlier releases refuse an unknown field of a plan, but ignore an unknown aim
            aims["adoptions"] = [entry._asdict() for entry in self.adoptions]
        document: dict[str, Any] = concealed(
            {
                "logctl_plan": PLAN_VERSION,
                "title": self.title,
                "cluster_id": self.cluster_id,
                "changes": [
                    {**change.resource._asdict(), "before": change.before, "after": change.after}
                    for change in self.changes
                ],
                "steps": [_step_document(step) for step in self.steps],
                "notes": self.notes,
                "warnings": self.document_warnings(),
                "wants": _wants_document(self.wants),
                **({"summary": self.summary} if self.summary else {}),
                **({"consequences": [entry.document() for entry in self.consequences]} if self.consequences else {}),
                **({"services": self.services} if self.services else {}),
                **({"service_ids": self.service_ids} if self.service_ids else {}),
                **({"aims": aims} if aims else {}),
            }
        )
        return document


class DeletionBackup(NamedTuple):
    """How a service saves records before their deletion, in a context with a backup store."""

    amend_plan: Callable[[Plan, Session], Plan]
    """Adds SAVE_FIRST to the steps that delete records."""
    save: Callable[[Session, Any, RunningAction], RunningAction]
    """Saves with the value of SAVE_FIRST, and then runs the given step, unless the saving fails."""
    restore_hint: Callable[[Sequence[Step], ClusterTarget], str]
    """Says for the steps with SAVE_FIRST how to get the records back, for a refused undo."""


PLAN_VERSION: Final = 1


def refuse_other_services(plan: Plan, snapshot: Snapshot, source: str) -> None:
    """Raise UsageError when the plan was made for a service at other URLs than the snapshot's, or for another service
    at the same URL."""
    for name, urls in snapshot.services.items():
        planned = plan.services.get(name, urls)
        if set(planned.split(",")).isdisjoint(urls.split(",")):
            raise UsageError(
                f"{source} was made for the service at {planned}, but the selected {name} service is at {urls}",
                f"use --{name} or -C to select the service that the plan was made for, at {planned}",
            )
        for field, present in snapshot.service_ids.get(name, {}).items():
            if (expected := plan.service_ids.get(name, {}).get(field, present)) != present:
                raise UsageError(
                    f"{source} was made for the {name} service with {field} {expected}, "
                    f"but the {name} service at {urls} has {field} {present}",
                    f"start the {name} service that has {field} {expected}, at {planned}",
                )


def joined_plans(title: str, plans: Sequence[Plan], cluster_id: str | None) -> Plan:
    """Concatenate plans whose resources have observers of their own."""
    changes = tuple(change for plan in plans for change in plan.changes)
    steps = tuple(step for plan in plans for step in plan.steps)
    warnings = tuple(warning for plan in plans for warning in plan.warnings)
    return Plan(
        title,
        changes=changes,
        steps=steps,
        warnings=warnings,
        cluster_id=cluster_id,
        wants=SnapshotRequest(resources=tuple(change.resource for change in changes)),
    )


def _step_document(step: Step) -> dict[str, Any]:
    return {
        "action": step.action,
        "sentence": step.sentence,
        "risk": step.risk.name.lower(),
        "arguments": step.arguments,
        "about": [resource._asdict() for resource in step.about],
        "undo": None if step.undo is None else _undo_document(step.undo),
        "gates": step.gates,
    }


def _undo_document(undo: Undo) -> dict[str, Any]:
    return {
        "action": undo.action,
        "sentence": undo.sentence,
        "risk": undo.risk.name.lower(),
        "arguments": undo.arguments,
    }


def _wants_document(wants: SnapshotRequest) -> dict[str, Any]:
    return {
        "topics": wants.topics,
        "configs": wants.configs,
        "settings": [entity._asdict() for entity in wants.settings],
        "looks": [resource._asdict() for resource in wants.resources],
    }


class Operation(Protocol):
    """A wanted change. `check` finds wrong arguments without a request to the cluster (UsageError); `plan` is a pure
    function, which may refuse (UsageError, OperationFailed)."""

    def check(self) -> None: ...

    def wants(self) -> SnapshotRequest: ...

    def plan(self, snapshot: Snapshot) -> Plan: ...


class ReadyPlan(NamedTuple):
    """An operation whose plan was made while it was resolved, from more than a snapshot holds."""

    ready: Plan

    def check(self) -> None: ...

    def wants(self) -> SnapshotRequest:
        return self.ready.wants

    def plan(self, snapshot: Snapshot) -> Plan:
        return self.ready


@runtime_checkable
class Unresolved(Protocol):
    """An operation that needs answers first: the topics that match a pattern, the offsets of a time, a definition in
    another cluster, a password that is typed. The runner calls `check`, which finds wrong arguments without a request
    (UsageError), then `resolve`, and plans the operation that it returns."""

    def check(self) -> None: ...

    def resolve(self, session: Session) -> Operation: ...
