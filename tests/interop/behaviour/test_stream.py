"""logctl stream on the groups and topics of stopped applications. Running applications: tests/interop/streams."""

from __future__ import annotations

import base64
import struct
from contextlib import closing, contextmanager

import pytest
from confluent_kafka import Consumer
from kafka import KafkaConsumer, OffsetAndMetadata, TopicPartition
from support.clusters.engine_matrix import ONE_NODE
from support.waiting import settles, wait_until

pytestmark = ONE_NODE

STREAM_TIME = base64.b64encode(struct.pack(">bq", 2, 1_700_000_000_000)).decode()


def create_internal(logctl, *names: str) -> None:
    logctl("topic", "create", *names, "--config", "message.timestamp.type=CreateTime")


def commit(cluster, group: str, topic: str, offset: int, metadata: str = STREAM_TIME) -> None:
    with closing(KafkaConsumer(bootstrap_servers=cluster.bootstrap, group_id=group)) as consumer:
        consumer.commit({TopicPartition(topic, 0): OffsetAndMetadata(offset, metadata, -1)})


def suffixes(logctl, application: str) -> set[str]:
    names = logctl("topic", "list", f"{application}-*", "-o", "name").out.split()
    return {name.removeprefix(f"{application}-") for name in names}


def offsets(logctl, application: str) -> list[int]:
    [group] = logctl("group", "lag", application, "-o", "json").json["groups"]
    return [row["committed"] for row in group["partitions"]]


@contextmanager
def consuming(cluster, group: str, topic: str):
    config = {"bootstrap.servers": cluster.bootstrap, "group.id": group, "enable.auto.commit": False}
    with closing(Consumer(config)) as consumer:
        consumer.subscribe([topic])
        wait_until(lambda: (consumer.poll(0.05), consumer.assignment())[1], "the assignment")
        yield


@pytest.fixture
def app(logctl, cluster, fresh) -> str:
    """An application with a store, which has read 3 of the 5 records of its input."""
    name = fresh("app")
    logctl("topic", "create", f"{name}-in", f"{name}-out")
    create_internal(logctl, f"{name}-counts-changelog")
    logctl("record", "produce", f"{name}-in", stdin="1\n2\n3\n4\n5\n")
    commit(cluster, name, f"{name}-in", 3)
    return name


def test_stopped_applications_are_listed_and_other_groups_are_not(logctl, cluster, app):
    commit(cluster, f"{app}.stateless", f"{app}-in", 1)
    commit(cluster, f"{app}.plain", f"{app}-in", 1, metadata="")
    create_internal(logctl, f"{app}-old-KSTREAM-REDUCE-STATE-STORE-0000000001-changelog")
    rows = logctl("stream", "list", f"{app}[.-]*", app, "-o", "json").json["applications"]
    assert [(row["name"].removeprefix(app), row["state"], row["lag"], row["internal_topic_count"]) for row in rows] == [
        ("", "Stopped", 2, 1),
        ("-old", "NoGroup", None, 1),
        (".stateless", "Stopped", 4, 0),
    ]
    assert f"did you mean the Kafka Streams application {app}" in logctl("stream", "describe", f"{app}x", code=1).err


def test_a_reset_keeps_input_output_and_the_topics_of_a_longer_id(logctl, cluster, app):
    create_internal(logctl, f"{app}-v2-counts-changelog", f"{app}-db-changelog")
    commit(cluster, f"{app}-v2", f"{app}-in", 4)
    commit(cluster, app, f"{app}-db-changelog", 0)
    assert f"delete topic {app}-counts-changelog" in logctl("stream", "reset", app, "--dry-run").out
    logctl("stream", "reset", app, code=5)
    assert offsets(logctl, app) == [0, 3]
    plan_id = logctl("stream", "reset", app, "-y", "-o", "json").json["id"]
    assert "cannot be undone" in logctl("audit", "undo", plan_id, "-y", code=1).err
    assert suffixes(logctl, app) == {"in", "out", "v2-counts-changelog", "db-changelog"}
    assert (offsets(logctl, app), offsets(logctl, f"{app}-v2")) == ([0, 0], [4])
    assert not logctl("stream", "reset", app, "-y", "-o", "json").json["changed"]


def test_doubtful_topics_stop_a_reset_until_they_are_selected_or_kept(logctl, app):
    create_internal(logctl, f"{app}-word-counts-changelog")
    logctl("topic", "create", f"{app}-audit-changelog")
    assert logctl("stream", "describe", app).out.count("changelog?") == 2
    assert "might not be internal topics" in logctl("stream", "reset", app, "-y", code=1).err
    assert offsets(logctl, app) == [3]
    logctl("stream", "reset", app, "--internal-topic", f"{app}-*", "--keep-topic", f"{app}-audit-changelog", "-y")
    assert suffixes(logctl, app) == {"in", "out", "audit-changelog"}


def test_a_plan_deletes_nothing_once_the_group_has_members(logctl, cluster, app, tmp_path):
    """The offsets stay where they are, so only the group's state shows the difference."""
    plan = tmp_path / "plan.json"
    plan.write_bytes(logctl("stream", "reset", app, "--to-offset", "3", "--dry-run", "-o", "json").data)
    with consuming(cluster, app, f"{app}-in"):
        assert "has changed since" in logctl("stream", "reset", "--plan", str(plan), "-y", code=9).err
        assert "not the group of a Kafka Streams" in logctl("stream", "reset", app, "--force", "-y", code=1).err
    assert "counts-changelog" in suffixes(logctl, app)
    logctl("stream", "reset", "--plan", str(plan), "-y")
    settles(lambda: suffixes(logctl, app), {"in", "out"})


def test_two_targets_are_refused(logctl):
    assert "only one position" in logctl("stream", "reset", "a", "--to-latest", "--shift-by", "1", code=2).err


def test_every_command_counts_an_application_as_the_user_of_its_changelog(logctl, app, tmp_path):
    changelog, orphan, state = f"{app}-counts-changelog", f"{app}.gone-counts-changelog", tmp_path / "state.yaml"
    create_internal(logctl, orphan)
    idle = logctl("topic", "list", changelog, orphan, "--idle", "1d", "--for", "1ms", "-o", "json").json
    assert (idle["topics"], list(idle["unchecked"])) == ([], [orphan])
    assert f"Kafka Streams application {app}" in logctl("topic", "describe", changelog, "--usage").out
    for words in (("delete", changelog), ("alter", changelog, "--partitions", "2")):
        first = logctl("topic", *words, "--allow=application-state,keys-split", "--dry-run", "-o", "json").json[
            "consequences"
        ][0]
        assert (first["severity"], first["fields"]["application"]) == ("warning", app)
    state.write_text(f"owner: shop\nscope: {{topics: ['{app}-*', '{app}.g*']}}\ntopics: [{{name: {app}-in}}]\n")
    applied = logctl("state", "apply", str(state), "--delete", "-y").err
    assert f"Kafka Streams application {app}" in applied
    assert f"deleted topic {orphan}" in applied
    assert suffixes(logctl, app) == {"in", "counts-changelog"}
