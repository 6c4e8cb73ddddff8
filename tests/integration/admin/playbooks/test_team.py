"""Playbook runs on a cluster with a shared journal: abandoned runs, repeated jobs and forged entries."""

import re
import secrets
import shutil
from contextlib import closing
from pathlib import Path
from unittest.mock import Mock

import pytest
from support.allowances import NO_LOGINS
from support.change_laws.reader import Fact, StateReader
from support.clusters.node import running_node
from support.killed_commands import Kill, KillableCommands
from support.team import Operator, share, team_table

from logctl import api
from logctl.admin.journal import lease_wait
from logctl.admin.journal.playbook_entries import parameters_digest, text_digest
from logctl.admin.journal.team_topics import HISTORY, OPEN_WORK
from logctl.admin.playbooks.runs import PlaybookStepRecord
from logctl.common.errors import StalePlan

PARAMETERS = "parameters: {app: {type: topic, description: A user and a topic.}}\n"
BACKFILL = """
  - {change: quota set, with: {user: "${app}", limits: {producer_byte_rate: 1MiB}}, allow: quota-without-logins}
  - {change: topic create, with: {topics: ["${app}"]}}
  - {change: quota unset, with: {user: "${app}", limits: [producer_byte_rate]}}
"""
RETENTION = """
  - for_each: topic
    where: topic.name == app
    steps:
      - {change: config set, with: {topic: "${topic.name}", settings: {retention.ms: 30d}}}
      - approve: Restore?
      - change: config set
        with: {topic: "${topic.name}", settings: {retention.ms: "${topic.configs['retention.ms']}"}}
"""
QUOTA_SENT, QUOTA_SET = Kill(5, "before"), Kill(10, "before")


@pytest.fixture(scope="module")
def ground(tmp_path_factory):
    """A node with an authorizer, because the independent reader also lists ACLs."""
    settings = {
        "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users": "User:ANONYMOUS",
    }
    with running_node(tmp_path_factory.mktemp("team"), settings) as node, KillableCommands() as commands:
        yield commands, node.address


@pytest.fixture(scope="module")
def address(ground, tmp_path_factory):
    share(Operator(ground[1], tmp_path_factory.mktemp("admin")))
    return ground[1]


@pytest.fixture
def ann(address, tmp_path):
    return Operator(address, tmp_path / "ann")


@pytest.fixture
def bob(address, tmp_path):
    return Operator(address, tmp_path / "bob")


def newest(operator):
    return operator.json("playbook", "history")["runs"][-1]


def abandon(shell, bob, path, app, kill):
    """Kill a run, delete its journal, end its leases, and return its id."""
    shell("playbook", "run", path, "-p", f"app={app}", "-y", kill=kill, code=-9)
    leases = [f"logctl-change-{lock.name}" for lock in (shell.home / "state/logctl/running").iterdir()]
    shutil.rmtree(shell.home / "state")
    for group in ("logctl-playbooks", *leases):
        bob("group", "remove-members", group, "--all", "--if-exists", "-y")
    run = newest(bob)
    assert (run["state"], run["parameters"]) == ("interrupted", {"app": app})
    return run["name"]


def forge(address, path, *later):
    """Write an interrupted run of the playbook, and return its id."""
    run_id, turn = secrets.token_hex(5), secrets.token_hex(6)
    for place in (OPEN_WORK, HISTORY):
        with team_table(address, place) as (cluster, table):
            begun = {"event": "playbook", "by": "eve", "pid": 1, "name": "trial", "cluster_id": cluster.cluster_id}
            digests = {"digest": text_digest(Path(path).read_text()), "parameters_digest": parameters_digest({})}
            for number, entry in enumerate([{**begun, **digests, "parameters": {}}, *later]):
                header = {"id": run_id, "serial": f"{turn}.{number}", "at": "2020-01-01T00:00:00.000Z"}
                table.write(cluster, {f"{run_id}/{header['serial']}": header | entry})
    return run_id


def step(key, state, value=None):
    return {"event": "playbook-step", **PlaybookStepRecord(key, "", state, value)._asdict()}


def facts(address):
    with closing(StateReader(address)) as reader:
        return reader.read()


def has_topic(address, name):
    return Fact("topic", name, "id") in facts(address)


def has_quota(address, user):
    return Fact("quota", f"user={user}", "limits.producer_byte_rate") in facts(address)


