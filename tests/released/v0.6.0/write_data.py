"""Writes the data of release 0.6.0 into the folder that is its argument. `make.py` runs it with that release.

The archive has all that `v0.5.0/write_data.py` lists, with backups in format 2 and topic ids in the flush journal, and:

team/            data folder of a shared cluster, with rules, a mute, an allowed delay, an adopted hotfix, a finished
                 and an interrupted change, and an interrupted playbook run. Their author's home is not in the archive.
home/team/       a copy of those rules, and a change that is not published yet
launch.yaml      the playbook of that run
unshared/        data folder with a topic that a killed restore has left closed
home/unshared/   an allowed delay, an adopted hotfix, and the notes of a finished restore and of the killed restore
restorable/      the store of those restores
recovered/       two nodes after a recovery of the quorum from an old metadata log, with the archive of the right
                 log, an orphan, and a stray folder with batches of the flush journal
adoption.json    a plan that adopts a hotfix of `unshared`
"""

from __future__ import annotations

import json
import os
import runpy
import shutil
import signal
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from types import SimpleNamespace

from released.shell import Shell
from released.writer_v0_3 import save, save_answers
from support.killed_commands import Kill, KillableCommands

from logctl.engine.log.disk import RealDisk
from logctl.engine.log.strays import keep_journal_batches

HERE = Path(__file__).parent
previous = SimpleNamespace(**runpy.run_path(str(HERE.with_name("v0.5.0") / "write_data.py")))
running = previous.previous.running
TEAM_PORT, UNSHARED_PORT, RECOVERED_PORT = 9620, 9621, 9622
DELAYS = {"delays": ("group", "delay", "list")}
PLAYBOOK = """
name: launch
description: Create two topics.
steps:
  - {change: topic create, with: {topics: [launch.first]}}
  - {change: topic create, with: {topics: [launch.second]}}
"""
AFTER_THE_FIRST_STEP = Kill(10, "before")
KILLED_BEFORE_REOPENING = """
import signal, sys
from logctl.cli.main import main
from logctl.services.backup.admin.restore_run import RestoreGuard
RestoreGuard.open = lambda *_: signal.raise_signal(signal.SIGKILL)
main(sys.argv[1:])
"""


def write(folder: Path) -> None:
    os.environ["PYTHONPATH"] += f"{os.pathsep}{HERE / 'site'}"
    os.environ.pop("SUDO_USER", None)
    _team(folder)
    _unshared(folder)
    _recovered(folder)
    previous.write(folder)


def _team(folder: Path) -> None:
    (playbook := folder / "launch.yaml").write_text(PLAYBOOK)
    with running(folder, "team", TEAM_PORT) as shell, TemporaryDirectory(dir=folder) as home:
        colleague = Shell(Path(home), TEAM_PORT)
        (rules := Path(home, "rules.yaml")).write_text(previous.RULES)
        _stopped_group(colleague)
        colleague("audit", "share", "--rules", str(rules), "--retention", "forever", "-y")
        colleague("cluster", "mute", "group-stopped group readers", "--for", "3650d")
        _declare(colleague)
        colleague("quota", "set", "--user", "alice", "producer_byte_rate=1MiB", "-y")
        _kill(colleague, Kill(1, "after"), "topic", "create", "returns")
        _kill(colleague, AFTER_THE_FIRST_STEP, "playbook", "run", str(playbook), "-y")
        _kill(shell, Kill(0, "after"), "topic", "create", "unpublished")
        leases = [f"logctl-change-{lock.name}" for lock in folder.glob("**/state/logctl/running/*")]
        for group in ("logctl-playbooks", *leases):  # so that no test waits for a lease to end
            colleague("group", "remove-members", group, "--all", "--if-exists", "-y")
        save_answers(shell, folder / "answers" / "team", {"mutes": ("cluster", "mutes"), **DELAYS})


def _kill(shell: Shell, kill: Kill, *arguments: str) -> None:
    with KillableCommands() as commands:
        done = commands.run(*arguments, env=shell.env, kill=kill)
    assert done.code == -signal.SIGKILL, done


def _stopped_group(shell: Shell) -> None:
    shell("topic", "create", "sales")
    shell("record", "produce", "sales", given="a\nb\n")
    shell("group", "reset", "readers", "--topic", "sales", "--to-earliest", "-y")


def _declare(shell: Shell) -> None:
    """Declares an allowed delay, makes a hotfix of the topics `adopted` and `hotfixed`, and adopts only the first."""
    shell("group", "delay", "set", "readers", "20m")
    for topic in ("adopted", "hotfixed"):
        shell("state", "apply", "-", "-y", given=_state_file(topic, "3d"))
        shell("config", "set", "--topic", topic, "retention.ms=20d", "-y")
    shell("state", "apply", "-", "-y", given=_state_file("adopted", "20d"))


def _state_file(topic: str, retention: str) -> str:
    topics = [{"name": topic, "partitions": 1, "configs": {"retention.ms": retention}}]
    return json.dumps({"owner": "shop", "topics": topics})


def _unshared(folder: Path) -> None:
    (store := folder / "restorable").mkdir()
    with running(folder, "unshared", UNSHARED_PORT) as shell:
        _stopped_group(shell)
        _declare(shell)
        plan = shell("state", "plan", "-", "-o", "json", given=_state_file("hotfixed", "20d"))
        save(folder / "adoption.json", json.loads(plan))
        shell("backup", "create", "--store", str(store), "-y")
        restore = ("backup", "restore", "--store", str(store), "--topic", "sales", "--no-groups", "-y", "--as")
        shell(*restore, "finished")
        shell("record", "produce", "finished", given="c\n")
        killed = [sys.executable, "-P", "-c", KILLED_BEFORE_REOPENING, *restore, "closed"]
        assert subprocess.run(killed, env=shell.env, check=False).returncode == -signal.SIGKILL
        save_answers(shell, folder / "answers" / "unshared", DELAYS)


def _recovered(folder: Path) -> None:
    """Recovers the quorum from a metadata log that has the topic `sales`, but lacks the topic `late`."""
    node = folder / "recovered" / "node-1"
    with running(folder, "recovered", RECOVERED_PORT, "--nodes", "2") as shell:
        shell("topic", "create", "sales", "--replica-assignment", "1")
        shell("record", "produce", "sales", given="a\n")
    with TemporaryDirectory(dir=folder) as copies:
        old_log = shutil.copytree(node / "__cluster_metadata-0", Path(copies, "__cluster_metadata-0"))
        with running(folder, "recovered", RECOVERED_PORT, "--nodes", "2") as shell:
            shell("topic", "create", "late", "--replica-assignment", "1")
            shell("record", "produce", "late", given="b\n")
        survivor = ("--survivor", "1", "--metadata-log", str(old_log))
        shell("cluster", "quorum-recover", "--data", str(node.parent), *survivor, "-y")
    [segment] = node.glob("sales-0/*.log")
    keep_journal_batches(RealDisk(), str(segment.parent), [memoryview(segment.read_bytes())])
    with running(folder, "recovered", RECOVERED_PORT, "--nodes", "2") as shell:
        shell.save_answers(folder / "answers" / "recovered", {})


if __name__ == "__main__":
    write(Path(sys.argv[1]))
