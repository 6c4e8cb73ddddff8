"""`logctl node ssh-check`, `exec` and `logs`, over a real sshd."""

from __future__ import annotations

import json
import os
import pty
import signal
import subprocess
import sys
from pathlib import Path

import pytest
from support.clusters.ssh_server import SshServer
from support.command_runner import CommandResult, run_command

from logctl.admin.contexts.contexts import path
from logctl.admin.remote.scripts import script_text


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """~/.ssh/known_hosts is this test's own."""
    monkeypatch.setenv("HOME", str(tmp_path))
    return tmp_path


def inventory(server: SshServer, *names: str, guard: str = "none", more: str = "") -> None:
    nodes = "".join(f"      {name}: {{host: 127.0.0.1}}\n" for name in names)
    path().parent.mkdir(parents=True, exist_ok=True)
    path().write_text(
        f"current: prod\ncontexts:\n  prod:\n    guard: {guard}\n"
        f"    node_defaults: {{port: {server.port}, key: {server.key}}}\n    nodes:\n{nodes}{more}"
    )
    path().chmod(0o600)


def trusted(server: SshServer, home: Path, *names: str, **more: str) -> None:
    inventory(server, *names, **more)
    (home / ".ssh").mkdir()
    (home / ".ssh" / "known_hosts").write_text(server.known_hosts.read_text())


def at_a_terminal(answer: str, *arguments: str) -> tuple[int, str]:
    """Exit code and what the terminal shows when the question is answered."""
    leader, follower = pty.openpty()
    command = [sys.executable, "-m", "logctl", *arguments]
    with subprocess.Popen(command, stdin=follower, stdout=follower, stderr=follower, start_new_session=True) as process:
        os.close(follower)
        shown = b""
        while b"[y/N] " not in shown:
            shown += os.read(leader, 4096)
        os.write(leader, f"{answer}\n".encode())
        while True:
            try:
                shown += os.read(leader, 4096)
            except OSError:  # the terminal has no other end any more
                break
    os.close(leader)
    return process.returncode, shown.decode()


def fingerprint(server: SshServer) -> str:
    listed = subprocess.run(["ssh-keygen", "-lf", str(server.host_key)], capture_output=True, text=True, check=True)
    return listed.stdout.split()[1]


# -- ssh-check ---------------------------------------------------------------------------------------------------------


def test_a_new_key_is_recorded_after_a_yes_and_only_then(server: SshServer, home: Path) -> None:
    inventory(server, "one")
    known = home / ".ssh" / "known_hosts"
    code, shown = at_a_terminal("n", "node", "ssh-check")
    assert code == 5
    assert fingerprint(server) in shown
    assert not known.exists()
    code, shown = at_a_terminal("y", "node", "ssh-check")
    assert code == 0, shown
    assert known.read_text() == server.known_hosts.read_text()
    [machine] = run_command("node", "ssh-check", "-o", "json").json["machines"]
    assert (machine["host_key"], machine["login"]) == ("known", os.environ.get("USER", "root"))


def test_a_script_names_the_fingerprint(server: SshServer, home: Path) -> None:
    inventory(server, "one")
    refused = run_command("node", "ssh-check")
    assert refused.code == 5
    assert f"--accept {fingerprint(server)}" in refused.err
    assert run_command("node", "ssh-check", "--accept", fingerprint(server)).code == 0
    assert run_command("node", "exec", "one", "--", "true").code == 0


def test_a_changed_key_is_refused_with_what_to_do(server: SshServer, home: Path) -> None:
    trusted(server, home, "one")
    before = fingerprint(server)
    server.change_host_key()
    done = run_command("node", "ssh-check", "--accept", fingerprint(server))
    server.trust()
    assert done.code == 8
    assert before in done.err
    assert fingerprint(server) in done.err
    assert "ssh-keygen -R" in done.err


# -- exec --------------------------------------------------------------------------------------------------------------


