"""A refusal of the mirror's own group or topics gets a hint that names the right to grant."""

import pytest

from logctl.client.consuming.read_errors import read_refusal
from logctl.client.routing import refusal
from logctl.common.errors import AccessDenied
from logctl.services.mirror.model.names import control_topic, mirror_group
from logctl.services.mirror.server.start import explained
from logctl.wire.errors import GROUP_AUTHORIZATION_FAILED, TOPIC_AUTHORIZATION_FAILED


@pytest.mark.parametrize(("topic", "is_own"), [(control_topic("old"), True), (control_topic("other"), False)])
def test_only_a_refused_topic_of_the_mirror_gets_the_hint(topic, is_own):
    error = explained(read_refusal((topic, 0), TOPIC_AUTHORIZATION_FAILED), "old")
    assert (type(error), error.resource_name, "Create, Read, Write" in error.hint) == (AccessDenied, topic, is_own)


@pytest.mark.parametrize(("group", "is_own"), [(mirror_group("old"), True), ("billing", False)])
def test_only_the_refused_group_of_the_mirror_gets_the_hint(group, is_own):
    error = explained(refusal("a group", GROUP_AUTHORIZATION_FAILED, name=group), "old")
    assert (type(error), f"Read on group {group}" in error.hint) == (AccessDenied, is_own)
