"""A playbook tried on nodes that play the cluster, with and without faults."""

from __future__ import annotations

import re
from pathlib import Path

import pytest
from support.fixtures.playbooks import PlaybookShell
from support.killed_commands import Kill
from support.waiting import wait_until


def test_a_rehearsal_leaves_the_real_cluster_as_it_is(shell: PlaybookShell, name: str) -> None:
    shell("topic", "create", name, "--partitions", "2", "--config", "retention.ms=5000000")
    path = shell.write(f"""
  - check: topics.exists(t, t.name == '{name}' && t.partitions == 2)
  - change: topic alter
    with: {{topic: {name}, partitions: 3}}
  - tell: there are ${{topics.filter(t, t.name == '{name}')[0].partitions}}
""")
    done = shell("playbook", "rehearse", path)
    assert done.out == "there are 3\n"
    assert "the real cluster is unchanged" in done.err
    found = shell.topic(name)
    assert found is not None
    assert found["partitions"] == 2
    assert shell.json("playbook", "history")["runs"] == []


@pytest.mark.parametrize(("fault", "complaint"), [
    ("2=drop:1", "a fault has the form STEP=kill:NODE"),
    ("9=kill:1", "the playbook has no step 9"),
    ("1=kill:7", "there is no node 7"),
])  # fmt: skip
def test_a_fault_that_cannot_happen_is_refused(shell: PlaybookShell, fault: str, complaint: str) -> None:
    path = shell.write("  - check: size(brokers) == 1\n")
    assert complaint in shell("playbook", "rehearse", path, "--fault", fault, code=2).err


def test_a_fault_shows_where_the_playbook_would_stop(shell: PlaybookShell, name: str) -> None:
    path = shell.write(f"  - tell: on it goes\n  - change: topic create\n    with: {{topics: [{name}]}}\n")
    refused = shell("playbook", "rehearse", path, "--fault", "2=kill:1", "--timeout", "3", code=7)
    assert "2  fault: killed node 1" in refused.err
    assert "2  topic create: failed" in refused.err


@pytest.mark.parametrize(("moment", "code"), [("before", -9), ("interrupted", 130)])
def test_nothing_is_left_of_a_rehearsal_that_is_killed_or_interrupted(
    shell: PlaybookShell, moment: str, code: int
) -> None:
    path = shell.write("  - tell: begun\n")
    ended = shell("playbook", "rehearse", path, code=code, kill=Kill(0, moment))
    folder = Path(re.findall(r"rehearsing the playbook on a temporary test cluster of 1 node in (\S+)", ended.err)[0])
    assert re.search("node 1 is ready at ", ended.err)
    wait_until(lambda: not folder.exists(), "the folder of the rehearsal to go", 30)


def test_steps_on_machines_are_named_and_not_done_in_a_rehearsal(shell: PlaybookShell) -> None:
    printed = shell("playbook", "rehearse", "from-logctl-to-apache", "-p", f"data={shell.home}/data").err
    assert f"localhost: skipped the step `run logctl, down, --data={shell.home}/data" in printed
    assert "the rehearsal of playbook from-logctl-to-apache completed" in printed
