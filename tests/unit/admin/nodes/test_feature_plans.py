"""Feature levels: reading them, and plans to change them."""

from __future__ import annotations

from typing import Any

import pytest
from support.fakes.move_snapshots import decided, warned_kinds
from support.fakes.scripted import ScriptedCluster
from support.sessions import session_of
from unit.admin.changes.test_plans import snapshot

from logctl.admin.changes.guard import HarmRefused
from logctl.admin.changes.operation import Risk
from logctl.admin.changes.registry import find
from logctl.admin.changes.snapshot import Resource, Snapshot
from logctl.admin.nodes.features import (
    LOWER,
    LOWER_EVEN_SO,
    RAISE,
    ChangeFeatures,
    level_text,
    levels_of_release,
    list_features,
    metadata_level,
    observe_features,
    update_features,
)
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import OperationFailed, UsageError
from logctl.wire import errors
from logctl.wire.messages.api_versions import (
    ApiVersion,
    ApiVersionsResponse,
    FinalizedFeatureKey,
    SupportedFeatureKey,
)
from logctl.wire.messages.update_features import UpdatableFeatureResult, UpdateFeaturesResponse


def at(level: int, name: str = "group.version", lowest: int | None = 0, highest: int | None = 2) -> Snapshot:
    state = {"level": level, "lowest": lowest, "highest": highest}
    return snapshot()._replace(states={Resource("feature", name): state})


def test_levels_have_names() -> None:
    assert metadata_level("33") == metadata_level("4.4-IV2") == metadata_level("4.4") == 33
    assert metadata_level("30") == metadata_level("4.3-IV0") == metadata_level("4.3") == 30
    assert level_text("metadata.version", 7) == "7 (3.3-IV3)"
    assert level_text("metadata.version", 99) == "99"
    assert levels_of_release("3.9") == {
        "metadata.version": 21,
        "kraft.version": 1,
        "transaction.version": 0,
        "group.version": 0,
        "eligible.leader.replicas.version": 0,
        "share.version": 0,
        "streams.version": 0,
    }
    assert levels_of_release("4.1.2")["transaction.version"] == 2
    with pytest.raises(UsageError, match="the feature levels of release"):
        levels_of_release("2.8")


def test_a_level_is_raised_and_can_be_lowered_again() -> None:
    plan = ChangeFeatures({"group.version": 1}).plan(at(0))
    [change], [step] = plan.changes, plan.steps
    assert (change.before, change.after) == ({"level": 0}, {"level": 1})
    assert (step.sentence, step.risk) == ("raise group.version to 1", Risk.DISRUPTIVE)
    assert step.undo is not None
    assert step.undo.arguments == {"levels": {"group.version": 0}, "how": LOWER}


def test_metadata_version_has_no_undo_and_a_warning() -> None:
    plan = ChangeFeatures({"metadata.version": 30}).plan(at(29, "metadata.version", 7, 30))
    assert plan.steps[0].sentence == "raise metadata.version to 30 (4.3-IV0)"
    assert plan.steps[0].undo is None
    assert "level-final" in warned_kinds(plan)


def test_what_may_lose_something_is_destructive() -> None:
    plan = ChangeFeatures({"group.version": 0}, LOWER_EVEN_SO).plan(at(1))
    assert (plan.risk, plan.steps[0].undo) == (Risk.DESTRUCTIVE, None)
    assert warned_kinds(decided(plan)) == ["metadata-lost"]
    with pytest.raises(HarmRefused):
        decided(plan._replace(allowed=frozenset()))


@pytest.mark.parametrize(
    ("arguments", "how"),
    [({}, LOWER), ({"unsafe": True}, LOWER_EVEN_SO), ({"allow": ["metadata-lost"]}, LOWER_EVEN_SO)],
)
def test_allowing_the_loss_of_metadata_does_what_unsafe_does(arguments, how) -> None:
    assert find("cluster", "feature-disable").operation({"features": ["group.version"], **arguments}).how == how


def test_what_is_so_already_is_left_alone() -> None:
    plan = ChangeFeatures({"group.version": 1}).plan(at(1))
    assert (plan.steps, plan.notes) == ((), ("feature group.version is already at level 1",))


