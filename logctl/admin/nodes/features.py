"""Feature levels: what the brokers could run, what the cluster agreed to run, and raising or lowering that.

A level determines which records may be in the metadata log and which fields in requests (KIP-584, KIP-778). What each
broker supports and what is finalized comes with its ApiVersions; UpdateFeatures changes it. Raising metadata.version
cannot be undone on most clusters, so a plan has an undo for the other features alone.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypedDict

from logctl.admin.changes.action import action
from logctl.admin.changes.consequence import Consequence, warning
from logctl.admin.changes.consequence_classes import allowed_kinds
from logctl.admin.changes.operation import Change, Plan, Risk, Step, Undo
from logctl.admin.changes.resource_kinds import ResourceKind
from logctl.admin.changes.snapshot import ObservedStates, Resource, Snapshot, SnapshotRequest, State
from logctl.admin.contexts.session import Session
from logctl.client.admin.cluster import update_feature_levels
from logctl.client.capabilities import ask_each
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.advice import Command
from logctl.common.errors import LogctlError, OperationFailed, UsageError
from logctl.tier.names import PLUGIN_FEATURE_LEVELS

if TYPE_CHECKING:
    from logctl.wire.messages.api_versions import ApiVersionsResponse

METADATA_VERSION: Final = "metadata.version"

_LEVELS: Final = (
    *("3.0-IV1", "3.1-IV0", "3.2-IV0", "3.3-IV0", "3.3-IV1", "3.3-IV2", "3.3-IV3", "3.4-IV0", "3.5-IV0", "3.5-IV1"),
    *("3.5-IV2", "3.6-IV0", "3.6-IV1", "3.6-IV2", "3.7-IV0", "3.7-IV1", "3.7-IV2", "3.7-IV3", "3.7-IV4", "3.8-IV0"),
    *("3.9-IV0", "4.0-IV0", "4.0-IV1", "4.0-IV2", "4.0-IV3", "4.1-IV0", "4.1-IV1", "4.2-IV0", "4.2-IV1", "4.3-IV0"),
    *("4.4-IV0", "4.4-IV1", "4.4-IV2"),
)
"""Names of the levels of metadata.version, from 1 on."""

_SINCE: Final = {
    "kraft.version": {(3, 9): 1},
    "transaction.version": {(4, 0): 2},
    "group.version": {(4, 0): 1},
    "eligible.leader.replicas.version": {(4, 1): 1},
    "share.version": {(4, 2): 1, (4, 4): 2},
    "streams.version": {(4, 2): 1},
}
"""Feature -> at which level a new cluster runs it, from which release of Apache Kafka on."""

_NO_RETURN: Final = "once metadata.version is raised, older brokers cannot join, and a downgrade may be impossible"
_NO_PLUGIN: Final = (
    "if you later switch the nodes to Apache Kafka, the new level requires release 4.4, which "
    "cannot load the tiered storage plugin that logctl downloads: tiered topics would need your own build of the plugin"
)

METADATA_LOST: Final = "metadata-lost"
RAISE, LOWER, LOWER_EVEN_SO = 1, 2, 3
"""What a change may do, as the protocol has it; the last may lose what the lower level cannot keep."""


class UpdateArguments(TypedDict):
    levels: Mapping[str, int]
    how: int


class Feature(NamedTuple):
    """`lowest` and `highest`: what every broker that answered can run, None where they have no level in common;
    `level`: what the cluster runs, 0 for none."""

    name: str
    lowest: int | None
    highest: int | None
    level: int


class Features(NamedTuple):
    """All features by name. `epoch` counts changes, None if not reported."""

    found: tuple[Feature, ...]
    epoch: int | None
    failures: Mapping[str, LogctlError]
    cluster_id: str | None


def level_text(name: str, level: int) -> str:
    """'30 (4.3-IV0)' for a level of metadata.version, the number alone for others."""
    known = release_of(level) if name == METADATA_VERSION else None
    return str(level) if known is None else f"{level} ({known})"


def release_of(level: int) -> str | None:
    """'4.3-IV0' for level 30 of metadata.version; None for a level that this version does not know."""
    return _LEVELS[level - 1] if 1 <= level <= len(_LEVELS) else None


def levels_of_release(release: str) -> dict[str, int]:
    """The levels that a cluster begun with that release of Apache Kafka ('4.1') runs at. Raises UsageError."""
    found = re.fullmatch(r"(\d+)\.(\d+)(\.\d+)?", release.strip())
    wanted = f"{found[1]}.{found[2]}-" if found else ""
    of_metadata = [number for number, name in enumerate(_LEVELS, 1) if found and name.startswith(wanted)]
    if found is None or not of_metadata:
        known = f"{_LEVELS[0].partition('-')[0]} to {_LEVELS[-1].partition('-')[0]}"
        raise UsageError(
            f"logctl does not know the feature levels of release {release}", f"choose a Kafka release from {known}"
        )
    place = int(found[1]), int(found[2])
    others = {
        name: max((level for since, level in levels.items() if since <= place), default=0)
        for name, levels in _SINCE.items()
    }
    return {METADATA_VERSION: of_metadata[-1], **others}


def _unknown_feature(name: str) -> OperationFailed:
    release = ".".join(map(str, min(_SINCE[name]))) if name in _SINCE else ""
    since = f", which Apache Kafka uses from release {release} on" if release else ""
    return OperationFailed(
        f"this cluster has no feature {name}{since}", f"run {Command('cluster features')} to list the features"
    )


def metadata_level(text: str) -> int:
    """'30', '4.3-IV0' or '4.3' as a level of metadata.version. Raises UsageError."""
    if text.isdecimal():
        return int(text)
    if text in _LEVELS:
        return _LEVELS.index(text) + 1
    return levels_of_release(text)[METADATA_VERSION]


# -- looking -----------------------------------------------------------------------------------------------------------


def list_features(cluster: Cluster, deadline: Deadline) -> Features:
    """Ask every broker what it supports, and the newest of the answers what is finalized."""
    metadata = cluster.refresh(deadline)
    gathered = ask_each(cluster, deadline)
    answers = [answer for answer in gathered.answers.values() if not answer.error_code]
    failures = {f"broker {node}": error for node, error in gathered.missing.items()}
    if not answers:
        raise next(iter(gathered.missing.values()))
    newest = max(answers, key=lambda answer: answer.finalized_features_epoch)
    levels = {one.name: one.max_version_level for one in newest.finalized_features}
    supported = [supported_by(answer) for answer in answers]
    names = sorted({name for ranges in supported for name in ranges} | levels.keys())
    found = tuple(Feature(name, *_common(name, supported), levels.get(name, 0)) for name in names)
    epoch = newest.finalized_features_epoch
    return Features(found, epoch if epoch >= 0 else None, failures, metadata.cluster_id)


def supported_by(answer: ApiVersionsResponse) -> dict[str, tuple[int, int]]:
    """Feature -> the levels a broker can run, of its ApiVersions answer."""
    return {one.name: (one.min_version, one.max_version) for one in answer.supported_features}


def _common(name: str, supported: Iterable[Mapping[str, tuple[int, int]]]) -> tuple[int | None, int | None]:
    ranges = [one.get(name, (0, 0)) for one in supported]
    lowest, highest = max(low for low, _ in ranges), min(high for _, high in ranges)
    return (lowest, highest) if lowest <= highest else (None, None)


def observe_features(session: Session, names: tuple[str, ...]) -> ObservedStates:
    """The state of each feature: its level, and what the brokers can run."""
    known = {one.name: one for one in list_features(session.cluster, session.deadline).found}
    states: dict[str, State] = {
        name: {"level": known[name].level, "lowest": known[name].lowest, "highest": known[name].highest}
        for name in names
        if name in known
    }
    return ObservedStates(states, {})


# -- changing ----------------------------------------------------------------------------------------------------------


def levels_wanted(levels: Mapping[str, str], release: str | None) -> dict[str, int]:
    """Feature -> level, one by one or as a release has them. Raises UsageError."""
    if release is not None:
        if levels:
            raise UsageError("give either --release or FEATURE=LEVEL arguments, not both")
        return levels_of_release(release)
    for name, level in levels.items():
        if name != METADATA_VERSION and not level.isdecimal():
            raise UsageError(f"{name}={level}: the feature level must be a number")
    return {name: metadata_level(level) if name == METADATA_VERSION else int(level) for name, level in levels.items()}


def lowering(unsafe: bool, allow: Iterable[str]) -> int:
    """Return how features are lowered. Only the controller knows whether metadata is lost, so the request itself must
    allow that. Raises UsageError for an unknown kind of harm."""
    return LOWER_EVEN_SO if METADATA_LOST in allowed_kinds(allow) or unsafe else LOWER


class ChangeFeatures(NamedTuple):
    """Bring features to the levels given; 0 switches one off. `how`: RAISE, LOWER or LOWER_EVEN_SO. With `as_far`
    features that the cluster does not know, or that are further already, are left alone."""

    levels: Mapping[str, int]
    how: int = RAISE
    as_far: bool = False

    def check(self) -> None:
        """Raises UsageError."""
        if not self.levels:
            raise UsageError("no feature was named", f"run {Command('cluster features')} to list the features")
        for name, level in self.levels.items():
            if not 0 <= level <= 32767:
                raise UsageError(f"{name}={level}: the feature level must be from 0 to 32767")

    def wants(self) -> SnapshotRequest:
        return SnapshotRequest(resources=tuple(Resource("feature", name) for name in self.levels))

    def plan(self, snapshot: Snapshot) -> Plan:
        self.check()
        snapshot.raise_any_failure()
        changes: list[Change] = []
        notes: list[str] = []
        for name, level in self.levels.items():
            resource = Resource("feature", name)
            state = snapshot.states.get(resource)
            if state is not None and self._concerns(name, state, level, notes):
                changes.append(Change(resource, {"level": state["level"]}, {"level": level}))
            elif state is None and not self.as_far:
                raise _unknown_feature(name)
        verb = "raise" if self.how == RAISE else "lower"
        title = f"{verb} feature levels"
        if not changes:
            return Plan(title, notes=tuple(notes))
        steps, warnings = (self._step(verb, changes),), self._warnings(changes)
        plan = Plan(title, tuple(changes), steps, tuple(notes), consequences=warnings, wants=self.wants())
        return plan.allowing(METADATA_LOST) if self.how == LOWER_EVEN_SO else plan

    def _concerns(self, name: str, state: Mapping[str, Any], level: int, notes: list[str]) -> bool:
        """Is there something to do for the feature? Raises OperationFailed where it cannot be done."""
        now = state["level"]
        if now == level:
            notes.append(f"feature {name} is already at level {level_text(name, level)}")
            return False
        if (now > level) == (self.how == RAISE):
            if self.as_far:
                return False
            other = "feature-downgrade" if self.how == RAISE else "feature-upgrade"
            raise OperationFailed(
                f"feature {name} is at level {level_text(name, now)}, which is {'above' if now > level else 'below'} "
                f"the requested level {level}",
                f"run {Command(t'cluster {other}')} to {'lower' if now > level else 'raise'} the level of feature "
                f"{name}",
            )
        _check_range(name, state, level)
        return True

    def _step(self, verb: str, changes: list[Change]) -> Step:
        wanted = {change.resource.name: (change.after or {})["level"] for change in changes}
        before = {change.resource.name: (change.before or {})["level"] for change in changes}
        risk = Risk.DESTRUCTIVE if self.how == LOWER_EVEN_SO else Risk.DISRUPTIVE
        return Step(
            update_features.name,
            f"{verb} {_levels(wanted)}",
            UpdateArguments(levels=wanted, how=self.how),
            risk,
            tuple(change.resource for change in changes),
            None if METADATA_VERSION in wanted or self.how == LOWER_EVEN_SO else self._undo(before),
        )

    def _undo(self, before: Mapping[str, int]) -> Undo:
        back = LOWER if self.how == RAISE else RAISE
        verb = "lower" if back == LOWER else "raise"
        arguments = UpdateArguments(levels=dict(before), how=back)
        return Undo(update_features.name, f"{verb} {_levels(before)}", arguments, Risk.DISRUPTIVE)

    def _warnings(self, changes: list[Change]) -> tuple[Consequence, ...]:
        if self.how == LOWER_EVEN_SO:
            return (warning(METADATA_LOST, "metadata that the lower feature level cannot represent will be lost"),)
        levels = {resource.name: range((old or {})["level"], (new or {})["level"]) for resource, old, new in changes}
        warnings = []
        if self.how == RAISE and METADATA_VERSION in levels:
            warnings.append(warning("level-final", _NO_RETURN))
        if any(last in levels.get(name, ()) for name, last in PLUGIN_FEATURE_LEVELS.items()):
            warnings.append(warning("tier-unusable", _NO_PLUGIN))
        return tuple(warnings)


def _check_range(name: str, state: Mapping[str, Any], level: int) -> None:
    lowest, highest = state["lowest"], state["highest"]
    if level and (lowest is None or not lowest <= level <= highest):
        can = (
            "no level of the feature is supported by all brokers"
            if lowest is None
            else f"the brokers support levels {lowest} to {highest}"
        )
        raise OperationFailed(
            f"feature {name} cannot be set to level {level}: {can}",
            "choose a supported feature level, or upgrade the brokers first",
        )


def _levels(levels: Mapping[str, int]) -> str:
    return ", ".join(f"{name} to {level_text(name, level)}" for name, level in levels.items())


@action("feature.update", apis=("UpdateFeatures",), sets_at_once=True)
def update_features(session: Session, arguments: UpdateArguments, dry: bool) -> dict[Resource, LogctlError | None]:
    """The action of a ChangeFeatures' step. `dry`: the controller validates only, where it can (UpdateFeatures 1)."""
    refusals = update_feature_levels(
        session.cluster, arguments["levels"], arguments["how"], session.deadline, validate_only=dry
    )
    return {Resource("feature", name): error for name, error in refusals.items()}


FEATURE_KIND: Final = ResourceKind(
    "feature",
    actions=(update_features,),
    observe=observe_features,
    has_wide_consequences=True,
    shown_by="cluster features",
)
