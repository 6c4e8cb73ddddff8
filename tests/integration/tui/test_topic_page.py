"""The list of topics and the page of a topic, on a real node with an authorizer."""

from __future__ import annotations

import re

import pytest
from support.allowances import ANY_ACL
from support.clients.filled_topics import fill
from support.clusters.engine_matrix import OUR_SETTINGS
from support.clusters.node import running_node
from support.command_runner import run_command
from support.dashboard import dashboard

LONG = "com.example.payments.settlement.eu-west-1.invoices-reconciled.v2"
SETUP = (
    "group reset billing --topic orders --to-offset 4",
    "group reset archive --topic secret --to-earliest",
    "acl grant --principal User:ANONYMOUS --operation all --topic ord --pattern prefixed",
    "acl grant --principal User:shop --operation write --topic orders",
    "acl grant --principal User:other --operation write --topic orders-2",
    "acl grant --principal User:ANONYMOUS --operation all --topic com. --pattern prefixed",
    "acl grant --principal User:ANONYMOUS --operation describe --operation delete --topic secret",
    "acl grant --principal User:audit --operation read --topic *",
    "acl grant --principal User:audit --operation read --group archive",
)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node"), OUR_SETTINGS | {"super.users": "User:root"}) as running:
        orders = [(None, b"order-%d" % n) for n in range(1200)]
        fill(running.address, "orders", orders, retention_ms=str(36_500 * 86_400_000))
        for topic in ("secret", "hidden", LONG):
            fill(running.address, topic, [], cleanup_policy="compact")
        fill(running.address, "secret", [(b"key", b"value")])
        for line in SETUP:
            done = run_command(*line.split(), "-y", ANY_ACL, "-b", running.address)
            assert done.code == 0, done.err
        yield running


def test_topics_are_listed_with_records_rate_retention_and_readers(node):
    with dashboard(node.address, "topics", size=(240, 40)) as dash:  # the long name takes its room first
        dash.wait_until(lambda: {row["WRITES"] for row in dash.rows()} == {"0/s"}, "the rates")
        dash.press("down")
        screen = dash.wait_for("billing (no members)")
    assert re.search(r"orders +1 +1 .* 1,200 +0/s .*36500 d +1", screen)
    assert re.search(rf"{LONG[-10:]} .* 0 +0/s .*compact +0", screen)


@pytest.mark.parametrize("width", [80, 40])
def test_faults_are_the_last_column_to_be_left_out(node, width):
    with dashboard(node.address, "topics", size=(width, 24)) as dash:
        assert "FAULTS" in dash.wait_for("ciled.v2")


def test_the_pages_of_a_topic_follow_each_other_below_its_summary(node):
    screens = {}
    with dashboard(node.address, "topics", size=(80, 24)) as dash:
        dash.wait_for("orders")
        dash.press("down", "enter")
        for text in ("order-1199", "0 to 1,199", "1,196", "1.0 GiB (1073741824)", "User:shop", "THROTTLED"):
            dash.wait_for("1,200 records")
            if "GiB" in text:
                dash.burst("/", *"segment.bytes", "enter")
            screens[text] = dash.wait_for(text)
            dash.press("tab")
        dash.wait_for("order-1199")
    applying = re.findall(r"(User:\w+) +allow +\w+ +(\w+ \w+)", screens["User:shop"])
    assert applying == [("User:ANONYMOUS", "topics with"), ("User:audit", "all topics"), ("User:shop", "this topic")]


def test_a_reader_leads_to_its_next_record(node):
    with dashboard(node.address, "readers", "orders") as dash:
        dash.wait_for("billing")
        dash.press("m")
        dash.wait_for("order-5")
        assert dash.app.table.current["name"] == "0:4"


@pytest.mark.parametrize(("topic", "right"), [("secret", "read"), ("hidden", "describe")])
def test_a_forbidden_topic_names_the_missing_right(node, topic, right):
    with dashboard(node.address, "messages", topic, size=(80, 24)) as dash:
        screen = dash.wait_for(f"needs the {right} permission")
    assert "not permitted: " in screen
    assert "no records" not in screen


def test_a_deletion_is_previewed_for_a_user_who_sees_neither_size_nor_readers(node):
    deny = "acl grant --deny-principal User:ANONYMOUS --operation describe --cluster -y"
    run_command(*deny.split(), ANY_ACL, "-b", node.address)  # cannot be verified, since that needs the denied right
    done = run_command("topic", "delete", "secret", "--dry-run", "-b", node.address)
    assert done.code == 0
    impact = "has an unknown size (you lack permission), up to 1 record; no consumer group visible to you reads it"
    assert impact in done.out
