"""Steps on other machines, over a real sshd that stands for them."""

from __future__ import annotations

import os
import shutil
import ssl
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.clusters.node import Node
from support.clusters.ssh_server import SUDO, SshServer
from support.fixtures.playbooks import KILLED_BY_ANOTHER, PlaybookShell
from support.generators.certificates import Authority
from support.ports import free_port
from support.waiting import wait_until

from logctl.admin.contexts.session import ClusterTarget, FrontEnd, open_session
from logctl.admin.playbooks.catalogue import open_playbook
from logctl.admin.playbooks.model import values_of
from logctl.admin.playbooks.planning import PlaybookPlanner
from logctl.admin.playbooks.reader import read_file
from logctl.admin.playbooks.remote_access import machines
from logctl.admin.playbooks.run import PlaybookFront, PlaybookRun
from logctl.admin.remote.events import RemoteOutput
from logctl.common.node_description import LocalNode
from logctl.local import local_nodes
from logctl.local.reporter import Reporter
from logctl.sandbox.rehearsal.cluster import RehearsedCluster, rehearse_steps, rehearsed


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[SshServer]:
    server = SshServer(tmp_path_factory.mktemp("sshd"))
    server.trust()
    yield server
    server.stop()


@pytest.fixture
def reaching(shell: PlaybookShell, server: SshServer) -> PlaybookShell:
    """Commands against the node of these tests, in a context with an inventory."""
    return with_inventory(shell, server)


def with_inventory(shell: PlaybookShell, server: SshServer, more: str = "") -> PlaybookShell:
    """The context `here`: node 1 of the cluster is on the machine `one`."""
    folder = shell.home / "config" / "logctl"
    folder.mkdir(parents=True)
    (folder / "contexts.yaml").write_text(
        f"current: here\ncontexts:\n  here:\n    bootstrap_servers: {shell.address}\n"
        f"    node_defaults: {{port: {server.port}, key: {server.key}}}\n"
        f"    nodes:\n      one: {{host: 127.0.0.1, node_id: 1}}\n{more}"
    )
    (folder / "contexts.yaml").chmod(0o600)
    (shell.home / ".ssh").mkdir()
    (shell.home / ".ssh" / "known_hosts").write_text(server.known_hosts.read_text())
    shell.env["HOME"] = str(shell.home)
    return shell


def test_a_file_is_uploaded_used_and_read_back(reaching: PlaybookShell) -> None:
    (reaching.home / "greeting").write_text("hello from here\n")
    path = reaching.write(f"""
  - upload: greeting
    to: {reaching.home}/arrived
    hosts: one
  - run: [wc, -c, {reaching.home}/arrived]
    hosts: one
    register: counted
  - check: counted.one.exit_code == 0 && counted.one.output.startsWith('16')
  - read: {reaching.home}/arrived
    hosts: one
  - run: ["false"]
    hosts: one
    on_failure: continue
""")
    done = reaching("playbook", "run", path, "-C", "here", "-y", code=4)
    assert "one: hello from here" in done.out
    assert "failed on one: exit code 1" in done.err


def test_uploads_keep_or_set_mode_and_owner(reaching: PlaybookShell) -> None:
    home = reaching.home
    owner = (4321, 4322) if os.geteuid() == 0 else (os.geteuid(), os.getegid())
    for name, mode in (("source", 0o640), ("key", 0o600), ("script", 0o755)):
        (home / name).write_text(name)
        (home / name).chmod(mode)
    os.chown(home / "key", *owner)
    targets = "key", "script", "new", f"stated, mode: 0400, owner: '{owner[0]}:{owner[1]}'"
    path = reaching.write("".join(f"  - {{upload: source, hosts: one, to: {home}/{to}}}\n" for to in targets))
    reaching("playbook", "run", path, "-C", "here", "-y")
    for name, mode in (("key", 0o600), ("script", 0o755), ("new", 0o640), ("stated", 0o400)):
        assert ((home / name).read_text(), (home / name).stat().st_mode & 0o777) == ("source", mode)
    for name in ("key", "stated"):
        assert ((home / name).stat().st_uid, (home / name).stat().st_gid) == owner


