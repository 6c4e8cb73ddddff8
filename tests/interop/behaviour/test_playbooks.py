"""Playbooks on both engines; tests/integration/admin/playbooks has the other runs on logctl nodes."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from support.clients.steady_load import steady_load
from support.clusters.engine_matrix import MatrixCluster, only
from support.command_runner import CommandResult

Logctl = Callable[..., CommandResult]
Fresh = Callable[[str], str]


@only("apache3")
def test_a_topic_gets_replicas_and_its_leaders_back_while_clients_work(
    logctl: Logctl, fresh: Fresh, cluster: MatrixCluster
) -> None:
    name = fresh("orders")
    logctl("topic", "create", name, "--partitions", "3", "--replication-factor", "1")

    def partitions() -> list[dict[str, Any]]:
        found: list[dict[str, Any]] = logctl("partition", "list", name, "-o", "json").json["partitions"]
        return found

    with steady_load(cluster.bootstrap, name):
        logctl("playbook", "run", "raise-replication-factor", "-p", f"topic={name}", "-y")
        assert [len(one["replicas"]) for one in partitions()] == [3] * 3
        logctl("node", "demote", "1", "-y")
        logctl("audit", "undo", "last", "-y")
        logctl("playbook", "run", "preferred-leaders", "-y")
        assert [one["leader"] for one in partitions()] == [one["replicas"][0] for one in partitions()]


ONBOARDING = """
name: onboard
description: Topics and a user for a team.
parameters:
  team: {type: text, description: The team.}
  names: {type: list, description: Its topics.}
  password: {type: secret, description: Its password.}
  patience: {type: duration, description: The wait., default: 1s}
steps:
  - for_each: ${names}
    steps:
      - {change: topic create, with: {topic: "${team}.${item}", config: {retention.ms: 2d}, if_not_exists: true}}
  - pause: 1ms
  - until: topics.exists(t, t.name == team && t.configs['cleanup.policy'] == 'compact')
    deadline: ${patience}
  - {change: user create, with: {user: "${team}", password: "${password}", if_not_exists: true}}
  - for_each: topic
    where: topic.name.startsWith(team + '.')
    steps:
      - tell: ${topic.name} ${int(topic.configs['retention.ms']) / to_ms('1d')}
"""


@only("ours", "apache")
def test_a_run_with_a_list_and_a_secret_is_resumed_repeated_and_rolled_back(logctl, fresh, tmp_path) -> None:
    team, path = fresh("team"), tmp_path / "onboard.yaml"
    path.write_text(ONBOARDING)
    shell = partial(logctl, env={"XDG_STATE_HOME": str(tmp_path / "state"), "KEY": "canary-in-the-mine"})
    secret = "-p", "password=env:KEY", "-y", "--verbose"
    run = "playbook", "run", str(path), "-p", f"team={team}", "-p", "names=b,a", *secret
    shell("topic", "create", team)
    failed, seen = shell(*run, code=1), f"topics: name={team} configs={{cleanup.policy=delete}}"
    assert f"(last seen: {seen})" in failed.err
    assert failed.err.count(f"waiting: {seen}") <= 1
    shell("config", "set", "--topic", team, "cleanup.policy=compact", "-y")
    resumed = shell("playbook", "resume", "last", *secret)
    assert resumed.out == f"{team}.a 2\n{team}.b 2\n"
    assert shell(*run).err.count("done (nothing to do") == 3
    first, second = (entry["name"] for entry in shell("playbook", "history", "-o", "json").json["runs"])
    shell("playbook", "rollback", second, "-y")
    shell("user", "list", team)
    shell("playbook", "rollback", first, "-y")
    shell("user", "list", team, code=1)
    assert shell("topic", "list", f"{team}*", "-o", "name").out.split() == [team]
    journal = "".join(file.read_text() for file in (tmp_path / "state").rglob("*") if file.is_file())
    assert "user.set" in journal
    assert "canary" not in journal + failed.err + resumed.err


@only("ours", "apache")
def test_removals_can_accept_a_resource_that_is_gone(logctl, fresh) -> None:
    group = fresh("gone")
    for command in (
        f"group delete-offsets {group} --all-topics",
        f"group remove-members {group} a",
        "node decommission 77",
    ):
        logctl(*command.split(), "-y", code=1)
        logctl(*command.split(), "-y", "--if-exists")
