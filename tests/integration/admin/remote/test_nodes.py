"""Commands, files and logs on machines, over a real sshd."""

from __future__ import annotations

import socket
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest
from support.clusters.ssh_server import SUDO, SshServer, make_key
from support.waiting import wait_until

from logctl.admin.contexts.inventory import RemoteHost
from logctl.admin.contexts.known_hosts import KnownHosts
from logctl.admin.contexts.target import refuse_to_ask
from logctl.admin.remote.events import RemoteDone, RemoteFailed, RemoteOutput, RemoteProgress
from logctl.admin.remote.nodes import RemoteNodes
from logctl.common.errors import (
    AccessDenied,
    Cancelled,
    DeadlineExceeded,
    LogctlError,
    OperationFailed,
    Unreachable,
    UsageError,
)

AWKWARD = "a b'c\"d$HOME`id`\\n\n\x1b[31m*~!ü"


def host(server: SshServer, name: str = "one", **more: object) -> RemoteHost:
    return RemoteHost(name, "127.0.0.1", server.port, key=str(server.key))._replace(**more)


@pytest.fixture
def nodes(server: SshServer) -> Iterator[RemoteNodes]:
    with of(server, host(server)) as nodes:
        yield nodes


def of(server: SshServer, *hosts: RemoteHost, ask: Callable[[str], str] = refuse_to_ask, **more: float) -> RemoteNodes:
    known = KnownHosts(server.known_hosts, ())
    return RemoteNodes({one.name: one for one in hosts}, ask, known_hosts=known, **more)


def last(events: Iterator[object]) -> RemoteDone:
    *_, done = events
    assert isinstance(done, RemoteDone), done
    return done


def failure(events: Iterator[object]) -> LogctlError:
    *_, failed = events
    assert isinstance(failed, RemoteFailed), failed
    return failed.error


# -- commands ----------------------------------------------------------------------------------------------------------


def test_arguments_arrive_as_they_were_given(nodes: RemoteNodes) -> None:
    done = last(nodes.run(["one"], ["printf", "%s|", AWKWARD, "", "-x"]))
    assert done == RemoteDone("one", 0, f"{AWKWARD}||-x|".encode())


def test_small_packets_are_sent_at_once(nodes: RemoteNodes, monkeypatch: pytest.MonkeyPatch) -> None:
    sockets, connect = [], socket.create_connection
    monkeypatch.setattr(socket, "create_connection", lambda *words: sockets.append(connect(*words)) or sockets[-1])
    last(nodes.run(["one"], ["true"]))
    assert sockets[0].getsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY)


def test_output_arrives_while_the_command_runs(nodes: RemoteNodes, tmp_path: Path) -> None:
    script = f"echo first; until [ -e {tmp_path}/go ]; do sleep 0.02; done; echo second"
    events = nodes.run(["one"], ["sh", "-c", script])
    assert next(events) == RemoteOutput("one", "stdout", "first\n")
    (tmp_path / "go").touch()
    assert list(events) == [RemoteOutput("one", "stdout", "second\n"), RemoteDone("one", 0, b"first\nsecond\n")]


def test_an_exit_code_and_errors_are_reported(nodes: RemoteNodes) -> None:
    done = last(nodes.run(["one"], ["sh", "-c", "echo no >&2; exit 3"]))
    assert (done.code, done.complaint) == (3, "no")
    assert last(nodes.run(["one"], ["no-such-program"])).code == 127


def test_many_megabytes_pass_and_their_end_is_kept(nodes: RemoteNodes) -> None:
    size = 0
    for event in nodes.run(["one"], ["sh", "-c", "yes 0123456 | head -c 24000000; echo end"]):
        if isinstance(event, RemoteOutput):
            size += len(event.text)
    assert size == 24_000_004
    assert isinstance(event, RemoteDone)
    assert event.cut
    assert len(event.stdout) == 1 << 20
    assert event.stdout.endswith(b"0123456\nend\n")


def test_a_background_process_does_not_hold_up_the_end(nodes: RemoteNodes) -> None:
    done = last(nodes.run(["one"], ["sh", "-c", "sleep 20 & echo $!"], timeout_s=10))
    assert done.code == 0
    last(nodes.run(["one"], ["kill", done.text.strip()]))