def test_one_node_gives_its_output_byte_for_byte(server: SshServer, home: Path) -> None:
    trusted(server, home, "one")
    done = run_command("node", "exec", "one", "--", "printf", r"\377\033[1m\n%s", "-x 'y'")
    assert done == CommandResult(0, b"\xff\x1b[1m\n-x 'y'", "")


def test_several_nodes_give_their_names_before_the_lines(server: SshServer, home: Path) -> None:
    trusted(server, home, "a", "bcd")
    done = run_command("node", "exec", "all", "--", "printf", "1\n2")
    assert done.code == 0
    assert sorted(done.out.splitlines()) == ["a   | 1", "a   | 2", "bcd | 1", "bcd | 2"]


def test_a_malformed_host_name_is_unreachable(server: SshServer, home: Path) -> None:
    trusted(server, home, "a", more="      typo: {host: a..invalid, port: 22}\n")
    done = run_command("node", "exec", "typo", "--", "true")
    assert done.code == 7
    assert "no SSH connection to a..invalid:22: the host name cannot be resolved" in done.err


def test_a_listener_with_a_malformed_host_name_presents_no_certificate(tmp_path: Path) -> None:
    listeners = json.dumps([["SSL", "a..invalid", 9093]])
    probed = subprocess.check_output(
        [sys.executable, "-c", script_text("certificates"), tmp_path / "node.pem", listeners]
    )
    assert json.loads(probed)["presented"] == {"SSL": None}


def test_failures_are_listed_and_have_their_exit_codes(server: SshServer, home: Path) -> None:
    trusted(server, home, "a", more="      gone: {host: 127.0.0.1, port: 1}\n")
    assert run_command("node", "exec", "a", "--", "sh", "-c", "exit 7").code == 1
    assert run_command("node", "exec", "gone", "--", "true").code == 7
    both = run_command("node", "exec", "a,gone", "--", "true")
    assert both.code == 4
    assert "error: gone: no SSH connection to 127.0.0.1:1: connection refused" in both.err
    assert run_command("node", "exec", "b", "--", "true").code == 2
    assert run_command("node", "exec", "a", "--timeout", "200ms", "--", "sleep", "9").code == 6


@pytest.mark.parametrize(
    ("guard", "flags", "code"), [("read-only", ["-y"], 5), ("confirm", [], 5), ("confirm", ["-y"], 0)]
)
def test_the_guard_of_the_context_holds(server: SshServer, home: Path, guard: str, flags: list[str], code: int) -> None:
    trusted(server, home, "one", guard=guard)
    assert run_command("node", "exec", *flags, "one", "--", "touch", str(home / "made")).code == code
    assert (home / "made").exists() is (code == 0)


# -- logs --------------------------------------------------------------------------------------------------------------


def test_logs_of_several_nodes_are_followed_until_ctrl_c(server: SshServer, home: Path) -> None:
    more = "".join(f"      {name}: {{host: 127.0.0.1, log: {home}/{name}.log}}\n" for name in ("a", "b"))
    trusted(server, home, more=more)
    for name in ("a", "b"):
        (home / f"{name}.log").write_text(f"first of {name}\n")
    command = [sys.executable, "-m", "logctl", "node", "logs", "--follow"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:
        assert process.stdout is not None
        assert {process.stdout.readline(), process.stdout.readline()} == {"a | first of a\n", "b | first of b\n"}
        with (home / "b.log").open("a") as log:
            log.write("second\n")
        assert process.stdout.readline() == "b | second\n"
        process.send_signal(signal.SIGINT)
    assert process.returncode == 0


def test_a_log_without_times_has_no_since(server: SshServer, home: Path) -> None:
    trusted(server, home, more="      a: {host: 127.0.0.1, log: /var/log/a}\n")
    done = run_command("node", "logs", "--since", "10m")
    assert done.code == 2
    assert "a logs to a file" in done.err
