"""The methods of `Connection.partition`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.api.commands import Commands
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, File, Names, Time

if TYPE_CHECKING:
    from logctl.api import rows


class PartitionCommands(Commands):
    """List partitions and their faults, and elect leaders."""

    def list(
        self,
        partitions: Names = OMITTED,
        *,
        topic: Names = OMITTED,
        under_replicated: bool = False,
        offline: bool = False,
        under_min_isr: bool = False,
        at_min_isr: bool = False,
        no_preferred_leader: bool = False,
        leader: int | None = None,
        exclude_internal: bool = False,
        usage: bool | None = None,
        since: Time | None = None,
    ) -> Rows[rows.ListedPartition]:
        """List partitions with their leaders, replicas, sizes, write rates and faults.

        Returns the rows of `logctl partition list`.

        Args:
            partitions: Topics, each with optional partition numbers, such as orders or orders:0,1.
            topic: List only partitions of this topic.
            under_replicated: List only partitions with a replica that is out of sync.
            offline: List only partitions without a running leader.
            under_min_isr: List only partitions with an ISR smaller than min.insync.replicas.
            at_min_isr: List only partitions with an ISR size equal to min.insync.replicas.
            no_preferred_leader: List only partitions not led by their preferred replica.
            leader: List only partitions that this broker leads.
            exclude_internal: Leave out internal topics, such as __consumer_offsets.
            usage: Show each partition's size and write rate. Default: unless faults are selected; in a table, only on a
                terminal and with headers.
            since: Show the mean write rates since this time. Default: 1h.
        """
        return self._read("partition list", locals())

    def elect(
        self,
        partitions: Names = OMITTED,
        *,
        matching: Names = OMITTED,
        preferred: bool = False,
        unclean: bool = False,
        all: bool = False,
        path_to_json_file: File | None = None,
    ) -> Plan:
        """Run a preferred or unclean leader election for partitions.

        Returns the plan of `logctl partition elect`; its `apply()` makes the change.

        Args:
            partitions: Topics, each with optional partition numbers, such as orders or orders:0,1.
            matching: Select the topics that match this shell pattern, except internal topics.
            preferred: Elect each partition's preferred (first) replica, if it is in sync.
            unclean: Elect an out-of-sync replica for partitions without a leader: RECORDS ARE LOST.
            all: Elect leaders for all partitions of the cluster.
            path_to_json_file: Read the partitions from this JSON file, as kafka-leader-election does.
        """
        return self._change("partition elect", locals())

    def transfer_leader(
        self,
        partitions: Names = OMITTED,
        *,
        matching: Names = OMITTED,
        to: int,
    ) -> Plan:
        """Make a broker the preferred leader of partitions, and elect it. Nothing is copied.

        Returns the plan of `logctl partition transfer-leader`; its `apply()` makes the change.

        Args:
            partitions: Topics, each with optional partition numbers, such as orders or orders:0,1.
            matching: Select the topics that match this shell pattern, except internal topics.
            to: Id of the broker that becomes the leader; the broker must have an in-sync replica.
        """
        return self._change("partition transfer-leader", locals())
