"""Prompts at a terminal."""

from __future__ import annotations

import os
import pty
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from support.waiting import wait_until

pytestmark = [pytest.mark.integration, pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")]

# A signal that arrives just before the read is noted by Python, but does not interrupt the read. A signal that
# another thread receives has the same effect, without a race.
PROGRAM = """
import signal, sys, threading
from logctl.cli.shell import confirm, prompts
threading.Thread(target=threading.Event().wait, daemon=True).start()
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])
try:
    {prompt}
except KeyboardInterrupt:
    sys.exit(130)
"""


@pytest.mark.parametrize("prompt", ["confirm.agreed('Go ahead')", "prompts.choose_unseen('Go ahead')"])
def test_ctrl_c_ends_a_prompt_although_the_signal_does_not_interrupt_the_read(prompt):
    ours, theirs = pty.openpty()
    command = [sys.executable, "-c", PROGRAM.format(prompt=prompt)]
    with subprocess.Popen(command, stdin=theirs, stderr=theirs, start_new_session=True) as process:
        try:
            shown = b""
            while b"Go ahead" not in shown:
                shown += os.read(ours, 4096)
            status = Path(f"/proc/{process.pid}/status")
            wait_until(lambda: "(sleeping)" in status.read_text(), "the program to wait for the answer")
            process.send_signal(signal.SIGINT)
            assert process.wait(20) == 130
        finally:
            process.kill()
            os.close(ours)
            os.close(theirs)
