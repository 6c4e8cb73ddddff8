"""What a failover says about the connectors in a Connect cluster's config topic."""

from __future__ import annotations

import json
import re
from pathlib import Path
from unittest.mock import MagicMock

import pytest
from support.clusters.mirrors import cluster_pair
from support.command_runner import run_command
from support.waiting import wait_until

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Deadline
from logctl.common.errors import Declined
from logctl.services.connect.server.mirror_guard import refuse_mirrored_topics
from logctl.wire.messages.join_group import JoinGroupRequest, JoinGroupRequestProtocol
from logctl.wire.records import NewRecord

REGISTRY = "value.converter.schema.registry.url"
CONNECTORS = {
    "feed": {"connector.class": "Source", REGISTRY: "http://user:secret@127.0.0.1:1"},
    "store": {"connector.class": "Sink", "topics": "orders"},
    "unrelated": {"connector.class": "Sink", "topics": "clicks"},
}


def test_each_connector_is_carried_over_or_named(tmp_path: Path) -> None:
    with cluster_pair(tmp_path) as pair:

        def preview(*options: str) -> str:
            pair.run_once("--topic", "orders", *options)
            done = pair.target.logctl("mirror", "failover", "--dry-run")
            return " ".join((done.out + done.err).split())

        pair.source.create("orders")
        for topic in ("connect-configs", "connect-offsets"):
            pair.source.create(topic, 1, {"cleanup.policy": "compact"})
        stored = {f"connector-{name}": json.dumps({"properties": settings}) for name, settings in CONNECTORS.items()}
        pair.source.produce("connect-configs", [NewRecord(key.encode(), text.encode()) for key, text in stored.items()])
        pair.source.produce("connect-offsets", [NewRecord(b'["feed",{"file":"a"}]', b'{"position":7}')])

        text = preview()
        assert "connectors feed, store: the settings stay" in text
        assert "--topic connect-configs --topic connect-offsets" in text
        text = preview("--topic", "connect-configs", "--exclude-group", "connect-store")
        assert ("first add --topic connect-offsets" in text, "group connect-store is not mirrored" in text) == (
            True,
            True,
        )
        text = preview("--topic", "connect-configs", "--topic", "connect-offsets")
        assert f"`logctl connector set feed {REGISTRY}=URL -b " in text
        assert not any(words in text for words in ("secret", "first add", "is not mirrored", "reset-offsets"))

        pair.source.produce("connect-configs", [NewRecord(b"target-state-unrelated", b'{"state":"PAUSED"}')])
        pair.run_once("--topic", "orders", "--topic", "connect-configs", "--topic", "connect-offsets")
        done = pair.target.logctl("mirror", "failover", "--source-lost", "--dry-run")
        text = " ".join(done.out.split())
        assert "connectors feed, store: copied as running" in text
        assert re.findall(r"`logctl connector ([\w-]+) feed -b", text) == ["stop", "reset-offsets", "resume"]
        assert ("reset-offsets store" in text, "before the connector resumes" in text) == (False, False)


def test_a_worker_on_the_target_is_refused_until_the_failover(tmp_path: Path) -> None:
    topic = "logctl-connect-configs"
    with cluster_pair(tmp_path) as pair:
        pair.source.create(topic, 1, {"cleanup.policy": "compact"})
        pair.source.produce(topic, [NewRecord(b"target-state-feed", b'{"state":"PAUSED"}')])
        pair.run_once("--topic", topic)
        service = MagicMock(new_client=lambda: Client(parse_addresses(pair.target.address), "test"), deadline=Deadline)
        with pytest.raises(Declined, match=topic):
            refuse_mirrored_topics(service, {topic: "config"})

        join = JoinGroupRequest(
            "logctl-connect", 60_000, 60_000, "", None, "connect", [JoinGroupRequestProtocol("a", b"")]
        )
        with pair.target.cluster() as cluster:
            wait_until(lambda: _joins(cluster, join), "the worker's group", 15)
        for option in ("--once", "--dry-run"):
            done = run_command(*pair.run_words("--topic", topic, option))
            assert (done.code, "logctl-connect" in done.err) == (5, True)

        pair.target.logctl("mirror", "failover", "--source-lost", "-y")
        refuse_mirrored_topics(service, {topic: "config"})


def _joins(cluster, request: JoinGroupRequest) -> bool:
    """Send the request to the only broker, and return whether it was accepted. The first answer gives a member id."""
    deadline = Deadline(30)
    [broker] = cluster.refresh(deadline).brokers
    response = cluster.client.ask(cluster.address(broker), request, deadline)
    request.member_id = response.member_id
    return not response.error_code
