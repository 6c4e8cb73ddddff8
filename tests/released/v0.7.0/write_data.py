"""Writes the data of release 0.7.0 into the folder that is its argument. `make.py` runs it with that release.

The archive has all that `v0.6.0/write_data.py` lists, with last applied values in place of adoptions and with the
entries of its unfinished restore, and:

interrupted/        data folder with a killed transactional copy, and a topic that a killed deletion has left sealed
home/interrupted/   the progress of a killed copy without transactions, the entry of that seal, and the undelivered
                    notification of the sealed topic
deletions/          the store of that deletion
"""

from __future__ import annotations

import os
import runpy
import signal
import subprocess
import sys
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import patch

from released.shell import KEEP, Shell
from support.fakes.receivers import webhook
from support.shared.record_copies import signalled
from support.waiting import wait_until

previous = SimpleNamespace(**runpy.run_path(str(Path(__file__).parents[1] / "v0.6.0" / "write_data.py")))
PORT, WEBHOOK_PORT = 9624, 9625
KILLED_BEHIND_A_SEAL = """
import signal, sys
from logctl.admin.restoring import closing
from logctl.admin.topics import changes
from logctl.cli.main import main
closing.honour_closed_topics = lambda *_: False  # as on other brokers than logctl's
changes.delete_topic_by_id = lambda *_: signal.raise_signal(signal.SIGKILL)
main(sys.argv[1:])
"""


def write(folder: Path) -> None:
    os.environ["PYTHONPATH"] += f"{os.pathsep}{previous.HERE / 'site'}"
    os.environ.pop("SUDO_USER", None)
    with previous.running(folder, "interrupted", PORT) as shell:
        _copies(shell)
        _seal(shell, folder / "deletions")
        _notification(shell)
        topics = {"topics": ("topic", "describe", "sealed")}
        previous.save_answers(shell, folder / "answers" / "interrupted", topics)
    previous.write(folder)


def _copies(shell: Shell) -> None:
    """Kills each copy after two of three records, and before the progress file has the second record."""
    shell("topic", "create", "letters", "once", "repeated", "--partitions", "3", *KEEP)
    for partition, letter in enumerate("abc"):
        shell("record", "produce", "letters", "--partition", str(partition), given=letter)
    with patch.dict(os.environ, shell.env):
        for target in (["once"], ["repeated", "--allow-repeats"]):
            words = ["record", "copy", "letters", *target, "-y"]
            assert signalled(words, "committed", 3, signal.SIGKILL) == -signal.SIGKILL


def _seal(shell: Shell, store: Path) -> None:
    store.mkdir()
    address = shell.env.pop("LOGCTL_BOOTSTRAP_SERVER")
    shell("context", "add", "shop", "-b", address, "--backup-store", str(store), "--use")
    shell("topic", "create", "sealed", "--config", "max.message.bytes=5000", *KEEP)
    shell("record", "produce", "sealed", given="a\n")
    killed = [sys.executable, "-P", "-c", KILLED_BEHIND_A_SEAL, "topic", "delete", "sealed", "-y"]
    assert subprocess.run(killed, env=shell.env, check=False).returncode == -signal.SIGKILL


def _notification(shell: Shell) -> None:
    with webhook(WEBHOOK_PORT) as hook:
        hook.status = 500
        words = "cluster", "health", "closed-topics", "--watch", "2m", "--notify", hook.url
        with subprocess.Popen([sys.executable, "-P", "-m", "logctl", *words], env=shell.env) as watch:
            wait_until(lambda: len(hook.attempts) > 1, "a refused notification")
            watch.kill()


if __name__ == "__main__":
    write(Path(sys.argv[1]))
