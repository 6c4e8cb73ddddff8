"""Which of the six duties a user can do on a cluster, judged by its description and by the reported rights.

Nothing is changed or validated. Brokers report the rights on a topic or group that does not exist, so the rights on an
unused name show whether a right holds for every name.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Final, NamedTuple

from logctl.admin.compaction.cleaner_settings import trigger_support
from logctl.admin.contexts.context_listing import DutyVerdict, TestedDuty
from logctl.admin.listings.wording import counted
from logctl.client.admin.acls import describe_acls
from logctl.client.admin.cluster import cluster_operations, topic_operations
from logctl.client.admin.groups import list_broker_groups, may_describe
from logctl.client.deadline import Deadline
from logctl.client.description import Support, Trait, description_of
from logctl.client.routing import Cluster
from logctl.common.errors import LogctlError
from logctl.security.acl import AclOperation

UNUSED_NAME: Final = "__logctl_context_test"
_WORST_FIRST: Final[tuple[DutyVerdict, ...]] = ("no", "partly", "unknown", "yes")

Rights = Mapping[str, Mapping[str, int]]
"""Resource type -> name -> the authorized operations as a bit field, which is negative if they are not reported."""


class Duty(NamedTuple):
    """What a duty needs: APIs, operations by resource type, and connections to the brokers themselves."""

    name: str
    apis: tuple[str, ...]
    operations: Mapping[str, tuple[str, ...]]
    needs_each_broker: bool = False


DUTIES: Final = (
    Duty("topics", ("CreateTopics", "DeleteTopics"), {"topic": ("create", "delete", "alter", "alter-configs")}),
    Duty(
        "reassignment",
        ("AlterPartitionReassignments",),
        {"cluster": ("alter", "alter-configs"), "topic": ("alter-configs",)},
        True,
    ),
    Duty("quotas", ("AlterClientQuotas",), {"cluster": ("alter-configs",)}),
    Duty("acls", ("CreateAcls", "DeleteAcls"), {"cluster": ("alter",)}),
    Duty("compaction", ("DescribeConfigs",), {"topic": ("alter-configs",)}, True),
    Duty("lag", ("OffsetFetch", "ListOffsets"), {"group": ("describe",), "topic": ("describe",)}, True),
)
_TRAITS: Final = {
    "reassignment": (Trait.REASSIGNMENT, Trait.THROTTLES),
    "quotas": (Trait.QUOTAS, Trait.USER_QUOTAS),
    "acls": (Trait.ACLS, Trait.ACLS_ALONE),
}
"""Duty -> the trait that all of the duty needs, and the trait that a part of it needs."""


def tested_duties(cluster: Cluster, unusable: set[int], deadline: Deadline) -> list[TestedDuty]:
    """Judge each duty. `unusable`: the brokers that this machine cannot use."""
    usable = cluster.brokers.keys() - unusable
    rights = {
        "cluster": _or_unknown(lambda: {UNUSED_NAME: cluster_operations(cluster, deadline)}),
        "topic": _or_unknown(lambda: _topic_rights(cluster, deadline)),
        "group": _or_unknown(lambda: _group_rights(cluster, usable, deadline)),
    }
    items: list[TestedDuty] = []
    for duty in DUTIES:
        if duty.name == "compaction" and cluster.offers("CompactPartitions"):
            duty = duty._replace(operations={"topic": ("alter",)})
        limits = list(missing_rights(duty, rights))
        limits += _cluster_limits(cluster, duty, sorted(rights["topic"].keys() - {UNUSED_NAME}), deadline)
        if duty.needs_each_broker and unusable:
            limits.append(
                ("partly" if usable else "no", f"{counted(len(unusable), 'broker')} cannot be used from here")
            )
        if reason := _not_offered(cluster, duty, deadline):
            limits = [("no", reason)]
        elif cluster.is_read_only and duty.name != "lag":
            limits = [("no", "the context or LOGCTL_READ_ONLY refuses changes")]
        verdict = min((verdict for verdict, _ in limits), key=_WORST_FIRST.index, default=_WORST_FIRST[-1])
        reasons = dict.fromkeys(reason for level, reason in limits if level == verdict or verdict == "partly")
        items.append({"name": duty.name, "possible": verdict, "reason": "; ".join(reasons)})
    return items


def missing_rights(duty: Duty, rights: Rights) -> Iterator[tuple[DutyVerdict, str]]:
    """Yield a verdict and its reason for each resource type on which the user lacks a right that the duty needs."""
    for kind, operations in duty.operations.items():
        bits = {operation: 1 << AclOperation[operation.upper().replace("-", "_")] for operation in operations}
        reported = {name: granted for name, granted in rights[kind].items() if granted >= 0}
        lacking = ", ".join(name for name, bit in bits.items() if not all(held & bit for held in reported.values()))
        needed = sum(bits.values())
        if not reported:
            yield "unknown", "the cluster does not report this user's rights"
        elif kind != "cluster" and reported == {UNUSED_NAME: 0}:
            yield "unknown", f"this user sees no {kind}, but may have rights on a name or prefix that is not in use"
        elif lacking:
            verdict: DutyVerdict = "partly" if any(granted & needed for granted in reported.values()) else "no"
            allowed = sum(granted & needed == needed for name, granted in reported.items() if name != UNUSED_NAME)
            where = (
                "the cluster" if kind == "cluster" else f"all but {counted(allowed, kind)}" if allowed else f"{kind}s"
            )
            yield verdict, f"this user lacks {lacking} on {where}"


def _cluster_limits(
    cluster: Cluster, duty: Duty, topics: list[str], deadline: Deadline
) -> Iterator[tuple[DutyVerdict, str]]:
    """Yield a verdict and its reason for each fact of the cluster's description that limits the duty."""
    description = description_of(cluster, deadline)
    if duty.name in _TRAITS:
        whole, part = map(description.fact, _TRAITS[duty.name])
        if not whole.is_offered:
            yield "no" if whole.obstacle else "unknown", whole.sentence
        elif part.obstacle:
            yield "partly", part.obstacle
    elif duty.name == "compaction" and not cluster.offers("CompactPartitions"):
        trigger = trigger_support(cluster, topics, deadline)
        if trigger.obstacle:
            yield "partly", f"compaction cannot be triggered, because {trigger.obstacle}"
        elif trigger.support is Support.UNKNOWN:
            yield "unknown", trigger.sentence


