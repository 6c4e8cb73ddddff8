"""Changes that other tools made appear in `cluster changes` and in histories."""

from contextlib import ExitStack

from confluent_kafka import Producer
from kafka.admin import NewTopic
from support.clusters.engine_matrix import ONE_NODE, OURS, OURS3, only

from logctl.admin.catalogue.read_registry import find_read
from logctl.admin.contexts.session import ClusterTarget, open_session
from logctl.client.admin.metadata_log import ControllerLog
from logctl.wire.records import iter_batches


def edits(document, name):
    return [(one["field"], one["old"], one["new"], one["by"]) for one in document["changes"] if one["name"] == name]


@ONE_NODE
def test_a_change_by_apaches_tool_is_listed_without_an_author_and_marked_in_histories(
    cluster, logctl, fresh, reference, monkeypatch
):
    monkeypatch.setattr("logctl.admin.timeline.end_evidence._WATCH_S", 0.05)
    name = fresh("orders")
    logctl("topic", "create", name, "--partitions", "1")
    producer = Producer({"bootstrap.servers": cluster.bootstrap})
    producer.produce(name, b"x")
    assert producer.flush(20) == 0
    logctl("record", "consume", name, "--group", name, "--max-messages", "1")
    logctl("config", "set", "--topic", name, "retention.ms=30d", "-y")
    reference.script("kafka-configs", "--topic", name, "--alter", "--add-config", "retention.ms=86400000")
    listed = logctl("cluster", "changes", "--topic", name, "-o", "json").json
    created, by_logctl, by_apache = edits(listed, name)
    assert (listed["source"], by_apache) == ("metadata-log", ("retention.ms", "2592000000", "86400000", None))
    assert created[3] == by_logctl[3] is not None
    [*_, last] = listed["changes"]
    for noun in ("group", "topic"):
        events = logctl(noun, "history", name, "--since", "5m", "-o", "json").json["events"]
        own = [(event["time_ms"], event["detail"]) for event in events if name in event["detail"]]
        assert [event for event in own if ", by " not in event[1]] == [(last["at_ms"], last["summary"])]


@only(OURS)
def test_a_watch_stores_the_state_with_which_a_later_run_is_compared(cluster, logctl, fresh, reference, monkeypatch):
    monkeypatch.setattr("logctl.admin.past_changes.sources._may", lambda *_: False)
    with open_session(ClusterTarget(cluster.bootstrap), 60) as session:
        look = find_read("cluster health").poller({})
        for _ in range(2):
            look(session._replace(watched=True))
    name = fresh("orders")
    reference.admin.create_topics([NewTopic(name, 2, 1)])
    listed = logctl("cluster", "changes", "-o", "json").json
    [created] = [change for change in listed["changes"] if change["name"] == name]
    assert (listed["source"], created["action"]) == ("stored-states", "created")
    assert created["after_ms"] < created["at_ms"]


@only(OURS3)
def test_the_read_of_a_controller_continues_after_its_death(cluster, logctl, fresh, home, monkeypatch):
    name = fresh("orders")
    logctl("topic", "create", name, "--config", "retention.ms=30d")
    logctl("config", "set", "--topic", name, "retention.ms=31d", "-y")
    leader = logctl("cluster", "quorum", "-o", "json").json["clusters"][0]["leader"]
    (login := home / "controller.properties").write_text("security.protocol=PLAINTEXT\n")
    read, places = ControllerLog.read, []
    with ExitStack() as outage:

        def read_after_a_kill(reader, offset):
            places.append(reader.place)
            if len(places) == 2:
                outage.enter_context(cluster.killed(leader))
            return bytes(next(iter_batches(read(reader, offset)))) if len(places) < 3 else read(reader, offset)

        monkeypatch.setattr(ControllerLog, "read", read_after_a_kill)
        listed = logctl("cluster", "changes", "--controller-config", str(login), "--timeout", "2m", "-o", "json").json
    assert len(set(places)) == 2
    assert [edit[:3] for edit in edits(listed, name)[1:]] == [("retention.ms", "2592000000", "2678400000")]
