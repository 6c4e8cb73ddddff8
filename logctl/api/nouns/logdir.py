"""The methods of `Connection.logdir`. Generated from the catalogue by `.ci/generate`."""

from __future__ import annotations

from typing import TYPE_CHECKING

from logctl.api.commands import Commands
from logctl.api.plans import Plan
from logctl.api.results import Rows
from logctl.api.values import OMITTED, File, Names, Numbers, Size

if TYPE_CHECKING:
    from logctl.api import rows


class LogdirCommands(Commands):
    """Show the log directories of brokers, and move replicas between them."""

    def list(
        self,
        *,
        broker: Numbers = OMITTED,
    ) -> Rows[rows.ListedLogDir]:
        """List each broker's log directories, with the usage of their volumes and when these will be full.

        Returns the rows of `logctl logdir list`.

        Args:
            broker: Show only the log directories of this broker.
        """
        return self._read("logdir list", locals())

    def describe(
        self,
        *,
        broker: Numbers = OMITTED,
        topic: Names = OMITTED,
    ) -> Rows[rows.HeldReplica]:
        """List the replicas in log directories with size and offset lag, including future replicas.

        Returns the rows of `logctl logdir describe`.

        Args:
            broker: Show only the log directories of this broker.
            topic: List only replicas of this topic: a name or a shell pattern.
        """
        return self._read("logdir describe", locals())

    def move(
        self,
        partitions: Names = OMITTED,
        *,
        matching: Names = OMITTED,
        broker: int,
        to: File | None = None,
        throttle: Size | None = None,
        allow: Names = OMITTED,
    ) -> Plan:
        """Move replicas to another log directory of their broker, or balance the broker's directories.

        Returns the plan of `logctl logdir move`; its `apply()` makes the change.

        Args:
            partitions: Topics, each with optional partition numbers, such as orders or orders:0,1.
            matching: Select the topics that match this shell pattern, except internal topics.
            broker: Id of the broker that holds the replicas to move.
            to: The log directory to move the replicas to.
            throttle: Throttle copying between log directories, in bytes per second, such as 50MiB.
            allow: Proceed despite this kind of harm, such as disk, racks or min-isr.
        """
        return self._change("logdir move", locals())