def _not_offered(cluster: Cluster, duty: Duty, deadline: Deadline) -> str:
    """Return why no user can do the duty on this cluster, or an empty text."""
    if lacking := [api for api in duty.apis if not cluster.offers(api)]:
        return f"this cluster does not offer {lacking[0]}"
    if duty.name == "acls" and cluster.offers("DescribeAcls"):
        acls = describe_acls(cluster, "cannot list the ACLs", deadline)
        if isinstance(acls, LogctlError) and acls.kafka_name == "SECURITY_DISABLED":
            return "the cluster has no authorizer"
    return ""


def _or_unknown(read: Callable[[], Mapping[str, int]]) -> Mapping[str, int]:
    try:
        return read()
    except LogctlError:
        return {}


def _topic_rights(cluster: Cluster, deadline: Deadline) -> dict[str, int]:
    return topic_operations(cluster, None, deadline) | topic_operations(cluster, [UNUSED_NAME], deadline)


def _group_rights(cluster: Cluster, brokers: set[int], deadline: Deadline) -> dict[str, int]:
    """Return the right to describe, for the unused name and for each listed group."""
    listings = list_broker_groups(cluster, brokers, deadline).some().answers
    names = {broker: [UNUSED_NAME, *(group.name for group in listing.groups)] for broker, listing in listings.items()}
    return {name: allowed << AclOperation.DESCRIBE for name, allowed in may_describe(cluster, names, deadline).items()}
