"""The mirror's messages about groups that it may not read or write."""

from __future__ import annotations

from typing import Literal

from logctl.client.admin.group_states import named_groups
from logctl.client.admin.offsets import Failures
from logctl.common.errors import AccessDenied


def explain_denials(failures: Failures, side: Literal["source", "target"]) -> None:
    """Give the groups that this side has just denied one error, with the missing right. A user with Describe on the
    cluster can list every group, also without a right on it."""
    right = "Describe" if side == "source" else "Read"
    for code, denied, resources in (
        ("GROUP_AUTHORIZATION_FAILED", "access to", "the mirrored groups"),
        ("TOPIC_AUTHORIZATION_FAILED", "access to the topics of", "the mirrored topics"),
    ):
        keys = [key for key, error in failures.items() if key.startswith("group ") and error.kafka_name == code]
        keys = [key for key in keys if not failures[key].hint]
        explained = AccessDenied(
            f"the {side} cluster denies {denied} {named_groups([key.removeprefix('group ') for key in keys])}",
            f"grant {right} on {resources} to the mirror's user on the {side} cluster, "
            "or choose the groups with --group and --exclude-group of `logctl mirror run`",
        )
        explained.kafka_name = code
        failures.update(dict.fromkeys(keys, explained))
