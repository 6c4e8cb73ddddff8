"""Operations on the nodes of `logctl up --secure`."""

import re
import ssl
import stat

from support.clients.steady_load import steady_load
from support.command_runner import run_command
from support.generators.certificates import Authority
from support.shared.cluster_secured_folder import folder
from support.waiting import settles

from logctl.security.node_principal import NODE_USER

__all__ = ["folder"]


def certificate_of(folder, node_id):
    return ssl.get_server_certificate(("127.0.0.1", folder.port + node_id - 1))


def renew(folder, node_ids, *options):
    before = certificate_of(folder, 1)
    assert run_command("tls", "init", "--replace", "--dir", str(folder.path / "tls"), *options).code == 0
    settles(lambda: before in {certificate_of(folder, node_id) for node_id in node_ids}, False)


def fill_table(folder, value):
    folder.admin("topic", "create", "table", "--config", "cleanup.policy=compact")
    lines = "".join(f"{number % 10}:{value}{number}\n" for number in range(500))
    folder.admin("record", "produce", "table", "--key-separator", ":", stdin=lines.encode())
    folder.admin("compact", "trigger", "table", "--wait", "-y")


def test_no_record_is_lost_and_no_refused_client_gets_in(folder):
    folder.up("--nodes", 3, "--secure")
    shop = folder.add_user("shop", "secret", "--topic", "*", "--group", "*")
    replaced = folder.add_user("ann", "old", "--topic", "orders")
    without_acls, reserved = folder.add_user("node", "secret"), folder.add_user(NODE_USER, "secret")
    folder.admin("topic", "create", "orders", "--partitions", 3)
    with steady_load(folder.address, "orders", shop):
        folder.manage("node", "join", "--detach", *folder.target)
        unchecked = "listener.name.controller.ssl.keystore.location=/absent.pem"
        assert "has no listener CONTROLLER" in folder.admin("config", "set", "--broker", 4, unchecked, "-y", code=1).err
        folder.admin("topic", "create", "wide", "--replica-assignment", "4:1:2,3:4:1")
        with steady_load(folder.address, "wide", shop):
            folder.admin("user", "alter", "ann", "--password", "env:P", "-y", P="new")
            renew(folder, (1, 2, 3, 4))
            fill_table(folder, "old")
            folder.admin("topic", "delete", "table", "-y")
            fill_table(folder, "new")
            for node_id in (1, 2, 3, 4):
                folder.kill(node_id)
                folder.manage("node", "start", node_id, "--detach")
                folder.wait_in_sync()
                assert list(map(folder.topics_seen_by, (replaced, reserved, without_acls))) == [None, None, []]
    assert folder.topics_seen_by(folder.login("ann", "new")) == ["orders"]
    assert folder.admin("record", "consume", "table").out.split() == [f"new{number}" for number in range(490, 500)]
    for topic in ("orders", "wide"):
        numbers = sorted(map(int, folder.admin("record", "consume", topic).out.split()))
        assert numbers == list(range(1, numbers[-1] + 1))


def test_a_node_is_not_stopped_or_drained_while_the_checks_cannot_see_its_topics(folder, tmp_path):
    folder.up("--nodes", 2, "--secure")
    folder.admin("topic", "create", "hidden", "--replica-assignment", "2")
    folder.add_user("op", "secret", "--cluster")
    admin = (folder.path / "tls" / "admin.properties").read_text()
    (login := tmp_path / "op.properties").write_text(re.sub('username=.*"', 'username="op" password="secret"', admin))
    target = "-b", folder.address, "--command-config", str(login)
    settles(lambda: run_command("logdir", "list", *target).code, 0)
    reason = "1 topic that the current user is not authorized to describe"
    assert reason in run_command("node", "drain", "2", "-y", *target).err
    assert reason in folder.manage("node", "decommission", 2, "--drain", "-y", *target, code=5)
    assert reason in folder.manage("node", "restart", 2, "-y", *target, code=5)


def test_a_single_node_grows_and_shrinks_with_other_super_users(folder):
    folder.up("--secure", "-c", "super.users=User:admin;User:ops")
    assert stat.S_IMODE(folder.path.stat().st_mode) == 0o700
    folder.up("--nodes", 4)
    folder.admin("topic", "create", "t", "--replica-assignment", "4:2:3", "--config", "min.insync.replicas=3")
    folder.admin("record", "produce", "t", stdin=b"x\n")
    folder.manage("node", "decommission", 4, "--drain", "-y", *folder.target)
    assert folder.admin("record", "consume", "t").out == "x\n"


def test_a_new_certificate_is_checked_before_it_is_used(folder, tmp_path):
    folder.up("--nodes", 2, "--secure")
    renew(folder, (1, 2), "--node", "node", "--days", "1")
    assert "expires in 23 hours" in folder.admin("cluster", "health", code=None).out
    renew(folder, (1, 2))
    assert "expires" not in folder.admin("cluster", "health", code=None).out
    stranger, names = Authority(tmp_path), ("localhost", "127.0.0.1", "::1", "node")
    for setting, path, reason in (
        ("sasl_ssl.ssl.keystore", tmp_path / "absent.pem", "cannot be read"),
        ("sasl_ssl.ssl.keystore", stranger.issue("node").pem, "not valid for these hosts: 127.0.0.1"),
        ("sasl_ssl.ssl.keystore", stranger.issue(*names).pem, "but the old one has CN=node,OU=nodes"),
        ("sasl_ssl.ssl.keystore", stranger.issue(*names, expired=True).pem, "is valid only from"),
        ("internal.ssl.truststore", stranger.trust, "would be unable to connect to each other"),
    ):
        for node_id in (1, 2):
            change = f"listener.name.{setting}.location={path}"
            assert reason in folder.admin("config", "set", "--broker", node_id, change, "-y", code=1).err
    before = certificate_of(folder, 1)
    stranger.issue("node").pem.replace(folder.path / "tls" / "node.pem")
    settles(lambda: "listener SASL_SSL: the new certificate is not valid for" in folder.log(1), True)
    assert certificate_of(folder, 1) == before


def test_a_node_restarts_with_the_stores_that_were_set_while_it_ran(folder, tmp_path):
    folder.up("--nodes", 2, "--secure")
    new = tmp_path / "new"
    run_command("tls", "init", "--dir", str(new), "--node", "node,localhost,127.0.0.1,::1")
    (new / "both.pem").write_text((new / "ca.pem").read_text() + (folder.path / "tls" / "ca.pem").read_text())
    for store, name in (("truststore", "both"), ("keystore", "node"), ("truststore", "ca")):
        for node_id in (1, 2):
            change = f"listener.name.controller.ssl.{store}.location={new / name}.pem"
            assert "did you mean" not in folder.admin("config", "set", "--broker", node_id, change, "-y").err
    folder.kill(2)
    (new / "ca.pem").rename(new / "away")
    assert "put the file back" in folder.manage("node", "start", 2, "--detach", code=2)
    (new / "away").rename(new / "ca.pem")
    assert "is ready" in folder.manage("node", "start", 2, "--detach")
    assert "is an unknown setting" not in folder.log(2)
