"""The tunnel of `--ssh` with the set-ups in which `ssh` logs in, through a real sshd to a socket of the test."""

import getpass
import os
import shutil
import signal
import socket
import subprocess
import sys
import threading
from contextlib import contextmanager, suppress
from pathlib import Path
from tempfile import TemporaryDirectory
from types import SimpleNamespace

import paramiko
import pytest
from support.clusters.ssh_server import SshServer, make_key
from support.ports import free_port
from support.waiting import wait_until

from logctl.admin.contexts.contexts import Context
from logctl.admin.contexts.known_hosts import HostKeyChanged, HostKeyUnknown
from logctl.admin.contexts.routes import open_route
from logctl.admin.contexts.ssh_tunnel import close_tunnels
from logctl.admin.contexts.target import refuse_to_ask
from logctl.common.errors import AccessDenied, Unreachable, UsageError
from logctl.security.route import TunnelDown

KEY = "IdentityFile ${HOME}/.ssh/key"
JUMP = "Host bastion\nProxyJump outer\nHostName localhost\nHostKeyAlias alias\nHost *"


def keygen(*words):
    subprocess.run(["ssh-keygen", "-q", *words], check=True, capture_output=True)


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    """Its folder serves as the model of `~/.ssh`."""
    folder = tmp_path_factory.mktemp("sshd")
    server = SshServer(folder)
    server.trust()
    for name in ("ca", "certified", "restricted"):
        make_key(folder / name)
    make_key(folder / "pkcs8", "-t", "ecdsa", "-m", "PKCS8", "-N", "")
    make_key(folder / "locked", "-a", "1", "-N", "secret")
    make_key(folder / "foreign")
    keygen("-s", folder / "ca", "-I", "user", "-n", getpass.getuser(), folder / "certified.pub")
    (folder / "certified-cert.pub").rename(folder / "certificate")
    keygen("-s", folder / "pkcs8", "-I", "user", folder / "foreign.pub")
    keygen("-s", folder / "ca", "-I", "host", "-h", "-n", server.host, folder / "host_key.pub")
    public = {path.stem: path.read_text() for path in folder.glob("*.pub")}
    (folder / "authorized_keys").write_text(
        "{key}{pkcs8}{locked}{foreign}cert-authority {ca}restrict {restricted}".format(**public)
    )
    (folder / "authorities").write_text(f"@cert-authority * {public['ca']}")
    with server.known_hosts.open("a") as file:
        file.write(f"alias {public['host_key']}changed {public['ca']}")
    (folder / "a b").write_text(KEY)
    (folder / "stranger").write_text("Host *\nUser stranger")
    server.stop()
    server.start(f"HostCertificate={folder}/host_key-cert.pub")
    yield server
    server.stop()


