"""A mirror whose source topic is sealed for a deletion or a restore."""

import pytest

from logctl.client.admin.configs import TopicSettings
from logctl.services.mirror.model.topic_settings import plan_settings
from logctl.wire.closed_topics import SEAL_SETTINGS


@pytest.mark.parametrize("is_new", [True, False])
def test_the_copy_does_not_get_the_seal(is_new):
    defaults = {"max.message.bytes": "1048588", "compression.type": "producer", "segment.ms": "1000"}
    sealed = {"segment.ms": "5000", **SEAL_SETTINGS}
    source = TopicSettings(sealed, frozenset(sealed), frozenset())
    target = TopicSettings(defaults, frozenset(), frozenset())
    assert plan_settings(source, target, is_new=is_new).changes == {"segment.ms": "5000"}
