"""The executable as the first process of a container, and Ctrl-C before a command has started."""

from __future__ import annotations

import os
import signal
import subprocess
import sys

import pytest

AS_INIT = """
import ctypes, os, signal, sys
import logctl.__main__ as executable
assert ctypes.CDLL(None).prctl(36, 1, 0, 0, 0) == 0  # PR_SET_CHILD_SUBREAPER: orphans come here, as to PID 1
signal.signal(signal.SIGINT, signal.default_int_handler)
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT, signal.SIGTERM])  # as the image's script does
os.getpid = lambda: 1
executable._run = lambda: exec(sys.argv[1], globals())
sys.exit(executable.main())
"""
ORPHAN = """
import subprocess, time
orphan = subprocess.check_output(["sh", "-c", "sleep 0.1 & echo $!"], text=True)
while os.path.exists(f"/proc/{orphan.strip()}"):
    time.sleep(0.01)
sys.exit(5)
"""
INTERRUPTED_IMPORT = """
import signal, sys
signal.signal(signal.SIGINT, signal.default_int_handler)
module = sys.argv.pop(1)
sys.addaudithook(lambda event, details: event == "import" and details[0] == module and signal.raise_signal(2))
from logctl.__main__ import main
sys.exit(main())
"""


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGINT])
def test_a_signal_for_pid_1_ends_a_command_that_has_no_handler(number: signal.Signals) -> None:
    waiting = "import time; print(flush=True); [time.sleep(0.05) for _ in range(1200)]"
    with subprocess.Popen(
        [sys.executable, "-c", AS_INIT, waiting], stdout=subprocess.PIPE, stderr=subprocess.PIPE
    ) as init:
        assert os.read(init.stdout.fileno(), 1) == b"\n"
        init.send_signal(number)
        assert (init.communicate()[1], init.returncode) == (b"", 128 + number)


def test_pid_1_reaps_an_orphan_and_exits_with_the_code_of_the_command() -> None:
    assert subprocess.run([sys.executable, "-c", AS_INIT, ORPHAN], timeout=60).returncode == 5


@pytest.mark.parametrize(
    ("module", "words"),
    [
        ("logctl.cli.shell", ["--version"]),
        ("logctl.cli.local.foreground", ["node", "start"]),
        ("logctl.cli.apache.start", ["apache", "kafka-topics.sh"]),
        ("typer", ["topic"]),
    ],
)
def test_ctrl_c_during_the_first_imports_prints_nothing(module: str, words: list[str]) -> None:
    done = subprocess.run([sys.executable, "-c", INTERRUPTED_IMPORT, module, *words], capture_output=True, text=True)
    assert (done.returncode, done.stderr) == (130, "")
