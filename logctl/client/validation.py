"""Decides whether a changing request may be sent with `validate_only`.

A broker that ignores the flag carries out the change, so the description of the cluster must offer the flag.
"""

from __future__ import annotations

from logctl.client.deadline import Deadline
from logctl.client.description import Trait, description_of
from logctl.client.routing import Cluster


def may_validate(cluster: Cluster, deadline: Deadline, *, is_topic_config: bool = False) -> bool:
    """Return whether the cluster may get the request. Otherwise `cluster.skipped_validation` is set to the reason."""
    trait = Trait.TOPIC_CONFIG_VALIDATION if is_topic_config else Trait.VALIDATION
    is_forced = cluster.always_validates and not cluster.is_read_only
    if is_forced or description_of(cluster, deadline).fact(trait).is_offered:
        return True
    cluster.skipped_validation = "this kind of broker might carry out a request that it should only validate"
    return False


def unvalidated_sentence(cluster: Cluster) -> str:
    """Return the warning for a preview whose validation was skipped."""
    return f"the cluster has not validated this change, and may refuse it: {cluster.skipped_validation}"