@pytest.mark.parametrize("command", [[], [""], ["a\0b"], "uptime"])
def test_what_is_no_command_is_refused_before_anything_is_sent(nodes: RemoteNodes, command: list[str]) -> None:
    with pytest.raises(UsageError):
        nodes.run(["one"], command)


def test_no_host_is_not_every_host(nodes: RemoteNodes) -> None:
    assert list(nodes.run([], ["true"])) == []


def test_only_so_many_hosts_work_at_once(server: SshServer, tmp_path: Path) -> None:
    script = f"touch {tmp_path}/$$; ls {tmp_path} | wc -l; sleep 0.1; rm {tmp_path}/$$"
    with of(server, *(host(server, f"n{i}") for i in range(6)), at_once=2) as nodes:
        done = [event for event in nodes.run(None, ["sh", "-c", script]) if isinstance(event, RemoteDone)]
    assert len(done) == 6
    assert max(int(one.text) for one in done) <= 2


# -- endings -----------------------------------------------------------------------------------------------------------


def alive(path: Path) -> bool:
    return Path(f"/proc/{path.read_text().strip()}").exists()


def test_a_cancelled_command_ends_on_the_host(nodes: RemoteNodes, tmp_path: Path) -> None:
    events = nodes.run(["one"], ["sh", "-c", f"echo $$ > {tmp_path}/pid; echo begun; exec sleep 60"])
    next(events)
    threading.Timer(0.05, nodes.cancel).start()
    with pytest.raises(Cancelled):
        next(events)
    wait_until(lambda: not alive(tmp_path / "pid"), "the end of the command", 10)


def test_a_command_is_cancelled_while_nobody_reads_its_events(nodes: RemoteNodes, tmp_path: Path) -> None:
    events = nodes.run(["one"], ["sh", "-c", f"echo $$ > {tmp_path}/pid; echo begun; exec sleep 60"])
    next(events)
    nodes.cancel()
    wait_until(lambda: not alive(tmp_path / "pid"), "the end of the command", 10)
    with pytest.raises(Cancelled):
        next(events)


def test_a_command_that_hangs_is_given_up(nodes: RemoteNodes) -> None:
    error = failure(nodes.run(["one"], ["sleep", "60"], timeout_s=0.3))
    assert isinstance(error, DeadlineExceeded)
    assert "`sleep 60` has not ended within 0.3 s" in error.message


def test_a_connection_that_breaks_leaves_the_outcome_unknown(server: SshServer, nodes: RemoteNodes) -> None:
    events = nodes.run(["one"], ["sh", "-c", "echo begun; exec sleep 60"])
    next(events)
    server.break_connections()
    error = failure(events)
    assert isinstance(error, DeadlineExceeded)
    assert "its outcome is unknown" in error.message
    assert last(nodes.run(["one"], ["echo", "again"])).text == "again\n"


# -- connecting --------------------------------------------------------------------------------------------------------


@contextmanager
def listener(answer: Callable[[socket.socket], None]) -> Iterator[int]:
    """A port where `answer` gets each connection."""
    held = []
    with socket.create_server(("127.0.0.1", 0)) as server:

        def serve() -> None:
            try:
                while True:
                    held.append(server.accept()[0])
                    answer(held[-1])
            except OSError:
                pass

        threading.Thread(target=serve, daemon=True).start()
        yield server.getsockname()[1]
        server.shutdown(socket.SHUT_RDWR)
    for one in held:
        one.close()


def test_a_host_that_is_silent_closes_or_refuses_does_not_hold_up_the_others(server: SshServer) -> None:
    with (
        listener(lambda link: None) as silent,
        listener(lambda link: link.sendall(b"SSH-2.0-stuck\r\n")) as stuck,
        listener(lambda link: link.close()) as closing,
    ):
        with socket.create_server(("127.0.0.1", 0)) as gone:
            nobody = gone.getsockname()[1]
        ports = {"silent": silent, "stuck": stuck, "closing": closing, "nobody": nobody}
        hosts = [host(server, name, port=port) for name, port in ports.items()]
        with of(server, *hosts, host(server), connect_timeout_s=1) as nodes:
            ends = {event.host: event for event in nodes.run(None, ["true"])}
    assert ends.pop("one") == RemoteDone("one", 0)
    assert {type(event.error) for event in ends.values()} == {Unreachable}
    assert "connection refused" in ends["nobody"].error.message
    assert "no answer within 1 s" in ends["stuck"].error.message


