"""logctl config on every cluster: other clients read back what it changes, and it reads what they change."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from support.clusters.engine_matrix import ONE_NODE, MatrixCluster, ReferenceClients, only
from support.command_runner import CommandResult

Logctl = Callable[..., CommandResult]
Fresh = Callable[[str], str]


@pytest.fixture
def topic(logctl: Logctl, fresh: Fresh) -> str:
    name = fresh("settings")
    logctl("topic", "create", name)
    return name


def settings(logctl: Logctl, *of: str) -> dict[str, Any]:
    """What is set there, by name."""
    return {one["name"]: one["value"] for one in logctl("config", "list", *of, "-o", "json").json["settings"]}


def test_what_is_set_is_seen_by_others_and_what_they_set_is_seen(
    logctl: Logctl, topic: str, reference: ReferenceClients
) -> None:
    logctl("config", "set", "--topic", topic, "segment.ms=70000", "cleanup.policy=compact", "-y")
    where = "--entity-type", "topics", "--entity-name", topic
    told = reference.script("kafka-configs", *where, "--describe")
    assert "segment.ms=70000" in told
    assert "cleanup.policy=compact" in told
    reference.script("kafka-configs", *where, "--alter", "--add-config", "segment.ms=80000", "--delete-config", _POLICY)
    assert settings(logctl, "--topic", topic) == {"segment.ms": "80000"}
    both = "max.message.bytes=2000,cleanup.policy=[compact,delete]"
    logctl("config", "set", *where, "--alter", "--add-config", both, "-y")
    logctl("config", "unset", *where, "--delete-config", "segment.ms")
    assert settings(logctl, *where, "--describe") == {
        "cleanup.policy": "compact,delete",
        "max.message.bytes": "2000",
    }


_POLICY = "cleanup.policy"


@ONE_NODE
def test_entries_come_and_go_without_touching_others(logctl: Logctl, topic: str) -> None:
    done = logctl("config", "append", "--topic", topic, "cleanup.policy=compact", "-y")
    assert done.err.endswith(f"changed topic {topic}: cleanup.policy=delete,compact\n")
    again = logctl("config", "append", "--topic", topic, "cleanup.policy=compact")
    assert again.err == f"cleanup.policy on topic {topic} already contains compact; nothing to do\n"
    logctl("config", "subtract", "--topic", topic, "cleanup.policy=delete")
    assert settings(logctl, "--topic", topic) == {"cleanup.policy": "compact"}
    refused = logctl("config", "append", "--topic", topic, "retention.ms=5", code=1)
    assert "retention.ms is not a list" in refused.err


@ONE_NODE
def test_several_topics_are_changed_alike_and_compared(
    logctl: Logctl, fresh: Fresh, reference: ReferenceClients
) -> None:
    one, two = fresh("alike-a"), fresh("alike-b")
    for name in (one, two):
        logctl("topic", "create", name)
    both = "--topic", one, "--topic", two
    logctl("config", "set", *both, "segment.ms=70000")
    assert "have the same settings" in logctl("config", "diff", *both).err
    logctl("config", "set", "--topic", two, "segment.ms=90000")
    document = logctl("config", "diff", *both, "-o", "json").json
    [difference] = document["differences"]
    assert (difference["name"], document["left"], document["right"]) == ("segment.ms", f"topic {one}", f"topic {two}")
    assert difference["left"] == {"value": "70000", "source": "topic", "known": True}
    assert difference["right"] == {"value": "90000", "source": "topic", "known": True}
    pattern = "--topic", "alike-*"
    listed = logctl("config", "list", *pattern, "-o", "json").json["settings"]
    assert {(row["entity_name"], row["value"]) for row in listed} >= {(one, "70000"), (two, "90000")}
    logctl("config", "unset", *both, "segment.ms")
    assert settings(logctl, *both) == {}


@ONE_NODE
def test_a_topic_is_compared_with_one_elsewhere(
    cluster: MatrixCluster, logctl: Logctl, topic: str, fresh: Fresh
) -> None:
    there = "--to-bootstrap", cluster.bootstrap
    assert "have the same settings" in logctl("config", "diff", "--topic", topic, *there).err
    other = fresh("there")
    logctl("topic", "create", other, "--config", "segment.ms=70000")
    document = logctl("config", "diff", "--topic", topic, "--topic", other, *there, "-o", "json").json
    assert [one["name"] for one in document["differences"]] == ["segment.ms"]
    assert document["right"] == f"topic {other} of {cluster.bootstrap}"
    logctl("context", "add", "elsewhere", "-b", cluster.bootstrap)
    told = logctl("config", "diff", "--topic", topic, "--topic", other, "--to-context", "elsewhere").out
    assert told.splitlines()[1].split() == ["segment.ms", "604800000", "70000", "default", "topic"]
    assert "be combined" in logctl("config", "diff", "--topic", topic, *there, "--to-context", "x", code=2).err


@pytest.fixture
def broker_left_as_it_was(logctl: Logctl) -> Iterator[None]:
    yield
    for entity in (("--broker", "1"), ("--broker-defaults",)):
        logctl("config", "unset", *entity, "log.retention.ms", "-y")


@pytest.mark.usefixtures("broker_left_as_it_was")
def test_a_broker_has_settings_of_its_own_before_those_of_all(logctl: Logctl, reference: ReferenceClients) -> None:
    logctl("config", "set", "--broker-defaults", "log.retention.ms=700000000")
    assert logctl("config", "get", "--broker", "1", "log.retention.ms").out == "700000000\n"
    logctl("config", "set", "--entity-type", "brokers", "--entity-name", "1", "--add-config", f"{_RETENTION}=800000000")
    [shown] = logctl("config", "get", "--broker", "1", "log.retention.ms", "-o", "json").json["settings"]
    assert (shown["value"], shown["source"], shown["set_here"]) == ("800000000", "broker", True)
    assert [layer["source"] for layer in shown["layers"]][:2] == ["broker", "all brokers"]
    everyone = logctl("config", "list", "--entity-type", "brokers", "-o", "json").json["settings"]
    told = {(one["entity_kind"], one["entity_name"], one["value"]) for one in everyone if one["name"] == _RETENTION}
    assert told >= {("broker", "1", "800000000"), ("all", "brokers", "700000000")}


_RETENTION = "log.retention.ms"


@ONE_NODE
def test_groups_and_client_metrics_have_settings_too(logctl: Logctl, fresh: Fresh) -> None:
    group, metrics = fresh("group"), fresh("metrics")
    logctl("config", "set", "--group", group, "consumer.session.timeout.ms=50000")
    assert settings(logctl, "--group", group) == {"consumer.session.timeout.ms": "50000"}
    logctl("config", "set", "--client-metrics", metrics, "interval.ms=10000")
    every = logctl("config", "list", "--entity-type", "client-metrics", "-o", "json").json["settings"]
    assert (metrics, "10000") in {(one["entity_name"], one["value"]) for one in every}
    logctl("config", "unset", "--group", group, "consumer.session.timeout.ms")
    logctl("config", "unset", "--client-metrics", metrics, "interval.ms")
    assert settings(logctl, "--group", group) == {}


@ONE_NODE
def test_a_logger_takes_a_level_and_returns_to_that_of_root(logctl: Logctl) -> None:
    loggers, name = ("--broker-logger", "1"), "kafka.request.logger"
    logctl("config", "set", *loggers, f"{name}=FATAL")
    assert settings(logctl, *loggers)[name] == "FATAL"
    logctl("config", "unset", *loggers, name)
    levels = settings(logctl, *loggers)
    assert levels[name] == levels["root"] != "FATAL"


@ONE_NODE
def test_a_change_is_taken_back(logctl: Logctl, topic: str) -> None:
    logctl("config", "set", "--topic", topic, "segment.ms=70000")
    logctl("config", "set", "--topic", topic, "segment.ms=80000", "cleanup.policy=compact", "-y")
    undone = logctl("audit", "undo", _newest(logctl), "-y")
    assert "segment.ms=70000" in undone.err
    assert settings(logctl, "--topic", topic) == {"segment.ms": "70000"}


def _newest(logctl: Logctl) -> str:
    return logctl("audit", "list", "-o", "name").out.splitlines()[-1].strip()


@ONE_NODE
def test_a_plan_kept_in_a_file_is_carried_out_later(logctl: Logctl, topic: str, tmp_path: Path) -> None:
    plan = logctl("config", "append", "--topic", topic, "cleanup.policy=compact", "--dry-run", "-o", "json").out
    (tmp_path / "plan.json").write_text(plan)
    logctl("config", "append", "--plan", str(tmp_path / "plan.json"), "-y")
    assert settings(logctl, "--topic", topic) == {"cleanup.policy": "delete,compact"}


@ONE_NODE
def test_secrets_come_from_elsewhere_and_are_shown_nowhere(
    logctl: Logctl, tmp_path: Path, home: Path, cluster: MatrixCluster
) -> None:
    open_wide = "listener.name.other.ssl.key.password=CANARY-1"
    assert "can be read by others" in logctl("config", "set", "--broker", "1", open_wide, code=2).err
    file = tmp_path / "secrets.properties"
    file.write_text("listener.name.other.ssl.key.password=CANARY-2\n")
    file.chmod(0o644)
    given = "config", "set", "--broker", "1", "--add-config-file", str(file)
    assert "chmod 600" in logctl(*given, code=2).err
    file.chmod(0o600)
    tried = logctl(*given, "--dry-run", "-o", "json")
    assert "(not shown)" in tried.out
    by_reference = "listener.name.other.ssl.key.password=env:HIDDEN"
    again = logctl("config", "set", "--broker", "1", by_reference, "--dry-run", env={"HIDDEN": "CANARY-3"})
    assert "CANARY" not in tried.out + tried.err + again.out + again.err
    assert all(b"CANARY" not in path.read_bytes() for path in (home / "state").rglob("*") if path.is_file())


@ONE_NODE
def test_what_cannot_be_is_refused_by_name(logctl: Logctl, topic: str) -> None:
    assert "INVALID_CONFIG" in logctl("config", "set", "--topic", topic, "retention.ms=many", code=1).err
    for setting in ("log.retention.ms=soon", "log.dirs=/elsewhere"):
        for dry in ([], ["--dry-run"]):
            assert "INVALID_REQUEST" in logctl("config", "set", "--broker", "1", setting, *dry, code=1).err
    misspelt_setting = logctl("config", "get", "--topic", topic, "retention.sm", code=1)
    assert "did you mean the setting retention.ms" in misspelt_setting.err
    misspelt_topic = logctl("config", "set", "--topic", f"{topic}x", "segment.ms=70000", code=1)
    assert f"did you mean the topic {topic}" in misspelt_topic.err
    assert "no topic matches" in logctl("config", "list", "--topic", "no-such-*", code=1).err
    part = logctl("config", "list", "--topic", topic, "--topic", f"{topic}x", "-o", "json", code=4)
    assert [one["name"] for one in part.json["errors"]] == [f"topic {topic}x"]
    assert "every topic would be changed" in logctl("config", "set", "--entity-type", "topics", "a=1", code=2).err
    assert "is not running or does not exist" in logctl("config", "list", "--broker", "77", code=7).err


SPELT = {"min.cleanable.dirty.ratio": "0.10", "cleanup.policy": "delete, compact", "preallocate": "False"}


@ONE_NODE
def test_a_value_spelt_otherwise_is_the_same_value(logctl: Logctl, fresh: Fresh, tmp_path: Path) -> None:
    name = fresh("spelt")
    given = [f"{setting}={value}" for setting, value in SPELT.items()]
    logctl("topic", "create", name, *(part for one in given for part in ("--config", one)))
    assert "nothing to do" in logctl("config", "set", "--topic", name, *given).err
    logctl("config", "set", "--topic", name, "min.cleanable.dirty.ratio=0.20", "preallocate=True")
    all_done = f"every step of plan {_newest(logctl)} in the audit journal is done"
    assert all_done in logctl("audit", "resume", "last").err
    logctl("audit", "undo", "last")
    assert "nothing to do" in logctl("config", "set", "--topic", name, *given).err
    file = tmp_path / "state.yaml"
    file.write_text(
        f"owner: billing\ntopics: [{{name: {name}, configs: {{min.cleanable.dirty.ratio: 0.10, "
        "cleanup.policy: 'compact , delete', preallocate: False}}]\n"
    )
    assert (
        "the cluster already matches the state files"
        in logctl("state", "plan", str(file), "--exit-code", "--delete").out
    )


@only("ours3", "apache3")
def test_a_retention_that_depends_on_the_broker_is_not_shown_as_one_brokers(logctl: Logctl, topic: str) -> None:
    def values() -> dict[str, str]:
        rows = logctl("config", "get", "--topic", topic, "retention.ms", "-o", "json").json["settings"]
        return {row["value"]: row["source"] for row in rows}

    [inherited] = values()
    logctl("config", "set", "--broker", "3", "log.retention.ms=9999999999", "-y")
    try:
        assert values() == {inherited: "brokers 1, 2", "9999999999": "broker 3"}
        for address in logctl("node", "list", "-o", "json").json["nodes"]:
            listed = logctl(
                "topic", "list", topic, "--usage", "-o", "json", "-b", f"{address['host']}:{address['port']}"
            )
            assert listed.json["topics"][0]["usage"]["retention_ms"] == int(inherited)
        logctl("config", "set", "--topic", topic, "retention.ms=8888888888", "-y")
        assert values() == {"8888888888": "topic"}
    finally:
        logctl("config", "unset", "--broker", "3", "log.retention.ms", "-y")
