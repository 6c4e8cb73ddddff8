"""The methods of `Connection.reassign`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Literal

from logctl.api.commands import Commands
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, Duration, File, Names, Numbers, Size

if TYPE_CHECKING:
    from logctl.api import rows


class ReassignCommands(Commands):
    """Move topics and partitions between brokers: plan, execute, monitor, cancel and roll back."""

    def plan(
        self,
        *,
        topic: Names = OMITTED,
        topics_matching: Names = OMITTED,
        to_brokers: Numbers = OMITTED,
        balance: Literal["bytes", "replicas", "rate", "bytes,rate"] | None = None,
        rates_over: Duration | None = None,
        drain: Numbers = OMITTED,
        replace: Mapping[int, int] = OMITTED,
        replication_factor: int | Mapping[str, int] = OMITTED,
        repair_racks: bool = False,
        leaders: bool = False,
        tolerance: int = 5,
        pin: Names = OMITTED,
        exclude: Numbers = OMITTED,
        throttle: Size = "auto",
        per_broker: int = 20,
        batch: int | None = None,
        save: File | None = None,
    ) -> Rows[rows.ListedReassignmentPlan]:
        """Plan a move of topics, a rebalance or a drain that copies the fewest bytes. Nothing is changed.

        Returns the rows of `logctl reassign plan`.

        Args:
            topic: Move and balance only this topic: a name or a shell pattern ('order*').
            topics_matching: Select the topics that match this shell pattern, except internal topics.
            to_brokers: Spread the replicas and leaders of the selected topics evenly over these brokers, such as 4,5,6,
                and over their racks. The replication factor stays.
            balance: Spread each topic's replicas evenly, then balance the brokers by bytes, replica count or write
                rate. 'bytes,rate' balances by bytes first, then by write rate as far as the bytes stay balanced. A
                broker's share of the bytes follows its disk capacity.
            rates_over: Balance by the mean rates of this past period, such as 15m or 24h. Default: 1h.
            drain: Move all replicas off this broker.
            replace: Move all replicas of BROKER, which may be down, to NEW-BROKER.
            replication_factor: Change the replication factor of TOPIC, or of the selected topics, to N.
            repair_racks: Spread each partition's replicas evenly across racks.
            leaders: Balance preferred leaders over the brokers: per topic, then in total.
            tolerance: Percentage by which a broker's bytes, replicas, write rate or leaders may differ from its share.
            pin: Do not move replicas of this topic: a name or a shell pattern.
            exclude: Move no replica to or from this broker.
            throttle: Replication throttle per broker: bytes per second (50MiB), auto (adapts to the load) or none.
            per_broker: Let each broker send or receive at most N partitions at a time.
            batch: Move at most N partitions at a time.
            save: Write the reassignment to this file, as kafka-reassign-partitions JSON.
        """
        return self._read("reassign plan", locals())

    def show(
        self,
        file: File,
        *,
        throttle: Size = "auto",
        per_broker: int = 20,
        batch: int | None = None,
    ) -> Rows[rows.ListedReassignmentPlan]:
        """Show what the reassignment in a file would change in the cluster.

        Returns the rows of `logctl reassign show`.

        Args:
            file: A reassignment as JSON, from `logctl reassign plan` or kafka-reassign-partitions.
            throttle: Replication throttle per broker: bytes per second (50MiB), auto (adapts to the load) or none.
            per_broker: Let each broker send or receive at most N partitions at a time.
            batch: Move at most N partitions at a time.
        """
        return self._read("reassign show", locals())

    def status(
        self,
        source: File | None = None,
    ) -> Rows[rows.ListedProgress]:
        """Show the progress of a reassignment: bytes copied, rate, time left, and why a move is stuck.

        Returns the rows of `logctl reassign status`.

        Args:
            source: The reassignment: a JSON file, an id from `logctl reassign list`, or 'last'.
        """
        return self._read("reassign status", locals())

    def verify(
        self,
        source: File = "last",
    ) -> Rows[rows.ListedProgress]:
        """Check that partitions have the replicas that a reassignment specifies.

        Returns the rows of `logctl reassign verify`.

        Args:
            source: The reassignment: a JSON file, an id from `logctl reassign list`, or 'last'.
        """
        return self._read("reassign verify", locals())

    def list(self) -> Rows[rows.ListedReassignmentRun]:
        """List the cluster's past and running reassignments: this machine's, and those in a shared journal.

        Returns the rows of `logctl reassign list`.
        """
        return self._read("reassign list", locals())

    def throttle_show(self) -> Rows[rows.ListedThrottle]:
        """List the replication throttles of brokers and topics, with the reassignment that set each.

        Returns the rows of `logctl reassign throttle show`.
        """
        return self._read("reassign throttle show", locals())

    def execute(
        self,
        file: File | None = None,
        *,
        topic: Names = OMITTED,
        topics_matching: Names = OMITTED,
        to_brokers: Numbers = OMITTED,
        balance: Literal["bytes", "replicas", "rate", "bytes,rate"] | None = None,
        rates_over: Duration | None = None,
        drain: Numbers = OMITTED,
        replace: Mapping[int, int] = OMITTED,
        replication_factor: int | Mapping[str, int] = OMITTED,
        repair_racks: bool = False,
        leaders: bool = False,
        tolerance: int = 5,
        pin: Names = OMITTED,
        exclude: Numbers = OMITTED,
        throttle: Size = "auto",
        per_broker: int = 20,
        batch: int | None = None,
        allow: Names = OMITTED,
    ) -> Plan:
        """Move topics to other brokers, balance or drain brokers, or apply a file, and wait until replicas are in sync.

        Returns the plan of `logctl reassign execute`; its `apply()` makes the change.

        Args:
            file: A reassignment as JSON, from `logctl reassign plan` or kafka-reassign-partitions.
            topic: Move and balance only this topic: a name or a shell pattern ('order*').
            topics_matching: Select the topics that match this shell pattern, except internal topics.
            to_brokers: Spread the replicas and leaders of the selected topics evenly over these brokers, such as 4,5,6,
                and over their racks. The replication factor stays.
            balance: Spread each topic's replicas evenly, then balance the brokers by bytes, replica count or write
                rate. 'bytes,rate' balances by bytes first, then by write rate as far as the bytes stay balanced. A
                broker's share of the bytes follows its disk capacity.
            rates_over: Balance by the mean rates of this past period, such as 15m or 24h. Default: 1h.
            drain: Move all replicas off this broker.
            replace: Move all replicas of BROKER, which may be down, to NEW-BROKER.
            replication_factor: Change the replication factor of TOPIC, or of the selected topics, to N.
            repair_racks: Spread each partition's replicas evenly across racks.
            leaders: Balance preferred leaders over the brokers: per topic, then in total.
            tolerance: Percentage by which a broker's bytes, replicas, write rate or leaders may differ from its share.
            pin: Do not move replicas of this topic: a name or a shell pattern.
            exclude: Move no replica to or from this broker.
            throttle: Replication throttle per broker: bytes per second (50MiB), auto (adapts to the load) or none.
            per_broker: Let each broker send or receive at most N partitions at a time.
            batch: Move at most N partitions at a time.
            allow: Proceed despite this kind of harm, such as disk, racks or min-isr.
        """
        return self._change("reassign execute", locals())

    def move(
        self,
        partitions: Names = OMITTED,
        *,
        matching: Names = OMITTED,
        to: Numbers | None = None,
        throttle: Size | None = None,
        per_broker: int = 20,
        batch: int | None = None,
        allow: Names = OMITTED,
    ) -> Plan:
        """Give partitions exactly the replicas that you name, and wait until these are in sync.

        Returns the plan of `logctl reassign move`; its `apply()` makes the change.

        Args:
            partitions: Topics, each with optional partition numbers, such as orders or orders:0,1.
            matching: Select the topics that match this shell pattern, except internal topics.
            to: Broker ids of the new replicas, preferred leader first, such as 2,3,1.
            throttle: Replication throttle per broker: bytes per second (50MiB), auto (adapts to the load) or none.
                Default: auto, or none if the user may not set throttles.
            per_broker: Let each broker send or receive at most N partitions at a time.
            batch: Move at most N partitions at a time.
            allow: Proceed despite this kind of harm, such as disk, racks or min-isr.
        """
        return self._change("reassign move", locals())

    def cancel(
        self,
        partitions: Names = OMITTED,
        *,
        matching: Names = OMITTED,
        allow: Names = OMITTED,
    ) -> Plan:
        """Cancel running reassignments, and remove the throttles that logctl set for them.

        Returns the plan of `logctl reassign cancel`; its `apply()` makes the change.

        Args:
            partitions: Topics, each with optional partition numbers, such as orders or orders:0,1.
            matching: Select the topics that match this shell pattern, except internal topics.
            allow: Proceed despite this kind of harm, such as disk, racks or min-isr.
        """
        return self._change("reassign cancel", locals())

    def rollback(
        self,
        reassignment: File,
        *,
        throttle: Size = "auto",
        per_broker: int = 20,
        batch: int | None = None,
        allow: Names = OMITTED,
    ) -> Plan:
        """Restore the replicas that partitions had before a running or completed reassignment.

        Returns the plan of `logctl reassign rollback`; its `apply()` makes the change.

        Args:
            reassignment: The reassignment: a file from `logctl reassign plan`, an id from `logctl reassign list`, or
                'last'.
            throttle: Replication throttle per broker: bytes per second (50MiB), auto (adapts to the load) or none.
            per_broker: Let each broker send or receive at most N partitions at a time.
            batch: Move at most N partitions at a time.
            allow: Proceed despite this kind of harm, such as disk, racks or min-isr.
        """
        return self._change("reassign rollback", locals())

    def throttle_set(
        self,
        rate: Size,
    ) -> Plan:
        """Change the throttle of a running reassignment, including moves that have not started yet.

        Returns the plan of `logctl reassign throttle set`; its `apply()` makes the change.

        Args:
            rate: The new throttle per broker, in bytes per second, such as 100MiB.
        """
        return self._change("reassign throttle set", locals())

    def throttle_clear(
        self,
        *,
        all: bool = False,
    ) -> Plan:
        """Remove the throttles left by interrupted reassignments, and restore the previous throttle settings.

        Returns the plan of `logctl reassign throttle clear`; its `apply()` makes the change.

        Args:
            all: Remove all replication throttles, even if in use or set by other tools.
        """
        return self._change("reassign throttle clear", locals())
