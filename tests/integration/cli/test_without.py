"""`cluster health --without` on three secured nodes: exit codes, waits, racks and rights."""

import os

import pytest
from support.clusters.data_folder import data_folder
from support.command_runner import run_command
from support.waiting import wait_until

pytestmark = pytest.mark.xdist_group("without-secured")


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    home = tmp_path_factory.mktemp("without")
    with pytest.MonkeyPatch.context() as patch:
        for kind in ("config", "state"):
            patch.setenv(f"XDG_{kind.upper()}_HOME", str(home / kind))
        with data_folder(home / "data") as folder:
            folder.up("--nodes", 3, "--secure")
            folder.admin("topic", "create", "orders", "--partitions", 3)
            yield folder


def summary(done):
    found = done.json["clusters"][0]["without"]
    return done.code, found["verdict"], [obstacle["kind"] for obstacle in found["obstacles"]]


def without(folder, *words):
    return summary(folder.admin("cluster", "health", "-o", "json", "--without", *words, code=None))


@pytest.mark.parametrize(
    "words", ["7", "1,7", "rack=x", "rack=", "two", "-1", "", "1 controller", "1 --fail-on warning"]
)
def test_wrong_input_is_never_safe(folder, words):
    folder.admin("cluster", "health", "--without", *words.split(" "), code=2)


def test_a_stop_without_a_preview_points_to_the_check(folder, tmp_path):
    for words in (("stop", 2), ("stop", 2, "--data", tmp_path), ("restart", 2, "--data", tmp_path)):
        assert "logctl cluster health --without 2 -b" in folder.admin("node", *words, "--dry-run", code=2).err


def test_a_topic_that_cannot_lose_a_broker_is_named_and_never_awaited(folder):
    folder.admin("cluster", "health", "--wait", "--fail-on", "warning")
    folder.admin("topic", "create", "strict", "--config", "min.insync.replicas=3", "-y")
    try:
        [health] = folder.admin("cluster", "health", "--fail-on", "warning", "-o", "json", code=1).json["clusters"]
        assert health["verdict"] == "healthy"
        assert [one["subject"] for one in health["findings"] if one["check"] == "no-spare-replica"] == ["topic strict"]
        assert without(folder, 2, "--wait", "--timeout", "1h") == (1, "never", ["unwritable"])
    finally:
        folder.admin("topic", "delete", "strict", "-y")


def test_what_a_user_cannot_see_is_unknown(folder):
    login = folder.add_user("viewer", "oranges-and-lemons") | {"sasl.password": "env:P"}
    options = ["-b", folder.address, *(word for pair in login.items() for word in ("-X", "=".join(pair)))]

    words = "cluster", "health", "--without", "2", "--wait", "--timeout", "1h", "-o", "json", *options

    def expect_after_grant(operation, resource, *expected):
        folder.admin("acl", "grant", "--principal", "User:viewer", "--operation", operation, *resource.split(), "-y")
        env = os.environ | {"P": "oranges-and-lemons"}
        wait_until(
            lambda: summary(run_command(*words, env=env)) == expected, f"the brokers to apply the ACL: {expected}"
        )

    expect_after_grant("describe", "--group g", 4, "unknown", ["unseen-topics", "unseen-quorum"])
    expect_after_grant("describe", "--cluster", 4, "unknown", ["unseen-topics"])
    expect_after_grant("describe", "--topic *", 4, "unknown", ["unseen-settings"])
    expect_after_grant("describe-configs", "--topic *", 0, "safe", [])


def test_a_rack_must_wait_for_a_killed_node(folder):
    folder.admin("node", "restart", 2, "-c", "broker.rack=b", "--data", folder.path, "-y")
    assert without(folder, "rack=b", "--wait") == (0, "safe", [])
    assert without(folder, "rack=b", "--without", 1)[:2] == (1, "never")
    folder.kill(3)
    assert without(folder, "rack=b")[0] in (1, 4)  # unknown during an election
    assert without(folder, 3, "--wait") == (0, "safe", [])
    assert without(folder, "rack=b", "--wait", "--timeout", "1s") == (6, "wait", ["unwritable", "no-majority"])
    folder.up()
    assert without(folder, "rack=b", "--wait") == (0, "safe", [])
