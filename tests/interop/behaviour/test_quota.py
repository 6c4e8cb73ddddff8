"""logctl quota on every cluster: Apache's script reads back what it sets, and it reads what the script sets."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest
from kafka import KafkaProducer
from support.allowances import NO_LOGINS
from support.clusters.apache import classpath
from support.clusters.engine_matrix import MatrixCluster, ReferenceClients, only
from support.command_runner import CommandResult
from support.waiting import settles

Logctl = Callable[..., CommandResult]
Fresh = Callable[[str], str]

NOWHERE = {"LOGCTL_BOOTSTRAP_SERVER": "127.0.0.1:1"}


def limits(logctl: Logctl, *of: str) -> dict[str, Any]:
    """The limits by whose they are."""
    return {one["name"]: one["limits"] for one in logctl("quota", "list", *of, "-o", "json").json["quotas"]}


def test_what_is_set_is_read_by_apaches_script_and_the_other_way_round(
    logctl: Logctl, fresh: Fresh, reference: ReferenceClients
) -> None:
    user, client = fresh("alice"), fresh("app")
    logctl("quota", "set", NO_LOGINS, "--user", user, "producer_byte_rate=10MiB", "request_percentage=150%")
    logctl("quota", "set", NO_LOGINS, "--user", user, "--client", client, "--add-config", "consumer_byte_rate=2048")
    described = reference.script("kafka-configs", "--describe", "--entity-type", "users", "--entity-name", user)
    assert "producer_byte_rate=1.048576E7" in described
    assert "request_percentage=150.0" in described
    whose = "--entity-type", "users", "--entity-name", user, "--entity-type", "clients", "--entity-name", client
    assert "consumer_byte_rate=2048.0" in reference.script("kafka-configs", "--describe", *whose)
    change = "producer_byte_rate=4096,controller_mutation_rate=5"
    reference.script("kafka-configs", "--alter", *whose, "--add-config", change)
    own = {"producer_byte_rate": 10485760, "request_percentage": 150}
    pair = {"consumer_byte_rate": 2048, "controller_mutation_rate": 5, "producer_byte_rate": 4096}
    settles(lambda: limits(logctl, "--user", user), {f"user={user}": own, f"user={user} client-id={client}": pair})
    table = logctl("quota", "describe", "--user", user).out
    assert "10 MiB/s" in table
    assert "per broker" in table
    assert "of the controller" in table
    assert "nothing to do" in logctl("quota", "unset", "--user", user, "consumer_byte_rate").err
    logctl("quota", "unset", "--user", user, "producer_byte_rate", "--delete-config", "request_percentage")
    assert f"user={user}" not in limits(logctl, "--user", user)
    undone = logctl("audit", "list", "-o", "name").out.split()[-1]
    logctl("audit", "undo", undone)
    assert limits(logctl, "--user", user)[f"user={user}"] == own
    logctl("quota", "unset", "--user", user, "producer_byte_rate", "request_percentage")
    every = "consumer_byte_rate", "controller_mutation_rate", "producer_byte_rate"
    logctl("quota", "unset", "--user", user, "--client", client, *every)
    settles(lambda: limits(logctl, "--user", user), {})


@only("ours", "apache")
def test_defaults_and_addresses(logctl: Logctl, reference: ReferenceClients) -> None:
    classpath()  # without Apache Kafka, skip before a default quota is set
    logctl("quota", "set", "--ip", "10.9.8.7", "connection_creation_rate=100")
    logctl("quota", "set", "--ip-defaults", "connection_creation_rate=50")
    logctl("quota", "set", "--client-defaults", "request_percentage=90")
    told = reference.script("kafka-configs", "--describe", "--entity-type", "ips")
    assert "connection_creation_rate=100.0" in told
    assert "connection_creation_rate=50.0" in told
    settles(lambda: limits(logctl, "--ip-defaults"), {"ip=<default>": {"connection_creation_rate": 50}})
    settles(lambda: limits(logctl, "--ip", "10.9.8.7"), {"ip=10.9.8.7": {"connection_creation_rate": 100}})
    settles(lambda: limits(logctl, "--client-defaults"), {"client-id=<default>": {"request_percentage": 90}})
    for whose in (("--ip", "10.9.8.7"), ("--ip-defaults",)):
        logctl("quota", "unset", *whose, "connection_creation_rate")
    logctl("quota", "unset", "--client-defaults", "request_percentage")


@only("ours", "apache")
def test_a_misspelt_user_is_named(logctl: Logctl, fresh: Fresh) -> None:
    user = fresh("alice")
    logctl("quota", "set", NO_LOGINS, "--user", user, "producer_byte_rate=10MiB")
    for command in ("list", "describe"):
        assert f"no quota matches (did you mean {user}" in logctl("quota", command, "--user", f"{user}x").err
    logctl("quota", "unset", "--user", user, "producer_byte_rate")


@only("ours", "apache")
def test_a_forgotten_unit_needs_a_confirmation(logctl: Logctl, fresh: Fresh) -> None:
    user = fresh("slow")
    refused = logctl("quota", "set", NO_LOGINS, "--user", user, "producer_byte_rate=10", code=5)
    assert "is a larger unit meant" in refused.err
    settles(lambda: limits(logctl, "--user", user), {})
    logctl("quota", "set", NO_LOGINS, "--user", user, "producer_byte_rate=10", "-y")
    settles(lambda: limits(logctl, "--user", user), {f"user={user}": {"producer_byte_rate": 10}})
    logctl("quota", "unset", "--user", user, "producer_byte_rate")


@only("ours", "apache")
def test_a_plan_file_is_refused_after_another_change(logctl: Logctl, fresh: Fresh, tmp_path: Path) -> None:
    user, plan = fresh("plans"), tmp_path / "plan.json"
    wanted = "quota", "set", NO_LOGINS, "--user", user, "producer_byte_rate=1MiB"
    plan.write_bytes(logctl(*wanted, "--dry-run", "-o", "json").data)
    logctl("quota", "set", NO_LOGINS, "--user", user, "producer_byte_rate=3MiB")
    logctl("quota", "set", "--plan", str(plan), code=9)
    logctl("quota", "unset", "--user", user, "producer_byte_rate")
    logctl("quota", "set", "--plan", str(plan))
    settles(lambda: limits(logctl, "--user", user), {f"user={user}": {"producer_byte_rate": 1048576}})
    path = tmp_path / "quotas.json"
    path.write_bytes(logctl("quota", "export", "-o", "json").data)
    assert "nothing changes" in logctl("quota", "import", str(path), NO_LOGINS).err
    logctl("quota", "unset", "--user", user, "producer_byte_rate")
    logctl("quota", "import", str(path), NO_LOGINS)
    settles(lambda: limits(logctl, "--user", user), {f"user={user}": {"producer_byte_rate": 1048576}})
    logctl("quota", "unset", "--user", user, "producer_byte_rate")


@only("ours", "apache")
def test_the_quota_that_applies_is_explained(logctl: Logctl, fresh: Fresh, cluster: MatrixCluster) -> None:
    client, topic = fresh("app"), fresh("orders")
    logctl("quota", "set", "--client", client, "producer_byte_rate=2MiB", "consumer_byte_rate=1GiB")
    logctl("quota", "set", "--user", "ANONYMOUS", "--client", client, "producer_byte_rate=1GiB")
    logctl("topic", "create", topic)
    with KafkaProducer(bootstrap_servers=cluster.bootstrap, client_id=client) as producer:
        producer.send(topic, b"one").get(30)

    def explained() -> dict[str, Any]:
        found = logctl("quota", "explain", "--client-id", client, "-o", "json").json["explanations"]
        return {one["name"]: one for one in found}

    settles(lambda: [one["role"] for one in explained()["producer_byte_rate"]["quotas"]], ["applies", "shadowed"])
    produced = explained()["producer_byte_rate"]
    assert [one["of"] for one in produced["quotas"]] == [f"user=ANONYMOUS client-id={client}", f"client-id={client}"]
    assert produced["limit"] == 2**30
    assert bool(produced["rate"]) is (str(cluster) == "ours"), "Apache Kafka does not report it"
    assert explained()["request_percentage"]["limit"] is None
    assert "1 GiB/s" in logctl("quota", "explain", "--client", client).out
    logctl("quota", "unset", "--client", client, "producer_byte_rate", "consumer_byte_rate")
    logctl("quota", "unset", "--user", "ANONYMOUS", "--client", client, "producer_byte_rate")


@pytest.mark.parametrize(
    ("arguments", "sentence"),
    [
        (("set", "producer_byte_rate=1MiB"), "no user, client id or IP address was named"),
        (("set", "--user", "a"), "no quota limit was given"),
        (("set", "--user", "a", "producer_byte_rate=fast"), "'fast' is not a rate in bytes"),
        (("set", "--user", "a", "producer_byte_rat=5"), "unknown quota limit 'producer_byte_rat'"),
        (
            ("set", "--user", "a", "--ip", "10.0.0.1", "request_percentage=5"),
            "Kafka has no quotas that combine the entity types user and ip",
        ),
        (("set", "--ip", "10.0.0.1", "producer_byte_rate=1MiB"), "quota cannot be set for ip 10.0.0.1"),
        (("set", "--user", "a", "--user-defaults", "request_percentage=5"), "exclude each other"),
        (("unset", "--user", "a", "nonsense"), "unknown quota limit 'nonsense'"),
        (("import", "/nowhere.yaml"), "/nowhere.yaml cannot be read"),
    ],
)
@only("ours")
def test_what_is_wrong_is_found_before_connecting(logctl: Logctl, arguments: tuple[str, ...], sentence: str) -> None:
    assert sentence in logctl("quota", *arguments, env=NOWHERE, code=2).err


def test_one_change_sets_a_limit_and_removes_another(logctl: Logctl, fresh: Fresh) -> None:
    user = fresh("bob")
    logctl("quota", "set", NO_LOGINS, "--user", user, "producer_byte_rate=2MiB")
    logctl("quota", "set", NO_LOGINS, "--user", user, "producer_byte_rate=none", "consumer_byte_rate=2MiB")
    assert limits(logctl, "--user", user) == {f"user={user}": {"consumer_byte_rate": 2 << 20}}
    logctl("audit", "undo", "last", "-y")
    assert limits(logctl, "--user", user) == {f"user={user}": {"producer_byte_rate": 2 << 20}}