def test_an_unknown_host_gets_nothing_and_is_not_added(server: SshServer, tmp_path: Path) -> None:
    known = KnownHosts(tmp_path / "known_hosts", ())
    with RemoteNodes({"one": host(server)}, refuse_to_ask, known_hosts=known) as nodes:
        error = failure(nodes.run(None, ["true"]))
    assert isinstance(error, AccessDenied)
    assert "host key is not known: ssh-ed25519 SHA256:" in error.message
    assert not known.own.exists()


def test_a_changed_host_key_is_refused_with_both_fingerprints(server: SshServer) -> None:
    [before] = KnownHosts(server.known_hosts, ()).keys_of("127.0.0.1", server.port)
    server.change_host_key()
    try:
        with of(server, host(server)) as nodes:
            error = failure(nodes.run(None, ["true"]))
    finally:
        server.trust()
    [after] = KnownHosts(server.known_hosts, ()).keys_of("127.0.0.1", server.port)
    assert isinstance(error, AccessDenied)
    assert before.key != after.key
    assert before.key.fingerprint in error.message
    assert after.key.fingerprint in error.message
    assert "ssh-keygen -R" in error.hint


def test_a_refused_key_is_named(server: SshServer, tmp_path: Path) -> None:
    with of(server, host(server, key=str(make_key(tmp_path / "other")))) as nodes:
        error = failure(nodes.run(None, ["true"]))
    assert isinstance(error, AccessDenied)
    assert "the server refused 1 SSH key" in error.message


def test_a_key_with_a_passphrase_asks_for_it_once(server: SshServer, tmp_path: Path) -> None:
    locked = make_key(tmp_path / "locked", "-N", "open sesame", "-a", "1")
    with (server.folder / "authorized_keys").open("a") as file:
        file.write(locked.with_suffix(".pub").read_text())
    asked = []

    def ask(purpose: str) -> str:
        asked.append(purpose)
        return "open sesame"

    hosts = [host(server, name, key=str(locked)) for name in ("a", "b")]
    with of(server, *hosts, ask=ask) as nodes:
        assert [event.code for event in nodes.run(None, ["true"]) if isinstance(event, RemoteDone)] == [0, 0]
    assert asked == [f"passphrase of {locked}"]


def test_a_jump_host_leads_to_another(server: SshServer) -> None:
    away = host(server, "away", port=1)
    with of(server, host(server), away, host(server, "behind", jump="one"), host(server, "lost", jump="away")) as nodes:
        assert last(nodes.run(["behind"], ["true"])).code == 0
        assert "away: no SSH connection" in failure(nodes.run(["lost"], ["true"])).message


def test_jump_hosts_in_a_circle_are_refused(server: SshServer) -> None:
    with of(server, host(server, "a", jump="b"), host(server, "b", jump="a")) as nodes:
        assert "form a cycle: a -> b -> a" in failure(nodes.run(["a"], ["true"])).message


# -- sudo --------------------------------------------------------------------------------------------------------------


def test_sudo_gets_the_password_and_the_command_its_arguments(server: SshServer) -> None:
    server.program("sudo", SUDO)
    with of(server, host(server), ask=lambda purpose: "open sesame") as nodes:
        script = 'printf "%s\\n" "$IS_ROOT$1"; echo plain >&2'
        done = last(nodes.run(["one"], ["sh", "-c", script, "sh", AWKWARD], sudo=True))
    assert done == RemoteDone("one", 0, f"1{AWKWARD}\n".encode(), b"plain\n")


def test_a_wrong_password_is_tried_once(server: SshServer) -> None:
    server.program("sudo", SUDO)
    with of(server, host(server), ask=lambda purpose: "wrong") as nodes:
        error = failure(nodes.run(["one"], ["true"], sudo=True))
    assert isinstance(error, AccessDenied)
    assert "sudo refused the password" in error.message


