"""The playbooks that take applications to another cluster."""

import subprocess
import sys
from contextlib import contextmanager

import pytest
from support.clusters.mirrors import QUICK
from support.untidy.contents import DAY_MS, TOPICS
from support.waiting import wait_until


def contents(cluster, *topics):
    """Return the records in their order, without the offsets, which differ between clusters."""
    return [(place[:2], record) for place, record in sorted(cluster.records(*topics).items())]


def unread(cluster, group, topic="orders"):
    offsets = cluster.committed(group)
    return {record for place, record in cluster.records(topic).items() if place[2] >= offsets[place[:2]]}


def await_mirror(target, name, **fields):
    def mirrors():
        return target.run("mirror", "list", "-o", "json").json["mirrors"]

    wait_until(
        lambda: any((fields | {"name": name}).items() <= row.items() for row in mirrors()),
        lambda: f"{fields} in {mirrors()}",
        120,
    )


@contextmanager
def mirroring(source, target, name):
    command = [sys.executable, "-m", "logctl", "mirror", "run", "--from", source.name, "--to", target.name]
    with subprocess.Popen([*command, "--mirror", name, *QUICK], env=target.env) as process:
        try:
            await_mirror(target, name, state="running")
            yield
        finally:
            process.kill()


def assert_repetition_is_harmless(cluster, playbook, mirror):
    """Let the applications work on the cluster, and run the playbook again."""
    cluster.commit("stopped", "orders", {0: cluster.committed("stopped")["orders", 0] + 5})
    offsets = cluster.committed("stopped")
    with cluster.live_clients(group="live"):
        cluster.play(playbook, "--approve", mirror=mirror)
    assert cluster.committed("stopped") == offsets


@pytest.mark.judges("migrate-cluster", "fail-back")
def test_a_migration_and_the_way_back_lose_and_repeat_nothing(new_untidy):
    old, new = new_untidy(), new_untidy("standby", nodes=1, filled=False)
    old.add_acls("auditor", "describe broker kafka-cluster")  # a mirror copies no ACL of the cluster
    with mirroring(old, new, "out"):
        with old.live_clients(group="live"):
            assert new.play("migrate-cluster", "--approve", mirror="out", code=None).code in (1, 5)
        old.stop_lagging_member()
        asked = new.play("migrate-cluster", mirror="out", code=5)
        assert "ACLs, users and quotas behind" in " ".join(asked.err.split())
        new.play("migrate-cluster", "--approve", mirror="out")
    assert contents(new, *TOPICS) == contents(old, *TOPICS)
    assert all(unread(new, group) == unread(old, group) for group in ("stopped", "lagging"))
    assert_repetition_is_harmless(new, "migrate-cluster", "out")

    with mirroring(new, old, "back"):
        old.play("fail-back", "--approve", mirror="back")
    assert contents(new, *TOPICS) == contents(old, *TOPICS)
    assert all(unread(new, group) == unread(old, group) for group in ("stopped", "lagging", "live"))
    assert_repetition_is_harmless(old, "fail-back", "back")


@pytest.mark.judges("fail-over-to-mirror")
def test_a_lost_source_costs_only_the_uncopied_records(new_untidy):
    old, new = new_untidy(), new_untidy("standby", nodes=1, filled=False)
    new.play("fail-over-to-mirror", "--approve", mirror="out", code=1)
    new.run("mirror", "run", "--from", old.name, "--to", new.name, "--mirror", "out", "--once")
    copied, due = contents(old, *TOPICS), {group: unread(old, group) for group in ("stopped", "lagging")}
    old.write("orders", [(0, "late", "not copied")])
    old.commit("stopped", "orders", {0: 30})
    old.stop_lagging_member()
    for node_id in old.pids():
        old.kill(node_id)
    new.play("fail-over-to-mirror", "--approve", mirror="out")
    assert contents(new, *TOPICS) == copied
    assert {group: unread(new, group) for group in due} == due
    assert_repetition_is_harmless(new, "fail-over-to-mirror", "out")


@pytest.mark.judges("move-group-to-cluster")
def test_a_moved_group_skips_nothing_and_is_not_rewound(untidy):
    """A second group on the same log stands for the group on the copy."""
    untidy.create_topic("events", [(1, 2, 3), (2, 3, 1)])
    for minutes in (50, 40, 30, 20):
        untidy.write("events", [(0, None, f"a{minutes}"), (1, None, f"b{minutes}")], DAY_MS + minutes * 60_000)
    untidy.commit("leaving", "events", {0: 1, 1: 3})
    [group] = untidy.run("group", "lag", "leaving", "-o", "json").json["groups"]
    move = {"group": "arriving", "read": "events", "since": group["oldest_unread_time"]}
    untidy.commit("arriving", "events", {0: 4, 1: 4})  # from a trial
    untidy.play("move-group-to-cluster", "--approve", **move | {"since": "2999-01-01T00:00:00+02:00"}, code=1)
    untidy.play("move-group-to-cluster", "--approve", **move)
    assert untidy.committed("arriving") == {("events", 0): 1, ("events", 1): 1}

    untidy.commit("arriving", "events", {0: 4})
    untidy.play("move-group-to-cluster", "--approve", **move | {"since": move["since"].removesuffix("Z")})
    assert untidy.committed("arriving") == {("events", 0): 4, ("events", 1): 1}
    with untidy.live_clients("events", group="arriving"):
        untidy.play("move-group-to-cluster", "--approve", **move)
    untidy.play("move-group-to-cluster", "--approve", **move, overwrite="true")
    assert untidy.committed("arriving") == {("events", 0): 1, ("events", 1): 1}
    untidy.ask("delete_consumer_groups", ["leaving", "arriving"])
    untidy.ask("delete_topics", ["events"])