@pytest.fixture
def configure(server, tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("SHELL", "/bin/sh")
    for name in ("SSH_AUTH_SOCK", "SSH_ASKPASS"):
        monkeypatch.delenv(name, raising=False)
    config = shutil.copytree(server.folder, tmp_path / ".ssh") / "config"
    yield lambda text: config.write_text(f"{text}\nHost *\nHostName {server.host}\nPort {server.port}\n")
    close_tunnels()


@pytest.fixture(params=["openssh", "paramiko"])
def each_client(request, server, monkeypatch):
    if request.param == "paramiko":
        monkeypatch.setattr("logctl.admin.contexts.openssh_login.HAS_UNIX_SOCKETS", False)


def log_in(ask=refuse_to_ask, timeout_s=30, **fields):
    return open_route(Context("far", ssh="bastion", **fields), ask, timeout_s)


def assert_carries(route):
    with socket.create_server(("127.0.0.1", 0)) as listener, route.connect(*listener.getsockname(), 30) as near:
        with listener.accept()[0] as far:
            near.sendall(b"a")
            far.sendall(far.recv(1).upper())
        assert (near.recv(1), near.recv(1)) == (b"A", b"")


def commands_naming(path):
    found = []
    for file in Path("/proc").glob("[0-9]*/cmdline"):
        with suppress(OSError):
            found.append(os.fsdecode(file.read_bytes()))
    return [command.split("\0") for command in found if str(path) in command]


@pytest.mark.parametrize(
    "text",
    [
        f"Match Host bastion\n{KEY}",
        'Include "{home}/.ssh/a b"',
        f"{KEY}\nHost other\nInclude {{home}}/.ssh/stranger",
        f"Match final all\n{KEY}",
        f"{KEY}\nCanonicalizeHostname yes",
        KEY,
        f"{JUMP.replace('outer', '%r@outer')}\n{KEY}",
        f"{JUMP.replace('outer', 'first,second')}\n{KEY}",
        "IdentityFile ${HOME}/.ssh/pkcs8",
        "IdentityFile ${HOME}/.ssh/foreign",
        "IdentityFile ${HOME}/.ssh/certified\nCertificateFile ${HOME}/.ssh/certificate",
        f"IdentityFile ${{HOME}}/.ssh/locked\n{KEY}",
    ],
)
def test_a_set_up_of_ssh_works(configure, tmp_path, text):
    configure(text.replace("{home}", str(tmp_path)))
    assert_carries(log_in())


@pytest.mark.parametrize("files", ["~/.ssh/authorities", "/dev/null\nStrictHostKeyChecking no"])
def test_the_configuration_can_trust_an_unrecorded_host_key(configure, tmp_path, files):
    (tmp_path / ".ssh/known_hosts").unlink()
    configure(f"{KEY}\nUserKnownHostsFile {files}")
    assert_carries(log_in())


@contextmanager
def running_master(configure, server, name, key, text=""):
    with TemporaryDirectory(dir="/tmp") as short:
        configure(f"{text}\nControlPath {short}/%C")
        ssh = ["ssh", "-F", Path.home() / ".ssh/config", "-i", key, f"-oUserKnownHostsFile={server.known_hosts}"]
        with subprocess.Popen([*ssh, "-MN", name]) as master:
            try:
                wait_until(lambda: subprocess.call([*ssh, "-Ocheck", name]) == 0, "the master")
                yield
            finally:
                master.kill()


def test_a_closed_tunnel_does_not_log_in_again(configure):
    configure(KEY)
    route = log_in()
    close_tunnels()
    with pytest.raises(TunnelDown):
        assert_carries(route)


def test_a_running_master_is_used_and_left_running(configure, server):
    with running_master(configure, server, "bastion", server.key):
        for _ in range(2):
            assert_carries(log_in())
            close_tunnels()


def test_ssh_disconnects_through_the_master_of_a_jump_host(configure, server):
    def disconnections():
        return (server.folder / "sshd.log").read_text().count("disconnected by user")

    with running_master(configure, server, "outer", server.key, f"{JUMP}\n{KEY}"):
        before = disconnections()
        for _ in range(5):
            assert_carries(log_in())  # while sshd still sends its greetings, it would log a broken pipe instead
            close_tunnels()
        wait_until(lambda: disconnections() >= before + 5, "the end of each login", 10)


@pytest.mark.usefixtures("each_client")
@pytest.mark.parametrize(
    ("text", "error"),
    [
        (f"{KEY}\nHostKeyAlias unknown", HostKeyUnknown),
        (f"{JUMP}\n{KEY}\nHostKeyAlias unknown", HostKeyUnknown),
        (f"{KEY}\nHostKeyAlias changed", HostKeyChanged),
        ("IdentityFile ${HOME}/.ssh/certified", AccessDenied),
        ("IdentityFile ${HOME}/.ssh/locked", UsageError),
        ("ProxyCommand false", Unreachable),
        ("Port many", UsageError),
        ("IdentityFile ${HOME}/.ssh/restricted", TunnelDown),
    ],
)
def test_a_failure_has_the_same_class_with_each_client(configure, text, error):
    configure(text)
    with pytest.raises(error) as raised:
        assert_carries(log_in())
    assert raised.type is error


@pytest.mark.usefixtures("each_client")
def test_a_passphrase_serves_both_hosts_and_the_next_login(configure, server):
    configure(f"{JUMP}\nIdentityFile ${{HOME}}/.ssh/locked")
    with pytest.raises(UsageError, match="passphrase is wrong"):
        log_in(lambda purpose: "wrong")
    answers = ["secret"]
    route = log_in(lambda purpose: answers.pop())
    server.break_connections()
    assert_carries(route)
    with pytest.raises(ConnectionError):
        route.connect("127.0.0.1", free_port(), 30)


@pytest.mark.usefixtures("configure")
def test_a_tunnel_needs_neither_ssh_nor_a_configuration(server, tmp_path, monkeypatch):
    monkeypatch.setenv("PATH", "")
    (tmp_path / ".ssh/config").unlink(missing_ok=True)
    (tmp_path / ".ssh/key").rename(tmp_path / ".ssh/id_ed25519")
    assert_carries(open_route(Context("far", ssh=f"{server.host}:{server.port}"), refuse_to_ask, 30))


@pytest.mark.parametrize("use", [assert_carries, lambda route: close_tunnels()], ids=["connect", "close"])
def test_a_write_is_the_first_to_meet_a_lost_jump_host(configure, server, monkeypatch, use):
    sockets, connect = [], socket.create_connection
    monkeypatch.setattr(socket, "create_connection", lambda *given: sockets.append(connect(*given)) or sockets[-1])
    monkeypatch.setattr("logctl.admin.contexts.openssh_login.HAS_UNIX_SOCKETS", False)  # so paramiko logs in
    configure(f"{JUMP}\n{KEY}")
    route = log_in()
    [to_jump_host] = sockets
    server.break_connections(signal.SIGSTOP)  # so that no read meets the end
    try:
        to_jump_host.shutdown(socket.SHUT_WR)
        use(route)
    finally:
        server.break_connections()
    assert to_jump_host.fileno() == -1


@pytest.mark.parametrize("mode", [0o600, 0o644])
def test_the_keys_and_jump_hosts_of_an_inventory_are_used(configure, server, tmp_path, mode):
    key = (tmp_path / ".ssh/key").rename(tmp_path / "ann's 100% key")
    key.chmod(mode)
    defaults, before = {"host": server.host, "port": str(server.port), "key": str(key)}, server.login_count
    assert_carries(log_in(node_defaults=defaults, nodes={"bastion": {"jump": "outer"}, "outer": {}}))
    assert server.login_count == before + 2
    assert bool(commands_naming(tmp_path)) == (mode == 0o600)


def test_a_login_without_an_answer_ends_with_its_proxy_command(configure, tmp_path):
    configure(f"ProxyCommand tail -n0 -f {tmp_path}/.ssh/config")
    with pytest.raises(Unreachable, match="no answer within"):
        log_in(timeout_s=0.2)
    wait_until(lambda: not commands_naming(tmp_path), "the end of ssh")


@pytest.mark.parametrize("way", ["", JUMP])
@pytest.mark.parametrize("checking", ["yes", "no"])
def test_a_changed_host_key_is_refused_with_its_fingerprint(configure, server, way, checking):
    configure(f"{way}\n{KEY}\nHostKeyAlias changed\nStrictHostKeyChecking {checking}")
    with pytest.raises(HostKeyChanged, match="known_hosts:3") as raised:
        log_in()
    assert paramiko.PKey.from_path(server.host_key).fingerprint in raised.value.message
    assert "ssh-keygen" not in raised.value.message


def test_a_refusal_by_a_running_master_names_forwarding_as_a_cause(configure, server):
    with running_master(configure, server, "bastion", server.folder / "restricted"):
        route = log_in()
        with pytest.raises(ConnectionError, match="forbids forwarding"):
            assert_carries(route)


@pytest.mark.parametrize("shell", ["/usr/sbin/nologin", "/missing"])
def test_an_account_without_a_shell_has_jump_hosts_and_conditions(configure, monkeypatch, shell):
    monkeypatch.setenv("SHELL", shell)
    configure(f"{JUMP}\nMatch exec true\n{KEY}")
    assert_carries(log_in())


@pytest.mark.parametrize(
    ("text", "timeout_s", "on_terminal", "limit_s"),
    [("", 90, False, 90), ("ConnectTimeout 60", 30, False, 60), ("", 30, True, 120), ("ConnectTimeout 60", 9, True, 9)],
)
def test_a_slow_login_is_shown_and_awaited(configure, monkeypatch, capsys, text, timeout_s, on_terminal, limit_s):
    printed, seconds = Path.home() / "printed", iter(range(0, 1000, 5))

    def clock():
        wait_until(printed.exists, "the proxy's output")
        return next(seconds)

    monkeypatch.setattr("logctl.admin.contexts.openssh_login.time", SimpleNamespace(monotonic=clock))
    monkeypatch.setattr(os, "isatty", lambda descriptor: on_terminal)
    configure(f"{text}\nProxyCommand sh -c 'echo Open the browser >&2; cat >{printed}; true'")
    with pytest.raises(Unreachable, match=f"no answer within {limit_s} s"):
        log_in(timeout_s=timeout_s)
    assert capsys.readouterr().err == "Open the browser\n"


CLIENT = """
import signal, sys
from logctl.admin.contexts.contexts import Context
from logctl.admin.contexts.routes import open_route
signal.signal(signal.SIGINT, lambda *_: None)
route = open_route(Context("far", ssh="bastion"), None, 30)
for port in sys.stdin:
    print(route.connect("127.0.0.1", int(port), 30).recv(3).decode(), flush=True)
"""


def test_ssh_leaves_stdin_alone_survives_ctrl_c_and_ends_with_a_killed_logctl(configure, server, tmp_path):
    port, before = free_port(), server.login_count
    configure(
        f"{JUMP}\n{KEY}\nLocalForward {port} localhost:{server.port}\nRemoteCommand false\nRequestTTY force\n"
        f"ControlMaster auto\nControlPath {tmp_path}/m\nControlPersist 60\nForkAfterAuthentication yes\nMatch exec cat"
    )
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", CLIENT], **pipes, text=True, start_new_session=True) as client:
        for _ in range(2):
            print(server.port, file=client.stdin, flush=True)
            assert client.stdout.readline() == "SSH\n"
            os.killpg(client.pid, signal.SIGINT)
        assert server.login_count == before + 2
        socket.create_server(("127.0.0.1", port)).close()
        [folder] = {Path(words[words.index("-S") + 1]).parent for words in commands_naming(tmp_path) if "-S" in words}
        assert folder.stat().st_mode & 0o077 == 0
        client.kill()
    wait_until(lambda: not commands_naming(tmp_path) and not folder.exists(), "the end of ssh")


class TwoFactors(paramiko.ServerInterface):
    """Asks for a password and a code, for which sshd would need an account and PAM."""

    def __init__(self):
        self.received, self.transports = [], []

    def get_allowed_auths(self, username):
        return "keyboard-interactive"

    def check_auth_interactive(self, username, submethods):
        return paramiko.InteractiveQuery("", "", ("Password: ", False), ("Verification code: ", False))

    def check_auth_interactive_response(self, responses):
        self.received.append(responses)
        return paramiko.AUTH_SUCCESSFUL if responses == ["sésame", "123"] else paramiko.AUTH_FAILED

    def serve(self, listener, host_key):
        with suppress(OSError):
            while True:
                self.transports.append(transport := paramiko.Transport(listener.accept()[0]))
                transport.add_server_key(paramiko.PKey.from_path(host_key))
                transport.start_server(threading.Event(), self)


def test_no_empty_answer_is_sent_and_no_wrong_answer_or_code_twice(configure, server):
    bastion, answers = TwoFactors(), ["123", "sésame"]
    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=bastion.serve, args=(listener, server.host_key), daemon=True).start()
        configure(f"HostKeyAlias alias\nPort {listener.getsockname()[1]}")
        for ask in (refuse_to_ask, lambda purpose: "wrong"):
            with pytest.raises(AccessDenied, match="Password"):
                log_in(ask)
        route = log_in(lambda purpose: answers.pop())
        bastion.transports[-1].close()
        with pytest.raises(TunnelDown, match="Verification code"):
            assert_carries(route)
        listener.shutdown(socket.SHUT_RDWR)
    assert bastion.received == [["wrong", "wrong"], ["sésame", "123"]]
