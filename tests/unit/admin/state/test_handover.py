"""Two owners declare one topic, a topic comes back with fewer partitions, and a plan lacks a right."""

from types import SimpleNamespace

import pytest
from support.fakes.state_site import StateSite, write

from logctl.admin.state import plan_rights
from logctl.admin.state.drift_text import kept_warning
from logctl.admin.state.files import load_state
from logctl.common.errors import AccessDenied

WEEK, QUARTER = {"retention.ms": "7"}, {"retention.ms": "90"}


def rival_warnings(plan):
    return [entry.message for entry in plan.consequences if entry.kind == "declared-twice"]


@pytest.fixture
def handover(tmp_path):
    site = StateSite()
    old = write(tmp_path / "booking/kafka/a.json", "booking", {"t": WEEK, "b1": {}, "b2": {}})
    new = write(tmp_path / "bo/kafka/b.json", "bo-team", {"t": QUARTER, "o1": {}, "o2": {}})
    site.apply(old)
    return site, old, new


def test_an_unchanged_file_does_not_take_back_the_value_of_the_new_owner(handover):
    site, old, new = handover
    assert "owner booking" in rival_warnings(site.apply(new))[0]
    for path in (old, old, new, old, old):
        plan = site.apply(path)
        assert site.topics["t"] == QUARTER
        assert [drift.is_edited for drift in plan.state_files.drift] == [False] * (path == old)
        assert ["owner bo-team" in message for message in rival_warnings(plan)] == [True] * (path == old)
    site.apply(old, reverts=["topic/t"])
    assert site.topics["t"] == WEEK


def test_the_new_owner_edits_freely_after_the_handover(handover):
    site, old, new = handover
    site.apply(new)
    site.apply(old)
    site.apply(write(old, "booking", ["b1", "b2"]), prunes=True)
    site.apply(new)
    plan = site.apply(write(new, "bo-team", {"t": WEEK, "o1": {}, "o2": {}}))
    assert (site.topics["t"], rival_warnings(plan)) == (WEEK, [])


def test_fewer_partitions_than_were_applied_mean_a_new_topic(tmp_path):
    site, path = StateSite(), tmp_path / "a.yaml"
    path.write_text("owner: shop\ntopics: [{name: t, partitions: 3, configs: {retention.ms: 7}}]")
    site.apply(path)
    site.topics["t"] = {}
    sentences = [kept_warning(drift).sentence for drift in site.plan(path).state_files.drift]
    assert len(sentences) == 2
    assert all("created again" in sentence and "adopt" not in sentence for sentence in sentences)


def test_the_hint_says_what_alter_configs_on_the_cluster_allows(tmp_path, monkeypatch):
    path = write(tmp_path / "a.json", "shop", quotas=[{"user": "web", "limits": {"producer_byte_rate": 1}}])
    monkeypatch.setattr(plan_rights, "cluster_operations", lambda *_: 1 << 8)
    cluster = SimpleNamespace(client=SimpleNamespace(principal="User:shop"))
    session, error = SimpleNamespace(cluster=cluster, deadline=SimpleNamespace(renew=lambda: None)), AccessDenied("no")
    plan_rights.name_missing_rights(error, session, load_state([str(path)]))
    assert "every broker's settings" in error.hint


def test_each_plan_names_a_dropped_topic_that_an_export_holds(tmp_path):
    site, file = StateSite(), write(tmp_path / "kafka/a.json", "shop", ["t", "a", "b"])
    site.apply(file)
    site.apply(write(tmp_path / "export.json", "exported", ["t", "other"]))
    write(file, "shop", ["a", "b"])
    for _ in range(2):
        plan = site.apply(file, prunes=True)
        [warning] = plan.warnings
        assert all(words in warning for words in ("topic t", "--take-over exported", "1 other resource"))
        assert "already matches" not in plan.notes[0]
    assert not site.apply(file, prunes=True, take_over=["exported"]).warnings
    assert sorted(site.deleted) == ["other", "t"]
