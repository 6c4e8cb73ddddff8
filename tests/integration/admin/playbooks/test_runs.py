"""Playbooks planned, run, interrupted, resumed and taken back on a node."""

from __future__ import annotations

import itertools
import re
from pathlib import Path

import pytest
from confluent_kafka import Producer
from support.clusters.node import running_node
from support.fixtures.playbooks import PlaybookShell
from support.killed_commands import Kill

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.journal.cluster_lock import only_run_on
from logctl.admin.playbooks.run_lock import held_by_group
from logctl.common.errors import Declined

GROWS = """
  - change: topic create
    with: {{topics: [{name}], partitions: 2, if_not_exists: true}}
    register: made
  - change: config set
    with: {{topic: [{name}], settings: {{retention.ms: 1d}}}}
  - change: topic alter
    with: {{topic: {name}, partitions: 4}}
    when: made.changed
  - until: topics.exists(t, t.name == '{name}' && t.partitions == 4)
    deadline: 20s
  - for_each: partition
    where: partition.topic == '{name}'
    steps:
      - tell: number ${{partition.number}}
"""


def test_a_plan_shows_each_step_after_those_before_it_and_changes_nothing(shell: PlaybookShell, name: str) -> None:
    planned = shell.json("playbook", "plan", shell.write(GROWS.format(name=name)))
    assert [one["state"] for one in planned["steps"]] == ["changes"] * 3 + ["check"] + ["report"] * 4
    assert planned["steps"][2]["sentences"] == [f"add 2 partitions to topic {name}, which has 2"]
    assert shell.topic(name) is None
    assert shell.json("playbook", "history")["runs"] == []


def test_a_run_goes_through_all_steps_and_is_taken_back(shell: PlaybookShell, name: str) -> None:
    done = shell("playbook", "run", shell.write(GROWS.format(name=name)), "-y")
    assert done.out.splitlines() == [f"number {number}" for number in range(4)]
    found = shell.topic(name)
    assert found is not None
    assert found["partitions"] == 4
    assert shell.last["state"] == "done"
    shell("playbook", "rollback", "last", "-y")
    assert (shell.topic(name), shell.last["state"]) == (None, "undone")
    assert "the run was already rolled back" in shell("playbook", "resume", "last", code=5).err