SECRET = "parameters:\n  storepass: {type: secret, description: Of the key store.}\n"


def test_secrets_reach_commands_and_neither_the_terminal_nor_the_journal(reaching: PlaybookShell) -> None:
    home = reaching.home
    (home / "token").write_text("barley")
    (home / "motd").write_text("welcome")
    reaching.env["PASS"] = "open 'sesame'"
    steps = f"""
  - {{read: {home}/motd, hosts: one}}
  - {{read: {home}/token, hosts: one, hide_output: true, register: token}}
  - run: [sh, -c, 'echo "$0,$1" | tee {home}/got', "${{storepass}}", "${{token.one.output}}"]
    hosts: one
    register: echoed
  - {{run: [sh, -c, 'printf "$0" >{home}/got', "${{echoed.one.output}}"], hosts: one}}
  - {{run: [sh, -c, sleep 100, "${{storepass}}"], hosts: one, deadline: 200ms, on_failure: continue}}
  - {{run: [sh, -c, 'printf "$0" >{home}/later/got', "${{storepass}}"], hosts: one}}
"""
    given = "-C", "here", "-y", "-p", "storepass=env:PASS"
    run = reaching("playbook", "run", reaching.write(steps, SECRET), *given, code=1)
    assert (home / "got").read_text() == "open 'sesame',barley\n"
    assert "one: welcome\none: (not shown),(not shown)\n" in run.out
    assert "secret parameter storepass was not saved" in reaching("playbook", "resume", "last", "-y", code=2).err
    (home / "later").mkdir()
    reaching("playbook", "resume", "last", *given, code=4)
    assert (home / "later" / "got").read_text() == "open 'sesame'"
    journal = (home / "state" / "logctl" / "journal.jsonl").read_text()
    assert "welcome" not in journal
    for secret in ("sesame", "barley"):
        assert secret not in run.out + run.err + journal


@pytest.mark.parametrize("host", ["one", "localhost"])
def test_both_streams_are_shown_and_a_failure_has_its_cause(reaching: PlaybookShell, host: str) -> None:
    path = reaching.write(f"  - {{run: [sh, -c, 'echo a; echo b; echo why >&2; exit 100'], hosts: {host}}}\n")
    failed = reaching("playbook", "run", path, "-C", "here", "-y", code=1)
    assert failed.out == f"{host}: a\n{host}: b\n"
    assert f"\n{host}: why\n" in failed.err
    assert reaching.last["error"] == f"the playbook step failed on {host}: exit code 100: why"


