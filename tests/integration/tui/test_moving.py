"""Brokers and reassignments in the dashboard, on a real cluster of three nodes."""

from __future__ import annotations

import re

import pytest
from support.clusters.real_cluster import running_nodes
from support.command_runner import run_command
from support.dashboard import dashboard
from support.waiting import wait_until

from logctl.admin.changes.events import Progressed, StepStarted
from logctl.admin.changes.registry import find
from logctl.admin.contexts.session import open_session
from logctl.admin.contexts.target import ClusterTarget
from logctl.admin.health.checks import judge, parts_of
from logctl.admin.moves.throttles import REPLICAS
from logctl.admin.nodes.cluster_view import look
from logctl.admin.runner import Confirmation, plan_change
from logctl.client.admin.partitions import under_way
from logctl.tui.data.collect import Reading, ReadItems
from logctl.tui.data.store import ReadingStore
from logctl.tui.screens.brokers import BROKERS, LOAD, Brokers
from logctl.tui.widgets.columns import ALERT


@pytest.fixture(scope="module")
def nodes(tmp_path_factory):
    with running_nodes(tmp_path_factory.mktemp("nodes"), 3) as running:
        run(running, "topic", "create", "orders", "--replica-assignment", "1:2")
        run(running, "record", "perf", "produce", "--topic", "orders", "-n", "3000", "--size", "1000", "-y")
        yield running


def run(nodes, *words):
    done = run_command(*words, "-b", nodes[1].address)
    assert done.code == 0, done.err


def test_a_move_is_begun_watched_and_cancelled(nodes):
    with dashboard(nodes[1].address, "partitions") as dash:
        dash.wait_for("orders:0")
        dash.press("M")
        dash.wait_for("--to 1,2")
        dash.type("1,3")
        dash.press("tab")
        dash.type("100KiB")
        dash.wait_for("logctl reassign move orders:0 --to 1,3 --throttle 100KiB")
        assert "+ added" in dash.wait_for("moves 1 partition, copies 2.9 MiB")
        dash.press("enter")
        dash.wait_for("y go ahead")
        dash.press("y")
        dash.wait_for("esc leave this job running")
        dash.wait_for("% copied")
        dash.press("escape")
        dash.wait_for("+3 -2")
        dash.wait_for("broker 3 being added")
        dash.burst(":", *"topics", "enter")
        dash.wait_for("replication 2, moving")
        dash.press("enter")
        dash.wait_for("RF 2, moving")
        dash.press("colon", "r", "a", "enter")
        dash.wait_for("0 of 1 partition, about")
        dash.wait_for("throttled to 100.0 KiB/s per broker")
        dash.press("a")
        assert "shift+l" in next(line for line in dash.wait_for("Roll back").splitlines() if "Change the thr" in line)
        dash.press("B")
        dash.wait_for("logctl reassign rollback last")
        dash.press("escape")
        dash.wait_until_gone("logctl reassign rollback last")
        dash.press("ctrl+d")
        dash.wait_for("logctl reassign cancel orders:0")
        dash.press("enter")
        dash.wait_for("y go ahead")
        dash.press("y")
        dash.wait_for("reassign cancel: done")
        dash.press("enter")
        # The move that was cancelled removes its throttle.
        dash.wait_for("no partition is being moved")
        dash.wait_until_gone("a throttle is still set")


def test_a_topic_is_moved_from_its_row_and_keeps_its_replication_factor(nodes):
    run(nodes, "topic", "create", "zebra", "--replica-assignment", "1,1")
    with dashboard(nodes[1].address, "topics", size=(80, 24)) as dash:
        dash.wait_for("zebra")
        dash.press("G", "M")
        dash.wait_for("□ 3")
        dash.type("2,3")
        dash.wait_for("logctl reassign execute --topic zebra --to-brokers 2,3")
        dash.wait_for("zebra:1")
        dash.press("enter")
        dash.wait_for("y go ahead")
        dash.press("y")
        screen = dash.wait_for("reassign execute: done")
        assert "is now on broker 2" in screen
        assert "is now on broker 3" in screen
    done = run_command("reassign", "move", "zebra-0", "--to", "3,1", "-y", "-b", nodes[1].address)
    assert "partition zebra:0 is now on brokers 3, 1" in done.err
    for words in (
        ("topic", "trim", "zebra-1", "--to-latest"),
        ("group", "reset", "g", "--topic", "zebra-1", "--to-earliest"),
        ("group", "delete-offsets", "g", "--topic", "zebra-1"),
        ("partition", "elect", "zebra-1", "--unclean"),
    ):
        refused = run_command(*words, "-y", "-b", nodes[1].address)
        assert (refused.code, "write zebra:1" in refused.err) == (1, True), words
    done = run_command("reassign", "move", "zebra:0", "--to", "1", "-y", "-b", nodes[1].address)
    assert (done.code, "replication factor 2 -> 1" in done.err) == (5, True)
    run(nodes, "topic", "delete", "zebra", "-y")


