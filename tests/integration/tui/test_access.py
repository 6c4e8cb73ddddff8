"""ACLs and quotas in the dashboard."""

from __future__ import annotations

import pytest
from confluent_kafka import Consumer
from support.clients.committed import Committed
from support.clusters.node import running_node
from support.command_runner import run_command
from support.dashboard import dashboard
from support.waiting import wait_until

from logctl.engine.config.authorizer_settings import STANDARD

SMALL = (80, 24)
SETTINGS = {"authorizer.class.name": STANDARD, "super.users": "User:ANONYMOUS", "group.initial.rebalance.delay.ms": "0"}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node"), SETTINGS) as running:
        run(running, "topic create orders")
        for user in ("alice", "bob", "carol"):
            run(running, f"user create {user} --password - -y", b"sesame\n")
        Committed(running.address, "billing").put("orders", {0: 0})
        yield running


def run(node, line: str, stdin: bytes = b"") -> str:
    done = run_command(*line.split(), "-b", node.address, stdin=stdin)
    assert done.code == 0, done.err
    return done.out


def test_a_cluster_without_acls_says_so(tmp_path):
    with running_node(tmp_path) as node, dashboard(node.address, "acls", size=SMALL) as dash:
        dash.wait_for("the brokers run without authorizer.class.name")


@pytest.mark.parametrize(
    ("view", "row", "typed", "user"),
    [
        ("overview", "HEALTHY", "5nal>c\tor>bi>", "alice"),
        ("topics", "orders", "Abo>c\t\tbi>", "bob"),
        ("groups", "billing", "Aca>\tor>", "carol"),
    ],
)
def test_the_acls_of_a_consumer_take_at_most_15_keys(node, view, row, typed, user):
    """'>' is a tab that completes a name."""
    assert len([*typed, "enter", "y"]) <= 15
    with dashboard(node.address, view, size=SMALL) as dash:
        dash.wait_for(row)
        for key in typed:
            if key == ">":
                dash.wait_for("tab complete")
            dash.press("tab" if key in ">\t" else key)
        dash.wait_for(f"User:{user}: read, describe on group billing")
        dash.press("enter")
        dash.wait_for("y go ahead")
        dash.press("y")
        dash.wait_for(": done")
    assert len(run(node, f"acl list --principal User:{user} -o name").splitlines()) == 3


def test_the_quota_form_of_a_group_or_topic_offers_the_client_ids_of_its_consumers(node):
    consumer = Consumer({"bootstrap.servers": node.address, "group.id": "billing", "client.id": "invoicer"})
    try:
        consumer.subscribe(["orders"])
        wait_until(lambda: consumer.poll(0.05) or consumer.assignment(), "the consumer to join")
        for view, row in (("groups", "billing"), ("topics", "orders")):
            with dashboard(node.address, view, size=SMALL) as dash:
                dash.wait_for(row)
                dash.press("L")
                assert "invoicer" in dash.wait_for("1 running, listed below")
                dash.press("i", "tab")
                dash.wait_for("--client invoicer")
    finally:
        consumer.close()


def test_the_writer_of_a_topic_is_found_and_limited_and_the_limit_undone(node):
    run(node, "record produce orders -X client.id=flood", b"x" * 200_000)
    with dashboard(node.address, "topics", size=SMALL) as dash:
        dash.wait_for("orders")
        for keys, shown in (
            ("W", "flood"),
            (["/", *"flood", "enter", "L"], "Limit a client"),
            ("1MiB", "flood on 127.0.0.1"),
            (["enter"], "y go ahead"),
            ("y", ": done"),
            (["escape"], "producer_byte_rate 1 MiB/s of client-id flood"),
            ("u", "y go ahead"),
            ("y", ": done"),
        ):
            dash.press(*keys)
            dash.wait_for(shown)
    assert "flood" not in run(node, "quota list")


def test_a_quota_is_shown_beside_its_use_and_a_default_without(node):
    run(node, "quota set producer_byte_rate=1KiB --client nightly -y")
    run(node, "quota set producer_byte_rate=1GiB --client-defaults -y")

    def is_used() -> bool:
        run(node, "record produce orders -X client.id=nightly", b"x" * 200)
        cells = {row["OF"]: row["PRODUCE"] for row in dash.rows()}
        share, _, limit = cells.get("client-id=nightly", "").partition("% of ")
        return limit == "1 KiB/s" and int(share) > 0 and cells["client-id=<default>"] == "1 GiB/s"

    with dashboard(node.address, "quotas", size=SMALL) as dash:
        dash.wait_for("nightly")
        wait_until(is_used, "the use of the quota")
