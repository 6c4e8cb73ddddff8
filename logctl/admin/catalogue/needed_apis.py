"""The commands that need each Kafka API, for `cluster capabilities`."""

from __future__ import annotations

from typing import Final

from logctl.admin.changes.action import action_facts
from logctl.admin.changes.registry import changes

_OTHER_COMMANDS: Final = {
    "Produce": ("record produce", "record perf"),
    "Fetch": ("record consume", "record verify", "group peek"),
    "ListOffsets": ("group lag", "group reset", "group history", "topic history"),
    "Metadata": ("topic list", "node list", "cluster info"),
    "OffsetCommit": ("group reset", "group clone-offsets"),
    "OffsetFetch": ("group lag", "group describe"),
    "FindCoordinator": ("group describe", "txn describe"),
    "DescribeGroups": ("group describe", "group members"),
    "ListGroups": ("group list",),
    "ApiVersions": ("cluster api-versions", "cluster features"),
    "InitProducerId": ("record produce",),
    "DescribeAcls": ("acl list",),
    "DescribeConfigs": ("config list", "config get", "config diff", "topic describe"),
    "DescribeLogDirs": ("logdir list", "topic size", "cluster health"),
    "DescribeDelegationToken": ("token list",),
    "ListPartitionReassignments": ("reassign status", "cluster health"),
    "OffsetDelete": ("group delete-offsets",),
    "DescribeClientQuotas": ("quota list", "quota explain"),
    "DescribeUserScramCredentials": ("user list",),
    "DescribeQuorum": ("cluster quorum", "cluster health"),
    "DescribeCluster": ("node list",),
    "DescribeProducers": ("txn producers", "txn find-hanging"),
    "DescribeTransactions": ("txn describe",),
    "ListTransactions": ("txn list",),
    "ConsumerGroupDescribe": ("group describe",),
    "ListConfigResources": ("config list",),
    "DescribeTopicPartitions": ("topic describe",),
    "ShareGroupDescribe": ("group describe",),
    "StreamsGroupDescribe": ("group describe",),
    "DescribeShareGroupOffsets": ("group lag",),
    "AlterShareGroupOffsets": ("group reset",),
    "DeleteShareGroupOffsets": ("group delete-offsets",),
}
"""The main reads of each API, and the changes of offsets, whose single action chooses among several APIs."""


def commands_by_api() -> dict[str, list[str]]:
    """Return the commands, without `logctl`, by the name of an API. Imports the whole catalogue."""
    commands = {api: list(names) for api, names in _OTHER_COMMANDS.items()}
    for change in changes():
        if not change.replaced_by:
            for api in {api for action in change.actions.split() for api in action_facts(action).apis}:
                commands.setdefault(api, []).append(change.command.removeprefix("logctl "))
    return commands
