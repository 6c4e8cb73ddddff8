"""Users, ACLs and quotas by their effect on a node: who logs in, and for whom an ACL or a quota is stored."""

from __future__ import annotations

import shlex
from collections.abc import Iterator
from pathlib import Path

import pytest
from support.clusters.scram_node import ScramNode, scram_node

BOTH = "SCRAM-SHA-256", "SCRAM-SHA-512"
PASSWORD = "--password", "env:P", "-y"


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[ScramNode]:
    settings = {"super.users": "User:ANONYMOUS;User:root;User:chief", "delegation.token.secret.key": "key"}
    settings["allow.everyone.if.no.acl.found"] = "false"
    with scram_node(tmp_path_factory.mktemp("node"), settings) as running:
        yield running


def test_a_replaced_password_logs_in_with_no_mechanism(node: ScramNode) -> None:
    node.logctl("user", "create", "ann", *PASSWORD, P="old")
    assert [node.admits("ann", "old", mechanism) for mechanism in BOTH] == [True, True]
    node.logctl("user", "alter", "ann", *PASSWORD, P="new")
    assert [node.admits("ann", "old", mechanism) for mechanism in BOTH] == [False, False]
    assert [node.admits("ann", "new", mechanism) for mechanism in BOTH] == [True, True]


def test_replacing_the_password_of_one_mechanism_warns_of_the_other(node: ScramNode) -> None:
    node.logctl("user", "create", "bob", *PASSWORD, P="old")
    done = node.logctl("user", "alter", "bob", "--mechanism", BOTH[0], *PASSWORD, P="new")
    assert "the old password for SCRAM-SHA-512 stays valid" in done.out + done.err
    assert [node.admits("bob", "old", mechanism) for mechanism in BOTH] == [False, True]


def test_adding_a_mechanism_warns_of_the_old_password(node: ScramNode) -> None:
    node.logctl("user", "create", "carol", "--mechanism", BOTH[1], *PASSWORD, P="old")
    done = node.logctl("user", "alter", "carol", "--mechanism", BOTH[0], *PASSWORD, P="new")
    assert "the old password for SCRAM-SHA-512 stays valid" in done.err


def test_a_new_user_gets_the_mechanism_that_the_cluster_has_enabled(tmp_path: Path) -> None:
    state = tmp_path / "state.yaml"
    state.write_text("{owner: ops, users: [{name: bob, password: 'env:P'}]}")
    with scram_node(tmp_path, {"sasl.enabled.mechanisms": BOTH[1]}) as node:
        node.logctl("user", "create", "ann", *PASSWORD, P="plum")
        node.logctl("state", "apply", str(state), "-y", P="plum")
        assert [node.admits(user, "plum", BOTH[1]) for user in ("ann", "bob")] == [True, True]
        done = node.logctl("user", "create", "eve", "--mechanism", BOTH[0], *PASSWORD, P="plum")
        assert "SCRAM-SHA-256 is not in sasl.enabled.mechanisms" in done.out + done.err


@pytest.mark.parametrize("credentials", ["", "sasl.username=job\nsasl.password=${file:FOLDER/mounted:password}"])
def test_a_script_logs_in_with_a_jaas_file_or_a_provider(node: ScramNode, tmp_path: Path, credentials: str) -> None:
    node.logctl("user", "create", "job", *PASSWORD, P="a};b")
    files = {
        "mounted": "password=a};b",
        "client": f"security.protocol=SASL_PLAINTEXT\nsasl.mechanism={BOTH[1]}\n{credentials}",
        "jaas": """/* broker */ KafkaServer { a.ScramLoginModule required username="node" password="x"; };
            KafkaClient{a.ScramLoginModule required // the job's login
                username=job password="a};b";}; /* end */""",
    }
    for name, text in files.items():
        (tmp_path / name).write_text(text.replace("FOLDER", str(tmp_path)))
        (tmp_path / name).chmod(0o644)
    words = "--list", "--bootstrap-server", node.login_address, "--command-config", str(tmp_path / "client")
    options = f"-Xmx1g -Djava.security.auth.login.config={tmp_path}/jaas"
    done = node.logctl("apache", "kafka-topics", *words, KAFKA_OPTS=options)
    assert done.code == 0, done.err


