"""What operators do in the dashboard, on Apache Kafka: topics, settings, offsets, ACLs, quotas and users."""

from __future__ import annotations

import pytest
from support.clients.committed import Committed
from support.clusters.apache import apache_node
from support.clusters.engine_matrix import APACHE_SETTINGS, HEAP
from support.command_runner import run_command
from support.dashboard import dashboard


@pytest.fixture(scope="module")
def apache(tmp_path_factory):
    with apache_node(tmp_path_factory.mktemp("apache") / "node", APACHE_SETTINGS, heap=HEAP) as running:
        yield running


def carry_out(dash, title: str) -> None:
    """Confirm the change whose preview is coming, and close it."""
    dash.wait_for("y go ahead")
    dash.press("y")
    dash.wait_for(f"{title}: done")
    dash.press("enter")
    dash.wait_until_gone(f"{title}: done")


def test_a_topic_is_created_altered_and_deleted(apache):
    with dashboard(apache.address, "topics") as dash:
        dash.wait_for("HEALTHY")
        dash.press("n")
        dash.wait_for("New topic")
        dash.type("invoices")
        dash.press("enter")
        carry_out(dash, "topic create")
        dash.wait_for(" invoices ")
        dash.press("e")
        dash.wait_for("logctl topic alter invoices")
        dash.type("3")
        dash.wait_for("logctl topic alter invoices --partitions 3")
        dash.press("enter")
        carry_out(dash, "topic alter")
        dash.press("enter")
        dash.wait_for("3 partitions  RF 1")
        dash.press("escape")
        dash.wait_for(" invoices ")
        dash.press("ctrl+d")
        dash.wait_for("logctl topic delete invoices")
        dash.press("enter")
        carry_out(dash, "topic delete")
        dash.wait_until_gone(" invoices ")


def test_a_setting_of_a_topic_is_edited(apache):
    assert run_command("topic", "create", "parcels", "-y", "-b", apache.address).code == 0
    with dashboard(apache.address, "configs", "parcels") as dash:
        dash.wait_for("retention.ms")
        dash.press("n")
        dash.wait_for("logctl config set")
        dash.type("retention.ms=1d")
        dash.press("enter")
        carry_out(dash, "config set")
        dash.wait_for("keeps 1 d")


def test_the_offsets_of_a_group_are_reset(apache):
    where = "-b", apache.address
    assert run_command("topic", "create", "visits", "-y", *where).code == 0
    assert run_command("record", "produce", "visits", *where, stdin=b"1\n2\n3\n").code == 0
    Committed(apache.address, "statistics").put("visits", {0: 1})
    with dashboard(apache.address, "groups") as dash:
        dash.wait_for("statistics")
        dash.press("R", "right")
        dash.wait_for("skips 2 records, lag 2 -> 0")
        dash.press("enter")
        assert "+2" in dash.wait_for("go ahead")
        carry_out(dash, "group reset")
    assert Committed(apache.address, "statistics").look() == {0: 3}


def test_an_acl_is_granted_and_exactly_that_revoked(apache):
    where = "-b", apache.address
    for topic in ("orders", "returns"):
        granted = run_command(
            "acl", "grant", "--principal", "User:alice", "--operation", "read", "--topic", topic, "-y", *where
        )
        assert granted.code == 0, granted.err
    with dashboard(apache.address, "acls") as dash:
        dash.wait_for("returns")
        dash.press("enter")
        dash.wait_for("User:alice read on topic orders: allowed (an ACL allows the operation)")
        dash.press("escape", "K")
        dash.wait_for("--principal User:alice --operation read")
        dash.press("escape", "n")
        dash.wait_for("Grant access")
        dash.type("bob")
        dash.press("tab", "tab", "tab")
        dash.type("orders")
        dash.press("tab")
        dash.type("write")
        dash.press("enter")
        carry_out(dash, "acl grant")
        dash.wait_for("User:bob")
        dash.press("home", "ctrl+d")
        dash.wait_for("acl revoke")
        dash.press("enter")
        carry_out(dash, "acl revoke")
        screen = dash.wait_for("ACLs  2")
        assert "returns" in screen
        assert "User:bob" in screen


def test_a_quota_is_set_edited_and_removed(apache):
    with dashboard(apache.address, "quotas") as dash:
        dash.wait_for("there are no quotas")
        dash.press("n")
        dash.wait_for("New quota")
        dash.type("alice")
        dash.press("tab", "tab")
        dash.type("10MiB")
        dash.press("enter")
        carry_out(dash, "quota set")
        dash.wait_for("10 MiB/s")
        dash.press("e")
        dash.wait_for("producer_byte_rate=10MiB")
        dash.press("escape", "ctrl+d")
        dash.wait_for("quota unset producer_byte_rate --user alice")
        dash.press("enter")
        carry_out(dash, "quota unset")
        dash.wait_for("there are no quotas")


def test_a_password_is_asked_for_and_never_shown(apache):
    with dashboard(apache.address, "users") as dash:
        dash.wait_for("there are no users")
        dash.press("n")
        dash.wait_for("The user name.")
        dash.type("alice")
        dash.press("enter")
        dash.wait_for("job needs a password")
        dash.type("sesame")
        assert "sesame" not in dash.text()
        dash.press("enter")
        carry_out(dash, "user create")
        dash.wait_for("SCRAM-SHA-256 (8192)")
        dash.press("ctrl+d", "enter")
        carry_out(dash, "user delete")
        dash.wait_for("there are no users")
