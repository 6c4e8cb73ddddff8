"""Every setting of brokers, topics, groups and client metrics as Apache Kafka has it: its type and default, what is
refused, and what a text is read as. The facts come from Apache's classes (`support/generators/setting_facts.py`)."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from functools import cache
from typing import Final

import pytest
from support.generators.setting_facts import NODE, Fact, stored

from logctl.common.errors import UsageError
from logctl.engine.config import catalogue, dynamic_settings
from logctl.engine.config.config_file import ConfigFileEntry
from logctl.engine.config.settings import Settings
from logctl.engine.controller import group_configs, metrics_configs, topic_configs
from logctl.engine.controller.config_types import ConfigType, as_text, normal
from logctl.engine.controller.topic_configs import Layers, typed_configs
from logctl.wire.errors import WireError

pytestmark = pytest.mark.slow

MEANT: Final = (
    (r"\w+ \S+(class|class.name) .*", "whether there is a Java class of a name cannot be known here"),
    (r"broker replica.selector.class .*", "Apache Kafka finds out later, and then does not start"),
    (r"broker (listeners|listener.security.protocol.map|controller.listener.names) .*", "the only node of a quorum "
     "needs no listener for controllers, and such a listener speaks PLAINTEXT unless something else is said"),
    (r"broker controller.quorum.voters  ?", "the quorum of a new node is the node itself"),
    (r"(broker|dynamic) .* node cannot enforce ", "a protection that the node cannot give is refused"),
    (r"dynamic sasl.kerberos.(principal.to.local.rules|service.name) ", "Kerberos is set in the settings file only"),
    (r"(broker|group) \S*rack.aware.assignment.tags x,x", "a tag that is named twice counts once"),
    (r"dynamic config.providers .*,.*", "Apache Kafka finds the empty entry only at its next start"),
    (r"topic remote.storage.enable (?i: *true *): accepted", "the controller refuses it in a cluster without a store"),
)  # fmt: skip
"""Where we differ from Apache Kafka on purpose: kind, name and text as a pattern, and the reason."""
OWN_DEFAULTS: Final = {
    "listeners", "log.dir", "max.connection.creation.rate", "max.connections", "max.connections.per.ip",
}  # fmt: skip
"""Loopback and bounded connections: a node that was just tried out is not open to everybody."""
ONLY_DYNAMIC: Final = {
    "follower.replication.throttled.rate", "leader.replication.throttled.rate",
    "replica.alter.log.dirs.io.max.bytes.per.second",
}  # fmt: skip
"""Known to Apache Kafka while it runs, and not in its table."""
TABLES: Final = {
    "topic": topic_configs.CATALOGUE,
    "group": group_configs.CATALOGUE,
    "metrics": metrics_configs.CATALOGUE,
}

FACTS, TOGETHER = stored()


def node(**given: str) -> Settings:
    return Settings.of(ConfigFileEntry(name, text, "test") for name, text in {**NODE, **given}.items())


HERE: Final = node()


def _of_topic(name: str, text: str) -> None:
    topic_configs.check_topic_configs({name: text}, Layers({}, {}, {}))


JUDGES: Final[dict[str, Callable[[str, str], object]]] = {
    "broker": lambda name, text: node(**{name: text}),
    "dynamic": lambda name, text: dynamic_settings.check(HERE, "1", {}, {name: text}),
    "topic": _of_topic,
    "group": lambda name, text: group_configs.check_group_configs({name: text}, HERE.integer),
    "metrics": lambda name, text: metrics_configs.check_metrics_configs({name: text}),
}


def refusal(judge: Callable[[], object]) -> str:
    """Why we refuse; an empty text when we do not."""
    try:
        judge()
    except (UsageError, WireError) as reason:
        return reason.message or "refused"
    return ""


def differences(fact: Fact) -> Iterator[str]:
    for text in fact.tried():
        ours = refusal(lambda text=text: JUDGES[fact.kind](fact.name, text))
        read_as = normal(ConfigType[fact.row["type"].upper()], text)
        if bool(ours) != (text in fact.refused):
            yield f"{fact.kind} {fact.name} {text}: {ours or 'accepted'}"
        elif not ours and fact.kind != "dynamic" and read_as != fact.read_as.get(text, text):
            yield f"{fact.kind} {fact.name} {text}: read as {read_as!r}, not as {fact.read_as.get(text, text)!r}"


@cache
def found(kind: str) -> list[str]:
    return [line for fact in FACTS if fact.kind == kind for line in differences(fact)]


@pytest.mark.parametrize("kind", JUDGES)
def test_each_setting_takes_what_apache_takes(kind: str) -> None:
    assert [line for line in found(kind) if not any(re.match(meant, line) for meant, _ in MEANT)] == []


def test_every_difference_that_is_meant_is_there() -> None:
    lines = [line for kind in JUDGES for line in found(kind)]
    assert [meant for meant, _ in MEANT if not any(re.match(meant, line) for line in lines)] == []


def test_settings_that_are_given_together_mean_what_they_mean_to_apache() -> None:
    usual = typed_configs({}, Layers({}, {}, HERE.given_texts()))
    for given, topics in TOGETHER:
        refused = refusal(lambda given=given: node(**given))
        assert bool(refused) == (topics is None), f"{given}: {refused or 'accepted'}"
        if topics is not None:
            ours = typed_configs({}, Layers({}, {}, node(**given).given_texts()))
            changed = {name: as_text(value) for name, value in ours.items() if value != usual[name]}
            assert changed == topics, given


def test_the_tables_hold_what_apaches_hold() -> None:
    rows = {fact.name: fact.row for fact in FACTS if fact.kind == "broker"}
    ours = catalogue.broker_settings()
    of_the_store = {name for name in set(ours) - set(rows) if name.startswith("remote.log.storage.")}
    own = {"log.flush.policy", "metrics.listener", "remote.log.fetch.cache.bytes", "ssl.mode", *of_the_store}
    own |= {"log.scrub.interval.ms", "log.scrub.io.max.bytes.per.second", "metrics.password.file"}
    assert set(ours) - set(rows) == {*ONLY_DYNAMIC, *own}
    for name, row in rows.items():
        setting = ours[name]
        assert (setting.type, setting.internal) == (ConfigType[row["type"].upper()], row["internal"]), name
        assert setting.default == row["default"] or name in OWN_DEFAULTS, name
        per_broker, everywhere = setting.for_one_broker_only, not setting.read_only
        update = "per-broker" if per_broker else "cluster-wide" if everywhere else "read-only"
        assert update == row["update"] or name == "replica.lag.time.max.ms", name
    for kind, table in TABLES.items():
        rows = {fact.name: fact.row for fact in FACTS if fact.kind == kind}
        theirs = {name: (ConfigType[row["type"].upper()], row["default"]) for name, row in rows.items()}
        assert {name: (line.type, line.default) for name, line in table.items()} == theirs