def test_a_run_that_is_killed_anywhere_is_finished_by_resume(shell: PlaybookShell, name: str) -> None:
    steps = """
  - change: topic create
    with: {{topics: [{name}], partitions: 2}}
  - change: topic alter
    with: {{topic: {name}, partitions: 3}}
"""
    for entry in itertools.count(1, 5):
        topic = f"{name}.{entry}"
        path = shell.write(steps.format(name=topic))
        killed = shell.commands.run(
            "playbook", "run", path, "-y",
            env={**shell.env, "LOGCTL_BOOTSTRAP_SERVER": shell.address},
            kill=Kill(entry, "torn"),
        )  # fmt: skip
        if killed.code == 0:
            break
        assert shell.json("playbook", "resume", "last", "-y")["state"] == "done"
    grown = [one for one in shell.json("topic", "list")["topics"] if one["name"].startswith(f"{name}.")]
    assert [one["partitions"] for one in grown] == [3] * (entry // 5 + 1)
    assert entry > 10


def test_a_rollback_that_is_killed_goes_on_where_it_was(shell: PlaybookShell, name: str) -> None:
    steps = """
  - change: topic create
    with: {{topics: [{name}-a]}}
  - for_each: broker
    steps:
      - change: config set
        with: {{broker: ["${{string(broker.id)}}"], settings: {{log.cleaner.threads: {threads}}}}}
  - change: topic create
    with: {{topics: [{name}-b]}}
"""
    for entry in (2, 7):
        shell("playbook", "run", shell.write(steps.format(name=f"{name}-{entry}", threads=entry)), "-y")
        env = {**shell.env, "LOGCTL_BOOTSTRAP_SERVER": shell.address}
        killed = shell.commands.run("playbook", "rollback", "last", "-y", env=env, kill=Kill(entry, "after"))
        assert killed.code < 0
        assert "logctl playbook rollback" in shell("playbook", "resume", "last", "-y", code=5).err
        shell("playbook", "rollback", "last", "-y")
        assert shell.last["state"] == "undone"
    assert [one["name"] for one in shell.json("topic", "list")["topics"] if one["name"].startswith(name)] == []


def test_what_an_interrupted_run_has_done_is_taken_back(shell: PlaybookShell, name: str) -> None:
    path = shell.write(f"  - change: topic create\n    with: {{topics: [{name}]}}\n  - check: 1 > 2\n    name: never\n")
    refused = shell("playbook", "run", path, "-y", code=1)
    assert "`1 > 2` does not hold" in refused.err
    assert "logctl playbook rollback" in refused.err
    assert shell.topic(name) is not None
    shell("playbook", "rollback", "last", "-y")
    assert shell.topic(name) is None


@pytest.mark.parametrize(("reaction", "code", "there", "state"), [
    ("stop", 1, [True, False], "failed"),
    ("continue", 4, [True, True], "failed"),
    ("rollback", 1, [False, False], "undone"),
])  # fmt: skip
def test_a_failed_step_stops_the_run_or_is_passed_over_or_takes_all_back(
    shell: PlaybookShell, name: str, reaction: str, code: int, there: list[bool], state: str
) -> None:
    path = shell.write(f"""
  - change: topic create
    with: {{topics: [{name}-a]}}
  - check: "!topics.exists(t, t.name == '{name}-a')"
    on_failure: {reaction}
  - change: topic create
    with: {{topics: [{name}-b]}}
""")
    shell("playbook", "run", path, "-y", code=code)
    assert [shell.topic(f"{name}-{end}") is not None for end in "ab"] == there
    assert shell.last["state"] == state


def test_a_run_that_is_killed_while_it_takes_itself_back_is_not_resumed(shell: PlaybookShell, name: str) -> None:
    path = shell.write(f"""
  - change: topic create
    with: {{topic: {name}}}
  - check: 1 > 2
    on_failure: rollback
""")
    env = {**shell.env, "LOGCTL_BOOTSTRAP_SERVER": shell.address}
    killed = shell.commands.run("playbook", "run", path, "-y", env=env, kill=Kill(11, "after"))
    assert killed.code < 0
    assert "its rollback has started" in shell("playbook", "resume", "last", "-y", code=5).err
    shell("playbook", "rollback", "last", "-y")
    assert (shell.topic(name), shell.last["state"]) == (None, "undone")


@pytest.mark.parametrize("step", ["check: cluster.under_replicated < 'a'", "tell: ${topics.map(t, [t][0]) + 1}"])
def test_a_plan_with_a_step_that_cannot_be_evaluated_does_not_start(shell: PlaybookShell, name: str, step: str) -> None:
    path = shell.write(f"  - change: topic create\n    with: {{topic: {name}}}\n  - {step}\n")
    assert "step 2 would be refused" in shell("playbook", "run", path, "-y", code=1).err
    assert shell.topic(name) is None


def test_resume_offers_an_edited_file_whose_started_steps_are_the_same(shell: PlaybookShell, name: str) -> None:
    create = f"  - change: topic create\n    with: {{topic: {name}}}\n"
    path = shell.write(f"{create}  - check: 1 > 2\n")
    shell("playbook", "run", path, "-y", code=1)
    assert "--reload" not in shell("playbook", "resume", "last", "-y", code=1).err
    assert "`if_not_exists: true`" in shell("playbook", "run", path, "-y", code=1).err
    shell.write(f"  - tell: new\n{create}")
    assert "step 1 has already started" in shell("playbook", "resume", "last", "-y", "--reload", code=2).err
    copy = f"  - change: topic create\n    with: {{topic: '{name}-${{end}}'}}\n"
    shell.write(f"{create}  - check: 1 < 2\n{copy}", "parameters:\n  end: {type: text, description: A., default: b}\n")
    assert "--reload" in shell("playbook", "resume", "last", "-y", code=1).err
    shell("playbook", "resume", "last", "-y", "--reload")
    assert shell.topic(f"{name}-b") is not None
    shell("playbook", "rollback", "last", "-y")
    assert (shell.topic(name), shell.topic(f"{name}-b")) == (None, None)


def test_a_run_asks_as_the_guard_demands(shell: PlaybookShell, name: str) -> None:
    path = shell.write(f"  - change: topic create\n    with: {{topics: [{name}]}}\n")
    shell("context", "add", "prod", "-b", shell.address, "--guard", "confirm")
    refused = shell("playbook", "run", path, "-C", "prod", code=5)
    assert "cannot run playbook trial without a confirmation" in refused.err
    assert shell.topic(name) is None
    shell("playbook", "run", path, "-C", "prod", "-y")


def test_a_playbook_runs_only_in_its_contexts(shell: PlaybookShell) -> None:
    path = shell.write("  - tell: hello\n", "contexts: [staging-*]\n")
    refused = shell("playbook", "run", path, code=2)
    assert "may run only in contexts staging-*, but no context is selected" in refused.err


def test_what_a_skipped_change_registers_can_be_read(shell: PlaybookShell) -> None:
    path = shell.write("""
  - change: topic delete
    with: {matching: ["*"]}
    when: 1 > 2
    register: deleted
  - tell: "deleted: ${deleted.changed}"
""")
    assert shell("playbook", "run", path).out == "deleted: false\n"


def test_min_isr_the_quorum_and_the_lag_of_groups_are_facts(shell: PlaybookShell, name: str) -> None:
    shell("topic", "create", name)
    shell("group", "reset", name, "--topic", name, "--to-earliest", "-y")
    producer = Producer({"bootstrap.servers": shell.address})
    for _ in range(3):
        producer.produce(name, b"x")
    assert producer.flush(30) == 0
    shell("config", "set", "--topic", name, "min.insync.replicas=2", "-y")
    path = shell.write(f"""
  - tell: ${{isrs.filter(p, p.topic == '{name}').map(p, [p.in_sync, p.min_isr])}}
  - tell: ${{quorum.leader}} of ${{quorum.voters}}, ${{quorum.lag_records}} and ${{quorum.lag_ms}} behind
  - tell: ${{lags.filter(g, g.group == '{name}').map(g, g.records)}}
""")
    assert shell("playbook", "run", path).out == "1, 2\n1 of 1, 0 and 0 behind\n3\n"


def test_a_refused_step_ends_it_before_anything_is_changed(shell: PlaybookShell, name: str) -> None:
    path = shell.write(f"""
  - change: topic create
    with: {{topics: [{name}]}}
  - change: topic delete
    with: {{topics: [{name}-none]}}
""")
    refused = shell("playbook", "run", path, "-y", code=1)
    assert "step 2 would be refused" in refused.err
    assert shell.topic(name) is None


ELECT = "  - {change: partition elect, with: {preferred: true, everywhere: true}}\n"
"""A step that makes a playbook need the lock."""


def test_two_runs_on_one_cluster_exclude_each_other(shell: PlaybookShell, name: str) -> None:
    path = shell.write(f"  - change: topic create\n    with: {{topics: [{name}]}}\n{ELECT}")
    cluster_id = shell.json("cluster", "info")["cluster_id"]
    with only_run_on(cluster_id, shell.home / "state" / "logctl", "ann's restart"):
        refused = shell("playbook", "run", path, "-y", code=5)
        assert "a playbook is running on this cluster already: ann's restart" in refused.err
        with pytest.raises(Declined), only_run_on(cluster_id, shell.home / "state" / "logctl", "bob"):
            pass
    shell("playbook", "run", path, "-y")


def test_a_run_from_another_machine_excludes_ours_until_it_ends(shell: PlaybookShell, name: str) -> None:
    path = shell.write(f"  - change: topic create\n    with: {{topics: [{name}]}}\n{ELECT}")
    shell("topic", "create", f"{name}-read")
    shell("group", "reset", "readers", "--topic", f"{name}-read", "--to-latest", "-y")
    with open_session(ClusterTarget(shell.address), 30) as session, held_by_group(session, "ann-at-far-1"):
        refused = shell("playbook", "run", path, "-y", code=5)
        assert "a playbook is running on this cluster already, started by ann-at-far-1" in refused.err
        assert shell.topic(name) is None
    shell("playbook", "run", path, "-y")


def test_a_cluster_that_never_had_a_group_is_named_with_a_way_out(shell: PlaybookShell, tmp_path: Path) -> None:
    with running_node(tmp_path / "fresh") as node:
        fresh = PlaybookShell(shell.commands, node.address, shell.home)
        path = shell.write("  - change: topic create\n    with: {topic: orders, if_not_exists: true}\n" + ELECT)
        warned = fresh("playbook", "run", path, "-y").err
        [way_out] = re.findall("`logctl (.*?)`", warned)
        fresh(*way_out.replace("TOPIC", "orders").split(), "-y")
        fresh("topic", "delete", "orders", "-y")
        assert "runs without the lock" not in fresh("playbook", "run", path, "-y").err


def test_an_approval_needs_a_terminal_or_its_flag(shell: PlaybookShell) -> None:
    path = shell.write("  - approve: Is the window open?\n  - tell: on it goes\n")
    assert (
        "approval is required, but there is no terminal: Is the window open?"
        in shell("playbook", "run", path, code=5).err
    )
    assert shell("playbook", "resume", "last", "--approve").out == "on it goes\n"


def test_a_stored_run_that_names_removed_commands_is_resumed_and_rolled_back(shell: PlaybookShell, name: str) -> None:
    path = shell.write(f"""
  - {{change: topic create, with: {{topics: [{name}]}}}}
  - {{change: topic set-rf, with: {{topic: {name}, factor: 1}}}}
  - check: topics.exists(t, t.name == '{name}-signal') && size(moves) == 0
  - {{change: topic add-partitions, with: {{topic: {name}, total: 3}}}}
  - change: partition unthrottle
""")
    shell("playbook", "run", path, "-y", code=1)
    Path(path).unlink()
    shell("topic", "create", f"{name}-signal")
    assert shell.json("playbook", "resume", "last", "-y")["state"] == "done"
    assert shell.topic(name)["partitions"] == 3
    shell("playbook", "rollback", "last", "-y")
    assert (shell.topic(name), shell.last["state"]) == (None, "undone")


def test_a_journalled_change_of_a_removed_command_is_shown_and_resumed(shell: PlaybookShell, name: str) -> None:
    shell("topic", "create", name)
    shell("topic", "alter", name, "--partitions", "2", "-y")
    [journal] = [path for path in shell.home.rglob("*.jsonl") if "logctl topic alter" in path.read_text()]
    lines = journal.read_text().replace("logctl topic alter", "logctl topic add-partitions").splitlines(keepends=True)
    journal.write_text("".join(lines[:-1]))
    listed = shell.json("audit", "list")["plans"][-1]
    assert (listed["command"], listed["state"]) == ("logctl topic add-partitions", "interrupted")
    shell("audit", "show", "last")
    shell("audit", "resume", "last", "-y")
    assert shell.json("audit", "list")["plans"][-1]["state"] == "done"