@pytest.mark.parametrize("host", ["one", "localhost"])
def test_output_arrives_while_the_command_runs(
    reaching: PlaybookShell, host: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    for name, value in reaching.env.items():
        monkeypatch.setenv(name, value)
    script = f"for fd in 1 2; do echo $fd >&$fd; until [ -e {reaching.home}/$fd ]; do sleep 0.01; done; done"
    playbook = read_file(Path(reaching.write(f"  - {{run: [sh, -c, '{script}'], hosts: {host}}}\n")))
    seen = []
    with open_session(ClusterTarget(context="here"), 30) as session:
        run = PlaybookRun(session, playbook, {}, PlaybookFront(nodes=machines(session, playbook)))
        for event in run.events(PlaybookPlanner(session).whole(playbook, {})):
            if isinstance(event, RemoteOutput):
                seen.append(event[1:])
                (reaching.home / event.text.strip()).touch()
    assert seen == [("stdout", "1\n"), ("stderr", "2\n")]


def test_a_secret_of_several_lines_and_hidden_output_reach_no_stream_and_no_error(reaching: PlaybookShell) -> None:
    reaching.env["PASS"] = "barley\nsesame"
    steps = """
  - run: [sh, -c, 'for word in $0; do echo $word; echo $word >&2; sleep 0.1; done; exit 1', "${storepass}"]
    hosts: one
    on_failure: continue
  - {run: [sh, -c, 'echo mil""let >&2; exit 1'], hosts: one, hide_output: true}
"""
    given = "-C", "here", "-y", "-p", "storepass=env:PASS"
    run = reaching("playbook", "run", reaching.write(steps, SECRET), *given, code=1)
    assert run.out == "one: (not shown)\n" * 2
    everything = run.err + (reaching.home / "state" / "logctl" / "journal.jsonl").read_text()
    assert [word for word in ("barley", "sesame", "millet") if word in everything] == []


def test_a_loop_goes_over_the_inventory(shell: PlaybookShell, server: SshServer) -> None:
    with_inventory(shell, server, "      old: {host: 127.0.0.1, node_id: 2, engine: apache}\n      spare:\n")
    path = shell.write("""
  - for_each: machine
    where: machine.node_id != null
    order: active controller last
    steps:
      - run: [echo, "${machine.engine}"]
        hosts: ${machine.name}
        undo: [{tell: "undone on ${machine.name}"}]
""")
    planned = shell.json("playbook", "plan", path, "-C", "here")["steps"]
    assert [step["name"] for step in planned] == ["1.machine=old.1", "1.machine=one.1"]
    assert shell("playbook", "run", path, "-C", "here", "-y").out == "old: apache\none: logctl\n"
    assert shell("playbook", "rollback", "last", "-y").out == "undone on one\nundone on old\n"
    assert "no context is in use" in shell("playbook", "run", path, "-b", shell.address, "-y", code=1).err


def test_a_loop_selects_machines_by_rack_and_role(shell: PlaybookShell, server: SshServer) -> None:
    more = (
        "      two: {rack: a, roles: [broker]}\n"
        "      three: {rack: a, roles: [controller]}\n"
        "      four: {rack: b, roles: [broker]}\n"
    )
    with_inventory(shell, server, more)
    loop = '  - {{for_each: machine, where: "{}", steps: [tell: "${{machine.name}}"]}}\n'
    path = shell.write(loop.format("machine.rack == 'a' && 'broker' in machine.roles"))
    assert shell("playbook", "run", path, "-C", "here").out == "two\n"
    path = shell.write(loop.format("'broker' in machine.roles"))
    assert "cannot be evaluated" in shell("playbook", "run", path, "-C", "here", code=1).err


def test_only_the_hosts_that_failed_are_tried_again(reaching: PlaybookShell) -> None:
    script = f'[ "$SHLVL" -lt 9 ] && echo here && exit; echo >>{reaching.home}/n; grep -c "" {reaching.home}/n | grep 3'
    path = reaching.write(f"""
  - {{run: [sh, -c, '{script}'], hosts: [localhost, 1], retries: 5, retry_delay: 1ms, register: result}}
  - check: result.localhost.output == 'here\\n' && result.one.output == '3\\n'
""")
    reaching.env["SHLVL"] = "1"
    done = reaching("playbook", "run", path, "-C", "here", "-y")
    assert done.out == "localhost: here\none: 3\n"
    assert "up to 6 attempts, 0.001 s apart" in done.err
    assert "1  attempt 2 of 6 failed: the playbook step failed on one: exit code 1; trying again in 0.001 s" in done.err
    assert reaching.last["steps"][0] == "1 run on nodes: done (attempt 3)"


def test_a_killed_step_with_retries_is_resumed_on_the_remaining_hosts(reaching: PlaybookShell) -> None:
    home = reaching.home
    kill = f"[ -e {home}/killed ] || {{ touch {home}/killed; kill -9 $(cat {home}/pid); }}"
    script = f'if [ "$SHLVL" -lt 9 ]; then echo $PPID >>{home}/pid; else {kill}; fi; echo ended'
    path = reaching.write(f"""
  - {{run: [sh, -c, '{script}'], hosts: [localhost, one], retries: 1, register: result}}
  - tell: ${{result.localhost.output}}
""")
    reaching.env["SHLVL"] = "1"
    reaching("playbook", "run", path, "-C", "here", "-y", code=-9)
    assert reaching("playbook", "resume", "last", "-C", "here", "-y").out == "one: ended\nended\n\n"


def test_a_secret_in_a_message_is_refused(shell: PlaybookShell) -> None:
    path = shell.write("  - tell: it is ${storepass}\n", SECRET)
    assert "variable `storepass` is a secret" in shell("playbook", "lint", path, code=2).out


def test_lint_takes_the_name_of_a_playbook(shell: PlaybookShell) -> None:
    assert "rolling-restart: no fault found" in shell("playbook", "lint", "rolling-restart").err


@pytest.mark.parametrize(
    ("step", "code", "is_undone"),
    [
        ("run: ['true'], hosts: localhost, gate: forgotten-throttles", 5, False),
        ("run: ['true'], hosts: one", 1, False),
        ("approve: Go on", 5, False),
        ("run: ['false'], hosts: localhost", 1, True),
    ],
)
def test_a_failed_step_is_undone_only_if_it_started(
    reaching: PlaybookShell, name: str, step: str, code: int, is_undone: bool
) -> None:
    (reaching.home / ".ssh" / "known_hosts").write_text("")
    reaching("topic", "create", name, "--config", "leader.replication.throttled.replicas=*")
    reaching("config", "set", "--broker", "1", "leader.replication.throttled.rate=1000000", "-y")
    undo = f"[{{run: [touch, {reaching.home}/undone], hosts: localhost}}]"
    path = reaching.write(f"  - {{{step}, on_failure: rollback, undo: {undo}}}\n")
    failed = reaching("playbook", "run", path, "-C", "here", "-y", code=code)
    reaching("topic", "delete", name, "-y")
    assert (reaching.home / "undone").exists() == is_undone
    assert "playbook resume" not in failed.err


def test_steps_as_root_ask_for_the_password_once(
    reaching: PlaybookShell, server: SshServer, monkeypatch: pytest.MonkeyPatch
) -> None:
    server.program("sudo", SUDO)
    for name, value in reaching.env.items():
        monkeypatch.setenv(name, value)
    (reaching.home / "greeting").write_text("hello")
    playbook = read_file(
        Path(
            reaching.write(f"""
  - upload: greeting
    to: {reaching.home}/arrived
    hosts: one
    sudo: true
  - run: [sh, -c, 'echo "$IS_ROOT" >>{reaching.home}/arrived']
    hosts: one
    sudo: true
""")
        )
    )
    asked: list[str] = []
    front = FrontEnd(ask=lambda purpose: asked.append(purpose) or "open sesame")
    with open_session(ClusterTarget(context="here"), 30, front) as session:
        planned = PlaybookPlanner(session).whole(playbook, {})
        run = PlaybookRun(session, playbook, {}, PlaybookFront(nodes=machines(session, playbook)))
        for _ in run.events(planned):
            pass
    assert (reaching.home / "arrived").read_text() == "hello1\n"
    assert len(asked) == 1
    assert asked[0].startswith("sudo password of ")


def test_a_host_that_is_not_in_the_inventory_is_refused_before_anything_is_changed(
    reaching: PlaybookShell, name: str
) -> None:
    path = reaching.write(f"""
  - change: topic create
    with: {{topic: {name}}}
  - run: [uptime]
    hosts: [one, two]
""")
    refused = reaching("playbook", "run", path, "-C", "here", "-y", code=1)
    assert "step 2 would be refused: the context lists no node two" in refused.err
    assert reaching.topic(name) is None


def test_a_cluster_that_is_named_without_a_context_has_no_machines(reaching: PlaybookShell) -> None:
    path = reaching.write("  - run: [uptime]\n    hosts: one\n")
    refused = reaching("playbook", "run", path, "-b", reaching.address, "-y", code=1)
    assert "no context is in use" in refused.err


def test_commands_run_on_this_machine_without_an_inventory(shell: PlaybookShell) -> None:
    path = shell.write("""
  - run: [sh, -c, 'echo "$0"; exit 3', a 'b]
    hosts: localhost
    register: done
    on_failure: continue
  - run: [sleep, 100]
    hosts: localhost
    deadline: 50ms
""")
    done = shell("playbook", "run", path, "-y", code=1)
    assert done.out == "localhost: a 'b\n"
    assert (
        "error: the playbook step failed on localhost: `sleep` had not ended after 0.05 s, and was killed" in done.err
    )
    assert "failed on localhost: exit code 3" in done.err


@pytest.mark.parametrize("playbook", ["rolling-restart-ssh", "rolling-upgrade"])
def test_playbooks_refuse_to_stop_the_only_replica_of_a_partition(
    reaching: PlaybookShell, server: SshServer, playbook: str, name: str
) -> None:
    server.program("systemctl", "echo MainPID=7")
    reaching("topic", "create", name, "--replication-factor", "1", "-C", "here")
    given = () if playbook == "rolling-restart-ssh" else ("-p", "install=false")
    refused = reaching("playbook", "run", playbook, *given, "-C", "here", "-y", code=5)
    assert "would be unavailable for reads and writes" in refused.err


def test_nodes_without_tls_are_not_restarted_for_a_certificate(reaching: PlaybookShell, server: SshServer) -> None:
    server.program("systemctl", "echo MainPID=7")
    given = "-p", "install=true", "-p", "blocking=true", "-C", "here", "-y"
    assert "no TLS listener" in reaching("playbook", "run", "rotate-tls-certificates", *given, code=1).err


def test_a_node_is_not_restarted_after_its_install_command_failed(reaching: PlaybookShell, server: SshServer) -> None:
    server.program("systemctl", f'echo MainPID=7; echo "$1" >>{reaching.home}/marks')
    server.program("install-it", 'echo "no version $1" >&2; exit 1')
    given = "-p", "install=install-it,4.4", "-p", "blocking=true"
    failed = reaching("playbook", "run", "rolling-upgrade", *given, "-C", "here", "-y", code=1)
    assert "the node was not restarted: no version 4.4" in failed.err
    assert "restart" not in (reaching.home / "marks").read_text()


@pytest.mark.filterwarnings(KILLED_BY_ANOTHER)
def test_playbooks_for_other_machines_are_rehearsed(reaching: PlaybookShell, monkeypatch: pytest.MonkeyPatch) -> None:
    for name, value in reaching.env.items():
        monkeypatch.setenv(name, value)
    with open_session(ClusterTarget(context="here"), 60) as session, rehearsed(session, Reporter()) as cluster:
        for name, given in (
            ("rolling-restart-ssh", {"blocking": "true"}),
            ("rolling-upgrade", {"install": "install-it", "blocking": "true"}),
            ("rolling-upgrade", {"executable": "dist/logctl", "blocking": "true"}),
            ("rotate-tls-certificates", {"install": "install-it", "blocking": "true"}),
        ):
            before = node_of(cluster).pid
            playbook = open_playbook(name)
            list(rehearse_steps(cluster, playbook, values_of(playbook, given), []))
            assert node_of(cluster).pid not in (before, None)


def node_of(cluster: RehearsedCluster) -> LocalNode:
    [node] = local_nodes.nodes_in(cluster.folder)
    return node


def test_a_node_shows_its_new_certificate_after_the_rotation(
    shell: PlaybookShell, server: SshServer, tmp_path: Path
) -> None:
    authority, port, tls_port, place = Authority(tmp_path), free_port(), free_port(), tmp_path / "node.pem"
    shutil.copy(authority.issue("localhost", "old.example.com").pem, place)
    new = authority.issue("localhost", "new.example.com")
    listeners = f"PLAINTEXT://127.0.0.1:{port},SSL://localhost:{tls_port}"
    node = Node(tmp_path / "secured", port, {"listeners": listeners, "ssl.keystore.location": str(place)})
    node.start()
    asked = tmp_path / "asked"
    pid = tmp_path / "pid"
    pid.write_text("MainPID=1")
    restarting = f"touch {asked}; while [ -e {asked} ]; do sleep 0.02; done; echo MainPID=2 >{pid}"
    server.program("systemctl", f"case $1 in show) cat {pid} ;; restart) {restarting} ;; esac")

    def restart() -> None:
        wait_until(asked.exists, "the restart")
        node.stop()
        node.start()
        asked.unlink()

    service = threading.Thread(target=restart, daemon=True)
    service.start()
    secured = with_inventory(PlaybookShell(shell.commands, node.address, shell.home), server)
    try:
        secured("playbook", "run", "rotate-tls-certificates", "-C", "here", "-p", f"install=cp,{new.pem},{place}", "-y")
        service.join()
        assert ssl.get_server_certificate(("localhost", tls_port)) in new.chain_pem().decode()
    finally:
        node.stop()
