"""The tests of the data that `v0.6.0/write_data.py` lists, for that release and each later release."""

import json
import subprocess

import pytest
from released.archives import Opened, opened, unpack
from released.clients import values
from released.since_v0_5_0 import *  # noqa: F403 - the tests, their fixtures and `pytestmark`

from logctl.admin.rules.published import last_read_rules

TEAM, UNSHARED, RECOVERED = "127.0.0.1:9620", "127.0.0.1:9621", "127.0.0.1:9622"


@pytest.fixture(scope="module")
def team(release, tmp_path_factory):
    with opened(release, tmp_path_factory.mktemp("team"), "team", TEAM) as cluster:
        yield cluster


@pytest.fixture(scope="module")
def unshared(release, tmp_path_factory):
    with opened(release, tmp_path_factory.mktemp("unshared"), "unshared", UNSHARED) as cluster:
        yield cluster


def changes(cluster, *filters):
    return cluster("audit", "list", *filters, "-o", "name").split()


def hotfixed_topics(cluster):
    """Returns the topics of which a state file with the former retention would revert a hotfix."""

    def is_reverted(name):
        state = {"owner": "shop", "topics": [{"name": name, "partitions": 1, "configs": {"retention.ms": "3d"}}]}
        line = "state", "plan", "-", "-o", "json", "--allow", "hotfix-reverted"
        plan = json.loads(cluster(*line, stdin=json.dumps(state).encode()))
        return any("changes" in consequence["fields"] for consequence in plan["consequences"])

    return list(filter(is_reverted, ("adopted", "hotfixed")))


def restore(cluster, name):
    store = str(cluster.folder / "restorable")
    cluster("backup", "restore", "--store", store, "--topic", "sales", "--no-groups", "--as", name, "-y")


def test_the_shared_rules_mutes_delays_and_adoptions_still_hold(team):
    assert not team.changed_answers()
    assert "Ask the shops first" in team.run("topic", "delete", "sales", "-y").err
    assert hotfixed_topics(team) == ["hotfixed"]


def test_a_colleagues_change_is_undone(team):
    assert "alice" in team("quota", "list")
    team("audit", "undo", *changes(team, "--resource", "quota"), "-y")
    assert "alice" not in team("quota", "list")


def test_a_colleagues_interrupted_change_is_finished(team):
    [change] = changes(team, "--topic", "returns", "--state", "interrupted")
    team("audit", "resume", change, "-y")
    assert "returns" in team("topic", "list")


def test_a_colleagues_playbook_run_is_finished(team):
    [run] = team.json("playbook", "history")["runs"]
    assert team("topic", "list").count("launch.") == 1
    team("playbook", "resume", run["name"], "--playbook", str(team.folder / "launch.yaml"), "-y")
    assert team("topic", "list").count("launch.") == 2


def test_an_unpublished_change_reaches_a_colleague(team, tmp_path):
    [change] = changes(team, "--topic", "unpublished")
    assert changes(Opened(tmp_path, "colleague", TEAM), "--topic", "unpublished") == [change]


def test_the_copy_of_the_rules_is_found(release, team, tmp_path, monkeypatch):
    unpack(release, tmp_path)
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "home" / "team" / "state"))
    assert "Ask the shops first" in str(last_read_rules(team.json("topic", "list")["cluster_id"]))


def test_local_delays_and_adoptions_still_hold_and_a_saved_plan_adopts(unshared):
    assert not unshared.changed_answers()
    assert hotfixed_topics(unshared) == ["hotfixed"]
    unshared("state", "apply", "--plan", str(unshared.folder / "adoption.json"), "-y")
    assert hotfixed_topics(unshared) == []


def test_a_change_outside_the_journal_is_drift_before_the_first_apply(unshared, tmp_path):
    Opened(tmp_path, "colleague", UNSHARED)("config", "set", "--topic", "adopted", "retention.ms=-1", "-y")
    assert "adopted" in hotfixed_topics(unshared)


def test_a_finished_restore_is_not_repeated(unshared):
    restore(unshared, "finished")
    assert values(UNSHARED, "finished") == ["a", "b", "c"]


def test_a_topic_stays_closed_until_its_killed_restore_is_finished(unshared):
    assert unshared.run("record", "produce", "closed", "--timeout", "1s", stdin=b"refused\n").code
    restore(unshared, "closed")
    unshared("record", "produce", "closed", stdin=b"c\n")
    assert values(UNSHARED, "closed") == ["a", "b", "c"]


def test_stray_folders_are_reported_and_a_second_recovery_takes_an_orphan_back(release, tmp_path):
    with opened(release, tmp_path, "recovered", RECOVERED) as cluster:
        assert not cluster.changed_answers()
        health = cluster.run("cluster", "health", "-o", "json").out
        assert "the flush journal could not restore" in health
        assert "recover the quorum again" in health
        cluster.stop()
        [archive] = tmp_path.glob("recovered/node-1/metadata-before-recovery-*.tar")
        subprocess.run(["tar", "xf", archive, "-C", tmp_path], check=True)
        survivor = ("--survivor", "1", "--metadata-log", str(tmp_path / "__cluster_metadata-0"))
        cluster.local("cluster", "quorum-recover", *survivor, "-y")
        cluster.start()
        assert values(RECOVERED, "late") == ["b"]
