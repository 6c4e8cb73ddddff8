"""Mutes: which causes they cover, and their file."""

import pytest
from support.fakes.cluster_views import SOUND, WITHOUT_2, causes, topic

from logctl.admin.health.causes.mutes import Mute, mutes_at, mutes_for
from logctl.admin.journal.team_topics import discover_in
from logctl.client.routing import Cluster, Metadata
from logctl.common.errors import OperationFailed

LAGGING = SOUND._replace(topics=topic("a", isr=(1, 2)))


@pytest.fixture(autouse=True)
def state_folder(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path))


@pytest.mark.parametrize(
    ("subject", "view", "worse"),
    [
        ("broker 2", WITHOUT_2, WITHOUT_2._replace(min_isr={"topic-00": 3})),
        ("cluster", LAGGING, SOUND._replace(topics=topic("a", 1, isr=()))),
        ("cluster", LAGGING, SOUND._replace(topics=topic("a", 4, isr=(1, 2)))),
    ],
    ids=["writes fail", "more severe", "more partitions"],
)
def test_a_mute_does_not_cover_a_cause_that_has_become_worse(subject, view, worse):
    [mute] = mutes_for(subject, causes(view), 77)
    for state, until_ms in ((view, 77), (worse, None)):
        [cause] = causes(state, mutes={mute.name: mute})
        assert (cause["name"], cause["muted_until_ms"]) == (mute.name, until_ms)


def unshared(cluster_id):
    cluster = Cluster(None)
    cluster.cluster_id = cluster_id
    discover_in(cluster, Metadata(cluster_id, 1, {}, []))
    return cluster


def test_a_mute_belongs_to_one_cluster_and_expires():
    mutes_at(0).add(unshared("a"), [Mute("short", 10), Mute("long", 20)])
    mutes_at(0).remove(unshared("b"), ["long"])
    assert [list(mutes_at(now_ms).read(unshared("a"))) for now_ms in (9, 10, 20)] == [["long", "short"], ["long"], []]
    assert mutes_at(0).read(unshared("b")) == {}


@pytest.mark.parametrize("content", ["", "[]", '{"a": 1}', '{"a": [{}]}', '{"a": ["x"]}'])
def test_a_damaged_file_is_reported_and_kept(tmp_path, content):
    mutes_at(0).add(unshared("a"), [])
    (path := tmp_path / "logctl" / "mutes.json").write_text(content)
    with pytest.raises(OperationFailed, match="the file is damaged"):
        mutes_at(0).add(unshared("a"), [Mute("name", 10)])
    assert path.read_text() == content


@pytest.mark.parametrize(("kind", "is_noted"), [("group-stalled", True), ("group-falling-behind", False)])
def test_a_mute_from_a_single_sample_covers_the_warning_that_a_watcher_gives(kind, is_noted):
    warning = {"name": f"{kind} group a", "kind": kind, "subject": "group a", "severity": "warning", "extent": 1}
    mutes = mutes_for("group a", [warning | {"severity": "info"}] if is_noted else [], 77)
    assert any(mute.name == warning["name"] and mute.covers(warning) for mute in mutes)


@pytest.mark.parametrize("name", ["group-stopped nightly", "group-stopped topic nightly"])
def test_a_name_that_no_cause_can_have_is_refused(name):
    with pytest.raises(OperationFailed):
        mutes_for(name, [], 77)
