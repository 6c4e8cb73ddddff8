"""A changed setting reaches the logs that it concerns, and causes little work for the others."""

import pytest
from support.fakes.in_memory_broker import InMemoryBroker, batch

from logctl.engine.controller.image import ResourceType


@pytest.fixture
def node(tmp_path):
    node = InMemoryBroker(tmp_path)
    node.create("plain")
    node.create("own", retention_ms="5")
    return node


def set_configs(node, kind, name, values):
    image = node.metadata.image
    node.metadata.adopt(image._replace(configs={**image.configs, (kind, name): values}))


def test_a_change_of_one_topic_keeps_the_resolved_settings_of_the_others(node):
    kept, log = node.replicas.config_of("plain"), node.replica("own").log
    set_configs(node, ResourceType.TOPIC, "own", {"retention.ms": "6"})
    assert log.config.retention_ms == 6
    assert node.replicas.config_of("plain") is kept


def test_a_new_default_holds_without_a_valid_override_and_measures_no_volume(node, monkeypatch):
    node.create("invalid", retention_ms="-7")
    logs = [replica.log for replica in node.replicas]
    logs[0].appender.stage(memoryview(batch(b"x")), 0, node.now_ms)
    logs[0].appender.write()
    monkeypatch.setattr(type(node.disk), "space", lambda *_: pytest.fail("the volume was measured"))
    set_configs(node, ResourceType.BROKER, "", {"log.retention.ms": "9"})
    assert [log.config.retention_ms for log in logs] == [9, 5, 9]
