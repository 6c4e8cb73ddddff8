"""Decides whether a changing request may be sent with `validate_only`.

A broker that ignores the flag carries out the change, as Redpanda does with cluster settings. No API reports whether
the flag holds, so this is the one place that draws a conclusion from the kind of broker.
"""

from __future__ import annotations

from logctl.client.deadline import Deadline
from logctl.client.routing import Cluster


def may_validate(cluster: Cluster, deadline: Deadline, *, is_topic_config: bool = False) -> bool:
    """Return whether the cluster may get the request. Otherwise `cluster.skipped_validation` is set to the reason."""
    if cluster.is_read_only:
        cluster.skipped_validation = "read-only mode sends no changing request"
    elif cluster.always_validates or _honours_flag(cluster, deadline, is_topic_config):
        return True
    else:
        cluster.skipped_validation = "this kind of broker might carry out a request that it should only validate"
    return False


def warn_if_unvalidated(cluster: Cluster) -> None:
    """Warn that a preview lacks the cluster's validation, if a request was left out."""
    if reason := cluster.skipped_validation:
        cluster.warn_operator(f"the cluster has not validated this change, and may refuse it: {reason}")


def _honours_flag(cluster: Cluster, deadline: Deadline, is_topic_config: bool) -> bool:
    """Recognise Apache Kafka and logctl by the APIs of their controllers, and Redpanda by its cluster id."""
    cluster.entrance(deadline)
    metadata = cluster.metadata or cluster.refresh(deadline)
    if (metadata.cluster_id or "").startswith("redpanda."):
        return is_topic_config
    return cluster.offers("DescribeQuorum") or cluster.uses_zookeeper