@pytest.mark.parametrize(
    ("operation", "there", "says"),
    [
        (
            ChangeFeatures({"group.version": 0}),
            at(1),
            "feature group.version is at level 1, which is above the requested level 0",
        ),
        (
            ChangeFeatures({"group.version": 2}, LOWER),
            at(1),
            "feature group.version is at level 1, which is below the requested level 2",
        ),
        (ChangeFeatures({"group.version": 3}), at(1), "the brokers support levels 0 to 2"),
        (
            ChangeFeatures({"group.version": 3}),
            at(1, lowest=None, highest=None),
            "no level of the feature is supported by all brokers",
        ),
        (ChangeFeatures({"moon.version": 3}), at(1), "this cluster has no feature moon.version"),
    ],
)
def test_what_cannot_be_is_refused(operation: ChangeFeatures, there: Snapshot, says: str) -> None:
    with pytest.raises(OperationFailed, match=says):
        operation.plan(there)


def test_for_a_release_what_is_further_or_unknown_is_left_alone() -> None:
    wanted = ChangeFeatures({"group.version": 0, "share.version": 1}, RAISE, as_far=True)
    assert wanted.plan(at(1)).steps == ()


@pytest.mark.parametrize("operation", [ChangeFeatures({}), ChangeFeatures({"a": -1})])
def test_wrong_arguments_are_refused_before_any_request(operation: ChangeFeatures) -> None:
    with pytest.raises(UsageError):
        operation.check()


# -- brokers that differ, and refusals ---------------------------------------------------------------------------------


def versions(highest: int, epoch: int, level: int) -> Any:
    def answer(request: Any, version: int) -> ApiVersionsResponse:
        keys = [ApiVersion(api_key=key, min_version=0, max_version=top) for key, top in ((3, 13), (18, 4), (57, 2))]
        return ApiVersionsResponse(
            api_keys=keys,
            supported_features=[SupportedFeatureKey(name="group.version", min_version=0, max_version=highest)],
            finalized_features_epoch=epoch,
            finalized_features=[
                FinalizedFeatureKey(name="group.version", max_version_level=level, min_version_level=0)
            ],
        )

    return answer


def test_the_range_is_that_of_all_brokers_and_the_level_that_of_the_newest_epoch() -> None:
    with ScriptedCluster(1, 2) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        scripted.brokers[1].answer("ApiVersions", versions(highest=3, epoch=7, level=1))
        scripted.brokers[2].answer("ApiVersions", versions(highest=2, epoch=8, level=2))
        found = list_features(Cluster(client), Deadline(10))
        [feature] = found.found
        assert (feature.lowest, feature.highest, feature.level, found.epoch) == (0, 2, 2, 8)
        seen = observe_features(session_of(Cluster(client), Deadline(10)), ("group.version", "moon.version"))
        assert seen.states == {"group.version": {"level": 2, "lowest": 0, "highest": 2}}


def test_a_refusal_is_reported_for_each_feature_and_a_dry_run_changes_nothing() -> None:
    def refuse(request: Any, version: int) -> UpdateFeaturesResponse:
        assert request.validate_only
        return UpdateFeaturesResponse(error_code=errors.INVALID_UPDATE_VERSION, error_message="too high")

    with ScriptedCluster(1) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        scripted.pose_as_apache_kafka()
        scripted.answer("UpdateFeatures", refuse)
        outcomes = update_features(session_of(Cluster(client), Deadline(10)), {"levels": {"a": 9}, "how": RAISE}, True)
        assert str(outcomes[Resource("feature", "a")]) == "cannot change a: INVALID_UPDATE_VERSION: too high"


def test_an_old_controller_cannot_try_and_answers_for_each_feature() -> None:
    def answer(request: Any, version: int) -> UpdateFeaturesResponse:
        assert version == 0
        return UpdateFeaturesResponse(results=[UpdatableFeatureResult(feature="a", error_code=96, error_message="no")])

    with ScriptedCluster(1) as scripted, Client(parse_addresses(scripted.bootstrap)) as client:
        scripted.pose_as_apache_kafka()
        scripted.answer("UpdateFeatures", answer)
        scripted.brokers[1].versions["UpdateFeatures"] = (0, 0)
        arguments = {"levels": {"a": 9, "b": 1}, "how": RAISE}
        assert update_features(session_of(Cluster(client), Deadline(10)), arguments, True) == {}
        outcomes = update_features(session_of(Cluster(client), Deadline(10)), arguments, False)
        assert "FEATURE_UPDATE_FAILED" in str(outcomes[Resource("feature", "a")])
        assert outcomes[Resource("feature", "b")] is None