def test_creating_a_super_user_warns(node: ScramNode) -> None:
    done = node.logctl("user", "create", "root", *PASSWORD, P="plum")
    assert "User:root is in super.users" in done.out + done.err


def test_names_and_addresses_of_an_acl_are_stored_as_brokers_compare_them(node: ScramNode) -> None:
    denial = "--deny-principal", "User:eve ", "--deny-host", "::1", "--topic", " pay", "--operation", "write"
    node.logctl("acl", "grant", *denial, "-y")
    listed = node.logctl("acl", "list", "--host", "::1", "-o", "name").out
    assert listed == "deny User:eve write on topic pay from 0:0:0:0:0:0:0:1\n"


@pytest.mark.parametrize("host", ["localhost", "10.0.0.0/33", "10.0.0.0/255.0.0.0"])
def test_a_host_that_no_client_can_match_is_refused(node: ScramNode, host: str) -> None:
    done = node.logctl("acl", "grant", "--deny-host", host, "--topic", "pay", "--operation", "all", "-y")
    assert (done.code, "not an IP address or CIDR range" in done.err) == (2, True)


def test_an_imported_acl_for_a_host_name_causes_a_warning(node: ScramNode, tmp_path: Path) -> None:
    file = tmp_path / "acls.yaml"
    file.write_text("acls: [{principal: 'User:a', host: db1, resource_type: cluster, operation: all}]")
    done = node.logctl("acl", "import", str(file), "--dry-run")
    assert "ACLs never match host names" in done.out + done.err


def test_an_address_has_one_quota_in_any_spelling(node: ScramNode) -> None:
    node.logctl("quota", "set", "--ip", "fd00:0:0:0:0:0:0:7", "connection_creation_rate=50", "-y")
    node.logctl("quota", "set", "--ip", "fd00::7", "connection_creation_rate=60", "-y")
    assert node.logctl("quota", "list", "--ip", "FD00::7", "-o", "name").out == "ip=fd00:0:0:0:0:0:0:7\n"
    assert "60 connections/s" in node.logctl("quota", "explain", "--ip", "fd00::07").out


def test_a_principal_in_place_of_a_quotas_user_means_that_user(node: ScramNode) -> None:
    assert node.logctl("quota", "set", "producer_byte_rate=10MiB", "--user", "User:ann").code == 0
    for user in ("ann", "User:ann"):
        assert "user=ann" in node.logctl("quota", "explain", "--user", user).out


def test_a_client_named_like_the_default_is_exported_as_itself(node: ScramNode, tmp_path: Path) -> None:
    literal = "--entity-type", "clients", "--entity-name", "<default>", "--add-config", "producer_byte_rate=10485760"
    assert node.logctl("apache", "kafka-configs", "--bootstrap-server", node.address, "--alter", *literal).code == 0
    assert 'client-id="<default>"' in node.logctl("quota", "list").out
    file = tmp_path / "quotas.yaml"
    file.write_text(node.logctl("quota", "export").out)
    assert node.logctl("quota", "import", str(file), "-y").code == 0
    assert node.logctl("quota", "export").out == file.read_text()


def test_an_empty_value_is_not_taken_for_a_missing_option(node: ScramNode) -> None:
    done = node.logctl("acl", "revoke", "--topic", "s", "--permission", "", "-y")
    assert (done.code, "`permission`" in done.err) == (2, True)


def consequences(node: ScramNode, line: str) -> dict[str, dict]:
    done = node.logctl(*line.split(), "--dry-run", "-o", "json", P="secret")
    assert done.code == 0, done.err
    return {entry["kind"]: entry for entry in done.json.get("consequences", ())}


def test_a_deleted_user_names_what_stays_and_the_commands_that_remove_it(node: ScramNode) -> None:
    node.logctl("user", "create", "gil", *PASSWORD, P="secret")
    for line in (
        "acl grant --principal User:gil --deny-principal User:gil --operation read --topic of-gil "
        "--allow access-withheld",
        "quota set request_percentage=50 --user gil --client-defaults",
    ):
        assert node.logctl(*line.split(), "-y").code == 0
    node.logctl("user", "delete", "gil", "-y", "--allow", "user-keeps-access")
    inherited = consequences(node, "user create gil --password env:P")["user-inherits"]["fields"]
    assert inherited["quotas"] == ["user=gil client-id=<default>"]
    assert "inherits 2 ACLs" in node.logctl("user", "create", "gil", "--password", "env:P", P="secret").err
    leftovers = consequences(node, "user delete gil --revoke")["user-leftovers"]["fields"]
    assert (len(leftovers["acls"]), len(leftovers["quotas"])) == (1, 1)
    assert node.logctl("user", "delete", "gil", "--revoke", "-y").code == 0
    for command in leftovers["commands"]:
        assert node.logctl(*shlex.split(command)[1:], "-y").code == 0
    assert "user-inherits" not in consequences(node, "user create gil --password env:P")


