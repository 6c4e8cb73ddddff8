"""Commands that are killed or frozen at one of their writes to a topic."""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from collections.abc import Iterator, Mapping, Sequence
from contextlib import contextmanager
from pathlib import Path

from support.fixtures.cli import environment

PATIENCE_S = 180
_SCRIPT = """
import contextlib, itertools, signal, sys
from logctl.cli.main import main
from logctl.client.connection.client import Client
from logctl.client.deadline import Deadline

topic, moment, count, number, *words = sys.argv[1:]
submit, writes = Client.submit, itertools.count(1)

def signalling(client, address, request, *more):
    is_write = type(request).__name__ == "ProduceRequest" and any(one.name == topic for one in request.topic_data)
    is_due = is_write and next(writes) == int(count)
    if is_due and moment == "before":
        signal.raise_signal(int(number))
    call = submit(client, address, request, *more)
    if is_due and moment == "after":
        client.wait([call], Deadline(60))
        signal.raise_signal(int(number))
    return call

Client.submit = signalling
with contextlib.suppress(ImportError):  # release 0.8.0
    from logctl.admin.copying import intent
    intent.LEASE_S = 0
sys.exit(main(words))
"""


class StoppedWriter:
    """A command of the machine `home` that has been killed or frozen `moment` ('before' or 'after') its `count`th
    Produce request to the topic. Before a request, the command has made all its checks."""

    def __init__(
        self, home: Path, words: Sequence[str], topic: str, moment: str, count: int, stop: int, env: Mapping[str, str]
    ) -> None:
        home.mkdir(exist_ok=True)
        self._log = home / "output"
        command = [sys.executable, "-P", "-c", _SCRIPT, topic, moment, str(count), str(int(stop)), *words]
        variables = environment(None, {"XDG_STATE_HOME": str(home), **env})
        with self._log.open("w") as log:
            self.process = subprocess.Popen(command, env=variables, stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        found = os.waitid(os.P_PID, self.process.pid, os.WEXITED | os.WSTOPPED | os.WNOWAIT)
        assert (found.si_code != os.CLD_EXITED, found.si_status) == (True, stop), self.output

    @property
    def output(self) -> str:
        return self._log.read_text()

    def wake(self) -> int:
        """Let a frozen command go on, and return its exit code."""
        self.process.send_signal(signal.SIGCONT)
        code = self.process.wait(PATIENCE_S)
        assert "Traceback" not in self.output, self.output
        return code


@contextmanager
def frozen_writer(
    home: Path, words: Sequence[str], topic: str, moment: str, count: int, stop: int = signal.SIGSTOP, **env: str
) -> Iterator[StoppedWriter]:
    writer = StoppedWriter(home, words, topic, moment, count, stop, env)
    try:
        yield writer
    finally:
        writer.process.kill()
        writer.process.wait()


def kill_writer(home: Path, words: Sequence[str], topic: str, moment: str, count: int, **env: str) -> None:
    with frozen_writer(home, words, topic, moment, count, signal.SIGKILL, **env):
        pass
