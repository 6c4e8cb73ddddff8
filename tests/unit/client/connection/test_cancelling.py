"""Cancelling from another thread what waits for a broker: it ends soon, and the client can be used again."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import contextmanager
from threading import Timer

import pytest
from support.fakes.scripted import SILENCE, ScriptedBroker, ScriptedCluster

from logctl.client.connection.client import Client, parse_addresses
from logctl.client.deadline import Backoff, Deadline
from logctl.client.routing import Cluster
from logctl.common.errors import DeadlineExceeded, Unreachable
from logctl.wire.messages.metadata import MetadataRequest

ANSWERS_IN_S = 5.0
"""Far more than cancelling takes, and far less than the deadline."""


@pytest.fixture
def deadline() -> Iterator[Deadline]:
    """A long one, which another thread cancels soon."""
    long = Deadline(120)
    timer = Timer(0.3, long.cancel)
    timer.start()
    yield long
    timer.join()


@contextmanager
def ends_soon() -> Iterator[None]:
    began_s = time.monotonic()
    yield
    assert time.monotonic() - began_s < ANSWERS_IN_S


def test_a_broker_that_accepts_and_never_answers_is_not_waited_for(deadline: Deadline) -> None:
    with ScriptedBroker() as silent, Client(parse_addresses(silent.bootstrap)) as client:
        silent.answer("ApiVersions", lambda request, version: SILENCE)
        with ends_soon(), pytest.raises(Unreachable, match=r"sent nothing.* before the operation was cancelled"):
            client.entrance(deadline)
    assert deadline.cancelled


def test_a_request_without_an_answer_is_not_waited_for_and_the_client_goes_on(deadline: Deadline) -> None:
    with ScriptedCluster() as cluster, Client(parse_addresses(cluster.bootstrap)) as client:
        address = client.entrance(Deadline(10))
        answer = cluster._metadata
        cluster.answer("Metadata", lambda request, version: SILENCE)
        sentence = "the Metadata request was sent and not answered before the operation was cancelled"
        with ends_soon(), pytest.raises(DeadlineExceeded, match=sentence):
            client.ask(address, MetadataRequest(topics=[]), deadline)
        cluster.answer("Metadata", answer)
        assert client.ask(address, MetadataRequest(topics=[]), Deadline(10)).cluster_id == "scripted"


def test_a_request_that_is_repeated_at_other_brokers_ends(deadline: Deadline) -> None:
    with ScriptedCluster(1, 2) as cluster, Client(parse_addresses(cluster.bootstrap)) as client:
        routed = Cluster(client)
        routed.refresh(Deadline(10))
        cluster.answer("Metadata", lambda request, version: SILENCE)
        with ends_soon(), pytest.raises((DeadlineExceeded, Unreachable)):
            routed.ask(MetadataRequest(topics=[]), deadline)


def test_a_pause_ends_and_a_part_of_the_work_with_it(deadline: Deadline) -> None:
    part = deadline.at_most(60)
    with ends_soon():
        part.pause(60)
        Backoff().pause(deadline)
    assert part.cancelled
    deadline.renew()
    assert deadline.expired