def test_a_revocation_names_the_acl_that_still_allows_the_access(node: ScramNode) -> None:
    for line in ("--principal User:hal --topic ledger", "--principal User:* --topic led --pattern prefixed"):
        node.logctl("acl", "grant", "--operation", "read", *line.split(), "-y")
    assert node.logctl("acl", "revoke", "--principal", "User:hal", "-y").code == 5
    revoked = consequences(node, "acl revoke --principal User:hal --allow access-kept")
    assert revoked["access-kept"]["fields"]["decided_by"] == "allow User:* read on topic prefix led"
    assert revoked["access-lost"]["fields"]["changes"] == []
    node.logctl("acl", "revoke", "--principal", "User:*", "-y")


def test_a_revocation_points_to_the_option_for_deny_acls(node: ScramNode) -> None:
    node.logctl("acl", "grant", "--deny-principal", "User:kim", "--operation", "read", "--topic", "of-kim", "-y")
    assert "--deny-principal selects 1 deny ACL" in node.logctl("acl", "revoke", "--principal", "User:kim", "-y").err


def test_misspelt_names_in_acls_and_quotas_are_named(node: ScramNode) -> None:
    node.logctl("user", "create", "shipping", *PASSWORD, P="secret")
    node.logctl("topic", "create", "parcels")
    granted = consequences(node, "acl grant --principal User:shiping --operation read --topic parcel")
    assert "did you mean shipping" in granted["unknown-user"]["message"]
    assert "did you mean parcels" in granted["unknown-resource"]["message"]
    assert "unknown-user" in consequences(node, "quota set request_percentage=50 --user shiping")
    assert "unknown-user" not in consequences(node, "quota set request_percentage=50 --user shipping")


def test_a_state_file_is_assessed_as_a_whole(node: ScramNode, tmp_path: Path) -> None:
    node.logctl("acl", "grant", "--principal", "User:ida", "--operation", "read", "--topic", "stock", "-y")
    file = tmp_path / "state.yaml"
    acl = "{principal: 'User:ida', resource_type: topic, resource_name: stock, operation: write}"
    file.write_text(f"owner: team\nscope: {{acls: ['User:ida']}}\ntopics: [{{name: stock}}]\nacls: [{acl}]\n")
    applied = consequences(node, f"state apply {file} --delete")
    changes = [applied[kind]["fields"]["changes"] for kind in ("access-lost", "access-gained")]
    assert [change["operations"] for [change] in changes] == [["read"], ["write"]]
    assert "unknown-resource" not in applied


def test_a_user_with_a_token_is_deleted_only_together_with_the_token(node: ScramNode, tmp_path: Path) -> None:
    for user in ("chief", "jo"):
        node.logctl("user", "create", user, *PASSWORD, P="secret")
    cluster = f"-b {node.login_address} -X security.protocol=SASL_PLAINTEXT"
    login = f"{cluster} -X sasl.mechanism=SCRAM-SHA-256 -X sasl.username=chief -X sasl.password=env:P"
    creation = f"token create {tmp_path / 'token'} --owner User:jo {login}"
    assert consequences(node, creation)["token-access"]["fields"] == {"owner": "User:jo"}
    assert node.logctl(*creation.split(), P="secret").code == 0
    assert node.logctl(*f"user delete jo {login} -y".split(), P="secret").code == 5
    with_token = "topic", "list", *cluster.split(), "--command-config", str(tmp_path / "token")
    assert node.logctl(*with_token).code == 0
    assert "token-logins-end" in consequences(node, f"user delete jo --revoke {login}")
    assert node.logctl(*f"user delete jo --revoke {login} -y".split(), P="secret").code == 0
    assert node.logctl(*with_token).code == 8
    assert "operator-locked-out" in consequences(node, f"user delete chief {login} --allow operator-locked-out")
