"""The methods of `Connection.group`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING, Literal

from logctl.api.commands import Commands
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, Duration, File, Names, Size, Time

if TYPE_CHECKING:
    from logctl.api import rows


class GroupCommands(Commands):
    """Show consumer, share and streams groups with members and lag; reset or delete offsets."""

    def list(
        self,
        groups: Names = OMITTED,
        *,
        state: Names | None = None,
        type: Names | None = None,
        idle: Duration | None = None,
    ) -> Rows[rows.ListedGroup]:
        """List groups of every type, with their states; on a terminal also members, lag and topics.

        Returns the rows of `logctl group list`.

        Args:
            groups: Group names or shell patterns ('order*'). Default: all groups.
            state: Show only groups in these states, such as stable or empty.
            type: Show only groups of these types: classic, consumer, share, streams.
            idle: Select only groups that have had neither a member nor a commit for this long.
        """
        return self._read("group list", locals())

    def describe(
        self,
        groups: Names = OMITTED,
        *,
        group: Names = OMITTED,
        all_groups: bool = False,
        state: Names | None = None,
        type: Names | None = None,
    ) -> Rows[rows.DescribedGroup]:
        """Show groups with their coordinator, members and assignments; on a terminal also their lag.

        Returns the rows of `logctl group describe`.

        Args:
            groups: Group names or shell patterns ('order*'). Default: all groups.
            group: Select this group, as --group of kafka-consumer-groups does.
            all_groups: Show all groups, as in kafka-consumer-groups. This is the default.
            state: Show only groups in these states, such as stable or empty.
            type: Show only groups of these types: classic, consumer, share, streams.
        """
        return self._read("group describe", locals())

    def members(
        self,
        groups: Names = OMITTED,
        *,
        group: Names = OMITTED,
        all_groups: bool = False,
        state: Names | None = None,
        type: Names | None = None,
    ) -> Rows[rows.MemberOfGroup]:
        """List the members of groups with their host, current assignment and target assignment.

        Returns the rows of `logctl group members`.

        Args:
            groups: Group names or shell patterns ('order*'). Default: all groups.
            group: Select this group, as --group of kafka-consumer-groups does.
            all_groups: Show all groups, as in kafka-consumer-groups. This is the default.
            state: Show only groups in these states, such as stable or empty.
            type: Show only groups of these types: classic, consumer, share, streams.
        """
        return self._read("group members", locals())

    def lag(
        self,
        groups: Names = OMITTED,
        *,
        group: Names = OMITTED,
        all_groups: bool = False,
        state: Names | None = None,
        type: Names | None = None,
        topic: Names = OMITTED,
        summary: bool = False,
        lag: int | str | None = None,
        time_lag: Duration | None = None,
        fail_on: Literal["any", "warning", "unsubscribed", "behind", "falling-behind", "redelivering", "blocked",
            "out-of-range", "expired", "rewinding", "stalled", "window-full", "stopped", "not-ready"] | None = None,
        time: bool | None = None,
        for_: Duration | None = None,
        patience: Duration | None = None,
        all_contexts: bool = False,
    ) -> Rows[rows.LaggingGroup]:
        """Show the lag of groups in records and in time, and whether the groups keep up.

        Returns the rows of `logctl group lag`.

        Args:
            groups: Group names or shell patterns ('order*'). Default: all groups.
            group: Select this group, as --group of kafka-consumer-groups does.
            all_groups: Show all groups, as in kafka-consumer-groups. This is the default.
            state: Show only groups in these states, such as stable or empty.
            type: Show only groups of these types: classic, consumer, share, streams.
            topic: Show only the groups that read this topic, with their lag in the topic or in these partitions.
            summary: Show one row per group instead of per partition, the worst lag first.
            lag: Show only groups whose total lag in records meets this condition, such as '>1000'.
            time_lag: Show only groups whose oldest unread record's age meets this condition, such as '>5m' or '<=30s'.
            fail_on: Exit with code 1 if a listed group's lag verdict is at least this severe (the choices are in order;
                'warning' covers every fault). With 'any', exit with code 1 if any group is listed.
            time: Fetch each lagging partition's oldest unread record to show its age. Default: for named groups and
                with --time-lag; otherwise most ages on a large cluster are estimates (~).
            for_: Sample the lag for this long to compute rates and detect stalled groups.
            patience: How long an offset may stand still before it is stalled, or a transaction stay open before it
                blocks. Default: 90s or 2.5 of the group's commit intervals; 30s if the consumer reads its other
                partitions.
            all_contexts: Ask the clusters of all contexts, in parallel.
        """
        return self._read("group lag", locals())

    def history(
        self,
        group: str,
        *,
        since: Time | None = None,
        until: Time | None = None,
        step: Duration | None = None,
        topic: Names = OMITTED,
        max_bytes: Size = "48MiB",
    ) -> Rows[rows.GroupPoint]:
        """Show a group's lag, writes and reads over time, with its stalls, rebalances and changes.

        Returns the rows of `logctl group history`.

        Args:
            group: The group's name.
            since: Begin this long ago, such as 6h, or at a time, such as 2026-01-31T12:00Z. Default: 1h before the end,
                or less for a younger topic or group.
            until: End this long ago, or at a time. Default: now.
            step: The time between two points. Default: a round duration, for at most 120 steps.
            topic: Count only this topic of the group.
            max_bytes: Read at most this much of __consumer_offsets.
        """
        return self._read("group history", locals())

    def peek(
        self,
        group: str | None = None,
        *,
        topic: Names = OMITTED,
        after: int = 1,
        before: int = 1,
    ) -> Rows[rows.PeekedPartition]:
        """Show the records that a group will read next, in each partition where it lags.

        Returns the rows of `logctl group peek`.

        Args:
            group: The name of the group.
            topic: Select the group's offsets in this topic, or in some of its partitions.
            after: Number of records to show, starting at each committed offset.
            before: Number of records to show before each committed offset.
        """
        return self._read("group peek", locals())

    def reset(
        self,
        groups: Names = OMITTED,
        *,
        matching: Names = OMITTED,
        all_groups: bool = False,
        topic: Names = OMITTED,
        topics_matching: Names = OMITTED,
        all_topics: bool = False,
        to_earliest: bool = False,
        to_latest: bool = False,
        to_current: bool = False,
        to_offset: int | None = None,
        shift_by: int | None = None,
        to_datetime: Time | None = None,
        by_duration: Duration | None = None,
        from_file: File | None = None,
        wait: bool = False,
        remove_members: bool = False,
    ) -> Plan:
        """Reset the committed offsets of groups: to earliest, latest, a time or an offset, or from a file.

        Returns the plan of `logctl group reset`; its `apply()` makes the change.

        Args:
            groups: Exact group names, not patterns.
            matching: Select all groups that match this shell pattern.
            all_groups: Select all groups that have no members.
            topic: Select the group's offsets in this topic, or in some of its partitions.
            topics_matching: Select the group's offsets in the topics that match this shell pattern.
            all_topics: Select all topics in which the group has committed offsets.
            to_earliest: Reset to the earliest offset of each partition.
            to_latest: Reset to the latest offset of each partition.
            to_current: Keep each committed offset; use the latest offset where none is committed.
            to_offset: Reset each partition to this offset.
            shift_by: Shift the committed offsets by N; a negative N moves back.
            to_datetime: Reset to the first record at or after this time: 2026-01-31T12:00+01:00; UTC without a zone.
            by_duration: Reset to the offsets at the current time minus this duration, such as PT1H, P1D or 1h.
            from_file: Reset to the offsets in this CSV file; '-' reads stdin.
            wait: Wait up to 5 minutes for the group to become empty.
            remove_members: First remove the groups' members; running consumers rejoin at the new offsets.
        """
        return self._change("group reset", locals())

    def clone_offsets(
        self,
        source: str,
        target: str,
        *,
        topic: Names = OMITTED,
        topics_matching: Names = OMITTED,
    ) -> Plan:
        """Copy the committed offsets of one group to another group.

        Returns the plan of `logctl group clone-offsets`; its `apply()` makes the change.

        Args:
            source: The group to copy offsets from.
            target: The group to copy offsets to; created if missing.
            topic: Copy only the offsets of this topic.
            topics_matching: Copy only the offsets of topics that match this shell pattern.
        """
        return self._change("group clone-offsets", locals())

    def delete(
        self,
        groups: Names = OMITTED,
        *,
        matching: Names = OMITTED,
        all_groups: bool = False,
        idle: Duration = OMITTED,
        if_exists: bool = False,
    ) -> Plan:
        """Delete empty groups and their committed offsets.

        Returns the plan of `logctl group delete`; its `apply()` makes the change.

        Args:
            groups: Exact group names, not patterns.
            matching: Select all groups that match this shell pattern.
            all_groups: Select all groups that have no members.
            idle: Select only groups that have had neither a member nor a commit for this long.
            if_exists: Do not fail if a group does not exist.
        """
        return self._change("group delete", locals())

    def delete_offsets(
        self,
        group: str,
        *,
        topic: Names = OMITTED,
        topics_matching: Names = OMITTED,
        all_topics: bool = False,
        if_exists: bool = False,
    ) -> Plan:
        """Delete a group's committed offsets in the given topics. Refused for a topic that the group is consuming.

        Returns the plan of `logctl group delete-offsets`; its `apply()` makes the change.

        Args:
            group: The group's name.
            topic: Select the group's offsets in this topic, or in some of its partitions.
            topics_matching: Select the group's offsets in the topics that match this shell pattern.
            all_topics: Select all topics in which the group has committed offsets.
            if_exists: Do not fail if the group does not exist.
        """
        return self._change("group delete-offsets", locals())

    def remove_members(
        self,
        group: str,
        members: Names = OMITTED,
        *,
        all: bool = False,
        if_exists: bool = False,
    ) -> Plan:
        """Remove members from a group, so that their partitions are reassigned immediately.

        Returns the plan of `logctl group remove-members`; its `apply()` makes the change.

        Args:
            group: The group's name.
            members: The members to remove: member ids, group instance ids or client ids.
            all: Remove all members of the group.
            if_exists: Do not fail if the group or a member does not exist.
        """
        return self._change("group remove-members", locals())
