"""Calls that `mypy` checks and nothing runs. Strict mode reports each `type: ignore` whose mistake is not found."""

from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import assert_type

from logctl import api
from logctl.api.rows import ListedTopic


def accepted(kafka: api.Connection) -> None:
    settings = {"retention.ms": timedelta(days=1), "cleanup.policy": "delete"}
    kafka.undo(kafka.topic.create({"a", "b"}, config=settings).apply().id)
    kafka.group.reset("billing", to_datetime=datetime.now(UTC))
    kafka.reassign.execute(to_brokers=[1, 2], replication_factor=2, throttle=1 << 20)
    kafka.state.apply(Path("state.yaml"))
    assert_type(kafka.topic.list()[0], ListedTopic)
    assert_type(kafka.wait_until(lambda: kafka.group.lag()[0]["total_lag"], timeout="1m"), int)


def refused(kafka: api.Connection) -> None:
    kafka.topic.make("a")  # type: ignore[attr-defined]
    kafka.topic.create("a", partition=3)  # type: ignore[call-arg]
    kafka.topic.create("a", partitions="3")  # type: ignore[arg-type]
    kafka.topic.list(idle=30)  # type: ignore[arg-type]
    kafka.quota.set({}, user=None)  # type: ignore[arg-type]
    kafka.acl.grant(pattern="prefix")  # type: ignore[arg-type]
    kafka.group.lag()[0]["lag"]  # type: ignore[typeddict-item]
