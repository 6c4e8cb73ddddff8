"""Steps behind a wait, a remote step or a change they depend on are judged when they are reached."""

from __future__ import annotations

import sys

import pytest
from support.fixtures.playbooks import PlaybookShell


def creating(name: str) -> str:
    """A remote step with an effect on the cluster that no plan can foresee."""
    return f"  - {{run: [{sys.executable}, -m, logctl, topic, create, {name}], hosts: localhost}}\n"


def test_steps_behind_a_remote_step_are_judged_when_they_are_reached(shell: PlaybookShell, name: str) -> None:
    path = shell.write(f"""{creating(name)}
  - check: topics.exists(t, t.name == '{name}')
  - change: topic alter
    with: {{topic: {name}, partitions: 2}}
  - change: config set
    with: {{topic: [{name}], settings: {{retention.ms: 1d}}}}
    when: topics.exists(t, t.name == '{name}')
  - for_each: topic
    where: topic.name == '{name}'
    steps:
      - change: topic delete
        with: {{topics: "${{topic.name}}"}}
""")
    steps = shell.json("playbook", "plan", path)["steps"]
    assert [step["state"] for step in steps] == ["remote", "check", *["planned when it is reached"] * 3]
    assert steps[1]["sentences"] == ["checked when the step is reached"]
    assert steps[4]["risk"] == "destructive"
    shell("playbook", "run", path, "-y")
    assert [step.rpartition(": ")[2] for step in shell.last["steps"]] == ["done"] * 6


@pytest.mark.parametrize("first", ["approve: Go on", "{until: size(brokers) == 2, deadline: 1s}"])
def test_a_step_behind_a_wait_or_an_approval_does_not_forbid_the_run(shell: PlaybookShell, first: str) -> None:
    path = shell.write(f"  - {first}\n  - {{change: topic delete, with: {{topics: none-such}}}}\n")
    [_, step] = shell.json("playbook", "plan", path)["steps"]
    assert step["state"] == "planned when it is reached"
    assert step["sentences"][0] == "depends on step 1"
    assert step["sentences"][1].startswith("would be refused now: ")


def test_a_step_behind_a_wait_that_is_over_is_refused_at_once(shell: PlaybookShell) -> None:
    path = shell.write("  - {until: size(brokers) == 1, deadline: 1s}\n  - check: size(brokers) == 2\n")
    assert "step 2 would be refused" in shell("playbook", "run", path, code=1).err


def test_a_step_that_only_the_cluster_can_refuse_stops_the_run_before_its_first_change(
    shell: PlaybookShell, name: str
) -> None:
    path = shell.write(f"""
  - {{change: topic create, with: {{topic: {name}}}}}
  - {{change: topic create, with: {{topic: {name}-wide, replication_factor: 7}}}}
""")
    assert "step 2 would be refused" in shell("playbook", "run", path, "-y", code=1).err
    assert shell.topic(name) is None


def test_a_missing_field_that_lint_cannot_see_stops_the_run_before_its_first_change(
    shell: PlaybookShell, name: str
) -> None:
    path = shell.write(
        f"  - {{change: topic create, with: {{topic: {name}}}}}\n  - check: brokers[0]['ra' + 'k'] == ''\n"
    )
    assert "step 2 would be refused" in shell("playbook", "run", path, "-y", code=1).err
    assert shell.topic(name) is None


def test_unread_topics_are_selected_by_their_usage_and_moved_to_brokers(shell: PlaybookShell, name: str) -> None:
    path = shell.write(f"""
  - {{change: topic create, with: {{topic: {name}}}}}
  - change: reassign execute
    with:
      topic: ${{topic_usage.filter(t, t.name == '{name}' && size(t.readers) == 0).map(t, t.name)}}
      to_brokers: ${{brokers.map(b, b.id)}}
  - tell: readers ${{topic_usage.filter(t, t.name == '{name}').map(t, t.readers)}}
""")
    assert shell("playbook", "run", path, "-y").out.endswith("readers [[]]\n")
    path = shell.write(f"  - {{change: reassign execute, with: {{topic: [{name}], to_brokers: [99]}}}}\n")
    assert "broker 99" in shell("playbook", "run", path, "-y", code=1).err


def test_a_wrong_argument_is_refused_at_once_also_behind_a_remote_step(shell: PlaybookShell, name: str) -> None:
    parameter = "parameters: {count: {type: text, description: Partitions., default: many}}\n"
    step = '  - {change: topic create, with: {topic: other, partitions: "${count}"}}\n'
    refused = shell("playbook", "run", shell.write(creating(name) + step, parameter), "-y", code=1)
    assert "step 2 would be refused" in refused.err
    assert shell.topic(name) is None


def test_a_remote_step_that_is_skipped_at_present_needs_a_confirmation(shell: PlaybookShell) -> None:
    path = shell.write("""
  - approve: Is the second broker started?
  - {run: ["true"], hosts: localhost, when: size(brokers) == 2}
""")
    assert "without a confirmation" in shell("playbook", "run", path, "--approve", code=5).err


def test_a_first_step_that_may_fail_does_not_forbid_the_run(shell: PlaybookShell) -> None:
    path = shell.write("""
  - {check: size(brokers) == 2, on_failure: continue}
  - {change: topic delete, with: {topics: none-such}, on_failure: continue}
  - tell: reached
""")
    assert shell("playbook", "run", path, "-y", code=4).out == "reached\n"


def test_a_step_that_has_started_is_resumed_although_its_condition_is_false_by_then(
    shell: PlaybookShell, name: str
) -> None:
    create = f"{sys.executable} -m logctl topic create {name} --if-not-exists"
    path = shell.write(f"""
  - {{name: unneeded, check: 1 > 2, when: 1 > 2}}
  - run: [sh, -c, "{create}; cat {shell.home}/go"]
    hosts: localhost
    when: "!topics.exists(t, t.name == '{name}')"
""")
    shell("playbook", "run", path, "-y", code=1)
    preview = shell("playbook", "resume", "last", "--dry-run")
    assert "1  unneeded: skipped\n" in preview.out + preview.err
    (shell.home / "go").write_text("finished\n")
    assert "localhost: finished" in shell("playbook", "resume", "last", "-y").out
