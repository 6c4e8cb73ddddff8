"""Topics whose names differ only in case, on volumes that ignore case and on ordinary volumes."""

from pathlib import Path
from random import Random

import pytest
from support.fakes.assembled import Assembled
from support.fakes.topics import create, delete, end, produce

from logctl.engine.controller import topics
from logctl.engine.simulation.disk import SimulatedDisk
from logctl.wire import errors
from logctl.wire.messages.create_topics import CreatableTopic, CreateTopicsRequest
from logctl.wire.messages.metadata import MetadataRequest, MetadataRequestTopic


class LowerCaseDisk:
    """Ignores case, and lists all names in lower case, as `lowntfs-3g -o ignore_case` does."""

    def __init__(self):
        self._disk = SimulatedDisk(Random(0))

    def __getattr__(self, name):
        def call(*arguments, **options):
            lowered = (value.lower() if isinstance(value, str) else value for value in arguments)
            return getattr(self._disk, name)(*lowered, **options)

        return call


@pytest.fixture
def node():
    return Assembled(Path("/data"), disk=LowerCaseDisk())


def create_all(node, *names):
    request = CreateTopicsRequest(topics=[CreatableTopic(name, 1, 1) for name in names])
    return [topic.error_code for topic in node.ask(request, 7).topics]


def test_the_second_name_is_refused(node):
    refused = errors.INVALID_TOPIC_EXCEPTION
    assert create_all(node, "orders", "Orders") == [errors.NONE, refused]
    assert create_all(node, "ORDERS", "__Consumer_offsets", "__Cluster_metadata") == [refused] * 3
    request = MetadataRequest(topics=[MetadataRequestTopic(name="Orders")], allow_auto_topic_creation=True)
    assert node.ask(request, 12).topics[0].error_code == refused


def test_both_names_work_on_an_ordinary_volume():
    node = Assembled(Path("/data"), disk=SimulatedDisk(Random(0)))
    create_all(node, "orders", "Orders")
    produce(node, b"a")
    produce(node, b"a", b"b", name="Orders")
    node.restart()
    assert (end(node), end(node, name="Orders")) == (1, 2)


@pytest.mark.parametrize(("first", "second"), [("orders", "Orders"), ("Orders", "orders"), ("a", "__Cluster_metadata")])
def test_the_first_topic_keeps_its_folder_if_the_controller_allows_both_names(node, first, second, monkeypatch):
    monkeypatch.setattr(topics, "case_collision", lambda name, taken: None)
    assert not any(create_all(node, first, second))
    for step in (node.restart, node.crash, lambda: delete(node, second), node.restart):
        node.pass_time(1)
        assert not produce(node, b"kept", name=first)
        assert produce(node, b"refused", name=second)
        step()
    assert end(node, name=first) == 4
    assert not node.said("recovery")


def test_the_name_of_a_deleted_topic_is_free_in_another_case(node):
    create(node, "orders", 70)
    delete(node, "orders")
    create(node, "Orders", 70)
    produce(node, b"a", name="Orders", partition=69)
    node.restart()
    assert (end(node, 69, "Orders"), node.said("recovery")) == (1, [])