def test_a_long_name_keeps_its_end_and_the_grids_keep_their_columns_and_leaders(nodes):
    topic = "com.acme.payments.settlement.eu-west-1.transactions.authorized.v1"
    run(nodes, "topic", "create", topic, "--replica-assignment", "3:2")
    run(nodes, "record", "perf", "produce", "--topic", topic, "-n", "3000", "--size", "1000", "-y")
    with dashboard(nodes[1].address, "topics", size=(80, 24)) as dash:
        dash.wait_for("authorized.v1")
        dash.press("g", "M")
        dash.wait_for("□ 3")
        assert re.search(r"Topics +com\.acme.*….*authorized\.v1", dash.wait_for("Type the ids"))
        dash.type("1,2")
        dash.press("tab", "tab")
        dash.type("20KiB")
        dash.wait_for("--throttle 20KiB")
        dash.press("enter")
        planned = re.search(r"\.v1:0 +\+(L?) +(\S) +-l ", dash.wait_for("y go ahead"))
        assert planned
        dash.press("y")
        dash.wait_for("% copied")
        dash.press("escape", "colon", "r", "a", "enter")
        dash.wait_for("0 of 1 partition")
        dash.resize(140, 40)
        assert re.search(rf"\.v1:0 +\d+%{planned[1]} +{re.escape(planned[2])} +-l ", dash.wait_for("l former leader"))
        run(nodes, "reassign", "cancel", "-y")
        wait_until(lambda: dash.app.jobs[0].state.over, "the job to remove its throttle")
    run(nodes, "topic", "delete", topic, "-y")


