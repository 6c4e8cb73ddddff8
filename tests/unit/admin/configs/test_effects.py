"""The warnings of settings. Every route gets them from the same function, so one case for each warning is enough."""

import pytest
from support.fakes.assessed import assessed, warnings_of

from logctl.admin.changes.operation import Plan, Step
from logctl.admin.changes.topic_transition import TopicState

TIERED = {"remote.storage.enable": "true", "segment.bytes": "10"}


@pytest.mark.parametrize(
    ("before", "edits", "warning"),
    [
        ({"retention.ms": "9"}, {"retention.ms": "8"}, "a lower retention.ms"),
        ({"retention.ms": "9"}, {"retention.ms": "10"}, None),
        (TIERED, {"local.retention.bytes": "9"}, "is below its segment.bytes"),
        (TIERED, {"local.retention.bytes": "10"}, None),
        (TIERED | {"local.retention.bytes": "9"}, {"segment.ms": "1"}, None),
    ],
)
def test_a_setting_has_its_warning(before, edits, warning):
    step = Step("config.change", "", {"kind": "topic", "name": "orders", "changes": edits})
    plan = assessed(Plan("", steps=(step,)), topics=[TopicState("orders", own=before)])
    assert len(warnings_of(plan)) == bool(warning)
    assert all(warning in sentence for sentence in warnings_of(plan))
