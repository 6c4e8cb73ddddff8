"""Operations, plans and steps as data: an operation is planned against a snapshot; the plan can be shown and stored.

From each change's pair (before, after) come the preview, "already so", the check that the cluster has not changed, and
the verification. Steps say how to get there; they name an action and its arguments, so that a plan can be kept in a
file. States are plain dictionaries of what can be observed; None stands for "does not exist".
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from itertools import chain
from types import MappingProxyType
from typing import TYPE_CHECKING, Any, Final, Literal, NamedTuple, Protocol, runtime_checkable

from logctl.admin.changes.consequence import NOT_UNDONE, Consequence, Severity, Source, distinct, worst_first
from logctl.admin.changes.risk import Risk
from logctl.admin.changes.snapshot import Resource, Snapshot, SnapshotRequest, State, Topic, merged
from logctl.admin.contexts.session import Session
from logctl.admin.contexts.target import ClusterTarget
from logctl.common.errors import LogctlError, UsageError
from logctl.security.secrets import concealed

if TYPE_CHECKING:
    from logctl.admin.changes.drift import Difference
    from logctl.admin.changes.effect import Effect
    from logctl.admin.changes.events import RunningAction
    from logctl.admin.changes.topic_transition import TopicTransition

__all__ = ["Change", "Operation", "Plan", "Risk", "Step", "Undo", "Unresolved"]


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
    """The action that undoes a step. It is planned with the step, while the earlier state is known."""

    action: str
    sentence: str
    arguments: Mapping[str, Any]
    risk: Risk = Risk.SAFE


class Step(NamedTuple):
    """One request of a plan. `action` is the name of an `Action`; `sentence` describes the step to the operator.

    `about`: the resources it changes; all of the plan's when empty. `undo` is None if it cannot be undone.
    The assessment sets `risk` if the action declares its effects.
    `gates` name the health checks (`admin/health/checks.py`) that must find nothing before the step begins.
    """

    action: str
    sentence: str
    arguments: Mapping[str, Any]
    risk: Risk = Risk.SAFE
    about: tuple[Resource, ...] = ()
    undo: Undo | None = None
    gates: tuple[str, ...] = ()


class StateFiles(NamedTuple):
    """What a plan of state files has beyond other plans. The first five fields are stored."""

    applied: Sequence[Mapping[str, Any]] = ()
    """The last applied values that the plan changes (`journal/applied.py`)."""
    forgotten: Sequence[str] = ()
    """The names of the last applied values that the plan removes."""
    on_drift: str | None = None
    chosen_reverts: Sequence[str] = ()
    """The names of the records whose drift --revert-drift reverts."""
    planned_at: str = ""
    drift: tuple[Difference, ...] | None = None
    """The drift that the plan reverts or keeps; None until a stored plan is compared again."""
    edits: tuple[Difference, ...] = ()
    command: str = ""
    """The `state apply` command for these files and options."""
    declared: Collection[Resource] = ()
    adopted_topics: Sequence[Topic] = ()
    """The existing topics that the files declare, and that the last apply did not."""


class Plan(NamedTuple):
    """Changes and the steps that bring them about. Without steps the cluster is as wanted, and `notes` say why."""

    title: str
    changes: tuple[Change, ...] = ()
    steps: tuple[Step, ...] = ()
    notes: tuple[str, ...] = ()
    cluster_id: str | None = None
    wants: SnapshotRequest = SnapshotRequest()
    summary: tuple[str, ...] = ()
    """What all steps together amount to, where the steps do not show that."""
    consequences: tuple[Consequence, ...] = ()
    """All warnings and notes: of the planner, of the last assessment, and of the estimates."""
    estimated: Severity | None = None
    """The lowest severity that the estimates have looked for; None before they have run."""
    allowed: frozenset[str] = frozenset()
    """The kinds of harm that the command's own arguments allow, such as --blocking."""
    services: Mapping[str, str] = MappingProxyType({})
    service_ids: Mapping[str, Mapping[str, str]] = MappingProxyType({})
    """The URLs and the identities of the services that the plan was made for."""
    aims: Mapping[str, Any] = MappingProxyType({})
    """What the operator asked for, by kind of resource, as JSON data for that kind's `check_aim`."""
    stages: tuple[Plan, ...] = ()
    """In the plan of a whole playbook: the plan of each change."""
    is_taken_over: bool = False
    """The plan rests on journal entries of another machine, so it is always shown and confirmed."""
    refusal: LogctlError | None = None
    """Why a part of the request is left out. It gives a dry run or an undo its exit code, and is not stored."""
    state_files: StateFiles | None = None
    stored_in: Literal["file", "journal"] | None = None
    """Where the plan was read from, if it was planned earlier."""
    undoes: str | None = None
    """The id of the journalled plan that this plan takes back; not stored."""
    effects: tuple[Effect, ...] = ()
    transitions: tuple[TopicTransition, ...] = ()
    """The assessment adds the effects and the topics' transitions, step by step. Neither is stored."""

    def with_consequences(self, added: Iterable[Consequence]) -> Plan:
        """Return the plan with these consequences after its own."""
        return self._replace(consequences=distinct((*self.consequences, *added))) if (added := tuple(added)) else self

    def allowing(self, *kinds: str) -> Plan:
        """Return the plan with these kinds of harm allowed."""
        return self._replace(allowed=self.allowed.union(kinds))

    def with_estimates(self, estimates: Sequence[Consequence], lowest: Severity = Severity.NOTE) -> Plan:
        """Return the plan with new estimates of at least this severity, in place of the earlier estimates and of the
        consequences that they supersede."""
        by_kind: dict[str, list[Consequence]] = {}
        for entry in estimates:
            by_kind.setdefault(entry.kind, []).append(entry)
        kept = (
            entry
            for entry in self.consequences
            if entry.source is not Source.ESTIMATE
            and not any(estimate.supersedes(entry) for estimate in by_kind.get(entry.kind, ()))
        )
        new = (entry._replace(source=Source.ESTIMATE) for entry in estimates if entry.severity >= lowest)
        return self._replace(consequences=worst_first((*new, *kept)), estimated=lowest)

    def list_limit(self, usual: int) -> int:
        """Return how many items of a list an estimate examines. A plan of state files is reviewed whole."""
        return sys.maxsize if self.state_files else usual

    @property
    def warnings(self) -> tuple[str, ...]:
        """The sentences of the consequences that are warnings, as JSON has them."""
        return tuple(dict.fromkeys(entry.sentence for entry in self.consequences if entry.severity))

    @property
    def not_undone(self) -> tuple[Consequence, ...]:
        return tuple(entry for entry in self.consequences if entry.kind == NOT_UNDONE)

    @property
    def risk(self) -> Risk:
        return max((step.risk for step in self.steps), default=Risk.SAFE)

    @property
    def topics_losing_records(self) -> set[str]:
        """The topics with a destructive deletion among the plan's effects."""
        resources = (effect.resource for effect in self.effects if effect.deletes and effect.risk is Risk.DESTRUCTIVE)
        return {resource.name for resource in resources if resource and resource.kind == "topic"}

    @property
    def implied(self) -> frozenset[Resource]:
        return frozenset(resource for step in self.steps if step.arguments.get(IMPLIED) for resource in step.about)

    def without_implied_changes(self) -> Plan:
        implied = self.implied
        return self._replace(changes=tuple(change for change in self.changes if change.resource not in implied))

    def with_implied_changes(self) -> Plan:
        missing = sorted(self.implied - {change.resource for change in self.changes})
        return self._replace(changes=(*self.changes, *(Change(resource, {}, {}) for resource in missing)))

    def document(self) -> dict[str, Any]:
        """Return the plan as a JSON document without secrets. `plan_files.py` reads the document to carry out the plan
        later."""
        aims = dict(self.aims)  # the previous release refuses an unknown field of a plan, but not an unknown aim
        if (files := self.state_files) and (files.applied or files.forgotten or files.on_drift):
            aims["state_files"] = {"applied": files.applied, "forgotten": files.forgotten, "on_drift": files.on_drift}
            aims["state_files"]["planned_at"] = files.planned_at
        if files and files.chosen_reverts:
            aims["reverted_drift"] = list(files.chosen_reverts)
        if self.allowed:
            aims["allowed"] = sorted(self.allowed)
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
                "warnings": list(self.warnings),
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
    """How a service saves records before their deletion, if a backup store is configured."""

    amend_plan: Callable[[Plan, Session], Plan]
    """Adds SAVE_FIRST to the steps that delete records."""
    save: Callable[[Session, Any, RunningAction], RunningAction]
    """Saves with the value of SAVE_FIRST, and then runs the given step, unless the saving fails."""
    restore_hint: Callable[[Sequence[Step], ClusterTarget, str | None], str]
    """Says how to get back the records that these steps have deleted. Takes the operator's own backup store too."""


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


