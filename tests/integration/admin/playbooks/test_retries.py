"""Steps with `retries`: how often they run, also when the run is killed and resumed."""

from __future__ import annotations

import json
import os

from support.fixtures.playbooks import PlaybookShell

from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.admin.playbooks.events import PlaybookRetries
from logctl.admin.playbooks.planning import PlaybookPlanner
from logctl.admin.playbooks.reader import read_playbook
from logctl.admin.playbooks.run import PlaybookFront, PlaybookRun


def counting(shell: PlaybookShell, script: str, fields: str = "") -> str:
    """A step with three attempts, whose script has the number of its executions in $n."""
    count = f"echo >>{shell.home}/runs; n=$(wc -l <{shell.home}/runs)"
    return shell.write(
        f"  - {{run: [sh, -c, '{count}; {script}'], hosts: localhost, retries: 2, retry_delay: 1ms{fields}}}\n"
    )


def executions(shell: PlaybookShell) -> int:
    return len((shell.home / "runs").read_text())


def test_each_attempt_is_journalled_and_a_failed_step_starts_anew_on_resume(shell: PlaybookShell) -> None:
    shell("playbook", "run", counting(shell, "echo busy $n >&2; exit 1"), "-y", code=1)
    entries = map(json.loads, (shell.home / "state" / "logctl" / "journal.jsonl").read_text().splitlines())
    errors = [entry["error"] for entry in entries if entry["event"] == "playbook-step" and entry["error"]]
    assert errors == [f"the playbook step failed on localhost: exit code 1: busy {number}" for number in (1, 2, 3)]
    shell("playbook", "resume", "last", "-y", code=1)
    assert executions(shell) == 6


def test_a_killed_run_continues_with_the_attempt_that_was_interrupted(shell: PlaybookShell) -> None:
    shell("playbook", "run", counting(shell, "[ $n = 2 ] && kill -9 $PPID; exit 1"), "-y", code=-9)
    resumed = shell("playbook", "resume", "last", "-y", code=1)
    assert ("attempt 1 of 3" in resumed.err, "attempt 2 of 3" in resumed.err) == (False, True)
    assert executions(shell) == 4


def test_a_command_that_may_still_be_running_is_not_tried_again(shell: PlaybookShell) -> None:
    failed = shell("playbook", "run", counting(shell, "exec sleep 100", ", deadline: 50ms"), "-y", code=1)
    assert "trying again" not in failed.err
    assert shell.last["steps"] == ["1 run on nodes: failed"]


def test_a_change_that_is_refused_at_first_is_tried_again(shell: PlaybookShell, name: str) -> None:
    step = f"{{change: topic alter, with: {{topic: {name}, partitions: 2}}, retries: 1, retry_delay: 1ms}}"
    playbook = read_playbook(f"{{name: a, description: b, steps: [{step}]}}", os.devnull)
    with open_session(ClusterTarget(shell.address), 30) as session:
        planned = PlaybookPlanner(session).whole(playbook, {})
        for event in PlaybookRun(session, playbook, {}, PlaybookFront()).events(planned):
            if isinstance(event, PlaybookRetries):
                shell("topic", "create", name)
    assert shell.topic(name)["partitions"] == 2
