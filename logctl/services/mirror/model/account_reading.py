"""Reads the account of a source's topics and groups from both clusters."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from types import MappingProxyType

from logctl.client.admin.group_states import has_members, listed_groups
from logctl.client.admin.share_positions import group_obstacles
from logctl.client.deadline import Deadline
from logctl.client.positions import TopicPartition
from logctl.client.routing import Cluster
from logctl.client.service_topics import RecognisedTopic
from logctl.common.errors import AccessDenied, OperationFailed
from logctl.services.mirror.model.account import AccountReason, SourceAccount
from logctl.services.mirror.model.account_records import left_items
from logctl.services.mirror.model.account_rules import MirrorCoverage, classify
from logctl.services.mirror.model.control import COMPLETE_KEY, MirrorControl
from logctl.services.mirror.model.definition import MirrorDefinition
from logctl.services.mirror.model.deleted_copies import DeletedSpan, deleted_copies
from logctl.services.mirror.model.failback import OppositeMirror, opposite_mirrors
from logctl.services.mirror.model.group_records import group_records
from logctl.services.mirror.model.names import mirror_maker_topics
from logctl.services.mirror.model.other_mirrors import copies_of_same_source
from logctl.services.mirror.model.progress import StopCause
from logctl.services.mirror.model.selection import is_requested, skip_reason
from logctl.services.mirror.model.service_selection import (
    holds_schemas,
    is_mirror_signal,
    withheld_reason,
    withheld_topics,
)
from logctl.services.mirror.model.source_inventory import read_inventory
from logctl.services.mirror.model.topic_plan import TopicsPlan
from logctl.services.mirror.model.topic_records import stored_topics


def read_account(
    source: Cluster,
    target: Cluster,
    definition: MirrorDefinition,
    control: MirrorControl,
    deadline: Deadline,
    *,
    plan: TopicsPlan | None = None,
    known: Mapping[str, bool | None] = MappingProxyType({}),
) -> SourceAccount:
    """The account of topics and groups, without the decisions of a failover. With `plan`, the account of a mirror
    that has carried out that plan. `known` as for `read_inventory`. Raises the errors of a cluster that does not
    answer."""
    inventory = read_inventory(source, deadline, known)
    opposite, _ = opposite_mirrors(source, inventory.topics, target.refresh(deadline).cluster_id, deadline)
    on_target = listed_groups(target, inventory.groups.__contains__, {}, deadline) if inventory.groups else {}
    kinds = {name: group.group_type for name, group in inventory.groups.items()}
    stops = {topic: (AccountReason.STOPPED, problem) for topic, problem in _stops(control, plan).items()}
    copied = stored_topics(control).keys() if plan is None else plan.topics.keys()
    withheld = withheld_topics(source, definition, inventory.topics, copied, deadline)
    other_topics, other_offsets = copies_of_same_source(target, definition, deadline)
    coverage = MirrorCoverage(
        topics=copied,
        uncopied=stops | _skipped(definition, inventory.topics, opposite, withheld),
        group_records=group_records(control),
        moves_all_groups=plan is not None or any(mirror.failed_over_ms is None for mirror in opposite),
        active_on_target={name for name, group in on_target.items() if has_members(group.state)},
        group_obstacles=group_obstacles(target, kinds, on_target, deadline),
        moved_groups=control.phase.groups.keys(),
        is_failed_over=COMPLETE_KEY in control.records,
        returned={name for mirror in opposite if mirror.definition.has_prefix for name in mirror.copies},
        deleted=_deleted(source, target, definition, control, deadline),
        left=left_items(control),
        other_topics=other_topics,
        other_offsets=other_offsets,
        registry_topics={name for name, recognised in withheld.items() if holds_schemas(recognised)},
    )
    return classify(definition, inventory, coverage)


def _deleted(
    source: Cluster, target: Cluster, definition: MirrorDefinition, control: MirrorControl, deadline: Deadline
) -> dict[TopicPartition, DeletedSpan]:
    stored = {topic: record for topic, record in stored_topics(control).items() if is_requested(definition, topic)}
    try:
        return deleted_copies(source, target, definition, stored, deadline)
    except (AccessDenied, OperationFailed) as error:
        target.warn_operator(f"whether copied records were deleted on the target cluster is unknown: {error.message}")
        return {}


def _stops(control: MirrorControl, plan: TopicsPlan | None) -> dict[str, str]:
    """By topic, the problem of a stopped partition."""
    if plan is None:
        reported = {} if control.phase.is_failed_over else control.partitions
        stops = {topic: status.stop for (topic, _), status in sorted(reported.items(), reverse=True) if status.stop}
    else:
        stops = plan.stops
    problems = {topic: stop.problem for topic, stop in stops.items() if stop.cause is not StopCause.SOURCE_DELETED}
    for topic in plan.topics.values() if plan else ():
        if topic.has_other_records:
            problems[topic.source] = f"topic {topic.target} on the target has records that the mirror did not write"
    return problems


def _skipped(
    definition: MirrorDefinition,
    topics: Collection[str],
    opposite: Collection[OppositeMirror],
    withheld: Mapping[str, RecognisedTopic],
) -> dict[str, tuple[AccountReason, str]]:
    """The requested topics that the mirror skips. Applications may write to the copies of a failed-over mirror."""
    copied_by = {
        name: mirror
        for mirror in opposite
        if mirror.definition.has_prefix or (definition.has_prefix and mirror.failed_over_ms is None)
        for name in mirror.copies
    }
    written = {name for mirror in opposite for name in mirror_maker_topics(mirror.definition.source_alias)}
    signals = {name for name, found in withheld.items() if found.is_certain and is_mirror_signal(found.format)}
    skipped = {}
    for name in (name for name in topics if is_requested(definition, name)):
        if (mirror := copied_by.get(name)) is not None:
            skipped[name] = AccountReason.LOOP if mirror.failed_over_ms is None else AccountReason.PREFIXED_COPY, ""
        elif name in signals or (name in written and (name in withheld or skip_reason(definition, name))):
            skipped[name] = AccountReason.INTERNAL, ""
        elif name in withheld:
            skipped[name] = AccountReason.SERVICE_TOPIC, withheld_reason(withheld[name])
        elif skip_reason(definition, name):  # `classify` marks the internal topics
            skipped[name] = AccountReason.PREFIXED_COPY, ""
    return skipped
