"""The dashboard as a process on a terminal: what it needs, and how it leaves the terminal."""

from __future__ import annotations

import os
import pty
import signal
import subprocess
import sys
import termios

import pytest
from support.clusters.node import running_node

DASH = [sys.executable, "-m", "logctl", "dash"]


def test_without_a_terminal_it_says_what_to_use():
    done = subprocess.run([*DASH, "-b", "127.0.0.1:1"], capture_output=True, text=True, stdin=subprocess.DEVNULL)
    assert done.returncode == 2
    assert "the dashboard needs a terminal" in done.stderr
    assert "logctl cluster health" in done.stderr


class Terminal:
    """The dashboard on a pseudo-terminal."""

    def __init__(self, *arguments: str, term: str = "xterm-256color", program: list[str] = DASH) -> None:
        self._ours, self._theirs = pty.openpty()
        termios.tcsetwinsize(self._theirs, (24, 80))
        self.before = termios.tcgetattr(self._theirs)
        self.process = subprocess.Popen(
            [*program, *arguments],
            stdin=self._theirs, stdout=self._theirs, stderr=self._theirs,
            env={**os.environ, "TERM": term},
            start_new_session=True,
        )  # fmt: skip
        self.text = ""

    def until(self, wanted: str) -> None:
        while wanted not in self.text:
            self.text += os.read(self._ours, 1 << 16).decode(errors="replace")

    def press(self, keys: str) -> None:
        os.write(self._ours, keys.encode())

    def hang_up(self) -> None:
        """The process has no controlling terminal, so it gets no SIGHUP."""
        os.close(self._ours)

    def end(self) -> int:
        """Wait for its end; answers the exit code."""
        while self.process.poll() is None:
            if "\x1b[?1049l" not in self.text:
                self.until("\x1b[?1049l")
            try:
                self.process.wait(0.2)
            except subprocess.TimeoutExpired:
                continue
        return self.process.returncode

    @property
    def after(self) -> list:
        return termios.tcgetattr(self._theirs)


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running_node(tmp_path_factory.mktemp("node")) as running:
        yield running


def test_a_terminal_that_cannot_be_drawn_on_is_named():
    terminal = Terminal("-b", "127.0.0.1:1", term="dumb")
    terminal.until("set TERM")
    assert terminal.process.wait() == 2


@pytest.mark.smoke
def test_the_terminal_is_as_before_after_quitting(node):
    terminal = Terminal("-b", node.address, "topics")
    terminal.until("help")
    terminal.press("Q")
    assert terminal.end() == 0
    assert terminal.after == terminal.before


def test_a_key_that_is_typed_on_the_first_frame_reaches_the_view(node):
    terminal = Terminal("-b", node.address)
    terminal.until("Topics")
    terminal.press("Q")
    assert terminal.end() == 0


def test_a_light_background_changes_the_theme_and_its_answer_is_no_key(node):
    terminal = Terminal("-b", node.address, "topics")
    terminal.until("\x1b]11;?")
    terminal.press("\x1b]11;rgb:ffff/ffff/ffff\x1b\\")
    terminal.until("38;")  # the light theme's green is none of the terminal's 16 colours
    terminal.press("Q")  # after a leaked ':' or '/', a prompt would take this key
    assert terminal.end() == 0


@pytest.mark.parametrize("moment", ["Topics", "help"])
def test_the_terminal_is_as_before_after_an_interrupt(node, moment):
    terminal = Terminal("-b", node.address, "topics")
    terminal.until(moment)
    if moment == "help":
        terminal.press("\x03")
    else:
        terminal.process.send_signal(signal.SIGINT)
    terminal.end()
    assert terminal.after == terminal.before


def test_the_dashboard_ends_when_its_terminal_is_gone_without_a_signal(node):
    terminal = Terminal("-b", node.address, "topics")
    terminal.until("help")
    terminal.hang_up()
    try:
        terminal.process.wait(20)
    finally:
        terminal.process.kill()
        terminal.process.wait()


def test_a_bug_ends_with_exit_code_1_and_without_the_values_of_variables(node):
    program = (
        "from logctl.tui.app import DashboardApp; from logctl.__main__ import main\n"
        "def fail(self): secret = 'unmasked'.upper(); raise KeyError('planted')\n"
        "DashboardApp.toggle_help = fail; raise SystemExit(main())"
    )
    terminal = Terminal("-b", node.address, "topics", program=[sys.executable, "-c", program, "dash"])
    terminal.until("help")
    terminal.press("?")
    terminal.until("planted")
    assert terminal.end() == 1
    assert "UNMASKED" not in terminal.text
    assert terminal.after == terminal.before


def test_a_view_that_does_not_exist_is_named():
    terminal = Terminal("-b", "127.0.0.1:1", "topix")
    terminal.until("the dashboard has no view 'topix'")
    assert terminal.process.wait() == 2


def test_redirected_standard_error_is_a_usage_error(node):
    ours, theirs = pty.openpty()
    done = subprocess.run([*DASH, "-b", node.address], stdin=theirs, stdout=theirs, stderr=subprocess.PIPE, text=True)
    os.close(ours)
    os.close(theirs)
    assert done.returncode == 2
    assert "needs standard error to be a terminal" in done.stderr
