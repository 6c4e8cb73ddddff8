"""Reads that share connections and metadata."""

from __future__ import annotations

import threading
from functools import partial

import pytest
from support.fakes.scripted import SILENCE, ScriptedCluster, response_frame
from support.round_trips import counted_round_trips

from logctl.client.connection import client as connections
from logctl.client.connection.client import Client, parse_addresses
from logctl.client.connection.link import State
from logctl.client.deadline import Deadline
from logctl.client.reading import connect_ahead, one_reading, together
from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded, Unreachable
from logctl.wire import errors
from logctl.wire.api import API_VERSIONS
from logctl.wire.messages.api_versions import ApiVersion, ApiVersionsResponse
from logctl.wire.messages.list_groups import ListGroupsRequest, ListGroupsResponse


@pytest.fixture
def brokers():
    with ScriptedCluster(1, 2, topics={"a": [1], "b": [2]}) as scripted:
        scripted.answer("ListGroups", lambda request, version: ListGroupsResponse())
        yield scripted


@pytest.fixture
def cluster(brokers):
    with Client(parse_addresses(brokers.bootstrap)) as client:
        cluster = Cluster(client)
        cluster.refresh(Deadline(30))
        yield cluster


def ask(cluster, timeout_s=30.0, broker=1):
    return cluster.client.ask(cluster.address(broker), ListGroupsRequest(), Deadline(timeout_s))


@pytest.mark.parametrize(("is_reading", "requests"), [(True, [3, 1]), (False, [1, 1, 1, 1])])
def test_nested_reads_share_round_trips_only_in_a_reading(cluster, is_reading, requests):
    read = partial(ask, cluster)
    with counted_round_trips() as trips, one_reading(cluster, unless=not is_reading):
        together(cluster, lambda: (read(), read()), lambda: together(cluster, read, read))
    assert [trip.total() for trip in trips] == requests


def test_a_read_that_pauses_lets_the_others_go_on(cluster):
    deadline = Deadline(30)
    with one_reading(cluster):
        results = together(
            cluster, lambda: deadline.pause(30) or deadline.cancelled, lambda: ask(cluster) and deadline.cancel()
        )
    assert results == (True, None)


def test_a_timeout_does_not_fail_the_call_of_another_read(brokers, cluster):
    has_timed_out = threading.Event()
    brokers.answer("ListGroups", lambda request, version: has_timed_out.wait(30) and ListGroupsResponse())

    def impatient():
        with pytest.raises(DeadlineExceeded):
            ask(cluster, 0.01)
        has_timed_out.set()

    with one_reading(cluster):
        assert together(cluster, impatient, partial(ask, cluster))[1].groups == []


def test_a_connection_closes_when_all_its_calls_are_given_up(brokers, cluster):
    brokers.answer("ListGroups", lambda request, version: SILENCE)
    link = cluster.client.connection(cluster.address(1))
    with one_reading(cluster), pytest.raises(DeadlineExceeded, match=r"within 0\.02 s"):
        together(cluster, partial(ask, cluster, 0.02), partial(ask, cluster, 0.01))
    assert link.state is State.CLOSED


def test_an_interrupt_ends_all_reads(cluster, monkeypatch):
    def interrupt(links, timeout_s):
        raise KeyboardInterrupt

    def read():
        threads.append(threading.current_thread())
        ask(cluster)

    threads = []
    monkeypatch.setattr(connections, "_advance", interrupt)
    with one_reading(cluster), pytest.raises(KeyboardInterrupt):
        together(cluster, read, lambda: together(cluster, read, read))
    assert [thread.is_alive() for thread in threads] == [False] * 3


def test_metadata_is_reused_until_a_refresh_or_the_end_of_the_reading(brokers, cluster):
    def leader():
        [topic] = cluster.lookup(Deadline(30), ["a"]).topics
        return topic.partitions[0].leader_id

    with counted_round_trips(), one_reading(cluster):
        cluster.lookup(Deadline(30), None)
        brokers.topics["a"] = [2]
        assert leader() == 1
        cluster.refresh(Deadline(30), ["a"])
        brokers.topics["a"] = [1]
        assert leader() == 2
    assert leader() == 1


def test_metadata_is_not_reused_after_a_timeout(brokers, cluster):
    brokers.answer("ListGroups", lambda request, version: SILENCE)
    with one_reading(cluster):
        cluster.lookup(Deadline(30), ["b"])
        brokers.topics["b"] = [1]
        with pytest.raises((DeadlineExceeded, Unreachable)):
            ask(cluster, 0.01, broker=2)
        assert cluster.lookup(Deadline(30), ["b"]).topics[0].partitions[0].leader_id == 1


def test_a_reading_leaves_no_half_open_connection(cluster):
    with one_reading(cluster):
        connect_ahead(cluster)
        link = cluster.client.connection(cluster.address(2))
    assert link.state is State.CLOSED
    assert ask(cluster, broker=2).groups == []


def test_brokers_without_the_newest_api_versions_are_asked_once(brokers):
    def answer(request, version):
        rows = [ApiVersion(api_key=key, max_version=4) for key in (3, 16, API_VERSIONS)]
        refusal = ApiVersionsResponse(error_code=errors.UNSUPPORTED_VERSION, api_keys=rows)
        return ApiVersionsResponse(api_keys=rows) if version <= 4 else response_frame(API_VERSIONS, 0, 1, refusal)

    brokers.answer("ApiVersions", answer)
    with Client(parse_addresses(brokers.bootstrap)) as client:
        cluster = Cluster(client)
        cluster.refresh(Deadline(30))
        ask(cluster, broker=2)
    assert [broker.count("ApiVersions") for broker in brokers.brokers.values()] == [1, 1]
