"""Moves meet the same gates by every route, and a drain succeeds only on an empty broker."""

import json
import os

import pytest
from support.change_laws.cluster import three_nodes
from support.change_laws.operator import Crash, Operator
from support.change_laws.reader import StateReader

from logctl.admin.changes.registry import find
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.runner import Confirmation, plan_change

pytestmark = pytest.mark.smoke
SHRINK = "reassign move t:0 --to 1 --throttle none --allow fewer-replicas"
STRICTER = "config set --topic t min.insync.replicas=2 -y"


@pytest.fixture(scope="module", params=["logctl", pytest.param("apache", marks=pytest.mark.java)])
def cluster(request, tmp_path_factory):
    with three_nodes(request.param, tmp_path_factory.mktemp("nodes")) as bootstrap:
        reader = StateReader(bootstrap)
        yield bootstrap, reader
        reader.close()


@pytest.fixture
def run(cluster, tmp_path, monkeypatch):
    bootstrap, reader = cluster
    operator = Operator(tmp_path, bootstrap)
    monkeypatch.chdir(tmp_path)

    def run(line, code=0, **options):
        result = operator.run(line, **options)
        assert code in (result.code, None), f"{line}: {result.err}"
        reader.await_brokers()
        return result

    run("topic delete t late --if-exists -y")
    run("topic create t --replica-assignment 1:2")
    return run


def test_a_move_to_fewer_brokers_is_refused_but_its_rollback_and_undo_are_not(run):
    assert "--allow fewer-replicas" in run("reassign move t:0 --to 1 --throttle none -y", 5).err
    run("config set --topic t min.insync.replicas=1 -y")
    for way_back in "reassign rollback last", "audit undo last":
        run("reassign move t:0 --to 1,2,3 --throttle none -y")
        run(f"{way_back} -y")


def test_an_undo_has_the_gates_of_a_rollback_whatever_the_move_allowed(run):
    run("reassign move t:0 --to 1,2,3 --throttle none --allow min-isr -y")
    plan_id = run("reassign list -o csv").out.splitlines()[-1].split(",")[0]
    run("config set --topic t min.insync.replicas=3 -y")
    run(f"reassign rollback {plan_id} -y", 5)
    assert "add --allow min-isr" in " ".join(run(f"audit undo {plan_id} -y", 5).err.split())
    run(f"audit undo {plan_id} --allow min-isr -y")


@pytest.mark.parametrize(("flag", "code"), [("", 5), ("--allow min-isr", 0)])
def test_a_saved_or_resumed_plan_passes_only_the_gates_that_it_allowed(run, tmp_path, flag, code):
    (tmp_path / "plan.json").write_text(run(f"{SHRINK} {flag} --dry-run -o json").out)
    with pytest.raises(Crash):
        run(f"{SHRINK} {flag} -y", crash_after=2)
    run(STRICTER)
    run("reassign move --plan plan.json --dry-run", code)
    run("audit resume last -y", code)
    run(f"{SHRINK} --allow min-isr -y")


def test_the_undo_of_a_state_file_counts_on_the_minimum_that_it_restores(run, tmp_path):
    run(f"{SHRINK} -y")
    topic = {"name": "t", "partitions": 1, "replication_factor": 2, "configs": {"min.insync.replicas": 2}}
    (tmp_path / "state.yaml").write_text(json.dumps({"owner": "shop", "topics": [topic]}))
    run("state apply state.yaml --throttle none -y")
    run("audit undo last -y")


@pytest.mark.parametrize(
    ("drain", "code"),
    [
        ("node drain 2", 4),
        ("reassign execute --drain 2", 4),
        ("reassign execute --replace 2=3", 4),
        ("reassign execute --drain 2 --topic t", 0),
    ],
)
def test_a_drain_of_all_topics_fails_if_a_topic_lands_on_the_broker(run, tmp_path, monkeypatch, drain, code):
    monkeypatch.setattr("logctl.admin.moves.drain._METADATA_LAG_S", 0.01)
    (tmp_path / "plan.json").write_text(run(f"{drain} --throttle none --dry-run -o json").out)
    run("topic create late --replica-assignment 2")
    command = " ".join(drain.split()[:2])
    assert ("late (1)" in run(f"{command} --plan plan.json -y", code).err) == bool(code)


