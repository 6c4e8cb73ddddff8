"""Prompts at a terminal."""

from __future__ import annotations

import os
import pty
import select
import signal
import subprocess
import sys
import termios
from contextlib import contextmanager
from pathlib import Path

import pytest
from support.waiting import wait_until

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")

# A signal that arrives just before the read is noted by Python, but does not interrupt the read. A signal that
# another thread receives has the same effect, without a race.
PROGRAM = """
import fcntl, signal, sys, termios, threading
from logctl.cli.shell import confirm, prompts
from logctl.common.errors import UsageError
fcntl.ioctl(0, termios.TIOCSCTTY, 0)
threading.Thread(target=threading.Event().wait, daemon=True).start()
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGINT])
try:
    {prompt}
except KeyboardInterrupt:
    sys.exit(130)
except UsageError as error:
    print(error.message, file=sys.stderr)
    sys.exit(2)
"""
PASSWORD_PROMPTS = ["prompts.ask_unseen('Go ahead')", "prompts.choose_unseen('Go ahead')"]


@contextmanager
def at_the_prompt(prompt):
    """The program, once it waits for the answer, and the test's end of the program's terminal."""
    ours, theirs = pty.openpty()
    command = [sys.executable, "-c", PROGRAM.format(prompt=prompt)]
    with subprocess.Popen(command, stdin=theirs, stderr=theirs, start_new_session=True) as process:
        try:
            read_until(ours, b"Go ahead")
            status = Path(f"/proc/{process.pid}/status")
            wait_until(lambda: "(sleeping)" in status.read_text(), "the program to wait for the answer")
            yield process, ours
        finally:
            process.kill()
            os.close(ours)
            os.close(theirs)


def read_until(terminal, text):
    shown = b""
    while text not in shown:
        assert select.select([terminal], [], [], 30)[0], shown
        shown += os.read(terminal, 4096)
    return shown


@pytest.mark.parametrize("prompt", ["confirm.agreed('Go ahead')", *PASSWORD_PROMPTS])
def test_ctrl_c_ends_a_prompt_although_the_signal_does_not_interrupt_the_read(prompt):
    with at_the_prompt(prompt) as (process, _):
        process.send_signal(signal.SIGINT)
        assert process.wait(20) == 130


@pytest.mark.parametrize("prompt", PASSWORD_PROMPTS)
@pytest.mark.parametrize(("typed", "complaint"), [(b"\x04", b"was not given"), (b"\xff\n", b"is not valid text")])
def test_a_password_prompt_names_unusable_input(prompt, typed, complaint):
    with at_the_prompt(prompt) as (process, terminal):
        os.write(terminal, typed)
        assert process.wait(20) == 2
        assert b"\n" in read_until(terminal, complaint).partition(complaint)[0]


def test_an_answer_that_is_not_valid_text_is_no_confirmation():
    with at_the_prompt("sys.stdin.reconfigure(errors='strict'); confirm.agreed('Go ahead')") as (process, terminal):
        os.write(terminal, b"\xff\n")
        assert process.wait(20) == 2
        read_until(terminal, b"is not valid text")


@pytest.mark.parametrize("prompt", PASSWORD_PROMPTS)
def test_sigterm_at_a_password_prompt_restores_the_echo(prompt):
    with at_the_prompt(prompt) as (process, terminal):
        assert not termios.tcgetattr(terminal)[3] & termios.ECHO
        process.terminate()
        assert process.wait(20) == -signal.SIGTERM
        assert termios.tcgetattr(terminal)[3] & termios.ECHO


def test_two_processes_on_one_terminal_ask_in_turn():
    both = "import os; child = os.fork(); prompts.ask_unseen('Go ahead'); child and os.wait()"
    with at_the_prompt(both) as (process, terminal):
        os.write(terminal, b"sesame\n")
        assert b"sesame" not in read_until(terminal, b"\nGo ahead")
        assert not termios.tcgetattr(terminal)[3] & termios.ECHO
        os.write(terminal, b"sesame\n")
        assert process.wait(20) == 0
