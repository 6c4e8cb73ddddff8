"""Stores with several entries, as keytool writes them."""

import os
import subprocess

import pytest
from cryptography import x509
from cryptography.hazmat.primitives.serialization import BestAvailableEncryption, load_pem_private_key, pkcs12
from support.clusters.node import running_node
from support.command_runner import run_command
from support.generators.certificates import Authority
from support.ports import free_port

from logctl.local.apache import java

PASSWORD = "s3cret"


def keytool(*words):
    command = [java().with_name("keytool"), "-J-XX:TieredStopAtLevel=1", *words, "-noprompt"]
    subprocess.run(command, check=True, capture_output=True, timeout=60)


def store(path, kind, keys, trusted):
    """`keys`: names with their authorities; each chain ends in its authority."""
    for name, authority in keys.items():
        identity, source = authority.issue(name), path.with_name(f"{name}.p12")
        own, root = map(x509.load_pem_x509_certificate, (identity.chain_pem(), authority.trust.read_bytes()))
        key, lock = load_pem_private_key(identity.key_pem(), None), BestAvailableEncryption(PASSWORD.encode())
        source.write_bytes(pkcs12.serialize_key_and_certificates(name.encode(), key, own, [root], lock))
        target = ("-destkeystore", path, "-deststorepass", PASSWORD, "-deststoretype", *kind)
        keytool("-importkeystore", "-srckeystore", source, "-srcstorepass", PASSWORD, *target)
    keytool("-importcert", "-file", trusted.trust, "-keystore", path, "-storepass", PASSWORD, "-storetype", *kind)
    return path


@pytest.mark.parametrize("kind", ["JKS", "PKCS12", "PKCS12 -J-Dkeystore.pkcs12.legacy"])
def test_one_file_as_keystore_and_truststore(tmp_path, kind):
    of_nodes, of_clients = Authority(tmp_path, "nodes"), Authority(tmp_path, "clients")
    plain, port = free_port(), free_port()

    def stores(keystore, truststore, password):
        paths = {"ssl.keystore.location": str(keystore), "ssl.truststore.location": str(truststore)}
        return paths | {"ssl.keystore.password": password, "ssl.truststore.password": password}

    def exit_code(keystore, truststore):
        properties = stores(keystore, truststore, "env:P") | {"security.protocol": "SSL"}
        options = [word for pair in properties.items() for word in ("-X", "=".join(pair))]
        return run_command("topic", "list", "-b", f"localhost:{port}", *options, env=os.environ | {"P": PASSWORD}).code

    node = store(tmp_path / "node", kind.split(), {"localhost": of_nodes}, of_clients)
    client = store(tmp_path / "client", kind.split(), {"a": of_nodes, "b": of_clients, "c": of_nodes}, of_nodes)
    settings = {"listeners": f"PLAINTEXT://127.0.0.1:{plain},SSL://localhost:{port}", "ssl.client.auth": "required"}
    with running_node(tmp_path, settings | stores(node, node, PASSWORD), plain):
        assert exit_code(of_clients.issue("ann").pem, of_nodes.trust) == 0
        assert exit_code(of_nodes.issue("bob").pem, of_nodes.trust) == 8, "a key's chain is no trust anchor"
        assert exit_code(client, client) == 0