def merge_plans(title: str, plans: Sequence[Plan], cluster_id: str | None = None) -> Plan:
    """Return the plan that does the steps of these plans in order, with one change for each resource. A plan without
    `wants` is verified by the observers of its resources."""
    changes: dict[Resource, Change] = {}
    steps, requests = list[Step](), list[SnapshotRequest]()
    for plan in plans:
        resources = tuple(change.resource for change in plan.changes)
        steps += [step if step.about else step._replace(about=resources) for step in plan.steps]
        if plan.steps or resources:
            requests.append(SnapshotRequest(resources=resources) if plan.wants == SnapshotRequest() else plan.wants)
        for resource, before, after in plan.changes:
            first = changes.get(resource)
            states = (overlaid(before, first.before), overlaid(first.after, after)) if first else (before, after)
            changes[resource] = Change(resource, *states)
    wants = merged(requests)
    # A topic among `settings` would show only its settings.
    grown = {resource for resource, _, after in changes.values() if "partitions" in (after or ())}
    settings = tuple(entity for entity in wants.settings if Resource(*entity) not in grown)
    return Plan(
        title,
        changes=tuple(changes.values()),
        steps=tuple(steps),
        notes=tuple(note for plan in plans for note in plan.notes),
        consequences=distinct(entry for plan in plans for entry in plan.consequences),
        allowed=frozenset().union(*(plan.allowed for plan in plans)),
        cluster_id=cluster_id,
        wants=wants._replace(settings=settings, configs=wants.configs or settings != wants.settings),
        summary=tuple(line for plan in plans for line in plan.summary),
        aims=_merged_aims([{}, *(plan.aims for plan in plans)]),
    )


def overlaid(state: State, newer: State) -> State:
    """Merge two states of one resource. `newer` decides whether the resource exists, and each value that it has."""
    if not (isinstance(state, Mapping) and isinstance(newer, Mapping)):
        return newer
    return {**state, **{key: overlaid(state.get(key), value) for key, value in newer.items()}}


def _merged_aims(aims: Sequence[Any]) -> Any:
    """Merge mappings by key, and concatenate the lists in them."""
    if isinstance(aims[0], Mapping):
        return {key: _merged_aims([aim[key] for aim in aims if key in aim]) for key in dict.fromkeys(chain(*aims))}
    return list(chain(*aims)) if isinstance(aims[0], list | tuple) else aims[-1]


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


class SimpleOperation(NamedTuple):
    """An operation without arguments to check, made of a request and the function that plans from its snapshot."""

    request: SnapshotRequest
    planner: Callable[[Snapshot], Plan]

    def check(self) -> None: ...

    def wants(self) -> SnapshotRequest:
        return self.request

    def plan(self, snapshot: Snapshot) -> Plan:
        return self.planner(snapshot)