def test_a_password_that_cannot_be_asked_for_ends_the_command(server: SshServer) -> None:
    server.program("sudo", SUDO)
    with of(server, host(server)) as nodes:
        assert isinstance(failure(nodes.run(["one"], ["true"], sudo=True)), UsageError)


# -- files -------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("sudo", [False, True])
def test_a_file_arrives_whole_and_can_be_read(server: SshServer, tmp_path: Path, sudo: bool) -> None:
    server.program("sudo", SUDO)
    target, data = tmp_path / "a 'file'\n", bytes(range(256)) * 12_000
    with of(server, host(server), ask=lambda purpose: "open sesame") as nodes:
        *progress, done = nodes.upload(None, data, str(target), mode=0o750, sudo=sudo)
        assert isinstance(done, RemoteDone)
        assert progress[-1] == RemoteProgress("one", len(data), len(data))
        assert (target.read_bytes(), target.stat().st_mode & 0o777) == (data, 0o750)
        assert last(nodes.read_file(None, str(target), sudo=sudo)).stdout == data
    assert [path.name for path in tmp_path.iterdir()] == [target.name]


def test_an_upload_to_a_symbolic_link_replaces_its_target(nodes: RemoteNodes, tmp_path: Path) -> None:
    target, link = tmp_path / "target", tmp_path / "link"
    target.write_text("former")
    link.symlink_to("target")
    last(nodes.upload(None, b"new", str(link)))
    assert (link.is_symlink(), target.read_text()) == (True, "new")


def test_a_file_that_arrives_in_part_replaces_nothing(server: SshServer, nodes: RemoteNodes, tmp_path: Path) -> None:
    target = tmp_path / "file"
    target.write_text("former")
    events = nodes.upload(None, bytes(40_000_000), str(target))
    next(events)
    server.break_connections()
    assert isinstance(failure(events), DeadlineExceeded)
    wait_until(lambda: [path.name for path in tmp_path.iterdir()] == ["file"], "the end of the script", 10)
    assert target.read_text() == "former"


def test_a_file_that_cannot_be_written_or_read_is_a_failure(nodes: RemoteNodes, tmp_path: Path) -> None:
    missing = f"{tmp_path}/none/file"
    for events in (nodes.upload(None, bytes(9_000_000), missing), nodes.read_file(None, missing)):
        error = failure(events)
        assert isinstance(error, OperationFailed)
        assert "No such file" in error.message or "nonexistent" in error.message
    assert "the path is a folder" in failure(nodes.upload(None, b"x", str(tmp_path))).message


# -- services and logs -------------------------------------------------------------------------------------------------


def test_a_service_is_the_unit_of_its_host(server: SshServer) -> None:
    server.program("systemctl", 'echo "$@"; [ "$2" != broken.service ] || { echo "it is broken" >&2; exit 1; }')
    with of(server, host(server, service="kafka.service"), host(server, "bad", service="broken.service")) as nodes:
        assert last(nodes.service(["one"], "restart")).text == "restart kafka.service\n"
        assert failure(nodes.service(["bad"], "stop")).message == "bad: cannot stop broken.service: it is broken"
        with pytest.raises(UsageError):
            nodes.service(["one"], "explode")


def test_a_followed_log_goes_on_until_it_is_closed(server: SshServer, tmp_path: Path) -> None:
    log = tmp_path / "server.log"
    log.write_text("one\ntwo\n")
    with of(server, host(server, log=str(log))) as nodes:
        events = nodes.read_log(None, lines=1, follow=True)
        assert next(events) == RemoteOutput("one", "stdout", "two\n")
        with log.open("a") as file:
            file.write("three\n")
        assert next(events) == RemoteOutput("one", "stdout", "three\n")
        events.close()


def test_the_journal_is_asked_by_the_clock_of_the_host(server: SshServer) -> None:
    server.program("journalctl", 'echo "$@"')
    with of(server, host(server)) as nodes:
        said = last(nodes.read_log(None, since_s=600)).text
    assert said == "--unit=logctl.service --no-pager --quiet --output=short-iso --since=-600s\n"
