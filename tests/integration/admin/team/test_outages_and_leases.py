"""A shared journal whose partitions fail, and two operators who want the same plan."""

import os
import signal
from contextlib import ExitStack
from unittest.mock import Mock

import pytest
from support.change_laws import operator as crashing
from support.clusters.local_cluster import several_up
from support.team import Operator, share, team_table
from support.waiting import wait_until

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.journal import lease_wait
from logctl.admin.journal.lease import leased
from logctl.admin.journal.team_topics import JOURNAL_TOPIC, LEASE_PREFIX, OPEN_WORK, STATE_TOPIC
from logctl.client.admin.partitions import alter_reassignments
from logctl.local.local_nodes import nodes_in

SETTINGS = {
    "offsets.topic.num.partitions": "1",
    "broker.session.timeout.ms": "3000",
    "broker.heartbeat.interval.ms": "300",
}


@pytest.fixture(scope="module")
def data(tmp_path_factory):
    return tmp_path_factory.mktemp("nodes")


@pytest.fixture(scope="module")
def address(data, tmp_path_factory):
    with several_up(data, SETTINGS, 3) as addresses:
        share(Operator(addresses, tmp_path_factory.mktemp("home")))
        yield addresses.split(",")[0]


@pytest.fixture
def team(address, tmp_path):
    return Operator(address, tmp_path / "ann"), Operator(address, tmp_path / "bob")


def states(operator):
    return {plan["title"]: plan["state"] for plan in operator.json("audit", "list", "-b", operator.bootstrap)["plans"]}


def open_work(address):
    with team_table(address, OPEN_WORK) as (_, table):
        return list(table.names())


def abandoned(operator, topic):
    """Return the id of a topic's creation that crashed before its request."""
    doomed = crashing.Operator(operator.home, operator.bootstrap)
    with pytest.raises(crashing.Crash):
        doomed.run(f"topic create {topic}", crash_after=2)
    return doomed.plan_id


def test_a_plan_whose_lease_is_held_is_running_and_cannot_be_taken(team, address):
    ann, bob = team
    plan_id = abandoned(ann, "wanted")
    with open_session(ClusterTarget(address), 30) as session, leased(session, LEASE_PREFIX + plan_id, "cy", 30, 30):
        assert states(bob)["create topic wanted"] == "running"
        bob("audit", "resume", plan_id, "-y", code=5)
        assert not bob("group", "list", "-o", "name").out
    assert states(bob)["create topic wanted"] == "interrupted"
    bob("audit", "resume", plan_id, "-y")
    assert (states(ann)["create topic wanted"], open_work(address)) == ("done", [])


def test_closed_work_that_is_resumed_is_unfinished_again(team, address):
    ann, bob = team
    plan_id = abandoned(ann, "again")
    bob("audit", "close", plan_id, "-y")
    assert "interrupted (closed)" in bob("audit", "list", "-b", address).out
    assert plan_id not in bob("cluster", "health").out
    with pytest.raises(crashing.Crash):
        crashing.Operator(ann.home, address).run(f"audit resume {plan_id} -y", crash_after=2)
    assert f"audit resume {plan_id}" in bob("cluster", "health").out
    bob("audit", "resume", plan_id, "-y")
    assert open_work(address) == []


def abandoned_move(operator, topic, line):
    """Create the topic, and return the id of a move that crashed after setting its throttle."""
    operator("topic", "create", topic, "--replica-assignment", "1")
    doomed = crashing.Operator(operator.home, operator.bootstrap)
    with pytest.raises(crashing.Crash):
        doomed.run(line, crash_after=5)
    return doomed.plan_id


@pytest.mark.parametrize("command", ["state apply {file}", "reassign move {topic} --to 1,2"])
def test_a_repeated_job_waits_for_the_lease_of_the_killed_job(team, address, tmp_path, monkeypatch, command):
    ann, bob = team
    topic, file = command.split()[0], tmp_path / "state.yaml"
    file.write_text(f"owner: {topic}\ntopics: [{{name: {topic}, partitions: 1, replication_factor: 2}}]")
    line = f"{command.format(file=file, topic=topic)} --throttle 1MiB -y"
    plan_id, job = abandoned_move(ann, topic, line), crashing.Operator(bob.home, address)
    with open_session(ClusterTarget(address), 30) as session, ExitStack() as lease:
        lease.enter_context(leased(session, LEASE_PREFIX + plan_id, "cy", 30, 30))
        with monkeypatch.context() as impatient:
            impatient.setattr(lease_wait, "_WAIT_S", 0.0)
            assert job.run(line).code == 5
        monkeypatch.setattr(lease_wait, "Backoff", lambda: Mock(pause=lambda _: lease.close()))
        repeated = job.run(line)
    assert (repeated.code, open_work(address)) == (0, []), repeated.err
    assert f"holds the lease of {plan_id}" in repeated.err
    assert (repeated.out + repeated.err).count("throttles of the reassignment are removed") == 1
    for operator in team:
        for words in (["list"], ["status"], ["status", plan_id]):
            assert "resume" not in operator("reassign", *words).out


def test_a_job_without_edits_removes_the_throttle_that_a_colleagues_move_has_left(team):
    ann, bob = team
    plan_id = abandoned_move(ann, "settled", "reassign move settled --to 2 --throttle 1MiB -y")
    file, removal = b"owner: shop\ntopics: [{name: settled, replication_factor: 1}]", f"of reassignment {plan_id}"
    wait_until(lambda: removal in bob("state", "plan", "-", stdin=file).out, "the end of the move")
    bob("state", "apply", "-", "-y", stdin=file)
    wait_until(lambda: "settled" not in bob("reassign", "throttle", "show").out, "the removal of the throttle")
    bob("audit", "close", plan_id, "-y", code=None)