def open_work(address):
    with team_table(address, OPEN_WORK) as (_, table):
        return str(list(table.documents()))


@pytest.mark.parametrize("kill", [QUOTA_SENT, QUOTA_SET], ids=["during a change", "between changes"])
@pytest.mark.parametrize("verb", ["rollback", "resume", "run"])
def test_another_operator_ends_a_killed_run(shell, bob, address, name, verb, kill):
    path = shell.write(BACKFILL, PARAMETERS)
    run_id = abandon(shell, bob, path, name, kill)
    assert has_quota(address, name)
    bob("playbook", "rollback", "last", "-y", code=2)
    health = bob("cluster", "health", "-o", "json", code=None).out
    if verb == "run":
        words = ["playbook", "run", path, "-p", f"app={name}"]
    else:
        words = re.search(f'logctl (playbook {verb} {run_id}[^`"]*)', health)[1].split()
    if verb == "resume":
        assert "--playbook FILE" in bob(*words, code=2).err
        words += ["--playbook", path]
    ended = bob.json(*words, "-y")
    assert (ended["name"], ended["state"]) == (run_id, "undone" if verb == "rollback" else "done")
    assert not has_quota(address, name)
    assert has_topic(address, name) == (verb != "rollback")
    assert run_id not in open_work(address)


def test_a_repeated_run_waits_for_each_lease_of_the_killed_run(shell, bob, address, name, monkeypatch):
    words = "playbook", "run", shell.write(BACKFILL, PARAMETERS), "-p", f"app={name}", "-y"
    shell(*words, kill=QUOTA_SENT, code=-9)
    run_id = newest(bob)["name"]
    locks = (shell.home / "state/logctl/running").iterdir()
    groups = ["logctl-playbooks", *(f"logctl-change-{lock.name}" for lock in locks)]

    def expire_next(_):
        shell("group", "remove-members", groups.pop(), "--all", "--if-exists", "-y")

    monkeypatch.setattr(lease_wait, "Backoff", lambda: Mock(pause=expire_next))
    assert bob.json(*words)["name"] == run_id
    assert not has_quota(address, name)


def test_an_export_names_what_an_unfinished_run_has_changed(shell, bob, name):
    run_id = abandon(shell, bob, shell.write(BACKFILL, PARAMETERS), name, QUOTA_SET)
    assert "logctl-playbooks" not in bob("group", "lag", "--summary").out
    summary = bob.json("group", "lag", "logctl-playbooks", "--summary")["groups"]
    assert [group["total_lag"] for group in summary if group["name"] == "logctl-playbooks"] == [0]
    assert re.search(f"playbook run {run_id} .* has changed quota user={name},", bob("state", "export").err)
    assert run_id not in bob("state", "export", "--kind", "users").err
    bob("playbook", "rollback", run_id, "-y")
    assert run_id not in bob("state", "export").err


def test_the_api_refuses_its_plan_after_a_colleague_has_ended_the_run(shell, ann, bob, address, name, monkeypatch):
    path = shell.write(BACKFILL, PARAMETERS)
    run_id = abandon(shell, bob, path, name, QUOTA_SET)
    monkeypatch.setenv("XDG_STATE_HOME", ann.env["XDG_STATE_HOME"])
    with api.connect(address) as cluster:
        outdated = cluster.playbook.resume(run_id, playbook=path)
        bob("playbook", "resume", run_id, "--playbook", path, "-y")
        with pytest.raises(StalePlan):
            outdated.apply(yes=True)
        cluster.playbook.rollback(run_id).apply(yes=True)
        assert cluster.playbook.history()[-1]["state"] == "undone"
    assert (has_quota(address, name), has_topic(address, name)) == (False, False)


def test_a_temporary_value_is_not_taken_for_the_original(shell, bob, address, name):
    bob("topic", "create", name, "--config", "retention.ms=1d")
    path = shell.write(RETENTION, PARAMETERS)
    run_id = abandon(shell, bob, path, name, Kill(11, "before"))
    assert run_id in bob("playbook", "run", path, "-p", f"app={name}", "-y", "--approve", code=5).err
    bob("playbook", "run", path, "-p", f"app={name}", "--new", "--dry-run")
    assert "reported item" in bob("playbook", "resume", run_id, "--playbook", path, "-y", "--approve").err
    assert facts(address)[Fact("topic", name, "configs.retention.ms")] == "86400000"