def test_a_healthy_move_is_no_fault_between_its_waves_nor_when_it_ends_during_a_look(nodes):
    run(nodes, "topic", "create", "waves", "--replica-assignment", "1,1", "--config", "min.insync.replicas=1")
    big = b"".join(b"%d\n" % 10**999 for _ in range(3000))
    for number in "01":
        assert run_command("record", "produce", "waves", "-p", number, "-b", nodes[1].address, stdin=big).code == 0
    names, looks = ("under-replicated", "forgotten-throttles"), []
    move = find("reassign", "move").operation({"partitions": ["waves"], "to": "3", "throttle": "20KiB", "batch": 1})
    with open_session(ClusterTarget(bootstrap=nodes[1].address), timeout_s=60) as session:
        cluster, deadline = session.cluster, session.deadline

        def end_the_wave():
            """A look reads its clock right after the metadata."""
            run(nodes, "config", "unset", "--topic", "waves", *REPLICAS, "-y")
            wait_until(lambda: not under_way(cluster, None, deadline), "the wave to end")
            wait_until(lambda: replicas_of_moved() == [(3,)] * (len(looks) // 2 + 1), "the new metadata")
            return 0.0

        def replicas_of_moved():
            partitions = look(cluster, deadline, ["topics"]).topics["waves"].partitions
            return [partition.replicas for partition in partitions if 3 in partition.replicas]

        for event in plan_change(session, move).events(Confirmation(yes=True)):
            if isinstance(event, StepStarted) and event.step.action == "replicas.move":
                looks.append(look(cluster, deadline, parts_of(names)))
            elif isinstance(event, Progressed) and len(looks) % 2:
                wait_until(lambda: len(replicas_of_moved()) > len(looks) // 2, "the wave to begin")
                looks.append(look(cluster, deadline, parts_of(names), clock=end_the_wave))
    assert [(any(view.throttles), judge(view, names)) for view in looks] == [(True, [])] * 4
    run(nodes, "topic", "delete", "waves", "-y")


def test_a_goal_is_previewed_and_runs_with_the_time_left(nodes):
    with dashboard(nodes[1].address, "reassignments") as dash:
        dash.wait_for("no partition is being moved")
        dash.press("b")
        dash.wait_for("logctl reassign execute")
        dash.press("d", "tab")
        dash.wait_for("□ 3")
        dash.press("2", "tab")
        dash.type("100KiB")
        dash.press("ctrl+o")
        dash.wait_for("Reassign execute")
        dash.press(*["up"] * 5)  # past the given fields and the buttons, to the last field
        dash.type("disk")
        dash.wait_for("--drain 2 --throttle 100KiB --allow disk")
        dash.press("enter")
        dash.wait_for("after: ")
        dash.press("y")
        dash.wait_for(" left (")
        run(nodes, "reassign", "cancel", "-y")
        dash.wait_for("was cancelled")
        wait_until(lambda: dash.app.jobs[0].state.over, "the job to remove its throttle")
        dash.wait_for("reassign execute: cancelled")


def test_a_stopped_move_goes_on_and_can_be_resumed_and_cancelled(nodes):
    run(nodes, "topic", "create", "lone", "--replica-assignment", "1,1", "--config", "min.insync.replicas=2")
    big = b"".join(b"%d\n" % 10**999 for _ in range(3000))
    assert run_command("record", "produce", "lone", "-p", "1", "-b", nodes[1].address, stdin=big).code == 0
    arguments = {"partitions": ["lone"], "to": "3", "throttle": "20KiB"}
    with dashboard(nodes[1].address, "jobs", size=(80, 24)) as dash:
        dash.app.call_later(dash.app.review, find("reassign", "move"), arguments)
        dash.wait_for("moves 2 partitions")
        dash.wait_for("y go ahead")
        dash.press("y")
        dash.wait_for("1 of 2 partitions")
        dash.press("x")
        screen = dash.wait_for("stopped tracking the reassignment; 1 partition still moves, throttled")
        assert "cancelled" not in screen
        assert "warning" not in screen
        dash.wait_for("Cancel the moves   Resume   Undo")
        dash.press("r")
        assert "moves 1 partition, copies 2.9 MiB" in dash.wait_for("y go ahead")
        dash.press("y")
        dash.wait_for("1 of 2 partitions")
        dash.press("x")
        dash.wait_for("ctrl+d cancel the moves")
        dash.press("ctrl+d")
        assert "reassign cancel lone:1" in dash.wait_for("y go ahead")
        dash.press("y")
        assert "throttles of the reassignment are removed" in dash.wait_for("reassign cancel: done")
        moved = dash.app.jobs[0].plan_id
        dash.burst("Q")
        wait_until(lambda: dash.app.return_code == 0, "the end of the dashboard")
    undo = run_command("audit", "undo", moved, "--dry-run", "-b", nodes[1].address)
    assert "lower min.insync.replicas to 1 on topic lone" in undo.out
    run(nodes, "topic", "delete", "lone", "-y")


def test_a_throttle_that_is_left_is_removed(nodes):
    run(nodes, "config", "set", "--broker", "2", "follower.replication.throttled.rate=1048576", "-y")
    with dashboard(nodes[1].address, "reassignments", size=(80, 24)) as dash:
        dash.wait_for("a throttle is still set: press ctrl+t to remove it")
        dash.press("ctrl+t")
        dash.wait_for("logctl reassign throttle clear --all")
        dash.press("enter")
        dash.wait_for("y go ahead")
        dash.press("y")
        dash.wait_for("reassign throttle clear: done")
        dash.press("enter")
        dash.wait_until_gone("a throttle is still set")


def test_a_broker_that_has_gone_is_shown_and_its_partitions_are_faulty(nodes, tmp_path):
    run(nodes, "topic", "create", "back", "--replica-assignment", "1:2")
    run(nodes, "reassign", "move", "back:0", "--to", "1,3", "-y")
    moved = run_command("audit", "list", "-o", "name").out.split()[-1]
    saved = run_command("reassign", "move", "back:0", "--to", "1,2", "--dry-run", "-o", "json", "-b", nodes[1].address)
    (tmp_path / "plan.json").write_text(saved.out)
    with dashboard(nodes[1].address, "brokers", size=(80, 24)) as dash:
        dash.wait_for("2.9 MiB")
        dash.press("D")
        dash.wait_for("logctl node drain 1")
        dash.press("escape")
        run(nodes, "topic", "create", "single", "--replica-assignment", "1,2")
        run_command("record", "produce", "single", "-p", "0", "-b", nodes[1].address, stdin=b"still readable")
        nodes[2].kill()
        dash.wait_for("fenced")
        dash.press("j", "enter")
        dash.wait_for("Partitions broker=2")
        dash.wait_for("at-min-isr")
    for words in (
        ("audit", "undo", moved, "--dry-run"),
        ("audit", "undo", moved, "-y"),
        ("reassign", "move", "--plan", str(tmp_path / "plan.json"), "-y"),
        ("reassign", "rollback", moved, "-y"),
    ):
        refused = run_command(*words, "-b", nodes[1].address)
        assert (refused.code, "broker 2 is not running" in refused.err) == (1, True), words
    with dashboard(nodes[1].address, "messages", "single", size=(80, 24)) as dash:
        assert "still readable" in dash.wait_for("1 offline partition not read; all readable records")


def test_a_broker_that_has_replicas_and_is_not_listed_is_missing():
    store = ReadingStore()
    even = {"leaders": 1, "replicas": 1, "leaders_too_many": 0, "leader_skew": 0.0}
    load = [{"name": f"node-{broker}", "id": broker, **even} for broker in (1, 2)]
    store.put(Reading(BROKERS.name, ReadItems([{"name": "node-1", "id": 1}])))
    store.put(Reading(LOAD.name, ReadItems(load)))
    view = Brokers(store)
    [_, missing] = view.items()
    cells = {column.title: (column.text(missing), column.style(missing)) for column in view.columns()}
    assert (cells["NODE"][0], cells["STATE"], cells["REPLICAS"][0]) == ("2", ("missing", ALERT), "1")
    assert view.faulty(missing)
