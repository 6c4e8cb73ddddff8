"""What the plan of a restore needs and says, by the state of its target and by its points."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.fakes.fixed_results import fix_results, fixed_session, listed_topic

from logctl.admin.changes.consequence import warning
from logctl.admin.changes.guard import unallowed
from logctl.admin.changes.operation import Plan
from logctl.admin.contexts.target import ClusterTarget, ConnectionSettings
from logctl.common.errors import AccessDenied, Declined, OperationFailed
from logctl.services.backup.admin import (
    restore,
    restore_advice,
    restore_run,
    restore_settings,
    restore_topic,
)
from logctl.services.backup.admin.refusals import PartialRestore
from logctl.services.backup.admin.restore_target import TargetState
from logctl.services.backup.admin.restore_topic import TopicOptions, TopicPlanner

STORE = {"url": "s3://b", "settings": {}}
DRIFT = warning("restore-drifts", "drifts")


@pytest.fixture
def planned(monkeypatch):
    """Returns the planner of a topic of 50 bytes after its plan. `state`: of the existing topic, if any."""

    def planner_of(state, *, may_write=True, extents=1, replicas=3, name=None):
        selected = SimpleNamespace(saved={"groups": {}, "replication_factor": 1}, warnings=[])
        fix_results(
            monkeypatch,
            restore_topic,
            existing_topic=state and SimpleNamespace(**vars(listed_topic("orders")), replication_factor=1),
            content_of=SimpleNamespace(selected=selected, source={}, partition_count=1),
            extents_of=[None] * extents,
            total_bytes=50,
            RestoreLedger=None,
            RestoreConsumers=Mock(warnings=lambda _: []),
            choose_protection=SimpleNamespace(by_brokers=True, sentence=lambda *_, **__: ""),
            replace_command=SimpleNamespace(words=[]),
            is_unfinished=False,
            topic_operations={"orders": 1 << (4 if may_write else 3)},
            state_file_warnings=[DRIFT],
            final_changes={},
            **dict.fromkeys(("until_warnings", "in_place_warnings", "_other_settings", "refuse_producers"), ()),
        )
        fix_results(
            monkeypatch,
            TopicPlanner,
            _checked_state=state,
            _is_restored=False,
            _final_topic=({"replication_factor": replicas, "configs": {}}, SimpleNamespace(raised_from={})),
            _plan_of=Plan(""),
            **{name: {} for name in ("_check_objects", "_restorable", "_readers", "_interim_configs")},
            **dict.fromkeys(("_group_warnings", "_rules_warnings"), ()),
        )
        session = fixed_session(is_read_only=False, client=SimpleNamespace(principal="User:ann"))
        planner = TopicPlanner(session, Mock(), {"topic": "orders"}, TopicOptions(name))
        planner.plan(STORE)
        return planner

    return planner_of


@pytest.mark.parametrize("state", [None, TargetState.EMPTY])
def test_a_restore_that_writes_records_is_refused_with_the_missing_grant(planned, state):
    with pytest.raises(AccessDenied) as denial:
        planned(state, may_write=False)
    assert "--principal User:ann --topic orders --operation write" in denial.value.hint


def test_a_restore_that_writes_no_record_needs_no_write_right(planned):
    assert planned(TargetState.ALIKE, may_write=False).needed_bytes == 0
    planned(None, may_write=False, extents=0)


@pytest.mark.parametrize(
    ("state", "replicas", "needed_bytes", "sets_settings"),
    [
        (None, 3, 150, True),
        (None, None, 50, True),
        (TargetState.USED, 2, 100, True),
        (TargetState.BEGUN, 3, 0, True),
        (TargetState.ALIKE, 3, 0, False),
    ],
)
def test_only_a_whole_copy_needs_room_and_a_comparison_ignores_state_files(
    planned, state, replicas, needed_bytes, sets_settings
):
    planner = planned(state, replicas=replicas)
    assert (planner.needed_bytes, DRIFT in planner._warnings) == (needed_bytes, sets_settings)


@pytest.mark.parametrize(("name", "is_advised"), [(None, True), ("copy", False)])
def test_producers_need_a_restart_only_after_a_restore_under_the_saved_name(planned, name, is_advised):
    kinds = [entry.kind for entry in planned(None, name=name)._warnings]
    assert ("producers-need-restart" in kinds) == is_advised


@pytest.mark.parametrize(
    ("is_tiered", "refused", "blames_tiering"),
    [("true", "true", True), ("true", "true false", False), ("other", "other", False)],
)
def test_tiering_is_blamed_only_if_the_cluster_accepts_the_topic_without_it(
    monkeypatch, is_tiered, refused, blames_tiering
):
    error, switch = OperationFailed("refused"), restore_settings.TOPIC_SWITCH
    error.kafka_name = "INVALID_CONFIG"
    fix_results(monkeypatch, restore_settings, may_validate=True, age_and_size=(), limits_for={})
    fix_results(monkeypatch, restore_settings.SettingsChoice, _read_defaults={})
    choice = restore_settings.SettingsChoice(fixed_session(), {"name": "t"}, None)
    choice._refusal = lambda configs: error if configs[switch] in refused.split() else None
    with pytest.raises(OperationFailed):
        choice.final(None, {switch: is_tiered}, ())
    assert (f"--config {switch}=" in error.hint) == blames_tiering


def test_a_partial_restore_is_refused():
    accepted = SimpleNamespace(plan=lambda _: Plan(""))
    [refusal] = unallowed(PartialRestore(accepted, {"orders": Declined("no")}).plan(None), ())
    assert (refusal.kind, refusal.fields) == ("restore-refused", {"topic": "orders"})


@pytest.mark.parametrize(
    ("of_context", "until_ms", "options"),
    [("s3://b", None, set()), ("s3://b", 0, {"--until", "@0"}), ("s3://other", None, {"--store", "s3://b"})],
)
def test_an_advised_restore_keeps_the_time_and_the_store(of_context, until_ms, options):
    settings = ConnectionSettings((), context=SimpleNamespace(name="c", backup_store=of_context))
    command = restore_advice.restore_command(
        SimpleNamespace(target=ClusterTarget(), connection_settings=settings), STORE, until_ms, {}
    )
    assert set(command.words) - {"backup", "restore"} == options


@pytest.mark.parametrize(("failures", "count"), [([], 0), (["topic logs is lost"], 0), (["topic orders is lost"], 1)])
def test_a_restore_lacks_the_records_that_a_later_point_could_not_save(failures, count):
    points = [{"id": "p1", "failures": []}, {"id": "p2", "failures": failures}]
    source = {"topic": "orders", "base": "p1", "following": None, "until_ms": None}
    assert len(list(restore._lacks(points, source))) == count


@pytest.mark.parametrize("acls", [False, True])
def test_a_restore_warns_of_revoked_acls_only_if_it_restores_acls(monkeypatch, acls):
    fix_results(monkeypatch, restore, open_backups=Mock(lost_point_warnings=list), _index_with=None)
    fix_results(monkeypatch, restore, _source_warnings=[], namesake_warnings=[], service_plans=[])
    fix_results(
        monkeypatch,
        restore.RestoreRequest,
        _chosen_source={"topic": "orders", "base": "p1", "following": None},
        _topic_plans=({"orders": Plan("")}, {}),
        _access=[restore.ImportQuotas(()), *[restore.Grant(())] * acls],
        _names=["orders"],
        _schemas=Plan(""),
        _points=[{"id": "p1", "cluster_id": "lost"}],
        _replace_command=None,
    )
    monkeypatch.setattr(restore, "CombinedOperation", lambda _, operations: operations[0].plan(None))
    request = restore.RestoreRequest(Mock(), (), None, None, TopicOptions(), True, acls, True, {}, (), False)
    kinds = [entry.kind for entry in request.resolve(fixed_session()).consequences]
    assert ("revoked-acls-restored" in kinds) == acls


def test_a_restore_declares_its_topic_once_that_is_known():
    assert restore_run._restored_topic({"topic": {"name": "t"}}).created == {"name": "t"}
    assert not restore_run._restored_topic({"label": "of a deletion"}).created
