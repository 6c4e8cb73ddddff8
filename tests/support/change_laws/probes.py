"""The commands of the law of missing answers, and the findings that the fields of their results hold."""

import json
from collections.abc import Callable
from typing import NamedTuple

TOPIC, GROUP, TRANSACTION = "shop.orders", "shop.billing", "shop.checkout"
BLOCKED_TOPIC, PROTECTED_TOPIC = "shop.payments", "shop.kept-ledger"
_GAP_KINDS = ("unknown", "unchecked", "not-validated", "not-permitted")


class Probe(NamedTuple):
    """`call` gets a connection of `logctl.api`. `findings` maps its document to named values, where None is unknown.
    With all answers, the finding `expected` has a true value."""

    call: Callable
    findings: Callable[[dict], dict]
    expected: str


def gaps(document):
    """Return what the fields of a result report as unchecked."""
    entries = list(document.get("consequences", ()))
    found = {error["name"] for error in document.get("errors", ())}
    for cluster in document.get("clusters", ()):
        entries += cluster["causes"]
    for entry in entries:
        fields = entry.get("fields", {})
        is_hidden = "hidden" in entry["kind"] or any("hidden" in name and fields[name] for name in fields)
        is_hidden |= fields.get("readers_complete") is False or fields.get("min_insync_replicas", 0) is None
        if entry["kind"] in _GAP_KINDS or entry["kind"].endswith("-unknown") or is_hidden:
            found.add(entry.get("message") or entry["title"])
    return found if document.get("complete", True) else found | {"incomplete"}


def _of_plan(plan):
    consequences = plan.get("consequences", ())
    warnings = {entry["kind"]: True for entry in consequences if entry["severity"] == "warning"}
    names_group = any(GROUP in json.dumps(entry["fields"]) for entry in consequences)
    return warnings | ({GROUP: True} if names_group else {}) | {step["action"]: True for step in plan["steps"]}


def _kinds(plan):
    return {entry["kind"]: True for entry in plan.get("consequences", ())}


def _of_health(document):
    causes = (cause for cluster in document["clusters"] for cause in cluster["causes"])
    return {"transaction": any(cause["kind"].startswith("transaction-") for cause in causes)}


def _field(section, name, field, convert=lambda value: value):
    def findings(document):
        for row in document.get(section, ()):
            if row["name"] == name:
                return {field: None if row[field] is None else convert(row[field])}
        return {}

    return findings, field


def _setting(name, value, topic=TOPIC):
    return lambda kafka: kafka.config.set({name: value}, topic=topic)


PROBES = {
    "health": Probe(lambda kafka: kafka.cluster.health(transaction_age="1ms"), _of_health, "transaction"),
    "open transactions": Probe(
        lambda kafka: kafka.cluster.health("open-transactions", transaction_age="1ms"), _of_health, "transaction"
    ),
    "retention": Probe(_setting("retention.ms", "2h"), _of_plan, GROUP),
    "lag": Probe(lambda kafka: kafka.group.lag(GROUP), *_field("groups", GROUP, "total_lag")),
    "topic delete": Probe(lambda kafka: kafka.topic.delete(TOPIC), _of_plan, GROUP),
    "topic size": Probe(lambda kafka: kafka.topic.size(TOPIC), *_field("topics", TOPIC, "size_bytes")),
    "protected retention": Probe(_setting("retention.ms", "2h", PROTECTED_TOPIC), _of_plan, "declined"),
    "txn list": Probe(lambda kafka: kafka.txn.list(), *_field("transactions", TRANSACTION, "state")),
    "compaction": Probe(_setting("cleanup.policy", "compact"), _of_plan, "keyless-records"),
    "batch limit": Probe(_setting("max.message.bytes", 100), _of_plan, "config.change"),
    "default retention": Probe(
        lambda kafka: kafka.config.set({"log.retention.ms": "2h"}, broker_defaults=True).document(override_rules="law"),
        _of_plan,
        GROUP,
    ),
    "trim": Probe(lambda kafka: kafka.topic.trim(TOPIC, before_offset=5), _of_plan, GROUP),
    "partitions": Probe(lambda kafka: kafka.topic.alter(TOPIC, partitions=3), _of_plan, GROUP),
    "fewer replicas": Probe(lambda kafka: kafka.topic.alter(TOPIC, replication_factor=1), _of_plan, "min-isr"),
    "group list": Probe(lambda kafka: kafka.group.list(), *_field("groups", GROUP, "state")),
    "lag summary": Probe(lambda kafka: kafka.group.lag(summary=True), *_field("groups", GROUP, "total_lag")),
    "group delete": Probe(lambda kafka: kafka.group.delete(GROUP), _of_plan, GROUP),
    "group reset": Probe(lambda kafka: kafka.group.reset(GROUP, topic=TOPIC, to_latest=True), _of_plan, GROUP),
    "acl revoke": Probe(lambda kafka: kafka.acl.revoke(principal="User:billing", topic=TOPIC), _kinds, "access-lost"),
    "state export": Probe(lambda kafka: kafka.state.export(topic=TOPIC), *_field("topics", TOPIC, "configs")),
    "node list": Probe(lambda kafka: kafka.node.list(), *_field("nodes", "node-1", "size_bytes", bool)),
}
