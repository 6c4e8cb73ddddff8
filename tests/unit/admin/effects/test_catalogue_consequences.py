"""Every change of the catalogue has consequences, or is listed here with the reason why it has none."""

from __future__ import annotations

from logctl.admin.changes.registry import RegisteredChange, changes
from logctl.admin.changes.resource_kinds import Estimator, kind_modules, resource_kind
from logctl.admin.effects.estimators import ESTIMATORS

THROTTLE = "it changes only the speed of moves; a rate that would stop them is a warning of the plan"
BOTH_CLUSTERS = "its losses are read from both clusters while it is planned, and are in the plan's steps and warnings"
QUERY_STATE = (
    "the planner reads the definitions, and its steps and warnings name the state and the records that are lost"
)
WITHOUT_CONSEQUENCES = {
    "reassign throttle set": THROTTLE,
    "reassign throttle clear": THROTTLE,
    "compact restore": "it puts back the cleaner's settings that an interrupted trigger left",
    "audit close": "it changes only the journal; its plan warns of the settings that the work has left",
    "node start": "it interrupts no client, and no broker may be running to be asked",
    "cluster quorum-recover": "no broker runs; its plan warns of the metadata and the records that may be lost",
    "connector resume": "the connector continues from its offsets",
    "connector log-level": "it changes only what workers log",
    "schema register": "it adds a version, and the planner refuses an incompatible one",
    "mirror failover": BOTH_CLUSTERS,
    "mirror resume": BOTH_CLUSTERS,
    "mirror delete": BOTH_CLUSTERS,
    "query apply": QUERY_STATE,
    "query terminate": QUERY_STATE,
    "query restart": QUERY_STATE,
    "query pause": "the query keeps its offsets and its state",
    "query resume": "the query continues from its offsets",
    "backup create": "it only reads the cluster",
    "backup prune": "its plan names the topics whose last copy is removed",
    "tier repair": "it uploads segments that remote storage lacks, and deletes nothing",
}


def assessors_of(change: RegisteredChange) -> set[Estimator]:
    kinds = {action.partition(".")[0] for action in change.actions.split()}
    return {assess for kind in kinds for assess in ESTIMATORS.get(kind, resource_kind(kind).consequences)}


def test_every_change_has_consequences_or_a_reason() -> None:
    assert [
        change.name for change in changes() if not (assessors_of(change) or change.name in WITHOUT_CONSEQUENCES)
    ] == []
    assert WITHOUT_CONSEQUENCES.keys() <= {change.name for change in changes()}


def test_the_kinds_with_wide_consequences_are_those_with_listed_estimators():
    assert {kind for kind in kind_modules() if resource_kind(kind).has_wide_consequences} == ESTIMATORS.keys()
