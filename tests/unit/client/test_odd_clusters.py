"""Requests to clusters that have known defects."""

from types import SimpleNamespace

import pytest

from logctl.client.admin import configs, topics
from logctl.client.connection.client import ClosesAtRequest, Gathered
from logctl.client.connection.link import NotOffered
from logctl.client.deadline import Deadline
from logctl.wire.messages.describe_configs import DescribeConfigsResourceResult, DescribeConfigsResult


def cluster_of(cluster_id, ask, *, is_apache=False):
    return SimpleNamespace(
        client=SimpleNamespace(expected_cluster=SimpleNamespace(cluster_id=cluster_id)),
        entrance=lambda _: SimpleNamespace(host="broker"),
        offers=lambda api: is_apache,
        brokers={},
        uses_zookeeper=False,
        selects_settings=True,
        ask=ask,
        scatter=lambda *_: Gathered({}, {}),
    )


def settings_of(request, deadline):
    if request.resources[0].configuration_keys:
        raise ClosesAtRequest("closed")
    entries = [DescribeConfigsResourceResult(name=name, value="1", config_source=5) for name in "ab"]
    return SimpleNamespace(results=[DescribeConfigsResult(resource_type=2, resource_name="t", configs=entries)])


@pytest.mark.parametrize(
    ("cluster_id", "is_apache", "is_sent"), [("tansu", False, False), ("tansu", True, True), ("other", False, True)]
)
def test_no_deletion_is_sent_to_a_cluster_that_would_delete_all_topics(cluster_id, is_apache, is_sent):
    sent = []
    cluster = cluster_of(cluster_id, lambda *_: sent.append(1) or SimpleNamespace(responses=[]), is_apache=is_apache)
    try:
        topics.delete_topics(cluster, ["t"], Deadline(10))
    except NotOffered:
        assert not is_sent
    assert bool(sent) is is_sent


@pytest.mark.parametrize(("cluster_id", "overrides"), [("other", {}), ("tansu", {"b": "1"})])
def test_a_broker_that_closes_at_named_settings_is_asked_for_all(cluster_id, overrides):
    entries, _ = configs.topic_configs(cluster_of(cluster_id, settings_of), ["t"], Deadline(10), ["b"])
    assert [entry.name for entry in entries["t"]] == ["b"]
    assert configs.topic_overrides(entries["t"]) == overrides


def test_a_broker_that_closes_at_any_request_for_settings_is_reported():
    def close(*_):
        raise ClosesAtRequest("closed")

    with pytest.raises(ClosesAtRequest):
        configs.topic_configs(cluster_of("other", close), ["t"], Deadline(10), ["b"])
