"""TLS and logins, towards clients, between instances and towards the cluster."""

from __future__ import annotations

import ssl
from pathlib import Path

import pytest
from support.clusters.registry import RegistryClient, avro_record
from support.clusters.registry_process import NODE_SETTINGS, RegistryProcess
from support.clusters.scram_node import scram_node
from support.generators.certificates import Authority
from support.waiting import wait_until

AUTHORIZER = "org.apache.kafka.metadata.authorizer.StandardAuthorizer"
PERMISSIONS = {
    "--topic _schemas --operation Read --operation DescribeConfigs --operation Create": "Read on group",
    "--group schema-registry --operation Read": "Write on transactional id logctl-registry-_schemas",
    "--transactional-id logctl-registry-_schemas --operation Write": "Read, Write and DescribeConfigs on topic",
    "--topic _schemas --operation Write": None,
}
"""Those of docs/reference/rights.md, each with the right that a start lacks after it."""


def test_secured_instances_on_a_secured_cluster_forward_with_the_clients_login(tmp_path: Path) -> None:
    authority, secrets = Authority(tmp_path), {"APP": "sécret:1", "KAFKA": "kafka-secret", "STORE": "store-secret"}
    keystore = authority.issue("127.0.0.1").p12(secrets["STORE"])
    options = ["--https-cert", str(keystore), "--https-password", "env:STORE", "--https-ca", str(authority.trust)]
    options += ["--https-client-auth", "--login", "app=env:APP", "--session-timeout", "60s"]
    for setting in ("security.protocol=SASL_PLAINTEXT", "sasl.mechanism=SCRAM-SHA-256", "sasl.username=registry"):
        options += ["-X", setting]
    options += ["-X", "sasl.password=env:KAFKA"]
    anonymous, known = (ssl.create_default_context(cafile=authority.trust) for _ in range(2))
    known.load_cert_chain(authority.issue("client").pem)
    authorizer = {"authorizer.class.name": AUTHORIZER, "super.users": "User:ANONYMOUS"}
    with scram_node(tmp_path, {**NODE_SETTINGS, **authorizer, "allow.everyone.if.no.acl.found": "false"}) as node:
        done = node.logctl(
            "user", "create", "registry", "--password", "env:KAFKA", "--mechanism", "SCRAM-SHA-256", "--yes", **secrets
        )
        assert done.code == 0, done
        wait_until(lambda: node.admits("registry", secrets["KAFKA"], "SCRAM-SHA-256"), "the user can log in")
        with pytest.raises(AssertionError, match=r"login needs .* on topic _schemas \(Create if it is missing\)"):
            RegistryProcess(tmp_path, node.login_address, *options, env=secrets).__enter__().kill()
        for permission, missing in PERMISSIONS.items():
            done = node.logctl("acl", "grant", "--principal", "User:registry", *permission.split(), "--yes")
            assert done.code == 0, done
            if missing:
                with pytest.raises(AssertionError, match=f"login needs {missing}"):
                    RegistryProcess(tmp_path, node.login_address, *options, env=secrets).__enter__().kill()
        with RegistryProcess(tmp_path, node.login_address, *options, env=secrets) as writer:
            writer.wait_for_log("This instance is elected to handle the registry's writes")
            with RegistryProcess(
                tmp_path, node.login_address, *options, "--login", "guest=env:APP", env=secrets
            ) as other:
                app = RegistryClient(other.url, "app:sécret:1", known)
                assert app.register("a/b", avro_record("a")) == 1
                assert app.get("/subjects") == ["a/b"]
                for login in ("", "app:wrong", "app:", "nobody:sécret:1"):
                    assert app._replace(login=login).send("GET", "/schemas/ids/1").status == 401
                assert app._replace(login="").send("GET", "/", headers={"Authorization": "Basic é"}).status == 401
                guest = app._replace(login="guest:sécret:1")
                assert [guest.send(method, "/subjects/a%2Fb/versions/1").status for method in ("GET", "DELETE")] == [
                    200,
                    401,
                ]
                with pytest.raises((ssl.SSLError, ConnectionError)):
                    app._replace(tls=anonymous).get("/subjects")
                assert [secret for secret in secrets.values() if secret in writer.log + other.log] == []
            for permission, missing in zip(list(PERMISSIONS)[:1:-1], ("on topic", "on transactional id"), strict=True):
                done = node.logctl("acl", "revoke", "--principal", "User:registry", *permission.split(), "--yes")
                assert done.code == 0, done
                with pytest.raises(AssertionError, match=f"login needs .* {missing}"):
                    RegistryProcess(tmp_path, node.login_address, *options, env=secrets).__enter__().kill()
            app = app._replace(url=writer.url)
            assert app.send("PUT", "/config", {"compatibility": "FULL"}).code == 50001
            assert "login needs" in app.get("/v1/logctl/status")["cause"]