@pytest.mark.parametrize(("minimum", "code"), [(1, 0), (2, 5)])
def test_a_playbook_counts_on_the_minimum_that_an_earlier_step_sets(run, tmp_path, minimum, code):
    run(f"config set --topic t min.insync.replicas={3 - minimum} -y")
    steps = [
        {"change": "config set", "with": {"topic": "t", "settings": {"min.insync.replicas": minimum}}},
        {
            "change": "reassign move",
            "with": {"partitions": ["t:0"], "to": "1", "throttle": "none"},
            "allow": ["fewer-replicas"],
        },
    ]
    (tmp_path / "shrink.yaml").write_text(json.dumps({"name": "shrink", "description": "Shrink.", "steps": steps}))
    assert ("--allow min-isr" in run("playbook run shrink.yaml -y", code).err) == bool(code)


def test_health_names_an_interrupted_reassignment_until_it_is_resumed(run):
    run("topic create late --replica-assignment 1:2,1:2")
    with pytest.raises(Crash):
        run("reassign execute --topic late --to-brokers 2,3 --batch 1 --throttle none -y", crash_after=2)
    [cause] = unfinished_causes(run)
    assert "has not begun 1 move" in cause["detail"]
    run(cause["remedies"][0]["command"].removeprefix("logctl ") + " -y")
    assert unfinished_causes(run) == []


def unfinished_causes(run):
    [cluster] = run("cluster health -o json", None).json["clusters"]
    return [cause for cause in cluster["causes"] if cause["kind"] == "change-abandoned"]


def test_clearing_all_throttles_restores_the_minimum_of_an_interrupted_move(run, monkeypatch):
    def crash(*_):
        raise Crash

    run("topic create late --replica-assignment 1 --config min.insync.replicas=2")
    monkeypatch.setattr("logctl.admin.moves.wave_run._WaveRun.__init__", crash)
    with pytest.raises(Crash):
        run("topic alter late --replication-factor 3 --throttle 10MiB -y")
    minimum = "config get --topic late min.insync.replicas"
    assert run(minimum).out.split() == ["1"]
    run("reassign throttle clear --all -y")
    assert run(minimum).out.split() == ["2"]


def test_a_rollback_takes_the_operators_own_move_for_no_revert(run):
    run("topic alter t --replication-factor 3 --throttle none -y")
    plan = run("reassign rollback last --allow min-isr --dry-run -o json").json
    assert "reverted-before" not in [entry["kind"] for entry in plan["consequences"]]


def test_the_undo_of_a_deletion_gives_the_way_back_to_the_chosen_brokers(cluster, tmp_path):
    (tmp_path / "store").mkdir()
    operator = Operator(tmp_path, cluster[0], LOGCTL_BACKUP_STORE=str(tmp_path / "store"))
    for line in ("topic create pinned --replica-assignment 1:2,2:1", "topic delete pinned -y"):
        assert operator.run(line).code == 0
    warnings = operator.run("audit undo last --dry-run -o json").json["warnings"]
    assert any("`logctl reassign execute --topic pinned --to-brokers 1,2 -b" in warning for warning in warnings)


def test_the_undo_of_a_cancellation_is_a_whole_move(run, cluster, tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))  # the operator's journal
    run("topic create late --replica-assignment 1 --config min.insync.replicas=2")
    run("record produce late", stdin=b"\n".join(os.urandom(5000).hex().encode() for _ in range(900)))
    with open_session(ClusterTarget(cluster[0]), 30) as session:
        move = find("reassign", "move").operation({"partitions": ["late:0"], "to": "2,3", "throttle": "10KiB"})
        assert plan_change(session, move).start(Confirmation(yes=True)) == {}
    run("reassign cancel -y")
    actions = [step["action"] for step in run("audit undo last --dry-run -o json").json["steps"]]
    assert {"throttles.set", "min-isr.lower", "replicas.move"} <= set(actions)
    run("audit undo last -y")
    assert run("reassign move late:0 --to 2,3 --dry-run -o json").json["steps"] == []
