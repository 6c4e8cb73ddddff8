"""Which checks and notes the commands status, verify and failover of a mirror add."""

from types import SimpleNamespace
from unittest.mock import Mock

import pytest
from support.fakes.fixed_results import commands_in, fix_results, fixed_session, offline_session

from logctl.admin.changes.consequence import warning
from logctl.admin.changes.operation import Plan
from logctl.common.errors import UsageError
from logctl.services.mirror.admin import (
    account_schemas,
    failover,
    finding,
    record_schemas,
    schemas,
    status,
)
from logctl.services.mirror.admin.verify import command as verify
from logctl.services.mirror.model.account import SourceAccount
from logctl.services.mirror.model.control import MirrorControl


@pytest.mark.parametrize(("stored_ms", "count"), [(1, 0), (None, None)])
def test_the_list_claims_that_nothing_is_left_behind_only_by_a_stored_account(monkeypatch, stored_ms, count):
    account = SourceAccount(())._replace(stored_ms=stored_ms)
    fix_results(monkeypatch, status, mirror_account=account, account_lines=[])
    figures = SimpleNamespace(mirror=("dr", Mock(), MirrorControl("dr", {})), rows=list, running=[], state="running")
    listed = status._listed(None, figures)
    assert (listed["left_behind"], listed["access_left_behind"]) == (count, count)


@pytest.mark.parametrize(("by_partition", "advice"), [(True, [None, "resume"]), (False, ["of all"])])
def test_the_status_has_a_row_per_topic_or_partition(monkeypatch, by_partition, advice):
    rows = [{"topic": "orders", "stopped": 0, "advice": text} for text in (None, "resume")]
    figures = Mock(rows=lambda: rows, partitions=list, failures={}, account=lambda _: SourceAccount(()))
    fix_results(monkeypatch, status, mirror_name="dr", read_mirror=None, _MirrorFigures=figures, _notes=[])
    fix_results(monkeypatch, status, _reported_problems=[], _by_topic=[rows[1] | {"advice": "of all"}])
    view = status.mirror_status(fixed_session(), "dr", by_partition=by_partition, is_source_lost=True)
    assert [row["advice"] for row in view.items] == advice


@pytest.mark.parametrize("has_two_registries", [False, True])
def test_verify_compares_schema_ids_only_between_two_registries(monkeypatch, has_two_registries):
    fix_results(monkeypatch, record_schemas, compares_registries=has_two_registries, SchemaIdCheck="check")
    fix_results(monkeypatch, schemas, mirror_registries=())
    assert verify._schema_id_check(offline_session(), Mock(), None) == ("check" if has_two_registries else None)


@pytest.mark.parametrize(("unmapped", "commands"), [(0, []), (3, ["mirror verify first"])])
def test_verify_names_the_earlier_mirror_of_records_that_it_cannot_compare(monkeypatch, unmapped, commands):
    fix_results(monkeypatch, verify, earlier_mirrors={"orders": ("first",)})
    notes = verify._earlier_notes(fixed_session(), Mock(), [{"topic": "orders", "unmapped": unmapped}])
    assert commands_in(" ".join(notes)) == commands


@pytest.mark.parametrize("stage", [failover.FailoverStage.ACTIVE, failover.FailoverStage.STOPPED])
def test_a_failover_warns_of_schemas_until_the_mirror_has_stopped(monkeypatch, stage):
    mirror = SimpleNamespace(name="dr", definition=None, control=MirrorControl("dr", {}))
    silent = ("_loss_warnings", "account_warnings", "acl_warnings", "_uncopied_warnings", "account_lines")
    fix_results(monkeypatch, failover, **{name: [] for name in (*silent, "handover_plans", "held_back_plans")})
    fix_results(monkeypatch, failover, find_mirror=mirror, failover_stage=stage, plan_groups=Mock(failures={}))
    fix_results(monkeypatch, failover, _groups_plan=Plan(""))
    fix_results(monkeypatch, failover.FailOverMirror, _decided_account=(SourceAccount(()), set()))
    fix_results(monkeypatch, record_schemas, schema_warnings=[doubt := warning("schemas-in-doubt", "schemas")])
    [plan] = failover.FailOverMirror(is_source_lost=True).resolve(fixed_session())
    assert (doubt in plan.consequences) == (stage is failover.FailoverStage.ACTIVE)


@pytest.mark.parametrize(("finished", "named"), [("", []), ("m1", ["m2", "m3"]), ("m1 m2 m3", [])])
def test_among_several_mirrors_the_hint_narrows_the_choice_to_the_unfinished(monkeypatch, finished, named):
    monkeypatch.setattr(finding, "_has_failed_over", lambda _, name: name in finished)
    with pytest.raises(UsageError) as refusal:
        finding._only_unfinished(None, names := ["m1", "m2", "m3"])
    assert [name for name in names if name in refusal.value.hint] == named


@pytest.mark.parametrize(("is_earlier_release", "stays_missing"), [(True, True), (False, False)])
def test_one_schema_that_an_earlier_release_never_copies_is_no_lag(monkeypatch, is_earlier_release, stays_missing):
    fix_results(monkeypatch, account_schemas, copies_as_0_4=is_earlier_release, has_denied_extras=False)
    plan = SimpleNamespace(missing=[Mock(subject="orders-value"), Mock(subject="other")], unrelated={"other"})
    assert account_schemas._stays_missing(plan, MirrorControl("dr", {})) == stays_missing
