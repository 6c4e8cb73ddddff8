"""The default throttle keeps the JSON of commands that were released without it, and needs no further permission."""

import json
from functools import partial

from support.allowances import FIRST_ACL
from support.clients.shop import logctl
from support.clusters.data_folder import data_folder
from support.command_runner import run_command
from support.waiting import settles

SETTINGS = {
    "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
    "allow.everyone.if.no.acl.found": "true",
}
MOVE = "--allow", "disk", "-y", "-o", "json"
"""The disk of the machine may be nearly full."""


def exit_codes(addresses, *words):
    return {run_command(*words, "-b", address).code for address in addresses}


def test_a_move_reports_only_replicas_and_runs_unthrottled_for_a_user_who_may_not_set_throttles(tmp_path):
    with data_folder(tmp_path / "data") as folder:
        folder.up("--nodes", 2, *(word for setting in SETTINGS.items() for word in ("-c", "=".join(setting))))
        addresses = [f"127.0.0.1:{port}" for port in (folder.port, folder.port + 1)]

        def move(broker, *words, code=0):
            done = logctl(addresses[0], "reassign", "move", "t:0", "--to", broker, *MOVE, *words, code=code)
            return done if code else json.loads(done.out)

        def grant(*words):
            logctl(addresses[0], "acl", "grant", FIRST_ACL, "--principal", "User:ANONYMOUS", *words, "-y")

        logctl(addresses[0], "topic", "create", "t", "--replica-assignment", "1")
        settles(lambda: exit_codes(addresses, "topic", "describe", "t"), {0})
        moved = move("2")
        assert (moved["changes"], moved["warnings"]) == (
            [{"kind": "replicas", "name": "t:0", "now": {"brokers": [2], "replicas": [2]}}],
            [],
        )

        grant("--topic", "t", "--operation", "DescribeConfigs", "--operation", "Describe")
        settles(lambda: exit_codes(addresses, "config", "set", "--topic", "t", "retention.ms=1d", "--dry-run"), {8})
        moved = move("1")
        assert moved["changes"][0]["now"] == {"brokers": [1], "replicas": [1]}
        assert "may not change the settings of topic t;" in moved["warnings"][0]

        grant("--cluster", "--operation", "Alter", "--operation", "DescribeConfigs")
        for broker in ("1", "2"):
            setting = "config", "set", "--broker", broker, "log.retention.ms=1d", "--dry-run"
            settles(partial(exit_codes, addresses, *setting), {8})
        assert "CLUSTER_AUTHORIZATION_FAILED" in move("2", "--throttle", "auto", code=1).err
        moved = move("2")
        assert moved["changes"] == [{"kind": "replicas", "name": "t:0", "now": {"brokers": [2], "replicas": [2]}}]
        assert "may not change the settings of brokers;" in moved["warnings"][0]
