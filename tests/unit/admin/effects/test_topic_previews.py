"""Previews of topic changes count remote records, name what is unknown, and warn of harm to stored state."""

from contextlib import nullcontext
from unittest.mock import Mock

import pytest
from support.fakes.assessed import assessed, judged
from support.fakes.fixed_results import fix_results
from unit.admin.topics.test_topic_plans import snapshot, topic
from unit.admin.topics.test_topic_rules import BYTES, MS, POLICY, TIERED, changed
from unit.admin.topics.test_trim_plans import snapshot as logs

from logctl.admin.effects import deletions, retention, service_topics
from logctl.admin.groups.streams_ownership import CHANGELOG
from logctl.admin.groups.unread_records import Unread
from logctl.admin.partitions.unread import UnreadCount
from logctl.admin.topics.changes import DeleteTopics
from logctl.admin.topics.delete_records import Trim
from logctl.admin.topics.growth import AddPartitions
from logctl.client.positions import Range
from logctl.common.errors import AccessDenied

A0, A1 = ("a", 0), ("a", 1)
NO_READERS = Mock(unread=lambda _: Unread({}, ""), of_topic=lambda _: {})
TRIM, GROWTH = Trim({A0: 1}).plan(logs(a_0=(0, 9, 1))), AddPartitions("a", 2).plan(snapshot(topic("a")))


@pytest.mark.parametrize(
    ("name", "limit", "remote_bytes", "records"),
    [
        (MS, "300001", 0, 3),
        (MS, "300000", 0, 20),
        (MS, "300001", None, 3),
        (MS, "300001", "denied", 3),
        (MS, "300000", "denied", 20),
        (BYTES, "100", 0, 0),
        (BYTES, "100", 100, 5),
        (BYTES, "100", None, None),
        (BYTES, "100", "denied", None),
    ],
)
def test_a_retention_estimate_covers_the_whole_log_or_is_unknown(monkeypatch, name, limit, remote_bytes, records):
    fix_results(
        monkeypatch,
        retention,
        one_reading=nullcontext(),
        connect_ahead=None,
        GroupPositions=NO_READERS,
        _logs=({TIERED: "true"}, {A0: 100, A1: 100}, 10),
        remote_parts={A0: Mock(remote_only_bytes=remote_bytes)},
        ranges={A0: Range(5, 15), A1: Range(0, 10)},
        list_offsets={A0: 7, A1: 1} if name == MS else {},
    )
    monkeypatch.setattr(retention, "together", lambda _, *reads: [read() for read in reads])
    if remote_bytes == "denied":
        monkeypatch.setattr(retention, "_logs", Mock(side_effect=AccessDenied("denied")))
    plan = changed(name, a=("-1", limit))
    [row] = retention.retention_consequences(plan, Mock(cluster=Mock(leaders=[A0, A1])))
    is_known = records is not None
    assert (row.fields.get("records"), row.supersedes(*plan.consequences)) == (records, is_known)
    assert (row.severity.name == "WARNING") == is_known  # such low limits also delete new records soon


@pytest.mark.parametrize("switch", ["false", None])
@pytest.mark.parametrize(("records", "severity"), [(0, "NOTE"), (1, "WARNING"), (None, "WARNING")])
def test_disabled_tiering_is_a_warning_unless_no_record_is_only_remote(monkeypatch, switch, records, severity):
    partitions = [
        Mock(**{"on_shortest_replica.return_value": Mock(remote_only_records=count, remote_only_bytes=1, shortest=at)})
        for count, at in ((0, 1), (records, None))
    ]
    tier = retention.TopicTier(**dict.fromkeys(retention.TopicTier._fields) | {"name": "a", "partitions": partitions})
    fix_results(monkeypatch, retention, tier_status=Mock(topics={"a": tier}), GroupPositions=NO_READERS)
    loss, doubt = retention.disabled_tiering_consequences(changed(TIERED, a=("true", switch)), Mock())
    assert (loss.severity.name, loss.fields["records"], doubt.kind) == (severity, records, "unknown")


@pytest.mark.parametrize("use", ["none", "running", "unread", "owned", "written"])
def test_any_use_of_a_deleted_topic_is_a_warning(monkeypatch, use):
    unread = Unread({"billing": UnreadCount(1)} if use == "unread" else {}, "")
    readers = [Mock(is_running=False, members=0), Mock(is_running=use == "running", members=0)]
    fix_results(
        monkeypatch,
        deletions,
        GroupPositions=Mock(of_topic=lambda _: {}, readers=lambda _: readers, unread_in=lambda *_: unread),
        application_topics={"a": Mock(members=0)} if use == "owned" else {},
        _sizes={"a": (1, "holds 1 B")},
        _held={"a": {A0: (0, 1)}},
        recent_writes={"a": Mock(last_ms=0, _asdict=dict)} if use == "written" else {},
        creates_topics=False,
    )
    rows = deletions.deleted_topic_consequences(judged(DeleteTopics(("a",)), snapshot(topic("a"))), Mock())
    assert any(row.severity.name == "WARNING" for row in rows) == (use != "none")


@pytest.mark.parametrize(
    ("plan", "warnings"),
    [
        (TRIM, 1),
        (changed(POLICY, a=("compact", None), b=("compact", "compact,delete")), 2),
        (changed(POLICY, a=("delete", "compact")), 0),
        (changed(BYTES, a=(None, "1"), __remote_log_metadata=(None, "1")), 1),
    ],
)
def test_lost_records_of_a_service_are_a_warning(monkeypatch, plan, warnings):
    held = Mock(content=Mock(_asdict=lambda: {"loss": "its state is lost"}))
    monkeypatch.setattr(service_topics, "service_topics", lambda _, names, __: dict.fromkeys(names, held))
    for held.is_certain, kind in ((True, "service-state"), (False, "service-topic")):
        found = service_topics.service_topic_consequences(plan, Mock())
        assert [(entry.kind, entry.refuses) for entry in found] == [(kind, held.is_certain)] * warnings


@pytest.mark.parametrize(
    ("plan", "role", "warnings"),
    [
        (assessed(TRIM), CHANGELOG, 1),
        (assessed(TRIM), "repartition", 0),
        (GROWTH, "repartition", 1),
        (changed(BYTES, a=(None, "1")), CHANGELOG, 1),
        (changed(POLICY, a=("compact", None)), CHANGELOG, 1),
        (changed(MS, a=("1", "2")), CHANGELOG, 0),
    ],
)
def test_harm_to_a_streams_application_is_a_warning(monkeypatch, plan, role, warnings):
    owner = Mock(role=role, application="app")
    monkeypatch.setattr(service_topics, "application_topics", lambda _, names, __: dict.fromkeys(names, owner))
    found = service_topics.application_topic_consequences(plan, Mock())
    assert [(entry.kind, entry.refuses) for entry in found] == [("application-state", True)] * warnings
