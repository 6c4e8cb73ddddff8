"""Three nodes get TLS, passwords and ACLs while clients work."""

import os
import re

import pytest
from support.clients.steady_load import steady_load
from support.command_runner import run_command
from support.fixtures.playbooks import KILLED_BY_ANOTHER
from support.ports import free_ports_in_a_row


def logctl(*words, code=0):
    done = run_command(*words, env={**os.environ, "PASSWORD": "s3cret"})
    assert done.code == code, done.err
    return done.out + done.err


@pytest.fixture
def cluster(tmp_path):
    port, data = free_ports_in_a_row(3), str(tmp_path / "shop")
    try:
        logctl("up", "--nodes", "3", "--port", str(port), "--data", data, "--detach")
        yield ",".join(f"127.0.0.1:{port + index}" for index in range(3)), data
    finally:
        logctl("down", "--data", data)


@pytest.mark.filterwarnings(KILLED_BY_ANOTHER)
def test_a_cluster_is_secured_without_a_client_error(cluster):
    address, data = cluster
    logctl("topic", "create", "orders", "--partitions", "3", "-b", address)
    refusal = logctl("node", "secure", "prefer", "--data", data, "-y", code=1)
    assert re.search(r"run `logctl node secure allow -b \S+` first", refusal)
    with steady_load(address, "orders"):
        logctl("playbook", "run", "secure-running-cluster", "-p", f"data={data}", "-b", address, "-y")
    logctl("user", "create", "shop", "--password", "env:PASSWORD", "-C", "shop")
    logctl("acl", "grant", "--principal", "User:shop", "--operation", "all", "--topic", "orders", "--group", "*", "-y")
    login = {"security.protocol": "SASL_SSL", "ssl.ca.location": f"{data}/tls/ca.pem"}
    login |= {"sasl.mechanism": "SCRAM-SHA-256", "sasl.username": "shop", "sasl.password": "s3cret"}
    assert "would lock logctl out" in logctl("node", "secure", "require", "--data", data, "-y", code=5)
    with steady_load(address, "orders", login):
        logctl("node", "secure", "require", "--data", data, "-C", "shop", "-y")
    logctl("topic", "list", "-b", address, code=7)
    assert logctl("config", "get", "--broker", "1", "super.users").strip() == "User:admin;User:__logctl_node"