def test_undo_steps_stay_until_the_playbook_is_named(shell, ann, bob, address, name, tmp_path):
    marker = tmp_path / "marker"
    path = shell.write(f"""
  - for_each: [{marker}]
    steps:
      - {{run: [touch, "${{item}}"], hosts: localhost, undo: [{{run: [rm, "${{item}}"], hosts: localhost}}]}}
      - {{change: topic create, with: {{topics: [{name}]}}}}
""")
    run_id = ann.json("playbook", "run", path, "-y")["name"]
    assert bob.json("playbook", "rollback", run_id, "-y")["state"] == "partly undone"
    assert (marker.exists(), has_topic(address, name)) == (True, False)
    ann("playbook", "rollback", "last", "-y", code=5)
    assert f"rm, {marker}" in bob("playbook", "rollback", run_id, "--playbook", path, "-y").err
    assert (marker.exists(), newest(ann)["state"]) == (False, "undone")
    with team_table(address, HISTORY) as (_, table):
        assert str(tmp_path) not in str(list(table.documents()))


TOUCH = "{run: [touch, MARKER], hosts: localhost"
FORGERIES = {
    "an approval": (f"[{{approve: Go}}, {TOUCH}}}]", step("1", "done", True), 5),
    "a check": (f"[{{check: 'size(brokers) > 9'}}, {TOUCH}}}]", step("1", "done", True), 1),
    "a condition": (f"[{TOUCH}, when: 'size(brokers) > 9'}}]", step("1", "begun"), 5),
    "an item": (
        f"[{{for_each: broker, where: broker.id > 99, steps: [{TOUCH}}}]}}]",
        {"event": "playbook-items", "key": "1", "items": [{"id": 100}]},
        5,
    ),
    "output": (
        "[{run: [echo, MARKER], hosts: localhost, register: r},"
        " {run: [touch, \"MARKER${r['localhost'].output}\"], hosts: localhost}]",
        step("1", "done", {"localhost": {"output": ""}}),
        5,
    ),
}


@pytest.mark.parametrize(("steps", "entry", "code"), FORGERIES.values(), ids=FORGERIES)
def test_forged_progress_runs_no_command(shell, bob, address, tmp_path, steps, entry, code):
    path = shell.write("  " + steps.replace("MARKER", str(tmp_path / "marker")))
    run_id = forge(address, path, entry)
    bob("playbook", "resume", run_id, "-y", code=2)
    bob("playbook", "run", path, "-y", code=code)
    bob("playbook", "resume", run_id, "--playbook", path, "-y", code=code)
    assert not (tmp_path / "marker").exists()


def forge_plan(address, plan_id, part_of, events):
    """Copy these entries of a plan as those of a new plan, which claims to belong to a step."""
    forged = secrets.token_hex(5)
    with team_table(address, HISTORY) as (cluster, table):
        entries = [entry for _, entry in table.documents() if entry["id"] == plan_id and entry["event"] in events]
        claim = {"id": forged, "part_of": part_of}
        table.write(cluster, {f"{forged}/{entry['serial']}": entry | claim for entry in entries})


def test_a_forged_plan_is_run_by_no_job_and_undone_with_no_local_step(shell, ann, bob, address, name):
    ann("quota", "set", NO_LOGINS, "--user", name, "producer_byte_rate=1KiB", "-y")
    plan_id = ann.json("audit", "list")["plans"][-1]["name"]
    path = shell.write(f"  - {{change: topic create, with: {{topics: [{name}]}}}}")
    own_id = bob.json("playbook", "run", path, "-y")["name"]
    forge_plan(address, plan_id, f"{own_id}:1", ("planned", "begun", "outcome", "ended"))
    bob("playbook", "rollback", "last", "-y")
    assert has_quota(address, name)

    ann("audit", "undo", plan_id, "-y")
    path = shell.write(f"  - {{change: topic create, with: {{topics: [{name}-2]}}}}")
    run_id = forge(address, path, step("1", "begun"))
    forge_plan(address, plan_id, f"{run_id}:1", ("planned", "begun"))
    assert "producer_byte_rate" in bob("playbook", "resume", run_id, "--playbook", path, "--dry-run", NO_LOGINS).err
    assert bob.json("playbook", "run", path, "-y")["name"] == run_id
    assert (has_quota(address, name), has_topic(address, f"{name}-2")) == (False, True)