def test_an_abandoned_move_is_named_by_its_id_and_before_its_throttle(team):
    ann, bob = team
    plan_id = abandoned_move(ann, "left", "reassign move left --to 2 --throttle 1MiB -y")
    assert f"`logctl audit resume {plan_id} -b" in bob("reassign", "status", code=6).out
    [health] = bob.json("cluster", "health", code=None)["clusters"]
    kinds = [cause["kind"] for cause in health["causes"] if "no-spare-replica" not in cause["name"]]  # of earlier tests
    assert kinds[:2] == ["change-abandoned", "throttle-left"]
    bob("audit", "resume", plan_id, "-y")


def test_an_abandoned_move_that_still_copies_is_named_and_previewed_at_its_present_rate(team, address):
    ann, bob = team
    plan_id = abandoned_move(ann, "slow", "reassign move slow --to 2 --throttle 20KiB -y")
    ann("record", "produce", "slow", stdin=b"\n".join(os.urandom(20_000).hex().encode() for _ in range(200)))
    ann("config", "set", "--topic", "slow", "follower.replication.throttled.replicas=0:2", "-y")
    with open_session(ClusterTarget(address), 30) as session:
        alter_reassignments(session.cluster, {("slow", 0): [2]}, session.deadline)
    bob("reassign", "throttle", "set", "30KiB", "-y")
    for operator in team:
        status = operator("reassign", "verify", plan_id, code=6).out
        assert ": moving" in status
        assert f"`logctl audit resume {plan_id} -b" in status
        assert " at 30.0 KiB/s" in operator("audit", "resume", plan_id, "--dry-run").out
    bob("reassign", "throttle", "set", "1GiB", "-y")
    wait_until(lambda: ": done" in bob("reassign", "status", code=None).out, "the end of the copy")
    assert f"`logctl audit resume {plan_id} -b" in bob("reassign", "status").out
    bob("audit", "resume", plan_id, "-y")


def test_a_refused_undo_explains_last_and_names_the_step_in_words(team):
    ann, bob = team
    ann("topic", "create", "grown", "--partitions", "1")
    plan_id = ann.json("topic", "alter", "grown", "--partitions", "2", "-y")["id"]
    assert "this machine's last change" in ann("audit", "undo", "last", "-y", code=1).err
    assert "add partitions (step 1)" in bob("audit", "undo", plan_id, "-y", code=1).err


def test_a_withheld_step_is_shown_in_words(team):
    ann, bob = team
    ann("user", "create", "mail", "--password", "-", "-y", stdin=b"a long password")
    plan_id = ann.json("audit", "show", "last")["plans"][0]["name"]
    assert "set a password (user mail)" in bob("audit", "show", plan_id).out


def test_a_reverted_change_is_shown_with_units_and_needs_no_undo(team):
    ann, _ = team
    ann("topic", "create", "reverted")
    ids = [ann.json("config", "set", "--topic", "reverted", f"retention.ms={days}d", "-y")["id"] for days in (8, 9, 8)]
    for operator in team:
        shown = operator("audit", "show", ids[1]).out
        assert "691200000 -> 777600000 (8 d -> 9 d)" in shown
        assert "retention.ms=777600000 (9 d)" in shown
        assert "a later change has already reverted" in operator("audit", "undo", ids[1], "-y").err


def test_a_refused_undo_names_the_value_that_the_plan_left(team):
    ann, _ = team
    ann("topic", "create", "twice")
    first = ann.json("config", "set", "--topic", "twice", "retention.ms=10d", "-y")["id"]
    ann("config", "set", "--topic", "twice", "retention.ms=20d", "-y")
    for operator in team:
        assert "was 864000000 and is now 1728000000" in operator("audit", "undo", first, "-y", code=9).err


def test_clearing_its_throttle_does_not_give_up_a_half_done_move(team, address):
    ann, bob = team
    ann("topic", "create", "half", "--replica-assignment", "1")
    doomed, line = crashing.Operator(ann.home, address), "reassign move half --throttle 1GiB -y --to"
    assert doomed.run(f"{line} 2").code == 0
    with pytest.raises(crashing.Crash):
        doomed.run(f"{line} 1", crash_after=doomed.writes.index("AlterPartitionReassignments"))
    bob("reassign", "throttle", "clear", "-y")
    assert f"audit resume {doomed.plan_id}" in bob("cluster", "health", code=None).out
    bob("audit", "resume", doomed.plan_id, "-y")
    assert open_work(address) == []


def test_a_change_goes_on_while_the_journal_is_offline_and_its_entries_arrive_later(team, address, data):
    ann, bob = team
    places = f"{JOURNAL_TOPIC}:0", f"{STATE_TOPIC}:0", f"{STATE_TOPIC}:1"
    for topic in (JOURNAL_TOPIC, STATE_TOPIC):
        ann("config", "set", "--topic", topic, "min.insync.replicas=1", "-y")
    ann("reassign", "move", *places, "--to", "3", "--throttle", "none", "--allow", "fewer-replicas", "-y")

    def is_offline():
        return JOURNAL_TOPIC in bob("partition", "list", "--offline", code=None).out

    pid = nodes_in(data)[2].pid
    os.kill(pid, signal.SIGSTOP)
    try:
        wait_until(is_offline, "the journal to go offline")
        repair = ann("topic", "create", "repair", "--replica-assignment", "1")
        assert "the shared journal cannot be written" in repair.err
    finally:
        os.kill(pid, signal.SIGCONT)
    bob("cluster", "health", "--wait")
    assert "create topic repair" not in states(bob)
    ann("topic", "create", "afterwards")
    assert (states(bob)["create topic repair"], open_work(address)) == ("done", [])
